"""Results convert to pandas and polars, and queries read them from there."""

import datetime
from decimal import Decimal

import pandas as pd
import polars as pl
import pytest
from conftest import DATA

import genomdb

LAG = "lag(chrom) OVER (ORDER BY chrom, pos)"
QUERIES = [
    "FROM reads LIMIT 50",
    "FROM reads LIMIT 0",
    f"FROM '{DATA}/calls.vcf'",
    f"FROM '{DATA}/genes.gff3'",
    "SELECT pos, sample, format FROM variants_calls LIMIT 6000",
    "SELECT chrom, pos // 1000, count(*) FROM reads GROUP BY ALL ORDER BY ALL",
    f"SELECT {LAG} AS a, [{LAG}] AS b, {{'c': {LAG}}} AS c FROM reads ORDER BY chrom, pos",
    "FROM (VALUES (1, 2)) a (x, x_1), (VALUES (3)) b (x), (VALUES (4)) c (x)",
]
VALUES = [
    "TIME '10:00:00.123456789'",
    "TIMESTAMP '2024-01-01 00:00:00' AT TIME ZONE '+05:30'",
    "[DATE '2024-01-01', NULL]",
    "1.5::DECIMAL(50, 2)",
    "MAP {'a': [{'b': 1.5::DECIMAL(50, 2)}, NULL]}",
    "[1, NULL, 9007199254740993]",
    "[{'a': -9007199254740993}, {'a': NULL}]",
    "MAP {'a': 9007199254740993, 'b': NULL}",
]
QUERIES += [f"SELECT CASE WHEN value <> 1 THEN {value} END AS a FROM range(3)" for value in VALUES]


@pytest.mark.parametrize("method", ["df", "pl"])
@pytest.mark.parametrize("query", QUERIES)
def test_a_result_is_queried_again(local, query, method):
    frame = getattr(local.sql(query), method)()  # noqa: F841
    assert local.sql("FROM frame").fetchall() == local.sql(query).fetchall()


def test_what_polars_lacks(db):
    frame = db.sql(f"""SELECT INTERVAL '1 month 2 days 3 hours' AS i, '{10**40}'::DECIMAL(50, 0) AS d,
        1::DECIMAL(50, 0) AS e, * FROM (VALUES (1, 2)) a (x, x_1), (VALUES (3)) b (x)""").pl()
    assert frame.rows() == [(datetime.timedelta(32, hours=3), str(10**40), Decimal(1), 1, 2, 3)]
    assert frame.columns[3:] == ["x", "x_1", "x_2"]


def test_pairs_of_one_type_stay_lists(local):
    genes = pd.DataFrame({"exons": [[(1, 5), (7, 9)]], "attributes": [[("ID", "a")]]})
    before = genes.copy()
    assert local.sql("SELECT exons[2][1], attributes['ID'] FROM genes").fetchall() == [(7, "a")]
    pd.testing.assert_frame_equal(genes, before)


def test_few_categories_combine_with_many_strings(local):
    few = pd.DataFrame({"c": pd.Categorical(["1", "2", None] * 200)})  # noqa: F841
    many = pd.DataFrame({"c": map(str, range(400))})  # noqa: F841
    assert local.sql("SELECT count(*) FROM few JOIN many USING (c)").fetchone() == (400,)
    local.sql("CREATE TABLE categories AS FROM few; INSERT INTO categories FROM many")
    assert local.sql("FROM categories UNION ALL FROM few").df().c.nunique() == 400


def test_an_order_of_categories_that_queries_ignore_gets_a_warning(local):
    levels = ["LOW", "MODERATE", "HIGH"]
    for frame in (
        pd.DataFrame({"impact": pd.Categorical(levels, levels, ordered=True)}),
        pl.DataFrame({"impact": levels}, {"impact": pl.Enum(levels)}),
    ):
        with pytest.warns(genomdb.QueryWarning, match="`impact` .* order"):
            local.sql("SELECT max(impact) FROM frame")
        with pytest.warns(genomdb.QueryWarning, match="`impact` .* order"):
            local.load(frame, f"impacts_{type(frame).__module__[:6]}")
    frame = pd.DataFrame({"impact": pd.Categorical(levels, ordered=True), "bin": pd.cut([1, 2, 3], 2)})
    assert local.sql("SELECT max(impact) FROM frame").fetchone() == (frame.impact.max(),)


hidden = pd.DataFrame({"a": [1]})


def test_a_local_variable_hides_a_global_frame(local):
    def ask(hidden):
        return [local.sql("FROM hidden").fetchall() for _ in range(1)]

    assert local.sql("FROM hidden").fetchall() == [(1,)]
    assert ask(hidden + 1) == [[(2,)]]
    with pytest.raises(genomdb.NotFoundError):
        ask(None)


def test_a_memoryview_is_bytes(local):
    assert local.sql("SELECT ?", [memoryview(b"\0a")]).fetchone() == (b"\0a",)


@pytest.mark.parametrize("method", ["df", "pl"])
def test_the_genotypes_of_a_frame(local, method):
    query = "SELECT genotypes['NA12878'].GT, allele_count(genotypes) FROM {} ORDER BY chrom, pos"
    local.register("frame", getattr(local.sql(f"FROM '{DATA}/calls.vcf'"), method)())
    expected = local.sql(query.format(f"'{DATA}/calls.vcf'")).fetchall()
    assert local.sql(query.format("frame")).fetchall() == expected
