"""The cursor and the type objects of DB-API 2 (PEP 249)."""

from __future__ import annotations

import datetime
from collections.abc import Iterable
from itertools import islice
from typing import TYPE_CHECKING

from ._lazy import pa
from ._parameters import Parameters, bind, bind_many
from ._run import Row, Run
from .errors import InterfaceError
from .result import Readable

if TYPE_CHECKING:
    from typing_extensions import Self

    from .connection import Connection


class Cursor(Readable):
    """Runs statements, and gives each row of the last one once."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.arraysize = 1
        self.rowcount = -1
        self._run: Run | None = None
        self._is_closed = False

    def _rows(self) -> Run:
        if not self._run:
            raise InterfaceError(
                "the cursor is closed" if self._is_closed else "no statement has been executed"
            )
        return self._run

    @property
    def schema(self) -> pa.Schema:
        return self._rows().schema

    @property
    def description(self) -> list[tuple[str, pa.DataType, None, None, None, None, bool]] | None:
        """The name, the pyarrow type and the nullability of each column; `None` without rows."""
        if not self._run or self._run.message:
            return None
        return [(field.name, field.type, None, None, None, None, field.nullable) for field in self.schema]

    def execute(self, operation: str, parameters: Parameters | None = None) -> Self:
        """Runs a statement."""
        return self._execute([bind(operation, parameters)])

    def executemany(self, operation: str, seq_of_parameters: Iterable[Parameters]) -> Self:
        """Runs a statement for each row of parameters."""
        with self.connection._change():
            return self._execute(bind_many(operation, seq_of_parameters))

    def _execute(self, statements: Iterable[str]) -> Self:
        if self._is_closed:
            raise InterfaceError("the cursor is closed")
        self._run, self.rowcount = None, -1
        for text in statements:
            if self._run:
                self._run.table()
            self._run, *_ = self.connection._execute(text)
            if self._run.rowcount >= 0:
                self.rowcount = max(self.rowcount, 0) + self._run.rowcount
        return self

    def fetchone(self) -> Row | None:
        """Returns the next row, or `None` after the last."""
        return next(self._rows(), None)

    def fetchmany(self, size: int | None = None) -> list[Row]:
        """Returns the next rows, by default `arraysize`."""
        return list(islice(self._rows(), self.arraysize if size is None else size))

    def fetchall(self) -> list[Row]:
        """Returns the remaining rows."""
        return list(self._rows())

    def setinputsizes(self, sizes: object) -> None:
        """Has no effect."""

    def setoutputsize(self, size: int, column: int | None = None) -> None:
        """Has no effect."""

    def close(self) -> None:
        """Ends the query."""
        self._run, self._is_closed = None, True

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class _Types:
    """Equals the pyarrow types of some kinds."""

    def __init__(self, *kinds: str) -> None:
        self._kinds = kinds

    def __eq__(self, other: object) -> bool:
        if isinstance(other, pa.DictionaryType):
            other = other.value_type
        if not isinstance(other, pa.DataType):
            return self is other
        return any(getattr(pa.types, f"is_{kind}")(other) for kind in self._kinds)

    def __hash__(self) -> int:
        return hash(self._kinds)


STRING = _Types("string", "large_string", "string_view")
BINARY = _Types("binary", "large_binary", "binary_view", "fixed_size_binary")
NUMBER = _Types("integer", "floating", "decimal")
DATETIME = _Types("temporal")
ROWID = _Types()

Date, Time, Timestamp, Binary = datetime.date, datetime.time, datetime.datetime, bytes
DateFromTicks, TimestampFromTicks = datetime.date.fromtimestamp, datetime.datetime.fromtimestamp


def TimeFromTicks(ticks: float) -> datetime.time:
    """Returns the local time of day."""
    return TimestampFromTicks(ticks).time()
