# A session in a child process, which runs `genomdb session`.
#
# Every backend is a list of these functions:
# - `run(query)` returns a cursor: a list with the `message` of a statement without rows, or else with the functions
#   `fetch(rows)` and `close()`. `fetch` returns a `schema`, some `arrays`, and whether the result is `done`.
# - `append(table, file)` adds the rows of an Arrow stream to a table, which is the parts of its name.
# - `close()` ends the session.

process_backend <- function(path, read_only, program) {
  child <- start_child(path, read_only, program)
  run <- function(query) {
    child$results <- result <- child$results + 1
    response <- exchange(child, result, list(run = list(result = result, query = query)))
    if (response$done) {
      return(list(message = response$message %||% ""))
    }
    fetch <- function(rows) {
      file <- tempfile(fileext = ".arrows")
      on.exit(unlink(file))
      request <- list(fetch = list(result = result, rows = min(rows, 2^53), file = file))
      done <- exchange(child, result, request)$done
      stream <- nanoarrow::read_nanoarrow(file)
      on.exit(stream$release(), add = TRUE)
      list(schema = stream$get_schema(), arrays = nanoarrow::collect_array_stream(stream), done = done)
    }
    list(fetch = fetch, close = function() send(child, list(close = list(result = result))))
  }
  append <- function(table, file) {
    run(paste("INSERT INTO", quote_name(table), "BY NAME FROM", quote_string(file)))
  }
  close <- function() {
    base::close(child$process$get_input_connection())
    child$process$wait()
    if (child$process$get_exit_status() != 0) stop_with_log(child)
  }
  list(run = run, append = append, close = close)
}

start_child <- function(path, read_only, program) {
  if (!nzchar(Sys.which(program))) {
    stop("the program `", program, "` was not found; install it, or give its path as `program`", call. = FALSE)
  }
  log <- tempfile(fileext = ".log")
  arguments <- c("session", paste0("--data=", path), if (read_only) "--read-only")
  # The child ends by itself when its input closes, and then releases the data directory in an orderly way.
  process <- processx::process$new(
    program, arguments,
    stdin = "|", stdout = "|", stderr = log, cleanup = FALSE, encoding = "UTF-8"
  )
  list2env(list(process = process, log = log, parent = Sys.getpid(), results = 0, unanswered = 0))
}

# Sends a request and returns its response. An interrupt cancels the result.
exchange <- function(child, result, request) {
  while (child$unanswered > 0) receive(child)
  send(child, request)
  on.exit(cancel_in_child(child, result))
  response <- receive(child)
  on.exit()
  for (text in response$warnings) signal_warning(text)
  if (!is.null(response$error)) signal_error(response$error, response$code)
  response
}

cancel_in_child <- function(child, result) {
  if (child$process$is_alive()) {
    send(child, list(close = list(result = result)))
    warn_of_effect(receive(child)$message)
  }
}

send <- function(child, request) {
  if (Sys.getpid() != child$parent) {
    stop("a forked process cannot use the connection of its parent; call dbConnect() in it", call. = FALSE)
  }
  bytes <- charToRaw(paste0(to_json(request), "\n"))
  suspendInterrupts({
    while (length(bytes) > 0) {
      bytes <- tryCatch(child$process$write_input(bytes), error = \(error) stop_with_log(child))
      if (length(bytes) > 0) Sys.sleep(0.001)
    }
    child$unanswered <- child$unanswered + 1
  })
}

receive <- function(child) {
  repeat {
    suspendInterrupts({
      line <- child$process$read_output_lines(1)
      child$unanswered <- child$unanswered - length(line)
    })
    if (length(line) > 0) {
      return(jsonlite::parse_json(line))
    }
    if (!child$process$is_incomplete_output()) stop_with_log(child)
    processx::poll(list(child$process$get_output_connection()), -1)
  }
}

stop_with_log <- function(child) {
  child$process$wait()
  log <- readLines(child$log, warn = FALSE)
  signal_error(if (length(log) > 0) paste(log, collapse = "\n") else "the program genomdb has ended", "unavailable")
}
