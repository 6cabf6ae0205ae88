"""The checks: each obtains the result of a query in a second way, and compares."""

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from polars.exceptions import PolarsError

from dataset import FORMS, table_as
from dialect import table_names, to_gql, to_oracle
from expressions import predicate
from frames import Frames
from interfaces import Interfaces
from oracle import Oracle
from parameters import with_parameters
from result_readers import comparable
from results import QueryError, Rows, difference, normalized
from scope import Choices, Query
from server import Server, Settings


class Mismatch(Exception):
    """Two results that must be equal differ."""


class NotApplicable(Exception):
    """The check has no second way to run this query."""


@dataclass
class Trial:
    """One generated query, and the record of its execution."""

    rng: Choices
    query: Query
    server: Server
    oracle: Oracle
    directory: Path
    frames: Frames | None
    interfaces: Interfaces
    check: str = "base"
    rows: Rows = field(default_factory=list)
    statements: list[str] = field(default_factory=list)

    def execute(self, template: str, settings: Settings | None = None, user: str = "admin") -> Rows:
        sql = to_gql(template)
        prefix = "".join(f"SET {name} = {str(value).lower()}; " for name, value in (settings or {}).items())
        self.statements.append(prefix + sql)
        return self.server.query(sql, settings, user)


def run(trial: Trial, without: list[str], preferred: str | None) -> bool:
    """Runs the query and one random check; returns whether any applied. Raises `Mismatch` or `QueryError`."""
    # A weighted shuffle of all checks: leaving one out does not change the choice among the others.
    order = sorted(CHECKS, key=lambda name: trial.rng.expovariate(CHECKS[name][0]))
    order.sort(key=lambda name: name != preferred)
    if trial.query.may_fail:
        return "duckdb" not in without and _fails_alike(trial)
    trial.rows = trial.execute(trial.query.sql, _partitioning(trial) if trial.rng.percent(30) else None)
    for name in order:
        if name in without:
            continue
        trial.check = name
        try:
            CHECKS[name][1](trial)
        except NotApplicable:
            continue
        return True
    return False


def _expect(actual: Rows, expected: Rows, ordered: bool = False) -> None:
    if description := difference(actual, expected, ordered):
        raise Mismatch(description)


def _duckdb(trial: Trial) -> None:
    sql = to_oracle(trial.query.sql)
    if sql is None:
        raise NotApplicable
    _expect(trial.rows, trial.oracle.query(sql), trial.query.ordered)


def _fails_alike(trial: Trial) -> bool:
    def outcome(execute: Callable[[str], Rows], sql: str) -> Rows:
        try:
            return execute(sql)
        except QueryError as error:
            if cause := error.arithmetic_cause():
                return [("error", cause)]
            raise

    actual = outcome(trial.execute, trial.query.sql)
    sql = to_oracle(trial.query.sql)
    if sql is None:
        return False
    trial.check = "duckdb"
    _expect(actual, outcome(trial.oracle.query, sql))
    return True


def _form(form: str, trial: Trial, user: str = "admin") -> None:
    """Replaces all tables, or one of them, by an equivalent form."""
    template = trial.query.sql
    names = table_names(template)
    if names and trial.rng.percent(30):
        names = [trial.rng.choice(names)]
    sql = to_gql(template, lambda name: table_as(form, name, trial.directory) if name in names else name)
    if sql == to_gql(template):
        raise NotApplicable
    if form == "cte":
        sql = "WITH " + ", ".join(f"{name}_cte AS (SELECT * FROM {name})" for name in names) + " " + sql
    _expect(trial.execute(sql, user=user), trial.rows, trial.query.ordered)


def _granted(trial: Trial) -> None:
    try:
        _form("view", trial, "reader")
    except QueryError as error:
        if "define a shared view of several files with SAMPLES" in str(error):
            raise NotApplicable from error
        raise


def _frame(method: str, trial: Trial) -> None:
    if trial.frames is None:
        raise NotApplicable
    _expect(trial.frames.round_trip(to_gql(trial.query.sql), method), trial.rows, trial.query.ordered)


def _interfaces(trial: Trial) -> None:
    """With parameters, through any interface, format and reader, a query has its embedded result with literals."""
    expected = trial.interfaces.embedded(to_gql(trial.query.sql))
    interface, format_, reader = trial.interfaces.choose(trial.rng)
    takes_lists = not interface.startswith("shell")
    sql, values = with_parameters(trial.rng, to_gql(trial.query.sql), takes_lists)
    trial.check = interface
    trial.statements.append(f"{sql} -- {values} as {format_} in {reader}")
    try:
        frame = trial.interfaces.read(sql, values, interface, format_, reader)
        rows = comparable(frame, expected.schema, format_, reader)
    except (ValueError, TypeError, NotImplementedError, PolarsError) as error:
        raise QueryError(f"{reader} cannot read {format_}: {error}") from error
    _expect(rows, comparable(expected, expected.schema, format_, reader), trial.query.ordered)


def _transaction(trial: Trial) -> None:
    """Uncommitted copies of the tables give the same result."""
    names = table_names(trial.query.sql)
    if trial.frames is None:
        raise NotApplicable
    script = ["BEGIN", *(f"CREATE TABLE {name}_new AS FROM {name}" for name in names)]
    trial.statements.append("; ".join([*script, to_gql(trial.query.sql, "{}_new".format)]))
    try:
        rows = trial.frames.result(trial.statements[-1], None, "fetchall", is_remote=True)
    finally:
        trial.frames.result("ROLLBACK", None, "fetchall", is_remote=True)
    _expect(normalized(rows), trial.rows, trial.query.ordered)


def _settings(settings: Settings, trial: Trial) -> None:
    _expect(trial.execute(trial.query.sql, settings), trial.rows, trial.query.ordered)


def _partitioning(trial: Trial) -> Settings:
    partitions, rows = trial.rng.choice([(1, 8192), (1, 1), (1, 3), (7, 8192), (7, 2), (7, 5)])
    return {"datafusion.execution.target_partitions": partitions, "datafusion.execution.batch_size": rows}


def _partitions(trial: Trial) -> None:
    _settings(_partitioning(trial), trial)


def _options(trial: Trial) -> None:
    """No option of the optimizer that SET accepts changes a result."""
    name, value = trial.rng.choice(list(OPTIMIZER_OPTIONS.items()))
    _settings({f"datafusion.optimizer.{name}": value}, trial)


def _memory(trial: Trial) -> None:
    """Under a limit so small that sorts, groups and joins spill, a query gives the same result, and does not fail."""
    settings: Settings = {"query.max_memory": trial.rng.choice([1 << 14, 1 << 16, 1 << 18])}
    if trial.rng.percent(50):
        settings["datafusion.optimizer.hash_join_single_partition_threshold_rows"] = 0
    if trial.rng.percent(30):
        settings |= _partitioning(trial)
    _settings(settings, trial)


def _limit(trial: Trial) -> None:
    """A limit above the number of rows changes no result."""
    rows = trial.execute(f"SELECT * FROM ({trial.query.sql}) LIMIT {len(trial.rows) + 1}")
    _expect(rows, trial.rows, trial.query.ordered)


def _ternary(trial: Trial) -> None:
    """`WHERE p`, `WHERE NOT p` and `WHERE p IS NULL` together give all rows."""
    query = _row_wise(trial)
    condition = predicate(trial.rng, query.scope)
    parts = [condition, f"(NOT {condition})", f"({condition} IS NULL)"]
    _expect([row for part in parts for row in trial.execute(query.where(part).sql)], trial.rows)


def _volatile(trial: Trial) -> None:
    """A random filter selects rows, and changes none."""
    rows = trial.execute(_row_wise(trial).where("random() < 0.5").sql)
    if surplus := Counter(rows) - Counter(trial.rows):
        raise Mismatch(f"not in the unfiltered result: {list(surplus)[:3]}")


def _row_wise(trial: Trial) -> Query:
    return trial.query if trial.query.row_wise else trial.query.wrapped(trial.rng)


OPTIMIZER_OPTIONS: Settings = {
    "enable_dynamic_filter_pushdown": False,
    "enable_leaf_expression_pushdown": False,
    "enable_piecewise_merge_join": True,
    "enable_unions_to_filter": True,
    "enable_window_topn": True,
    "filter_null_join_keys": True,
    "hash_join_single_partition_threshold": 0,
    "join_reordering": False,
    "max_passes": 1,
    "prefer_existing_sort": False,
    "prefer_existing_union": True,
    "prefer_hash_join": False,
    "repartition_sorts": False,
    "top_down_join_key_reordering": False,
}

CHECKS: dict[str, tuple[int, Callable[[Trial], None]]] = {
    "duckdb": (12, _duckdb),
    **{form: (2, partial(_form, form)) for form in FORMS},
    "granted": (3, _granted),
    "pandas": (2, partial(_frame, "df")),
    "polars": (2, partial(_frame, "pl")),
    "interfaces": (8, _interfaces),
    "transaction": (1, _transaction),
    "rules": (4, partial(_settings, {"genomdb.pushdown": False})),
    "partitions": (3, _partitions),
    "options": (3, _options),
    "memory": (2, _memory),
    "limit": (2, _limit),
    "ternary": (3, _ternary),
    "volatile": (1, _volatile),
}
