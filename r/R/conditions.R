# Errors and warnings of the database as conditions of R.

signal_error <- function(text, code) {
  stop(errorCondition(sub("^error: ", "", text), code = code, class = "genomdb_error"))
}

signal_warning <- function(text) {
  warning(warningCondition(sub("^warning: ", "", text), class = "genomdb_warning"))
}

warn_of_effect <- function(message) {
  if (!is.null(message)) signal_warning(paste("the interrupted statement has taken effect:", message))
}

with_hint <- function(text, hint) {
  if (is.null(hint)) text else paste0(text, " (", hint, ")")
}

check <- function(condition, ...) {
  if (!isTRUE(condition)) stop(..., call. = FALSE)
}

is_flag <- function(value) {
  is.logical(value) && length(value) == 1 && !is.na(value)
}

is_string <- function(value) {
  is.character(value) && length(value) == 1 && !is.na(value)
}

need_package <- function(name) {
  check(requireNamespace(name, quietly = TRUE), "this needs the package ", name)
}

to_json <- function(value) {
  enc2utf8(as.character(jsonlite::toJSON(value, auto_unbox = TRUE, digits = NA)))
}
