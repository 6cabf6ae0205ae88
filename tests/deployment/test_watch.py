"""`cargo xtask cluster --watch`, with a script as the binary that changes."""

import re
from subprocess import PIPE

from container import GENOMDB, read_until, run, running


def test_a_broken_build_stops_one_node_and_the_next_restarts_all(stack, tmp_path):
    binary, starts = tmp_path / "program", tmp_path / "starts"

    def build(on_serve):
        binary.write_text(f'#!/bin/sh\n[ "$1" = serve ] && {on_serve}\nexec "{GENOMDB}" "$@"\n')
        binary.chmod(0o755)

    build("true")
    command = ("xtask", "cluster", "--watch", "--binary", binary, "--dir", tmp_path)
    task = stack.enter_context(running(*command, stdout=PIPE))
    stack.callback(task.wait)
    stack.callback(task.terminate)
    connect = "--connect=" + re.search(r"GENOMDB_CONNECT=(.*)", read_until(task.stdout, "Ctrl-C"))[1]
    build("exit 1")
    assert read_until(task.stdout, "waiting for the next change").count("restarting") == 1
    run("genomdb", "kv", "put", "key", "kept", connect)
    build(f'echo "$3" >>"{starts}"')
    steps = re.findall("restarting|ready", read_until(task.stdout, "up to date"))
    assert (steps, starts.read_text()) == (["restarting", "ready"] * 3, "1\n2\n3\n")
    assert "kept" in run("genomdb", "kv", "get", "key", connect)
