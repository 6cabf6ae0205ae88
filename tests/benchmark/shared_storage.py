"""Measures publications behind a slow network, many linked files, and the example of Snakemake.

It needs samtools, strace, pysam and, for the parts of these names, nginx, weed (SeaweedFS) and snakemake.
"""

import argparse
import os
import re
import shlex
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

DELAY_S = 0.03
RUNS = 15
JOBS = 200
SNAKEFILE = Path(__file__).parents[2] / "examples/snakemake/Snakefile"
NGINX = """daemon off; master_process off; pid nginx.pid; error_log stderr; events {{}}
http {{ access_log off; server {{ listen 127.0.0.1:{}; root {}; }} }}"""
WEED_PORTS = ["master.port", "volume.port", "filer.port", "s3.port"]
WEED_USERS = """{"identities": [{"name": "anonymous", "actions": ["Admin"]},
{"name": "lab", "credentials": [{"accessKey": "key", "secretKey": "secret"}], "actions": ["Admin"]}]}"""
# Kills the first attempt of every fifth job, a moment after its start.
KILLER = """#!/bin/sh
if [ "$1" = pack ] && expr "$5" : '.*[05][.]bam' >/dev/null && mkdir "$5.killed" 2>/dev/null; then
    timeout -s KILL "0.0$(($$ % 9 + 1))" {0} "$@"; exit 1
fi
exec {0} "$@"
"""


@dataclass
class Request:
    start: float
    end: float
    received: int = 0


class SlowLine:
    """A proxy on loopback that delays each request, and notes it."""

    def __init__(self, port: int) -> None:
        self.requests: list[Request] = []
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, args=[port], daemon=True).start()

    def round_trips(self) -> int:
        """Returns the most requests of which each began after the end of the one before."""
        count, end = 0, 0.0
        for request in sorted(self.requests, key=lambda request: request.end):
            if request.start >= end:
                count, end = count + 1, request.end
        return count

    def _accept(self, port: int) -> None:
        while True:
            client, server = self._listener.accept()[0], socket.create_connection(("127.0.0.1", port))
            own: list[Request] = []
            for ends in [(client, server, True), (server, client, False)]:
                ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self._copy, args=[*ends, own], daemon=True).start()

    def _copy(self, source: socket.socket, sink: socket.socket, is_request: bool, own: list[Request]) -> None:
        with suppress(OSError):
            while data := source.recv(1 << 20):
                if is_request:
                    own.append(Request(time.monotonic(), time.monotonic()))
                    self.requests.append(own[-1])
                    time.sleep(DELAY_S)
                else:
                    own[-1].end, own[-1].received = time.monotonic(), own[-1].received + len(data)
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)


def run(command: str) -> str:
    return subprocess.run(["bash", "-ec", command], check=True, stdout=subprocess.PIPE, text=True).stdout


def query(data: str, sql: str) -> str:
    command = ["genomdb", "query", "--data", data, sql]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def medians(*queries: tuple[str, str]) -> list[float]:
    """Runs some queries in turn, each in a new process; their results must be equal."""
    times: list[list[float]] = [[] for _ in queries]
    for _ in range(RUNS):
        results = set()
        for own, (data, sql) in zip(times, queries, strict=True):
            start = time.monotonic()
            results.add(query(data, sql))
            own.append(time.monotonic() - start)
        assert len(results) == 1, results
    return [statistics.median(own) for own in times]


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


@contextmanager
def server(command: list[str], probes: list[urllib.request.Request]) -> Iterator[None]:
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        deadline = time.monotonic() + 60
        while probes:
            assert process.poll() is None and time.monotonic() < deadline, f"{command[0]} does not start"
            try:
                urllib.request.urlopen(probes[0], timeout=10).close()
                probes.pop(0)
            except OSError:
                time.sleep(0.2)
        yield
    finally:
        process.kill()
        process.wait()


def attached(options: argparse.Namespace, line: SlowLine, location: str) -> None:
    queries = {
        "a region of 10 kb": f"FROM #reads WHERE interval INTERSECTS '{options.region}'",
        "allele frequencies from GT": "SELECT chrom, pos, allele_frequency(genotypes) AS af FROM #variants",
        "info.AF": "SELECT chrom, pos, info.AF AS af FROM #variants",
        "a filter on seq": "SELECT count(*) FROM #reads WHERE seq LIKE '%GATTACA%'",
    }
    query("reader", f"DETACH IF EXISTS p; ATTACH '{location}' AS p")
    for name, sql in queries.items():
        shutil.rmtree("reader/cache", ignore_errors=True)
        line.requests.clear()
        query("reader", sql.replace("#", "p."))
        size = Path(options.vcf if "variants" in sql else options.bam).stat().st_size
        share, trips = sum(request.received for request in line.requests) / size, line.round_trips()
        warm, local = medians(("reader", sql.replace("#", "p.")), ("owner", sql.replace("#", "")))
        print(
            f"{name}: {trips} round trips, {share:.1%} of the file; warm {warm / local:.2f} of {local:.3f} s"
        )


def publish(options: argparse.Namespace, target: str) -> None:
    if not Path("owner").exists():
        run(f"genomdb load -q --data owner {shlex.join([options.bam, options.vcf])}")
    run(f"genomdb publish --data owner {target} --table reads variants")


def nginx(options: argparse.Namespace) -> None:
    publish(options, "www/study")
    port, here = free_port(), Path.cwd()
    Path("nginx.conf").write_text(NGINX.format(port, here / "www"))
    probe = urllib.request.Request(f"http://127.0.0.1:{port}/study/publication")
    with server(["nginx", "-e", "stderr", "-p", str(here), "-c", "nginx.conf"], [probe]):
        line = SlowLine(port)
        attached(options, line, f"{line.url}/study")


def weed(options: argparse.Namespace) -> None:
    ports = {name + suffix: free_port() for name in WEED_PORTS for suffix in ["", ".grpc"]}
    Path("weed").mkdir()
    Path("users.json").write_text(WEED_USERS)
    command = [
        "weed",
        "server",
        "-s3",
        "-s3.config=users.json",
        "-dir=weed",
        "-ip=127.0.0.1",
        "-ip.bind=127.0.0.1",
    ]
    command += ["-master.telemetry=false", "-s3.port.iceberg=0", "-master.volumeSizeLimitMB=256"]
    command += [
        "-volume.max=32",
        "-volume.minFreeSpace=0",
        *(f"-{name}={port}" for name, port in ports.items()),
    ]
    url = f"http://127.0.0.1:{ports['s3.port']}"
    # The server answers before it can store a file.
    probes = [
        urllib.request.Request(f"{url}/{path}", body, {"Content-Type": "text/plain"}, method="PUT")
        for path, body in [("lab", b""), ("lab/ready", b"yes")]
    ]
    with server(command, probes):
        os.environ |= {"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret"}
        os.environ |= {"AWS_ALLOW_HTTP": "true", "AWS_ENDPOINT_URL": url}
        publish(options, "s3://lab/study")
        line = SlowLine(ports["s3.port"])
        os.environ["AWS_ENDPOINT_URL"] = line.url
        attached(options, line, "s3://lab/study")


def samples(options: argparse.Namespace, directory: str, count: int) -> list[str]:
    """Writes an indexed BAM of the region for each of some samples."""
    import pysam

    Path(directory).mkdir()
    run(f"samtools view -b -x RG -o part.bam {shlex.join([options.bam, options.region])}")
    with pysam.AlignmentFile("part.bam") as part:
        header, reads = part.header.to_dict(), list(part)
    paths = [f"{directory}/S{number}.bam" for number in range(count)]
    for number, path in enumerate(paths):
        own = header | {"RG": [{"ID": "g", "SM": f"S{number}"}]}
        with pysam.AlignmentFile(path, "wb", header=own) as file:
            for read in reads[number % 5 :: 5]:
                file.write(read)
        pysam.index(path)
    return paths


def linked(options: argparse.Namespace) -> None:
    paths = samples(options, "linked", 10_000)
    for data, count in [("few", 100), ("many", len(paths))]:
        Path("list.txt").write_text("\n".join(paths[:count]))
        start = time.monotonic()
        run(f"genomdb load --link --file-list list.txt --data {data}")
        print(f"linking {count} files: {time.monotonic() - start:.1f} s")
    sql = f"FROM reads WHERE sample = 'S77' AND interval INTERSECTS '{options.region}'"
    few, many = medians(("few", sql), ("many", sql))
    calls = run(f"strace -f -e trace=%file -o /dev/stdout genomdb query --data many {shlex.quote(sql)}")
    opened = set(re.findall(r"linked/S\d+", calls))
    print(f"one sample's region: {few:.3f} s, and {many / few:.2f} times that; it touches {opened}")


def snakemake(options: argparse.Namespace) -> None:
    paths = sorted(samples(options, "bams", JOBS), key=lambda path: Path(path).stem)
    Path("killer").mkdir()
    Path("killer/genomdb").write_text(KILLER.format(shlex.quote(str(options.binary))))
    Path("killer/genomdb").chmod(0o755)
    run(
        f"PATH=$PWD/killer:$PATH snakemake -q all --snakefile {SNAKEFILE} --cores 4 --retries 1 2>snakemake.log"
    )
    run(f"genomdb load -q --data serial {shlex.join(paths)}")
    rows = "FROM {}reads ORDER BY source, qname, flag, pos"
    query("gathered", "ATTACH 'published' AS p")
    expected, killed = query("serial", rows.format("")), len(list(Path("bams").glob("*.killed")))
    assert query("database", rows.format("")) == expected == query("gathered", rows.format("p."))
    print(f"{JOBS} jobs, {killed} of them repeated: {expected.count(chr(10)) - 1} rows, as in a serial load")


def main() -> None:
    parts: list[Callable[[argparse.Namespace], None]] = [nginx, weed, linked, snakemake]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=os.path.abspath, required=True, help="a release build of genomdb")
    parser.add_argument("--bam", type=os.path.abspath, required=True, help="a sorted BAM with an index")
    parser.add_argument("--region", required=True, help="10 kb of it")
    parser.add_argument("--vcf", type=os.path.abspath, required=True, help="a joint VCF")
    parser.add_argument("--only", nargs="+", choices=[part.__name__ for part in parts])
    options = parser.parse_args()
    os.environ["PATH"] = f"{Path(options.binary).parent}:{os.environ['PATH']}"
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        for part in parts:
            if part.__name__ in (options.only or [part.__name__]):
                print(f"## {part.__name__}")
                part(options)
                sys.stdout.flush()


if __name__ == "__main__":
    main()
