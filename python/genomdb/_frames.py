"""Data frames as Arrow data, and Arrow data as data frames."""

from __future__ import annotations

import contextlib
import sys
from typing import TYPE_CHECKING, Any

from ._lazy import pa
from .errors import DataError

if TYPE_CHECKING:
    import pandas


def is_frame(value: object) -> bool:
    return not isinstance(value, type) and (
        hasattr(type(value), "__arrow_c_stream__") or _is(value, "polars", "LazyFrame")
    )


def _is(value: object, module: str, name: str) -> bool:
    return module in sys.modules and isinstance(value, getattr(sys.modules[module], name))


def reader(frame: Any) -> pa.RecordBatchReader:
    """Streams the rows of a data frame, without the metadata of its library."""
    if not is_frame(frame):
        raise TypeError(f"expected a data frame or Arrow data, not {type(frame).__name__}")
    if _is(frame, "polars", "LazyFrame"):
        frame = frame.collect()
    try:
        if _is(frame, "pandas", "DataFrame"):
            frame = _of_pandas(frame)
        rows = pa.RecordBatchReader.from_stream(frame)
    except pa.ArrowException as error:
        raise DataError(f"the data frame cannot be read: {'; '.join(map(str, error.args))}") from error
    schema = pa.schema([field.remove_metadata() for field in rows.schema])
    return pa.RecordBatchReader.from_batches(
        schema, (pa.record_batch(batch.columns, schema=schema) for batch in rows)
    )


def _of_pandas(frame: pandas.DataFrame) -> pa.Table:
    named = [name for name in frame.index.names if name is not None and name not in frame.columns]
    table = pa.Table.from_pandas(
        frame.reset_index(named) if named else frame, preserve_index=False, nthreads=1
    )
    # One missing value makes floats of numbered contigs.
    if (index := table.schema.get_field_index("chrom")) >= 0 and pa.types.is_floating(
        table.field(index).type
    ):
        table = table.set_column(index, "chrom", table.column(index).cast(pa.int64()))
    return table


def widened(values: Any) -> Any:
    """Gives narrow and unsigned integers a sign and 64 bits, if they fit: NumPy would let `mapq - 60` wrap around."""
    if pa.types.is_integer(values.type) and values.type not in (pa.int32(), pa.int64()):
        with contextlib.suppress(pa.ArrowInvalid):
            return values.cast(pa.int64())
    return values


def with_widened(table: pa.Table) -> pa.Table:
    return pa.Table.from_arrays([widened(column) for column in table.columns], table.column_names)


def to_pandas(table: pa.Table) -> pandas.DataFrame:
    """Integers and booleans with NULL get pandas' nullable types, not floats and objects."""
    import pandas

    table = with_widened(table)
    frame = table.to_pandas()
    nullable = {
        pa.bool_(): pandas.BooleanDtype(),
        pa.int32(): pandas.Int32Dtype(),
        pa.int64(): pandas.Int64Dtype(),
        pa.uint64(): pandas.UInt64Dtype(),
    }
    for index, column in enumerate(table.columns):
        if column.null_count and column.type in nullable:
            frame.isetitem(index, column.to_pandas(types_mapper=nullable.get).array)
    return frame
