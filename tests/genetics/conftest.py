"""Runs `genomdb` and its peers in a temporary directory."""

import json
import os
import random
import subprocess
from pathlib import Path

import pytest

PROGRAM = Path(os.environ["GENOMDB_PROGRAM"]).resolve()


class Directory:
    def __init__(self, path):
        self.path = path
        self.warnings = ""

    def attempt(self, *command):
        path = f"{PROGRAM.parent}:{os.environ['PATH']}"
        environment = os.environ | {"PATH": path, "GENOMDB_DATA": "data", "XDG_STATE_HOME": os.devnull}
        done = subprocess.run(
            command, cwd=self.path, env=environment, capture_output=True, text=True, check=False
        )
        self.warnings = done.stderr
        assert "panicked" not in done.stderr and "internal error" not in done.stderr.lower(), done.stderr
        return done

    def run(self, *command):
        done = self.attempt(*command)
        assert done.returncode == 0, (command, done.stdout, done.stderr)
        return done.stdout

    def shell(self, command):
        return self.run("bash", "-o", "pipefail", "-ec", command)

    def rows(self, statements):
        lines = self.run("genomdb", "query", "--format", "ndjson", statements).splitlines()
        return [list(json.loads(line).values()) for line in lines if line.startswith("{")]

    def values(self, statements):
        return [value for row in self.rows(statements) for value in row]

    def refusal(self, statements):
        assert self.attempt("genomdb", "query", statements).returncode == 1
        return self.warnings

    def write(self, name, *lines):
        """Writes lines whose columns are lists, or are separated by spaces."""
        rows = (line.split(" ") if isinstance(line, str) else line for line in lines)
        (self.path / name).write_text("".join("\t".join(map(str, row)) + "\n" for row in rows))

    def text(self, name):
        return (self.path / name).read_text()

    def records(self, name):
        return [
            line.replace("\t", " ")
            for line in self.text(name).splitlines()
            if not line.startswith(("#", "@"))
        ]

    def export(self, query, name, options=""):
        self.rows(f"COPY ({query}) TO '{name}' {options}")
        return self.records(name)

    def vcf(self, name, samples, *records, fields="", contigs="1", version="4.2"):
        """Records lack ID, QUAL and FILTER. Fields are `INFO/AF,A,Float`, with a description after a third comma."""
        header = [f"##fileformat=VCFv{version}"]
        header += [f"##contig=<ID={contig.replace(':', ',length=')}>" for contig in contigs.split()]
        for field in ["FORMAT/GT,1,String", *fields.split()]:
            section, key, number, kind, description = [*field.replace("/", ",", 1).split(","), "A field"][:5]
            header.append(f'##{section}=<ID={key},Number={number},Type={kind},Description="{description}">')
        names = "#CHROM POS ID REF ALT QUAL FILTER INFO" + (f" FORMAT {samples}" if samples else "")
        rows = [[*row[:2], ".", *row[2:4], ".", ".", *row[4:]] for row in map(str.split, records)]
        self.write(name, *([line] for line in header), names, *rows)


@pytest.fixture
def here(tmp_path):
    return Directory(tmp_path)


def pytest_generate_tests(metafunc):
    """The seed is in the name of a test. GENOMDB_SEEDS=5..9 replays or adds some."""
    if "seed" in metafunc.fixturenames:
        first = random.randrange(10**6)
        seeds = os.environ.get(
            "GENOMDB_SEEDS", f"{first}..{first + (20 if os.environ.get('GENOMDB_SOAK') else 1)}"
        )
        metafunc.parametrize("seed", range(*map(int, seeds.split(".."))))
