"""Users with several tokens and groups, the end of access, and production."""

import os
import re
import stat
import subprocess

import pyarrow as pa
import pytest
import requests
from node import GENOMDB, PATIENCE_S, run, until
from pyarrow import flight

ENDLESS = "SELECT sum(value % 7) FROM range(1000000000000), study.notes"
ASYNC = {"prefer": "respond-async, wait=0"}


@pytest.fixture(scope="module")
def nodes(start):
    """The first gets the statements of the admin, and the second those of users."""
    first = start()
    first.sql("CREATE DATASET study; CREATE TABLE study.notes AS SELECT 1::BIGINT AS n")
    return first, start(join=first)


@pytest.fixture
def user(nodes):
    admin = nodes[0]
    admin.sql("DROP USER IF EXISTS ana; DROP GROUP IF EXISTS lab; CREATE USER ana; CREATE GROUP lab")
    admin.sql(
        "ALTER GROUP lab ADD USER ana; GRANT ALL ON DATASET study TO GROUP lab; GRANT ALL ON KEYS 'a' TO GROUP lab"
    )
    for name in ("laptop", "pipeline"):
        made = admin.call("POST /v1/tokens", json={"name": name, "role": "writer", "user": "ana"})
        admin.tokens[name] = made.json()["token"]
    until(lambda: nodes[1].call("GET /v1/kv?prefix=a", "laptop").ok)
    return "laptop"


def stored_result(node, user):
    id = node.post("FROM study.notes", user, headers=ASYNC).json()["id"]
    route = f"GET /v1/queries/{id}/result"
    until(lambda: node.call(route, user).ok)
    return route


def until_refused(node, route, user):
    """Reads no body: the revocation may cut one short."""
    until(lambda: node.call(route, user, stream=True).status_code == 401)


def test_a_user_outlives_a_token_and_nothing_passes_to_a_later_user(nodes, user):
    admin, node = nodes
    result = stored_result(node, user)
    admin.call("DELETE /v1/tokens/laptop").raise_for_status()
    until_refused(node, result, user)
    assert node.call("GET /v1/user", "pipeline").json()["name"] == "ana"
    assert node.call(result, "pipeline").ok

    admin.sql("DROP USER ana; CREATE USER ana")
    admin.token("ana", "writer")
    until_refused(node, result, "pipeline")
    assert "unknown" in node.error("FROM study.notes", "ana")
    admin.sql("GRANT SELECT ON DATASET study TO ana")
    assert node.call(result, "ana").status_code == 404
    assert [row[1] for row in admin.sql("SHOW GROUPS")] == [None]


@pytest.mark.parametrize("end", ["token", "DROP USER ana", "ALTER GROUP lab DROP USER ana", "DROP GROUP lab"])
def test_a_revocation_on_another_node_ends_all_that_is_under_way(nodes, user, end):
    admin, node = nodes
    result, query = stored_result(node, user), node.post(ENDLESS, user, headers=ASYNC).json()["id"]
    watch = node.call("GET /v1/kv/watch?prefix=a", user, stream=True).iter_lines()
    assert b"position" in next(watch)
    client, options = node.flight(user)
    batch, table = pa.record_batch({"cycle": [1]}), f"stream{len(admin.sql('SHOW TABLES'))}"
    writer, acknowledgements = client.do_put(
        flight.FlightDescriptor.for_path("study", table), batch.schema, options
    )
    writer.write(batch)
    assert acknowledgements.read() == b"1"

    if end == "token":
        admin.call("DELETE /v1/tokens/laptop").raise_for_status()
    else:
        admin.sql(end)
    until(lambda: node.call(f"GET /v1/queries/{query}").json()["state"] == "ended")
    assert not node.call(result, user).ok
    admin.call("PUT /v1/kv/a", data="after").raise_for_status()
    try:
        assert not any(b"after" in line for line in watch)
    except requests.exceptions.ChunkedEncodingError:
        pass
    with pytest.raises((pa.ArrowException, flight.FlightError)), writer:
        writer.write(batch)
    assert admin.sql(f"SELECT count(*) FROM study.{table}") == [(1,)]


def test_a_grant_expires(nodes, user):
    admin, node = nodes
    admin.sql("DROP GROUP lab; GRANT SELECT ON study.notes TO ana FOR '1d'")
    assert node.sql("FROM study.notes", user) == [(1,)]
    result = stored_result(node, user)
    admin.sql("GRANT SELECT ON study.notes TO ana FOR '1s'")
    until(lambda: not node.post("FROM study.notes", user).ok and not node.call(result, user).ok)
    assert "future" in admin.error("GRANT SELECT ON study.notes TO ana UNTIL '2001-01-01'")


def test_production_needs_all_protection_and_denies_by_default(tmp_path):
    data, key, certs = tmp_path / "new/data", tmp_path / "key", tmp_path / "genomdb-certs/node"
    key.write_text("ab" * 32)
    run(GENOMDB, "cluster", "certs", "node", cwd=tmp_path)
    serve = [GENOMDB, "serve", "--data", data, "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"]
    tls, encryption = ["--cluster-tls", certs], ["--encryption-key-file", key]
    for flags, missing in [
        (tls, "--encryption-key-file"),
        (encryption, "--cluster-tls"),
        ([*tls, *encryption, "--auth", "off"], "--auth on"),
    ]:
        assert f"--production needs {missing}" in run(*serve, "--production", *flags, check=False)

    environment = os.environ | {"XDG_STATE_HOME": os.devnull}
    with subprocess.Popen(
        [*serve, "--production", *tls, *encryption], stdout=subprocess.PIPE, text=True, env=environment
    ) as server:
        try:
            address = server.stdout.readline().split("listens at ")[1].split()[0]
            url = re.search(r"http://[\d.:]+", server.stdout.readline())[0]
            create = [GENOMDB, "token", "create", "--connect", address]
            tokens = {role: run(*create, role, "--role", role, *tls).strip() for role in ("admin", "writer")}

            def status(role, method, path, body=None):
                headers = {"authorization": f"Bearer {tokens[role]}"}
                return requests.request(
                    method, url + path, data=body, headers=headers, timeout=PATIENCE_S
                ).status_code

            assert status("admin", "POST", "/v1/query", "CREATE TABLE t AS SELECT 1") == 200
            for query in ("FROM t", "CREATE TABLE u AS SELECT 1"):
                assert status("writer", "POST", "/v1/query", query) in (400, 403, 404)
            assert (status("writer", "GET", "/v1/kv"), status("writer", "GET", "/metrics")) == (403, 200)
            modes = {
                stat.S_IMODE(path.lstat().st_mode) & 0o077 for path in [data.parent, *data.parent.rglob("*")]
            }
            assert modes == {0}
        finally:
            server.terminate()
    said = run(*serve, *encryption, "--auth", "on", check=False, env=environment)
    assert "can create one with --connect" in said
    assert "this database is in production" in said
