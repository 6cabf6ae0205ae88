"""The dialect, with pandas and with SQLAlchemy's own queries, on a directory and on a server."""

import datetime
from decimal import Decimal

import pandas as pd
import pytest
import sqlalchemy as sa
from conftest import VCF, serve


@pytest.fixture(scope="module", params=["directory", "server"])
def engine(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("dialect") / "data"
    if request.param == "directory":
        yield sa.create_engine(f"genomdb:///{directory}")
        return
    with serve(directory) as url:
        yield sa.create_engine(url.replace("http", "genomdb"))


def test_a_frame_comes_back(engine):
    frame = pd.DataFrame(
        {
            "Sample ID": ["it's", "é?", None],
            "end": [2**53 + 1, -1, 0],
            "p": [0.1 + 0.2, 1e-300, None],
            "passed": [True, False, True],
            "at": pd.to_datetime(["2024-01-31 12:00:00.000001", "1969-07-20 00:00:00.0", None]),
            "zoned": pd.to_datetime(["2024-03-31 03:30:00+02:00"] * 3, utc=True),
        }
    )
    assert frame.to_sql("Sheet", engine) == 3
    pd.testing.assert_frame_equal(pd.read_sql_table("Sheet", engine).drop(columns="index"), frame)
    with pytest.raises(ValueError, match="exists"):
        frame.to_sql("Sheet", engine)
    frame.to_sql("Sheet", engine, if_exists="append", method="multi")
    assert pd.read_sql('SELECT count(*) AS n FROM "Sheet"', engine)["n"][0] == 6
    frame[["p"]].to_sql("Sheet", engine, if_exists="replace", index=False)
    assert list(pd.read_sql_table("Sheet", engine).columns) == ["p"]


def test_queries_and_transactions(engine):
    table = sa.Table(
        "runs",
        sa.MetaData(),
        sa.Column("Id", sa.Integer, primary_key=True),
        sa.Column("cost", sa.Numeric(10, 2), server_default="1.50"),
        sa.Column("day", sa.Date),
        sa.Column("raw", sa.LargeBinary),
    )
    table.create(engine)
    day = datetime.date(2024, 2, 29)
    with engine.begin() as connection:
        connection.execute(table.insert(), [{"Id": n, "day": day, "raw": b"\0"} for n in range(4)])
    with pytest.raises(sa.exc.IntegrityError), engine.begin() as connection:
        connection.execute(table.delete().where(table.c.Id == 1))
        connection.execute(table.insert().values(Id=0))
    with pytest.raises(sa.exc.IntegrityError, match="duplicate key"):
        pd.DataFrame({"Id": [9, 9]}).to_sql("runs", engine, index=False, if_exists="append")
    reflected = sa.Table("runs", sa.MetaData(), autoload_with=engine)
    assert reflected.primary_key.columns.keys() == ["Id"]
    with engine.connect() as connection:
        query = sa.select(reflected, reflected.c.Id / 2).where(reflected.c.Id.not_in([])).order_by("Id")
        assert connection.execute(query.offset(1)).first() == (1, Decimal("1.50"), day, b"\0", 0.5)
    assert "runs" in sa.inspect(engine).get_table_names()


def test_variants_are_reflected(tmp_path):
    engine = sa.create_engine(f"genomdb:///{tmp_path}/data")
    with engine.begin() as connection:
        connection.exec_driver_sql(f"COPY variants FROM '{VCF}'")
    assert len(pd.read_sql_table("variants", engine, columns=["chrom", "pos", "alt"])) == 643
    with pytest.raises(sa.exc.OperationalError, match="read-only"):
        pd.DataFrame({"a": [1]}).to_sql("t", sa.create_engine(f"genomdb:///{tmp_path}/data?read_only=true"))
