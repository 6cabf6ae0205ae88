"""Exports generated queries through every entry point; other programs must read the rows of the query."""

import argparse
import json
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from random import Random
from urllib.parse import quote
from urllib.request import urlopen

import duckdb

from dataset import FORMS, populate, table_as
from file_readers import FEATURES, READS, ROWS, VARIANTS, Reader
from oracle import Oracle
from results import QueryError, difference
from server import Server, serve


@dataclass(frozen=True)
class Subject:
    """A table, what a query may change of its records `t`, and the formats that hold them."""

    table: str
    changes: tuple[str, ...]
    readers: dict[str, Reader]


SUBJECTS = (
    Subject(
        "reads",
        ("t.*", "t.* REPLACE (t.mapq / 2 AS mapq, 'x' || t.qname AS qname)", "t.* EXCLUDE (start, end)"),
        READS,
    ),
    Subject(
        "variants",
        (
            "t.*",
            "t.* REPLACE (t.qual + 1 AS qual, 'new' AS filter, t.ref || 'x' AS id)",
            "t.* EXCLUDE (start, end) REPLACE (t.pos + 3 AS pos)",
        ),
        VARIANTS,
    ),
    Subject(
        "peaks",
        ("t.*", "t.* REPLACE (t.end + 5 AS end, t.score * 2 AS score)", "t.* REPLACE (t.source AS name)"),
        FEATURES,
    ),
    Subject("numbers", ("t.*", "t.* REPLACE (t.id * 7 AS id)"), ROWS),
)
JOINS = (
    "",
    "JOIN spans s ON t.interval INTERSECTS s.interval",
    "JOIN people p ON t.start % 4 = ascii(p.Sample) % 4",
    "LEFT JOIN genes g ON t.chrom = g.chrom AND t.start = g.start",
)
FILTERS = ("", "WHERE t.start % 3 > 0", "WHERE t.chrom = 'chr1'", "WHERE t.source LIKE '%1.%'")


@dataclass(frozen=True)
class Export:
    """One query on its way into a file."""

    genomdb: Path
    server: Server
    directory: Path
    query: str
    extension: str

    @property
    def path(self) -> Path:
        return self.directory / f"exported.{self.extension}"

    def run(self, program: str, *arguments: str | Path, remote: bool = False) -> None:
        place = ["--host", self.server.url] if remote else ["--data", self.directory / "data"]
        command = [self.genomdb.with_name(program), *arguments, *place]
        done = subprocess.run(command, check=False, capture_output=True)
        if done.returncode:
            raise QueryError(done.stderr.decode())


def _htsget(export: Export) -> None:
    kind = "reads" if export.extension in ("bam", "cram") else "variants"
    path = f"{kind}/{quote(f'({export.query})', safe='')}?format={export.extension.upper()}"
    with urlopen(f"{export.server.url}/htsget/{path}") as ticket:
        urls = json.load(ticket)["htsget"]["urls"]
    with urlopen(urls[0]["url"]) as file:
        export.path.write_bytes(file.read())


ENTRY_POINTS: dict[str, Callable[[Export], object]] = {
    "COPY": lambda it: it.run("genomdb", "query", f"COPY ({it.query}) TO '{it.path}'"),
    "spilling": lambda it: it.run(
        "genomdb", "query", f"SET query.max_memory = '256KiB'; COPY ({it.query}) TO '{it.path}'"
    ),
    "--output": lambda it: it.run("genomdb", "query", "--output", it.path, it.query),
    "--host": lambda it: it.run("gql", "--output", it.path, "-c", it.query, remote=True),
    "export": lambda it: (
        it.server.execute(f"CREATE OR REPLACE VIEW exported AS {it.query}"),
        it.run("genomdb", "export", "exported", it.path),
    ),
    "table": lambda it: (
        it.server.execute(f"CREATE OR REPLACE TABLE stored AS {it.query}"),
        it.run("genomdb", "export", "stored", it.path),
    ),
    "shell": lambda it: it.run("gql", "-c", f"\\copy ({it.query}) to '{it.path}'"),
    "HTTP": lambda it: it.path.write_bytes(
        it.server.download(f"COPY ({it.query}) TO STDOUT (FORMAT '{it.extension}')")
    ),
    "download": lambda it: it.path.write_bytes(it.server.download(it.query, it.extension)),
    "htsget": _htsget,
}
# The formats of the entry points that do not offer all.
OFFERED = {
    "download": ("bam", "cram", "vcf", "vcf.gz", "bcf", "gff3", "csv", "ndjson", "parquet"),
    "htsget": ("bam", "cram", "vcf", "bcf"),
}


def _query(rng: Random, subject: Subject, directory: Path, key: str) -> str:
    relation = rng.choice([subject.table, table_as(rng.choice(_FORMS), subject.table, directory)])
    if subject.table == "variants":
        relation = rng.choice([relation, f"split_multiallelic({relation})"])
    query = f"SELECT {rng.choice(subject.changes)} FROM {relation} AS t"
    if subject.table != "numbers":
        query += f" {rng.choice(JOINS)} {rng.choice(FILTERS)}"
    # A sample that is the same each time.
    sample = f"FROM ({query}) ORDER BY md5(concat({rng.randrange(99)}, {key})) LIMIT 9"
    return rng.choice([query, query, sample, f"{query} UNION ALL {query}"])


_FORMS = [form for form in FORMS if form != "cte"]


def _check(rng: Random, genomdb: Path, server: Server, directory: Path, counts: Counter[str]) -> str | None:
    """Exports one query; describes the failure, if there is one."""
    subject = rng.choice(SUBJECTS)
    extension, reader = rng.choice(list(subject.readers.items()))
    export = Export(genomdb, server, directory, _query(rng, subject, directory, reader.columns), extension)
    names = [name for name in ENTRY_POINTS if extension in OFFERED.get(name, [extension])]
    # htsget serves no plain tables.
    name = rng.choice([name for name in names if name != "htsget" or "_plain" not in export.query])
    export.path.unlink(missing_ok=True)
    try:
        expected = server.query(f"SELECT {reader.columns} FROM ({export.query})")
        if not expected:
            return None
        ENTRY_POINTS[name](export)
        failure = difference(reader.read(export.path), expected)
    except (QueryError, OSError, subprocess.CalledProcessError, duckdb.Error) as error:
        failure = str(error)
    counts.update([name, f".{extension}"])
    return failure and f"{name} as {extension}: {export.query}\n  {failure}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--genomdb", type=Path, required=True, help="the executable to test, beside gql")
    parser.add_argument("--seed", type=int, default=Random().randrange(1 << 32), help="default: random")
    parser.add_argument("--queries", type=int, default=300, help="default: 300")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    genomdb = options.genomdb.resolve()
    counts: Counter[str] = Counter()
    with tempfile.TemporaryDirectory(prefix="genomdb-exports-") as temporary:
        directory = Path(temporary).resolve()
        with serve(genomdb, directory) as server:
            populate(Random(options.seed), directory, server, Oracle())
            checks = (
                _check(Random(f"{options.seed} {index}"), genomdb, server, directory, counts)
                for index in range(options.queries)
            )
            failures = list(filter(None, checks))
    print(*failures, ", ".join(f"{name} {count}" for name, count in sorted(counts.items())), sep="\n")
    print(f"{counts.total() // 2} files compared, {len(failures)} failed")
    return 0 if counts and not failures else 1


if __name__ == "__main__":
    sys.exit(main())
