"""A server with tokens, and the tools that the tests use on it."""

import copy
import json
import os
import re
import shutil
import subprocess
import threading
import time
from contextlib import closing
from pathlib import Path

import pytest
import requests
from adbc_driver_flightsql import dbapi
from pyarrow import flight

ROOT = Path(__file__).resolve().parents[2]
GENOMDB = os.environ["GENOMDB_PROGRAM"]
BAM = ROOT / "examples/data/NA12878.chr11_chr20.bam"
PATIENCE_S = 180


def run(*command, check=True, **options):
    if not shutil.which(command[0]):
        (pytest.fail if os.environ.get("GENOMDB_ORACLES") == "required" else pytest.skip)(f"no {command[0]}")
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False, **options)
    assert done.returncode == 0 or not check, done.stdout + done.stderr
    return done.stdout if check else done.stdout + done.stderr


def gql(*arguments, **options):
    """Runs the shell; returns its exit code and both outputs."""
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "input": b""} | options
    done = subprocess.run(["gql", *arguments], executable=GENOMDB, timeout=PATIENCE_S, check=False, **options)
    return done.returncode, (done.stdout or b"").decode(errors="replace"), (done.stderr or b"").decode()


def until(condition):
    """Polls until a condition holds, and returns its value."""
    deadline = time.monotonic() + PATIENCE_S
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition never held"
        threading.Event().wait(0.1)
    return value


class Node:
    def __init__(self, directory, join):
        self.directory, self.data, self.process = directory, directory / "data", None
        self.address = self.host = "127.0.0.1:0"
        self.headers = {}
        self.joining = ["--join", join.address] if join else []
        create = [GENOMDB, "token", "create", "admin", "--role", "admin", "--data", self.data]
        self.tokens = join.tokens if join else {"admin": run(*create).strip()}

    def start(self, *options, **environment):
        command = [GENOMDB, "serve", "--listen", self.address, "--http", self.host, "--auth", "on"]
        command += ["--data", self.data, "--allow-load-from", self.directory, *self.joining, *options]
        environment = os.environ | {"XDG_STATE_HOME": os.devnull} | environment
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment)
        lines = self.process.stdout.readline() + self.process.stdout.readline()
        self.address, self.host = re.findall(r"127\.0\.0\.1:\d+", lines)
        self.url = f"http://{self.host}"
        return self

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.communicate()

    def token(self, name, role):
        self.tokens[name] = self.call("POST /v1/tokens", json={"name": name, "role": role}).json()["token"]

    def authorization(self, user="admin"):
        return {"authorization": f"Bearer {self.tokens[user]}"} if user else {}

    def call(self, route, user="admin", headers=None, **options):
        method, path = route.split(" ", 1)
        headers = self.authorization(user) | self.headers | (headers or {})
        return requests.request(method, self.url + path, headers=headers, timeout=PATIENCE_S, **options)

    def post(self, query, user="admin", format="json", headers=None, **more):
        return self.call("POST /v1/query", user, headers, json={"query": query, "format": format, **more})

    def sql(self, script, user="admin", **more):
        """Returns the rows of the last statement as tuples, or its message."""
        for statement in script.split(";"):
            response = self.post(statement, user, **more)
            assert response.ok, (statement, response.text)
        return response.json().get("message") or [tuple(row.values()) for row in response.json()["rows"]]

    def error(self, query, user="admin"):
        response = self.post(query, user)
        assert not response.ok, (query, response.text)
        return response.json()["detail"]

    def load(self, content, user="admin", **parameters):
        response = self.call("POST /v1/load", user, params=parameters, data=content)
        assert response.ok, response.text

    def shell(self, query, format="json"):
        """Returns what the command line prints, without the server's HTTP."""
        text = run(GENOMDB, "query", "--connect", self.address, "--format", format, query)
        return json.loads(text) if format == "json" else text

    def grpcurl(self, method, message, user="admin", *options):
        headers = [f"-H={name}: {value}" for name, value in self.authorization(user).items()]
        command = ["grpcurl", "-plaintext", *headers, *options, "-d", "@", self.host]
        return run(*command, f"genomdb.kv.v1.KeyValue/{method}", input=json.dumps(message), check=False)

    def flight(self, user="admin"):
        headers = [(name.encode(), value.encode()) for name, value in self.authorization(user).items()]
        return flight.connect(f"grpc://{self.host}"), flight.FlightCallOptions(PATIENCE_S, headers=headers)

    def flags(self, user="admin"):
        return ["--host", self.url, "--token", self.tokens[user]]

    def session(self, user="admin", **parameters):
        """Returns the same node, whose requests are all of this user, in a new session."""
        own = copy.copy(self)
        response = self.call("POST /v1/sessions", user, params=parameters)
        response.raise_for_status()
        own.id = response.json()["id"]
        own.headers = self.authorization(user) | {"x-genomdb-session": own.id}
        return own

    def adbc(self, cookies=True, transactions=False):
        options = {"username": "admin", "password": self.tokens["admin"]}
        options["adbc.flight.sql.rpc.with_cookie_middleware"] = str(cookies).lower()
        if transactions:
            options["adbc.flight.sql.rpc.call_header.x-genomdb-transactions"] = "on"
        return dbapi.connect(f"grpc://{self.host}", db_kwargs=options)


def fetch(connection, script, values=None):
    """Returns the rows of the last statement through a connection of DB-API."""
    with closing(connection.cursor()) as cursor:
        for statement in script.split(";"):
            cursor.execute(statement, values)
        return [tuple(row) for row in cursor.fetchall()]
