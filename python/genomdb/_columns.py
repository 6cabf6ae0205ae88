"""Arrow columns in the forms that pandas, polars and queries accept."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from itertools import chain, count
from typing import Any

from ._lazy import np, pa


def distinct_names(names: list[str]) -> list[str]:
    """Numbers repeated names as DuckDB does: `chrom`, `chrom_1`."""
    given = set(names)
    distinct: dict[str, None] = {}
    for name in names:
        numbered = (other for number in count(1) if (other := f"{name}_{number}") not in given)
        free = next(other for other in chain([name], numbered) if other not in distinct)
        distinct[free] = None
    return list(distinct)


def _categorical(column: Any) -> Any:
    """Gives a dictionary distinct values without NULL, as the categories of pandas must be."""
    if not pa.types.is_dictionary(column.type):
        return column
    chunks = [chunk.dictionary.dictionary_encode().take(chunk.indices) for chunk in column.chunks]
    kind: Any = pa.dictionary(pa.int32(), column.type.value_type, column.type.ordered)
    return pa.chunked_array(
        [pa.DictionaryArray.from_arrays(it.indices, it.dictionary, ordered=kind.ordered) for it in chunks],
        kind,
    )


def has_large_integers(column: Any) -> bool:
    """Whether a float would round an integer at some depth of the column."""
    leaves = (leaf for chunk in column.chunks for leaf in _leaves(chunk))
    integers = (leaf.drop_null().to_numpy() for leaf in leaves if leaf.type in (pa.int64(), pa.uint64()))
    return any(
        int(values.max(initial=0)) > 2**53 or int(values.min(initial=0)) < -(2**53) for values in integers
    )


def for_pandas(column: Any) -> Any:
    def convert(values: Any) -> Any:
        return values.cast(pa.time64("us"), safe=False) if values.type == pa.time64("ns") else values

    return _converted(_categorical(column), convert)


def for_polars(column: Any) -> Any:
    def convert(values: Any) -> Any:
        kind = values.type
        if pa.types.is_interval(kind):
            return _durations(values)
        # polars takes only whole hours as the offset of a time zone.
        if pa.types.is_timestamp(kind) and ":" in (kind.tz or "") and not kind.tz.endswith(":00"):
            return values.cast(pa.timestamp(kind.unit, "UTC"))
        if pa.types.is_decimal256(kind):
            with contextlib.suppress(pa.ArrowInvalid):
                return values.cast(pa.decimal128(38, min(kind.scale, 38)))
            return values.cast(pa.string())
        return values

    return _converted(column, convert)


def for_queries(column: Any) -> Any:
    """Gives a map the strings and lists of loaded tables, where polars has large ones and views."""

    def plain(kind: Any) -> Any:
        if pa.types.is_map(kind):
            return pa.map_(plain(kind.key_type), plain(kind.item_type))
        if pa.types.is_struct(kind):
            return pa.struct([field.with_type(plain(field.type)) for field in kind])
        if pa.types.is_list(kind) or pa.types.is_large_list(kind):
            return pa.list_(plain(kind.value_type))
        return pa.string() if kind in (pa.large_string(), pa.string_view()) else kind

    return column.cast(plain(column.type)) if pa.types.is_map(column.type) else column


def _durations(intervals: Any) -> Any:
    microseconds = [
        None
        if value is None
        else (value.months * 30 + value.days) * 86_400_000_000 + value.nanoseconds // 1000
        for value in intervals.to_pylist()
    ]
    return pa.array(microseconds, pa.duration("us"))


def _children(array: Any) -> list[Any]:
    if isinstance(array, pa.StructArray):
        return [array.field(index) for index in range(array.type.num_fields)]
    return [array.values] if isinstance(array, pa.ListArray | pa.LargeListArray) else []


def _leaves(array: Any) -> Iterator[Any]:
    if not (children := _children(array)):
        yield array
    for child in children:
        yield from _leaves(child)


def _converted(column: Any, convert: Callable[[Any], Any]) -> Any:
    """Converts the values at any depth of a column; one whose type stays is not copied."""

    def rebuilt(array: Any) -> Any:
        if not (children := [rebuilt(child) for child in _children(array)]):
            return convert(array)
        if isinstance(array, pa.StructArray):
            fields = [array.type.field(index).with_type(child.type) for index, child in enumerate(children)]
            return pa.StructArray.from_arrays(children, fields=fields, mask=array.is_null())
        parts = _children(children[0]) if isinstance(array, pa.MapArray) else children
        return type(array).from_arrays(array.offsets, *parts, mask=array.is_null())

    if all(convert(leaf) is leaf for leaf in _leaves(pa.nulls(0, column.type))):
        return column
    return rebuilt(pa.concat_arrays([pa.nulls(0, column.type), *column.chunks]))


def maps(values: Any) -> Any:
    """Reads lists of pairs, which is how pandas holds maps; returns `None` for any other values."""
    is_null = values.isna().to_numpy()
    rows = values.to_numpy()[~is_null]
    if not len(rows) or not all(isinstance(row, list) for row in rows):
        return None
    pairs = [pair for row in rows for pair in row]
    if not all(
        isinstance(pair, tuple) and len(pair) == 2 and isinstance(pair[0], str | int) for pair in pairs
    ):
        return None
    lengths = np.zeros(len(values) + 1, np.int64)
    lengths[1:][~is_null] = [len(row) for row in rows]
    keys, items = (
        pa.array([pair[side] for pair in pairs], None if pairs else pa.string(), from_pandas=True)
        for side in (0, 1)
    )
    offsets: Any = pa.array(lengths.cumsum(), pa.int32())
    return pa.MapArray.from_arrays(offsets, keys, items, mask=pa.array(is_null))
