\name{genotype_matrix}
\alias{genotype_matrix}
\title{Read genotypes as a matrix}
\description{Returns the number of ALT alleles of each variant and sample.}
\usage{genotype_matrix(conn, source = "variants", region = NULL, samples = NULL)}
\arguments{
\item{conn}{A connection.}
\item{source}{The name of a table, the path of a file, or a table of dplyr.}
\item{region}{Regions such as \code{"chr22:1,000-2,000"}; by default all variants.}
\item{samples}{The names of the samples; by default all.}
}
\value{
An integer matrix with a row for each variant, a column for each sample, and \code{NA} for a missing call. Its attribute
\code{variants} is a data frame with \code{chrom}, \code{pos}, \code{id}, \code{ref} and \code{alt} of each row.
}
