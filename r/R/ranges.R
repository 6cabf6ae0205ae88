# GenomDB's intervals are 0-based and half-open. Those of a GRanges are 1-based and closed.

as_granges <- function(x) {
  need_package("GenomicRanges")
  x <- collected(x)
  check(all(c("chrom", "start", "end") %in% names(x)), "the rows need the columns `chrom`, `start` and `end`")
  is_placed <- !is.na(x$chrom) & !is.na(x$start) & !is.na(x$end)
  if (!all(is_placed)) {
    warning(sum(!is_placed), " rows without a position are left out", call. = FALSE)
    x <- x[is_placed, , drop = FALSE]
  }
  chrom <- as.character(x$chrom)
  ranges <- IRanges::IRanges(as.numeric(x$start) + 1, as.numeric(x$end))
  result <- GenomicRanges::GRanges(factor(chrom, unique(chrom)), ranges, strands(x))
  others <- x[setdiff(names(x), c("chrom", "start", "end", "strand"))]
  # A GRanges reserves these names.
  names(others) <- sub("^(seqnames|ranges|seqlevels|seqlengths|isCircular|width|element)$", "\\1_", names(others))
  for (name in names(others)) GenomicRanges::mcols(result)[[name]] <- others[[name]]
  result
}

strands <- function(rows) {
  strand <- if ("strand" %in% names(rows)) {
    as.character(rows$strand)
  } else if ("flag" %in% names(rows) && is.numeric(rows$flag)) {
    ifelse(bitwAnd(rows$flag, 16L) > 0, "-", "+")
  } else {
    character(nrow(rows))
  }
  replace(strand, !strand %in% c("+", "-"), "*")
}

from_granges <- function(ranges) {
  strand <- as.character(GenomicRanges::strand(ranges))
  rows <- data.frame(
    chrom = as.character(GenomicRanges::seqnames(ranges)),
    start = bit64::as.integer64(GenomicRanges::start(ranges)) - 1L,
    end = bit64::as.integer64(GenomicRanges::end(ranges)),
    strand = replace(strand, strand == "*", NA)
  )
  columns <- as.list(GenomicRanges::mcols(ranges))
  if (!is.null(names(ranges))) columns <- c(list(name = names(ranges)), columns)
  names(columns) <- make.unique(c(names(rows), names(columns)), "_")[-seq_along(rows)]
  for (name in names(columns)) rows[[name]] <- for_column(name, plain_column(columns[[name]]))
  rows
}

# Converts the classes of Bioconductor to those of base R.
plain_column <- function(values) {
  if (is(values, "AtomicList")) {
    unname(as.list(values))
  } else if (is(values, "XStringSetList")) {
    unname(lapply(values, \(own) unname(as.character(own))))
  } else if (is(values, "Rle")) {
    as.vector(values)
  } else if (isS4(values)) {
    unname(as.character(values))
  } else {
    values
  }
}

as_regions <- function(x) {
  if (!is(x, "GenomicRanges")) {
    return(as.character(x))
  }
  sprintf("%s:%d-%d", as.character(GenomicRanges::seqnames(x)), GenomicRanges::start(x), GenomicRanges::end(x))
}

collected <- function(x) {
  if (inherits(x, "tbl_lazy")) x <- dplyr::collect(x)
  check(is.data.frame(x), "`x` must be a data frame, or a table of dplyr")
  as.data.frame(x)
}

overlap_join <- function(x, y, type = c("inner", "left", "semi", "anti"), suffix = c("", "_y")) {
  need_package("dbplyr")
  type <- match.arg(type)
  if (!inherits(y, "tbl_lazy")) {
    y <- dplyr::copy_to(dbplyr::remote_con(x), as_rows(y), basename(tempfile("ranges")))
  }
  has_intervals <- \(table) all(c("chrom", "start", "end") %in% colnames(table))
  check(has_intervals(x) && has_intervals(y), "both tables need the columns `chrom`, `start` and `end`")
  # The strand of `y` must not pass for that of a read, which has only its flag.
  if ("strand" %in% colnames(y) && !"strand" %in% colnames(x)) {
    y <- dplyr::rename(y, dplyr::all_of(structure("strand", names = paste0("strand", suffix[2]))))
  }
  join <- getExportedValue("dplyr", paste0(type, "_join"))
  arguments <- list(x, y, sql_on = '"x".interval INTERSECTS "y".interval', x_as = "x", y_as = "y")
  do.call(join, c(arguments, if (type %in% c("inner", "left")) list(suffix = suffix)))
}
