# Parameters become literals, so they may stand wherever a literal may.

# Strings, quoted names, comments and words, within which nothing is a parameter; then the parameters.
token_pattern <- paste(
  "(?s)[Ee]'(?:[^'\\\\]++|\\\\.|'')*+'", "'[^']*+'", '"[^"]*+"', "`[^`]*+`", "--[^\n]*+", "/\\*.*?\\*/",
  "(\\$(?:[A-Za-z_]\\w*)?\\$).*?\\1", "\\w[\\w$]*+", "\\?", "\\$\\w++",
  sep = "|"
)

# Returns the `keys` of the parameters in a statement, and the `pieces` of text around them.
find_parameters <- function(statement) {
  found <- gregexpr(token_pattern, statement, perl = TRUE)
  tokens <- regmatches(statement, found)[[1]]
  is_parameter <- grepl("^(\\?|\\$\\w+)$", tokens)
  starts <- found[[1]][which(is_parameter)]
  tokens <- tokens[is_parameter]
  keys <- ifelse(tokens == "?", cumsum(tokens == "?"), substring(tokens, 2))
  pieces <- substring(statement, c(1, starts + nchar(tokens)), c(starts - 1, nchar(statement)))
  list(keys = as.character(keys), pieces = pieces)
}

# Returns a statement for each row of values. A vector after IN, ANY or SAMPLES is one list instead.
bind_parameters <- function(found, values) {
  values <- values_by_key(unique(found$keys), values)
  before <- utils::head(found$pieces, -1)
  columns <- Map(parameter_literals, values[found$keys], before, found$pieces[-1])
  counts <- unique(lengths(columns)[!vapply(columns, inherits, NA, "AsIs")])
  check(length(counts) <= 1, "the parameters must have the same length; wrap a vector in list() to pass it as a list")
  pieces <- c(rbind(as.list(before), unname(columns)), utils::tail(found$pieces, 1))
  do.call(paste, c(pieces, recycle0 = TRUE))
}

values_by_key <- function(keys, values) {
  values <- as.list(values)
  check(length(keys) > 0, "the statement has no parameters")
  check(length(values) == length(keys), "the statement has ", length(keys), " parameters, not ", length(values))
  if (all(grepl("^[0-9]+$", keys))) {
    check(!any(nzchar(names(values))), "the parameters of the statement have no names")
    names(values) <- seq_along(values)
  }
  missing <- setdiff(keys, names(values))
  check(length(missing) == 0, "the parameter $", missing[1], " has no value")
  values
}

parameter_literals <- function(values, before, after) {
  is_enclosed <- grepl("\\(\\s*$", before) && grepl("^\\s*\\)", after)
  follows <- \(words) grepl(paste0("(?i)\\b(", words, ")\\s*", if (is_enclosed) "\\(\\s*", "$"), before, perl = TRUE)
  if (!follows("IN|SAMPLES|ANY|ALL")) {
    return(literals(values))
  }
  elements <- toString(literals(if (is.list(values)) do.call(c, unname(values)) else values))
  text <- if (!nzchar(elements)) {
    "SELECT NULL WHERE false"
  } else if (follows("IN|SAMPLES|(INTERSECTS|CONTAINS|WITHIN)\\s+(ANY|ALL)")) {
    elements
  } else {
    paste0("[", elements, "]")
  }
  I(if (is_enclosed) text else paste0("(", text, ")"))
}
