"""Data frames and Python functions in queries."""

import itertools

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.compute as pc
import pytest
from conftest import BAM, run

import genomdb
from genomdb._parameters import bind_many

KINDS = {
    "pandas": lambda frame: frame,
    "categorical": lambda frame: frame.astype({"chrom": "category", "start": "int32", "end": "int32"}),
    "polars": pl.from_pandas,
    "lazy": lambda frame: pl.from_pandas(frame).lazy().cast({"chrom": pl.Categorical, "start": pl.UInt32}),
    "arrow": pa.table,
}


def intervals(seed, count):
    random = np.random.default_rng(seed)
    start = random.integers(0, 4000, count) + random.choice([5012000, 6028000], count)
    return pd.DataFrame(
        {
            "chrom": random.choice(["11", "20"], count),
            "start": start,
            "end": start + random.integers(1, 90, count),
        }
    )


@pytest.mark.parametrize("kind", KINDS)
def test_overlaps_are_those_of_bedtools(local, tmp_path, kind):
    for seed, name in enumerate("ab"):
        intervals(seed, 300).to_csv(tmp_path / name, sep="\t", header=False, index=False)
    First, second = (KINDS[kind](intervals(seed, 300)) for seed in range(2))  # noqa: RUF059
    for table, file in (("second", tmp_path / "b"), ("(FROM reads WHERE NOT is_unmapped(flag))", BAM)):
        lines = run("bedtools", "intersect", "-wa", "-a", tmp_path / "a", "-b", file).splitlines()
        rows = local.sql(f"SELECT a.* FROM First a JOIN {table} b ON a.interval INTERSECTS b.interval")
        assert sorted("\t".join(map(str, row)) for row in rows) == sorted(lines) != []
    merged = local.sql('SELECT chrom, start, "end" FROM merge(second) ORDER BY 1, 2')
    expected = run("sh", "-c", f"sort -k1,1 -k2,2n {tmp_path}/b | bedtools merge")
    assert ["\t".join(map(str, row)) for row in merged] == expected.splitlines()
    assert local.export("second", tmp_path / "out.bed") == 300
    assert (tmp_path / "out.bed").read_text() == (tmp_path / "b").read_text()


def test_rows_keep_their_order_and_their_buffers(local):
    numbers = pa.table({"n": np.arange(500_000)})
    assert local.sql("FROM numbers WHERE n % 3 = 0").arrow()["n"].to_pylist() == list(range(0, 500_000, 3))
    # The scan copies only the slices of large batches, so a small one shows that the result adds no copy.
    numbers = pa.table({"n": np.arange(50_000)})
    ours, theirs = (
        table["n"].chunk(0).buffers()[1] for table in (local.sql("FROM numbers").arrow(), numbers)
    )
    assert ours.address == theirs.address


def test_names(local):
    reads = sheet = pd.DataFrame({"sample": ["a", "b", "c"], "x": [1.5, np.nan, 3]}).set_index("sample")
    filtered = sheet.reset_index().iloc[[0, 2, 1]]
    assert local.sql("SELECT count(*) FROM reads").fetchone() != (len(reads),)
    assert local.sql("FROM sheet").fetchall() == [("a", 1.5), ("b", None), ("c", 3)]
    assert [local.sql("FROM filtered").columns for _ in range(1)] == [list(filtered.columns)]
    assert [row[0] for row in local.sql("DESCRIBE sheet")] == ["sample", "x"]
    local.register("My sheet", sheet)
    local.sql('CREATE TEMP VIEW large AS FROM "My sheet" WHERE x > 2')
    assert local.sql("FROM large JOIN filtered USING (sample, x)").fetchall() == [("c", 3)]
    local.unregister("My sheet")
    with pytest.raises(genomdb.NotFoundError):
        local.sql("FROM large")
    with pytest.raises(genomdb.ProgrammingError, match="already"):
        local.register("reads", sheet)
    stream = local.sql("FROM sheet").batches()  # noqa: F841
    with pytest.raises(genomdb.ProgrammingError, match="only once"):
        local.sql("FROM stream")


def test_a_frame_is_stored_but_not_changed(local):
    stored = pl.DataFrame({"a": [1, 2], "b": ["x", None]})
    for statement in ("UPDATE stored SET a = 0", "DELETE FROM stored", "INSERT INTO stored FROM stored"):
        with pytest.raises(genomdb.ProgrammingError, match="only read"):
            local.sql(statement)
    local.sql("CREATE TABLE stored AS FROM stored; INSERT INTO stored VALUES (3, 'y')")
    assert local.sql("FROM stored").fetchall() == [*stored.rows(), (3, "y")]


def test_a_query_of_a_frame_is_exported_but_is_no_stored_view(local, tmp_path):
    numbered = pd.DataFrame({"chrom": [20, np.nan], "start": [6028000, 1], "end": [6030000, 2]})  # noqa: F841
    local.export("SELECT count FROM coverage(numbered, reads) WHERE chrom = 20", tmp_path / "x.csv")
    assert (tmp_path / "x.csv").read_text() == "count\n106\n"
    with pytest.raises(genomdb.ProgrammingError, match="TEMP VIEW"):
        local.sql("CREATE VIEW of_frame AS FROM numbered")


def test_frames_need_no_data_directory(tmp_path):
    one = pd.DataFrame({"a": [1]})
    assert genomdb.connect(tmp_path / "none").sql("FROM one").df().equals(one)
    assert not (tmp_path / "none").exists()


def test_a_server_names_the_alternatives(remote):
    one = pd.DataFrame({"a": [1]})  # noqa: F841
    with pytest.raises(genomdb.NotSupportedError, match="load"):
        remote.sql("FROM one")
    with pytest.raises(genomdb.NotSupportedError, match="CREATE MACRO"):
        remote.create_function("f", abs, int)


def test_functions_combine_with_the_language(local):
    local.create_function("Shifted", lambda pos, by: pc.add(pos, by), int)
    local.create_function("marked", lambda chrom: [name and f"<{name}>" for name in chrom.to_pylist()], str)
    local.sql("CREATE TEMP VIEW places AS SELECT marked(chrom) AS name, shifted(pos, 2) AS pos FROM reads")
    ours = local.sql("SELECT name, max(pos) FROM places WHERE shifted(pos, 1) % 2 = 0 GROUP BY 1 ORDER BY 1")
    expected = "SELECT '<' || chrom || '>', max(pos + 2) FROM reads WHERE pos % 2 = 1 GROUP BY 1 ORDER BY 1"
    assert ours.fetchall() == local.sql(expected).fetchall() != []


def test_arithmetic_in_a_function_does_not_wrap_around(local):
    local.create_function("squared", lambda values: np.asarray(values) ** 2, int)
    assert local.sql("SELECT sum(squared(mapq)) FROM reads").fetchone() == (10484760,)


def test_a_function_may_run_a_query(local):
    local.create_function(
        "plus_one", lambda n: [local.sql("SELECT ? + 1", [x]).fetchone()[0] for x in n], int
    )
    assert local.sql("SELECT sum(plus_one(value)) FROM range(4)").fetchone() == (10,)


def test_wrong_functions(local):
    for function, words in (
        (lambda n: n[1:], "2 values for 3 rows"),
        (lambda n: np.divide(n, 2), "truncated"),
    ):
        local.create_function("wrong", function, int)
        with pytest.raises(genomdb.DataError, match=words):
            local.sql("SELECT wrong(value) FROM range(3)")
    local.create_function("wrong", lambda n: {}["key"], int)
    with pytest.raises(genomdb.DataError, match="`wrong` failed") as raised:
        local.sql("SELECT wrong(mapq) FROM reads")
    assert isinstance(raised.value.__cause__, KeyError)
    with pytest.raises(genomdb.ProgrammingError, match="built-in"):
        local.create_function("abs", abs, int)


@pytest.mark.parametrize("chunk", [1_000_000, 50_000])
def test_a_large_frame_keeps_its_order_and_is_sorted_within_the_memory_limit(chunk):
    keys = np.random.default_rng(1).permutation(1_000_000)
    table = pa.table({"k": keys, **{f"v{n}": np.where(keys % 7, keys + n, np.nan) for n in range(4)}})
    with genomdb.connect() as db:
        db.register("large", pa.Table.from_batches(table.to_batches(chunk)))
        db.sql("SET query.max_memory = '64MiB'")
        assert np.array_equal(db.sql("SELECT k FROM large WHERE k % 2 = 0").df().k, keys[keys % 2 == 0])
        assert db.sql("FROM large ORDER BY k").df().equals(table.sort_by("k").to_pandas())


def test_a_frame_replaces_the_earlier_one(db):
    for depth in [2, 2, 20]:
        db.load(pd.DataFrame({"sample": ["a"], "depth": [depth]}), "corrected", replace=True)
    db.load(pd.DataFrame({"sample": ["b"], "depth": [7]}), "corrected")
    with pytest.raises(genomdb.ProgrammingError, match="name="):
        db.load(pd.DataFrame({"sample": ["b"], "depth": [8]}), "corrected", replace=True)
    assert db.sql("FROM corrected ORDER BY 1").fetchall() == [("a", 20), ("b", 7)]
    db.sql("DROP TABLE corrected")


def test_the_labels_of_rows_arrive_or_get_a_warning(local):
    counts = pd.DataFrame({"liver": [5, 0]}, index=["G1", "G2"])
    local.load(counts, "labelled")
    local.load(counts["liver"].iloc[:1], "labelled")
    assert local.sql("FROM labelled ORDER BY 1").fetchall() == [("G1", 5), ("G1", 5), ("G2", 0)]
    with pytest.warns(Warning, match="index"):
        assert local.sql("FROM counts").fetchall() == [(5,), (0,)]
    local.sql("DROP TABLE labelled")


@pytest.mark.parametrize(
    "values",
    [
        [1, "a"],
        ["a", b"b"],
        [pd.Timestamp(0).date(), pd.Timestamp(10**12)],
        [2**70, 1],
        [1j, 2j],
        [1.5, True],
    ],
)
def test_a_column_that_cannot_arrive_is_named(local, values):
    with pytest.raises(genomdb.DataError, match="`odd`"):
        local.load(pd.DataFrame({"odd": pd.Series(values, dtype=object)}), "never")


def test_gaps_are_null(local):
    gapped = pd.DataFrame({"name": ["a", None], "sparse": pd.arrays.SparseArray([0, 3]), "x": [np.nan, 1.5]})
    assert local.sql("SELECT name, sparse FROM gapped").fetchall() == [("a", 0), (None, 3)]
    assert local.sql("SELECT ?", [gapped["name"]]).fetchall() == [(["a", None],)]
    local.sql("CREATE TEMP TABLE gaps (name TEXT, sparse INT, x DOUBLE)")
    local.executemany("INSERT INTO gaps VALUES (?, ?, ?)", gapped.itertuples(index=False))
    assert local.sql("SELECT name, isnan(x) FROM gaps ORDER BY sparse").fetchall() == [
        ("a", True),
        (None, False),
    ]
    local.sql("DROP TABLE gaps")


def test_rows_of_parameters_are_not_gathered():
    rows = itertools.chain([(np.nan, np.nan)], itertools.repeat(("a", 1.5), 3), iter(pytest.fail, None))
    first, second = itertools.islice(bind_many("SELECT ?, ?", rows), 2)
    assert "NULL" in first and "'nan'" in first and "'a'" in second
