"""Sessions of a server: what they keep, for whom, and for how long."""

import institute
import pytest
from adbc_driver_flightsql import dbapi
from node import BAM, fetch, gql

SCRIPT = """SET TIME ZONE '+02:00'; CREATE TEMP TABLE t AS FROM range(3) r(n); INSERT INTO t VALUES (10);
    DELETE FROM t WHERE n = 1; SET VARIABLE low = 1; CREATE TEMP MACRO twice(x) AS 2 * x;
    CREATE TEMP VIEW v AS FROM t WHERE n > getvariable('low');
    SELECT twice(sum(n)) AS n, hour(TIMESTAMPTZ '2026-01-01 00:00:00Z') AS h FROM v"""


@pytest.fixture(scope="module")
def node(start):
    node = start()
    institute.fill(node)
    for name, role in ("reader", "reader"), ("writer", "writer"), ("guest", "writer"):
        node.token(name, role)
    node.sql("CREATE USER guest; GRANT SELECT ON study.reads TO guest; GRANT ALL ON KEYS 'open/' TO guest")
    return node


def test_each_interface_keeps_settings_and_temporary_objects(node, tmp_path):
    for user in "admin", "reader", "guest":
        assert node.session(user).sql(SCRIPT) == [(24, 2)]
    for flags in node.flags("reader"), ["--data", tmp_path]:
        assert gql(*flags, "-qc", SCRIPT) == (0, "n\th\n24\t2\n", "")
    with node.adbc() as own, node.adbc() as other:
        assert fetch(own, SCRIPT) == [(24, 2)]
        with pytest.raises(dbapi.Error, match="unknown table"):
            fetch(other, "FROM t")
    assert "unknown table" in node.error("FROM t")


def test_state_needs_a_session_of_its_own(node):
    assert node.post("SET query.timeout = '1h'").status_code == 403
    with node.adbc(cookies=False) as shared:
        for statement in "BEGIN", "CREATE TEMP TABLE t (n INT)":
            assert "needs a session" in node.error(statement)
            with pytest.raises(dbapi.Error, match="keep cookies"):
                fetch(shared, statement)
    session = node.session("reader")
    assert node.post("SELECT 1", "writer", headers={"x-genomdb-session": session.id}).status_code == 410
    assert [
        node.call(f"DELETE /v1/sessions/{session.id}", user).status_code for user in ("writer", "reader")
    ] == [404, 204]
    assert session.post("SELECT 1").json()["code"] == "session_lost"


def test_temporary_objects_give_no_rights(node):
    guest = node.session("guest")
    guest.sql(
        "CREATE TEMP TABLE secret_reads AS SELECT 'mine' AS qname; CREATE TEMP VIEW v AS FROM study.reads"
    )
    assert guest.sql("SELECT qname FROM v ORDER BY 1") == [("1",), ("2",)]
    assert node.sql("SELECT read FROM system.audit_log WHERE request LIKE '%FROM v ORDER BY 1'") == [
        (["secret_reads", "secret_set.secret_consent", "study.reads"],)
    ]
    guest.sql("CREATE TEMP VIEW w AS FROM secret_reads; DROP TABLE secret_reads")
    assert "unknown table" in guest.error("FROM w")
    assert "needs WRITE" in guest.error("DROP TABLE secret_reads")
    assert "needs a writer" in node.session("reader").error("INSERT INTO study.notes VALUES ('x')")
    node.token("later", "reader")
    later = node.session("later")
    later.sql("CREATE TEMP VIEW v AS FROM secret_reads")
    node.sql("CREATE USER later")
    assert "the session has ended" in later.error("FROM v")
    later = node.session("later")
    assert "unknown table" in later.error("CREATE TEMP VIEW v AS FROM secret_reads")


def test_a_snapshot_prolongs_no_right(node):
    guest = node.session("guest")
    for change in (
        "UPDATE secret_set.secret_consent SET given = given",
        "GRANT SELECT ON study.notes TO guest",
    ):
        assert len(guest.sql("BEGIN; SELECT qname FROM study.reads")) == 2
        node.sql(change)
        assert guest.post("FROM study.reads").json()["code"] == "transaction_conflict"
        guest.sql("ROLLBACK")


def test_sessions_are_bounded(start, tmp_path):
    (tmp_path / "small.yaml").write_text("queries: {memory_bytes_max: 268435456}")
    node = start("--config", tmp_path / "small.yaml")
    node.token("reader", "reader")
    first, second, *_ = [node.session("reader") for _ in range(256)]
    assert node.call("POST /v1/sessions", "reader").status_code == 429
    large = "CREATE TEMP TABLE t AS FROM range(5000000)"
    first.sql(large)
    assert "of all sessions" in second.error(large)
    first.call(f"DELETE /v1/sessions/{first.id}")
    assert second.sql(large) == "CREATE TABLE 5000000"


def test_copy_loads_an_allowed_file(node):
    allowed = node.directory / "raw.sam"
    assert gql(*node.flags("writer"), "-c", f"COPY copied FROM '{allowed}'") == (0, "", "COPY 3\n")
    with node.adbc() as connection:
        assert fetch(connection, f"COPY again FROM '{allowed}'; SELECT count(*) FROM again") == [(3,)]
    for user in "reader", "guest":
        assert node.post(f"COPY refused FROM '{allowed}'", user).status_code == 403
    for source in f"'{BAM}'", f"'{allowed}' (REFERENCE '{BAM}')", f"'{node.url}/healthz'":
        assert "not a file in a directory" in node.error(f"COPY refused FROM {source}")
    assert node.post(f"COPY copied TO '{node.directory}/out.sam'").status_code == 403


def test_keys_in_the_shell_and_in_sql(node, tmp_path):
    script = "\\put open/a_ 'it''s é'\n\\put open/ab 2\n\\put open/c 3\n\\delete open/c\n\\get open/a_\n\\scan open/a_\n\\scan\n\\get open/c"
    rows = "key\tvalue\nopen/a_\tit's é\n"
    for flags in node.flags("guest"), ["--data", tmp_path]:
        assert gql(*flags, "-qc", script) == (
            1,
            f"it's é\n{rows}{rows}open/ab\t2\n",
            "error: there is no key `open/c`\n",
        )
    for user, command in (
        ("guest", "\\get secret/key"),
        ("guest", "\\put secret/key 1"),
        ("reader", "\\delete open/ab"),
    ):
        assert " needs " in gql(*node.flags(user), "-c", command)[2]
    node.call("PUT /v1/kv/raw%FF", data=b"\xff")
    assert gql(*node.flags(), "-c", "\\scan raw")[1] == "key\tvalue\nraw\ufffd\t\\xff\n"
    assert node.sql("SELECT count(*) FROM system.keys WHERE key LIKE 'open/a_'") == [(2,)]
    assert node.sql("SELECT n FROM system.keys k JOIN range(5) r(n) ON k.value = n::TEXT") == [(2,)]


def test_a_connection_without_a_session_resets_only_its_own_settings(node):
    def connect():
        options = {"adbc.flight.sql.authorization_header": node.authorization("closer")["authorization"]}
        return dbapi.connect(f"grpc://{node.host}", db_kwargs=options, autocommit=True)

    node.token("closer", "admin")
    setting = "SELECT value FROM system.settings WHERE name = 'query.timeout'"
    with connect() as first:
        default = fetch(first, setting)
        fetch(first, "SET query.timeout = '100s'")
        chosen = fetch(first, setting)
        with connect() as second:
            assert fetch(second, setting) == chosen != default
        assert fetch(first, setting) == chosen
    with connect() as third:
        assert fetch(third, setting) == default
