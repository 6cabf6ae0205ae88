"""The statements that methods write."""

import os
import re
from typing import TypeAlias

from .errors import ProgrammingError

Source: TypeAlias = str | os.PathLike[str]


def literal(value: object) -> str:
    """Returns a string, path, number, boolean or list of these as GQL, for places that take no parameter."""
    match value:
        case None:
            return "NULL"
        case str() | os.PathLike():
            return "'" + os.fspath(value).replace("'", "''") + "'"
        case int() | float():
            return str(value)
        case list() | tuple():
            return f"[{', '.join(map(literal, value))}]"
        case _ if hasattr(value, "tolist"):
            return literal(value.tolist())
    raise ProgrammingError(f"a value of type {type(value).__name__} cannot be written in a statement")


def relation(source: Source) -> str:
    """Returns what follows FROM for a file, a query, or a table."""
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
