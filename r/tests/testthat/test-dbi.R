# The tests of DBItest that do not apply, each with its reason.
skipped <- c(
  # The name of the package has no prefix R.
  "package_name",
  # The package attaches DBI, instead of exporting its functions again.
  "package_dependencies", "reexport",
  # A connection may have several open results.
  ".*only_one_result_set",
  # 64-bit integers are doubles by default, since positions and counts have that type. `bigint` chooses another one.
  "data_64_bit_lossless", ".*roundtrip_64_bit_character",
  # An integer that becomes NA gets a warning.
  "connect_bigint_integer",
  # A factor is stored as its labels, which needs no warning.
  "append_roundtrip_factor", "(arrow_)?bind_factor",
  # Row names are not dropped without a warning.
  "write_table_row_names_default",
  # DBI converts Arrow with nanoarrow, which warns of the microseconds of times after the year 2255.
  "arrow_.*_roundtrip_timestamp_extended",
  # A temporary table cannot have the name of a stored one.
  "remove_table_temporary_arg"
)

if (is_soak) {
  need("DBItest")
  DBItest::make_context(
    new("DBIConnector", .drv = genomdb(), .conn_args = list(path = tempfile("data"))),
    name = "genomdb",
    tweaks = DBItest::tweaks(
      dbitest_version = "1.8.2",
      placeholder_pattern = c("?", "$1", "$name"),
      blob_cast = \(x) paste0("CAST(", x, " AS BYTEA)"),
      date_cast = \(x) paste0("DATE '", x, "'"),
      time_cast = \(x) paste0("TIME '", x, "'"),
      timestamp_cast = \(x) paste0("TIMESTAMP '", x, "'"),
      create_table_as = \(name, query = "SELECT 1 AS a") paste("CREATE TABLE", name, "AS", query)
    )
  )
  DBItest::test_all(skipped)
}
