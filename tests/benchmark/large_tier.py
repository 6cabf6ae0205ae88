"""The large tier of the benchmark: it makes one input at a time, measures its workloads, and deletes it.

The working directory keeps each result in `results`, so an interrupted pass resumes at its next workload.
"""

import argparse
import hashlib
import json
import os
import re
import resource
import shlex
import shutil
import statistics
import sys
from contextlib import ExitStack, chdir
from dataclasses import asdict, dataclass
from pathlib import Path

import tomllib
from large_tier_inputs import INPUTS
from local_cluster import LocalCluster
from measuring import Workload, WorkloadError, compare, peer_name, run, time_command, time_peer

MB = 10**6
# GenomDB runs under both limits. The ratio is that of the first, which is also DuckDB's limit.
LIMITS = {"2 GiB": 2 << 30, "512 MiB": 512 << 20}
USUAL, SMALL = LIMITS.values()
# The peak of a process may exceed its limit by this much.
ALLOWANCE = 400 * MB
HEADING = "| workload | GenomDB | peer | ratio |" + "".join(f" peak at {name} |" for name in LIMITS)


@dataclass(frozen=True)
class Run:
    """GenomDB's median time and highest peak under one limit, or its error."""

    seconds: float = 0
    peak: int = 0
    error: str = ""


@dataclass(frozen=True)
class Result:
    name: str
    size: str
    peer: str
    peer_seconds: float
    usual: Run
    small: Run

    @classmethod
    def read(cls, path: Path) -> "Result":
        fields = json.loads(path.read_text())
        return cls(**fields | {limit: Run(**fields[limit]) for limit in ["usual", "small"]})

    def write(self, path: Path) -> None:
        path.with_suffix(".partial").write_text(json.dumps(asdict(self)))
        path.with_suffix(".partial").replace(path)

    @property
    def ratio(self) -> float:
        return self.usual.seconds / self.peer_seconds

    def __str__(self) -> str:
        usual, small = self.usual, self.small
        cells = [
            self.name,
            "failed" if usual.error else f"{usual.seconds:.1f} s",
            f"{self.peer_seconds:.1f} s, {self.peer}",
            "" if usual.error else f"{self.ratio:.2f}",
            "" if usual.error else f"{usual.peak / MB:,.0f} MB",
            "failed" if small.error else f"{small.peak / MB:,.0f} MB, in {small.seconds:.1f} s",
        ]
        return f"| {' | '.join(cells)} |"


def run_genomdb(workload: Workload, limit: int) -> Run:
    """Runs the query once, and compares its result with the peer's. The peak in a cluster is that of the largest node."""
    run("rm -f ours.*\n" + workload.get("before", ""))
    query = ["genomdb", "query", "--format", "tsv", f"SET query.max_memory = {limit}; {workload['query']}"]
    try:
        with ExitStack() as stack:
            if Path("node0").exists():
                Path("server.yaml").write_text(f"queries: {{memory_bytes_max: {limit}}}")
                nodes = stack.enter_context(LocalCluster("--config", "server.yaml"))
                result = Run(time_command(shlex.join(query + nodes.connect), "ours.out"), nodes.peak_bytes())
            else:
                # The peak that Linux reports for a child of this process would include the memory of DuckDB.
                seconds = time_command(shlex.join(["time", "-f", "%M", "-o", "peak", *query]), "ours.out")
                result = Run(seconds, 1024 * int(Path("peak").read_text()))
        compare(workload)
    except WorkloadError as error:
        return Run(error=str(error))
    return result


def run_peer(workload: Workload) -> tuple[str, float]:
    """Returns the name and the time of the peer. If DuckDB fails under the limit, it runs again without one."""
    run("rm -rf peer.*")
    try:
        return peer_name(workload), time_peer(
            workload, memory_limit=f"{USUAL}B", temp_directory="peer.spills"
        )
    except WorkloadError as error:
        if "Out of Memory Error" not in str(error):
            raise
    return f"{peer_name(workload)} without a limit", time_peer(workload, temp_directory="peer.spills")


def measure(name: str, size: str, workload: Workload, runs: int) -> Result:
    ours, theirs = [], []
    for _ in range(runs):
        peer, seconds = run_peer(workload)
        theirs.append(seconds)
        ours.append(run_genomdb(workload, USUAL))
    failed = [own for own in ours if own.error]
    median = Run(statistics.median(own.seconds for own in ours), max(own.peak for own in ours))
    usual, small = failed[0] if failed else median, run_genomdb(workload, SMALL)
    return Result(name, size, peer, statistics.median(theirs), usual, small)


def directory_of(topic: str, options: argparse.Namespace) -> Path:
    return Path(f"{topic}-{options.scale:g}")


def prepare(topic: str, options: argparse.Namespace) -> str:
    """Makes an input unless it is there, and returns its size in words."""
    directory = directory_of(topic, options)
    size = directory / "size"
    if not size.exists():
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir()
        with chdir(directory):
            made = INPUTS[topic](options.sources, options.scale)
        size.write_text(made)
    return size.read_text()


def summary(results: list[Result]) -> str:
    ratios = [result.ratio for result in results if not result.usual.error]
    lines = []
    if ratios:
        mean = statistics.geometric_mean(ratios)
        lines.append(f"{len(ratios)} ratios, from {min(ratios):.2f} to {max(ratios):.2f}; mean {mean:.2f}.")
    runs = [[result.usual for result in results], [result.small for result in results]]
    for (name, limit), own in zip(LIMITS.items(), runs, strict=True):
        failed, above = sum(bool(one.error) for one in own), sum(one.peak > limit + ALLOWANCE for one in own)
        lines.append(
            f"At {name}: {failed} failed, and {above} exceeded it by more than {ALLOWANCE // MB} MB."
        )
    return "\n".join(lines)


def saved_or_measured(topic: str, name: str, workload: Workload, options: argparse.Namespace) -> Result:
    """Returns the result of a workload. Another build, size or query is measured again."""
    with options.genomdb.open("rb") as program:
        build = hashlib.file_digest(program, "sha256").hexdigest()
    key = json.dumps([build, options.scale, options.runs or 1, topic, name, workload])
    saved = Path("results", f"{hashlib.sha256(key.encode()).hexdigest()[:16]}.json")
    if not saved.exists():
        size = prepare(topic, options)
        with chdir(directory_of(topic, options)):
            result = measure(name, size, workload, options.runs or 1)
        result.write(saved)
    return Result.read(saved)


def run_pass(options: argparse.Namespace) -> bool:
    """Returns whether every workload has given the peer's result under both limits."""
    topics = tomllib.loads(Path(__file__).with_name("large_workloads.toml").read_text())
    # bcftools opens all gVCFs at once.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    os.environ["GENOMDB_LOG"] = "error"
    Path("results").mkdir(exist_ok=True)
    results: list[Result] = []
    failures = 0
    for topic, workloads in topics.items():
        names = [name for name in workloads if re.search(options.only, f"{topic}: {name}")]
        for name in names:
            try:
                result = saved_or_measured(topic, name, workloads[name], options)
            except WorkloadError as error:
                errors = [str(error)]
            else:
                if not results or results[-1].size != result.size:
                    print(f"\n### {result.size}\n\n{HEADING}\n{'|---' * (HEADING.count('|') - 1)}|")
                print(result, flush=True)
                results.append(result)
                errors = [own.error for own in [result.usual, result.small] if own.error]
            for message in errors:
                print(f"{topic}: {name}: {message}", file=sys.stderr)
            failures += len(errors)
        if names and not options.keep:
            shutil.rmtree(directory_of(topic, options), ignore_errors=True)
    print(f"\n{summary(results)}")
    return not failures
