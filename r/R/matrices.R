# Genotypes and counts as matrices.

genotype_matrix <- function(conn, source = "variants", region = NULL, samples = NULL) {
  from <- if (inherits(source, "tbl_lazy")) {
    paste0("(", dbplyr::sql_render(source), ")")
  } else if (is_string(source) && utils::file_test("-f", source)) {
    quote_string(normalizePath(source))
  } else {
    quote_name(name_parts(conn, source))
  }
  check(is.null(samples) || length(samples) > 0 && !anyDuplicated(samples), "`samples` must be different names")
  if (!is.null(samples)) from <- paste0(from, " SAMPLES (", toString(literals(as.character(samples))), ")")
  regions <- toString(literals(as_regions(region)))
  condition <- if (!is.null(region)) paste0("WHERE interval INTERSECTS ANY (", regions, ")")
  atomically(conn, read_genotypes(conn, from, condition, samples))
}

read_genotypes <- function(connection, from, condition, samples) {
  sets_of <- \(...) dbGetQuery(connection, paste("SELECT", ...))[[1]]
  known <- sets_of("DISTINCT sample_names(genotypes) FROM", from, condition)
  # A region without variants has the samples of the others, so that their matrices can be stacked.
  if (length(known) == 0) known <- sets_of("sample_names(genotypes) FROM", from, "LIMIT 1")
  # The names of the samples are longer than their dosages, so they are fetched for each row only if they vary.
  result <- dbSendQuery(connection, paste(
    "SELECT chrom, pos, id, ref, array_to_string(alt, ',') AS alt, dosages(genotypes) AS dosages",
    if (length(known) > 1) ", sample_names(genotypes) AS samples", "FROM", from, condition
  ))
  on.exit(dbClearResult(result))
  arrays <- take_arrays(result, Inf)
  variants <- convert_columns(arrays, result@state$schema, c("chrom", "pos", "id", "ref", "alt"))
  sets <- rep_len(known, nrow(variants))
  if (length(known) > 1) known <- sets <- convert_columns(arrays, result@state$schema, "samples")$samples
  samples <- samples %||% unique(unlist(lapply(unique(known), split_samples)))
  dosages <- dosage_matrix(lapply(arrays, \(array) array$children$dosages), sets, as.character(samples))
  names <- paste(variants$chrom, sprintf("%.0f", variants$pos), variants$ref, variants$alt, sep = ":")
  dimnames(dosages) <- list(names, as.character(samples))
  attr(dosages, "variants") <- variants
  dosages
}

convert_columns <- function(arrays, schema, names) {
  list2DF(lapply(structure(names, names = names), function(name) {
    columns <- lapply(arrays, \(array) array$children[[name]])
    nanoarrow::convert_array_stream(nanoarrow::basic_array_stream(columns, schema$children[[name]], validate = FALSE))
  }))
}

split_samples <- function(set) {
  if (is.na(set)) character() else strsplit(set, "\t", fixed = TRUE)[[1]]
}

# Each row has the dosages of one set of samples. Rows from different files have different sets.
dosage_matrix <- function(lists, sets, samples) {
  if (length(sets) == 0) {
    return(matrix(integer(), 0, length(samples)))
  }
  offsets <- lapply(lists, \(own) nanoarrow::convert_buffer(own$buffers[[2]])[own$offset + 0:own$length + 1])
  elements <- Map(\(own, ends) slice_array(own$children[[1]], ends[1], ends[length(ends)] - ends[1]), lists, offsets)
  stream <- nanoarrow::basic_array_stream(elements, validate = FALSE)
  values <- nanoarrow::convert_array_stream(stream, integer(), size = sum(count_rows(elements)))
  distinct <- unique(sets)
  if (length(distinct) == 1 && identical(split_samples(distinct), samples)) {
    dim(values) <- c(length(samples), length(sets))
    return(t(values))
  }
  firsts <- cumsum(c(0, unlist(lapply(offsets, diff))))
  dosages <- matrix(NA_integer_, length(sets), length(samples))
  for (set in distinct) {
    rows <- which(sets == set)
    columns <- match(split_samples(set), samples)
    dosages[rows, columns] <- values[outer(firsts[rows], seq_along(columns), "+")]
  }
  dosages
}

count_matrix <- function(x, columns = NULL, rows = "gene", values = "count") {
  need_package("Matrix")
  x <- collected(x)
  columns <- columns %||% setdiff(names(x), c(rows, values, "gene_name", "length"))
  check(length(columns) == 1, "name the column of the samples or cells, as in columns = \"sample\"")
  missing <- setdiff(c(rows, columns, values), names(x))
  check(length(missing) == 0, "the rows have no column `", missing[1], "`")
  for (name in c(rows, columns, values)) check(!anyNA(x[[name]]), "the column `", name, "` has NA")
  keys <- lapply(x[c(rows, columns)], \(own) factor(own, sort(unique(own), method = "radix")))
  numbers <- lapply(keys, as.integer)
  if (anyDuplicated(numbers[[1]] + as.numeric(numbers[[2]]) * nlevels(keys[[1]]))) {
    warning("several rows have the same `", rows, "` and `", columns, "`, so their counts are added up", call. = FALSE)
  }
  Matrix::drop0(Matrix::sparseMatrix(
    numbers[[1]], numbers[[2]],
    x = as.numeric(x[[values]]), dims = unname(vapply(keys, nlevels, 0L)), dimnames = unname(lapply(keys, levels))
  ))
}
