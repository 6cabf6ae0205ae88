# The methods by which dplyr and dbplyr use a connection.

dbplyr_edition.GenomDBConnection <- function(con) 2L

db_connection_describe.GenomDBConnection <- function(con, ...) paste("GenomDB", con@state$location)

sql_dialect.GenomDBConnection <- function(con) {
  dbplyr::new_sql_dialect("genomdb", quote_identifier = \(x) dbplyr::sql_quote(x, '"'))
}

sql_escape_date.sql_dialect_genomdb <- function(con, x) dbplyr::sql(literals(x))

sql_escape_datetime.sql_dialect_genomdb <- function(con, x) dbplyr::sql(literals(x))

# dbplyr writes Inf as the string 'Infinity', which would make strings of the numbers beside it. A real one gets an E.
sql_escape_string.sql_dialect_genomdb <- function(con, x) dbplyr::sql(sub("^'(-?Infinity)'$", "E'\\1'", NextMethod()))
sql_escape_string.GenomDBConnection <- sql_escape_string.sql_dialect_genomdb

db_sql_render.GenomDBConnection <- function(con, sql, ...) {
  text <- as.character(NextMethod())
  found <- gregexpr(token_pattern, text, perl = TRUE)
  regmatches(text, found) <- lapply(regmatches(text, found), \(own) sub("^('-?Infinity')$", "\\1::DOUBLE", own))
  dbplyr::sql(text)
}

sql_translation.sql_dialect_genomdb <- function(con) {
  translator <- \(parent, ...) dbplyr::sql_translator(.funs = c(...), .parent = parent)
  dbplyr::sql_variant(
    scalar = translator(dbplyr::base_scalar, number_translations(), missing_translations(), string_translations()),
    aggregate = translator(dbplyr::base_agg, summary_translations(identity)),
    window = translator(dbplyr::base_win, summary_translations(over_group), cumulative_translations())
  )
}

copy_to.GenomDBConnection <- function(dest, df, name = deparse(substitute(df)), overwrite = FALSE, ...) {
  rows <- if (inherits(df, "tbl_lazy")) df else as_rows(df)
  dplyr::copy_to(dbplyr::src_dbi(dest), rows, name = name, overwrite = overwrite, ...)
}

# As in dplyr, NA matches NA. But dbplyr would then drop `sql_on`, and hide an overlap from the planner.
join_like_dplyr <- function(x, y, by = NULL, ..., na_matches = NULL) {
  has_equal_keys <- !"sql_on" %in% ...names() && (!inherits(by, "dplyr_join_by") || all(by$condition == "=="))
  NextMethod(na_matches = na_matches %||% if (has_equal_keys) "na" else "never")
}

anti_join.tbl_GenomDBConnection <- join_like_dplyr
full_join.tbl_GenomDBConnection <- join_like_dplyr
inner_join.tbl_GenomDBConnection <- join_like_dplyr
left_join.tbl_GenomDBConnection <- join_like_dplyr
right_join.tbl_GenomDBConnection <- join_like_dplyr
semi_join.tbl_GenomDBConnection <- join_like_dplyr
