"""grpcurl, a GraphQL client, Node and R get the results of the command line."""

import base64
import json
import os
import shutil

import gql
import pytest
from gql.transport.requests import RequestsHTTPTransport
from node import BAM, GENOMDB, ROOT, run, until

REGION = "20:6,028,000-6,030,000"
QUERY = f"SELECT qname, pos, mapq FROM reads WHERE interval INTERSECTS '{REGION}' AND mapq >= 30"


@pytest.fixture(scope="module")
def node(start):
    node = start()
    for file in (BAM, BAM.with_name("calls.vcf"), BAM.with_name("genes.gff3")):
        node.load(file.read_bytes())
    return node


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def test_grpcurl(node):
    def call(method, *options, **message):
        message = {
            name: encoded(value) if name in ("key", "value") else value for name, value in message.items()
        }
        return json.JSONDecoder().raw_decode(node.grpcurl(method, message, "admin", *options))[0]

    def shell(*arguments):
        return run(GENOMDB, "kv", *arguments, "--connect", node.address).strip()

    position = json.loads(node.call("GET /v1/kv/watch?timeout_ms=1").text.splitlines()[0])["position"]
    call("Put", key="a", value="1", ttl_ms=3_600_000)
    shell("put", "b", "2")
    assert (shell("get", "a"), call("Get", key="b", freshness={"nearby": True})["value"]) == (
        "1",
        encoded("2"),
    )
    assert 0 < int(call("Ttl", key="a")["ttlMs"]) <= 3_600_000
    assert [call("Add", "-H=idempotency-key: once", key="b", delta=5) for _ in range(2)] == [
        {"value": "7"}
    ] * 2
    first = call("Scan", limit=1)
    assert (
        first["entries"] + call("Scan", next=first["next"])["entries"]
        == call("BatchGet", keys=[encoded("a"), encoded("b")])["entries"]
    )
    assert call("Push", key="q", value="x", side="SIDE_BACK") == {"length": "1"}
    assert (
        call("Peek", key="q")["elements"]
        == [call("Pop", key="q", side="SIDE_FRONT")["value"]]
        == [encoded("x")]
    )
    swap = {
        "conditions": [{"key": encoded("b"), "equals": encoded("7")}],
        "writes": [{"delete": {"key": encoded("b")}}],
    }
    assert call("Transact", **swap) == call("Delete", key="a") == {}
    assert shell("scan") == ""
    events = call(
        "Watch", "-max-time=5", position=base64.b64encode(base64.urlsafe_b64decode(position + "==")).decode()
    )["events"]
    assert [event["kind"][5:] for event in events] == [
        "PUT",
        "PUT",
        "PUT",
        "PUSHED",
        "POPPED",
        "DELETED",
        "DELETED",
    ]
    for method, message, refusal in [
        ("Transact", swap, "FailedPrecondition"),
        ("Get", {"key": encoded("a")}, "NotFound"),
        ("Get", {}, "a key of 0 bytes"),
        ("Pop", {"key": encoded("q")}, "`side` is required"),
        ("Watch", {"position": encoded("?")}, "invalid watch position"),
        ("Put", {"key": encoded("a"), "value": encoded("x" * (17 << 20))}, "too large"),
    ]:
        assert refusal in node.grpcurl(method, message)


def test_a_batch_fits_the_default_limit_of_grpc_clients(node):
    node.call("PUT /v1/kv/large", data="x" * 500_000).raise_for_status()
    response = json.loads(node.grpcurl("BatchGet", {"keys": [encoded("large")] * 12}))
    assert (len(response["entries"]), response["left"]) == (8, "4")


def test_values_get_the_expiry_of_their_longest_prefix(node):
    node.sql("ALTER KEYS 's' SET ttl = '10h'; ALTER KEYS 'st' SET ttl = 0")
    run(GENOMDB, "kv", "put", "shell", "x", "--connect", node.address)
    for key in ("session", "stay", "other", "short?ttl_ms=3600000"):
        node.call(f"PUT /v1/kv/{key}")
    ttls = [
        node.call(f"GET /v1/kv/{key}/ttl").json()["ttl_ms"]
        for key in ("shell", "session", "stay", "other", "short")
    ]
    assert [ttl and round(ttl / 3_600_000) for ttl in ttls] == [10, 10, None, None, 1]


def graphql(node):
    """Returns a function that runs a document; the client first validates it against the introspected schema."""
    transport = RequestsHTTPTransport(f"{node.url}/graphql", headers=node.authorization())
    client = gql.Client(transport=transport, fetch_schema_from_transport=True)
    return lambda text, **variables: client.execute(gql.GraphQLRequest(text, variable_values=variables))


def test_graphql_pages_are_of_one_version(node):
    node.load(BAM.read_bytes(), table="paged")
    execute, rows, after = graphql(node), [], None
    text = """query($region: [String!], $after: String) {
        paged(region: $region, where: {mapq: {gte: 30}}, limit: 40, after: $after) { count next rows { qname ...rest } }
    } fragment rest on paged_row { pos mapq }"""
    while after or not rows:
        page = execute(text, region=[REGION], after=after)["paged"]
        rows, after = rows + page["rows"], page["next"]
        node.sql("DROP SOURCE IF EXISTS 'upload' FROM paged")
    assert rows == node.shell(QUERY)
    assert page["count"] == len(rows) > 80
    assert all('"seq"' not in text for (text,) in node.sql("SELECT text FROM system.query_log"))


def test_the_example_of_the_manual_of_graphql(node):
    example = (ROOT / "docs/reference/graphql.md").read_text().split("```graphql\n")[1].split("```")[0]
    page = graphql(node)(example)["reads"]
    rows = node.sql(f"{QUERY} AND tags.NM < 3")
    assert page["count"] == len(rows) > 50
    assert [row["qname"] for row in page["rows"]] == [qname for qname, *_ in rows[:50]]


def test_graphql_filters_and_types(node):
    node.sql("""CREATE TABLE "1000G" AS SELECT 'it''s' AS "a b", 5000000000 AS a_b, 1.50::DECIMAL(30, 2) AS d;
        CREATE VIEW sites AS FROM variants""")
    execute = graphql(node)
    for selection, query in [
        (
            'reads(where: {tags: {NM: {in: [7, 8]}}, _not: {chrom: {eq: "11"}}}) { rows { tags { NM } } }',
            "SELECT {'NM': tags.NM} AS tags FROM reads WHERE tags.NM IN (7, 8) AND chrom <> '11'",
        ),
        (
            'features(where: {attributes: {key: "ID", like: "gene%"}}) { rows { start attributes } }',
            "SELECT start, attributes FROM features WHERE attributes['ID'] LIKE 'gene%'",
        ),
        (
            'sites(where: {_or: [{alt: {has: "T"}}, {pos: {gt: 6000000}}]}) { rows { pos alt genotypes } }',
            "SELECT pos, alt, genotypes FROM variants WHERE array_has(alt, 'T') OR pos > 6000000",
        ),
        (
            'variants_calls(region: "11") { rows { pos sample } }',
            "SELECT pos, sample FROM variants_calls WHERE interval INTERSECTS '11'",
        ),
        (
            """x1000G(where: {a_b_2: {eq: "it's"}}) { rows { a_b d } }""",
            "SELECT 5000000000 AS a_b, '1.50' AS d",
        ),
    ]:
        assert execute(f"{{ page: {selection} }}")["page"]["rows"] == node.shell(query) != []


BOMB = "{ ...f0 } fragment f30 on Query { _tables }" + "".join(
    f"fragment f{i} on Query {{ ...f{i + 1} ...f{i + 1} }}" for i in range(30)
)
REFUSALS = {
    "expected": "{ reads {",
    "mutation": "mutation { x }",
    "nested more than": "{ reads(region: " + '["]"' * 20_000,
    "more than 1000 fields": BOMB,
    "at most 200000 values": "{ reads(limit: 2000000000) { rows { pos } } }",
    "at most 20 queries": "{" + " ".join(f"a{i}: variants {{ count }}" for i in range(21)) + "}",
    "at most 262144 bytes": " " * 300_000,
    "`after` is not": '{ reads(after: "1.2.3") { next } }',
    "nowhere": '{ reads(region: "nowhere") { count } }',
    "`isNull` tests for null": "{ reads(where: {mapq: {eq: null}}) { count } }",
}


@pytest.mark.parametrize("message", REFUSALS)
def test_graphql_refusals(node, message):
    response = node.call("POST /graphql", json={"query": REFUSALS[message]}).json()
    assert message in (response.get("detail") or response["errors"][0]["message"])


def example(node, language, tmp_path, name):
    """Writes the manual's example in a language to a file; returns the options that run it against the node."""
    (tmp_path / name).write_text(
        (ROOT / "docs/guides/clients.md").read_text().split(f"```{language}\n")[1].split("```")[0]
    )
    return {
        "cwd": tmp_path,
        "env": os.environ | {"GENOMDB_HOST": node.url, "GENOMDB_TOKEN": node.tokens["admin"]},
    }


def test_the_typescript_client_is_current_and_works_in_node(node, tmp_path):
    client, install = tmp_path / "client", ["--prefer-offline", "--no-audit", "--no-fund"]
    shutil.copytree(ROOT / "page/client", client, ignore=shutil.ignore_patterns("node_modules", "dist"))
    (tmp_path / "openapi.json").write_text(node.call("GET /openapi.json").text)
    run("npm", "ci", *install, cwd=client)
    run("npm", "run", "generate", "--", tmp_path / "openapi.json", "--check", cwd=client)
    package = run("npm", "pack", cwd=client).split()[-1]
    run("npm", "install", "--prefix", tmp_path, *install, client / package)
    assert json.loads(
        run("node", "example.mjs", **example(node, "js", tmp_path, "example.mjs"))
    ) == node.shell(QUERY)


def test_lists_repeated_names_and_plain_types(node):
    query = "SELECT count(*) FROM reads WHERE interval INTERSECTS ANY ($1) AND mapq = ANY ($2)"
    written = query.replace("$1", "'11', '20:1-6,029,000'").replace("$2", "[60, 29]")
    assert node.sql(query, params=[["11", "20:1-6,029,000"], [60, 29.0]]) == node.sql(written) != [(0,)]
    assert node.sql(query, params=[[], [60]]) == [(0,)]
    assert "only numbers" in node.post(query, params=[["11"], [60, "a"]]).json()["detail"]
    result = node.post("SELECT a.value, b.value FROM range(1) a, range(5, 6) b").json()
    assert [result["rows"][0][column["name"]] for column in result["schema"]] == [0, 5]
    for header, value, mapq in [("Dictionaries", "off", "UInt8"), ("Signed-Integers", "on", "Int16")]:
        result = node.post("SELECT chrom, mapq FROM reads LIMIT 1", headers={f"X-GenomDB-{header}": value})
        assert [column["type"] for column in result.json()["schema"]] == ["Utf8", mapq]


def test_relaxed_durability_survives_a_kill_and_lets_no_node_join(start, tmp_path):
    node = start("--relaxed-durability", "1min")
    node.call("PUT /v1/kv/key", data="value").raise_for_status()
    join = ["serve", "--listen", "127.0.0.1:0", "--http", "off", "--data", tmp_path, "--join", node.address]
    assert "relaxed durability" in run(GENOMDB, *join, check=False)
    node.kill()
    assert node.start().call("GET /v1/kv/key").text == "value"


def test_a_backup_of_an_encrypted_server_needs_a_key(start, tmp_path, monkeypatch):
    monkeypatch.setenv("GENOMDB_ENCRYPTION_KEY_COMMAND", "echo " + "0123456789abcdef" * 4)
    node = start()
    backup = [GENOMDB, "backup", "--connect", node.address]
    run(*backup, tmp_path / "encrypted")
    monkeypatch.delenv("GENOMDB_ENCRYPTION_KEY_COMMAND")
    assert "is encrypted" in run(*backup, tmp_path / "plain", check=False)
    assert not (tmp_path / "plain").exists()
    archive = f"CREATE TABLE t AS VALUES (1); ARCHIVE TABLE t TO '{tmp_path}/plain'"
    assert "is encrypted" in run(GENOMDB, "query", "--connect", node.address, archive, check=False)
    assert not list(tmp_path.glob("plain/**/*.pack"))


def test_a_backup_has_the_audit_log(start, tmp_path):
    node = start()
    node.sql("CREATE TABLE audited AS VALUES (1)")
    query = "SELECT \"user\" FROM system.audit_log WHERE request LIKE 'CREATE TABLE audited%'"
    until(lambda: node.sql(query))
    run(GENOMDB, "backup", "--connect", node.address, tmp_path / "saved")
    run(GENOMDB, "restore", "--data", tmp_path / "new", tmp_path / "saved")
    assert run(GENOMDB, "query", "--data", tmp_path / "new", query) == "user\nadmin\n"


def test_metrics_are_in_the_format_of_prometheus_unless_openmetrics_is_accepted(node):
    plain = node.call("GET /metrics")
    assert plain.headers["content-type"].startswith("text/plain; version=0.0.4")
    assert "# TYPE genomdb_build_info gauge" in plain.text
    assert "error" not in run("promtool", "check", "metrics", input=plain.text, check=False)
