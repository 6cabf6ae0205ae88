"""Data frames as Arrow data, and Arrow data as data frames."""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from . import _columns, _pandas
from ._lazy import pa
from .errors import DataError, _warn

if TYPE_CHECKING:
    import pandas
    import polars


def is_frame(value: object) -> bool:
    return not isinstance(value, type) and (
        hasattr(type(value), "__arrow_c_stream__") or _is(value, "polars", "LazyFrame")
    )


def _is(value: object, module: str, name: str) -> bool:
    return module in sys.modules and isinstance(value, getattr(sys.modules[module], name))


def reader(frame: Any, keeps_labels: bool = False) -> pa.RecordBatchReader:
    """Streams the rows of a data frame, without the metadata of its library.

    With `keeps_labels`, an index of pandas without a name becomes a column, unless it only numbers the rows.
    """
    if not is_frame(frame):
        raise TypeError(f"expected a data frame or Arrow data, not {type(frame).__name__}")
    if _is_one_based(frame):
        _warn(
            "polars-bio has marked the data frame as 1-based, but `start` is read as 0-based; subtract 1 from it,"
            " or read the file with use_zero_based=True"
        )
    if _is(frame, "polars", "LazyFrame"):
        frame = frame.collect()
    if (
        _is(frame, "pandas", "Series")
        or _is(frame, "polars", "Series")
        and frame.dtype.base_type().__name__ != "Struct"
    ):
        frame = frame.to_frame()
    try:
        if _is(frame, "pandas", "DataFrame"):
            frame = _pandas.to_arrow(frame, keeps_labels)
        rows = pa.RecordBatchReader.from_stream(frame)
    except pa.ArrowException as error:
        raise DataError(f"the data frame cannot be read: {'; '.join(map(str, error.args))}") from error
    schema = pa.schema([field.remove_metadata() for field in rows.schema])
    return pa.RecordBatchReader.from_batches(schema, _batches(rows, schema))


def _is_one_based(frame: Any) -> bool:
    """polars-bio notes the coordinates of a frame in `attrs` of pandas, and in `config_meta` of polars."""
    if _is(frame, "pandas", "DataFrame"):
        notes = frame.attrs
    else:
        notes = frame.config_meta.get_metadata() if hasattr(type(frame), "config_meta") else {}
    return notes.get("coordinate_system_zero_based") is False


def _batches(rows: pa.RecordBatchReader, schema: pa.Schema) -> Iterator[pa.RecordBatch]:
    ordered = {index for index, field in enumerate(schema) if getattr(field.type, "ordered", False)}
    for batch in rows:
        columns: list[Any] = batch.columns
        for index in sorted(ordered):
            levels = columns[index].dictionary.drop_null().to_pylist()
            # The bins of `pandas.cut` are structs, which are in order.
            if not any(isinstance(level, dict) for level in levels) and levels != sorted(levels):
                ordered.remove(index)
                _warn(
                    f"`{schema.names[index]}` is compared and sorted by its values, not in the order of its"
                    " categories; use a column of their codes for that"
                )
        yield pa.record_batch(columns, schema=schema)


def table_of(frame: object) -> pa.Table:
    """Returns the rows that a query reads. Keys of 8 bits would not suffice for the other side of a join."""
    table = reader(frame).read_all()
    table = table.rename_columns(_columns.distinct_names(table.column_names))
    for index, (field, column) in enumerate(zip(table.schema, table.columns, strict=True)):
        if pa.types.is_dictionary(field.type) and field.type.index_type.bit_width < 32:
            wide = column.cast(pa.dictionary(pa.int64(), field.type.value_type, field.type.ordered))
            table = table.set_column(index, field.with_type(wide.type), wide)
        elif (plain := _columns.for_queries(column)) is not column:
            table = table.set_column(index, field.with_type(plain.type), plain)
    return table


def widened(values: Any) -> Any:
    """Gives narrow and unsigned integers a sign and 64 bits, if they fit: NumPy would let `mapq - 60` wrap around."""
    if pa.types.is_integer(values.type) and values.type not in (pa.int32(), pa.int64()):
        with contextlib.suppress(pa.ArrowInvalid):
            return values.cast(pa.int64())
    return values


def to_polars(table: pa.Table) -> polars.DataFrame:
    import polars

    columns = [_columns.for_polars(widened(column)) for column in table.columns]
    table = pa.Table.from_arrays(columns, _columns.distinct_names(table.column_names))
    return polars.DataFrame(polars.from_arrow(table, rechunk=False))


def to_pandas(table: pa.Table) -> pandas.DataFrame:
    """Integers and booleans with NULL get pandas' nullable types, not floats and objects."""
    import pandas

    table = pa.Table.from_arrays(
        [_columns.for_pandas(widened(column)) for column in table.columns], table.column_names
    )
    frame = table.to_pandas()
    nullable: dict[pa.DataType, pandas.api.extensions.ExtensionDtype] = {
        pa.bool_(): pandas.BooleanDtype(),
        pa.int32(): pandas.Int32Dtype(),
        pa.int64(): pandas.Int64Dtype(),
        pa.uint64(): pandas.UInt64Dtype(),
    }
    for index, column in enumerate(table.columns):
        if column.null_count and column.type in nullable:
            frame.isetitem(index, column.to_pandas(types_mapper=nullable.get).array)
        elif column.type.num_fields and _columns.has_large_integers(column):
            frame.isetitem(index, column.to_pandas(integer_object_nulls=True).array)
    return frame
