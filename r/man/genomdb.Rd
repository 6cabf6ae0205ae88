\name{genomdb}
\alias{genomdb}
\alias{dbConnect,GenomDBDriver-method}
\title{Connect to GenomDB}
\description{
Opens a data directory or files through the program \code{genomdb}, or connects to a server. The connection has a
session of its own, with temporary tables, settings and transactions. Use it with the functions of DBI, or with
\code{dplyr::tbl()}.
}
\usage{
genomdb()

\S4method{dbConnect}{GenomDBDriver}(drv, path = NULL, ..., read_only = FALSE,
  bigint = c("numeric", "integer64", "integer", "character"),
  token = Sys.getenv("GENOMDB_TOKEN"), ca_file = Sys.getenv("GENOMDB_CA_FILE"),
  program = Sys.getenv("GENOMDB_PROGRAM", "genomdb"))
}
\arguments{
\item{drv}{The driver, \code{genomdb()}.}
\item{path}{A data directory, the URL of a server, or files. Each file becomes a temporary view, which is named like its
element of \code{path}, or like the file up to the first dot. With \code{NULL}, the database is empty and temporary.}
\item{...}{Not used.}
\item{read_only}{Whether changes of the data directory are refused.}
\item{bigint}{The type of columns with 64-bit integers, such as \code{pos}.}
\item{token}{The token for a server.}
\item{ca_file}{A PEM file with the certificates to trust for https.}
\item{program}{The name or path of the program \code{genomdb}.}
}
\value{\code{genomdb()} returns the driver, and \code{dbConnect()} a connection.}
\examples{
if (nzchar(Sys.which("genomdb"))) {
  con <- dbConnect(genomdb())
  print(dbGetQuery(con, "SELECT reverse_complement(?) AS seq", params = list("AACG")))
  dbDisconnect(con)
}
}
