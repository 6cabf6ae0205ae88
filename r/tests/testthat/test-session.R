for (kind in c("directory", "server")) {
  test_that(paste("parameters, streams and conditions work with a", kind), {
    need()
    con <- local_connection(kind)
    count <- function(condition, ...) {
      dbGetQuery(con, paste("SELECT count(*) FROM reads WHERE", condition), params = list(...))[[1]]
    }
    expect_equal(count("mapq >= ? AND '?' <> \"qname\" -- ?", 30), 2910)
    expect_equal(count("chrom = $contig", contig = c("11", "20")), c(2249, 829))
    expect_equal(count("chrom IN (?) AND chrom = ANY(?)", c("11", "20"), c("20", "X")), 829)
    expect_equal(count("interval INTERSECTS ANY (?)", c("11", "20")), 3078)
    expect_equal(count("list_contains(?, chrom) OR chrom IN ?", list(c("20", "it's")), character()), 829)

    all <- dbGetQuery(con, "FROM reads")
    result <- dbSendQuery(con, "FROM reads")
    expect_equal(count("true"), 3278)
    for (rows in list(1:7, 8:3000, 3001:3278)) {
      expect_equal(dbFetch(result, length(rows)), all[rows, ], ignore_attr = "row.names")
    }
    expect_true(dbHasCompleted(result))
    dbClearResult(result)

    genes <- "SELECT attributes, [{'a': start}] AS nested FROM genes"
    dbExecute(con, "CREATE TABLE genes AS SELECT value AS start, MAP {'ID': value} AS attributes FROM range(5)")
    result <- dbSendQuery(con, genes)
    dbFetch(result, 2)
    expect_equal(dbFetch(result), dbGetQuery(con, genes)[3:5, ], ignore_attr = "row.names")
    dbClearResult(result)

    endless <- dbSendQuery(con, "FROM range(1000000000000)")
    expect_equal(dbFetch(endless, 3)[[1]], 0:2)
    dbClearResult(endless)
    expect_warning(dbGetQuery(con, "SELECT mapq / pos FROM reads"), "integer_division", class = "genomdb_warning")
    expect_error(dbGetQuery(con, "SELECT mapqq FROM reads"), "did you mean `mapq`", class = "genomdb_error")
    expect_error(dbGetQuery(con, "SELECT 1 // (value - 900000) FROM range(1000000)"), "zero", ignore.case = TRUE)
    expect_warning(dbGetQuery(con, "SELECT 9007199254740993"), "precision")
  })

  test_that(paste("a data frame arrives unchanged in a", kind), {
    need()
    con <- local_connection(kind)
    frame <- data.frame(
      id = c("007", "NA", NA), `Ä "b"` = c(0.1 + 0.2, Inf, NA), n = c(1L, NA, -3L), none = NA,
      day = as.Date(c("2024-02-29", NA, "1899-01-01")), time = .POSIXct(c(1.5, NA, 2e9), "UTC"),
      check.names = FALSE
    )
    frame$lanes <- list(1:2, NULL, integer())
    for (temporary in c(TRUE, FALSE)) {
      dbWriteTable(con, "Frame", frame, temporary = temporary)
      expect_equal(dbAppendTable(con, "Frame", rev(frame)), 3)
      found <- dbReadTable(con, "Frame", check.names = FALSE)
      found$lanes <- as.list(found$lanes)
      expect_identical(found, rbind(frame, frame))
      expect_error(dbAppendTable(con, "Frame", data.frame(none = 54L)), "column `none`")
      expect_error(dbAppendTable(con, "Frame", data.frame(day = Sys.time())), "column `day`")
      dbBegin(con)
      expect_equal(dbExecute(con, 'DELETE FROM "Frame" WHERE n = ?', params = list(c(1, -3))), 4)
      dbRollback(con)
      bad <- data.frame(n = "x")
      expect_error(dbWriteTable(con, "Frame", bad, overwrite = TRUE, temporary = temporary, field.types = c(n = "INT")))
      expect_equal(nrow(dbReadTable(con, "Frame")), 6)
      dbRemoveTable(con, "Frame", temporary = temporary)
    }
    expect_error(dbWriteTable(con, "a", data.frame(n = 1.5), field.types = c(n = "INT")), "column `n`")
    expect_error(dbWriteTable(con, "a", data.frame(mixed = I(list(1, "a")))), "column `mixed`")
    expect_warning(dbWriteTable(con, "a", data.frame(n = 1, row.names = "TP53")), "row names")
  })

  test_that(paste("an interrupt ends a query in a", kind), {
    need()
    con <- local_connection(kind)
    endless <- "SELECT sum(value % 7) FROM range(1000000000000000)"
    dbExecute(con, "CREATE TEMP TABLE kept AS SELECT 1")
    found <- tryCatch(
      {
        signal <- processx::process$new("sh", c("-c", paste("sleep 1; kill -INT", Sys.getpid())))
        dbGetQuery(con, endless)
      },
      interrupt = \(condition) "interrupted"
    )
    signal$wait()
    expect_equal(found, "interrupted")
    is_running <- \() endless %in% dbGetQuery(con, "SELECT text FROM system.queries")$text
    for (attempt in 1:600) if (is_running()) Sys.sleep(0.1) else break
    expect_false(is_running())
    expect_equal(nrow(dbReadTable(con, "kept")), 1)
  })
}

test_that("files are views", {
  need()
  con <- dbConnect(genomdb(), c(example("rna.gtf"), reads = example("rna.sam"), reads = example("rna_brain.sam")))
  on.exit(dbDisconnect(con))
  expect_setequal(dbListTables(con), c("rna", "reads"))
  counts <- count_matrix(dbGetQuery(con, "FROM count_reads(rna, reads, by => sample, details => true)"))
  expect_equal(Matrix::colSums(counts), c(brain = 4, liver = 5))
})

test_that("a genotype matrix has the calls of several files", {
  need()
  con <- local_connection()
  files <- c(example("1000G.CYP2D6.vcf.gz"), example("calls.vcf"))
  dbExecute(con, "COPY variants FROM ?", params = list(files[2]))
  dbExecute(con, "SET query.warnings = 'separate_sources=off'")
  found <- genotype_matrix(con)
  for (file in files) {
    lines <- grep("^##", readLines(file), value = TRUE, invert = TRUE)
    vcf <- utils::read.delim(text = lines, check.names = FALSE, colClasses = "character")
    calls <- sub(":.*", "", as.matrix(vcf[-(1:9)]))
    expected <- ifelse(grepl(".", calls, fixed = TRUE), NA, nchar(gsub("[0/|]", "", calls)))
    expect_equal(c(found[do.call(paste, c(vcf[c(1, 2, 4, 5)], sep = ":")), colnames(calls)]), c(expected))
  }
  some <- genotype_matrix(con, region = "22:42,522,000-42,523,000", samples = c("NA12878", "HG00096"))
  expect_equal(some, found[rownames(some), c("NA12878", "HG00096")], ignore_attr = "variants")
  expect_gt(nrow(some), 0)
  expect_equal(dim(genotype_matrix(con, files[1], "22:1-5")), c(0, 2504))
})
