"""Makes one mistake in each generated query; fails unless the error underlines that mistake."""

import argparse
import random
import re
import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from dataset import populate
from dialect import to_gql
from generators import WEIGHTED_NAMES, generate
from oracle import Oracle
from results import QueryError
from scope import Choices
from server import Server, serve

_UNKNOWN = "qqq"
_STRING = re.compile("'[^']*'")
# No argument of these functions is a struct.
_TYPED_FUNCTIONS = (
    "abs|floor|round|sum|avg|median|bool_or|substr|string_split|regexp_extract|ntile|list_filter|array_has"
    "|is_het|is_missing|is_snv|is_reverse|cigar_has|allele_count|dosages"
)
_FUNCTIONS = f"{_TYPED_FUNCTIONS}|count|max|coalesce|nullif|length|concat|least|twice|depth|merge|coverage"


@dataclass(frozen=True)
class Mistake:
    """A query with a mistake. Its error must underline all of `cause`, and nothing outside `context`."""

    sql: str
    cause: range
    context: range


def _renamed(sql: str, name: range, context: range) -> Mistake:
    growth = len(_UNKNOWN) - len(name)
    return Mistake(
        sql[: name.start] + _UNKNOWN + sql[name.stop :],
        range(name.start, name.stop + growth),
        range(context.start, context.stop + growth),
    )


def _columns(sql: str, code: str) -> Iterator[Mistake]:
    """Replaces a column, its table's alias, or one of its fields."""
    for name in re.finditer(r"(\bt\d+(\.\w+)+)(\[[^]]*]|\.\w+)*", code):
        for part in re.compile(r"\w+").finditer(code, *name.span(1)):
            yield _renamed(sql, range(*part.span()), range(*name.span()))


def _tables(sql: str, code: str) -> Iterator[Mistake]:
    for name in re.finditer(r"(?:FROM |JOIN |\w\()(reads|variants|peaks|genes|numbers|spans)\b", code):
        yield _renamed(sql, range(*name.span(1)), range(*name.span(1)))


def _functions(sql: str, code: str) -> Iterator[Mistake]:
    for call in re.finditer(rf"\b({_FUNCTIONS})\(", code):
        yield _renamed(sql, range(*call.span(1)), range(call.start(), _call_end(code, call.end())))


def _arguments(sql: str, code: str) -> Iterator[Mistake]:
    """Puts the first argument of a call into a struct."""
    for call in re.finditer(rf"\b({_TYPED_FUNCTIONS})\((DISTINCT )?", code):
        start, stop = call.end(), _end(code, call.end(), ",)")
        changed = f"{sql[:start]}{{'k': {sql[start:stop]}}}{sql[stop:]}"
        end = _call_end(code, start) + len(changed) - len(sql)
        yield Mistake(changed, range(*call.span(1)), range(call.start(), end))


def _end(code: str, start: int, ends: str) -> int:
    """Returns the offset of the first of the characters `ends` that is in no further brackets."""
    depth = 0
    for offset in range(start, len(code)):
        if depth == 0 and code[offset] in ends:
            return offset
        depth += (code[offset] in "([{") - (code[offset] in ")]}")
    raise ValueError(code)


def _call_end(code: str, arguments: int) -> int:
    end = _end(code, arguments, ")") + 1
    clause = re.compile(r" (FILTER|OVER) \(").match(code, end)
    return _call_end(code, clause.end()) if clause else end


KINDS: dict[str, tuple[int, Callable[[str, str], Iterator[Mistake]]]] = {
    "column": (4, _columns),
    "table": (1, _tables),
    "function": (2, _functions),
    "argument": (3, _arguments),
}


def _mistake(rng: Choices, kind: str) -> Mistake:
    while True:
        sql = to_gql(generate(rng, rng.choice(WEIGHTED_NAMES)).sql)
        code = _STRING.sub(lambda string: "'" * len(string[0]), sql)
        if sql.isascii() and (mistakes := list(KINDS[kind][1](sql, code))):
            return rng.choice(mistakes)


def _fault(server: Server, mistake: Mistake) -> str | None:
    try:
        server.query(mistake.sql)
    except QueryError as error:
        span, cause, context = error.span, mistake.cause, mistake.context
        if span is None:
            return f"nothing is underlined: {error}"
        if context.start <= span.start <= cause.start and cause.stop <= span.stop <= context.stop:
            return None
        return f"`{mistake.sql[span.start : span.stop]}` at {span.start} is underlined: {error}"
    return "no error"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--genomdb", type=Path, required=True, metavar="PATH", help="the executable to test")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="default: random")
    parser.add_argument("--queries", type=int, default=1000, help="default: 1000")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    counts: Counter[str] = Counter()
    with tempfile.TemporaryDirectory(prefix="genomdb-mistakes-") as temporary:
        directory = Path(temporary).resolve()
        with serve(options.genomdb, directory, roles=("admin",)) as server:
            populate(random.Random(options.seed), directory, server, Oracle())
            for index in range(options.queries):
                rng = Choices(f"{options.seed} mistake {index}")
                kind = rng.choices(list(KINDS), [weight for weight, _ in KINDS.values()])[0]
                mistake = _mistake(rng, kind)
                counts[kind] += 1
                if fault := _fault(server, mistake):
                    counts["failed"] += 1
                    print(f"{kind} at {mistake.cause.start}: {fault}\n    {mistake.sql}", flush=True)
    print(", ".join(f"{name}: {count}" for name, count in counts.items()))
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
