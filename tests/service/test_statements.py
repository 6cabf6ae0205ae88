"""Each statement with each kind of relation, over HTTP and embedded: it works, or is refused as the manual says."""

import re
import shutil
import subprocess

import pytest
from node import GENOMDB, PATIENCE_S, ROOT

SETUP = """CREATE TABLE plain AS FROM variants ORDER BY pos;
CREATE VIEW viewed AS FROM variants;
CREATE MACRO rows_of(t) AS TABLE FROM t;
CREATE SNAPSHOT earlier;
CREATE TABLE counts (n BIGINT)"""

# Those of variants have the two records of the file.
OF_VARIANTS = {
    "table": "variants",
    "plain table": "plain",
    "view": "main.viewed",
    "file": "'{directory}/a.vcf'",
    "file with options": "read_vcf('{directory}/a.vcf')",
    "earlier table": "variants AS OF SNAPSHOT earlier",
    "earlier view": "viewed AS OF SNAPSHOT earlier",
    "macro": "rows_of(variants)",
    "table function": "split_multiallelic(variants)",
    "samples": "variants SAMPLES ('A')",
    "query": "(FROM variants)",
    "temporary table": "scratch",
}
RELATIONS = OF_VARIANTS | {
    "calls": "variants_calls",
    "calls of a file": "'{directory}/a.vcf_calls'",
    "system": "system.settings",
    "schema": "information_schema.schemata",
}

READS = [
    "SUMMARIZE {0}",
    "EXPLAIN FROM {0}",
    "EXPLAIN INSERT INTO counts SELECT count(*) FROM {0}",
    "EXPLAIN CREATE TABLE never AS FROM {0}",
    "EXPLAIN COPY {0} TO STDOUT",
]
# Each script gives the number of rows.
COUNTS = [
    "CREATE OR REPLACE TABLE copied AS FROM {0}; SELECT count(*) FROM copied",
    "CREATE OR REPLACE VIEW above AS FROM {0}; SELECT count(*) FROM above",
    "DELETE FROM counts; INSERT INTO counts SELECT 1 FROM {0}; SELECT count(*) FROM counts",
    "UPDATE counts SET n = (SELECT count(*) FROM {0}); SELECT max(n) FROM counts",
]
COUNTS_OF_VARIANTS = [
    "SELECT count(*) FROM calls((FROM {0})) WHERE sample = 'A'",
    "SELECT count(*) FROM cohort((FROM {0}), absent => 'missing')",
]
PLAIN = {"plain table", "temporary table"}
STORED = {"table", "plain table"}
# The other statements take only these kinds.
OTHERS = {
    "INSERT INTO {0} FROM variants WHERE FALSE": PLAIN | STORED,
    "UPDATE {0} SET pos = pos": PLAIN,
    "DELETE FROM {0} WHERE FALSE": PLAIN,
    "ALTER TABLE {0} ADD COLUMN extra INT; ALTER TABLE {0} DROP COLUMN extra": PLAIN,
    "ALTER TABLE {0} RENAME TO moved; ALTER TABLE moved RENAME TO {1}": PLAIN | STORED | {"view"},
    "CREATE INDEX ids ON {0} (id); DROP INDEX ids": {"table"},
    "SHOW SOURCES FROM {0}": STORED,
    "GRANT SELECT ON {0} TO PUBLIC; REVOKE SELECT ON {0} FROM PUBLIC": STORED | {"view"},
    "DROP TABLE {0}; UNDROP TABLE {0}": STORED,
    "DROP VIEW {0}; UNDROP VIEW {0}": {"view"},
}
REASONS = "unexpected|unknown (table|view)|stay as they were loaded|have indexes|temporary|history"


class RefusedError(Exception):
    pass


class Http:
    def __init__(self, node):
        self.node, self.directory = node.session(), node.directory

    def load(self, file):
        self.node.load(file.read_bytes(), table="variants", name=file.name)

    def run(self, script):
        script = "CREATE OR REPLACE TEMP TABLE scratch AS FROM variants;" * ("scratch" in script) + script
        for statement in script.split(";"):
            response = self.node.post(statement, format="csv")
            if 400 <= response.status_code < 500:
                raise RefusedError(response.text)
            assert response.ok, response.text
        return response.text.splitlines()


class Embedded:
    def __init__(self, directory):
        self.directory = directory

    def load(self, file):
        self.run(f"COPY variants FROM '{file}'")

    def run(self, script):
        script = "CREATE TEMP TABLE scratch AS FROM variants;" * ("scratch" in script) + script
        command = [GENOMDB, "query", "--data", self.directory / "data", "--format", "csv", script]
        done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        if done.returncode:
            raise RefusedError(done.stderr)
        return done.stdout.splitlines()


@pytest.fixture(scope="module", params=["http", "embedded"])
def client(request, start, tmp_path_factory):
    client = Http(start()) if request.param == "http" else Embedded(tmp_path_factory.mktemp("embedded"))
    shutil.copy(ROOT / "tests/sql/data/a.vcf", client.directory)
    client.load(client.directory / "a.vcf")
    client.run(SETUP)
    return client


@pytest.mark.parametrize("kind", RELATIONS)
def test_each_statement(client, kind):
    relation = RELATIONS[kind].format(directory=client.directory)
    count = client.run(f"SELECT count(*) FROM {relation}")[-1]
    assert count == "2" or kind not in OF_VARIANTS
    assert client.run(f"DESCRIBE {relation}") == client.run(f"DESCRIBE FROM {relation}")
    for statement in READS:
        assert len(client.run(statement.format(relation))) > 1, statement
    for script in COUNTS + COUNTS_OF_VARIANTS * (kind in OF_VARIANTS):
        assert client.run(script.format(relation))[-1] == count, script
    for extension in ["ndjson"] + ["vcf"] * (kind not in ("system", "schema")):
        lines = client.run(f"COPY {relation} TO STDOUT (FORMAT {extension})")
        assert sum(line.startswith(("{", "chr1")) for line in lines) == int(count)
    for script, kinds in OTHERS.items():
        try:
            client.run(script.format(relation, relation.removeprefix("main.")))
        except RefusedError as error:
            assert kind not in kinds, (script, error)
            assert re.search(REASONS, str(error)), (script, error)
        else:
            assert kind in kinds, script


def test_a_file_whose_name_ends_like_calls(client):
    for name, height in ("peak", 1), ("peak_calls", 2):
        (client.directory / name).write_text(f"name,height\np,{height}\n")
    assert client.run(f"SELECT height FROM '{client.directory}/peak_calls'")[-1] == "2"


def test_the_samples_of_chosen_sources_and_of_copies(start):
    node = start()
    for name in "a.vcf", "b.vcf":
        node.load((ROOT / "tests/sql/data" / name).read_bytes(), table="two", name=name)
    rows = "cohort((FROM two WHERE pos > $1 AND source = $2), absent => 'reference')"
    assert node.sql(f"SELECT DISTINCT sample FROM calls({rows})", params=[5, "b.vcf"]) == [("B",)]
    assert "such as 'A'" in node.sql("CREATE TABLE region AS FROM two WHERE pos = 40")
    assert node.sql("CREATE TABLE file AS FROM two WHERE source = 'b.vcf'") == "CREATE TABLE 2"


def test_a_subquery_of_planning_counts_for_its_statement(start):
    node = start()
    node.sql("CREATE TABLE t AS SELECT value % 2 AS k FROM range(1000); EXPLAIN PIVOT t ON k")
    assert node.sql("SELECT rows_read FROM system.query_log WHERE text LIKE '%EXPLAIN%'") == [(1000,)]
