\name{overlap_join}
\alias{overlap_join}
\title{Join rows whose intervals overlap}
\description{Joins two tables by \code{interval INTERSECTS interval}, whatever their strands.}
\usage{overlap_join(x, y, type = c("inner", "left", "semi", "anti"), suffix = c("", "_y"))}
\arguments{
\item{x}{A table of dplyr, with the columns \code{chrom}, \code{start} and \code{end}.}
\item{y}{Another such table, a data frame with 0-based starts, or a GRanges.}
\item{type}{The type of the join, as in dplyr.}
\item{suffix}{The suffixes of the columns that both tables have.}
}
\value{A table of dplyr.}
