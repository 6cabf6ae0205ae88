\name{count_matrix}
\alias{count_matrix}
\title{Convert counts to a sparse matrix}
\description{Converts the rows of \code{count_reads} to a matrix for edgeR, DESeq2 or Seurat.}
\usage{count_matrix(x, columns = NULL, rows = "gene", values = "count")}
\arguments{
\item{x}{A data frame or a table of dplyr.}
\item{columns}{The column that names the samples or cells. By default it is the only one besides \code{rows},
\code{values}, \code{gene_name} and \code{length}.}
\item{rows}{The column that names the genes.}
\item{values}{The column of the counts.}
}
\value{A \code{dgCMatrix} whose rows and columns are sorted by name. Repeated entries are added up, with a warning.}
\examples{
if (requireNamespace("Matrix", quietly = TRUE)) {
  count_matrix(data.frame(gene = c("A", "B"), sample = c("liver", "brain"), count = c(5, 2)))
}
}
