"""The rows of a statement, in the forms that other libraries read."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from . import _frames, _preview
from ._lazy import pa
from ._run import Row, Run

if TYPE_CHECKING:
    import pandas
    import polars


class Readable(ABC):
    """The conversions that a `Result` and a `Cursor` have in common."""

    @property
    @abstractmethod
    def schema(self) -> pa.Schema:
        """The columns."""

    @abstractmethod
    def _rows(self) -> Run: ...

    @property
    def columns(self) -> list[str]:
        """The names of the columns."""
        return self.schema.names

    def arrow(self) -> pa.Table:
        """Returns the rows as a pyarrow table, without copying them."""
        return self._rows().table()

    def df(self) -> pandas.DataFrame:
        """Returns the rows as a pandas data frame."""
        return _frames.to_pandas(self.arrow())

    def pl(self) -> polars.DataFrame:
        """Returns the rows as a polars data frame."""
        return _frames.to_polars(self.arrow())

    def batches(self) -> pa.RecordBatchReader:
        """Streams the rows: only a few batches are in memory at a time."""

        # DuckDB opens a stream only to learn its columns, so the rows are taken with the first batch.
        def read() -> Iterator[pa.RecordBatch]:
            yield from self._rows().batches()

        return pa.RecordBatchReader.from_batches(self.schema, read())

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        return self.batches().__arrow_c_stream__(requested_schema)  # type: ignore[no-untyped-call]

    def __iter__(self) -> Iterator[Row]:
        return self._rows()


class Origin(NamedTuple):
    """The query of a result, and the state of its connection when it ran."""

    state: object
    query: str


class Result(Readable):
    """The result of `sql`. Each conversion gives all rows; after the first, the query runs again."""

    def __init__(self, run: Run, again: Callable[[], Run], origin: Origin | None = None) -> None:
        self._schema, self._origin = run.schema, origin
        self._unread: Run | None = run
        self._fetched: Run | None = None
        self._preview: _preview.Preview | None = None
        self._again = again
        self.message = run.message
        """The report of a statement without rows, such as `INSERT 3`."""
        self.rowcount = run.rowcount
        """The number of rows that the statement wrote, or -1."""

    @property
    def schema(self) -> pa.Schema:
        return self._schema

    def _rows(self) -> Run:
        run, self._unread = self._unread, None
        return run or self._again()

    def fetchone(self) -> Row | None:
        """Returns the next row, or `None` after the last."""
        return next(iter(self.fetchmany(1)), None)

    def fetchmany(self, size: int = 1) -> list[Row]:
        """Returns the next rows."""
        self._fetched = self._fetched or self._rows()
        return list(islice(self._fetched, size))

    def fetchall(self) -> list[Row]:
        """Returns the rows that `fetchone` and `fetchmany` have left; the next fetch begins anew."""
        run, self._fetched = self._fetched, None
        return list(run or self._rows())

    def show(self, max_rows: int = _preview.ROWS) -> None:
        """Prints the first rows as a table, or the report of a statement without rows."""
        print(self.message or self._first_rows(max_rows).text())

    def _first_rows(self, count: int = _preview.ROWS) -> _preview.Preview:
        if not self._preview or self._preview.rows_max != count:
            run = self._rows()
            self._preview = _preview.Preview(run.peek(count + 1), count)
            # A notebook keeps the results that it shows; these must not keep their queries running.
            self._unread = run if run.is_over else None
        return self._preview

    def __repr__(self) -> str:
        return self.message or self._first_rows().text()

    def _repr_html_(self) -> str | None:
        return None if self.message else self._first_rows().html()
