"""A GenomDB server of the run's own, and one persistent HTTP connection to it."""

import json
import re
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException, IncompleteRead
from pathlib import Path
from urllib.parse import urlencode

import pyarrow.ipc

from results import QueryError, Rows, normalized

TIMEOUT_S = 60

Settings = dict[str, int | bool]


class ServerLost(Exception):
    """The server ended or stopped responding."""


class Server:
    def __init__(self, connection: HTTPConnection, query_command: list[str | Path]) -> None:
        self._connection = connection
        self._query_command = query_command
        self.url = f"http://{connection.host}:{connection.port}"

    def query(self, sql: str, settings: Settings | None = None) -> Rows:
        request = {
            "query": sql,
            "settings": settings or {},
            "format": "arrow",
            "timeout_ms": TIMEOUT_S * 1000,
        }
        table = pyarrow.ipc.open_stream(self._post("/v1/query", request)).read_all()
        return normalized(zip(*(column.to_pylist() for column in table.columns), strict=True))

    def execute(self, sql: str) -> None:
        self._post("/v1/query", {"query": sql})

    def execute_locally(self, sql: str) -> None:
        """Runs statements that HTTP refuses, on the server's data directory."""
        done = subprocess.run([*self._query_command, sql], check=False, capture_output=True, text=True)
        if done.returncode:
            raise QueryError(done.stderr)

    def download(self, sql: str, format_: str | None = None) -> bytes:
        return self._post("/v1/query", {"query": sql} | ({"format": format_} if format_ else {}))

    def load(self, path: Path, **options: str) -> None:
        self._post(f"/v1/load?{urlencode(options)}", {"path": str(path)})

    def _post(self, route: str, request: object) -> bytes:
        try:
            body = json.dumps(request).encode()
            self._connection.request("POST", route, body, {"Content-Type": "application/json"})
            return self._response()
        except (OSError, HTTPException) as error:
            raise ServerLost(f"{error!r} during {request}") from error

    def _response(self) -> bytes:
        response = self._connection.getresponse()
        try:
            body = response.read()
        except IncompleteRead:
            # A query that fails after its first row breaks the connection; the query log has the error.
            self._connection.close()
            self._connection.request("GET", f"/v1/queries/{response.headers['X-GenomDB-Query-Id']}")
            status = json.load(self._connection.getresponse())
            raise QueryError(status.get("error") or status) from None
        if response.status >= 400:
            raise QueryError(f"{response.status} {json.loads(body)['detail']}")
        return body


@contextmanager
def serve(genomdb: Path, directory: Path) -> Iterator[Server]:
    """Runs a server on `directory`/data that may read the files in `directory`."""
    command = [genomdb, "serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"]
    command += ["--data", directory / "data", "--allow-load-from", directory]
    log_path = directory / "server.log"
    with log_path.open("w") as log, subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log) as process:
        try:
            addresses = (re.search(rb"http://127\.0\.0\.1:(\d+)", line) for line in process.stdout or [])
            address = next(filter(None, addresses), None)
            if address is None:
                raise ServerLost("the server ended before it printed its address")
            with closing(HTTPConnection("127.0.0.1", int(address[1]), timeout=2 * TIMEOUT_S)) as connection:
                yield Server(connection, [genomdb, "query", "--data", directory / "data"])
        except ServerLost as error:
            raise ServerLost(f"{error}\n{log_path.read_text()[-1000:]}") from error
        finally:
            process.kill()
