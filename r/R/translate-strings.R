# Functions of strings, from base R and stringr, with the meaning that they have there.

string_translations <- function() {
  c(pattern_translations(), list(
    as.character = as_text,
    paste = \(..., sep = " ") paste_like_r(list(...), sep),
    paste0 = \(...) paste_like_r(list(...), ""),
    str_c = \(..., sep = "") gql("(%s)", joined(lapply(list(...), as_text), gql(" || %s || ", sep))),
    nchar = \(x) gql("length(%s)", as_text(x)),
    substr = substring_like_r,
    substring = \(text, first, last = 1000000L) substring_like_r(text, first, last),
    str_sub = \(string, start = 1L, end = -1L) {
      position <- \(x) gql("CASE WHEN %1$s < 0 THEN length(%2$s) + 1 + %1$s ELSE %1$s END", as_whole(x), string)
      substring_like_r(string, position(start), position(end))
    },
    trimws = function(x, which = c("both", "left", "right")) {
      name <- c(both = "btrim", left = "ltrim", right = "rtrim")[[match.arg(which)]]
      gql(paste0(name, "(%s, %s)"), x, " \t\r\n")
    },
    startsWith = \(x, prefix) gql("starts_with(%s, %s)", x, prefix),
    endsWith = \(x, suffix) gql("ends_with(%s, %s)", x, suffix)
  ))
}

# The type of a value is not known here, so the database chooses when it plans the query.
as_text <- function(x) {
  if (!dbplyr::is.sql(x) && !dbplyr::is.ident(x)) {
    return(gql("CAST(%s AS TEXT)", as.character(x)))
  }
  gql(paste(
    "CASE split_part(arrow_typeof(%1$s), '(', 1) WHEN 'Boolean' THEN upper(CAST(%1$s AS TEXT))",
    "WHEN 'List' THEN regexp_replace(CAST(%1$s AS TEXT), '^.|.$', '', 'g')",
    "WHEN 'Float64' THEN printf('%%.15g', TRY_CAST(CAST(%1$s AS TEXT) AS DOUBLE)) ELSE CAST(%1$s AS TEXT) END"
  ), x)
}

paste_like_r <- function(values, separator) {
  check(!any(nzchar(names(values))), "paste() takes only `sep` here; use str_flatten() to join the rows of a group")
  gql("concat_ws(%s, %s)", separator, joined(lapply(values, \(x) gql("coalesce(%s, 'NA')", as_text(x))), ", "))
}

substring_like_r <- function(x, start, stop) {
  first <- gql("greatest(%s, 1)", as_whole(start))
  gql(
    "CASE WHEN %4$s IS NOT NULL AND %3$s IS NOT NULL THEN substr(%1$s, %2$s, greatest(%3$s - %2$s + 1, 0)) END",
    x, first, as_whole(stop), as_whole(start)
  )
}

pattern_translations <- function() {
  detect <- function(template) {
    function(string, pattern, negate = FALSE) {
      gql(paste0(if (negate) "NOT ", "regexp_like(%s, %s)"), string, sprintf(template, as_pattern(pattern)))
    }
  }
  substitute_all <- function(flags) {
    function(pattern, replacement, x, ignore.case = FALSE, perl = FALSE, fixed = FALSE) {
      replace_pattern(x, as_pattern(pattern, fixed, ignore.case), replacement, flags, fixed)
    }
  }
  list(
    grepl = function(pattern, x, ignore.case = FALSE, perl = FALSE, fixed = FALSE) {
      gql("coalesce(regexp_like(%s, %s), false)", x, as_pattern(pattern, fixed, ignore.case))
    },
    sub = substitute_all(""),
    gsub = substitute_all("g"),
    str_detect = detect("%s"),
    str_starts = detect("^(?:%s)"),
    str_ends = detect("(?:%s)$"),
    str_replace = \(string, pattern, replacement) replace_pattern(string, as_pattern(pattern), replacement, ""),
    str_replace_all = \(string, pattern, replacement) replace_pattern(string, as_pattern(pattern), replacement, "g"),
    str_remove = \(string, pattern) replace_pattern(string, as_pattern(pattern), "", ""),
    str_remove_all = \(string, pattern) replace_pattern(string, as_pattern(pattern), "", "g"),
    str_count = function(string, pattern) {
      gql("CASE WHEN %1$s IS NOT NULL THEN regexp_count(%1$s, %2$s) END", string, as_pattern(pattern))
    },
    fixed = \(pattern, ignore_case = FALSE) as_pattern(pattern, TRUE, FALSE, ignore_case),
    regex = \(pattern, ignore_case = FALSE) as_pattern(pattern, FALSE, ignore_case)
  )
}

# Base R ignores `ignore.case` for a fixed pattern, and stringr does not.
as_pattern <- function(pattern, fixed = FALSE, ignore_case = FALSE, always_ignore_case = FALSE) {
  check(is_string(pattern) && !dbplyr::is.sql(pattern) && !dbplyr::is.ident(pattern), "a pattern must be a constant")
  escaped <- if (fixed) gsub("([][{}()*+?.^$|\\\\])", "\\\\\\1", pattern) else pattern
  paste0(if (always_ignore_case || ignore_case && !fixed) "(?i)", escaped)
}

replace_pattern <- function(x, pattern, replacement, flags, fixed = FALSE) {
  check(is_string(replacement) && !dbplyr::is.sql(replacement), "a replacement must be a constant")
  check(!grepl(if (fixed) "\\\\[0-9]" else "\\\\[^0-9]", replacement), "a replacement may have `\\` only for a group")
  gql("regexp_replace(%s, %s, %s, %s)", x, pattern, gsub("$", "$$", replacement, fixed = TRUE), flags)
}
