"""Recursive constructs at and beyond their limits, and repeated large values: the server stays up and small."""

import io
import os
import re
import zipfile
from pathlib import Path
from xml.etree.ElementTree import iterparse

import pytest
from node import GENOMDB, run

LIMIT = "256MiB"
PEAK_MIB = 768
SOAK = os.environ.get("GENOMDB_SOAK")
CHAIN = 1000 if SOAK else 200
ROW = "SELECT 'chr1' AS chrom, 1 AS start, 5 AS \"end\", 1 AS n"


def nested(template, count, innermost):
    for _ in range(count):
        innermost = template.format(innermost)
    return innermost


def ctes(template, count):
    rest = "".join(f", c{index + 1} AS ({template.format(f'c{index}')})" for index in range(count - 1))
    return f"WITH c0 AS (FROM t){rest} SELECT count(*) FROM c{count - 1} WHERE n > 0"


# Each construct with a size that runs, and one that is refused. The result is 1.
CONSTRUCTS = {
    "functions": (lambda n: f"SELECT {nested('abs({})', n, 'n')} FROM t", 90, 100),
    "case": (lambda n: f"SELECT {nested('CASE WHEN n > 0 THEN {} END', n, 'n')} FROM t", 90, 100),
    "not": (lambda n: f"SELECT n FROM t WHERE {'NOT NOT ' * 2 * n}n = 1", 22, 30),
    "subqueries": (lambda n: nested("SELECT n FROM ({}) LIMIT 5", n, "FROM t"), 90, 100),
    "scalar subqueries": (
        lambda n: nested("SELECT ({}) AS n FROM t", n, "SELECT n FROM t"),
        20 if SOAK else 12,
        21,
    ),
    "table functions": (lambda n: f"SELECT count(*) FROM {nested('merge({})', n, 't')}", 90, 100),
    "product": (lambda n: f"SELECT {' * '.join(['n'] * n)} AS n FROM t", CHAIN, 1002),
    "products": (lambda n: f"SELECT {nested('({})' + ' * n' * 100, n, 'n')} AS n FROM t", 2, 41),
    "or": (lambda n: "SELECT n FROM t WHERE " + " OR ".join(f"n > {i}" for i in range(n)), 1000, 100_000),
    "and": (lambda n: "SELECT n FROM t WHERE " + " AND ".join(f"n > -{i}" for i in range(n)), 1000, 100_000),
    "union": (lambda n: f"SELECT max(n) FROM ({' UNION ALL '.join(['SELECT n FROM t'] * n)})", CHAIN, 1002),
    "joins": (lambda n: "SELECT count(*) FROM " + ", ".join(f"t t{i}" for i in range(n)), CHAIN, 1002),
    "pipes": (lambda n: "SELECT n FROM t" + " |> SELECT n" * n, CHAIN, 1002),
    # DataFusion merges these steps in cubic time: minutes at the limit.
    "pipes of functions": (lambda n: "SELECT n FROM t" + " |> SELECT abs(n) AS n" * n, 200, 1002),
    "with": (lambda n: ctes("FROM {} WHERE n < 9", n), 300, 301),
    "with of sums": (lambda n: ctes("SELECT n" + " + 1" * 100 + " AS n FROM {}", n), 10, 45),
    "doubling with": (lambda n: ctes("SELECT a.n FROM {0} a JOIN {0} b USING (n)", n), 6, 60),
}


@pytest.fixture(scope="module")
def config(tmp_path_factory):
    config = tmp_path_factory.mktemp("config") / "config.yaml"
    config.write_text(f"settings: {{query.max_memory: {LIMIT}}}")
    return config


@pytest.fixture(scope="module")
def node(start, config):
    return filled(start("--config", config))


def filled(node):
    node.sql(f"CREATE TABLE t AS {ROW}; CREATE TABLE long AS SELECT 1 AS k, repeat('ACGTT', 34000) AS seq")
    node.sql("CREATE TABLE many AS SELECT 1 AS k, value AS i FROM range(1, 8001)")
    node.sql(
        "CREATE TABLE late AS SELECT 'ACGTT' AS seq FROM range(20000); INSERT INTO late SELECT seq FROM long"
    )
    short = "CASE WHEN i = 1 THEN seq ELSE repeat('A', 40) END"
    node.sql(f"CREATE TABLE sparse AS SELECT i, {short} AS seq FROM long, many ORDER BY i")
    return node


def peak_mib(node):
    status = Path(f"/proc/{node.process.pid}/status")
    if not status.exists():
        pytest.skip("no /proc")
    return int(re.search(r"VmHWM:\s*(\d+)", status.read_text())[1]) // 1024


@pytest.mark.parametrize(
    "rows",
    [
        "long, UNNEST(range(1, 8001)) u (i)",
        "long, UNNEST(range(1, 8001), range(3)) u (i, j)",
        "long JOIN many USING (k)",
        "many LEFT JOIN long USING (k)",
        "long, many",
        "long JOIN many ON i >= long.k",
    ],
)
def test_a_repeated_large_value_stays_within_the_memory(node, rows):
    query = f"SELECT count(*), sum(i), min(octet_length(seq) + i) FROM {rows}"
    assert node.sql(query) == [(8000, 4000 * 8001, 170_001)]
    assert peak_mib(node) <= PEAK_MIB


@pytest.mark.parametrize(
    ("value", "length"),
    [
        ("first_value(seq) OVER (ORDER BY i)", 170_000),
        ("max(seq) OVER (PARTITION BY i // 4001 ORDER BY i ROWS UNBOUNDED PRECEDING)", 170_000),
        ("string_agg(left(seq, 40), '') OVER (ORDER BY i)", 40 * 8000),
        ("max(seq) OVER (PARTITION BY i // 20)", 170_000),
    ],
)
def test_a_window_that_repeats_a_large_value(node, value, length):
    rows = f"SELECT i, {value} AS v FROM sparse"
    assert node.sql(f"SELECT count(*), max(octet_length(v)) FROM ({rows})") == [(8000, length)]
    assert peak_mib(node) <= PEAK_MIB


@pytest.mark.parametrize("value", ["max(seq)", "array_agg(left(seq, 40))", "last_value(seq)"])
def test_a_window_of_whole_partitions_is_refused(node, value):
    assert "max_memory" in node.error(f"SELECT count(v) FROM (SELECT {value} OVER () AS v FROM sparse)")
    assert peak_mib(node) <= PEAK_MIB


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ("length(list_filter({}, i -> substr(seq, i, 2) = 'CG'))", 1600),
        ("array_to_string(list_transform({}, i -> substr(seq, i, 1)), '') = left(seq, 8000)", True),
        ("any_match({}, i -> substr(seq, i, 2) = 'CA')", False),
        ("array_first({}, i -> i > 7000 AND substr(seq, i, 1) = 'G')", 7003),
    ],
)
def test_a_lambda_that_reads_a_large_value(node, value, expected):
    assert node.sql(f"SELECT {value.format('range(1, 8001)')} FROM long") == [(expected,)]
    assert peak_mib(node) <= PEAK_MIB


def test_a_workbook_is_not_held_in_memory(node):
    response = node.post("SELECT left(seq, 30000) || i AS bases FROM long, many", format="xlsx")
    with (
        zipfile.ZipFile(io.BytesIO(response.content)) as book,
        book.open("xl/worksheets/sheet1.xml") as sheet,
    ):
        assert (
            sum(1 for _, element in iterparse(sheet) if element.tag.endswith("}row") and not element.clear())
            == 8001
        )
    assert peak_mib(node) <= PEAK_MIB


def test_a_large_value_after_the_first_rows(node):
    positions = "UNNEST(range(octet_length(seq) // 17 + 1)) u (i)"
    rows = node.sql(f"SELECT octet_length(seq) + i FROM late, {positions} WHERE i <> 1")
    assert sorted(rows) == [(5,)] * 20_000 + [(170_000 + i,) for i in range(10_001) if i != 1]
    assert peak_mib(node) <= PEAK_MIB


@pytest.mark.parametrize("construct", CONSTRUCTS)
def test_a_construct_runs_or_is_refused(node, construct):
    query, allowed, refused = CONSTRUCTS[construct]
    # A shallow plan runs on threads with the default stack.
    for size in {min(size, allowed) for size in (12, 70, 140, allowed)}:
        assert node.sql(query(size)) == [(1,)]
    assert node.post(query(refused)).status_code in (400, 413)


def test_nested_views(node):
    node.sql("CREATE VIEW v1 AS FROM t; CREATE USER guest")
    for index in range(1, 16):
        node.sql(f"CREATE VIEW v{index + 1} AS FROM merge(merge(v{index}))")
    node.sql("GRANT SELECT ON v16 TO guest; CREATE VIEW v17 AS FROM v16")
    node.token("guest", "reader")
    assert node.sql("SELECT count(*) FROM v16") == node.sql("SELECT count(*) FROM v16", "guest") == [(1,)]
    assert "nested more than 16 deep" in node.error("FROM v17")


def test_large_values_on_several_nodes(start, config):
    first = start("--config", config)
    nodes = [first, *(start("--config", config, join=first) for _ in range(2))]
    run(GENOMDB, "cluster", "status", "--connect", first.address, "--wait", "170")
    filled(first).sql("INSERT INTO many FROM many; INSERT INTO sparse FROM sparse")
    settings = {"query.distributed": "always", "datafusion.execution.target_partitions": 2}
    for rows in [
        "long JOIN many USING (k)",
        "(SELECT i, first_value(seq) OVER (PARTITION BY i // 9000 ORDER BY i) AS seq FROM sparse WHERE i % 7 < 9)",
    ]:
        query = f"SELECT count(*), min(octet_length(seq) + i) FROM {rows}"
        assert "on nodes" in str(first.sql(f"EXPLAIN {query}", settings=settings))
        assert first.sql(query, settings=settings) == [(16_000, 170_001)]
        assert max(peak_mib(node) for node in nodes) <= PEAK_MIB
