# Times the package and its peers in one process, after it has compared their results.
#
#     Rscript r/tools/benchmark.R reads.bam cohort.vcf.gz

library(genomdb)

files <- commandArgs(TRUE)
con <- dbConnect(genomdb(), tempfile())
invisible(dbExecute(con, "COPY reads FROM ?", params = list(files[1])))
invisible(dbExecute(con, "COPY variants FROM ?", params = list(files[2])))

compare <- function(name, ours, theirs, are_equal) {
  stopifnot(are_equal(ours(), theirs()))
  seconds <- replicate(3, vapply(list(ours, theirs), \(run) system.time(run())[["elapsed"]], 0))
  seconds <- apply(seconds, 1, stats::median)
  cat(sprintf("| %s | %.2f s | %.2f s | %.2f |\n", name, seconds[1], seconds[2], seconds[1] / seconds[2]))
}

# Rsamtools gives unmapped reads no position.
mapped <- function(reads) sort((reads$flag + 4096 * reads$pos)[bitwAnd(reads$flag, 4) == 0])

compare_reads <- function(name, columns, fields) {
  compare(
    name,
    \() dbGetQuery(con, paste("SELECT", columns, "FROM reads")),
    \() Rsamtools::scanBam(files[1], param = Rsamtools::ScanBamParam(what = fields))[[1]],
    \(ours, theirs) identical(mapped(ours), mapped(theirs))
  )
}

columns <- "flag, chrom, pos, mapq, cigar, tlen"
fields <- c("flag", "rname", "pos", "mapq", "cigar", "isize")
compare_reads("reads: positions, flags and CIGARs", columns, fields)
more <- c("qname", "seq", "qual")
compare_reads("reads: also names, bases and qualities", toString(c(columns, more)), c(fields, more))
compare(
  "genotype matrix",
  \() genotype_matrix(con),
  \() VariantAnnotation::readGT(files[2]),
  function(ours, theirs) {
    calls <- unique(c(theirs))
    counts <- vapply(strsplit(calls, "[/|]"), \(own) sum(suppressWarnings(as.integer(own)) > 0), 0L)
    identical(c(ours), counts[match(theirs, calls)])
  }
)
dbDisconnect(con)
