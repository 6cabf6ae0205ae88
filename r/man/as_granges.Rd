\name{as_granges}
\alias{as_granges}
\title{Convert rows to genomic ranges}
\description{
Converts 0-based, half-open intervals to the 1-based, closed ones of a GRanges. \code{dbWriteTable()} and
\code{dplyr::copy_to()} convert a GRanges in the other direction.
}
\usage{as_granges(x)}
\arguments{
\item{x}{A data frame or a table of dplyr, with the columns \code{chrom}, \code{start} and \code{end}.}
}
\value{
A GRanges. Its strand comes from the column \code{strand}, or else from \code{flag}. The other columns are its
metadata. Rows without a position are left out, with a warning.
}
\examples{
if (requireNamespace("GenomicRanges", quietly = TRUE)) as_granges(data.frame(chrom = "chr1", start = 0, end = 10))
}
