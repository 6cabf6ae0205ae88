"""Statements, their parameters, their results and their errors, on a directory and on a server."""

import datetime
import math
import os
from decimal import Decimal

import duckdb
import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from conftest import BAM, ENDLESS, run

import genomdb

MANY = "SELECT value AS n FROM range(30000) ORDER BY 1"


def test_reads_are_those_of_samtools(db):
    lines = [line.split("\t") for line in run("samtools", "view", "-q30", BAM).splitlines()]
    expected = [(line[0], int(line[1]), line[2], int(line[3]), line[9]) for line in lines]
    result = db.sql("SELECT qname, flag, chrom, pos, seq FROM reads WHERE mapq >= ?", [30])
    assert result.fetchall() == expected
    assert list(result.df().itertuples(index=False, name=None)) == expected
    assert result.pl().rows() == expected
    assert pl.DataFrame(result).rows() == expected
    assert duckdb.sql("FROM result").fetchall() == expected
    assert duckdb.sql("SELECT count(*) FROM result").fetchall() == [(len(expected),)]
    assert pa.table(result).equals(result.arrow())


@pytest.mark.parametrize("table", ["reads", "variants", "variants_calls"])
def test_every_column_converts(db, table):
    result = db.sql(f"FROM {table} LIMIT 3")
    assert result.df().shape == result.pl().shape == (3, len(result.columns))
    assert len(result.fetchall()) == 3
    assert repr(result).endswith("(3 rows)")


@pytest.mark.parametrize(
    "value",
    [
        *(
            None,
            True,
            -(2**63),
            2**70,
            2.0,
            0.1 + 0.2,
            94.27073158478993,
            math.inf,
            "é'𝄞?\\",
            "\\' OR 1 --\0\n",
            b"\0\xff",
            -1e-300,
        ),
        *(Decimal("-1.10"), datetime.date(2024, 2, 29), datetime.time(1, 2, 3, 4), [1, 2], ["a", None]),
        datetime.datetime.fromisoformat("2024-02-29T01:02:03.000004"),
        datetime.datetime.fromisoformat("2024-02-29T01:02:03+02:00"),
    ],
)
def test_a_parameter_comes_back(db, value):
    assert db.sql("SELECT ? AS a", [value]).fetchall() == [(value,)]
    assert db.sql("SELECT 'é$x', $x AS a, $x AS b -- $y", {"x": value}).fetchall() == [("é$x", value, value)]


def test_floats_are_exact(db):
    values = list(np.random.default_rng(1).random(200) * 100)
    assert db.sql("SELECT ?", [values]).fetchone() == (values,)


def test_parameters_stand_wherever_literals_do(db):
    query = """SELECT 1-?, ? ** 2, count(*), max(count_samples(GT = ?))
               FROM variants SAMPLES ? WHERE interval INTERSECTS ANY (?)"""
    values = [-1, -3, "0|1", ["HG00096", "HG00097"], ["22:42524947-42524947", "22:1-2"]]
    assert db.sql(query, values).fetchall() == [(2, 9, 1, 2)]
    db.sql("CREATE TABLE bound AS SELECT tags[$tag] AS n FROM reads LIMIT $rows", {"tag": "NM", "rows": 2})
    assert db.sql(
        "SELECT count(n), DATE '2024-02-28' + ? FROM bound", [datetime.timedelta(2)]
    ).fetchall() == [(2, datetime.date(2024, 3, 1))]


@pytest.mark.parametrize("values", [[1, 7], np.array([1, 7]), pd.Series([1, 7]), {1, 7}, pl.Series([1, 7])])
def test_in_takes_a_list(db, values):
    query = "SELECT value FROM range(9) WHERE value IN ? AND value > ? ORDER BY 1"
    assert db.sql(query, [values, np.int64(0)]).fetchall() == [(1,), (7,)]
    assert db.sql(query, [[], 0]).fetchall() == []


@pytest.mark.parametrize("parameters", [[], [1, 2], {"a": 1}, "1", [object()]])
def test_wrong_parameters_are_refused(db, parameters):
    with pytest.raises(genomdb.ProgrammingError):
        db.sql("SELECT ?", parameters)


def test_a_data_frame_keeps_its_numbers(db):
    frame = db.sql("SELECT mapq, nullif(9007199254740993 * (mapq // 60), 0) AS big FROM reads").df()
    assert (frame["mapq"] - 1).min() == -1
    sums = db.sql("SELECT sum(mapq) AS n FROM reads").df()["n"]
    assert (sums - 2 * sums).max() < 0
    assert frame["big"].dropna().unique().tolist() == [9007199254740993]


def test_a_result_gives_all_rows_each_time_and_a_cursor_once(db):
    result = db.sql(MANY)
    assert repr(result).endswith("19\n(the first 20 rows)")
    assert [result.fetchone(), *result.fetchmany(2)] == [(0,), (1,), (2,)]
    assert len(result.df()) == len(list(result)) == 30000
    assert len(result.fetchall()) == 29997
    cursor = db.execute(MANY)
    assert cursor.fetchmany(1500)[-1] == (1499,)
    assert cursor.arrow()["n"].to_pylist() == list(range(1500, 30000))
    assert (cursor.fetchone(), cursor.fetchall()) == (None, [])


def test_unread_results_hold_no_query_up(local):
    results = [local.sql("SELECT a.pos FROM reads a, reads b") for _ in range(4 * os.cpu_count() + 2)]
    assert all(result.fetchone() for result in results[-2:])


def test_html_shows_text_as_text(db):
    html = db.sql("""SELECT '<b>&' AS "<i>", NULL""")._repr_html_()
    assert "&lt;b&gt;&amp;" in html and "&lt;i&gt;" in html and ">NULL<" in html


def test_a_write_happens_once(db):
    result = db.sql("CREATE TABLE once (a INT); INSERT INTO once VALUES (1), (2)")
    assert (repr(result), result.rowcount, result.fetchall(), result.fetchall()) == ("INSERT 2", 2, [], [])
    assert db.sql("SELECT count(*) FROM once").fetchone() == (2,)


def test_db_api(db):
    rows = [(number, None if number % 2 else f"s{number}", number / 2) for number in range(2500)]
    with db.cursor() as cursor:
        assert cursor.execute("CREATE TABLE api (n INT PRIMARY KEY, s TEXT, x DOUBLE)").description is None
        assert cursor.executemany("INSERT INTO api VALUES (?, ?, ?);", rows).rowcount == 2500
        assert cursor.executemany("DELETE FROM api WHERE n = $n", [{"n": 0}, {"n": 1}]).rowcount == 2
        assert cursor.execute("FROM api").fetchall() == rows[2:]
        assert [column[:2] for column in cursor.description[:2]] == [
            ("n", genomdb.NUMBER),
            ("s", genomdb.STRING),
        ]
        with pytest.raises(genomdb.IntegrityError):
            cursor.execute("INSERT INTO api (n) VALUES (7)")
    with pytest.raises(genomdb.InterfaceError):
        cursor.fetchall()
    with pytest.warns(UserWarning, match="SQLAlchemy"):
        assert pd.read_sql("SELECT max(n) AS n FROM api", db)["n"].tolist() == [2499]


@pytest.mark.parametrize(
    ("query", "kind", "words"),
    [
        ("SELECT 1 +", genomdb.ParseError, "line 1, column 11"),
        ("SELECT mapx FROM reads", genomdb.ProgrammingError, "did you mean `mapq`"),
        ("FROM nothing", genomdb.NotFoundError, "unknown table `nothing`"),
        ("SELECT 1 // (mapq - mapq) FROM reads", genomdb.DataError, "zero"),
    ],
)
def test_errors_have_types(db, query, kind, words):
    with pytest.raises(kind, match=words):
        db.sql(query).fetchall()


def test_a_setting_holds_for_later_statements(db):
    db.sql("SET query.timeout = '200ms'")
    with pytest.raises(genomdb.OperationalError) as raised:
        db.sql(ENDLESS)
    db.sql("RESET query.timeout")
    assert raised.value.code == "timeout"


def test_rows_that_fail_late_never_seem_to_end(db):
    query = "SELECT 1 // (value - 900000) FROM range(1000000)"
    cursor = db.execute(query)
    for read in (cursor.arrow, cursor.arrow, db.sql(query).batches().read_all):
        with pytest.raises(genomdb.DatabaseError):
            read()


def test_warnings_point_to_the_caller(db):
    with pytest.warns(genomdb.QueryWarning) as caught:
        db.sql("SELECT count(chrom) / count(*) FROM reads").fetchall()
    assert [(warning.message.code, warning.filename) for warning in caught] == [
        ("integer_division", __file__)
    ]


def test_an_insert_warns_of_a_lost_fraction(db):
    db.sql(
        "CREATE TABLE whole (n INT); INSERT INTO whole VALUES (2.0), (3); INSERT INTO whole SELECT round(1.5)"
    )
    for rows in ("VALUES (1), (1.9)", "SELECT avg(mapq) FROM reads"):
        with pytest.warns(genomdb.QueryWarning, match="`n` drops the fraction"):
            db.sql(f"INSERT INTO whole {rows}")
