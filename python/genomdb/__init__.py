"""GenomDB in Python: SQL on alignments, variants and annotations, in this process or on a server.

>>> import genomdb
>>> genomdb.sql("SELECT 1 + ? AS sum", [2]).fetchall()
[(3,)]
"""

from functools import cache

from . import _native
from ._parameters import Parameters
from .arrays import GenotypeMatrix
from .connection import Connection, LoadReport, connect
from .cursor import (
    BINARY,
    DATETIME,
    NUMBER,
    ROWID,
    STRING,
    Binary,
    Cursor,
    Date,
    DateFromTicks,
    Time,
    TimeFromTicks,
    Timestamp,
    TimestampFromTicks,
)
from .errors import (
    ConflictError,
    DatabaseError,
    DataError,
    Error,
    IntegrityError,
    InterfaceError,
    InternalError,
    LoadError,
    NotFoundError,
    NotSupportedError,
    OperationalError,
    ParseError,
    ProgrammingError,
    QueryWarning,
    Warning,
)
from .keys import KeyValues
from .result import Result

__all__ = [
    "BINARY",
    "DATETIME",
    "NUMBER",
    "ROWID",
    "STRING",
    "Binary",
    "ConflictError",
    "Connection",
    "Cursor",
    "DataError",
    "DatabaseError",
    "Date",
    "DateFromTicks",
    "Error",
    "GenotypeMatrix",
    "IntegrityError",
    "InterfaceError",
    "InternalError",
    "KeyValues",
    "LoadError",
    "LoadReport",
    "NotFoundError",
    "NotSupportedError",
    "OperationalError",
    "ParseError",
    "ProgrammingError",
    "QueryWarning",
    "Result",
    "Time",
    "TimeFromTicks",
    "Timestamp",
    "TimestampFromTicks",
    "Warning",
    "apilevel",
    "connect",
    "default_connection",
    "paramstyle",
    "sql",
    "threadsafety",
]

__version__ = _native.VERSION

apilevel = "2.0"
threadsafety = 2
paramstyle = "qmark"


@cache
def _default() -> Connection:
    return connect()


def default_connection() -> Connection:
    """Returns the connection of `sql`, which is that of `connect()` without a target."""
    if _default()._is_closed:
        _default.cache_clear()
    return _default()


def sql(query: str, parameters: Parameters | None = None) -> Result:
    """Runs statements on the default connection; see `Connection.sql`."""
    return default_connection().sql(query, parameters)
