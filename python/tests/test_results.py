"""Results that are shown or queried again, read-only connections, and frames of polars-bio."""

import pandas as pd
import polars as pl
import polars_config_meta  # noqa: F401
import pytest
from conftest import BAM

import genomdb


def test_a_result_streams_into_a_query(db):
    # Collected, these rows would take 8 TB.
    many = db.sql("SELECT value, value FROM range(1000000000000)")
    odd = db.sql("SELECT value FROM range(1000000000000) WHERE value % 2 = 1 -- a comment")
    tens = db.sql("WITH n AS (SELECT 10 AS ten) SELECT value * ten AS x FROM odd, n")
    assert len(db.sql("FROM tens LIMIT 2").fetchall()) == 2
    assert db.sql("SELECT count(*) FROM (FROM many LIMIT 3)").fetchall() == [(3,)]
    del many, odd, tens


def test_a_result_keeps_its_rows_and_their_order(tmp_path):
    with genomdb.connect(tmp_path / "data") as db:
        db.sql("CREATE TABLE t AS SELECT value AS n FROM range(5)")
        best, earlier = db.sql("FROM t ORDER BY n DESC"), db.sql("FROM t")
        assert db.sql("FROM best WHERE n < 4 LIMIT 2").fetchall() == [(3,), (2,)]
        with pytest.raises(genomdb.ProgrammingError, match="line 1, column 8"):
            db.sql("SELECT m FROM best")
        twice = db.sql("SELECT a.n, b.n FROM t a JOIN t b ON a.n = b.n + 4")
        assert db.sql("SELECT n, n_1 FROM twice").fetchall() == [(4, 0)]
        db.sql("CREATE TABLE keyed (k INT PRIMARY KEY, v INT)")
        db.executemany("INSERT OR REPLACE INTO keyed VALUES (?, ?)", [(1, 1), (1, 2)])
        assert db.sql("FROM keyed JOIN twice ON true").fetchall() == [(1, 2, 4, 0)]
        db.sql("DELETE FROM t")
        assert db.sql("SELECT count(*) FROM earlier").fetchall() == [(5,)]
        del best, earlier, twice


def test_show(db, capsys):
    db.sql("SELECT round(avg(mapq), 1), repeat('a ', 28) || '28851260' AS text FROM reads").show()
    db.sql("FROM range(30)").show(max_rows=25)
    lines = capsys.readouterr().out.splitlines()
    assert lines[0].split() == ["round(avg(reads.mapq),1)", "text"]
    assert lines[2].endswith("a …")
    assert lines[-2:] == ["   24", "(the first 25 rows)"]


def test_a_read_only_connection(tmp_path):
    with genomdb.connect(tmp_path / "data") as db:
        db.sql("CREATE TABLE t AS SELECT 1 AS n")
    with genomdb.connect(tmp_path / "data", read_only=True) as db:
        changes = [
            lambda: db.sql("SELECT 1; DELETE FROM t"),
            lambda: db.sql(f"COPY reads FROM '{BAM}'"),
            lambda: db.executemany("INSERT INTO t VALUES (?)", [[2]]),
            lambda: db.sql("VACUUM"),
            lambda: db.load(BAM),
            lambda: db.kv.put("a", "b"),
            lambda: db.kv.pop("a"),
        ]
        for change in changes:
            with pytest.raises(genomdb.OperationalError, match="read-only"):
                change()
        db.sql("SET query.timeout = '1h'; SET VARIABLE a = 1; CREATE TEMP TABLE own AS FROM t")
        assert db.export("own", tmp_path / "t.csv") == 1
        assert db.kv.get("a") is None


@pytest.mark.parametrize("kind", [pd.DataFrame, pl.DataFrame, pl.LazyFrame])
def test_a_one_based_frame_warns(local, kind):
    def marked(is_zero_based):
        frame = kind({"chrom": ["20"], "start": [1], "end": [2]})
        if kind is pd.DataFrame:
            frame.attrs["coordinate_system_zero_based"] = is_zero_based
        else:
            frame.config_meta.set(coordinate_system_zero_based=is_zero_based)
        return frame

    local.register("marked", marked(True))
    local.unregister("marked")
    with pytest.warns(genomdb.QueryWarning, match="1-based"):
        local.register("marked", marked(False))
    local.unregister("marked")
