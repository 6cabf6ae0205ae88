"""A pandas data frame as an Arrow table: each value arrives as it is, or the error names its column."""

from __future__ import annotations

import contextlib
import datetime
import numbers
import sys
from decimal import Decimal
from typing import TYPE_CHECKING, Any

from . import _columns
from ._lazy import np, pa
from .errors import DataError, _warn

if TYPE_CHECKING:
    import pandas


def has_labels(frame: object) -> bool:
    """Whether an index of pandas has no name, and does more than number the rows."""
    return bool(_unnamed_levels(frame))


def _unnamed_levels(frame: Any) -> list[int]:
    if "pandas" not in sys.modules or not isinstance(
        frame, sys.modules["pandas"].DataFrame | sys.modules["pandas"].Series
    ):
        return []
    levels = (level for level, name in enumerate(frame.index.names) if name is None and len(frame))
    return [level for level in levels if frame.index.get_level_values(level).dtype.kind not in "iu"]


def to_arrow(frame: pandas.DataFrame, keeps_labels: bool) -> pa.Table:
    columns = [*_index_columns(frame, keeps_labels), *((str(name), own) for name, own in frame.items())]
    names = _columns.distinct_names([name for name, _ in columns])
    return pa.table([_column(name, own) for name, (_, own) in zip(names, columns, strict=True)], names)


def _index_columns(frame: pandas.DataFrame, keeps_labels: bool) -> list[tuple[str, Any]]:
    unnamed, columns = _unnamed_levels(frame), []
    if unnamed and not keeps_labels:
        _warn("the index of the data frame has no name, and is left out; rename_axis('name') keeps it")
    for level, name in enumerate(frame.index.names):
        if name is None and not (keeps_labels and level in unnamed):
            continue
        values = frame.index.get_level_values(level).to_series(index=frame.index)
        name = ("index" if frame.index.nlevels == 1 else f"level_{level}") if name is None else name
        if name not in frame.columns:
            columns.append((str(name), values))
        elif not values.equals(frame[name]):
            _warn(f"the index `{name}` differs from the column of that name, and is left out")
    return columns


def _column(name: str, values: pandas.Series[Any]) -> Any:
    try:
        if isinstance(values.dtype, sys.modules["pandas"].SparseDtype):
            values = values.astype(values.dtype.subtype)
        if values.dtype == "object":
            if (maps := _maps(name, values)) is not None:
                return maps
            _expect_one_kind(values)
        column = pa.array(values, from_pandas=True)
        # One missing value makes floats of numbered contigs.
        return column.cast(pa.int64()) if name == "chrom" and pa.types.is_floating(column.type) else column
    except (pa.ArrowException, OverflowError, TypeError, ValueError) as error:
        raise DataError(f"the data frame cannot be read: column `{name}`: {error}") from error


def _expect_one_kind(values: pandas.Series[Any]) -> None:
    """pyarrow would take the type of the first value, and make dates of times, or bytes of strings."""
    kinds: list[Any] = [bool | np.bool_, Decimal, numbers.Real, str, bytes | bytearray]
    kinds += [datetime.datetime | np.datetime64, datetime.date, object]
    found = {
        next(kind for kind in kinds if issubclass(own, kind)): own.__name__
        for own in set(map(type, values.dropna().to_numpy()))
    }
    if Decimal in found and found.get(numbers.Real) == "int":
        del found[numbers.Real]
    if len(found) > 1:
        raise ValueError(f"it mixes {' and '.join(sorted(found.values()))}; convert it, as with astype(str)")


def _maps(name: str, values: pandas.Series[Any]) -> Any:
    """Lists of pairs are maps if they are the attributes of features, or cannot be lists of lists."""
    maps = _columns.maps(values)
    if maps is not None and name != "attributes":
        with contextlib.suppress(pa.ArrowException):
            pa.array(values)
            return None
    return maps
