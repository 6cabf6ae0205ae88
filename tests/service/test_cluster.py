"""Three nodes: quotas hold across them, workers obey grants, and one trace has the spans of all."""

from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from node import BAM, GENOMDB, run, until
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2, trace_service_pb2_grpc

SCAN = "SELECT sum(length(seq || qname)) FROM reads"
# No test run crosses the end of such a period.
PERIOD = "100000d"


@pytest.fixture(scope="module")
def collector():
    class Collector(trace_service_pb2_grpc.TraceServiceServicer):
        def Export(self, request, context):
            for part in request.resource_spans:
                node = {one.key: one.value.string_value for one in part.resource.attributes}[
                    "service.instance.id"
                ]
                spans.extend((node, span) for scope in part.scope_spans for span in scope.spans)
            return trace_service_pb2.ExportTraceServiceResponse()

    server, spans = grpc.server(ThreadPoolExecutor(1)), []
    trace_service_pb2_grpc.add_TraceServiceServicer_to_server(Collector(), server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    yield {"OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{port}", "OTEL_BSP_SCHEDULE_DELAY": "200"}, spans
    server.stop(0)


@pytest.fixture(scope="module")
def nodes(collector, start):
    first = start(**collector[0])
    nodes = [first, *(start(join=first, **collector[0]) for _ in range(2))]
    run(GENOMDB, "cluster", "status", "--connect", first.address, "--wait", "170")
    first.load(BAM.read_bytes())
    first.sql(f"""GRANT SELECT ON reads TO PUBLIC; CREATE TENANT other; CREATE USER neighbour IN TENANT other;
        ALTER TENANT other SET bytes_stored = '1GB', bytes_scanned = '1GB/day', requests = '9000/{PERIOD}', concurrent_queries = 9""")
    first.token("neighbour", "writer")
    return nodes


def tenant(nodes, name, quota):
    """Returns a user of a new tenant for each node."""
    nodes[0].sql(f"CREATE TENANT {name}; ALTER TENANT {name} SET {quota}")
    users = [f"{name}_{number}" for number in range(3)]
    for user in users:
        nodes[0].sql(f"CREATE USER {user} IN TENANT {name}")
        nodes[0].token(user, "writer")
    return list(zip(nodes, users, strict=True))


def assert_refused(members, query, quota, status):
    for node, user in members:
        response = node.post(query, user)
        assert (response.status_code, f"quota {quota} exceeded" in response.text) == (status, True), (
            response.text
        )
        assert ("retry-after" in response.headers) == (status == 429)
        assert node.sql(f"CREATE OR REPLACE TABLE other.t AS {SCAN}; FROM other.t", "neighbour") == node.sql(
            SCAN
        )


def used(node, holder):
    return node.sql(f"SHOW QUOTAS LIKE '{holder}'")[0][2]


def test_bytes_stored(nodes):
    size = nodes[0].sql("SHOW TABLES FROM main")[0][5]
    members = tenant(nodes, "storing", f"bytes_stored = {size * 3 // 2}")

    def load(member):
        node, user = member
        return node.call(
            f"POST /v1/load?dataset=storing&table={user}", user, data=BAM.read_bytes()
        ).status_code

    with ThreadPoolExecutor() as pool:
        assert sorted(pool.map(load, members)) == [200, 422, 422]
    endless = "CREATE TABLE storing.more AS SELECT random() FROM range(1000000000000)"
    assert_refused(members, endless, "bytes_stored of tenant storing", 422)
    [(_, table, _, _, records, _)] = nodes[1].sql("SHOW TABLES FROM storing")
    assert (records, used(nodes[2], "tenant storing")) == (3278, size)
    nodes[0].sql(f"DROP TABLE storing.{table}", "storing_0")
    assert load(members[2]) == 200


def test_bytes_scanned(nodes):
    members = tenant(nodes, "scanning", f"bytes_scanned = '1GB/{PERIOD}'")
    query = nodes[0].post(SCAN, "scanning_0").json()["query_id"]
    size = nodes[0].call(f"GET /v1/queries/{query}").json()["bytes_read"]
    until(lambda: used(nodes[1], "tenant scanning") == size)
    nodes[0].sql(f"ALTER TENANT scanning SET bytes_scanned = '{size + 1}/{PERIOD}'")
    for query in ("COPY reads TO STDOUT (FORMAT bam)", SCAN):
        assert_refused(members[1:2], query, "bytes_scanned of tenant scanning", 422)
    until(lambda: used(nodes[1], "tenant scanning") > size)
    assert_refused(members, SCAN, "bytes_scanned of tenant scanning", 429)


def test_requests(nodes):
    members = tenant(nodes, "calling", f"requests = '20/{PERIOD}'")
    with ThreadPoolExecutor(6) as pool:
        statuses = pool.map(
            lambda member: member[0].call("GET /v1/user", member[1]).status_code, members * 10
        )
    assert sorted(statuses) == [200] * 20 + [429] * 10
    assert_refused(members, "SELECT 1", "requests of tenant calling", 429)
    assert "ResourceExhausted" in nodes[0].grpcurl("Scan", {}, "calling_0")
    until(lambda: nodes[0].sql("FROM system.audit_log WHERE user = 'calling_2' AND outcome = 'refused'"))


def test_concurrent_queries(nodes):
    members = tenant(nodes, "running", "concurrent_queries = 2")
    nodes[0].sql("ALTER USER running_0 SET concurrent_queries = 1")
    # A query runs as long as nobody reads its rows.
    unread = {
        "json": {"query": "FROM range(1000000000000)", "format": "arrow"},
        "stream": True,
        "headers": {"accept-encoding": "identity"},
    }
    with nodes[0].call("POST /v1/query", "running_0", **unread):
        assert_refused([(nodes[1], "running_0")], SCAN, "concurrent_queries of user running_0", 429)
        with nodes[0].call("POST /v1/query", "running_1", **unread) as second:
            assert second.ok
            assert_refused(members[1:], SCAN, "concurrent_queries of tenant running", 429)
            nodes[0].sql(f"KILL QUERY '{second.headers['x-genomdb-query-id']}'")
            until(lambda: used(nodes[2], "tenant running") == 1)
    until(lambda: used(nodes[2], "tenant running") == 0)
    assert nodes[2].post(SCAN, "running_2").ok


def test_a_restricted_query_runs_on_all_nodes_in_one_trace(nodes, collector):
    trace, query = (
        "ab" * 16,
        "SELECT chrom, count(*) FROM reads WHERE qname <> 'planted' GROUP BY 1 ORDER BY 1",
    )
    options = {
        "headers": {"traceparent": f"00-{trace}-{'cd' * 8}-01"},
        "settings": {"query.distributed": "always"},
    }
    expected = nodes[0].sql(query)

    def spans(name):
        return [
            (node, span) for node, span in collector[1] if (span.trace_id.hex(), span.name) == (trace, name)
        ]

    def has_several_nodes():
        assert nodes[0].sql(query, "neighbour", **options) == expected
        roots = {span.span_id for _, span in spans("query") if span.parent_span_id.hex() == "cd" * 8}
        return len({node for node, span in spans("worker") if span.parent_span_id in roots}) > 1

    until(has_several_nodes)
    assert spans("planning") and spans("running") and "planted" not in str(collector[1])
