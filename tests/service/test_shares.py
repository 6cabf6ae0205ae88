"""One user at every limit leaves room for another."""

import json
import select
import socket
from contextlib import ExitStack

import pytest
import requests
from node import BAM, PATIENCE_S, until
from pyarrow import flight

ENDLESS = "SELECT sum(value % 7) FROM range(1000000000000)"
# Each row has a read, so the query is a heavy one, and its result fills every buffer.
LARGE = "SELECT qname, seq, qual FROM reads, range(100000)"
CONNECTIONS = 120


@pytest.fixture(scope="module")
def node(start, tmp_path_factory):
    config = tmp_path_factory.mktemp("config") / "config.yaml"
    queries = {
        "light_max": 4,
        "heavy_max": 4,
        "queued_max": 8,
        "light_bytes_max": 10_000,
        "queue_timeout_s": PATIENCE_S,
    }
    config.write_text(json.dumps({"queries": queries, "http_limits": {"connections_max": CONNECTIONS}}))
    node = start("--config", config)
    node.load(BAM.read_bytes())
    for user in ("greedy", "other", "metered"):
        node.sql(
            f"CREATE TENANT of_{user}; CREATE USER {user} IN TENANT of_{user}; GRANT SELECT ON reads TO {user}"
        )
        node.sql(f"GRANT ALL ON KEYS '{user}' TO {user}")
        node.token(user, "writer")
    return node


def stall(node, stack, route, body="", length=None):
    """Sends a request of the greedy user, whose response nobody reads."""
    host, port = node.host.split(":")
    connection = stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_S))
    headers = f"host: {node.host}\r\nauthorization: Bearer {node.tokens['greedy']}\r\ncontent-length: {length or len(body)}"
    connection.sendall(f"{route} HTTP/1.1\r\n{headers}\r\n\r\n{body}".encode())
    return connection


def until_one_is_refused(connections):
    while answered := select.select(connections, [], [], PATIENCE_S)[0]:
        if b" 429 " in answered[0].recv(20):
            return
        connections.remove(answered[0])
    pytest.fail("no request was refused")


def until_refused(node, path, body, **headers):
    with requests.Session() as http:
        http.headers.update(node.authorization("greedy") | headers)
        for count in range(5000):
            response = http.post(node.url + path, json=body, timeout=PATIENCE_S)
            if not response.ok:
                assert response.status_code == 429, response.text
                return count
    pytest.fail(f"{path} has no limit")


def test_with_one_user_at_every_limit_the_requests_of_another_succeed(node):
    download = {"name": "a.csv", "format": "csv", "query": "SELECT count(*) FROM reads"}
    assert until_refused(node, "/v1/sessions", None) > 0
    assert until_refused(node, "/v1/query", {"query": "SHOW ALL"}, prefer="respond-async") >= 900
    with ExitStack() as stack:
        assert until_refused(node, "/v1/downloads", download) >= 256
        for query in (LARGE, "SELECT value, repeat('A', 1000000) FROM range(500)"):
            until_one_is_refused([stall(node, stack, "POST /v1/query?format=csv", query) for _ in range(12)])
        for number in range(20):
            stall(node, stack, f"POST /v1/load?dataset=of_greedy&table=t{number}", "@r\nA\n+\nI\n", 1 << 20)
        watch = "GET /v1/kv/watch?prefix=greedy"
        until_one_is_refused([stall(node, stack, watch) for _ in range(CONNECTIONS * 3 // 4)])

        for _ in range(5):
            assert node.sql("SELECT count(*) FROM reads WHERE length(seq) > 0", "other") == [(3278,)]
            assert node.sql("SELECT 1", "other") == [(1,)]
        assert node.session("other").sql(
            "CREATE TEMP TABLE t AS FROM reads; SELECT count(*) FROM t", "other"
        ) == [(3278,)]
        id = node.post("SELECT 2", "other", headers={"prefer": "respond-async"}).json()["id"]
        until(lambda: node.call(f"GET /v1/queries/{id}/result", "other").ok)
        path = node.call("POST /v1/downloads", "other", json=download).json()["path"]
        assert node.call(f"GET /{path.lstrip('/')}", None).text.split() == ["count(*)", "3278"]
        node.load("@r\nA\n+\nI\n", "other", dataset="of_other", table="t")
        assert node.call("GET /v1/kv/watch?prefix=other&timeout_ms=1", "other").ok
        client, options = node.flight("other")
        ticket = (
            client.get_flight_info(flight.FlightDescriptor.for_path("reads"), options).endpoints[0].ticket
        )
        assert client.do_get(ticket, options).read_all().num_rows == 3278


def test_a_quota_of_cpu_time_stops_a_query_and_refuses_the_next(node):
    node.sql("ALTER USER metered SET cpu_time = '1s/365day'")
    assert "cpu_time" in node.error(ENDLESS, "metered")
    assert node.post("SELECT 1", "metered").status_code == 429
    assert node.sql("SELECT 1", "other") == [(1,)]
    [(*_, used, limit, _)] = node.sql("SHOW QUOTAS LIKE 'user metered'")
    assert used >= limit == 1000
