# Runs the R code of a page of the manual. Each block must print the text block that follows it, if there is one.

page <- paste(readLines(commandArgs(TRUE)), collapse = "\n")
pattern <- "(?s)(?<!-->\n)```r\n(.*?)```(?:\n\n```text\n(.*?)\n```)?"
blocks <- regmatches(page, gregexec(pattern, page, perl = TRUE))[[1]]
for (index in seq_len(ncol(blocks))) {
  printed <- capture.output(invisible(source(textConnection(blocks[2, index]), print.eval = TRUE)))
  printed <- paste(trimws(printed, "right"), collapse = "\n")
  if (nzchar(blocks[3, index]) && printed != blocks[3, index]) {
    stop("the block\n", blocks[2, index], "prints\n", printed, call. = FALSE)
  }
}
cat(ncol(blocks), "blocks ran\n")
