test_that("pipelines equal dplyr on the collected rows", {
  need("dbplyr", "dplyr", "stringr", "tidyr")
  con <- local_connection()
  dbExecute(con, "SET query.warnings = 'file_spelling=off'")
  ages <- data.frame(
    sample = c("HG00096", "HG00097", "HG00099", "NA12878", "other"), age = c(31, NA, 57.5, 44, 20),
    visits = c(2L, 1L, NA, 7L, 0L), group = c("a", NA, "b", "a", NA), born = as.Date("1975-05-01") + 0:4 * 2000
  )
  remote <- list(
    reads = dplyr::select(dplyr::tbl(con, "reads"), "qname", "flag", "chrom", "pos", "mapq", "cigar", "tlen", "seq"),
    variants = dplyr::tbl(con, dbplyr::sql(
      "SELECT chrom, pos, id, ref, alt, qual, allele_frequency(genotypes) AS af FROM variants"
    )),
    sheet = dplyr::tbl(con, dbplyr::sql(
      "SELECT *, CASE right(sample, 1) > '4' WHEN true THEN 'female' ELSE 'male' END AS sex FROM sheet"
    )),
    ages = dplyr::copy_to(con, ages)
  )
  local <- lapply(remote, dplyr::collect)
  verbs <- new.env()
  for (package in c("stringr", "tidyr", "dplyr")) {
    list2env(sapply(getNamespaceExports(package), getExportedValue, ns = package, simplify = FALSE), verbs)
  }
  rows <- function(pipeline, tables, window) {
    found <- as.data.frame(dplyr::collect(eval(str2lang(pipeline), c(tables, window = window), verbs)))
    found[] <- lapply(found, \(own) if (is.factor(own)) as.character(own) else unname(replace(own, is.na(own), NA)))
    found <- found[sort(names(found))]
    keys <- lapply(found, \(own) if (is.double(own)) signif(as.numeric(own), 9) else own)
    if (grepl("arrange", pipeline)) found else found[do.call(order, unname(keys)), , drop = FALSE]
  }
  for (call in c("rank(age)", "age %in% visits", "age[1]")) {
    expect_error(rows(paste0("mutate(ages, a = ", call, ")"), remote, identity), "use|write")
  }
  pipelines <- grep("^#", readLines(test_path("pipelines.txt")), value = TRUE, invert = TRUE)
  expect_gte(length(pipelines), 100)
  for (pipeline in if (is_soak) pipelines else pipelines[c(TRUE, FALSE, FALSE, FALSE)]) {
    expected <- suppressWarnings(rows(pipeline, local, dplyr::arrange))
    found <- tryCatch(rows(pipeline, remote, dbplyr::window_order), error = toString, warning = toString)
    expect_equal(found, expected, ignore_attr = "row.names", tolerance = 1e-12, info = pipeline)
  }
})
