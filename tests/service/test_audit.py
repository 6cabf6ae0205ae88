"""The audit log answers who has read a sample, and admits what it has lost."""

import json

import institute
import pytest
from node import GENOMDB, run, until

READERS = "SELECT DISTINCT user FROM system.audit_log JOIN system.audit_samples USING (sample_set) WHERE sample = '{}'"


@pytest.fixture(scope="module")
def node(start):
    node = start()
    institute.fill(node)
    return node


def entries(node, condition, columns="user, outcome"):
    return until(lambda: node.sql(f"SELECT {columns} FROM system.audit_log WHERE {condition} ORDER BY time"))


def test_who_has_read_a_sample(node):
    node.sql("CREATE TABLE sorted AS FROM secret_variants ORDER BY qual")
    queries = {
        "copy": "FROM sorted",
        "all": "FROM secret_variants",
        "calls": "SELECT format.GT FROM secret_variants_calls",
        "export": "COPY secret_reads TO STDOUT (FORMAT sam)",
        "view": "FROM study.variants",
        "chosen": "FROM secret_variants SAMPLES ('open_sample')",
        "reads": "FROM secret_reads SAMPLES ('open_sample')",
        "none": "FROM study.notes",
    }
    for user, query in queries.items():
        node.token(user, "reader")
        assert node.call("POST /v1/query", user, data=query).ok
    entries(node, "user = 'none'")
    readers = {user for (user,) in node.sql(READERS.format("secret_sample"))}
    assert readers == {"admin", "all", "calls", "copy", "export"}
    assert len(node.sql(READERS.format("open_sample"))) == 8


def test_parameters_addresses_downloads_and_commands(node, tmp_path):
    node.token("bo", "reader")
    query = "FROM secret_reads WHERE qname = $1"
    id = node.post(query, "bo", headers={"prefer": "respond-async"}, params=["2"]).json()["id"]
    until(lambda: node.call(f"GET /v1/queries/{id}/result", "bo").ok)
    entries(node, "user = 'bo' AND outcome = 'downloaded'")
    found = entries(
        node,
        "user = 'bo' AND rows = 1",
        "outcome, token, address, parameters[1] LIKE '%2%', sample_set IS NOT NULL",
    )
    assert found == [(outcome, "bo", "127.0.0.1", True, True) for outcome in ("done", "downloaded")]

    node.shell("SELECT pos AS connected FROM secret_variants")
    run(GENOMDB, "token", "create", "by_command", "--role", "reader", "--connect", node.address)
    assert entries(node, "request LIKE 'SELECT pos AS connected%'", "outcome, read") == [
        ("done", ["secret_variants"])
    ]
    run(GENOMDB, "export", "secret_reads", tmp_path / "exported.sam", "--connect", node.address)
    assert entries(node, "request LIKE 'COPY%exported.sam%'", "rows") == node.sql(
        "SELECT count(*) FROM secret_reads"
    )
    assert entries(node, "request LIKE '%token%by_command%' AND outcome = 'begun'")


def test_the_stream_has_old_and_new_entries_once(node):
    node.sql("SELECT 'before'")
    node.token("curious", "reader")
    assert node.call("GET /v1/audit", "curious").status_code in (401, 403)
    with node.call("GET /v1/audit?follow=true", stream=True) as response:
        requests = (json.loads(line)["request"] for line in response.iter_lines(chunk_size=None))
        assert "SELECT 'before'" in requests
        node.sql("SELECT 'after'")
        assert "SELECT 'before'" not in iter(requests.__next__, "SELECT 'after'")


def test_a_kill_leaves_a_gap_and_a_change_of_the_retention_stays(start):
    node = start()
    node.sql("SELECT 'first'")
    entries(node, "request = 'SELECT ''first'''")
    node.process.terminate()
    node.process.communicate()
    assert node.start().sql("FROM system.audit_log WHERE outcome = 'gap'") == []
    entries(node, "request LIKE 'FROM system%'")
    node.kill()
    assert len(entries(node.start(), "outcome = 'gap'")) == 1

    node.sql("ALTER DATABASE SET audit_retention = 0")
    until(lambda: not node.sql("FROM system.audit_log WHERE outcome = 'gap'"))
    assert entries(node, "true", "user, request") == [("admin", "ALTER DATABASE SET audit_retention = 0")]


def test_a_publication_names_its_tables_and_samples(node, tmp_path):
    run(GENOMDB, "publish", "--connect", node.address, tmp_path / "out", "--table", "secret_variants")
    condition = "request LIKE '%publish%' AND array_has(read, 'secret_variants')"
    assert [outcome for _, outcome in entries(node, condition)] == ["done"]
    samples = node.sql(
        f"SELECT sample FROM system.audit_log JOIN system.audit_samples USING (sample_set) WHERE {condition}"
    )
    assert "secret_sample" in {sample for (sample,) in samples}
