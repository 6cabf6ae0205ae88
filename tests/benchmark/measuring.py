"""Runs both sides of a workload, and compares their results."""

import filecmp
import math
import shlex
import subprocess
import time
from itertools import zip_longest

import duckdb

Workload = dict[str, str]


class WorkloadError(Exception):
    """A command has failed, or two results differ."""


def run(command: str) -> str:
    done = subprocess.run(
        ["bash", "-o", "pipefail", "-ec", command], capture_output=True, text=True, check=False
    )
    if done.returncode:
        raise WorkloadError(f"{command}\n{done.stderr[-1000:]}")
    return done.stdout


def time_command(command: str, output: str) -> float:
    # The start of a shell would hide that of the program.
    needs_shell = any(mark in command for mark in [" | ", " && ", "<("])
    words = ["bash", "-o", "pipefail", "-c", command] if needs_shell else shlex.split(command)
    with open(output, "wb") as file:
        start = time.perf_counter()
        done = subprocess.run(words, stdout=file, stderr=subprocess.PIPE, text=True, check=False)
        seconds = time.perf_counter() - start
    if done.returncode:
        raise WorkloadError(f"{command}\n{done.stderr[-1000:]}")
    return seconds


def time_peer(workload: Workload, **duckdb_settings: str) -> float:
    if "peer" in workload:
        return time_command(workload["peer"], "peer.out")
    sql = workload["duckdb"]
    if not sql.startswith("COPY"):
        sql = f"COPY ({sql}) TO 'peer.out' (FORMAT csv, DELIMITER '\t', HEADER false)"
    with duckdb.connect(config={"threads": 2, **duckdb_settings}) as connection:
        start = time.perf_counter()
        try:
            connection.execute(sql)
        except duckdb.Error as error:
            raise WorkloadError(f"{sql}\n{error}") from error
        return time.perf_counter() - start


def peer_name(workload: Workload) -> str:
    return workload.get("peer", "DuckDB").split()[0]


def are_equal(ours: str, theirs: str) -> bool:
    """Integers must be equal; the peers print other numbers with six digits."""
    try:
        return ours == theirs or (
            not (ours.isdigit() and theirs.isdigit())
            and math.isclose(float(ours), float(theirs), rel_tol=1e-5, abs_tol=1e-300)
        )
    except ValueError:
        return False


def compare(workload: Workload) -> None:
    for side in "ours", "peer":
        default = "tail -n +2 {}.out" if side == "ours" and "query" in workload else "cat {}.out"
        read = workload.get(f"read_{side}") or workload.get("read", default).replace("{}", side)
        run(f"({read}) | sort -S 2G > {side}.sorted; test -s {side}.sorted")
    if filecmp.cmp("ours.sorted", "peer.sorted", shallow=False):
        return
    with open("ours.sorted") as ours, open("peer.sorted") as theirs:
        for own, other in zip_longest(ours, theirs, fillvalue=""):
            if not all(are_equal(*pair) for pair in zip_longest(own.split(), other.split(), fillvalue="")):
                raise WorkloadError(f"the results differ: {own[:200]!r}, but the peer has {other[:200]!r}")
