# Summaries of groups and windows. As in R, one missing value makes the result missing unless `na.rm` is TRUE.

over_group <- function(call) {
  frame <- dbplyr::win_current_frame()
  dbplyr::win_over(call, dbplyr::win_current_group(), if (!is.null(frame)) dbplyr::win_current_order(), frame)
}

over_previous <- function(call) {
  dbplyr::win_over(call, dbplyr::win_current_group(), dbplyr::win_current_order(), c(-Inf, 0))
}

# `over` makes a call of an aggregate function one for the group or the window.
unless_missing <- function(value, x, over, na.rm = FALSE) {
  if (na.rm) value else gql("CASE WHEN %s = %s THEN %s END", over(gql("count(%s)", x)), over(gql("count(*)")), value)
}

summary_translations <- function(over) {
  plain <- function(name, prepare = identity) {
    \(x, na.rm = FALSE) unless_missing(over(gql(paste0(name, "(%s)"), prepare(x))), x, over, na.rm)
  }
  total <- \(x) gql("coalesce(%s, 0)", over(gql("sum(%s)", x)))
  logical <- function(name, decisive) {
    function(x, na.rm = FALSE) {
      found <- over(gql(paste0(name, "(%s)"), x))
      gql("CASE WHEN %1$s = %2$s THEN %2$s ELSE %3$s END", found, decisive, unless_missing(!decisive, x, over, na.rm))
    }
  }
  of_pairs <- function(name) {
    function(x, y, use = c("everything", "complete.obs")) {
      value <- without_nan(over(gql(paste0(name, "(%s, %s)"), as_double(x), as_double(y))))
      unless_missing(value, gql("%s + %s", as_double(x), as_double(y)), over, match.arg(use) != "everything")
    }
  }
  quantile <- function(x, probs, na.rm = FALSE, names = FALSE) {
    check(is.numeric(probs) && length(probs) == 1, "`probs` must be one number")
    unless_missing(over(gql("quantile_cont(%s, %s)", as_double(x), probs)), x, over, na.rm)
  }
  list(
    sum = \(x, na.rm = FALSE) unless_missing(total(x), x, over, na.rm),
    length = \(x) over(gql("count(*)")),
    mean = plain("avg", as_double),
    median = plain("median", as_double),
    min = plain("min"),
    max = plain("max"),
    sd = plain("stddev_samp", as_double),
    var = plain("var_samp", as_double),
    cor = of_pairs("corr"),
    cov = of_pairs("covar_samp"),
    any = logical("bool_or", TRUE),
    all = logical("bool_and", FALSE),
    quantile = quantile,
    IQR = \(x, na.rm = FALSE) gql("(%s - %s)", quantile(x, 0.75, na.rm), quantile(x, 0.25, na.rm)),
    weighted.mean = function(x, w, na.rm = FALSE) {
      weight <- if (na.rm) gql("CASE WHEN (%s) IS NULL THEN 0 ELSE %s END", x, as_double(w)) else as_double(w)
      product <- gql("CASE WHEN %1$s = 0 THEN 0 ELSE %2$s * %1$s END", weight, as_double(x))
      unless_missing(without_nan(gql("%s / %s", total(product), total(weight))), product, over)
    },
    n_distinct = \(..., na.rm = FALSE) count_distinct(list(...), over, na.rm),
    str_flatten = function(string, collapse = "") {
      unless_missing(over(gql("string_agg(%s, %s)", string, collapse)), string, over)
    }
  )
}

count_distinct <- function(values, over, na.rm) {
  if (length(values) > 1) {
    check(!na.rm, "n_distinct() of several columns takes no `na.rm`")
    return(over(gql("count(DISTINCT struct(%s))", joined(values, ", "))))
  }
  known <- over(gql("count(DISTINCT %s)", values[[1]]))
  has_missing <- gql("%s < %s", over(gql("count(%s)", values[[1]])), over(gql("count(*)")))
  if (na.rm) known else gql("(%s + CAST(%s AS BIGINT))", known, has_missing)
}

cumulative_translations <- function() {
  cumulative <- \(name) \(x) unless_missing(over_previous(gql(paste0(name, "(%s)"), x)), x, over_previous)
  list(
    cumsum = cumulative("sum"), cummean = cumulative("avg"), cummin = cumulative("min"), cummax = cumulative("max"),
    rank = \(x, ...) stop("rank() averages ties, which a database does not; use min_rank()", call. = FALSE),
    ntile = ntile_like_dplyr
  )
}

# Rows with NA form a group of their own, and get no tile.
ntile_like_dplyr <- function(x, n) {
  order <- if (missing(x)) dbplyr::win_current_order() else gql("%s", x)
  is_missing <- dbplyr::sql(if (missing(x)) "false" else paste0("(", sub(" DESC NULLS LAST$", "", order), ") IS NULL"))
  groups <- dbplyr::win_current_group()
  groups <- if (dbplyr::is.sql(groups)) as.character(groups) else vapply(groups, quote_name, "")
  groups <- dbplyr::sql(toString(c(groups, if (!missing(x)) as.character(is_missing))))
  tile <- dbplyr::win_over(gql("ntile(%s)", as_whole(n)), if (nzchar(groups)) groups, order)
  gql("CASE WHEN NOT %s THEN %s END", is_missing, tile)
}
