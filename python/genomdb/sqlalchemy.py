"""The dialect of SQLAlchemy 2: `genomdb:///directory`, `genomdb:///:memory:` or `genomdb+https://:token@host:port`."""

from __future__ import annotations

import re
import weakref
from collections.abc import Callable, Sequence
from typing import Any, cast

from sqlalchemy import exc, pool, types
from sqlalchemy.engine import URL, Connection, default, interfaces
from sqlalchemy.sql import compiler

import genomdb

from ._lazy import pa

# The first error of the open transaction of each connection.
_failures: weakref.WeakKeyDictionary[genomdb.Connection, genomdb.Error] = weakref.WeakKeyDictionary()

# The kinds of Arrow's types, by the names of their tests in pyarrow.
_TYPES: dict[str, type[types.TypeEngine[Any]]] = {
    "boolean": types.BOOLEAN,
    "integer": types.BIGINT,
    "floating": types.DOUBLE,
    "binary": types.BLOB,
    "date": types.DATE,
    "time": types.TIME,
}


def _type_of(kind: Any) -> types.TypeEngine[Any]:
    """Lists, structs and maps have no type in SQLAlchemy; their values pass unchanged."""
    if genomdb.STRING == kind:
        return types.TEXT()
    if pa.types.is_decimal(kind):
        return types.DECIMAL(kind.precision, kind.scale)
    if pa.types.is_timestamp(kind):
        return types.TIMESTAMP(timezone=kind.tz is not None)
    return next(
        (own for name, own in _TYPES.items() if getattr(pa.types, f"is_{name}")(kind)), types.NullType
    )()


class _Types(compiler.GenericTypeCompiler):
    def visit_FLOAT(self, type_: types.Float[Any], **_: Any) -> str:
        # FLOAT has 32 bits in GQL.
        return "FLOAT" if type_.precision and type_.precision <= 24 else "DOUBLE"

    def visit_BLOB(self, type_: types.LargeBinary, **_: Any) -> str:
        return "BYTEA"

    def visit_TIMESTAMP(self, type_: types.DateTime, **_: Any) -> str:
        return "TIMESTAMPTZ" if type_.timezone else "TIMESTAMP"

    def visit_DATETIME(self, type_: types.DateTime, **_: Any) -> str:
        return self.visit_TIMESTAMP(type_)


class _Queries(compiler.SQLCompiler):
    def limit_clause(self, select: Any, **options: Any) -> str:
        clauses = (("LIMIT", select._limit_clause), ("OFFSET", select._offset_clause))
        return "".join(
            f" {word} {self.process(count, **options)}" for word, count in clauses if count is not None
        )

    def visit_truediv_binary(self, binary: Any, operator: Any, **options: Any) -> str:
        left, right = (self.process(side, **options) for side in (binary.left, binary.right))
        return f"{left} / CAST({right} AS DOUBLE)"

    def visit_empty_set_expr(self, element_types: Sequence[Any], **_: Any) -> str:
        return f"SELECT {', '.join('NULL' for _ in element_types or [None])} WHERE false"


class _Names(compiler.IdentifierPreparer):
    def _requires_quotes(self, value: str) -> bool:
        return True


class Dialect(default.DefaultDialect):
    """A transaction of SQLAlchemy is one of GenomDB."""

    name = "genomdb"
    driver = "native"
    supports_statement_cache = True
    supports_native_boolean = supports_native_decimal = supports_multivalues_insert = True
    supports_alter = postfetch_lastrowid = False
    div_is_floordiv = True
    statement_compiler = _Queries
    type_compiler_cls = _Types
    preparer = _Names

    @classmethod
    def import_dbapi(cls) -> interfaces.DBAPIModule:
        return cast(interfaces.DBAPIModule, genomdb)

    @classmethod
    def get_pool_class(cls, url: URL) -> type[pool.Pool]:
        return pool.StaticPool if url.database == ":memory:" else pool.QueuePool

    def create_connect_args(self, url: URL) -> tuple[list[Any], dict[str, Any]]:
        options: dict[str, object] = dict(url.query)
        if "read_only" in options:
            options["read_only"] = str(options["read_only"]).lower() not in ("false", "0", "no", "off")
        if not url.host:
            return [url.database or None], options
        server = URL.create(
            "https" if url.drivername.endswith("+https") else "http",
            host=url.host,
            port=url.port,
            database=url.database,
        )
        return [str(server)], {"token": url.password, **options}

    def _get_default_schema_name(self, connection: Connection) -> str:
        return "main"

    def _run(self, cursor: Any, run: Callable[[str, Any], object], statement: str, parameters: Any) -> None:
        """Runs a statement, and begins the transaction with its first change."""
        if re.match(r'\s*CREATE INDEX "ix_', statement):
            # Plain tables have no indexes, and pandas creates one for the index of a data frame.
            return
        try:
            cursor.connection._begin_for(statement)
            run(statement, parameters)
        except genomdb.Error as error:
            _failures.setdefault(cursor.connection, error)
            raise

    def do_execute(self, cursor: Any, statement: str, parameters: Any, context: Any = None) -> None:
        self._run(cursor, cursor.execute, statement, parameters)

    def do_execute_no_params(self, cursor: Any, statement: str, context: Any = None) -> None:
        self._run(cursor, cursor.execute, statement, None)

    def do_executemany(self, cursor: Any, statement: str, parameters: Any, context: Any = None) -> None:
        self._run(cursor, cursor.executemany, statement, parameters)

    def do_commit(self, dbapi_connection: Any) -> None:
        failure = _failures.pop(dbapi_connection.dbapi_connection, None)
        try:
            dbapi_connection.commit()
        except genomdb.ProgrammingError as error:
            # pandas commits after a failure, too, and shows only this error.
            raise (failure or error) from None

    def do_rollback(self, dbapi_connection: Any) -> None:
        _failures.pop(dbapi_connection.dbapi_connection, None)
        dbapi_connection.rollback()

    def _name(self, table: str, schema: str | None) -> str:
        return ".".join(self.identifier_preparer.quote(part) for part in (schema, table) if part)

    def _listed(self, connection: Connection, schema: str | None, views: bool) -> list[str]:
        listed = "SELECT table_name FROM information_schema.tables WHERE table_schema = ?"
        query = f"{listed} AND (table_type = 'VIEW') = ? ORDER BY 1"
        return list(connection.exec_driver_sql(query, (schema or "main", views)).scalars())

    def get_schema_names(self, connection: Connection, **_: Any) -> list[str]:
        return list(connection.exec_driver_sql("SHOW DATASETS").scalars())

    def get_table_names(self, connection: Connection, schema: str | None = None, **_: Any) -> list[str]:
        return self._listed(connection, schema, views=False)

    def get_view_names(self, connection: Connection, schema: str | None = None, **_: Any) -> list[str]:
        return self._listed(connection, schema, views=True)

    def has_table(self, connection: Connection, table_name: str, schema: str | None = None, **_: Any) -> bool:
        return any(table_name in self._listed(connection, schema, views) for views in (False, True))

    def get_columns(
        self, connection: Connection, table_name: str, schema: str | None = None, **_: Any
    ) -> list[interfaces.ReflectedColumn]:
        if not self.has_table(connection, table_name, schema):
            raise exc.NoSuchTableError(table_name)
        with connection.exec_driver_sql(f"FROM {self._name(table_name, schema)} LIMIT 0") as result:
            columns = cast(genomdb.Cursor, result.cursor).schema
        return [
            {"name": own.name, "type": _type_of(own.type), "nullable": own.nullable, "default": None}
            for own in columns
        ]

    def get_pk_constraint(
        self, connection: Connection, table_name: str, schema: str | None = None, **_: Any
    ) -> interfaces.ReflectedPrimaryKeyConstraint:
        text = ""
        if table_name in self.get_table_names(connection, schema):
            show = f"SHOW CREATE TABLE {self._name(table_name, schema)}"
            text = connection.exec_driver_sql(show).scalar_one()
        key = re.search(r"^  PRIMARY KEY \((.*)\),?$", text, re.MULTILINE)
        names = re.findall(r'"((?:[^"]|"")*)"|([^", ]+)', key[1]) if key else []
        return {
            "name": None,
            "constrained_columns": [quoted.replace('""', '"') + plain for quoted, plain in names],
        }

    def get_foreign_keys(self, *_: Any, **__: Any) -> list[interfaces.ReflectedForeignKeyConstraint]:
        return []

    def get_indexes(self, *_: Any, **__: Any) -> list[interfaces.ReflectedIndex]:
        return []
