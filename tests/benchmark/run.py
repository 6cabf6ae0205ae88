"""Times workloads beside samtools, bcftools, bedtools, plink2, featureCounts and DuckDB, with equal results."""

import argparse
import glob
import os
import re
import shlex
import statistics
import sys
from pathlib import Path

import duckdb
import inputs
import large_tier
import report
import tomllib
from measuring import Workload, WorkloadError, compare, peer_name, run, time_command, time_peer


def measure(workload: Workload, runs: int) -> tuple[float, float]:
    """Returns the median seconds of GenomDB and its peer, which take turns. Short runs go on for a second."""
    command = workload.get("command") or f"genomdb query --format tsv {shlex.quote(workload['query'])}"
    ours: list[float] = []
    theirs: list[float] = []
    while len(ours) < runs or sum(ours + theirs) < 1:
        run("rm -f ours.* peer.*\n" + workload.get("before", ""))
        ours.append(time_command(command, "ours.out"))
        theirs.append(time_peer(workload))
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
    return report.Result(
        topic, name, peer_name(workload), "late" in workload, input_bytes(workload), *seconds
    )


def prepare(sources: Path) -> None:
    if not Path("qualities.parquet").exists():
        inputs.make(run, sources, Path())
        duckdb.execute(inputs.PARQUET)
    if not Path("data").exists():
        loads = (f"genomdb load {file} --into {file.partition('.')[0]} --data new" for file in inputs.TABLES)
        run("\n".join(["rm -rf new", *loads, inputs.COPIES, "mv new data"]))


def everyday_tier(options: argparse.Namespace) -> bool:
    """Returns whether every workload has given the peer's result."""
    topics = tomllib.loads(Path(__file__).with_name("workloads.toml").read_text())
    prepare(options.sources)
    results: list[report.Result] = []
    failures = 0
    for topic, workloads in topics.items():
        names = [name for name in workloads if re.search(options.only, f"{topic}: {name}")]
        if names:
            print(report.heading(topic))
        for name in names:
            try:
                results.append(run_workload(topic, name, workloads[name], options.runs or 3))
                print(results[-1], flush=True)
            except WorkloadError as error:
                print(f"{topic}: {name}: {error}", file=sys.stderr)
                failures += 1
    print(f"\n{report.summary(results)}")
    if options.chart:
        report.draw(results, options.chart)
    return not failures


def main() -> int:
    def path(text: str) -> Path:
        return Path(text).resolve()

    tiers = {"everyday": everyday_tier, "large": large_tier.run_pass}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--genomdb", type=path, required=True)
    parser.add_argument("--sources", type=path, required=True, help="a directory with the public files")
    parser.add_argument("--work", type=path, required=True, help="a directory for the inputs and the tables")
    parser.add_argument("--tier", choices=tiers, default="everyday")
    parser.add_argument("--only", default="", help="a regular expression for `topic: workload`")
    parser.add_argument("--runs", type=int, help="the default is 3, or 1 in the large tier")
    parser.add_argument("--chart", type=path, help="everyday tier: an image file to write")
    parser.add_argument("--scale", type=float, default=1, help="large tier: a factor for all sizes")
    parser.add_argument("--keep", action="store_true", help="large tier: do not delete the inputs")
    options = parser.parse_args()
    os.environ["PATH"] = f"{options.genomdb.parent}:{os.environ['PATH']}"
    os.environ.update(GENOMDB_DATA="data", XDG_STATE_HOME=os.devnull, LC_ALL="C", PYTHON=sys.executable)
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    options.work.mkdir(parents=True, exist_ok=True)
    os.chdir(options.work)
    return 0 if tiers[options.tier](options) else 1


if __name__ == "__main__":
    sys.exit(main())
