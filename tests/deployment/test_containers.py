"""The image and the Compose cluster in real containers: Podman, as root, in namespaces of the test."""

import shutil
import signal

from container import DEPLOY, ENV, GENOMDB, PATIENCE_S, ROOT, run, running, until

BAM = ROOT / "examples/data/NA12878.chr11_chr20.bam"
SETTINGS = """
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "{0}/tmp"
[network]
network_backend = "netavark"
network_config_dir = "{0}/networks"
"""
# The first process of the namespaces; all containers end with it. Without systemd, nothing else runs health checks.
ENGINE = """
mount -t tmpfs tmpfs /run && ip link set lo up || exit
podman import --quiet base.tar docker.io/library/debian:bookworm-slim || exit
podman system service --time 0 "$DOCKER_HOST" &
while sleep 3; do podman ps --quiet --filter health=starting | xargs -r -n 1 podman healthcheck run; done
"""


def base_image(file):
    """Makes Debian from this machine's package sources. It has the image's packages, so a build needs no network."""
    sources = run("sh", "-c", "ls /etc/apt/sources.list /etc/apt/sources.list.d/debian.sources; true").split()
    packages = ("--variant=apt", "--include=passwd,ca-certificates,curl")
    settings = "--setup-hook=sync-in /etc/apt/apt.conf.d /etc/apt/apt.conf.d"
    offline = '--customize-hook=rm -r "$1"/etc/apt/sources.list*'
    run("mmdebstrap", *packages, settings, offline, "bookworm", file, *sources)


def start_engine(stack, directory):
    """Returns a function that runs a command beside the containers."""
    base_image(directory / "base.tar")
    (directory / "containers.conf").write_text(SETTINGS.format(directory))
    storage = f'[storage]\ndriver = "overlay"\ngraphroot = "{directory}/images"\nrunroot = "/run/images"\n'
    (directory / "storage.conf").write_text(storage)
    (directory / "docker").write_text('#!/bin/sh\nshift\nexec docker-compose "$@"\n')
    (directory / "docker").chmod(0o755)
    env = {
        "PATH": f"{directory}:{ENV['PATH']}",
        "HOME": directory,
        "CONTAINERS_CONF": directory / "containers.conf",
        "CONTAINERS_STORAGE_CONF": directory / "storage.conf",
        "DOCKER_HOST": f"unix://{directory}/socket",
        "DOCKER_BUILDKIT": "0",
        "GENOMDB_INPUT": BAM.parent,
    }
    unshare = ("unshare", "--net", "--pid", "--mount-proc", "--kill-child")
    engine = stack.enter_context(running(*unshare, "sh", "-c", ENGINE, env=env, cwd=directory))
    until(lambda: (directory / "socket").exists() or engine.poll() is not None)
    assert engine.poll() is None

    def inside(*command):
        output = run("nsenter", f"--net=/proc/{engine.pid}/ns/net", *command, env=env)
        print("$", *command, f"\n{output}")
        return output

    return inside


def test_five_containers_load_a_bam_and_lose_a_node(stack, tmp_path):
    signal.alarm(6 * PATIENCE_S)
    inside, deploy = start_engine(stack, tmp_path), shutil.copytree(DEPLOY, tmp_path / "clone/deploy")
    run("strip", "-o", deploy / "bin/genomdb", GENOMDB)
    assert "0 with too few" in inside(deploy / "form-cluster.sh")
    compose = ("docker", "compose", "--file", deploy / "compose.yaml")
    first = (*compose, "exec", "-T", "node1")
    expected = run("samtools", "view", "-c", "-q", "30", BAM)

    def count(node, table):
        host = ("--host", f"http://127.0.0.1:{7479 + node}", "--token-file", deploy / "admin.token")
        query = f"SELECT count(*) AS n FROM {table} WHERE mapq >= 30"
        return inside("genomdb", "query", *host, "--format=csv", query).removeprefix("n\n")

    inside(*first, "genomdb", "load", f"/input/{BAM.name}")
    assert [count(node, "reads") for node in range(1, 6)] == [expected] * 5

    inside(*compose, "kill", "node2")
    inside(*compose, "down", "--volumes", "node2")
    inside(*first, "gql", "-c", "CREATE TABLE later AS FROM reads")
    assert count(5, "later") == expected

    inside(deploy / "form-cluster.sh")
    assert count(2, "later") == expected
    inside(*first, "genomdb", "cluster", "check", "--all")
    inside(*compose, "down", "--volumes")
