# Values of R as literals and types of GQL.

quote_string <- function(values) {
  sprintf("'%s'", gsub("'", "''", enc2utf8(values), fixed = TRUE))
}

quote_name <- function(parts) {
  paste(sprintf('"%s"', gsub('"', '""', enc2utf8(parts), fixed = TRUE)), collapse = ".")
}

is_blob <- function(values) {
  inherits(values, "blob") ||
    is.list(values) && any(vapply(values, is.raw, NA)) && all(vapply(values, \(own) is.null(own) || is.raw(own), NA))
}

# Returns a literal for each value. An element of a list becomes a list of GQL.
literals <- function(values) {
  if (is.list(values) && !inherits(values, "POSIXlt")) {
    return(vapply(values, list_literal, "", USE.NAMES = FALSE))
  }
  text <- switch(data_type(values),
    BOOLEAN = as.character(values),
    INTEGER = ,
    BIGINT = as.character(values),
    DOUBLE = double_literals(values),
    TEXT = quote_string(as.character(values)),
    DATE = sprintf("DATE '%s'", format(values, "%04Y-%m-%d")),
    TIME = sprintf("TIME '%s'", format(hms::as_hms(values))),
    TIMESTAMPTZ = timestamp_literals(as.POSIXct(values))
  )
  replace(sub("^(-.*)", "(\\1)", text), is.na(values), "NULL")
}

list_literal <- function(value) {
  if (is.null(value)) {
    "NULL"
  } else if (is.raw(value)) {
    paste0("X'", paste(value, collapse = ""), "'")
  } else {
    paste0("[", toString(literals(value)), "]")
  }
}

# The shortest of the usual forms that keeps all digits. A whole number stays a DOUBLE, so that `n / ?` has a fraction.
double_literals <- function(values) {
  text <- sprintf("%.15g", values)
  is_rounded <- is.finite(values) & suppressWarnings(as.numeric(text)) != values
  text[is_rounded] <- sprintf("%.17g", values[is_rounded])
  sub("^(-?)Inf$", "CAST('\\1Infinity' AS DOUBLE)", sub("^(-?[0-9]+)$", "\\1.0", text))
}

timestamp_literals <- function(values) {
  microseconds <- round(as.numeric(values) * 1e6)
  seconds <- format(.POSIXct(microseconds %/% 1e6, "UTC"), "%04Y-%m-%dT%H:%M:%S")
  sprintf("CAST('%s.%06.0fZ' AS TIMESTAMPTZ)", seconds, microseconds %% 1e6)
}

data_type <- function(values) {
  types <- c(
    factor = "TEXT", Date = "DATE", POSIXt = "TIMESTAMPTZ", difftime = "TIME", integer64 = "BIGINT",
    logical = "BOOLEAN", integer = "INTEGER", double = "DOUBLE", character = "TEXT"
  )
  known <- types[intersect(c(class(values), typeof(values)), names(types))]
  if (is.data.frame(values)) {
    paste0("STRUCT(", toString(paste(vapply(names(values), quote_name, ""), vapply(values, data_type, ""))), ")")
  } else if (length(known) > 0 && length(dim(values)) < 2) {
    unname(known[1])
  } else if (is_blob(values)) {
    "BYTEA"
  } else {
    check(is.list(values), "values of the class ", class(values)[1], " have no type in GenomDB")
    list_type(values)
  }
}

list_type <- function(values) {
  typed <- Filter(\(own) !is.logical(own) || !all(is.na(own)), values[lengths(values) > 0])
  types <- unique(vapply(typed, data_type, ""))
  if (setequal(types, c("INTEGER", "DOUBLE"))) types <- "DOUBLE"
  check(length(types) <= 1, "the elements of a list have several types: ", toString(types))
  paste0(c(types, "TEXT")[1], "[]")
}

dbi_data_type <- function(dbObj, obj, ...) {
  if (is.data.frame(obj)) vapply(obj, data_type, "") else data_type(obj)
}

setMethod("dbDataType", "GenomDBDriver", dbi_data_type)
setMethod("dbDataType", "GenomDBConnection", dbi_data_type)

setMethod("dbQuoteLiteral", "GenomDBConnection", function(conn, x, ...) {
  if (is(x, "SQL")) x else SQL(literals(x), names = names(x))
})
