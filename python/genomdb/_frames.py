"""Data frames as Arrow data, and Arrow data as data frames."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

from ._lazy import pa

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
    if _is(frame, "pandas", "DataFrame"):
        named = [name for name in frame.index.names if name is not None and name not in frame.columns]
        frame = pa.Table.from_pandas(
            frame.reset_index(named) if named else frame, preserve_index=False, nthreads=1
        )
    rows = pa.RecordBatchReader.from_stream(frame)
    schema = pa.schema([field.remove_metadata() for field in rows.schema])
    return pa.RecordBatchReader.from_batches(
        schema, (pa.record_batch(batch.columns, schema=schema) for batch in rows)
    )


def widened(table: pa.Table) -> pa.Table:
    """Gives narrow and unsigned integers 64 bits: `mapq - 60` would wrap around in 8."""
    narrow = (pa.int8(), pa.int16(), pa.uint8(), pa.uint16(), pa.uint32())
    for index, field in enumerate(table.schema):
        if field.type in narrow:
            table = table.set_column(index, field.with_type(pa.int64()), table.column(index).cast(pa.int64()))
    return table


def to_pandas(table: pa.Table) -> pandas.DataFrame:
    """Integers and booleans with NULL get pandas' nullable types, not floats and objects."""
    import pandas

    table = widened(table)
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
