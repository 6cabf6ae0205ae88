# Statements and their results.

setMethod("dbSendQuery", c("GenomDBConnection", "character"), function(conn, statement, ..., params = NULL,
                                                                       immediate = NULL) {
  check(dbIsValid(conn), "the connection is closed")
  check(is_string(statement), "the statement must be one string")
  statement <- enc2utf8(as.character(statement))
  state <- list2env(list(
    statement = statement, parameters = find_parameters(statement), is_open = TRUE, has_begun = FALSE,
    fetched = 0, affected = NA_integer_
  ))
  result <- new("GenomDBResult", connection = conn, state = state)
  if (length(params) > 0 || !is.null(params) && length(state$parameters$keys) > 0) {
    dbBind(result, params)
  } else if (length(state$parameters$keys) == 0) {
    begin_runs(result, statement)
  }
  conn@state$results <- conn@state$results + 1
  result
})

setMethod("dbBind", "GenomDBResult", function(res, params, ...) {
  state <- open_state(res)
  statements <- bind_parameters(state$parameters, params)
  close_cursor(state)
  begin_runs(res, statements)
  invisible(res)
})

open_state <- function(result) {
  check(dbIsValid(result), "the result is cleared, or its connection is closed")
  result@state
}

begin_runs <- function(result, statements) {
  fresh <- list(waiting = statements, arrays = list(), schema = NULL, fetched = 0, affected = 0, has_failed = FALSE)
  list2env(c(fresh, has_begun = TRUE, is_query = length(statements) == 0), result@state)
  next_run(result)
}

# Runs the waiting statements, up to one that has rows.
next_run <- function(result) {
  state <- result@state
  while (is.null(state$cursor) && length(state$waiting) > 0) {
    statement <- state$waiting[1]
    state$waiting <- state$waiting[-1]
    cursor <- run_statement(result@connection, statement)
    if (is.null(cursor$message)) {
      state$cursor <- cursor
      state$is_query <- TRUE
    } else if (grepl("^[A-Z ]+ [0-9]+(\n|$)", cursor$message)) {
      state$affected <- state$affected + as.numeric(sub("^[A-Z ]+([0-9]+).*", "\\1", cursor$message))
    }
  }
}

close_cursor <- function(state) {
  cursor <- state$cursor
  state$cursor <- NULL
  if (!is.null(cursor)) cursor$close()
}

count_rows <- function(arrays) {
  vapply(arrays, \(array) as.numeric(array$length), 0)
}

# Reads until the columns are known and so many rows wait, or the result ends.
fill <- function(result, rows) {
  state <- result@state
  check(!state$has_failed, "the query has failed or was interrupted")
  # The rest of a result must not pass for all of it.
  state$has_failed <- TRUE
  on.exit(if (state$has_failed) close_cursor(state))
  missing <- rows - sum(count_rows(state$arrays))
  while (!is.null(state$cursor) && (missing > 0 || is.null(state$schema))) {
    part <- state$cursor$fetch(max(missing, 0))
    add_part(state, part)
    missing <- missing - sum(count_rows(part$arrays))
    if (part$done) state$cursor <- NULL
    next_run(result)
  }
  state$has_failed <- FALSE
}

add_part <- function(state, part) {
  # With NA as a parameter, a column of one run may have no type.
  is_untyped <- \(schema) sum(formats(schema) == "n")
  if (is.null(state$schema) || is_untyped(part$schema) < is_untyped(state$schema)) state$schema <- part$schema
  state$arrays <- c(state$arrays, part$arrays)
}

# Removes and returns the arrays with the next rows.
take_arrays <- function(result, rows) {
  state <- result@state
  fill(result, rows)
  ends <- cumsum(count_rows(state$arrays))
  taken <- state$arrays[ends <= rows]
  state$arrays <- state$arrays[ends > rows]
  count <- rows - sum(count_rows(taken))
  if (length(state$arrays) > 0 && count > 0) {
    divided <- state$arrays[[1]]
    taken <- c(taken, list(slice_array(divided, 0, count)))
    state$arrays[[1]] <- slice_array(divided, count, divided$length - count)
  }
  state$fetched <- state$fetched + sum(count_rows(taken))
  taken
}

setMethod("dbFetch", "GenomDBResult", function(res, n = -1, ...) {
  state <- open_state(res)
  check(state$has_begun, "the statement has parameters; call dbBind() first")
  check(length(n) == 1 && (is.na(n) || is.numeric(n) && n >= -1 && n == trunc(n)), "`n` must be a count, Inf or -1")
  if (!state$is_query) warning("the statement returns no rows; use dbExecute()", call. = FALSE)
  arrays <- take_arrays(res, if (is.na(n)) 1e4 else if (n < 0) Inf else n)
  if (is.null(state$schema)) data.frame() else from_arrow(arrays, state$schema, res@connection@state$bigint)
})

setMethod("dbClearResult", "GenomDBResult", function(res, ...) {
  if (!res@state$is_open) warning("the result is cleared already", call. = FALSE)
  if (dbIsValid(res)) {
    res@connection@state$results <- res@connection@state$results - 1
    close_cursor(res@state)
  }
  list2env(list(is_open = FALSE, arrays = list()), res@state)
  invisible(TRUE)
})

setMethod("dbHasCompleted", "GenomDBResult", function(res, ...) {
  state <- open_state(res)
  if (state$has_begun && state$fetched > 0) fill(res, 1)
  state$has_begun && is.null(state$cursor) && sum(count_rows(state$arrays)) == 0
})

setMethod("dbColumnInfo", "GenomDBResult", function(res, ...) {
  columns <- if (open_state(res)$is_query) dbFetch(res, 0) else data.frame()
  data.frame(name = names(columns), type = vapply(columns, \(own) class(own)[1], "", USE.NAMES = FALSE))
})

setMethod("dbGetStatement", "GenomDBResult", function(res, ...) open_state(res)$statement)
setMethod("dbGetRowCount", "GenomDBResult", function(res, ...) open_state(res)$fetched)
setMethod("dbGetRowsAffected", "GenomDBResult", function(res, ...) open_state(res)$affected)
