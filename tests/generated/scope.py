"""The values that generators pass to each other: random choices, relations, FROM clauses and queries."""

from dataclasses import dataclass, field, replace
from random import Random

from tables import Terms, merged


class Choices(Random):
    """The random choices of one query. Many queries are small, so that a fault has a short example."""

    def __init__(self, seed: str) -> None:
        super().__init__(seed)
        self.depth = self.choice([0, 1, 1, 1, 2, 3])
        self._aliases = 0

    def percent(self, probability: int) -> bool:
        return self.random() * 100 < probability

    def alias(self) -> str:
        self._aliases += 1
        return f"t{self._aliases}"


@dataclass(frozen=True)
class Scope:
    """A FROM clause, the conditions of its WHERE, and the terms that expressions over it may use."""

    sql: str
    terms: Terms
    # The contig names of each alias that has an interval.
    intervals: dict[str, tuple[str, ...]] = field(default_factory=dict)
    conditions: tuple[str, ...] = ()
    # The alias of the first table.
    alias: str = ""

    def joined(self, other: "Scope", sql: str = "") -> "Scope":
        terms, intervals = merged(self.terms, other.terms), self.intervals | other.intervals
        return Scope(sql, terms, intervals, self.conditions + other.conditions, self.alias)

    def where(self, condition: str) -> "Scope":
        return replace(self, conditions=(*self.conditions, condition))

    def clauses(self) -> str:
        return f"FROM {self.sql}" + (" WHERE " + " AND ".join(self.conditions) if self.conditions else "")


@dataclass(frozen=True)
class Relation:
    """A table, a query in parentheses or a table function: valid after FROM, and as an argument."""

    sql: str
    terms: Terms
    contigs: tuple[str, ...] = ()

    def has(self, column: str) -> bool:
        return any(f"$.{column}" in items for items in self.terms.values())

    def scope(self, rng: Choices) -> Scope:
        alias = rng.alias()
        terms = {type_: [item.replace("$", alias) for item in items] for type_, items in self.terms.items()}
        return Scope(f"{self.sql} {alias}", terms, {alias: self.contigs} if self.contigs else {}, alias=alias)


@dataclass(frozen=True)
class Item:
    """An expression of a select list."""

    sql: str
    type: str


@dataclass(frozen=True)
class Query:
    """A SELECT whose result columns are `c0`, `c1`, …"""

    items: list[Item]
    scope: Scope
    modifier: str = ""
    suffix: str = ""
    # Whether the result has one row for each row of the scope, independent of the other rows.
    row_wise: bool = False
    ordered: bool = False
    # Whether the query may overflow or divide by zero, so that only the oracle can judge it.
    may_fail: bool = False

    @property
    def sql(self) -> str:
        items = ", ".join(f"{item.sql} AS c{index}" for index, item in enumerate(self.items))
        return f"SELECT {self.modifier}{items} {self.scope.clauses()}{self.suffix}"

    def where(self, condition: str) -> "Query":
        return replace(self, scope=self.scope.where(condition))

    def relation(self) -> Relation:
        terms = merged(*({item.type: [f"$.c{index}"]} for index, item in enumerate(self.items)))
        return Relation(f"({self.sql})", terms)

    def wrapped(self, rng: Choices) -> "Query":
        """Returns a row-wise query with the same rows."""
        scope = self.relation().scope(rng)
        items = [Item(f"{scope.alias}.c{index}", item.type) for index, item in enumerate(self.items)]
        return Query(items, scope, row_wise=True)
