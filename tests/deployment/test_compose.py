"""The services of the compose file, as local processes with the settings of the image."""

import json
import shutil
from subprocess import PIPE

from container import DEPLOY, HEALTHCHECK, Container, Network, read_until, run, until


def containers(directory):
    command = ("docker-compose", "--file", DEPLOY / "compose.yaml", "config", "--format=json")
    # `config` needs no engine, and is given none.
    env = {"HOME": directory, "GENOMDB_INPUT": directory, "DOCKER_HOST": f"unix://{directory}/none"}
    compose, network = json.loads(run(*command, env=env)), Network()
    for name, service in compose["services"].items():
        assert [(port["host_ip"], port["target"]) for port in service["ports"]] == [("127.0.0.1", 7480)]
        [config], file = service["configs"], directory / f"{name}.yaml"
        mounts = {volume["target"]: directory / volume["source"] for volume in service["volumes"]}
        container = Container(network, name, mounts | {config["target"]: file}, service["environment"])
        file.write_text(container.translate(compose["configs"][config["source"]]["content"]))
        yield container


def test_five_services_form_one_cluster(stack, tmp_path):
    nodes = list(containers(tmp_path))
    processes = [stack.enter_context(node.start(stdout=PIPE)) for node in nodes]
    clusters = {read_until(process.stdout, "listens").split()[4] for process in processes}
    assert (len(nodes), len(clusters)) == (5, 1)
    first, last = nodes[0], nodes[-1]
    until(lambda: list(first.mounts["/state"].rglob("NODE")))
    (tmp_path / "token").write_text(first.exec("genomdb", "token", "create", "admin", "--role=admin"))
    (tmp_path / "a.csv").write_text("sample\nS1\n")
    query = (
        "genomdb",
        "query",
        last.translate("--host=http://127.0.0.1:7480"),
        last.translate("FROM '/input/a.csv'"),
    )
    assert "S1" in run(*query, "--token-file", tmp_path / "token")

    for process in processes[:-1]:
        process.kill()
        process.wait()
    assert last.exec("sh", "-c", HEALTHCHECK) == "ok\n", "a node is healthy without a quorum"
    first.exec("sh", "-c", HEALTHCHECK, code=7)

    shutil.rmtree(first.mounts["/data"])
    del first.env["GENOMDB_CONFIG"]
    assert "may not be mounted" in first.exec("genomdb", "serve", "--listen=127.0.0.1:7400", code=3)


def test_scripts():
    run("shellcheck", DEPLOY / "form-cluster.sh", DEPLOY / "debian/postinst", DEPLOY / "debian/prerm")
