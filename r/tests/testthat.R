library(testthat)
library(genomdb)

test_check("genomdb")
