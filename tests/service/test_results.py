"""Parameters and results through each interface, also behind nginx."""

import base64
import json
import socket
import subprocess
from io import BytesIO, StringIO
from urllib.parse import quote

import flightsql
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
import requests
from adbc_driver_flightsql import dbapi
from node import BAM, PATIENCE_S, fetch, gql, run, until

LATE = "SELECT i, 1 // (300000 - i) AS x FROM range(400000) t(i)"
NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http {
    access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    server {
        listen 127.0.0.1:%d;
        location /genomdb/ {
            proxy_pass %s/;
            proxy_set_header X-Forwarded-Host $http_host;
            proxy_set_header X-Forwarded-Prefix /genomdb;
        }
    }
}"""


@pytest.fixture(scope="module")
def node(start):
    node = start()
    node.load(BAM.read_bytes())
    node.sql(
        "CREATE TABLE qc AS FROM (VALUES ('1.10', 10), ('1.1', 40), ('1e3', NULL), ('', 60)) v (name, depth)"
    )
    return node


@pytest.fixture
def proxy(node, tmp_path):
    run("nginx", "-v")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    (tmp_path / "nginx.conf").write_text(NGINX % (port, node.url))
    with subprocess.Popen(["nginx", "-p", tmp_path, "-e", "stderr", "-c", "nginx.conf"]) as nginx:
        try:
            until((tmp_path / "nginx.pid").exists)
            yield f"http://127.0.0.1:{port}/genomdb"
        finally:
            nginx.kill()


@pytest.mark.parametrize(
    ("query", "value", "result"),
    [
        ("SELECT sum(CASE WHEN depth > 30 THEN $1 ELSE 0 END) FROM qc", 0.5, 1.0),
        ("SELECT min(coalesce(depth, $1)) + min(greatest(depth - 10, $1)) FROM qc", 0.5, 1.0),
        ("SELECT count(*) FROM qc WHERE depth >= $1", 10.5, 2),
        ("SELECT ($1)::TEXT", 2**64 - 1, str(2**64 - 1)),
        ("SELECT $1 = 18446744073709551614", 2**64 - 1, False),
        ("SELECT depth FROM qc WHERE name = $1", "1.10", 10),
        ("SELECT count(*) FROM range($1)", 3, 3),
    ],
)
def test_a_parameter_means_its_literal(node, query, value, result):
    assert node.sql(query, params=[value]) == [(result,)]
    for flags in node.flags(), ["--data", node.data]:
        rows = gql(*flags, "-F", "ndjson", f"--param=1={json.dumps(value)}", "-c", query)[1]
        assert list(json.loads(rows).values()) == [result]
    with node.adbc() as connection:
        values = pa.record_batch({"1": pa.array([value], pa.uint64() if value == 2**64 - 1 else None)})
        assert fetch(connection, query, values) == [(result,)]


@pytest.mark.parametrize("text", ["1.10", "1e3", "007", "-0", "123456789012345678901234567890"])
def test_text_that_looks_like_a_number(node, text):
    script = """CREATE TEMP TABLE t (a TEXT, b TEXT); INSERT INTO t VALUES ($x, ''); UPDATE t SET b = $x WHERE a = $x;
        CREATE TEMP TABLE u AS FROM t WHERE b IN ($x, 'other'); FROM u"""
    for flags in node.flags(), ["--data", node.data]:
        assert gql(*flags, f"--param=x={text}", "-qc", script) == (0, f"a\tb\n{text}\t{text}\n", "")


def test_executemany_is_one_change(node):
    node.sql("CREATE TABLE many AS SELECT n, 'a' AS name FROM range(5) r(n)")
    with node.adbc() as connection, connection.cursor() as cursor:
        cursor.executemany("UPDATE many SET name = name || ? WHERE n <= ?", [("x", 1), ("y", 0)])
        assert cursor.rowcount == 3
        cursor.executemany("DELETE FROM many WHERE n = ?", [(3,), (4,)])
        with pytest.raises(dbapi.Error, match="by zero"):
            cursor.executemany("UPDATE many SET n = 9 // ?", [(1,), (0,)])
    assert node.sql("FROM many ORDER BY n") == [(0, "axy"), (1, "ax"), (2, "a")]


def test_a_client_that_keeps_its_first_handle(node):
    host, port = node.host.split(":")
    connection = flightsql.connect(
        flightsql.FlightSQLClient(host, int(port), insecure=True, token=node.tokens["admin"])
    )
    assert fetch(connection, "SELECT depth FROM qc WHERE name = ? AND depth > ?", ("1.10", 9.5)) == [(10,)]


def test_appends_take_each_spelling_of_a_type(node):
    node.sql("CREATE TABLE texts (name TEXT, parts TEXT[])")
    values = {"name": ["a"], "parts": [["b"]]}
    types = pa.large_string(), pa.string_view(), pa.dictionary(pa.int8(), pa.string())
    frames = [pa.table(values, pa.schema({"name": own, "parts": pa.large_list(own)})) for own in types]
    frames += [pl.DataFrame(values).to_arrow(), pa.table(pd.DataFrame(values))]
    frames += map(
        pa.RecordBatch.from_pandas,
        [
            pd.DataFrame(values)[:0],
            pd.DataFrame(columns=list(values)),
            pd.DataFrame({"name": [], "parts": []}),
        ],
    )
    with node.adbc() as connection, connection.cursor() as cursor:
        assert [cursor.adbc_ingest("texts", frame, mode="append") for frame in frames] == [1] * 5 + [0] * 3
        with pytest.raises(dbapi.Error, match="give it an empty RecordBatch"):
            cursor.adbc_ingest("texts", frames[0][:0], mode="replace")
    for number, frame in enumerate(frames):
        with pa.ipc.new_stream(file := BytesIO(), frame.schema) as writer:
            writer.write(frame)
        node.load(file.getvalue(), table="texts", name=f"{number}.arrow", force="true")
    assert node.sql("FROM texts") == [("a", ["b"])] * 10


def test_arrow_converts_to_pandas(node):
    for columns in "chrom, pos", "lag(chrom) OVER (ORDER BY pos)", "chrom, qname, flag, count(*)":
        query = f"SELECT {columns} FROM reads" + " GROUP BY ALL ORDER BY 2" * ("count" in columns)
        assert len(pa.ipc.open_stream(node.post(query, format="arrow").content).read_pandas()) == 3278


def test_one_column_keeps_its_empty_cells(node, tmp_path):
    for query in "SELECT depth FROM qc", "SELECT name FROM qc":
        for format in "csv", "csv-quoted", "spreadsheet":
            assert len(pd.read_csv(StringIO(node.post(query, format=format).text))) == 4
        assert "empty line" in gql(*node.flags(), "-o", tmp_path / "qc.tsv", "-c", query)[2]
    node.load(node.post("SELECT depth FROM qc", format="csv").content, table="again", name="qc.csv")
    assert node.sql("FROM again") == node.sql("SELECT depth FROM qc")


def test_infinity_in_json_is_reported(node, tmp_path):
    query = "SELECT [-log10(n - i)] AS score FROM range({0} + 1) r(i), (SELECT {0} AS n)"
    assert "infinity" in node.post(query.format(1)).headers["x-genomdb-warnings"]
    assert [own["code"] for own in node.post(query.format(50000)).json()["warnings"]] == ["not_written"]
    for flags in node.flags(), ["--data", node.data]:
        for script in query.format(1), f"COPY ({query.format(1)}) TO '{tmp_path}/a.json'":
            for level, outcome in ("on", (0, True)), ("off", (0, False)), ("error", (1, True)):
                code, _, error = gql(*flags, "-F", "json", "-c", f"SET query.warnings = '{level}'; {script}")
                assert (code, "infinity" in error) == outcome


def test_behind_a_proxy_with_a_prefix(node, proxy, tmp_path):
    flags, headers = ["--host", proxy, "--token", node.tokens["admin"]], node.authorization()
    script = f"\\put k v\n\\get k\nBEGIN; \\copy copy from {BAM}\nSELECT count(*) AS n FROM copy; ROLLBACK"
    assert gql(*flags, "-qc", script) == (0, "v\nn\n3278\n", "")
    for own in flags, node.flags():
        code, _, error = gql(*own, "-c", LATE)
        assert code == 1 and "by zero" in error
    blocks = requests.get(f"{proxy}/htsget/reads/reads?referenceName=20", headers=headers).json()["htsget"][
        "urls"
    ]
    with (tmp_path / "20.bam").open("wb") as file:
        for url in (block["url"] for block in blocks):
            assert url.startswith((proxy, "data:"))
            file.write(
                requests.get(url, headers=headers).content
                if url.startswith(proxy)
                else base64.b64decode(url.split(",")[1])
            )
    assert run("samtools", "view", "-c", tmp_path / "20.bam") == "829\n"
    headers |= {"origin": proxy.removesuffix("/genomdb"), "prefer": "respond-async"}
    assert (
        requests.post(f"{proxy}/v1/query", "SELECT 1", headers=headers)
        .headers["location"]
        .startswith("/genomdb/v1/")
    )


def test_a_server_that_dies_behind_a_proxy(node, proxy, tmp_path):
    rows = tmp_path / "rows.csv"
    curl = [
        "curl",
        "-so",
        rows,
        "--oauth2-bearer",
        node.tokens["admin"],
        f"{proxy}/v1/query?format=csv",
        "-d",
    ]
    run(*curl, "FROM range(1000000)")
    assert rows.read_text().count("\n") == 1000001
    rows.unlink()
    with subprocess.Popen(
        [*curl, "SELECT i FROM range(1000000000000) t(i) WHERE i % 999999999999 < 200000"]
    ) as client:
        until(rows.exists)
        node.kill()
        assert client.wait(PATIENCE_S) != 0
    node.start()


def test_a_server_that_dies_before_the_first_bytes_of_rows(node):
    query = quote("SELECT i FROM range(1000000000000) t(i) WHERE i % 999999999999 < 100000")
    request = f"GET /v1/query?format=parquet&q={query} HTTP/1.0\r\nAuthorization: Bearer {node.tokens['admin']}\r\n\r\n"
    with (
        socket.create_connection(node.host.split(":"), PATIENCE_S) as client,
        client.makefile("rb") as response,
    ):
        client.sendall(request.encode())
        assert response.readline() == b"HTTP/1.0 200 OK\r\n"
        node.kill()
        with pytest.raises(ConnectionResetError):
            response.read()
    node.start()
