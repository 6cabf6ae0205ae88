"""Measures GenomDB at the size of a whole genome and of a biobank.

It needs Linux, samtools, plink2 and numpy. The part `reclaim` fills the disk of the working directory for a moment.
"""

import argparse
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice, pairwise
from pathlib import Path
from threading import Event

from large_inputs import Genome, write_genotypes, write_sequence
from local_cluster import LocalCluster
from shared_storage import query, run

GB, MB = 10**9, 10**6
RUNS = 3
REGION = "SELECT count(*) FROM reads WHERE interval INTERSECTS 'chr1:1000001-1010000'"
CALLS = """##fileformat=VCFv4.3
##contig=<ID=chr1>
##FORMAT=<ID=GT,Number=1,Type=String,Description="Genotype">
#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tkept\t{}
""" + "".join(f"chr1\t{position}\t.\tA\tG\t.\t.\t.\tGT\t0/1\t1/1\n" for position in range(1, 4))


@dataclass
class Cost:
    seconds: float
    written: int
    memory: int
    disk: int

    def __str__(self) -> str:
        return (
            f"{self.seconds:.2f} s, {self.written / MB:,.0f} MB written, {self.memory / MB:,.0f} MB of memory"
        )


def disk_bytes(directory: str, process: int | None = None) -> int:
    """Returns the space of the files of a directory, and of the files without a name that a process has open."""
    total = 0
    for path in Path(directory).rglob("*"):
        with suppress(OSError):
            total += path.lstat().st_blocks * 512
    with suppress(OSError):
        opened = [path.stat() for path in Path(f"/proc/{process}/fd").iterdir()]
        total += sum(file.st_blocks * 512 for file in opened if file.st_nlink == 0)
    return total


def measure(*arguments: str, piped: Iterable[bytes] = (), watched: str | None = None) -> Cost:
    """Runs a program. With `watched`, it also notes the largest space of that directory."""
    start, ended = time.monotonic(), Event()
    process = subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0)

    def watch() -> int:
        peak = 0
        while watched and not ended.wait(0.5):
            peak = max(peak, disk_bytes(watched, process.pid))
        return peak

    with ThreadPoolExecutor() as threads:
        peak = threads.submit(watch)
        try:
            assert process.stdin
            with process.stdin:
                process.stdin.writelines(piped)
        finally:
            _, status, usage = os.wait4(process.pid, 0)
            ended.set()
    process.returncode = os.waitstatus_to_exitcode(status)
    assert process.returncode == 0, arguments
    return Cost(time.monotonic() - start, usage.ru_oublock * 512, usage.ru_maxrss * 1024, peak.result())


def statement(data: str, sql: str) -> Cost:
    return measure("genomdb", "query", "--data", data, sql)


def median(costs: list[Cost]) -> Cost:
    """Returns the median time, and the largest of each other figure."""
    seconds = statistics.median(cost.seconds for cost in costs)
    return Cost(seconds, max(cost.written for cost in costs), max(cost.memory for cost in costs), 0)


def number(data: str, sql: str) -> int:
    return int(query(data, sql).split()[-1])


def load_arguments(database: list[str], table: str, name: str) -> list[str]:
    return ["genomdb", "load", "-q", *database, "--into", table, "--name", name, "-"]


def copies_for(genome: Genome, size: float) -> int:
    """Returns the number of copies of the reads that are stored in about `size` bytes."""
    with tempfile.TemporaryDirectory(dir=".") as data:
        measure(*load_arguments(["--data", data], "reads", "trial"), piped=genome.bam("trial", 200))
        return round(size / disk_bytes(f"{data}/state") * 200)


def small_changes(data: str) -> tuple[Cost, Cost]:
    """Measures a VACUUM after a small DROP, and an erasure from a small file."""
    vacuums, erasures = [], []
    for turn in range(3 * RUNS):
        query(data, "CREATE TABLE two AS FROM (VALUES (1), (2)); DROP TABLE two")
        vacuums.append(statement(data, "VACUUM"))
        person, table = f"Person{turn}x{disk_bytes(data)}", f"calls{time.time_ns()}"
        Path("calls.vcf").write_text(CALLS.format(person))
        run(f"genomdb load -q --data {data} --into {table} calls.vcf")
        erasures.append(statement(data, f"ERASE SAMPLE '{person}'"))
    assert subprocess.run(["grep", "-rlF", person, data], check=False).returncode == 1
    return median(vacuums), median(erasures)


def reclaim(genome: Genome, options: argparse.Namespace) -> None:
    copies, costs = copies_for(genome, options.scale * GB), []
    for loaded in range(10):
        arguments = load_arguments(["--data", "data"], "reads", f"S{loaded}")
        measure(*arguments, piped=genome.bam(f"S{loaded}", copies))
        if loaded in (0, 9):
            costs.append(small_changes("data"))
            print(f"{disk_bytes('data') / GB:.1f} GB: VACUUM {costs[-1][0]}; ERASE {costs[-1][1]}")
    print("ratios of the times:", *(f"{b.seconds / a.seconds:.2f}" for a, b in zip(*costs, strict=True)))
    print("state file:", f"{Path('data/state/0.redb').stat().st_blocks * 512 / MB:.1f} MB")
    print("backup:", measure("genomdb", "backup", "--data", "data", "backups"))
    print("restore:", measure("genomdb", "restore", "--data", "restored", "backups"))
    assert query("data", REGION) == query("restored", REGION)
    run("rm -r backups restored; sync")
    before, reads = disk_bytes("data"), number("data", REGION)
    with tempfile.TemporaryFile(dir=".") as filler:
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(".").free - GB // 2)
        drops = "".join(f"DROP SOURCE 'S{source}' FROM reads;" for source in range(0, 10, 2))
        cost = statement("data", f"ALTER DATABASE SET retention = 0; {drops}")
    print(f"dropping half with 0.5 GB free: {cost}; {before / GB:.1f} to {disk_bytes('data') / GB:.1f} GB")
    assert number("data", REGION) * 2 == reads


def whole_genome(genome: Genome, options: argparse.Namespace) -> None:
    copies, times = round(genome.copies * options.scale), []

    def timed() -> Iterator[bytes]:
        for count, part in enumerate(genome.bam("S", copies)):
            if count % (copies // 5) == 0:
                times.append((time.monotonic(), time.thread_time()))
            yield part

    arguments = load_arguments(["--data", "data"], "reads", "genome")
    cost = measure(*arguments, piped=timed(), watched="data")
    stored, reads = disk_bytes("data"), copies * genome.reads_per_copy
    print(f"{reads:,} reads, {stored / GB:.1f} GB: {cost}")
    print(f"for each stored byte: {cost.disk / stored:.3f} on disk, {cost.written / stored:.2f} written")
    # Making the reads is the same work in each fifth, so its CPU time follows the speed of the machine.
    for (start, cpu_start), (end, cpu_end) in pairwise(times[:6]):
        seconds, making = end - start, cpu_end - cpu_start
        print(f"a fifth: {seconds:.0f} s; making its reads {making:.1f} CPU s; ratio {seconds / making:.2f}")
    with subprocess.Popen([*arguments[:-2], "killed", "-"], stdin=subprocess.PIPE) as process:
        assert process.stdin
        process.stdin.writelines(islice(genome.bam("killed", genome.copies), 1000))
        process.stdin.flush()
        process.kill()
    print("a region, after a killed load:", statement("data", REGION))
    print("a region:", statement("data", REGION))
    assert number("data", "SELECT count(*) FROM reads") == reads


def cluster(genome: Genome, options: argparse.Namespace) -> None:
    with LocalCluster() as nodes:
        connect = nodes.connect
        copies = copies_for(genome, 5 * options.scale * GB)
        cost = measure(*load_arguments(connect, "reads", "S"), piped=genome.bam("S", copies))
        nodes.settle()
        size, region = disk_bytes("node2/state"), f'genomdb query {" ".join(connect)} "{REGION}"'
        print(f"loading {size / GB:.1f} GB into three nodes: {cost.seconds:.0f} s")
        expected, latencies = run(region), []
        nodes.kill(2)
        shutil.rmtree("node2")
        begun = time.monotonic()
        nodes.start(2)
        while disk_bytes("node2/state") < 0.9 * size:
            sent = time.monotonic()
            assert run(region) == expected and sent < begun + 3600
            latencies.append(time.monotonic() - sent)
        nodes.settle()
        seconds = time.monotonic() - begun
        print(f"rebuilding a node: {seconds:.0f} s, {size / seconds / MB:.0f} MB/s")
        print(
            f"{len(latencies)} queries: median {statistics.median(latencies):.3f} s, max {max(latencies):.2f} s"
        )
        print(run(f"genomdb cluster check --all {' '.join(connect)}").splitlines()[-1])


def many_sources(genome: Genome, options: argparse.Namespace) -> None:
    def load(samples: range) -> Cost:
        paths = [Path(f"S{sample}.bam") for sample in samples]
        for path in paths:
            path.write_bytes(genome.small_bam(path.stem))
        cost = measure("genomdb", "load", "-q", "--data", "data", *map(str, paths))
        run("find . -maxdepth 1 -name '*.bam' -delete")
        return cost

    count = round(100_000 * options.scale)
    tenths = [load(range(start, start + count // 10)) for start in range(0, count, count // 10)]
    print(f"loading {count:,} files, by tenths:", *(f"{cost.seconds:.0f} s" for cost in tenths))
    region = "SELECT count(*) FROM reads WHERE sample = 'S77' AND interval INTERSECTS 'chr1:1-10000'"
    assert number("data", region) == 100
    print("opening:", median([statement("data", "SELECT 1") for _ in range(RUNS)]))
    print("one more load:", median([load(range(count + n, count + n + 1)) for n in range(RUNS)]))
    print("one sample's region:", median([statement("data", region) for _ in range(RUNS)]))
    print(f"{run('find data -type f | wc -l').strip()} files, {disk_bytes('data') / MB:,.0f} MB")


def genotypes(_: Genome, options: argparse.Namespace) -> None:
    write_genotypes("array", 100_000, round(20_000 * options.scale))
    plink = ["plink2", "--silent", "--bfile", "array", "--make-pgen", "--out", "peer"]

    def compare(task: str, own: Callable[[], Cost], peer: list[str]) -> None:
        pairs = [(own(), measure(*peer)) for _ in range(RUNS)]
        ours, theirs = (median(list(costs)) for costs in zip(*pairs, strict=True))
        print(f"{task}: {ours}; plink2 {theirs.seconds:.2f} s; ratio {ours.seconds / theirs.seconds:.1f}")

    def load() -> Cost:
        shutil.rmtree("data", ignore_errors=True)
        return measure("genomdb", "load", "-q", "--data", "data", "array.bed")

    def drop() -> Cost:
        load()
        return measure("genomdb", "query", "--data", "data", sql)

    compare("load", load, plink)
    for step in [100_000, 10]:
        names = [f"S{sample}" for sample in range(7, 100_000, step)]
        Path("removed.txt").write_text("".join(f"0\t{name}\n" for name in names))
        sql = f"DROP SAMPLE {', '.join(map(repr, names))} FROM variants KEEP ALLELES"
        compare(f"dropping {len(names):,} samples", drop, [*plink, "--remove", "removed.txt"])
        query("data", "COPY variants TO 'own.bed' (FORMAT plink)")
        run("plink2 --silent --pfile peer --make-bed --out peer; cmp own.bed peer.bed; rm own.*")


def long_sequence(_: Genome, options: argparse.Namespace) -> None:
    bases = max(2**28, round(2**32 * options.scale)) + 1000
    write_sequence("long.fa", bases)
    print(f"loading {bases:,} bases:", measure("genomdb", "load", "-q", "--data", "data", "long.fa"))
    last = query("data", f"SELECT sequence('long', 'long', {bases - 60}, {bases})").split()[-1]
    assert last == run("tail -c 61 long.fa").strip()


def main() -> None:
    parts = [reclaim, whole_genome, cluster, many_sources, genotypes, long_sequence]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=os.path.abspath, required=True, help="a release build of genomdb")
    parser.add_argument(
        "--bam", type=Path, required=True, help="a sorted BAM of a few kilobases of one contig"
    )
    parser.add_argument("--work", type=os.path.abspath, required=True, help="a directory with 60 GB free")
    parser.add_argument("--scale", type=float, default=1, help="a factor for all sizes")
    parser.add_argument("--only", nargs="+", choices=[part.__name__ for part in parts])
    options = parser.parse_args()
    os.environ["PATH"] = f"{Path(options.binary).parent}:{os.environ['PATH']}"
    os.environ["GENOMDB_LOG"] = "warn"
    genome = Genome(options.bam)
    for part in parts:
        if part.__name__ in (options.only or [part.__name__]):
            with tempfile.TemporaryDirectory(dir=options.work) as directory:
                os.chdir(directory)
                os.environ["XDG_STATE_HOME"] = directory
                print(f"## {part.__name__}")
                part(genome, options)
                sys.stdout.flush()


if __name__ == "__main__":
    main()
