"""A GenomDB server of the run's own, and an HTTP client of it."""

import json
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPConnection, HTTPException, IncompleteRead
from itertools import islice
from pathlib import Path
from urllib.parse import urlencode

import pyarrow.ipc

from results import QueryError, Rows, normalized

TIMEOUT_S = 300
CLUSTER_SETTINGS = """
settings: {query.distributed: always}
placement: {range_bytes_max: 65536, disk_used_percent_max: 99}
"""

Settings = dict[str, int | bool]


class ServerLost(Exception):
    """The server ended or stopped responding."""


class Server:
    def __init__(
        self, connection: HTTPConnection, program: Path, location: list[str], tokens: dict[str, str]
    ) -> None:
        self._tokens = tokens
        self._connection = connection
        self.program, self.location = program, location
        self._queries = 0
        self.url = f"http://{connection.host}:{connection.port}"

    def query(self, sql: str, settings: Settings | None = None, user: str = "admin") -> Rows:
        self._queries += 1
        request = {
            "query": sql,
            "settings": settings or {},
            "format": "arrow",
            "timeout_ms": TIMEOUT_S * 1000,
        }
        table = pyarrow.ipc.open_stream(self._post("/v1/query", request, user)).read_all()
        return normalized(zip(*(column.to_pylist() for column in table.columns), strict=True))

    def execute(self, sql: str) -> None:
        self._post("/v1/query", {"query": sql})

    def execute_locally(self, sql: str) -> None:
        """Runs statements that HTTP refuses, on the server's data directory."""
        self.run_command("query", sql)

    def run_command(self, name: str, *arguments: str) -> None:
        command: list[str | Path] = [self.program, name, *self.location, *arguments]
        done = subprocess.run(command, check=False, capture_output=True, text=True)
        if done.returncode:
            raise QueryError(done.stderr)

    def download(self, sql: str, format_: str | None = None) -> bytes:
        return self._post("/v1/query", {"query": sql} | ({"format": format_} if format_ else {}))

    def fetch(self, request: object, is_kept: bool) -> bytes:
        """Returns a result as it is streamed, or after the server has kept all of it."""
        self._request(
            "POST", "/v1/query", json.dumps(request).encode(), prefer="respond-async, wait=60" * is_kept
        )
        return self._response()

    def load(self, path: Path, **options: str) -> None:
        self._post(f"/v1/load?{urlencode(options)}", {"path": str(path)})

    def distributed_queries(self) -> int:
        """Returns how many queries have run on several nodes."""
        self._request("GET", "/metrics")
        count = re.search(rb"^genomdb_queries_distributed_total (\d+)", self._response(), re.MULTILINE)
        return int(count[1]) if count else 0

    def token(self, user: str) -> str:
        return self._tokens[user]

    def query_count(self) -> int:
        return self._queries

    def _request(
        self, method: str, route: str, body: bytes | None = None, user: str = "admin", prefer: str = ""
    ) -> None:
        """Sends a request on a new connection, since the server may have closed an idle one."""
        authorization = {"Authorization": f"Bearer {self._tokens[user]}"} if self._tokens else {}
        self._connection.close()
        self._connection.request(
            method, route, body, {"Content-Type": "application/json", "Prefer": prefer} | authorization
        )

    def _post(self, route: str, request: object, user: str = "admin") -> bytes:
        try:
            self._request("POST", route, json.dumps(request).encode(), user)
            return self._response()
        except (OSError, HTTPException) as error:
            raise ServerLost(f"{error!r} during {request}") from error

    def _response(self) -> bytes:
        response = self._connection.getresponse()
        try:
            body = response.read()
        except IncompleteRead:
            # A query that fails after its first row breaks the connection; the query log has the error.
            self._request("GET", f"/v1/queries/{response.headers['X-GenomDB-Query-Id']}")
            status = json.load(self._connection.getresponse())
            raise QueryError(status.get("error") or status) from None
        if response.status >= 400:
            problem = json.loads(body)
            span = range(problem["offset"], problem["end"]) if "offset" in problem else None
            raise QueryError(f"{response.status} {problem['detail']}", span)
        return body


@contextmanager
def serve(genomdb: Path, directory: Path, nodes: int = 1, roles: tuple[str, ...] = ()) -> Iterator[Server]:
    """Runs a server on `directory`/data that may read the files in `directory`; with more nodes, a cluster.

    With `roles`, it asks for tokens, and has one named after each role.
    """
    create: list[str | Path] = [genomdb, "token", "create", "--data", directory / "data", "--role"]
    tokens = {
        role: subprocess.run([*create, role, role], check=True, capture_output=True, text=True).stdout.strip()
        for role in roles
    }
    with ExitStack() as stack:
        settings = directory / "server.yaml"
        settings.write_text(CLUSTER_SETTINGS if nodes > 1 else "")
        command: list[str | Path] = [genomdb, "serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"]
        command += ["--allow-load-from", directory, "--config", settings, "--auth", "on" if roles else "off"]
        address, port = stack.enter_context(_node(command, directory / "data"))
        for node in range(2, nodes + 1):
            joining = [*command, "--node-id", str(node), "--join", address]
            stack.enter_context(_node(joining, directory / f"data{node}"))
        place = ["--data", str(directory / "data")]
        if nodes > 1:
            place = ["--connect", address]
            for action in (["settings", "--moves-per-minute", "600"], ["status", "--wait", "300"]):
                subprocess.run([genomdb, "cluster", *action, *place], check=True, capture_output=True)
        connection = stack.enter_context(closing(HTTPConnection("127.0.0.1", port, timeout=2 * TIMEOUT_S)))
        yield Server(connection, genomdb, place, tokens)


@contextmanager
def _node(command: list[str | Path], data: Path) -> Iterator[tuple[str, int]]:
    """Runs a node; yields its address for other nodes, and its port for HTTP."""
    log_path = data.with_suffix(".log")
    environment = os.environ | {"XDG_STATE_HOME": os.devnull}
    with (
        log_path.open("w") as log,
        subprocess.Popen(
            [*command, "--data", data], stdout=subprocess.PIPE, stderr=log, text=True, env=environment
        ) as process,
    ):
        try:
            lines = "".join(islice(process.stdout or [], 2))
            addresses = re.search(r"listens at (\S+)\n.*http://127\.0\.0\.1:(\d+)", lines)
            if addresses is None:
                raise ServerLost("the server ended before it printed its address")
            yield addresses[1], int(addresses[2])
        except ServerLost as error:
            raise ServerLost(f"{error}\n{log_path.read_text()[-1000:]}") from error
        finally:
            process.kill()
