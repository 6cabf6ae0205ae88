# Opening and closing connections, and their transactions.

setMethod("dbConnect", "GenomDBDriver", function(drv, path = NULL, ..., read_only = FALSE,
                                                 bigint = c("numeric", "integer64", "integer", "character"),
                                                 token = Sys.getenv("GENOMDB_TOKEN"),
                                                 ca_file = Sys.getenv("GENOMDB_CA_FILE"),
                                                 program = Sys.getenv("GENOMDB_PROGRAM", "genomdb")) {
  check(...length() == 0, "unknown arguments: ", toString(...names()))
  check(is.null(path) || is.character(path) && length(path) > 0 && !anyNA(path), "`path` must be a string")
  state <- list2env(list(bigint = match.arg(bigint), is_open = TRUE, in_transaction = FALSE, results = 0))
  are_files <- length(path) > 1 || length(path) == 1 && utils::file_test("-f", path)
  if (length(path) == 1 && is_url(path)) {
    check(!read_only, "`read_only` is for a data directory; on a server, use a token with the role `reader`")
    state$location <- path
    state$backend <- http_backend(path, token, ca_file)
  } else {
    state$location <- if (is.null(path) || are_files) tempfile("genomdb") else normalizePath(path, mustWork = FALSE)
    state$backend <- process_backend(state$location, read_only, program)
  }
  connection <- new("GenomDBConnection", state = state)
  on.exit(try(state$backend$close(), silent = TRUE))
  dbGetQuery(connection, "SELECT 1")
  if (are_files) create_views(connection, path)
  on.exit()
  connection
})

is_url <- function(path) {
  grepl("^https?://", path)
}

# Gives each file a temporary view. Its name is that of the element, or the file's up to the first dot.
create_views <- function(connection, files) {
  names <- names(files) %||% character(length(files))
  names[names == ""] <- sub("[.].*", "", basename(files[names == ""]))
  for (name in unique(names)) {
    queries <- paste("FROM", quote_string(normalizePath(files[names == name], mustWork = TRUE)))
    query <- paste(queries, collapse = " UNION ALL BY NAME ")
    dbExecute(connection, paste("CREATE TEMP VIEW", quote_name(name), "AS", query))
  }
}

setMethod("dbDisconnect", "GenomDBConnection", function(conn, ...) {
  if (!dbIsValid(conn)) {
    warning("the connection is closed already", call. = FALSE)
    return(invisible(TRUE))
  }
  if (conn@state$in_transaction) warning("the transaction has no COMMIT, and is rolled back", call. = FALSE)
  if (conn@state$results > 0) warning("some results were not cleared with dbClearResult()", call. = FALSE)
  conn@state$is_open <- FALSE
  conn@state$backend$close()
  invisible(TRUE)
})

# Runs a statement, and returns its cursor.
run_statement <- function(connection, query) {
  state <- connection@state
  check(state$is_open, "the connection is closed")
  word <- toupper(sub("^\\s*(\\w*).*", "\\1", substr(query, 1, 200)))
  if (word %in% c("COMMIT", "ROLLBACK", "END", "ABORT")) on.exit(state$in_transaction <- FALSE)
  cursor <- tryCatch(state$backend$run(query), genomdb_error = function(error) {
    if (!identical(error$code, "session_lost") || state$in_transaction) stop(error)
    state$backend$renew()
    signal_warning("the session on the server has ended; its temporary tables and settings are gone")
    state$backend$run(query)
  })
  if (identical(cursor$message, "BEGIN")) state$in_transaction <- TRUE
  cursor
}

setMethod("dbBegin", "GenomDBConnection", function(conn, ...) {
  run_statement(conn, "BEGIN")
  invisible(TRUE)
})

end_transaction <- function(connection, statement) {
  check(connection@state$in_transaction, "no transaction is in progress")
  run_statement(connection, statement)
  invisible(TRUE)
}

setMethod("dbCommit", "GenomDBConnection", function(conn, ...) end_transaction(conn, "COMMIT"))
setMethod("dbRollback", "GenomDBConnection", function(conn, ...) end_transaction(conn, "ROLLBACK"))

# Evaluates code in the open transaction, or else in one of its own.
atomically <- function(connection, code) {
  if (connection@state$in_transaction) code else dbWithTransaction(connection, code)
}
