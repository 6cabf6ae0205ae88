"""Runs what a container of deploy/Dockerfile would run, as a local process."""

import json
import os
import re
import socket
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path

ROOT = Path(__file__).parents[2]
DEPLOY = ROOT / "deploy"
GENOMDB = Path(os.environ["GENOMDB_BINARY"])
PATIENCE_S = 300

IMAGE = (DEPLOY / "Dockerfile").read_text().split("\nFROM ")[-1]
IMAGE_ENV = dict(re.findall(r"^ENV (\w+)=(.*)", IMAGE, re.MULTILINE))
ENTRYPOINT, CMD = map(json.loads, re.findall(r"^(?:ENTRYPOINT|CMD) (.*)", IMAGE, re.MULTILINE))
HEALTHCHECK = re.search(r"HEALTHCHECK .*\n +CMD (.*)", IMAGE)[1]
# No proxy, kubeconfig or setting of the user reaches a process.
ENV = {"PATH": f"{GENOMDB.parent}:{os.environ['PATH']}"}


def run(*command, env=None, code=0):
    """Returns the standard output of a command, or its standard error if it has to fail."""
    done = subprocess.run(
        command, env=ENV | (env or {}), capture_output=True, text=True, timeout=2 * PATIENCE_S, check=False
    )
    assert done.returncode == code, f"{command}: {done.stdout}{done.stderr}"
    return done.stderr if code else done.stdout


@contextmanager
def running(*command, env=None, **options):
    with subprocess.Popen(command, env=ENV | (env or {}), text=True, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def until(condition):
    deadline = time.monotonic() + PATIENCE_S
    while not (result := condition()):
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.1)
    return result


def read_until(stream, text):
    """Returns the lines of a stream, up to the first that contains a text."""
    lines = ""
    while text not in lines:
        line = stream.readline()
        assert line, lines
        lines += line
    return lines


class Network:
    """Gives each port of each host a free port of the loopback."""

    def __init__(self):
        self.reserved = {}

    def address(self, host, port):
        if (host, int(port)) not in self.reserved:
            # A socket that does not listen keeps the port from others, yet lets a server bind it.
            holder = socket.socket()
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            holder.bind(("127.0.0.1", 0))
            self.reserved.setdefault((host, int(port)), holder)
        return f"127.0.0.1:{self.reserved[host, int(port)].getsockname()[1]}"


class Container:
    """Translates the addresses and mounted paths of a container to those of this machine."""

    def __init__(self, network, host, mounts, env):
        self.network, self.host, self.mounts = network, host, mounts
        self.env = {name: self.translate(value) for name, value in (IMAGE_ENV | env).items()}

    def translate(self, text):
        def address(match):
            is_own = match[1] in ("0.0.0.0", "127.0.0.1")
            return self.network.address(self.host if is_own else match[1], match[2])

        text = re.sub(r"([\w.-]+):(7400|7480)\b", address, text)
        mounted = "|".join(map(re.escape, self.mounts))
        return re.sub(rf"(?<![\w/])({mounted})(?![\w-])", lambda match: str(self.mounts[match[1]]), text)

    def start(self, args=CMD, entrypoint=ENTRYPOINT, **options):
        return running(*map(self.translate, [*entrypoint, *args]), env=self.env, **options)

    def exec(self, *command, code=0):
        return run(*map(self.translate, command), env=self.env, code=code)
