"""GraphQL gives the results of graphql-core, a port of the reference implementation."""

import json
import os
import random
import re

import graphql
import pytest

# Sorted by different columns, these rows have different orders.
ROWS = [
    {"id": 1, "status": "tumour", "age": 50},
    {"id": 2, "status": "normal", "age": 70},
    {"id": 3, "status": "other", "age": 30},
]
VARIABLES = {
    "yes": "Boolean = true",
    "no": "Boolean = false",
    "age": "Long",
    "limit": "Int",
    "two": "Int = 2",
}
DIRECTIVES = [""] * 8 + [
    "@include(if: $yes)",
    "@include(if: $no)",
    "@skip(if: $yes)",
    "@skip(if: $no) @include(if: true)",
]
PAGES = ["people", "old: people(where: {age: {gte: $age}}, limit: $limit)", "few: people(limit: $two)"]
FIELDS = {
    "Query": [(page, "people_page") for page in PAGES],
    "people_page": [("rows", "people_row"), ("again: rows", "people_row"), ("count", None)],
    "people_row": [(name, None) for name in ("id", "status", "age", "years: age", "__typename")],
}


@pytest.fixture(scope="module")
def execute(start):
    node = start()
    values = ", ".join(str(tuple(row.values())) for row in ROWS)
    node.sql(f"""CREATE TABLE people AS FROM (VALUES {values}) t (id, status, age);
        CREATE VIEW consented AS FROM people;
        CREATE TABLE extremes AS SELECT n, [n] AS list, ['inf'::DOUBLE] AS x
            FROM (VALUES (9007199254740992), (9007199254740993)) t (n)""")
    return lambda text, **more: node.call("POST /graphql", json={"query": text, **more}).json()


def selections(chance, kind, fragments, depth=0):
    def selection():
        directive = chance.choice(DIRECTIVES)
        if depth > 1 or chance.random() < 0.7:
            field, inner = chance.choice(FIELDS[kind])
            # async-graphql refuses a variable as unused if only a directive of `__typename` has it.
            directive = "" if field == "__typename" else directive
            return f"{field} {directive} {selections(chance, inner, fragments, depth) if inner else ''}"
        body = selections(chance, kind, fragments, depth + 1)
        if chance.random() < 0.5:
            return f"... {chance.choice(['', f'on {kind}'])} {directive} {body}"
        fragments.append(f"fragment f{len(fragments) + 1} on {kind} {body}")
        return f"...f{len(fragments)} {directive}"

    return "{ " + " ".join(selection() for _ in range(chance.randint(1, 3))) + " }"


def people(_, limit, where=None):
    rows = [row for row in ROWS if not where or row["age"] >= where["age"].get("gte", 0)]
    return {"rows": rows[:limit], "count": len(rows)}


def test_generated_documents(execute):
    seed = int(os.environ.get("GENOMDB_SEED", "1"))
    chance = random.Random(seed)
    schema = graphql.build_client_schema(execute(graphql.get_introspection_query())["data"])
    for _ in range(100):
        fragments = []
        text = selections(chance, "Query", fragments) + " ".join(fragments)
        used = ", ".join(f"${name}: {VARIABLES[name]}" for name in sorted(set(re.findall(r"\$(\w+)", text))))
        text = f"query Other {{ _tables }} query Chosen {used and f'({used})'} {text}"
        values = dict(chance.sample([("yes", False), ("no", True), ("age", 50), ("limit", 1), ("two", 3)], 2))
        expected = graphql.graphql_sync(schema, text, {"people": people}, None, values, "Chosen")
        response = execute(text, variables=values, operationName="Chosen")
        response.pop("extensions", None)
        # As text, since the order of the fields counts.
        assert json.dumps(response) == json.dumps(expected.formatted), (seed, text, values)


def test_fragments_do_not_mix_the_rows_of_a_view(execute):
    text = """query ($after: String) { ...A ...B }
        fragment A on Query { consented(limit: 2, after: $after) { rows { id } } }
        fragment B on Query { consented(after: $after, limit: 2) { next rows { status age } } }"""
    first = execute(text)["data"]["consented"]
    assert (
        first["rows"] + execute(text, variables={"after": first["next"]})["data"]["consented"]["rows"] == ROWS
    )


INVALID = {
    "differing arguments": "{ people { count } ... on Query { people(limit: 1) { count } } }",
    "different fields": "{ people { rows { x: id } } people { rows { x: age } } }",
    "Unknown field": "{ people { count absent @skip(if: true) } }",
    "`$rows` needs a value": "query ($rows: Int!) { people(limit: $rows) { count } }",
    "needs true or false": "query ($text: Boolean!) { people { count @include(if: $text) } }",
    "uses of variables": "query ($text: String!) { people(where: {status: {in: ["
    + "$text " * 60
    + "]}}) { count } }",
    'expected type "Long"': '{ people(where: {id: {eq: "1.5"}}) { count } }',
}


@pytest.mark.parametrize("message", INVALID)
def test_invalid_documents(execute, message):
    response = execute(INVALID[message], variables={"text": "x" * 100_000})
    assert response["data"] is None
    assert message in response["errors"][0]["message"]


def test_a_condition_without_a_value_is_false(execute):
    response = execute("query ($x: Boolean!) { people { a: count @include(if: $x) b: count @skip(if: $x) } }")
    assert list(response["data"]["people"]) == ["b"]


def test_a_page_that_fails_has_a_path_and_leaves_no_data(execute):
    response = execute("{ people { count } ... { wrong: people(limit: 0) { count } } }")
    assert (response["data"], [error["path"] for error in response["errors"]]) == (None, [["wrong"]])


def test_numbers_that_json_or_javascript_lacks(execute):
    for condition in ('n: {eq: "N"}', 'n: {in: ["N", 1]}', 'list: {has: "N"}', 'list: {first: {gte: "N"}}'):
        response = execute(
            f"{{ extremes(where: {{{condition.replace('N', str(2**53 + 1))}}}) {{ rows {{ n x }} }} }}"
        )
        assert response["data"]["extremes"]["rows"] == [{"n": 2**53 + 1, "x": [None]}]
        assert re.search("JavaScript.*infinite", " ".join(response["extensions"]["warnings"]))
    assert "extensions" not in execute("{ extremes(limit: 1) { next rows { n } } }")
