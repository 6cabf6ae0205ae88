"""Times everyday workloads beside samtools, bcftools, bedtools, plink2, featureCounts and DuckDB, with equal results."""

import argparse
import filecmp
import glob
import math
import os
import re
import shlex
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from functools import partial
from itertools import zip_longest
from pathlib import Path

import duckdb
import inputs
import report
import tomllib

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
    needs_shell = " | " in command or "<(" in command
    words = ["bash", "-o", "pipefail", "-c", command] if needs_shell else shlex.split(command)
    with open(output, "wb") as file:
        start = time.perf_counter()
        done = subprocess.run(words, stdout=file, stderr=subprocess.PIPE, text=True, check=False)
        seconds = time.perf_counter() - start
    if done.returncode:
        raise WorkloadError(f"{command}\n{done.stderr[-1000:]}")
    return seconds


def time_duckdb(query: str) -> float:
    with duckdb.connect(config={"threads": 2}) as connection:
        start = time.perf_counter()
        connection.execute(f"COPY ({query}) TO 'peer.out' (FORMAT csv, DELIMITER '\t', HEADER false)")
        return time.perf_counter() - start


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


def measure(workload: Workload, runs: int) -> tuple[float, float]:
    """Returns the median seconds of GenomDB and its peer, which take turns. Short runs go on for a second."""
    command = workload.get("command") or f"genomdb query --format tsv {shlex.quote(workload['query'])}"
    peer: Callable[[], float] = (
        partial(time_duckdb, workload["duckdb"])
        if "duckdb" in workload
        else partial(time_command, workload["peer"], "peer.out")
    )
    ours: list[float] = []
    theirs: list[float] = []
    while len(ours) < runs or sum(ours + theirs) < 1:
        run("rm -f ours.* peer.*\n" + workload.get("before", ""))
        ours.append(time_command(command, "ours.out"))
        theirs.append(peer())
        if len(ours) == 1:
            compare(workload)
    return statistics.median(ours), statistics.median(theirs)


def input_bytes(workload: Workload) -> int:
    """Returns the size of the files that the peer reads."""
    command = re.sub(r" (-o|--out) \S+", "", workload.get("peer") or workload["duckdb"])
    patterns = re.findall(r"[][\w*/-]+(?:\.\w+)+", re.sub(r"--pfile (\w+)", r"\1.pgen \1.pvar", command))
    return sum(
        os.path.getsize(file) for file in {file for pattern in patterns for file in glob.glob(pattern)}
    )


def run_workload(topic: str, name: str, workload: Workload, runs: int) -> report.Result:
    seconds = measure(workload, runs)
    peer = workload.get("peer", "DuckDB").split()[0]
    return report.Result(topic, name, peer, "late" in workload, input_bytes(workload), *seconds)


def prepare(sources: Path) -> None:
    if not Path("qualities.parquet").exists():
        inputs.make(run, sources, Path())
        duckdb.execute(inputs.PARQUET)
    if not Path("data").exists():
        loads = (f"genomdb load {file} --into {file.partition('.')[0]} --data new" for file in inputs.TABLES)
        run("\n".join(["rm -rf new", *loads, inputs.COPIES, "mv new data"]))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--genomdb", type=Path, required=True)
    parser.add_argument("--sources", type=Path, required=True, help="a directory with the public files")
    parser.add_argument(
        "--work", type=Path, required=True, help="a directory that keeps the inputs and the tables"
    )
    parser.add_argument("--only", default="", help="a regular expression for `topic: workload`")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--chart", type=Path, help="an image file to write")
    options = parser.parse_args()
    topics = tomllib.loads(Path(__file__).with_name("workloads.toml").read_text())
    sources, chart = options.sources.resolve(), options.chart and options.chart.resolve()
    path = f"{options.genomdb.resolve().parent}:{os.environ['PATH']}"
    os.environ.update(PATH=path, GENOMDB_DATA="data", XDG_STATE_HOME=os.devnull, LC_ALL="C")
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    options.work.mkdir(parents=True, exist_ok=True)
    os.chdir(options.work)
    prepare(sources)
    results: list[report.Result] = []
    failures = 0
    for topic, workloads in topics.items():
        names = [name for name in workloads if re.search(options.only, f"{topic}: {name}")]
        if names:
            print(report.heading(topic))
        for name in names:
            try:
                results.append(run_workload(topic, name, workloads[name], options.runs))
                print(results[-1], flush=True)
            except WorkloadError as error:
                print(f"{topic}: {name}: {error}", file=sys.stderr)
                failures += 1
    print(f"\n{report.summary(results)}")
    if chart:
        report.draw(results, chart)
    return min(failures, 1)


if __name__ == "__main__":
    sys.exit(main())
