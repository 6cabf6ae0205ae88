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
  result <- dbSendQuery(conn, paste(
    "SELECT chrom, pos, id, ref, array_to_string(alt, ',') AS alt, sample_names(genotypes) AS samples,",
    "dosages(genotypes) AS dosages FROM", from,
    if (!is.null(samples)) paste0("SAMPLES (", toString(literals(as.character(samples))), ")"),
    if (!is.null(region)) paste0("WHERE interval INTERSECTS ANY (", toString(literals(as_regions(region))), ")")
  ))
  on.exit(dbClearResult(result))
  parts <- lapply(take_arrays(result, Inf), genotype_part)
  groups <- unlist(lapply(parts, `[[`, "groups"), recursive = FALSE)
  samples <- unique(c(as.character(samples), unlist(lapply(groups, \(group) colnames(group$dosages)))))
  # A region without variants has the samples of the others, so that their matrices can be stacked.
  if (length(samples) == 0 && !is.null(region)) {
    joined <- dbGetQuery(conn, paste("SELECT sample_names(genotypes) FROM", from, "LIMIT 1"))[[1]]
    samples <- as.character(unlist(strsplit(joined[!is.na(joined)], "\t", fixed = TRUE)))
  }
  variants <- do.call(rbind, c(list(empty_sites()), lapply(parts, `[[`, "sites")))
  names <- paste(variants$chrom, sprintf("%.0f", variants$pos), variants$ref, variants$alt, sep = ":")
  dosages <- matrix(NA_integer_, nrow(variants), length(samples), dimnames = list(names, samples))
  first <- 0
  for (part in parts) {
    for (group in part$groups) dosages[first + group$rows, match(colnames(group$dosages), samples)] <- group$dosages
    first <- first + nrow(part$sites)
  }
  structure(dosages, variants = variants)
}

empty_sites <- function() {
  data.frame(chrom = character(), pos = numeric(), id = character(), ref = character(), alt = character())
}

# Returns the sites of a batch, and a matrix for each set of samples: rows from different files have different ones.
genotype_part <- function(array) {
  columns <- array$children
  lists <- columns$dosages
  offsets <- nanoarrow::convert_buffer(lists$buffers[[2]])[lists$offset + seq_len(lists$length)]
  values <- nanoarrow::convert_array(lists$children[[1]], integer())
  sets <- nanoarrow::convert_array(columns$samples)
  groups <- lapply(unique(sets[!is.na(sets) & nzchar(sets)]), function(set) {
    rows <- which(sets == set)
    names <- strsplit(set, "\t", fixed = TRUE)[[1]]
    own <- if (length(values) == length(rows) * length(names)) {
      values
    } else {
      values[rep(offsets[rows], each = length(names)) + seq_along(names)]
    }
    list(rows = rows, dosages = matrix(own, length(rows), byrow = TRUE, dimnames = list(NULL, names)))
  })
  list(sites = list2DF(lapply(columns[names(empty_sites())], nanoarrow::convert_array)), groups = groups)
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
