"""Times the package beside pysam, polars-bio and cyvcf2 in one process, after comparing the results."""

import argparse
import resource
import statistics
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import cyvcf2
import numpy as np
import pandas as pd
import polars as pl
import polars_bio
import pysam

import genomdb

RUNS = 7
COLUMNS = ["qname", "flag", "chrom", "start", "mapq", "cigar", "tlen"]


def pair(
    name: str, ours: Callable[[], Any], theirs: Callable[[], Any], same: Callable[[Any, Any], bool]
) -> None:
    """Prints the medians of the two, which take turns; slow ones run fewer times."""
    if not same(ours(), theirs()):
        raise SystemExit(f"{name}: the results differ")
    seconds: tuple[list[float], list[float]] = ([], [])
    while len(seconds[0]) < RUNS and sum(seconds[1]) < 15:
        for work, times in zip((ours, theirs), seconds, strict=True):
            start = time.perf_counter()
            result = work()
            times.append(time.perf_counter() - start)
            del result
    own, peer = map(statistics.median, seconds)
    print(f"| {name} | {own * 1000:,.0f} ms | {peer * 1000:,.0f} ms | {own / peer:.2g} |", flush=True)


def stream(db: genomdb.Connection, gibibytes: int) -> None:
    """Runs first, as the peak of the memory is that of the whole process."""
    # Without the concatenation, the batches would share their buffers.
    query = "SELECT r.seq || r.qual || value::TEXT FROM range(1000) CROSS JOIN reads r"
    batches = iter(db.sql(query).batches())
    start, size = time.perf_counter(), 0
    while size < gibibytes << 30:
        size += next(batches).nbytes
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10
    print(
        f"streamed {size >> 30} GiB in {time.perf_counter() - start:.0f} s, at a peak of {peak} MiB",
        flush=True,
    )


def regions(db: genomdb.Connection, bam: Path) -> None:
    file, random = pysam.AlignmentFile(str(bam)), np.random.default_rng(1)
    contig, length = file.references[0], file.lengths[0]
    starts = np.sort(random.choice(length // 20_000, 100, replace=False)) * 20_000
    query = f"SELECT {', '.join(COLUMNS)} FROM reads WHERE interval INTERSECTS "

    def fetched(some: Any) -> pd.DataFrame:
        rows = [
            (
                r.query_name,
                r.flag,
                r.reference_name,
                r.reference_start,
                r.mapping_quality,
                r.cigarstring,
                r.template_length,
            )
            for start in some
            for r in file.fetch(contig, start, start + 10_000)
        ]
        return pd.DataFrame(rows, columns=COLUMNS)

    def same(ours: pd.DataFrame, theirs: pd.DataFrame) -> bool:
        return ours.to_csv() == theirs.to_csv()

    texts = [f"{contig}:{start + 1}-{start + 10_000}" for start in starts]
    pair(
        "100 regions of 10 kb into a data frame, pysam",
        lambda: db.sql(query + "ANY ?", [texts]).df(),
        lambda: fetched(starts),
        same,
    )
    pair(
        "the same, a query and a data frame for each",
        lambda: [db.sql(query + "?", [text]).df() for text in texts],
        lambda: [fetched([start]) for start in starts],
        lambda ours, theirs: all(map(same, ours, theirs)),
    )


def overlap(db: genomdb.Connection) -> None:
    random = np.random.default_rng(2)

    def intervals(count: int, longest: int) -> pl.DataFrame:
        start = random.integers(0, 100_000_000, count)
        chrom = np.array([f"chr{number}" for number in range(1, 23)])[random.integers(0, 22, count)]
        frame = pl.DataFrame(
            {"chrom": chrom, "start": start, "end": start + random.integers(1, longest, count)}
        )
        return frame.cast({"start": pl.Int32, "end": pl.Int32})

    reads, genes = intervals(2_000_000, 300), intervals(200_000, 20_000)
    for frame in (reads, genes):
        frame.config_meta.set(coordinate_system_zero_based=True)  # type: ignore[attr-defined]
    polars_bio.set_option("datafusion.execution.target_partitions", "2")

    def ours() -> pl.DataFrame:
        a, b = reads, genes  # noqa: F841
        return db.sql(
            """SELECT a.*, b.chrom AS chrom_2, b.start AS start_2, b."end" AS end_2
               FROM a JOIN b ON a.interval INTERSECTS b.interval"""
        ).pl()

    pair(
        "overlap of data frames of 2,000,000 and 200,000 intervals, polars-bio",
        ours,
        lambda: polars_bio.overlap(reads, genes, output_type="polars.DataFrame"),
        lambda own, peer: own.sort(own.columns).equals(
            peer.sort(peer.columns).rename({"chrom_1": "chrom", "start_1": "start", "end_1": "end"})
        ),
    )


def matrix(db: genomdb.Connection, files: list[Path]) -> None:
    db.load(files[0])
    for file in files:

        def theirs(file: Path = file) -> Any:
            variants = cyvcf2.VCF(str(file), gts012=True, threads=2)
            return np.array([variant.gt_types.astype(np.int8) for variant in variants])

        pair(
            f"genotype matrix, cyvcf2 on {''.join(file.suffixes)}",
            lambda: db.genotype_matrix().dosages,
            theirs,
            np.array_equal,
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bam", type=Path, required=True, help="sorted and indexed")
    parser.add_argument(
        "--variants", type=Path, nargs="+", required=True, help="one biallelic cohort, as VCF and BCF"
    )
    parser.add_argument(
        "--stream", type=int, default=32, metavar="GIB", help="more than the machine's memory"
    )
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, genomdb.connect(directory) as db:
        db.load(arguments.bam)
        stream(db, arguments.stream)
        regions(db, arguments.bam)
        overlap(db)
        matrix(db, arguments.variants)


if __name__ == "__main__":
    main()
