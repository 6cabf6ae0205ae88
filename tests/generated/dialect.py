"""Query templates: one string that renders as GQL and as SQL for the oracle.

`«a¦b»` is `a` in GQL and `b` for the oracle, and may nest. `@reads` is a table that a check may replace by
an equivalent form, such as a view. Templates are plain strings, so they compose in f-strings.
"""

import re
from collections.abc import Callable

_ALTERNATIVE = re.compile("«([^«¦»]*)¦([^«¦»]*)»")
_TABLE = re.compile(r"@(\w+)")
_NO_ORACLE = "\0"


def either(gql: str, oracle: str) -> str:
    return f"«{gql}¦{oracle}»"


def gql_only(gql: str) -> str:
    """Marks a fragment that the oracle cannot express; its query gets only equivalence checks."""
    return either(gql, _NO_ORACLE)


def to_gql(template: str, table: Callable[[str], str] = str) -> str:
    return _TABLE.sub(lambda match: table(match[1]), _select(template, 1))


def to_oracle(template: str) -> str | None:
    sql = _select(template, 2)
    return None if _NO_ORACLE in sql else _TABLE.sub(r"\1", sql)


def table_names(template: str) -> list[str]:
    return sorted(set(_TABLE.findall(_select(template, 1))))


def _select(template: str, side: int) -> str:
    replaced = 1
    while replaced:
        template, replaced = _ALTERNATIVE.subn(lambda match: match[side], template)
    return template
