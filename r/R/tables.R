# Listing, writing and removing tables.

# Returns the dataset, if the name has one, and the table.
name_parts <- function(connection, name) {
  check(is(name, "Id") || is_string(name), "the name of a table must be one string, or an Id")
  parts <- unname(dbUnquoteIdentifier(connection, dbQuoteIdentifier(connection, name))[[1]]@name)
  check(length(parts) <= 2, "the name of a table has at most a dataset and a table")
  parts
}

all_tables <- function(connection) {
  dbGetQuery(connection, "SELECT table_schema AS dataset, table_name AS name FROM information_schema.tables")
}

setMethod("dbListTables", "GenomDBConnection", function(conn, ...) {
  tables <- all_tables(conn)
  tables$name[tables$dataset == "main"]
})

setMethod("dbListObjects", "GenomDBConnection", function(conn, prefix = NULL, ...) {
  tables <- all_tables(conn)
  if (is.null(prefix)) {
    own <- lapply(tables$name[tables$dataset == "main"], \(name) Id(table = name))
    prefixes <- lapply(unique(tables$dataset), \(dataset) Id(schema = dataset))
  } else {
    dataset <- name_parts(conn, prefix)[1]
    own <- lapply(tables$name[tables$dataset == dataset], \(name) Id(schema = dataset, table = name))
    prefixes <- list()
  }
  data.frame(table = I(c(own, prefixes)), is_prefix = rep(c(FALSE, TRUE), c(length(own), length(prefixes))))
})

table_exists <- function(conn, name, ...) {
  parts <- utils::tail(c("main", name_parts(conn, name)), 2)
  tables <- all_tables(conn)
  any(tables$dataset == parts[1] & tables$name == parts[2])
}

setMethod("dbExistsTable", c("GenomDBConnection", "character"), table_exists)

setMethod("dbRemoveTable", c("GenomDBConnection", "character"), function(conn, name, ..., temporary = FALSE,
                                                                         fail_if_missing = TRUE) {
  parts <- name_parts(conn, name)
  if (temporary && !is_temporary(conn, parts)) {
    check(!fail_if_missing, "there is no temporary table ", quote_name(parts))
  } else {
    dbExecute(conn, paste("DROP TABLE", if (!fail_if_missing) "IF EXISTS", quote_name(parts)))
  }
  invisible(TRUE)
})

is_temporary <- function(connection, parts) {
  tables <- dbGetQuery(connection, "SHOW TABLES")
  utils::tail(parts, 1) %in% tables$name[startsWith(tables$kind, "temporary")]
}

setMethod("dbAppendTable", "GenomDBConnection", function(conn, name, value, ..., row.names = NULL) {
  check(dbIsValid(conn), "the connection is closed")
  check(is.null(row.names), "`row.names` must be NULL")
  parts <- name_parts(conn, name)
  value <- as_rows(value)
  check(!anyDuplicated(names(value)), "several columns are named ", names(value)[anyDuplicated(names(value))])
  wanted <- column_formats(conn, parts, names(value))
  if (nrow(value) > 0) {
    file <- tempfile(fileext = ".arrows")
    on.exit(unlink(file))
    write_arrow(value, wanted, file)
    conn@state$backend$append(parts, file)
  }
  nrow(value)
})

# Fails if the table or a column is missing.
column_formats <- function(connection, parts, names) {
  columns <- toString(vapply(names, quote_name, ""))
  result <- dbSendQuery(connection, paste("SELECT", columns, "FROM", quote_name(parts), "LIMIT 0"))
  on.exit(dbClearResult(result))
  fill(result, 0)
  formats(result@state$schema)
}

# Converts values for a column of an Arrow format, unless that would change them. Returns NULL if all are missing.
for_format <- function(values, format) {
  type <- data_type(values)
  if (is.atomic(values) && all(is.na(values))) {
    return(NULL)
  }
  check(format != "b" || type == "BOOLEAN", "the table has BOOLEAN, and the values are ", type)
  check(format != "tdD" || type != "TIMESTAMPTZ", "the table has dates, and the values have times; use as.Date()")
  if (type == "DOUBLE" && tolower(format) %in% c("c", "s", "i", "l")) {
    check(all(values == trunc(values) & abs(values) < 2^63, na.rm = TRUE), "the table has integers, not fractions")
    bit64::as.integer64(as.vector(values))
  } else if (type == "DOUBLE" && format == "u") {
    replace(sprintf("%.15g", values), is.na(values), NA)
  } else {
    values
  }
}

write_table <- function(conn, name, value, ..., row.names = FALSE, overwrite = FALSE, append = FALSE,
                        field.types = NULL, temporary = FALSE) {
  check(is_flag(overwrite) && is_flag(append) && is_flag(temporary), "`overwrite`, `append` and `temporary` are flags")
  check(!(overwrite && append), "`overwrite` and `append` cannot both be TRUE")
  check(is.null(row.names) || length(row.names) == 1 && !is.numeric(row.names), "`row.names` is a flag or a name")
  check(!append || is.null(field.types), "`field.types` cannot be used with `append`")
  table <- quote_name(name_parts(conn, name))
  value <- as_rows(value)
  if (missing(row.names) && is.character(attr(value, "row.names"))) {
    warning("the row names are left out; pass row.names = \"name\" to store them as a column", call. = FALSE)
  }
  value <- sqlRownamesToColumn(value, row.names %||% FALSE)
  create <- paste(
    "CREATE", if (overwrite) "OR REPLACE", if (temporary) "TEMP", "TABLE", table,
    paste0("(", toString(column_definitions(value, field.types)), ")")
  )
  is_new <- !append || !table_exists(conn, name)
  atomically(conn, {
    if (is_new) dbExecute(conn, create)
    dbAppendTable(conn, name, value)
  })
  invisible(TRUE)
}

setMethod("dbWriteTable", c("GenomDBConnection", "character", "ANY"), write_table)

column_definitions <- function(frame, given) {
  is_valid <- is.character(given) && !anyNA(given) && !is.null(names(given)) && !anyDuplicated(names(given))
  check(is.null(given) || is_valid && all(names(given) %in% names(frame)), "`field.types` must name each column once")
  types <- unlist(Map(\(values, name) for_column(name, data_type(values)), frame, names(frame)))
  types[names(given)] <- given
  paste(vapply(names(frame), quote_name, ""), types)
}

as_rows <- function(value) {
  if (is(value, "GenomicRanges")) {
    return(from_granges(value))
  }
  check(is.data.frame(value), "the rows must be a data frame or a GRanges")
  value
}
