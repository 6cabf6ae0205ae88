"""Values and sources as the text of statements."""

import datetime
import math
import os
import re
import sys
from collections.abc import KeysView
from decimal import Decimal
from typing import Any, TypeAlias

from .errors import ProgrammingError

Source: TypeAlias = str | os.PathLike[str]


def plain(value: Any) -> object:
    """Returns a value of NumPy, pandas, polars or Arrow as one of Python, and any collection as a list."""
    pandas = sys.modules.get("pandas")
    if pandas and (value is pandas.NA or value is pandas.NaT):
        return None
    if pandas and isinstance(value, pandas.Series | pandas.Index | pandas.api.extensions.ExtensionArray):
        return [None if gap else own for own, gap in zip(value.tolist(), value.isna(), strict=True)]
    if type(value).__module__ == "numpy" and value.dtype.kind in "Mm":
        # With nanoseconds, NumPy gives its times as integers.
        value = value.astype(f"{value.dtype.kind}8[us]")
    if isinstance(value, memoryview) and value.format == "B":
        return value.tobytes()
    for convert in ("to_pylist", "tolist", "to_list", "as_py"):
        if hasattr(value, convert):
            return getattr(value, convert)()
    return list(value) if isinstance(value, tuple | set | frozenset | range | KeysView) else value


def literal(value: object) -> str:
    """Returns a value as GQL."""
    match value := plain(value):
        case None:
            return "NULL"
        case bool():
            return "TRUE" if value else "FALSE"
        case str() | os.PathLike():
            return "'" + str.replace(os.fspath(value), "'", "''") + "'"
        case int() if abs(value) < 2**63:
            return _signed(int.__repr__(value))
        case int() | Decimal() if Decimal(value).is_finite():
            digits = f"{Decimal(value):f}"
            return f"CAST('{digits}' AS DECIMAL(38, {len(digits.partition('.')[2])}))"
        case float() | Decimal():
            return (
                _signed(repr(float(value))) if math.isfinite(value) else f"CAST('{float(value)}' AS DOUBLE)"
            )
        case bytes() | bytearray():
            return f"X'{value.hex()}'"
        case datetime.datetime():
            return f"CAST('{value.isoformat()}' AS {'TIMESTAMPTZ' if value.tzinfo else 'TIMESTAMP'})"
        case datetime.date():
            return f"CAST('{value.isoformat()}' AS DATE)"
        case datetime.time():
            return f"CAST('{value.isoformat()}' AS TIME)"
        case datetime.timedelta():
            return f"INTERVAL '{value.days} days {value.seconds} seconds {value.microseconds} microseconds'"
        case list():
            return f"[{', '.join(map(literal, value))}]"
    raise ProgrammingError(f"a value of type {type(value).__name__} cannot be a parameter")


def _signed(number: str) -> str:
    return f"({number})" if number.startswith("-") else number


def folded(name: str) -> str:
    """As in a statement, only quotes keep capitals."""
    return name[1:-1].replace('""', '"') if name[:1] == '"' == name[-1:] else name.lower()


def table_name(table: str, dataset: object) -> str:
    parts = [str(dataset or "main"), folded(table)]
    return ".".join('"' + part.replace('"', '""') + '"' for part in parts)


def relation(source: Source) -> str:
    """Returns what follows FROM for a file, a query, or a table."""
    if not isinstance(source, str | os.PathLike):
        raise ProgrammingError(
            "a source is a table, a query or a file; for a data frame, give the name of its variable"
        )
    if not isinstance(source, str) or re.match(r"\w+://", source):
        return literal(source)
    if re.match(r"\s*(select|from|with)\s", source, re.IGNORECASE):
        return f"({source.rstrip().rstrip(';')}\n)"
    is_file = os.path.isfile(source) if "." in source else False
    return literal(source) if is_file or re.fullmatch(r"[^('\"]*[/*][^('\"]*", source) else source


def copy_to(source: Source, file: Source, options: dict[str, object]) -> str:
    subject = relation(source)
    if not re.fullmatch(r'[\w.]+|"[^"]*"|\(.*\)', subject, re.DOTALL):
        subject = f"(FROM {subject})"
    lists = {name: ",".join(value) for name, value in options.items() if isinstance(value, list | tuple)}
    listed = ", ".join(
        f"{name} {literal(value)}" for name, value in (options | lists).items() if value is not None
    )
    return f"COPY {subject} TO {literal(file)}" + (f" ({listed})" if listed else "")


def with_query(name: str, columns: list[str], inner: str, outer: str) -> str:
    """Returns a query in which a name stands for another one."""
    table, *names = ('"' + own.replace('"', '""') + '"' for own in [name, *columns])
    return f"WITH {table} ({', '.join(names)}) AS ({inner}\n) ({outer}\n)"
