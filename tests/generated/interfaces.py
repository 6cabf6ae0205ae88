"""Sends a query with parameters through the shell, HTTP, Flight SQL or the Python package."""

import json
import random
import subprocess
from io import BytesIO
from typing import Any

import polars as pl
import pyarrow as pa
from adbc_driver_flightsql import dbapi

from frames import Frames
from parameters import Value
from result_readers import READERS
from results import QueryError
from server import Server


class Interfaces:
    def __init__(self, server: Server, frames: Frames | None) -> None:
        self._server, self._frames = server, frames
        login = {"username": "admin", "password": server.token("admin")}
        self._flight = dbapi.connect(server.url.replace("http", "grpc"), db_kwargs=login, autocommit=True)

    def embedded(self, sql: str) -> pa.Table:
        """Returns the result of an engine in this process, or else in that of a command."""
        if self._frames:
            table: pa.Table = self._frames.result(sql, None, "arrow", is_remote=False)
            return table
        return pa.ipc.open_stream(self._shell(self._server.location, sql, [], "arrow")).read_all()

    def choose(self, rng: random.Random) -> tuple[str, str, str]:
        """Returns an interface, a format and a reader."""
        interface = rng.choice(["http", "http", "http later", "shell", "shell --host", "flight", "python"])
        if interface == "python" and not self._frames:
            interface = "flight"
        format_ = "arrow" if interface in ("flight", "python") else rng.choice(list(READERS))
        return interface, format_, rng.choice(list(READERS[format_]))

    def read(self, sql: str, values: list[Value], interface: str, format_: str, reader: str) -> Any:
        """Returns the result as the table or data frame of the reader."""
        if interface == "flight":
            return self._fetch(sql, values, reader)
        if interface == "python" and self._frames:
            method = {"pyarrow": "arrow", "pandas": "df", "polars": "pl"}[reader]
            return self._frames.result(sql, values, method, is_remote=True)
        if interface.startswith("http"):
            body = self._server.fetch(
                {"query": sql, "params": values, "format": format_}, interface != "http"
            )
            if format_.startswith("json"):
                body = json.dumps(json.loads(body)["rows"]).encode()
        else:
            remote = ["--host", self._server.url, "--token", self._server.token("admin")]
            body = self._shell(
                self._server.location if interface == "shell" else remote, sql, values, format_
            )
        # Two of the readers refuse JSON lines without a line.
        return pl.DataFrame() if not body and "ndjson" in format_ else READERS[format_][reader](BytesIO(body))

    def _fetch(self, sql: str, values: list[Value], reader: str) -> Any:
        try:
            with self._flight.cursor() as cursor:
                cursor.execute(sql, values or None)
                fetch = {"pyarrow": "fetch_arrow_table", "pandas": "fetch_df", "polars": "fetch_polars"}
                return getattr(cursor, fetch[reader])()
        except dbapi.Error as error:
            raise QueryError(str(error)) from error

    def _shell(self, location: list[str], sql: str, values: list[Value], format_: str) -> bytes:
        flags = [f"--param={number}={json.dumps(value)}" for number, value in enumerate(values, 1)]
        command = ["gql", "--config=none", *location, *flags, "--format", format_, "-c", sql]
        done = subprocess.run(command, executable=self._server.program, check=False, capture_output=True)
        if done.returncode:
            raise QueryError(done.stderr.decode())
        return done.stdout

    def close(self) -> None:
        self._flight.close()
