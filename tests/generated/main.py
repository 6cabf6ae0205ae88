"""Runs generated queries against GenomDB; fails on any difference or error, or if nothing was compared."""

import argparse
import random
import shlex
import sys
import tempfile
import warnings
from contextlib import ExitStack, closing
from itertools import groupby
from pathlib import Path

import checks
from dataset import populate
from dialect import to_oracle
from frames import Frames, find_package
from generators import GENERATORS, WEIGHTED_NAMES, generate
from interfaces import Interfaces
from oracle import Oracle
from report import Report
from results import QueryError
from scope import Choices
from server import ServerLost, serve

QUERIES_PER_DATASET = 2000


def main() -> int:
    options = _options()
    print(f"seed {options.seed}", flush=True)
    report = Report()
    indexes = range(options.queries) if options.replay is None else [options.replay]
    # The package would print the warnings of queries.
    warnings.simplefilter("ignore", UserWarning)
    with ExitStack() as stack:
        stack.callback(report.print, options.examples)
        options.has_package = find_package(
            options.genomdb, Path(stack.enter_context(tempfile.TemporaryDirectory()))
        )
        for dataset, batch in groupby(indexes, lambda index: index // QUERIES_PER_DATASET):
            with tempfile.TemporaryDirectory(prefix="genomdb-generated-") as temporary:
                directory = Path(options.keep or temporary).resolve() / f"{options.seed}-{dataset}"
                directory.mkdir(parents=True)
                _run_dataset(options, list(batch), directory, report)
    if report.failures and options.replay is None:
        command = [sys.executable, sys.argv[0], f"--genomdb={options.genomdb}", f"--seed={options.seed}"]
        command += [f"--nodes={options.nodes}"] + [f"--prefer={options.prefer}"] * bool(options.prefer)
        command += [f"--only={name}" for name in options.only] + [
            f"--without={name}" for name in options.without
        ]
        print(f"reproduce: {shlex.join(command)} --replay QUERY [--keep DIRECTORY]")
    return 0 if report.passed() else 1


def _run_dataset(options: argparse.Namespace, indexes: list[int], directory: Path, report: Report) -> None:
    oracle = Oracle()
    with (
        serve(options.genomdb, directory, options.nodes, ("admin", "reader")) as server,
        ExitStack() as stack,
    ):
        rows_rng = random.Random(f"{options.seed} dataset {indexes[0] // QUERIES_PER_DATASET}")
        populate(rows_rng, directory, server, oracle)
        frames = stack.enter_context(closing(Frames(server))) if options.has_package else None
        interfaces = stack.enter_context(closing(Interfaces(server, frames)))
        before = server.distributed_queries()
        for index in indexes:
            rng = Choices(f"{options.seed} query {index}")
            generator = rng.choice(options.only or WEIGHTED_NAMES)
            trial = checks.Trial(rng, generate(rng, generator), server, oracle, directory, frames, interfaces)
            try:
                report.count(trial, compared=checks.run(trial, options.without, options.prefer))
            except (checks.Mismatch, QueryError, ServerLost) as error:
                report.count(trial, compared=isinstance(error, checks.Mismatch))
                report.fail(index, generator, trial, error)
                if isinstance(error, ServerLost):
                    raise
            if options.replay is not None:
                print(*trial.statements, f"DuckDB: {to_oracle(trial.query.sql)}", sep=";\n")
        if options.nodes > 1:
            divided = server.distributed_queries() - before
            print(f"{divided} of {server.query_count()} queries ran in several stages")
            if not divided and options.replay is None:
                raise ServerLost("no query ran on several nodes")


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--genomdb", type=Path, required=True, metavar="PATH", help="the executable to test")
    add("--seed", type=int, default=random.randrange(1 << 32), help="default: random")
    add("--queries", type=int, default=1000, help="default: 1000")
    add("--only", action="append", default=[], choices=GENERATORS, metavar="GENERATOR", help="%(choices)s")
    add("--without", action="append", default=[], choices=checks.CHECKS, metavar="CHECK", help="%(choices)s")
    add("--prefer", choices=checks.CHECKS, metavar="CHECK", help="use this check wherever it applies")
    add("--nodes", type=int, default=1, help="a cluster of so many nodes, which divides every query it can")
    add("--examples", type=int, default=1, help="examples for each kind of failure; default: 1")
    add("--replay", type=int, metavar="QUERY", help="run only this query, and print its statements")
    add("--keep", type=Path, metavar="DIRECTORY", help="keep the files and the data directory here")
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(main())
