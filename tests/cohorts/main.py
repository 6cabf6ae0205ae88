"""Runs the tables of commands in docs/guides/coming-from.md, and fails unless both sides of each row agree."""

import argparse
import multiprocessing
import shutil
import sys
import tempfile
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from random import Random

import page
import prepare
from comparisons import Sides
from genotypes import same_linkage
from programs import Shell
from tasks import COMPARISONS

# This comparison has no row on the page, because its oracle is no command.
LINKAGE = page.Task("GenomDB", "linkage", "", "")


def check_rows(tasks: list[page.Task]) -> None:
    rows, compared = Counter((task.tool, task.name) for task in tasks), Counter(COMPARISONS.keys())
    assert not rows - compared, f"these rows have no comparison of their own: {list(rows - compared)}"
    assert not compared - rows, f"these comparisons have no row: {list(compared - rows)}"


def compare(prepared: Shell, task: page.Task, directory: Path) -> int:
    """Runs a task in its own copy of the inputs and the database, and returns how many items were equal."""
    shell = Shell(prepared.genomdb, shutil.copytree(prepared.directory, directory))
    count = same_linkage(shell) if task == LINKAGE else COMPARISONS[task.tool, task.name](Sides(shell, task))
    shutil.rmtree(directory)
    return count


def compare_all(prepared: Shell, tasks: list[page.Task], root: Path) -> int:
    """Prints the result of each task, and returns the number of failures."""
    failures = 0
    # DuckDB has started threads, so this process must not fork.
    with ProcessPoolExecutor(2, multiprocessing.get_context("spawn")) as pool:
        runs = [
            pool.submit(compare, prepared, task, root / f"task{index}") for index, task in enumerate(tasks)
        ]
        for task, run in zip(tasks, runs, strict=True):
            if error := run.exception():
                print(f"{task.tool}: {task.name}: FAILED: {type(error).__name__}: {str(error)[:1500]}")
                failures += 1
            else:
                print(f"{task.tool}: {task.name}: {run.result()} equal")
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--genomdb", type=Path, required=True)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--joint", type=Path, help="a VCF of many samples, in place of a simulated one")
    parser.add_argument("--gvcfs", type=Path, nargs="+", help="gVCFs, in place of simulated ones")
    parser.add_argument(
        "--without", action="append", default=[], metavar="TASK", help="skip a task, or a tool"
    )
    parser.add_argument(
        "--keep", type=Path, metavar="DIRECTORY", help="keep the inputs, and the files of failed tasks"
    )
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    tasks = page.tasks()
    check_rows(tasks)
    tasks = [task for task in [LINKAGE, *tasks] if not {task.tool, task.name} & set(options.without)]
    with tempfile.TemporaryDirectory(prefix="genomdb-cohorts-") as temporary:
        root = (options.keep or Path(temporary)).resolve()
        shell, rng = Shell(options.genomdb.resolve(), root / "inputs"), Random(options.seed)
        shell.directory.mkdir(parents=True)
        prepare.cohorts(shell, rng, options.joint, options.gvcfs)
        prepare.reads(shell, rng)
        prepare.variants_and_intervals(shell, rng)
        prepare.tabular_files(shell, rng)
        return min(compare_all(shell, tasks, root), 1)


if __name__ == "__main__":
    sys.exit(main())
