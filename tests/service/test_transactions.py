"""Transactions through real servers, against a model of accounts (TXN-1, TXN-2, TXN-3).

`GENOMDB_SEED` chooses the transfers and the nodes that are killed; `GENOMDB_SOAK` kills more often.
"""

import os
import random
import subprocess
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pyarrow as pa
import pytest
import requests
from adbc_driver_flightsql import dbapi
from institute import VCF
from node import BAM, GENOMDB, PATIENCE_S, fetch, gql, run, until

SEED = int(os.environ.get("GENOMDB_SEED") or random.randrange(1 << 32))
KILLS = 30 if os.environ.get("GENOMDB_SOAK") else 2
ACCOUNTS = ["a", "b", "c", "d", "e"]


@pytest.fixture(scope="module")
def node(start):
    return start()


def send(session, statement):
    response = session.post(statement)
    response.raise_for_status()
    return [value for row in response.json().get("rows", []) for value in row.values()]


def transfer(node, rng, number, outcomes):
    """Reads two balances and writes them back, inserts a row, and loads a file."""
    source, target = rng.sample(ACCOUNTS, 2)
    session = node.session(idle_timeout_s=60)
    send(session, "BEGIN")
    balances = {name: send(session, f"FROM {name}")[0] for name in ACCOUNTS}
    assert sum(balances.values()) == 0, "the statements of a transaction see one snapshot"
    send(session, f"UPDATE {source} SET n = {balances[source] - 1}")
    send(session, f"INSERT INTO ledger VALUES ({number}, '{source}', '{target}')")
    session.call(
        f"POST /v1/load?table=marks&name={number}.bed", data=f"c\t{number}\t{number + 1}\n"
    ).raise_for_status()
    send(session, f"UPDATE {target} SET n = {balances[target] + 1}")
    ending = rng.choice(["COMMIT"] * 6 + ["ROLLBACK", "SELECT 'abandoned'"])
    outcomes[number] = "unknown" if ending == "COMMIT" else "discarded"
    response = session.post(ending)
    if response.json().get("code") == "transaction_conflict":
        outcomes[number] = "conflict"
    elif response.raise_for_status() or ending == "COMMIT":
        outcomes[number] = "committed"


@pytest.mark.parametrize("size", [1, 3])
def test_concurrent_sessions_and_kills(start, size):
    print(f"GENOMDB_SEED={SEED}")
    first, outcomes, done, rng = start(), {}, threading.Event(), random.Random(SEED)
    nodes = [first, *(start(join=first) for _ in range(size - 1))]
    if size > 1:
        run(GENOMDB, "cluster", "status", "--connect", first.address, "--wait", "170")
    first.sql(";".join(f"CREATE TABLE {name} AS SELECT 0 AS n" for name in ACCOUNTS))
    first.sql("CREATE TABLE ledger (id INT, payer TEXT, payee TEXT); CREATE TABLE marks TYPE FEATURES")

    def work(number):
        rng = random.Random(f"{SEED} {number}")
        while not done.is_set():
            number += 4
            try:
                transfer(rng.choice(nodes), rng, number, outcomes)
            except requests.RequestException as error:
                assert error.response is None or error.response.status_code in (410, 503), error.response.text
                done.wait(0.1)

    def commits():
        assert not [worker.result() for worker in workers if worker.done()]
        return list(outcomes.values()).count("committed")

    with ThreadPoolExecutor(4) as pool:
        workers = [pool.submit(work, number) for number in range(4)]
        try:
            for _ in range(KILLS):
                goal = commits() + rng.randint(2, 6)
                until(lambda goal=goal: commits() >= goal)
                victim = rng.choice(nodes)
                victim.kill()
                victim.start()
            until(lambda: commits() > goal + 4 and "conflict" in list(outcomes.values()))
        finally:
            done.set()
    [worker.result() for worker in workers]
    print(Counter(outcomes.values()))
    for node in nodes:
        until(lambda node=node: node.post("FROM a").ok)
        ledger = node.sql("FROM ledger ORDER BY id")
        ids = [row[0] for row in ledger]
        assert [id for id in ids if outcomes[id] != "unknown"] == sorted(
            id for id in outcomes if outcomes[id] == "committed"
        )
        assert send(node, "SELECT start FROM marks ORDER BY 1") == ids
        for name in ACCOUNTS:
            assert send(node, f"FROM {name}") == [
                sum((payee == name) - (payer == name) for _, payer, payee in ledger)
            ]


def test_an_abandoned_session_frees_what_it_held(start):
    node, secrets = start(), [os.urandom(2 << 20).hex() for _ in range(2)]
    files = [
        "text\n" + "".join(f"x{secret[at : at + 1000]}\n" for at in range(0, len(secret), 1000))
        for secret in secrets
    ]

    def stored():
        node.sql("VACUUM")
        return sum(own["bytes"] for own in node.call("GET /v1/cluster/ranges").json()["ranges"]) >> 20

    node.load(files[0], table="dropped", name="a.csv")
    session = node.session(idle_timeout_s=5)
    session.sql("BEGIN")
    session.load(files[1], table="uncommitted", name="b.csv")
    node.sql("DROP TABLE dropped")
    with ThreadPoolExecutor(1) as pool:
        held = pool.submit(until, lambda: stored() >= 4)
        until(lambda: session.sql("SELECT 1") and held.done())
    held.result()
    assert session.sql("SELECT sum(length(text) - 1) FROM (FROM dropped UNION ALL FROM uncommitted)") == [
        (8 << 20,)
    ]
    until(lambda: stored() == 0)
    assert session.post("COMMIT").status_code == 410


def test_a_failed_change_aborts_and_a_failed_query_does_not(node, tmp_path):
    for flags in node.flags(), ["--data", tmp_path]:
        gql(*flags, "-c", "CREATE TABLE keyed (n INT PRIMARY KEY)")
        for failing in (
            "INSERT INTO keyed VALUES (1)",
            "INSERT INTO absent VALUES (1)",
            "VACUUM",
            "\\copy keyed from absent.csv\n",
            "\\timing off\nUPDAT keyed;\\timing off\n",
            "FROM absent",
        ):
            script = f"BEGIN; INSERT INTO keyed VALUES (1); {failing}; COMMIT; FROM keyed"
            assert gql(*flags, "--bail=false", "-c", script)[:2] == (
                1,
                "n\n" + "1\n" * (failing == "FROM absent"),
            )
        assert gql(*flags, "-qc", "BEGIN; DROP TABLE keyed") == (
            1,
            "",
            "error: the transaction has no COMMIT, and is rolled back\n",
        )
        script = f"CREATE TEMP TABLE t AS FROM keyed; BEGIN; DELETE FROM t; \\copy reads from {BAM}\nROLLBACK; FROM t; FROM reads"
        code, rows, error = gql(*flags, "-qc", script)
        assert (code, rows) == (1, "n\n1\n") and "unknown table `reads`" in error


@pytest.mark.parametrize(
    ("ours", "theirs", "rows"),
    [
        ("INSERT INTO t VALUES (2)", "INSERT INTO t VALUES (3)", [1, 2, 3]),
        ("UPDATE t SET n = 2", "INSERT INTO t VALUES (3)", [2, 3]),
        ("UPDATE t SET n = 2", "UPDATE t SET n = 3", None),
        ("INSERT INTO t VALUES (2)", "ALTER TABLE t ADD COLUMN m INT", None),
        ("DROP TABLE t", "INSERT INTO t VALUES (3)", None),
        ("CREATE TABLE new AS FROM t", "CREATE VIEW new AS FROM t", None),
        ("INSERT INTO k VALUES (1)", "INSERT INTO k VALUES (1)", None),
    ],
)
def test_the_first_to_commit_wins(node, ours, theirs, rows):
    session = node.session()
    session.sql(
        f"CREATE OR REPLACE TABLE t AS SELECT 1 AS n; CREATE OR REPLACE TABLE k (n INT PRIMARY KEY); BEGIN; {ours}"
    )
    node.sql(theirs)
    before = send(node, "FROM t ORDER BY n")
    assert session.post("COMMIT").status_code == (200 if rows else 409)
    assert send(session, "FROM t ORDER BY n") == (rows or before)


def test_a_dropped_sample_conflicts_with_a_load(node):
    node.load(VCF, table="calls", name="a.vcf")
    session = node.session()
    session.sql("BEGIN; DROP SAMPLE 'secret_sample' FROM calls")
    node.load(VCF.replace("\t8\t", "\t9\t"), table="calls", name="b.vcf")
    assert session.post("COMMIT").status_code == 409
    session.sql("BEGIN; DROP TABLE calls")
    assert session.call("POST /v1/load?on_bad_record=skp", data=VCF).status_code == 400
    assert "rolled back" in session.error("COMMIT")


def test_flight_has_transaction_calls_only_on_request(node):
    with pytest.warns(Warning, match="autocommit"), node.adbc() as released:
        fetch(released, "CREATE TABLE f AS SELECT 1 AS n; BEGIN; DELETE FROM f; ROLLBACK")
    with node.adbc(transactions=True) as connection, connection.cursor() as cursor:
        for end, rows in (connection.rollback, [1]), (connection.commit, [2, 3]):
            cursor.adbc_ingest("f", pa.table({"n": [2]}), mode="append")
            cursor.executemany("UPDATE f SET n = ? WHERE n = ?", [(3, 2), (2, 1)])
            assert send(node, "FROM f") == [1]
            end()
            assert send(node, "FROM f ORDER BY n") == rows
        fetch(connection, "DELETE FROM f")
        node.sql("UPDATE f SET n = 0")
        with pytest.raises(dbapi.Error, match="another transaction"):
            connection.commit()
        with pytest.raises(dbapi.Error, match="transaction"):
            fetch(connection, "DELETE FROM f")
    with node.adbc(transactions=True) as uncommitted:
        fetch(uncommitted, "DELETE FROM f")
    assert send(node, "FROM f") == [0, 0]


def test_the_rest_of_a_lost_transaction_does_not_commit(start, tmp_path):
    node, pause = start(), tmp_path / "pause"
    node.sql("CREATE TABLE t (n INT)")
    os.mkfifo(pause)
    script = f"BEGIN; INSERT INTO t VALUES (1); \\i {pause}\nINSERT INTO t VALUES (2); INSERT INTO t VALUES (3); COMMIT; INSERT INTO t VALUES (4)"
    with (
        node.adbc() as connection,
        subprocess.Popen(["gql", *node.flags(), "--bail=false", "-c", script], executable=GENOMDB) as shell,
    ):
        with pause.open("w"):
            fetch(connection, "BEGIN; INSERT INTO t VALUES (5)")
            node.kill()
            node.start()
        assert shell.wait(PATIENCE_S) == 1
        for statement in "INSERT INTO t VALUES (6)", "FROM t", "COMMIT":
            with pytest.raises(dbapi.Error, match="is lost"):
                fetch(connection, statement)
        assert fetch(connection, "ROLLBACK; FROM t") == [(4,)]
