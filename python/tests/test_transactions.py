"""Transactions over loads, data frames and statements."""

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
