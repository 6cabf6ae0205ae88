"""Runs GenomDB and its peers in one directory."""

import contextlib
import csv
import json
import os
import shlex
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import duckdb

Row = dict[str, Any]


@dataclass(frozen=True)
class Shell:
    genomdb: Path
    directory: Path

    def run(self, command: str) -> str:
        """Returns the output of a command, in which `genomdb` is the program under test."""
        path = f"{self.genomdb.resolve().parent}:{os.environ['PATH']}"
        environment = os.environ | {"PATH": path, "GENOMDB_DATA": "data", "XDG_STATE_HOME": os.devnull}
        done = subprocess.run(
            ["bash", "-o", "pipefail", "-ec", command],
            cwd=self.directory,
            env=environment,
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            raise RuntimeError(f"{command}\n{done.stdout[-1000:]}{done.stderr[-2000:]}")
        return done.stdout

    def query(self, statement: str) -> list[Row]:
        lines = self.run(f"genomdb query --format ndjson {shlex.quote(statement)}").splitlines()
        return [json.loads(line) for line in lines if line.startswith("{")]

    def duckdb(self, statement: str) -> list[list[Any]]:
        """Returns the rows of DuckDB, which finds files by the working directory of the whole process."""
        with contextlib.chdir(self.directory), duckdb.connect() as connection:
            return [list(row) for row in connection.execute(statement).fetchall()]

    def table(self, name: str) -> list[Row]:
        """Reads a report of plink2."""
        lines = (self.directory / name).read_text().lstrip("#").splitlines()
        return list(csv.DictReader(lines, delimiter="\t"))
