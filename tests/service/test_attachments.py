"""Attached locations that change under a server: views keep their columns (VIEW-1), and no cache goes stale (ATTACH-1)."""

import itertools
import shutil

import pytest
from institute import VCF
from node import GENOMDB, run

NUMBERS = itertools.count()
SHEET = "CREATE TABLE sheet AS SELECT 'P1' AS sample, {'depth': 30} AS qc"
NAMES = "ALTER TABLE sheet ADD COLUMN name TEXT DEFAULT 'Anna'"


class Owner:
    """Another database, and its publication."""

    def __init__(self, node, script=SHEET):
        self.data, self.publication = (node.directory / f"{name}{next(NUMBERS)}" for name in ("owner", "out"))
        self.change(script)

    def run(self, *command):
        return run(GENOMDB, *command, "--data", self.data)

    def change(self, script):
        self.run("query", script)
        self.run("publish", self.publication, "--table", "sheet")


@pytest.fixture
def node(start):
    node = start()
    node.sql("CREATE USER guest")
    node.token("guest", "reader")
    return node


def grant(node, location, query="FROM lab.sheet"):
    node.sql(f"ATTACH '{location}' AS lab; CREATE VIEW open AS {query}; GRANT SELECT ON open TO guest")


def is_hidden(node, view="open"):
    """Whether the guest learns neither the new column nor its value."""
    listing = f"SELECT column_name FROM information_schema.columns WHERE table_name = '{view}'"
    queries = [f"FROM {view}", f"DESCRIBE {view}", listing]
    responses = [node.post(query, "guest") for query in queries]
    return not responses[0].ok and all(
        "Anna" not in own.text and '"name"}' not in own.text for own in responses
    )


@pytest.mark.parametrize(
    ("location", "change", "gain"),
    [
        ("publication", NAMES, "column `name`"),
        ("data", NAMES, "column `name`"),
        (
            "publication",
            SHEET.replace("TABLE", "OR REPLACE TABLE").replace("30", "30, 'name': 'Anna'"),
            "`qc.name`",
        ),
    ],
)
def test_a_granted_view_gains_nothing(node, location, change, gain):
    owner = Owner(node)
    grant(node, getattr(owner, location))
    node.sql("CREATE VIEW listed AS SELECT sample FROM lab.sheet; GRANT SELECT ON listed TO guest")
    node.sql("CREATE VIEW private AS FROM lab.sheet")
    owner.change(change)
    assert is_hidden(node) and gain in node.error("FROM open")
    assert node.sql("FROM listed", "guest") == [("P1",)] and "Anna" in str(node.sql("FROM private"))
    node.sql("GRANT SELECT ON open TO PUBLIC; ALTER VIEW open RENAME TO renamed")
    assert is_hidden(node, "renamed")
    node.sql("CREATE OR REPLACE VIEW renamed AS FROM lab.sheet; GRANT SELECT ON private TO guest")
    assert "Anna" in str(node.sql("FROM renamed", "guest")) and "Anna" in str(
        node.sql("FROM private", "guest")
    )


def test_another_location_under_the_name_adds_nothing_also_after_a_restore(node, tmp_path):
    grant(node, Owner(node).publication)
    other = Owner(node, f"{SHEET}; {NAMES}").publication
    node.sql(f"DETACH lab; ATTACH '{other}' AS lab")
    assert is_hidden(node)
    run(GENOMDB, "backup", tmp_path / "backups", "--connect", node.address)
    run(GENOMDB, "restore", tmp_path / "backups", "--data", tmp_path / "restored")
    assert "would gain" in run(GENOMDB, "query", "--data", tmp_path / "restored", "FROM open", check=False)

    node.sql("CREATE DATASET own; CREATE TABLE own.sheet AS SELECT 'P1' AS sample, {'depth': 30} AS qc")
    node.sql("CREATE VIEW stored AS FROM own.sheet; GRANT SELECT ON stored TO guest")
    node.sql("DROP TABLE own.sheet; DROP DATASET own")
    assert "would gain" in node.error(f"ATTACH '{other}' AS own")


def test_stored_objects_of_a_view_with_attached_ones_are_guarded(node):
    owner = Owner(node)
    node.sql("CREATE TABLE consent AS SELECT 'P1' AS sample, {'given': true} AS form")
    grant(node, owner.publication, "FROM lab.sheet JOIN consent USING (sample)")
    wider = (
        "CREATE OR REPLACE TABLE consent AS SELECT 'P1' AS sample, {'given': true, 'name': 'Anna'} AS form"
    )
    for _ in "attached", "missing":
        assert "would gain the column" in node.error("ALTER TABLE consent ADD COLUMN name TEXT")
        assert "would gain the field" in node.error(wider)
        shutil.rmtree(owner.publication, ignore_errors=True)


def test_a_name_keeps_its_meaning_when_an_attached_view_is_replaced(node):
    owner = Owner(node, f"{SHEET}; CREATE VIEW agreed AS SELECT sample FROM sheet")
    node.sql(
        f"ATTACH '{owner.data}' AS lab; CREATE TABLE people AS FROM (VALUES ('P1'), ('P2')) AS v (sample)"
    )
    node.sql("CREATE VIEW v AS FROM people p WHERE EXISTS (FROM lab.agreed WHERE sample = p.sample)")
    assert node.sql("FROM v") == [("P1",)]
    owner.change("CREATE OR REPLACE VIEW agreed AS SELECT sample AS person FROM sheet")
    assert "another column as `sample`" in node.error("FROM v")


def test_a_missing_location_fails_only_the_statements_that_name_it(node, tmp_path):
    owner = Owner(node)
    node.load(VCF, table="mine")
    grant(node, owner.publication)
    owner.publication.rename(node.directory / "kept")
    for statement in ["SHOW TABLES", "SHOW SAMPLES", "SHOW SOURCES"] + [
        f"FROM information_schema.{name}" for name in ("tables", "columns")
    ]:
        response = node.post(statement)
        assert "mine" in response.text and "missing_attachment" in response.headers["x-genomdb-warnings"]
    assert node.sql("SELECT 'lab.x'") == [("lab.x",)]
    for statement in "FROM lab.sheet", "FROM open", "SHOW TABLES FROM lab", "DESCRIBE lab.sheet":
        assert "dataset `lab` cannot be read, and DETACH" in node.error(statement)
    with node.adbc() as connection:
        assert "mine" in str(connection.adbc_get_objects().read_all().to_pylist())
    run(GENOMDB, "backup", tmp_path / "backups", "--connect", node.address)
    node.sql("ERASE SAMPLE 'secret_sample'; VACUUM")
    assert "lab_sheet" not in types(node)
    (node.directory / "kept").rename(owner.publication)
    assert "lab_sheet" in types(node) and node.sql("SELECT sample FROM open", "guest") == [("P1",)]


def types(node):
    return node.call("POST /graphql", json={"query": "{ __schema { queryType { fields { name } } } }"}).text


def test_a_directory_that_is_built_again_is_read_anew(node):
    owner = Owner(node, "CREATE TABLE sheet AS SELECT 0 AS n")
    owner.run("backup", node.directory / "backups")
    node.sql(f"ATTACH '{owner.data}' AS lab")
    assert node.sql("FROM lab.sheet") == [(0,)]
    # Restored copies have the id of the database, and give their next sources the same numbers.
    for number in range(1, 4):
        shutil.rmtree(owner.data)
        owner.run("restore", node.directory / "backups")
        owner.run("query", f"UPDATE sheet SET n = {number}")
        assert [node.sql("SELECT sum(n) FROM lab.sheet") for _ in range(3)] == [[(number,)]] * 3
    shutil.rmtree(owner.data)
    assert "DETACH" in node.error("FROM lab.sheet")
    owner.publication.rename(owner.data)
    assert node.sql("FROM lab.sheet") == [(0,)]
    shutil.rmtree(owner.data)
    owner.run("query", "CREATE TABLE sheet AS SELECT 'BERT2' AS sample")
    assert node.sql("FROM lab.sheet") == [("BERT2",)]
