"""The connection to a data directory, a cluster or a server."""

from __future__ import annotations

import os
import shutil
import tempfile
import threading
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, NamedTuple

from . import _caller, _columns, _fork, _frames, _native, _pandas, _text, arrays, errors
from ._functions import Function
from ._lazy import pa
from ._library import native
from ._parameters import Parameters, bind
from ._progress import Progress
from ._run import Run
from ._text import Source
from .cursor import Cursor
from .keys import KeyValues
from .result import Origin, Result

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

_open: weakref.WeakSet[Connection] = weakref.WeakSet()


class LoadReport(NamedTuple):
    """What a load has stored."""

    table: str
    source: str
    records: int


class Connection:
    """A connection; `connect` makes one. Threads may share it, and the child of a fork may use it."""

    def __init__(self, flags: dict[str, Any], temporary: str | None = None, read_only: bool = False) -> None:
        self._flags, self._temporary, self._creator = flags, temporary, os.getpid()
        self._read_only = read_only
        # Replaced whenever a query may get another result than before.
        self._state = object()
        self._frames: dict[str, pa.Table] = {}
        self._functions: dict[str, Function] = {}
        self._is_closed = False
        self._reopening = threading.Lock()
        self._own: _native.Session | None = None
        session = self._session()
        self._flags["data"], self._place = session.directory, session.place

    def _session(self) -> _native.Session:
        with self._reopening:
            if self._is_closed:
                raise errors.InterfaceError("the connection is closed")
            if not self._own:
                self._own, self._state = native.Session(self._flags), object()
                temporary = self._temporary if self._creator == os.getpid() else None
                self._release = weakref.finalize(self, _close, self._own, temporary, os.getpid())
                _open.add(self)
                for name, function in self._functions.items():
                    self._own.add_function(name, function, function.returns, function.is_volatile)
            return self._own

    def sql(self, query: str, parameters: Parameters | None = None) -> Result:
        """Runs statements, and returns the result of the last one.

        `parameters` is a list for `?` and `$1`, or a dict for `$name`. A table that the database lacks is looked for
        among the registered data frames, and then among the caller's variables.
        """
        return Result(*self._execute(bind(query, parameters)))

    def _execute(self, text: str) -> tuple[Run, Callable[[], Run], Origin | None]:
        """Returns the run of the last statement, a function that gives its rows again, and its query."""
        statements = native.parse(text)
        if not statements:
            raise errors.ProgrammingError("there is no statement")
        if any(statement.changes_data for statement in statements):
            self._check_writable()
        *earlier, last = statements
        for statement in earlier:
            for _ in self._start(statement, {})[0].batches():
                pass
        tables: dict[str, _native.Table] = {}
        run, last = self._start(last, tables)
        if not last.writes and not run.message:
            origin = Origin(self._state, last.query) if last.query and not tables else None
            return run, lambda: self._start(last, tables)[0], origin
        run.peek(float("inf"))
        return run.replay(), run.replay, None

    def _start(
        self, statement: _native.Statement, tables: dict[str, _native.Table]
    ) -> tuple[Run, _native.Statement]:
        """Adds the data frames that a statement names to `tables`; returns its run, and the statement that runs."""
        if not isinstance(statement, native.Statement):
            raise errors.InterfaceError(
                "this result belongs to the process before the fork; run the query again"
            )
        if not statement.query:
            self._state = object()
        while True:
            try:
                return Run(self._session().ask(statement, list(tables.items())), self._explain), statement
            except errors.Error as error:
                name = error._missing_table
                if name is None or name in tables or (frame := self._frame(name)) is None:
                    raise
            if started := self._start_with_query_of(frame, name, statement, tables):
                return started
            tables[name] = native.Table(frame if name in self._frames else _frames.table_of(frame))

    def _start_with_query_of(
        self, frame: object, name: str, statement: _native.Statement, tables: dict[str, _native.Table]
    ) -> tuple[Run, _native.Statement] | None:
        """Starts a query with that of a result in its WITH, so that the rows of the result are not collected."""
        if not isinstance(frame, Result) or not frame._origin or not statement.query:
            return None
        if frame._origin.state is not self._state:
            return None
        try:
            [whole] = native.parse(
                _text.with_query(
                    name, _columns.distinct_names(frame.columns), frame._origin.query, statement.query
                )
            )
            return self._start(whole, tables)
        except errors.ProgrammingError:
            # With the collected rows, the error has its place in the user's text.
            return None

    def _frame(self, name: str) -> Any:
        if name in self._frames:
            return self._frames[name]
        found = [
            (own, value)
            for own, value in _caller.variables().items()
            if name in (own, str(own).lower()) and _frames.is_frame(value)
        ]
        if not found:
            return None
        own, value = found[0]
        if others := {other for other, _ in found} - {own}:
            raise errors.ProgrammingError(
                f"`{name}` may be the variable `{own}` or `{min(others)}`; register() gives one a name"
            )
        if isinstance(value, pa.RecordBatchReader | Cursor):
            raise errors.ProgrammingError(
                f"`{own}` can be read only once; register() keeps its rows for queries"
            )
        return value

    def _check_writable(self) -> None:
        if self._read_only:
            raise errors._create("forbidden", "the connection is read-only", None)

    def _begin_for(self, text: str) -> None:
        """Begins a transaction if there is none, and statements may change the database."""
        if not self._session().in_transaction and any(own.changes_data for own in native.parse(text)):
            self.sql("BEGIN")

    def _explain(self, error: errors.Error) -> errors.Error:
        if self._is_closed:
            return errors.InterfaceError("the connection is closed")
        for name, function in list(self._functions.items()):
            if f"function `{name}` failed" in str(error):
                error.__cause__, function.exception = function.exception, None
        return error

    def register(self, name: str, frame: object) -> None:
        """Lets queries read a data frame as the table `name`, which no table of the database may have."""
        [describe] = native.parse('DESCRIBE "' + name.lower().replace('"', '""') + '"')
        try:
            Run(self._session().ask(describe, []), self._explain)
        except errors.Error as error:
            if error._missing_table is None:
                raise
        else:
            raise errors.ProgrammingError(f"there is a table `{name}` already")
        self._frames[name] = self._frames[name.lower()] = _frames.table_of(frame)

    def unregister(self, name: str) -> None:
        """Forgets a registered data frame."""
        self._frames.pop(name, None)
        self._frames.pop(name.lower(), None)

    def create_function(
        self, name: str, function: Callable[..., Any], returns: pa.DataType | type, *, volatile: bool = False
    ) -> None:
        """Lets queries call a function that takes a pyarrow array for each argument, and returns as many values.

        Unless it is `volatile`, the same arguments must give the same value.
        """
        own = Function(function, returns, volatile)
        self._session().add_function(name.lower(), own, own.returns, volatile)
        self._functions[name.lower()], self._state = own, object()

    def load(
        self, source: object, table: str | None = None, **options: str | bool | os.PathLike[str] | None
    ) -> LoadReport:
        """Loads a file or a data frame into a table, whole or not at all.

        The options are those of `genomdb load`, such as `sample`, `replace`, `strict` and `on_bad_record`.
        """
        self._check_writable()
        self._state = object()
        with self._change():
            return self._load_source(source, table, options)

    @contextmanager
    def _change(self) -> Iterator[None]:
        """Aborts an open transaction if a change fails, even before the database gets it."""
        try:
            yield
        except BaseException:
            if self._own:
                self._own.abort_transaction()
            raise

    def _load_source(self, source: object, table: str | None, options: dict[str, Any]) -> LoadReport:
        if isinstance(source, str | os.PathLike):
            file = os.path.expanduser(source)
            if "://" not in file and not os.path.exists(file):
                raise errors._create("not_found", f"there is no file `{file}`", None)
            return self._load(file, table, options)
        if table is None:
            _frames.reader(source)
            raise errors.ProgrammingError("a data frame needs the name of its table")
        stored = _text.table_name(table, options.get("dataset"))
        # A table that an earlier load has created without the index keeps its columns.
        known = self._column_of(f"DESCRIBE {stored}", 0) if _pandas.has_labels(source) else []
        rows = _frames.reader(source, not known or bool({"index", "level_0", "level_1"} & set(known)))
        if options.get("replace") and options.get("name") is None:
            options = {**options, "name": self._frame_to_replace(stored)}
        with tempfile.TemporaryDirectory() as directory:
            file = os.path.join(directory, "frame.arrow")
            with pa.ipc.new_stream(file, rows.schema) as writer:
                for batch in rows:
                    writer.write_batch(batch)
            try:
                return self._load(
                    file, table, {**options, "name": options.get("name") or f"frame-{os.urandom(4).hex()}"}
                )
            except errors.Error as error:
                error.args = (str(error).replace(file, "the data frame"),)
                raise

    def _column_of(self, statement: str, index: int) -> list[Any]:
        """Returns no values if the table of the statement does not exist."""
        try:
            return [row[index] for row in self.sql(statement).fetchall()]
        except errors.ProgrammingError:
            return []

    def _frame_to_replace(self, table: str) -> str | None:
        sources = self._column_of(f"SHOW SOURCES FROM {table}", 1)
        frames = [name for name in sources if name.startswith("frame-")]
        if len(frames) > 1:
            raise errors.ProgrammingError(
                f"the table has the data frames {', '.join(frames)}; choose the one to replace with name=…"
            )
        if sources and not frames:
            errors._warn(
                "the table has no data frame to replace, so the rows are added; name=… replaces a source"
            )
        return next(iter(frames), None)

    def _load(self, file: str, table: str | None, options: dict[str, Any]) -> LoadReport:
        given = {"table": None if table is None else _text.folded(table), **options}
        texts = {
            name: str(value).lower() if isinstance(value, bool) else str(value)
            for name, value in given.items()
            if value is not None
        }
        progress = Progress()
        with progress:
            table, source, records, warnings = self._session().load(file, list(texts.items()), progress)
        for warning in warnings:
            errors._warn(warning)
        return LoadReport(table, source, records)

    def export(self, source: Source, file: Source, **options: object) -> int:
        """Writes a table, a query or a file in the format of the file extension; returns the number of records.

        The options are those of `COPY … TO`.
        """
        return self.sql(_text.copy_to(source, os.path.expanduser(file), options)).rowcount

    def genotype_matrix(
        self, source: Source = "variants", region: str | None = None, samples: Sequence[str] | None = None
    ) -> arrays.GenotypeMatrix:
        """Returns the genotypes of a table, a query or a file as a NumPy matrix."""
        return arrays.genotype_matrix(self.sql, source, region, samples)

    def depth(self, source: Source, region: str, **options: object) -> NDArray[np.int32]:
        """Returns the depth at each base of a region; the options are those of `depth(…)` in GQL."""
        return arrays.depth(self.sql(arrays.depth_query(source, region, options)))

    @property
    def kv(self) -> KeyValues:
        """The key-value store."""
        return KeyValues(lambda: self._session().keys(), self._check_writable)

    def cursor(self) -> Cursor:
        """Returns a cursor of DB-API 2."""
        self._session()
        return Cursor(self)

    def execute(self, operation: str, parameters: Parameters | None = None) -> Cursor:
        """Runs a statement in a new cursor."""
        return self.cursor().execute(operation, parameters)

    def executemany(self, operation: str, seq_of_parameters: Iterable[Parameters]) -> Cursor:
        """Runs a statement for each row of parameters, in a new cursor."""
        return self.cursor().executemany(operation, seq_of_parameters)

    def commit(self) -> None:
        """Commits the transaction that `BEGIN` has started. Without one, each statement is committed when it ends."""
        if self._session().in_transaction:
            self.sql("COMMIT")

    def rollback(self) -> None:
        """Discards the transaction that `BEGIN` has started."""
        if self._session().in_transaction:
            self.sql("ROLLBACK")

    def close(self) -> None:
        """Ends the queries, rolls back an open transaction, and releases the data directory."""
        with self._reopening:
            self._is_closed, self._own = True, None
        self._release()

    def __enter__(self) -> Connection:  # noqa: PYI034
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<{'closed ' * self._is_closed}genomdb.Connection to {self._place}>"


def connect(
    target: Source | Sequence[str] | None = None,
    *,
    token: str | None = None,
    ca_file: Source | None = None,
    cluster_tls: Source | None = None,
    read_only: bool = False,
) -> Connection:
    """Connects to a data directory, the URL of a server, or a list of the `host:port` of a cluster's nodes.

    `":memory:"` is a temporary directory that is deleted with the connection. Without a target, the place is that of the
    commands: `GENOMDB_HOST`, `GENOMDB_CONNECT`, `GENOMDB_DATA`, or else `./genomdb-data`.

    A connection that is `read_only` refuses every change of the database.
    """
    flags: dict[str, Any] = {
        "data": None,
        "host": None,
        "connect": [],
        "token": token,
        "ca_file": ca_file,
        "cluster_tls": cluster_tls,
    }
    temporary = None
    match target:
        case ":memory:":
            temporary = tempfile.mkdtemp(prefix="genomdb-")
            flags["data"] = os.path.join(temporary, "data")
        case str() if "://" in target:
            flags["host"] = target
        case str() | os.PathLike():
            flags["data"] = os.path.expanduser(target)
        case _ if target is not None:
            flags["connect"] = list(target)
    return Connection(flags, temporary, read_only)


def _close(session: _native.Session, temporary: str | None, process: int) -> None:
    try:
        session.close()
    finally:
        if temporary and process == os.getpid():
            shutil.rmtree(temporary, ignore_errors=True)


def _after_fork() -> None:
    connections = [connection for connection in _open if connection._own]
    _fork.release([connection._flags["data"] for connection in connections if connection._flags["data"]])
    for connection in connections:
        connection._own, connection._reopening = None, threading.Lock()


os.register_at_fork(after_in_child=_after_fork)
