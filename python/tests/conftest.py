"""Connections to a directory and to a real server, both with the example data."""

import contextlib
import subprocess
import sys
from pathlib import Path

import pytest
import tomllib
from sqlalchemy.dialects import registry

import genomdb

ROOT = Path(__file__).parents[2]
DATA = ROOT / "examples/data"
BAM = DATA / "NA12878.chr11_chr20.bam"
VCF = DATA / "1000G.CYP2D6.vcf.gz"
GENOMDB = [sys.executable, "-m", "genomdb"]
ENDLESS = "SELECT sum(value % 7) FROM range(1000000000000)"


def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=300).stdout


@contextlib.contextmanager
def serve(directory, *options):
    places = ["--data", directory, "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"]
    with subprocess.Popen(
        [*GENOMDB, "serve", *places, *options], stdout=subprocess.PIPE, text=True
    ) as server:
        try:
            yield next(line.split()[1] for line in server.stdout if line.startswith("open "))
        finally:
            server.kill()


def loaded(connection):
    with connection:
        connection.load(BAM)
        connection.load(VCF)
        yield connection


@pytest.fixture(scope="session")
def local(tmp_path_factory):
    yield from loaded(genomdb.connect(tmp_path_factory.mktemp("local") / "data"))


@pytest.fixture(scope="session")
def remote(tmp_path_factory):
    with serve(tmp_path_factory.mktemp("remote") / "data") as url:
        yield from loaded(genomdb.connect(url))


@pytest.fixture(params=["local", "remote"])
def db(request):
    return request.getfixturevalue(request.param)


@pytest.fixture(scope="session", autouse=True)
def dialects():
    """Registers the entry points, as an installation of the package does."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    for name, target in project["entry-points"]["sqlalchemy.dialects"].items():
        registry.register(name, *target.split(":"))
