"""The start of nodes under a supervisor: in any order, with lost volumes, and interrupted."""

import json
import shutil
import socket
from subprocess import PIPE

from container import PATIENCE_S, Network, read_until, run, running


def test_an_emptied_first_member_creates_no_second_cluster(stack, tmp_path):
    network, config = Network(), tmp_path / "config.yaml"
    members = [network.address(index, 7400) for index in range(3)]
    config.write_text(json.dumps({"members": members, "http": "off"}))

    def start(index, **options):
        flags = (f"--config={config}", f"--data={tmp_path}/{index}", f"--listen={members[index]}")
        return stack.enter_context(running("genomdb", "serve", *flags, stdout=PIPE, **options))

    processes = [start(index) for index in range(3)]
    identities = [read_until(process.stdout, "listens") for process in processes]
    run("genomdb", "cluster", "status", f"--wait={PATIENCE_S}", f"--connect={members[0]}")
    run("genomdb", "kv", "put", "key", "kept", f"--connect={members[0]}")
    for process in processes:
        process.kill()
        process.wait()
    shutil.rmtree(tmp_path / "0")
    first = start(0, stderr=PIPE)
    read_until(first.stderr, "waiting for the other members")
    assert [process.stdout.readline() for process in (first, start(1), start(2))] == identities
    assert "kept" in run("genomdb", "kv", "get", "key", f"--connect={members[0]}")


def test_sigterm_ends_a_node_that_cannot_join(stack, tmp_path):
    silent = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    flags = (f"--data={tmp_path}", "--listen=127.0.0.1:0", f"--join=127.0.0.1:{silent.getsockname()[1]}")
    node = stack.enter_context(running("genomdb", "serve", *flags))
    with silent.accept()[0]:
        node.terminate()
        assert node.wait() == 0, "the join ran into its timeout"


def test_a_token_is_imported_once(tmp_path):
    def imported(name, text, code):
        (tmp_path / "token").write_text(text)
        flags = ("--role=admin", f"--file={tmp_path}/token", f"--data={tmp_path}/b")
        return run("genomdb", "token", "import", name, *flags, code=code)

    one, two = (
        run("genomdb", "token", "create", name, "--role=admin", f"--data={tmp_path}/a") for name in "xy"
    )
    assert imported("admin", one, 0) == imported("admin", one, 0) == "imported `admin`\n"
    assert "another name" in imported("other", one, 1)
    assert "already exists" in imported("admin", two, 1)
    assert "invalid token" in imported("other", two[:-2], 2)
