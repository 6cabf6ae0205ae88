"""Typed random expressions, from a grammar of format strings.

In a production, `{int}` is any integer expression, `{int_term}` a column, and `{int_literal}` a constant;
likewise for the other types. Fields with the same digit at the end, as `{int1}`, have the same value.
Expressions cannot fail, and their floats are exact: neither depends on the order of evaluation.
"""

import re
from dataclasses import dataclass, field

import macros
from dialect import either
from differences import (
    float_division,
    float_literal,
    float_to_integer,
    guarded,
    regex_match,
    xor,
)
from interval_predicates import region_predicate
from scope import Choices, Item, Scope

SCALAR_TYPES = ["int", "int", "int", "float", "text", "text", "bool"]
LIST_TYPES = ["ints", "floats", "texts"]

_TOKENS = {
    "int_literal": ["0", "1", "2", "5", "10", "20", "30", "60", "300", "(-1)"],
    "float_literal": [float_literal(value) for value in (0.0, 0.25, 0.5, 2.0, 9.5, 20.5)],
    "text_literal": [
        "'A'",
        "'B'",
        "'ab'",
        "'r3'",
        "'chr1'",
        "'chrI'",
        "'+'",
        "'PASS'",
        "'0/1'",
        "'peaks1.bed.gz'",
        "''",
    ],
    "bool_literal": ["TRUE", "FALSE"],
    "ints_literal": ["[1, 20, 20]", "[5, NULL]"],
    "texts_literal": ["['A', 'ab']"],
    "positive": ["1", "2", "3", "16"],
    "index": ["1", "2", "3", "-1"],
    "compare": ["=", "<>", "<", "<=", ">", ">="],
    "not": ["", "NOT "],
    "pattern": ["'a%'", "'%1'", "'_'", "'%r%'", "'chr_'", "'%'"],
    "regex": ["'^a'", "'[0-9]'", "'^(A|chr1)$'"],
}


def _conditionals(type_: str) -> list[str]:
    productions = [
        "coalesce(#, #)",
        "nullif(#, #)",
        "(CASE WHEN {bool} THEN # ELSE # END)",
        "(CASE {int} WHEN {int_literal} THEN # WHEN {int} THEN # END)",
    ]
    return [production.replace("#", f"{{{type_}}}") for production in productions]


_DIVISOR = guarded("{int_term1}")
COMPARISONS = [
    "({int} {compare} {int_literal})",
    "({int_literal} {compare} {int})",
    "({int} {compare} {int})",
    "({float} {compare} {float_literal})",
    "({text} {compare} {text_literal})",
    "({int} IS {not}NULL)",
    "({text} IS {not}NULL)",
]
_PRODUCTIONS = {
    "int": [
        "({int} + {int})",
        "({int} - {int})",
        "({int_term} - {int_term})",
        "({factor} * {factor})",
        "(-{int})",
        "({int} / {positive})",
        "({int} % {positive})",
        "({int} / nullif({int}, 0))",
        "(CASE WHEN {int_term1} <> 0 THEN {int} / " + _DIVISOR + " END)",
        "({int} & {positive})",
        xor("{int_term1}", "{positive1}"),
        float_to_integer("{float1}"),
        "CAST({bool} AS BIGINT)",
        "abs({int})",
        "least({int}, {int})",
        "greatest({int}, {int})",
        "length({text})",
        "length({texts_term})",
        "({ints_term})[{index}]",
        "if({bool}, {int}, {int})",
        "list_transform([{int}, {int_literal}], lambda x: x + {int_term})[{index}]",
        "[own.DP + {int_term} FOR own IN [{{'DP': {int}}}, {{'DP': {int_literal}}}] IF own.dp IS NOT NULL][1]",
        "length(list_filter({texts_term}, lambda x: x <> {text_term}))",
        *macros.CALLS["int"],
        *_conditionals("int"),
    ],
    "float": [
        "({float} + {float})",
        "({float} - {int})",
        "({int} * {float_literal})",
        "({float} / 2)",
        "(-{float})",
        "CAST({int} AS DOUBLE)",
        "floor({float})",
        "round({float})",
        *_conditionals("float"),
    ],
    "text": [
        "({text} || {text})",
        "concat({text}, {text})",
        "upper({text})",
        "regexp_extract({text}, {regex})",
        "string_split({text}, 'r')[{index}]",
        "printf('%s:%03d', {text}, {int})",
        "substr({text}, {positive}, {positive})",
        "substr({text}, " + either("{positive1}.0", "{positive1}") + ")",
        "replace({text}, 'chr', '')",
        "CAST({int} AS TEXT)",
        "({texts_term})[{index}]",
        *macros.CALLS["text"],
        *_conditionals("text"),
    ],
    "bool": [
        *COMPARISONS,
        *["({bool} AND {bool})", "({bool} OR {bool})", "(NOT {bool})"] * 3,
        "({bool} IS {not}{bool_literal})",
        "({int} {compare} {float})",
        "({text} {compare} {text})",
        "({int} IS {not}DISTINCT FROM {int})",
        "({int} {not}BETWEEN {int_literal} AND {int})",
        "({int} {not}IN ({int_literal}, {int_literal}, {int_literal}, {int}))",
        "({int} {not}IN ({int_literal}, NULL))",
        "({text} {not}IN ({text_literal}, {text_literal}))",
        "({text} {not}LIKE {pattern})",
        "({text} ILIKE {pattern})",
        regex_match("{text1}", "{regex1}"),
        "array_has({texts_term}, {text_literal})",
        "({int_term1} <> 0 AND {int} / " + _DIVISOR + " {compare} {int_literal})",
        "({int_term1} = 0 OR {int} % " + _DIVISOR + " {compare} {int_literal})",
        "(" + float_division("{float_term1}", "{int_term1}") + " {compare} {float_literal})",
        *macros.CALLS["bool"],
        *_conditionals("bool"),
    ],
}


def expression(rng: Choices, scope: Scope, type_: str, depth: int | None = None) -> str:
    depth = rng.randint(rng.depth // 2, rng.depth) if depth is None else depth
    if type_ == "bool" and scope.intervals and rng.percent(20):
        return region_predicate(rng, scope)
    if depth > 0 and type_ in _PRODUCTIONS:
        return expand(rng, scope, rng.choice(_PRODUCTIONS[type_]), rng.randrange(depth))
    if type_ == "bool" and ("bool" not in scope.terms or rng.percent(60)):
        return expand(rng, scope, rng.choice(COMPARISONS))
    return term(rng, scope, type_)


def predicate(rng: Choices, scope: Scope) -> str:
    return expression(rng, scope, "bool")


def term(rng: Choices, scope: Scope, type_: str) -> str:
    """Returns a column of the type, or a constant if the scope has none."""
    return rng.choice(scope.terms.get(type_) or _TOKENS[f"{type_}_literal"])


def item(rng: Choices, scope: Scope, types: list[str] = SCALAR_TYPES) -> Item:
    type_ = rng.choice([type_ for type_ in types if type_ in scope.terms or type_ == "bool"] or types)
    return Item(expression(rng, scope, type_), type_)


def expand(rng: Choices, scope: Scope, production: str, depth: int = 0) -> str:
    return production.format_map(_Fields(rng, scope, depth))


@dataclass
class _Fields:
    rng: Choices
    scope: Scope
    depth: int
    numbered: dict[str, str] = field(default_factory=dict)

    def __getitem__(self, name: str) -> str:
        if name[-1].isdigit():
            return self.numbered.setdefault(name, self[name[:-1]])
        if name in _TOKENS:
            return self.rng.choice(_TOKENS[name])
        if name == "factor":
            # A result column of a subquery may be a product already, and its square could overflow.
            factor = self["int_term"]
            return self["int_literal"] if re.search(r"\.c\d", factor) else factor
        if name.endswith("_term"):
            return term(self.rng, self.scope, name.removesuffix("_term"))
        return expression(self.rng, self.scope, name, self.depth)
