test_that("overlaps are those of GenomicRanges", {
  need("GenomicRanges", "dplyr")
  con <- local_connection()
  seed <- Sys.getenv("GENOMDB_SEED", sample.int(1e6, 1))
  set.seed(as.numeric(seed) %% 1e9)
  starts <- sample(c(5012000:5014000, 6028000:6030000), 500)
  sites <- GenomicRanges::GRanges(
    ifelse(starts < 6e6, "11", "20"), IRanges::IRanges(starts, width = sample(c(1, 1, 2, 90), 500, TRUE)),
    sample(c("+", "-", "*"), 500, TRUE),
    id = 1:500
  )
  reads <- dplyr::select(dplyr::tbl(con, "reads"), "chrom", "start", "end", "flag", "pos")
  expect_warning(ranges <- as_granges(reads), "200 rows")
  expect_equal(GenomicRanges::start(ranges), ranges$pos)
  expected <- GenomicRanges::countOverlaps(sites, ranges, ignore.strand = TRUE)
  stored <- dplyr::copy_to(con, sites)
  expect_equal(as.data.frame(as_granges(stored)), as.data.frame(sites))
  ids <- \(type) dplyr::pull(overlap_join(stored, reads, type), "id")
  expect_equal(tabulate(ids("inner"), 500), expected, info = seed)
  expect_equal(tabulate(ids("left"), 500), pmax(expected, 1), info = seed)
  expect_setequal(ids("semi"), which(expected > 0))
  expect_setequal(ids("anti"), which(expected == 0))
  pairs <- as_granges(overlap_join(reads, sites))
  expect_equal(tabulate(pairs$id, 500), expected, info = seed)
  expect_equal(as.vector(GenomicRanges::strand(pairs) == "-"), bitwAnd(pairs$flag, 16) > 0)
  regions <- with(as.data.frame(sites[1:3]), paste0(seqnames, ":", start, "-", end))
  within <- dplyr::filter(reads, intersects(regions))
  expect_equal(nrow(dplyr::collect(within)), sum(IRanges::overlapsAny(ranges, sites[1:3], ignore.strand = TRUE)))
})
