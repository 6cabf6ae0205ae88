# The tests need the program and the example data, which .ci/r names in GENOMDB_PROGRAM and GENOMDB_EXAMPLES.

example <- function(name) file.path(Sys.getenv("GENOMDB_EXAMPLES"), name)

is_soak <- nzchar(Sys.getenv("GENOMDB_SOAK"))

need <- function(...) {
  testthat::skip_if_not(nzchar(Sys.getenv("GENOMDB_PROGRAM")) && nzchar(Sys.getenv("GENOMDB_EXAMPLES")), "no program")
  for (name in c(...)) if (is_soak) loadNamespace(name) else testthat::skip_if_not_installed(name)
}

# Returns a new data directory with the tables `reads`, `variants` and `sheet`.
loaded_directory <- function() {
  path <- tempfile("data")
  con <- dbConnect(genomdb(), path)
  on.exit(dbDisconnect(con))
  files <- c(reads = "NA12878.chr11_chr20.bam", variants = "1000G.CYP2D6.vcf.gz", sheet = "1000G.samples.csv")
  for (name in names(files)) dbExecute(con, paste("COPY", name, "FROM ?"), params = list(example(files[[name]])))
  path
}

# Returns the URL of a server that ends with `frame`.
local_server <- function(path, frame = parent.frame()) {
  arguments <- c("serve", "--data", path, "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0")
  server <- processx::process$new(Sys.getenv("GENOMDB_PROGRAM"), arguments, stdout = "|")
  do.call(on.exit, list(bquote(.(server)$kill()), add = TRUE), envir = frame)
  while (server$is_incomplete_output()) {
    server$poll_io(-1)
    lines <- grep("^open ", server$read_output_lines(), value = TRUE)
    if (length(lines) > 0) {
      return(strsplit(lines, " +")[[1]][2])
    }
  }
  stop("the server did not start")
}

local_connection <- function(kind = "directory", ..., frame = parent.frame()) {
  path <- loaded_directory()
  con <- dbConnect(genomdb(), if (kind == "server") local_server(path, frame) else path, ...)
  do.call(on.exit, list(bquote(DBI::dbDisconnect(.(con))), add = TRUE, after = FALSE), envir = frame)
  con
}
