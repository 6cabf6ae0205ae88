# Functions of numbers and missing values, with the meaning that they have in R.

# Puts translated arguments and constants into the `%s` of a template.
gql <- function(template, ...) {
  values <- lapply(list(...), \(x) dbplyr::sql_glue("{x}"))
  dbplyr::sql(do.call(sprintf, c(template, values)))
}

joined <- function(values, separator) {
  dbplyr::sql(paste(vapply(values, \(x) as.character(gql("%s", x)), ""), collapse = separator))
}

as_double <- function(x) gql("CAST(%s AS DOUBLE)", x)

as_whole <- function(x) {
  if (is.numeric(x)) dbplyr::sql(sprintf("%.0f", trunc(x))) else gql("CAST(trunc(%s) AS BIGINT)", x)
}

# NaN is missing in R, but larger than any number in SQL.
without_nan <- function(x) gql("nanvl(%s, NULL)", x)

number_translations <- function() {
  divide <- \(x, y) without_nan(gql("%s / (%s)", as_double(x), y))
  of_double <- \(name) \(x) without_nan(gql(paste0(name, "(%s)"), as_double(x)))
  bitwise <- \(operator) \(a, b) gql(paste("(%s", operator, "%s)"), as_bits(a), as_bits(b))
  list(
    `/` = divide,
    `%/%` = \(x, y) gql("floor(%s)", divide(x, y)),
    `%%` = \(x, y) without_nan(gql("(%s) - floor(%s) * (%s)", x, divide(x, y), y)),
    `^` = \(x, y) without_nan(gql("power(%s, %s)", as_double(x), as_double(y))),
    log = \(x, base) if (missing(base)) of_double("ln")(x) else divide(of_double("ln")(x), of_double("ln")(base)),
    log1p = \(x) of_double("ln")(gql("1 + (%s)", x)),
    log2 = of_double("log2"),
    log10 = of_double("log10"),
    sqrt = \(x) gql("CASE WHEN %1$s >= 0 THEN sqrt(%1$s) END", as_double(x)),
    sign = of_double("signum"),
    trunc = of_double("trunc"),
    round = round_like_r,
    as.numeric = \(x) gql("TRY_CAST(%s AS DOUBLE)", x),
    as.double = \(x) gql("TRY_CAST(%s AS DOUBLE)", x),
    as.integer = \(x) gql("TRY_CAST(trunc(TRY_CAST(%s AS DOUBLE)) AS INTEGER)", x),
    bitwAnd = bitwise("&"),
    bitwOr = bitwise("|"),
    bitwXor = bitwise("#"),
    intersects = \(regions) gql("interval INTERSECTS ANY (%s)", as_elements(regions))
  )
}

as_bits <- function(x) if (is.numeric(x)) as_whole(x) else gql("(%s)", x)

as_elements <- function(values) joined(as.list(values), ", ")

# R takes the nearer of the two candidates as doubles, and the even one of a tie.
round_like_r <- function(x, digits = 0) {
  scaled <- gql("(%s * %s)", as_double(x), 10^digits)
  low <- gql("(floor(%s) / %s)", scaled, 10^digits)
  high <- gql("(ceil(%s) / %s)", scaled, 10^digits)
  gql(
    "CASE WHEN %1$s - %2$s < %3$s - %1$s OR %1$s - %2$s = %3$s - %1$s AND floor(%4$s) %% 2 = 0 THEN %2$s ELSE %3$s END",
    as_double(x), low, high, scaled
  )
}

missing_translations <- function() {
  extreme <- function(name) {
    function(..., na.rm = FALSE) {
      value <- gql(paste0(name, "(%s)"), joined(list(...), ", "))
      known <- joined(lapply(list(...), \(x) gql("(%s) IS NOT NULL", x)), " AND ")
      if (na.rm) value else gql("CASE WHEN %s THEN %s END", known, value)
    }
  }
  list(
    `%in%` = is_in,
    `%notin%` = \(x, table) gql("NOT %s", is_in(x, table)),
    desc = \(x) gql("%s DESC NULLS LAST", x),
    is_distinct_from = \(x, y) gql("((%s) IS DISTINCT FROM (%s))", x, y),
    is_not_distinct_from = \(x, y) gql("((%s) IS NOT DISTINCT FROM (%s))", x, y),
    xor = \(x, y) gql("((%s) <> (%s))", x, y),
    lengths = \(x) gql("coalesce(cardinality(%s), 0)", x),
    `[` = function(x, i) {
      check(!is.numeric(i), "rows have no numbers here; write x[[1]] for the first element of a list")
      gql("CASE WHEN %s THEN %s END", i, x)
    },
    pmin = extreme("least"),
    pmax = extreme("greatest"),
    replace_na = \(data, replace) gql("coalesce(%s, %s)", data, replace),
    is.finite = \(x) gql("coalesce(abs(%s) < CAST('Infinity' AS DOUBLE), false)", as_double(x))
  )
}

# The result is never NA. This form still lets an index find the rows.
is_in <- function(x, table) {
  if (dbplyr::is.sql(table) || dbplyr::is.ident(table)) {
    check(startsWith(table, "("), "%in% takes constants; use semi_join() for the values of a column")
    return(gql("coalesce(%s IN %s, false)", x, table))
  }
  known <- unname(table[!is.na(table)])
  found <- if (length(known) > 0) gql("%s IN (%s)", x, as_elements(known)) else dbplyr::sql("false")
  gql(if (anyNA(table)) "(%s OR (%s) IS NULL)" else "(%s AND (%s) IS NOT NULL)", found, x)
}
