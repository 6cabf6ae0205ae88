# A session on a server. backend-process.R describes the functions of a backend.

http_backend <- function(url, token, ca_file) {
  server <- list2env(list(url = sub("/+$", "", url), token = token, ca_file = ca_file))
  begin_session(server)
  append <- function(table, file) {
    parameters <- paste0(utils::tail(c("dataset", "table"), length(table)), "=", curl::curl_escape(table))
    path <- paste(c("/v1/load?force=true", parameters), collapse = "&")
    call_server(server, "POST", path, readBin(file, "raw", file.size(file)), "application/octet-stream")
  }
  # The session may have expired.
  close <- function() try(call_server(server, "DELETE", paste0("/v1/sessions/", server$session)), silent = TRUE)
  list(run = \(query) run_on_server(server, query), append = append, close = close, renew = \() begin_session(server))
}

begin_session <- function(server) {
  server$session <- NULL
  server$session <- call_server(server, "POST", "/v1/sessions")$id
}

new_request <- function(server, method, body = NULL, type = NULL, headers = NULL) {
  handle <- curl::new_handle(customrequest = method, accept_encoding = "identity", followlocation = FALSE)
  if (nzchar(server$ca_file)) curl::handle_setopt(handle, cainfo = path.expand(server$ca_file))
  if (!is.null(body)) curl::handle_setopt(handle, postfieldsize_large = length(body), postfields = body)
  headers <- c(
    headers,
    "Authorization" = if (nzchar(server$token)) paste("Bearer", server$token),
    "Content-Type" = type,
    "X-GenomDB-Session" = server$session
  )
  curl::handle_setheaders(handle, .list = as.list(headers))
}

# Returns the JSON of a response.
call_server <- function(server, method, path, ...) {
  response <- curl::curl_fetch_memory(paste0(server$url, path), new_request(server, method, ...))
  parse_response(response$status_code, response$content)
}

parse_response <- function(status, bytes) {
  text <- rawToChar(bytes)
  Encoding(text) <- "UTF-8"
  json <- if (startsWith(text, "{")) jsonlite::parse_json(text)
  if (status >= 300) {
    signal_error(with_hint(json$detail %||% paste("the server responded with status", status), json$hint), json$code)
  }
  json
}

run_on_server <- function(server, query) {
  # Not sample(), which would change the random numbers of the user.
  seed <- paste(server$session, server$queries <- (server$queries %||% 0) + 1)
  id <- substr(digest(seed), 1, 16)
  path <- paste0("/v1/queries/", id)
  headers <- c("X-GenomDB-Query-Id" = id, "X-GenomDB-Dictionaries" = "off")
  body <- charToRaw(to_json(list(query = query, format = "arrow")))
  handle <- new_request(server, "POST", body, "application/json", headers)
  connection <- curl::curl(paste0(server$url, "/v1/query"), handle = handle)
  stop_query <- function() {
    close(connection)
    try(call_server(server, "DELETE", path), silent = TRUE)
  }
  on.exit(stop_query())
  open(connection, "rbf")
  response <- curl::handle_data(handle)
  if (identical(response$type, "application/vnd.apache.arrow.stream")) {
    cursor <- server_cursor(connection, \() report_end(server, path), stop_query)
    on.exit()
    return(cursor)
  }
  bytes <- readBin(connection, "raw", 2^24)
  on.exit(close(connection))
  message <- parse_response(response$status_code, bytes)$message
  report_end(server, path)
  list(message = message %||% "")
}

server_cursor <- function(connection, report, stop_query) {
  # The server breaks the connection if the query fails after its first row.
  or_report <- function(value) {
    tryCatch(value, error = function(error) {
      report()
      stop(error)
    })
  }
  stream <- or_report(nanoarrow::read_nanoarrow(connection))
  schema <- or_report(stream$get_schema())
  fetch <- function(rows) {
    arrays <- list()
    while (rows > 0 && length(arrays) < 64) {
      array <- or_report(stream$get_next(schema))
      if (is.null(array)) {
        report()
        stream$release()
        close(connection)
        return(list(schema = schema, arrays = arrays, done = TRUE))
      }
      arrays <- c(arrays, list(array))
      rows <- rows - array$length
    }
    list(schema = schema, arrays = arrays, done = FALSE)
  }
  list(fetch = fetch, close = function() {
    stream$release()
    stop_query()
  })
}

# Signals the warnings and the error of a query that has ended.
report_end <- function(server, path) {
  status <- tryCatch(call_server(server, "GET", path), error = \(error) NULL)
  for (own in status$warnings) signal_warning(with_hint(paste0(own$message, " [", own$code, "]"), own$hint))
  if (!is.null(status$error)) signal_error(status$error, "failed")
}

digest <- function(text) {
  file <- tempfile()
  on.exit(unlink(file))
  writeLines(text, file)
  unname(tools::md5sum(file))
}
