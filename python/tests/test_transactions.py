"""Transactions over loads, data frames and statements."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pandas as pd
import pytest
from conftest import VCF

import genomdb


def test_a_rollback_takes_back_loads(db):
    db.sql("BEGIN")
    records = db.load(VCF, "draft").records
    db.load(pd.DataFrame({"n": [1, 2]}), "twice")
    assert db.sql("SELECT count(*) FROM draft, twice").fetchall() == [(2 * records,)]
    db.rollback()
    with pytest.raises(genomdb.NotFoundError):
        db.sql("FROM draft")


def test_a_conflict_can_be_retried(tmp_path):
    frame = pd.DataFrame({"n": [5]})  # noqa: F841
    script = "BEGIN; UPDATE t SET n = n + 1; INSERT INTO t FROM frame"
    with genomdb.connect(tmp_path / "data") as one, genomdb.connect(tmp_path / "data") as other:
        one.sql(f"CREATE TABLE t AS SELECT 0 AS n; {script}")
        other.sql("UPDATE t SET n = n + 10")
        with pytest.raises(genomdb.ConflictError):
            one.commit()
        one.sql(script)
        one.commit()
        assert other.sql("FROM t ORDER BY n").fetchall() == [(5,), (11,)]


def test_a_change_that_fails_in_the_client_aborts(db):
    for change in lambda: db.load("absent.vcf"), lambda: db.executemany("UPDATE half SET n = ?", [(2,), ()]):
        db.sql("BEGIN; CREATE TABLE half AS SELECT 1 AS n")
        with pytest.raises(genomdb.ProgrammingError):
            change()
        with pytest.raises(genomdb.Error, match="rolled back"):
            db.commit()


@pytest.mark.parametrize(
    ("other", "expected"),
    [
        ("INSERT INTO t VALUES (3)", [1, 2, 3]),
        ("DROP TABLE t; CREATE TABLE t AS SELECT 3::BIGINT AS id", [3]),
    ],
)
def test_a_single_statement_loses_no_change_that_came_while_it_ran(tmp_path, other, expected):
    """TXN-4."""
    reading, changed = threading.Event(), threading.Event()

    def slow(ids):
        reading.set()
        assert changed.wait(60)
        return ids

    with genomdb.connect(tmp_path / "data") as tidy, genomdb.connect(tmp_path / "data") as job:
        tidy.sql("CREATE TABLE t (id BIGINT); INSERT INTO t VALUES (1), (1), (2)")
        tidy.create_function("slow", slow, int, volatile=True)
        with ThreadPoolExecutor() as pool:
            rewrite = pool.submit(
                tidy.sql, "CREATE OR REPLACE TABLE t AS SELECT DISTINCT slow(id) AS id FROM t"
            )
            assert reading.wait(60)
            job.sql(other)
            changed.set()
            rewrite.result()
        assert [id for (id,) in job.sql("FROM t ORDER BY id").fetchall()] == expected


def test_a_commit_brings_back_nobody_who_was_erased_meanwhile(tmp_path):
    with genomdb.connect(tmp_path / "data") as job, genomdb.connect(tmp_path / "data") as admin:
        admin.load(VCF, "calls")
        samples = "SELECT DISTINCT sample FROM {}_calls ORDER BY 1"
        (gone,), *others = admin.sql(samples.format("calls")).fetchall()
        job.sql("BEGIN; CREATE TABLE release AS FROM calls")
        admin.sql(f"ERASE SAMPLE '{gone}'").fetchall()
        with pytest.warns(genomdb.Warning) as caught:
            job.commit()
        assert "erased samples were removed from `release`" in str(caught[0].message)
        assert admin.sql(samples.format("release")).fetchall() == others
