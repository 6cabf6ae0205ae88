"""One run of a statement, read as batches or as tuples."""

from __future__ import annotations

import copy
from collections import deque
from collections.abc import Callable, Iterator
from typing import Any

from . import _native, errors
from ._lazy import pa
from ._progress import Progress

Row = tuple[Any, ...]

_ROWS_AT_ONCE = 1024


class Run:
    """A statement that has begun. `explain` gets each error, and returns the one to raise."""

    def __init__(self, rows: _native.Rows, explain: Callable[[errors.Error], errors.Error]) -> None:
        self._rows, self._explain = rows, explain
        self._progress = Progress()
        self._batches: deque[pa.RecordBatch] = deque()
        # The tuples that were made and not fetched yet are the last rows of `_converted`.
        self._tuples: deque[Row] = deque()
        self._converted: pa.RecordBatch | None = None
        self._warned: set[str] = set()
        self._failure: errors.Error | None = None
        self.is_over = False
        self.message: str | None = None
        with self._progress:
            first = self._receive()
        self.schema = first if isinstance(first, pa.Schema) else pa.schema([])
        notes: list[str] = []
        if isinstance(first, str):
            self.message, *notes = first.split("\nwarning: ")
            self.is_over = True
        self._warn(notes)

    @property
    def rowcount(self) -> int:
        count = (self.message or "").rpartition(" ")[2]
        return int(count) if count.isdigit() else -1

    def _receive(self) -> pa.Schema | pa.RecordBatch | str | None:
        # Rows that have failed must never look like rows that have ended.
        if self._failure:
            raise self._failure
        try:
            return self._rows.next(self._progress)
        except errors.Error as error:
            self._failure = self._explain(error)
            raise self._failure from self._failure.__cause__
        except BaseException:
            self._failure = errors._create("cancelled", "the query was interrupted", None)
            if message := self._rows.cancel():
                errors._warn_of_effect(message)
            raise

    def _warn(self, more: list[str]) -> None:
        for text in self._rows.warnings() + more:
            if text not in self._warned:
                self._warned.add(text)
                errors._warn(text)

    def _buffer(self) -> bool:
        """Receives one more batch, unless the rows have ended."""
        if self.is_over:
            return False
        batch = self._receive()
        if isinstance(batch, pa.RecordBatch):
            self._batches.append(batch)
            return True
        self.is_over = True
        self._warn([])
        return False

    def peek(self, rows: float) -> pa.Table:
        """Returns at least so many of the first rows, if there are, and leaves them to be read."""
        count = sum(map(len, self._batches))
        with self._progress:
            while count < rows and self._buffer():
                count += len(self._batches[-1])
                self._progress(count)
        return pa.Table.from_batches(self._batches, self.schema)

    def replay(self) -> Run:
        """Returns an independent reader of rows that have all been peeked at."""
        other = copy.copy(self)
        other._batches, other._tuples = self._batches.copy(), deque()
        return other

    def _take_back_tuples(self) -> None:
        if self._tuples and self._converted:
            self._batches.appendleft(self._converted.slice(len(self._converted) - len(self._tuples)))
            self._tuples.clear()

    def batches(self) -> Iterator[pa.RecordBatch]:
        """Yields the remaining rows."""
        self._take_back_tuples()
        while self._batches or self._buffer():
            yield self._batches.popleft()

    def table(self) -> pa.Table:
        """Returns the remaining rows."""
        self._take_back_tuples()
        table = self.peek(float("inf"))
        self._batches.clear()
        return table

    def __iter__(self) -> Iterator[Row]:
        return self

    def __next__(self) -> Row:
        while not self._tuples:
            batch = next(self.batches())
            if len(batch) > _ROWS_AT_ONCE:
                self._batches.appendleft(batch.slice(_ROWS_AT_ONCE))
            self._converted = batch.slice(0, _ROWS_AT_ONCE)
            self._tuples.extend(tuples(self._converted))
        return self._tuples.popleft()


def tuples(rows: pa.RecordBatch | pa.Table) -> Iterator[Row]:
    return zip(*map(_values, rows.columns), strict=True)


def _values(column: Any) -> list[Any]:
    # Python's times have microseconds.
    if getattr(column.type, "unit", None) == "ns":
        if pa.types.is_timestamp(column.type):
            column = column.cast(pa.timestamp("us", column.type.tz), safe=False)
        else:
            column = column.cast(
                pa.time64("us") if pa.types.is_time(column.type) else pa.duration("us"), safe=False
            )
    values: list[Any] = column.to_pylist()
    return values
