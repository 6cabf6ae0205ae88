"""Signals, threads, forks and the commands."""

import functools
import http.server
import multiprocessing
import os
import signal
import subprocess
import sys
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pyarrow as pa
import pyarrow.compute as pc
import pytest
from conftest import BAM, DATA, ENDLESS, GENOMDB, run, serve

import genomdb

shared = {}


def endless_queries(db):
    return db.sql("SELECT count(*) FROM system.queries WHERE text LIKE 'SELECT sum%'").fetchone()[0]


def test_the_import_needs_no_other_package():
    folder = os.path.dirname(genomdb.__path__[0])
    subprocess.run([sys.executable, "-S", "-c", "import genomdb"], cwd=folder, check=True)


def test_ctrl_c_stops_a_query_while_other_threads_run(db):
    def interrupt():
        while not endless_queries(db):
            pass
        os.kill(os.getpid(), signal.SIGINT)

    threading.Thread(target=interrupt, daemon=True).start()
    with pytest.raises(KeyboardInterrupt):
        db.sql(ENDLESS)
    assert any(endless_queries(db) == 0 for _ in range(1000))


def test_ctrl_c_takes_a_load_back(local, tmp_path):
    def write():
        with open(tmp_path / "pipe", "w") as pipe:
            pipe.write("c\t1\t2\n" * 100_000)
            os.kill(os.getpid(), signal.SIGINT)
            with pytest.raises(BrokenPipeError):
                while True:
                    os.write(pipe.fileno(), b"c\t1\t2\n" * 100)

    os.mkfifo(tmp_path / "pipe")
    threading.Thread(target=write, daemon=True).start()
    with pytest.raises(KeyboardInterrupt):
        local.load(tmp_path / "pipe", "interrupted", format="bed")
    with pytest.raises(genomdb.NotFoundError):
        local.sql("FROM interrupted")


def count(number):
    db = shared["db"]
    db.kv.add(shared["key"])
    return db.sql("SELECT count(*) FROM reads WHERE pos % 8 = ?", [number]).fetchone()[0]


@pytest.mark.parametrize("pool", [ThreadPoolExecutor, multiprocessing.get_context("fork").Pool])
def test_threads_and_children_share_a_connection(db, pool):
    shared.update(db=db, key=str(pool))
    expected, unread = list(map(count, range(8))), db.sql("FROM range(1000000)")
    with pool(3) as workers:
        assert list(workers.map(count, range(8))) == expected
    assert db.kv.add(shared["key"], 0) == 16
    assert len(unread.arrow()) == 1000000


def descend(depth):
    if depth and (child := os.fork()):
        os._exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
    found = shared["db"].sql("SELECT twice(a) FROM inherited").fetchall()
    return descend(depth - 1) if depth else os._exit(found != [(42,)])


def test_grandchildren_keep_frames_and_functions(local):
    shared["db"] = local
    local.register("inherited", pa.table({"a": [21]}))
    local.create_function("twice", lambda a: pc.multiply(a, 2), int)
    child = multiprocessing.get_context("fork").Process(target=descend, args=[2])
    child.start()
    child.join()
    assert child.exitcode == 0


def test_a_child_works_without_memfd_as_on_macos(tmp_path):
    script = """
import os, sys
del os.memfd_create
import genomdb
db = genomdb.connect(sys.argv[1])
db.sql("CREATE TABLE t AS VALUES (42)")
if os.fork() == 0:
    print(db.sql("FROM t").fetchall(), flush=True)
    os._exit(0)
os.wait()"""
    assert run(sys.executable, "-c", script, tmp_path / "data").strip() == "[(42,)]"


def count_of_url(url):
    return shared["db"].sql(f"SELECT count(*) FROM '{url}'").fetchone()


def test_a_child_reads_remote_files(local):
    shared["db"] = local
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=DATA)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}/calls.vcf"
        assert count_of_url(url) == (3,)
        with multiprocessing.get_context("fork").Pool(1) as pool:
            assert pool.apply_async(count_of_url, [url]).get(120) == (3,)
        server.shutdown()


def test_a_child_does_not_keep_the_directory_of_its_killed_parent(tmp_path):
    script = """
import os, sys, genomdb
db = genomdb.connect(sys.argv[1])
db.kv.put("key", "value")
if os.fork() == 0:
    print(flush=True)
sys.stdin.read()"""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", script, tmp_path / "data"], **pipes) as parent:
        parent.stdout.readline()
        parent.kill()
        parent.wait()
        assert run(*GENOMDB, "kv", "get", "key", "--data", tmp_path / "data") == "value"


def test_python_ends_cleanly_amid_a_query_and_leaves_nothing(tmp_path):
    script = f"""
import genomdb, pyarrow
print(genomdb.sql("SELECT count(*) FROM '{BAM}'").fetchall())
db, one = genomdb.connect(":memory:"), pyarrow.table({{"a": [1]}})
db.create_function("same", lambda values: values, int)
result = db.sql("CREATE TABLE t (a INT); SELECT same(value) FROM one, range(1000000000)")"""
    environment = {**os.environ, "TMPDIR": str(tmp_path)}
    done = subprocess.run(
        [sys.executable, "-c", script], cwd=tmp_path, env=environment, capture_output=True, check=False
    )
    assert (done.returncode, done.stdout, done.stderr, os.listdir(tmp_path)) == (0, b"[(3278,)]\n", b"", [])


def test_a_closed_connection(tmp_path):
    with genomdb.connect(tmp_path / "data") as db:
        unread = db.sql("FROM range(1000000)")
    for use in (unread.arrow, db.cursor, lambda: db.sql("SELECT 1"), lambda: db.kv.get("a")):
        with pytest.raises(genomdb.InterfaceError, match="closed"):
            use()
    db.close()


def test_the_commands_and_the_web_ui(tmp_path):
    data = tmp_path / "data"
    run(*GENOMDB, "load", BAM, "--data", data)
    gql = "import sys; from genomdb._programs import main; sys.argv[0] = '/bin/gql'; sys.exit(main())"
    assert (
        run(sys.executable, "-c", gql, data, "-csv", "-c", "SELECT count(*) AS n FROM reads") == "n\n3278\n"
    )
    assert (
        subprocess.run([*GENOMDB, "query", "--data", tmp_path / "none", "FROM reads"], check=False).returncode
        == 3
    )
    token = run(*GENOMDB, "token", "create", "me", "--role", "reader", "--data", data).strip()
    with serve(data, "--auth", "on") as url:
        assert b"<script" in urllib.request.urlopen(url).read()
        assert genomdb.connect(url, token=token).sql("SELECT count(*) FROM reads").fetchone() == (3278,)
        with pytest.raises(genomdb.OperationalError, match="needs a writer"):
            genomdb.connect(url, token=token).sql("DROP TABLE reads")
