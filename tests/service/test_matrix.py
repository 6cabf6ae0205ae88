"""Every route × role × grant (ACCESS-1). The routes come from the server, so a new one fails here until it has a request."""

import base64
import gzip
import json
import re

import institute
import pyarrow as pa
import pytest
from adbc_driver_flightsql import dbapi
from node import ROOT, run
from pyarrow import flight

GRANTS = {
    "nothing": [],
    "table": ["ALL ON study.notes"],
    "view": ["SELECT ON study.reads", "SELECT ON study.variants"],
    "dataset": ["ALL ON DATASET study"],
    "keys": ["ALL ON KEYS 'open/'"],
}
USERS = [f"{role}_{grant}" for role in ("reader", "writer") for grant in GRANTS]
SHOWN = re.findall(r"kw_(\w+)", re.search(r"show_what = .*", (ROOT / "grammar/src/gql.pest").read_text())[0])
READS = [
    *(f"SHOW {what}" for what in SHOWN),
    *(f"FROM information_schema.{table}" for table in ("tables", "columns", "schemata")),
    *("FROM system.keys", "FROM system.audit_samples", "SHOW GROUPS", "SHOW ENCRYPTION KEYS"),
    *("FROM system.audit_log", "SELECT user FROM system.query_log", "SHOW SAMPLES FROM secret_reads"),
    *(
        "FROM secret_reads",
        "FROM secret_variants_calls",
        "FROM samples(secret_reads)",
        "DESCRIBE secret_reads",
    ),
    *("FROM sekret_reads", "FROM genotypes", "SHOW TABLES FROM sekret_set", "SELECT secret_macro()"),
    *("COPY secret_reads TO STDOUT (FORMAT sam)", "FROM study.notes AS OF SNAPSHOT secret_freeze"),
    *("FROM study.notes", "FROM study.reads", "FROM study.variants", "FROM study.broken"),
]
CHANGES = [
    *("ERASE SAMPLE 'sekret_sample'", "ERASE SAMPLE 'sekret_sample' DRY RUN", "CREATE GROUP mine"),
    *("DROP TABLE secret_reads", "DROP TABLE sekret_reads", "DELETE FROM secret_set.secret_consent"),
    *(
        "INSERT INTO study.notes SELECT qname FROM secret_reads",
        "CREATE TABLE study.copy AS FROM secret_reads",
    ),
    *("ALTER TABLE secret_reads RENAME TO x", "DROP SAMPLE 'sekret_sample' FROM secret_variants"),
    *("DROP SNAPSHOT secret_freeze", "DROP DATASET secret_set CASCADE", "UNDROP TABLE study.notes"),
    *("CREATE TABLE study.t TYPE ALIGNMENTS REFERENCE sekret_genome", "GRANT ALL ON DATASET main TO PUBLIC"),
]
KEY = base64.b64encode(b"secret/key").decode()
OF_KEY = {"key": KEY}
GRPC = {
    **dict.fromkeys(("Get", "Ttl", "Peek", "Put", "Delete", "Add"), OF_KEY),
    **dict.fromkeys(("Push", "Pop"), OF_KEY | {"side": "SIDE_BACK"}),
    "BatchGet": {"keys": [KEY]},
    "Scan": {},
    "Watch": {},
    "Transact": {"writes": [{"delete": OF_KEY}]},
}


def http_requests(node):
    """Returns, for each route, its requests: the values of the path's parameters, and the options."""
    plain, key = [({}, {})], {"key": "secret%2Fkey"}
    ids = [
        ("reads", "secret_reads"),
        ("variants", "secret_variants"),
        ("reads", "study.reads"),
        ("variants", "study.variants"),
    ]
    htsget = [{"records": records, "id": id} for records, id in ids]
    statements = [*READS, f"FROM '{node.directory}/raw.sam'"]

    def bodies(*all):
        return [({}, {"json": body}) for body in all]

    return {
        **dict.fromkeys(
            [
                "GET /healthz",
                "GET /readyz",
                "GET /metrics",
                "GET /refget/sequence/service-info",
                "GET /v1/user",
                "GET /v1/audit",
                "GET /v1/login",
                "POST /v1/login/device",
            ],
            plain,
        ),
        **dict.fromkeys(
            [
                "GET /v1/cluster",
                "GET /v1/cluster/lags",
                "GET /v1/cluster/ranges",
                "GET /v1/queries",
                "GET /v1/tokens",
            ],
            plain,
        ),
        **dict.fromkeys(
            [
                "DELETE /v1/cluster/nodes/{node}",
                "POST /v1/cluster/nodes/{node}/drain",
                "DELETE /v1/cluster/nodes/{node}/drain",
            ],
            (({"node": 1}, {}),),
        ),
        **{
            f"POST /v1/cluster/ranges/{{range}}/{action}": [({"range": 1}, {})]
            for action in ("check", "leader", "split")
        },
        **{f"GET /refget/sequence/{{id}}{part}": [({"id": institute.MD5}, {})] for part in ("", "/metadata")},
        **{
            route: [({"id": node.result}, {})]
            for route in ("GET /v1/queries/{id}", "GET /v1/queries/{id}/result", "DELETE /v1/queries/{id}")
        },
        **{f"GET /v1/kv/{{key}}{part}": [(key, {})] for part in ("", "/deque", "/ttl")},
        **{
            route: [(key, {"data": "1"})]
            for route in ("PUT /v1/kv/{key}", "DELETE /v1/kv/{key}", "POST /v1/kv/{key}/add")
        },
        **{
            f"POST /v1/kv/{{key}}/{action}": [(key, {"params": {"side": "back"}})]
            for action in ("push", "pop")
        },
        "GET /htsget/{records}/service-info": [({"records": "reads"}, {})],
        "GET /htsget/{records}/{id}": [(path, {}) for path in htsget],
        "POST /htsget/{records}/{id}": [(path, {"json": {"class": "header"}}) for path in htsget],
        "GET /v1/locus": [({}, {"params": {"text": "c:1-9"}})],
        "POST /v1/check": bodies({"query": "FROM sekret_reads"}),
        "POST /v1/complete": bodies(
            {"query": "SELECT * FROM "}, {"query": "SELECT 1 WHERE interval INTERSECTS '"}
        ),
        "POST /v1/downloads": bodies(
            {"name": "x", "format": "csv", "query": "FROM secret_reads"},
            {"name": "x", "format": "csv", "result": node.result},
        ),
        "GET /v1/downloads/{secret}": [({"secret": "0"}, {})],
        "GET /v1/kv": [({}, {"params": span}) for span in ({}, {"prefix": "open/"}, {"from": "open/"})],
        "GET /v1/kv/watch": [({}, {"params": {"timeout_ms": 1, "position": node.position}})],
        "POST /v1/kv/batch": bodies({"keys": ["open/key", "secret/key"]}),
        "POST /v1/kv/transaction": bodies(
            {"writes": [{"do": "delete", "key": name} for name in ("open/key", "secret/key")]}
        ),
        "POST /v1/load": [
            ({}, {"params": {"table": "secret_reads", "force": "true"}, "data": institute.SAM})
        ],
        "GET /v1/query": [({}, {"params": {"q": "FROM secret_reads"}})],
        "POST /v1/query": bodies(*({"query": query, "format": "arrow"} for query in statements + CHANGES)),
        "POST /graphql": bodies(
            {"query": "{ __schema { types { name } } }"}, {"query": "{ sekret_reads { count } }"}
        ),
        "POST /v1/login/token": bodies({"refresh_token": "x"}),
        "POST /v1/sessions": plain,
        "DELETE /v1/sessions/{id}": [({"id": "0"}, {})],
        "POST /v1/tokens": bodies({"name": "other", "role": "admin"}),
        "DELETE /v1/tokens/{name}": [({"name": "admin"}, {})],
    }


@pytest.fixture(scope="module")
def node(start):
    node = start()
    institute.fill(node)
    node.token("unrestricted", "reader")
    for user in USERS:
        role, grant = user.split("_")
        node.sql(";".join([f"CREATE USER {user}", *(f"GRANT {one} TO {user}" for one in GRANTS[grant])]))
        node.token(user, role)
    node.result = node.post("FROM secret_reads", "unrestricted", headers={"prefer": "respond-async"}).json()[
        "id"
    ]
    node.position = json.loads(node.call("GET /v1/kv/watch?timeout_ms=1").text.splitlines()[0])["position"]
    node.call("PUT /v1/kv/secret%2Fkey", data="secret_value")
    return node


def leaked(sent, received):
    """Returns the hidden words of a response that its request did not have."""
    words = re.findall(rb"secret[_/][a-z]+|GATTACA", received)
    return {word for word in words if word.decode() not in str(sent).replace("%2F", "/")}


def received(node, user, route, options):
    """Returns the headers and the body of a response, with those of the URLs that it gives."""
    response = node.call(route, user, **options)
    assert response.status_code < 500, (route, options, response.text)
    body = gzip.decompress(response.content) if response.content.startswith(b"\x1f\x8b") else response.content
    links = re.findall(rb'(/v1/query\?q=[^"]+|/v1/downloads/\w+)"', body)
    return b"".join(
        [
            str(response.headers).encode(),
            body,
            *(received(node, user, f"GET {link.decode()}", {}) for link in links),
        ]
    )


def by_flight(node, user):
    client, options = node.flight(user)
    path, rows = flight.FlightDescriptor.for_path, pa.table({"sample": ["x"], "given": [True]})

    def put():
        with client.do_put(path("secret_set", "secret_consent"), rows.schema, options)[0] as writer:
            writer.write_table(rows)

    def adbc(action):
        headers = {
            f"adbc.flight.sql.{name}_header": value for name, value in node.authorization(user).items()
        }
        with dbapi.connect(f"grpc://{node.host}", db_kwargs=headers, autocommit=True) as connection:
            return action(connection)

    def ingest(connection):
        with connection.cursor() as cursor:
            cursor.adbc_ingest("secret_consent", rows, "append", db_schema_name="secret_set")

    ticket = client.get_flight_info(path("secret_reads"), node.flight()[1]).endpoints[0].ticket
    calls = {
        "ListFlights": lambda: [info.descriptor.path for info in client.list_flights(options=options)],
        "GetSchema": lambda: client.get_schema(path("sekret_reads"), options),
        "GetFlightInfo": lambda: client.get_flight_info(path("sekret_reads"), options),
        "DoGet of an admin's ticket for secret_reads": lambda: (
            client.do_get(ticket, options).read_all().to_pylist()
        ),
        "DoPut to secret_set.secret_consent": put,
        "ingest into secret_set.secret_consent": lambda: adbc(ingest),
        "catalog calls": lambda: adbc(
            lambda connection: connection.adbc_get_objects().read_all().to_pylist()
        ),
    }
    for name, call in calls.items():
        try:
            yield name, str(call()).encode()
        except (pa.ArrowException, flight.FlightError, dbapi.Error, OSError) as error:
            yield name, str(error).encode()


def leaks(node, user):
    found = {name: leaked(name, response) for name, response in by_flight(node, user)}
    for route, cases in http_requests(node).items():
        for path, options in cases:
            words = leaked((path, options), received(node, user, route.format(**path), options))
            found[f"{route} {path} {options}"] = words
    return {request: words for request, words in found.items() if words}


def state(node):
    keys = [node.call(f"GET /v1/kv{path}").text for path in ("", "/secret%2Fkey/deque")]
    return (
        keys,
        node.sql("SHOW RETENTION"),
        node.sql("SHOW USERS"),
        node.call(f"GET /v1/queries/{node.result}/result").ok,
    )


def test_every_route_has_a_request(node):
    paths = node.call("GET /openapi.json").json()["paths"]
    assert {f"{method.upper()} {path}" for path in paths for method in paths[path]} == set(
        http_requests(node)
    )
    token = f"-H=authorization: Bearer {node.tokens['admin']}"
    methods = run("grpcurl", "-plaintext", token, node.host, "list", "genomdb.kv.v1.KeyValue").split()
    assert {method.rsplit(".", 1)[1] for method in methods} == set(GRPC)


@pytest.mark.parametrize("user", [None, *USERS])
def test_nothing_leaks_and_nothing_changes(node, user):
    before = state(node)
    assert leaks(node, user) == {}
    for method, message in GRPC.items():
        assert ("PermissionDenied" if user else "Unauthenticated") in node.grpcurl(method, message, user), (
            method
        )
    assert state(node) == before
    if user:
        grant = user.split("_")[1]
        assert node.post("FROM study.notes", user).ok == (grant in ("table", "dataset"))
        assert node.post("FROM study.reads", user).ok == (grant in ("view", "dataset"))
        assert node.call("GET /v1/kv?prefix=open/", user).ok == (grant == "keys")
        assert node.call("DELETE /v1/kv/open%2Fkey", user).ok == (user == "writer_keys")
        assert node.post("DELETE FROM study.notes WHERE false", user).ok == (
            user in ("writer_table", "writer_dataset")
        )


def test_the_same_requests_show_everything_to_a_token_without_a_user(node):
    shown = "\n".join(leaks(node, "unrestricted"))
    for part in [
        "ListFlights",
        "DoGet",
        "catalog calls",
        "/htsget",
        "/refget",
        "/check",
        "/complete",
        "/downloads",
        "/result",
        "/watch",
        "/batch",
        "/graphql",
        "SHOW history",
        "raw.sam",
        "sekret_reads",
        "AS OF",
    ]:
        assert part in shown
