"""The macros that GenomDB and the oracle both store."""

DEFINITIONS = [
    "twice(a) AS a + a",
    "clamped(a, low := 0, high := 30) AS greatest(low, least(high, twice(a)))",
    "inside(a, low, high) AS a BETWEEN low AND high OR a IS NULL",
    "labelled(name, n) AS CASE WHEN inside(n, 0, 9) THEN name ELSE name || '+' END",
    "numbered(n, step := 1) AS TABLE SELECT twice(r.i) AS v, labelled('A', r.i) AS label FROM range(0, n, step) r (i)",
]
CALLS = {
    "int": ["twice({int})", "clamped({int})", "clamped({int}, high := {int_literal})"],
    "text": ["labelled({text}, {int})"],
    "bool": ["inside({int}, {int_literal}, {int})"],
}
