# Arrow arrays as data frames, and data frames as Arrow streams.

from_arrow <- function(arrays, schema, bigint) {
  prototype <- nanoarrow::infer_nanoarrow_ptype(schema)
  is_wide <- formats(schema) == "l" & bigint != "numeric"
  prototype[is_wide] <- list(bit64::integer64())
  stream <- nanoarrow::basic_array_stream(lapply(arrays, with_types, schema), schema, validate = FALSE)
  frame <- withCallingHandlers(
    nanoarrow::convert_array_stream(stream, prototype, size = sum(count_rows(arrays))),
    # No POSIXct has nanoseconds.
    nanoarrow_warning_lossy_conversion = function(warning) {
      if (any(startsWith(formats(schema), "ts"))) invokeRestart("muffleWarning")
    }
  )
  if (bigint %in% c("integer", "character")) {
    frame[is_wide] <- lapply(frame[is_wide], if (bigint == "integer") as.integer else as.character)
  }
  frame[formats(schema) == "n"] <- list(rep(NA, nrow(frame)))
  names(frame) <- names(schema$children)
  for (index in which(formats(schema) %in% c("l", "L"))) warn_if_rounded(frame[[index]], names(frame)[index])
  frame
}

formats <- function(schema) {
  vapply(schema$children, \(child) child$format, "", USE.NAMES = FALSE)
}

warn_if_rounded <- function(values, name) {
  if (is.double(values) && !is.object(values) && max(0, abs(values), na.rm = TRUE) >= 2^53) {
    signal_warning(paste0("the integers of `", name, "` lose precision; connect with bigint = \"integer64\""))
  }
}

# Gives the columns without a type those of a schema, which another run of the statement has returned.
with_types <- function(array, schema) {
  own <- formats(nanoarrow::infer_nanoarrow_schema(array))
  differs <- own != formats(schema)
  if (!any(differs)) {
    return(array)
  }
  check(all(own[differs] == "n"), "the rows of parameters give columns of different types")
  children <- array$children
  children[differs] <- lapply(schema$children[differs], function(child) {
    values <- nanoarrow::infer_nanoarrow_ptype(child)[rep(NA_integer_, array$length)]
    nanoarrow::as_nanoarrow_array(values, schema = child)
  })
  nanoarrow::nanoarrow_array_modify(nanoarrow::nanoarrow_array_init(schema), list(
    length = array$length, children = children
  ))
}

slice_array <- function(array, offset, length) {
  changes <- if (nanoarrow::infer_nanoarrow_schema(array)$format == "+s") {
    # nanoarrow ignores the offset and the nulls of a struct.
    children <- lapply(array$children, slice_array, array$offset + offset, length)
    list(offset = 0, length = length, null_count = 0, buffers = list(NULL), children = children)
  } else {
    list(offset = array$offset + offset, length = length, null_count = if (array$null_count == 0) 0 else -1)
  }
  nanoarrow::nanoarrow_array_modify(array, changes, validate = FALSE)
}

write_arrow <- function(frame, formats, file) {
  nulls <- nanoarrow::nanoarrow_array_modify(
    nanoarrow::nanoarrow_array_init(nanoarrow::na_na()), list(length = nrow(frame), null_count = nrow(frame))
  )
  columns <- Map(f = function(values, name, format) {
    for_column(name, {
      values <- for_format(values, format)
      if (is.null(values)) nulls else to_arrow(values)
    })
  }, frame, names(frame), formats)
  schema <- nanoarrow::na_struct(lapply(columns, nanoarrow::infer_nanoarrow_schema))
  rows <- list(length = nrow(frame), children = columns)
  nanoarrow::write_nanoarrow(nanoarrow::nanoarrow_array_modify(nanoarrow::nanoarrow_array_init(schema), rows), file)
}

# Evaluates code, and names a column in its error.
for_column <- function(name, code) {
  tryCatch(code, error = \(error) stop("column `", name, "`: ", conditionMessage(error), call. = FALSE))
}

to_arrow <- function(values) {
  type <- data_type(values)
  if (endsWith(type, "[]")) {
    return(list_to_arrow(values))
  }
  values <- switch(type,
    TEXT = as_utf8(as.character(values)),
    BYTEA = blob::as_blob(unclass(values)),
    DATE = .Date(floor(as.numeric(values))),
    TIMESTAMPTZ = .POSIXct(as.numeric(as.POSIXct(values)), "UTC"),
    TIME = times_of_day(values),
    BIGINT = structure(unclass(values), class = "integer64"),
    if (is.data.frame(values)) as.data.frame(values) else as.vector(values)
  )
  nanoarrow::as_nanoarrow_array(values, schema = if (type == "TIME") nanoarrow::na_time64("us"))
}

as_utf8 <- function(values) {
  check(all(validEnc(values)), "a string is not valid in its encoding; convert it with iconv()")
  enc2utf8(values)
}

times_of_day <- function(values) {
  seconds <- as.numeric(values, units = "secs")
  check(all(seconds >= 0 & seconds < 86400, na.rm = TRUE), "a TIME is less than a day; store a duration as a number")
  hms::hms(seconds)
}

list_to_arrow <- function(values) {
  values <- unname(unclass(values))
  is_valid <- !vapply(values, is.null, NA)
  filled <- values[vapply(values, NROW, 0) > 0]
  if (length(filled) == 0) filled <- list(character())
  child <- to_arrow(do.call(if (is.data.frame(filled[[1]])) rbind else c, filled))
  schema <- nanoarrow::na_list(nanoarrow::infer_nanoarrow_schema(child))
  validity <- packBits(c(is_valid, logical(-length(values) %% 8)))
  nanoarrow::nanoarrow_array_modify(nanoarrow::nanoarrow_array_init(schema), list(
    length = length(values), null_count = sum(!is_valid), children = list(item = child),
    buffers = list(validity, as.integer(cumsum(c(0, vapply(values, NROW, 0)))))
  ))
}
