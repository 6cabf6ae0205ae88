"""Fills GenomDB and the oracle with the same random rows, and names the equivalent forms of a table."""

import shutil
from pathlib import Path
from random import Random

import macros
from dialect import to_gql
from file_formats import BAM, BED, GFF3, VCF, FileFormat
from oracle import Oracle
from records import SEQUENCE, UCSC, Row, split_alleles
from server import Server
from tables import TABLES, Table

FILE_FORMS = ("file", "indexed")
STORED_FORMS = ("copy", "plain", "inserted", "earlier", "archived", "attached", "linked")
FORMS = ("view", "cte", "subquery", "macro", "spread", "reader", *STORED_FORMS, *FILE_FORMS)
# In the form `spread`, so many copies of each row follow it. The rows then lie in different blocks and batches.
COPIES = 3000
KINDS: dict[FileFormat | None, str] = {BAM: "ALIGNMENTS", VCF: "VARIANTS", BED: "FEATURES", GFF3: "FEATURES"}
LINKABLE = (BAM, VCF)

INDEXES = ["reads (qname)", "variants (id)", "variants (filter)", "peaks (name)", "genes (attributes.ID)"]

ANNOTATED = Path(__file__).parents[2] / "examples/data/family/annotated.vcf"
# One contig has a gap, another is reversed, and the others have no chain.
CHAINS = """chain 100 chr1 160 + 0 160 chr1 160 + 5 155 1
40 10 0
110

chain 100 chrI 160 + 0 160 chrI 160 - 0 160 2
160
"""


def populate(rng: Random, directory: Path, server: Server, oracle: Oracle) -> None:
    for form in FILE_FORMS:
        (directory / form).mkdir()
    for table in TABLES.values():
        sources = [table.rows(rng, table.contigs, source) for source in range(table.sources)]
        rows = (
            _load(table, sources, directory, server) if table.file_format else _insert(table, sources, server)
        )
        if table.file_format is VCF:
            rows = [row | {"oracle_split": split_alleles(row)} for row in rows]
        oracle.create(table, rows)
    server.execute("CREATE USER reader")
    server.execute("GRANT SELECT ON DATASET main TO reader")
    server.execute("CREATE MACRO rows_of(t) AS TABLE SELECT * FROM t")
    for definition in macros.DEFINITIONS:
        server.execute(f"CREATE MACRO {definition}")
    for index in INDEXES:
        server.execute(f"CREATE INDEX ON {index}")
    names = [*TABLES, "variants_calls"]
    for name in names:
        server.execute(f"CREATE VIEW {name}_view AS SELECT * FROM {name}")
        server.execute(f"CREATE TABLE {name}_copy AS SELECT * FROM {name}")
        # A union of whole records makes a plain table.
        server.execute(f"CREATE TABLE {name}_plain AS FROM {name} UNION ALL FROM {name} WHERE FALSE")
        server.execute(
            f"CREATE TABLE {name}_spread AS SELECT *, unnest(range({COPIES})) AS copy FROM {name}_plain"
        )
        if kind := name in TABLES and KINDS.get(TABLES[name].file_format):
            server.execute(f"CREATE TABLE {name}_inserted TYPE {kind}")
        else:
            server.execute(f"CREATE TABLE {name}_inserted AS FROM {name} WHERE FALSE")
        server.execute(f"INSERT INTO {name}_inserted FROM {name}_view")
        server.execute(f"CREATE TABLE {name}_archived AS FROM {name}")
        server.execute(f"CREATE VIEW {name}_earlier AS FROM {name}")
    changes = (
        f"DROP VIEW {name}_earlier; ARCHIVE TABLE {name}_archived TO '{directory}/cold'" for name in names
    )
    server.execute_locally("; ".join(["CREATE SNAPSHOT earlier", *changes]))
    server.run_command("publish", f"{directory}/published", "--table", *TABLES)
    server.execute(f"ATTACH '{directory}/published' AS attached")
    server.execute("GRANT SELECT ON DATASET attached TO reader")
    chains = directory / "old_to_new.chain"
    chains.write_text(CHAINS)
    server.load(chains, table="chains")
    server.load(Path(shutil.copy(ANNOTATED, directory)), table="annotated")
    fasta = directory / "genome.fa"
    fasta.write_text("".join(f">{name}\n{SEQUENCE}\n" for name in UCSC))
    server.load(fasta, table="genome", as_reference="true")


def table_as(form: str, name: str, directory: Path) -> str:
    """Returns a table in one of `FORMS`. A table without files is its own file form."""
    if form == "subquery":
        return f"(SELECT * FROM {name})"
    if form == "macro":
        return f"rows_of({name})"
    if form == "spread":
        return f"(SELECT * EXCLUDE (copy) FROM {name}_spread WHERE copy = 0)"
    if form == "reader":
        file = table_as("file", name, directory)
        return f"read_file({file})" if file != name else name
    if form == "earlier":
        return f"(FROM {name}_earlier AS OF SNAPSHOT earlier)"
    if form == "attached":
        return f"attached.{name}"
    stem, calls, _ = name.partition("_calls")
    table = TABLES[stem]
    if form == "linked":
        return f"{stem}_linked{calls}" if table.file_format in LINKABLE else name
    if form not in FILE_FORMS:
        return f"{name}_{form}"
    if table.file_format is None:
        return name
    source = "*" if table.sources > 1 else "0"
    return f"'{directory}/{form}/{stem}{source}.{table.file_format.extension}{calls}'"


def _load(table: Table, sources: list[list[Row]], directory: Path, server: Server) -> list[Row]:
    assert table.file_format
    loaded = []
    for index, rows in enumerate(sources):
        name = f"{table.name}{index}.{table.file_format.extension}"
        content = table.file_format.encode(rows, table.contigs)
        for form in FILE_FORMS:
            (directory / form / name).write_bytes(content)
        table.file_format.index(directory / "indexed" / name)
        server.load(directory / "file" / name, table=table.name)
        if table.file_format in LINKABLE:
            server.run_command(
                "load", "--link", f"{directory}/indexed/{name}", "--into", f"{table.name}_linked"
            )
        loaded += [row | {"source": name} for row in rows]
    return loaded


def _insert(table: Table, sources: list[list[Row]], server: Server) -> list[Row]:
    server.execute(f"CREATE TABLE {table.name} ({to_gql(table.schema)})")
    columns = [definition.split()[0].strip('"') for definition in table.schema.split(",")]
    for rows in sources:
        values = [
            ", ".join("NULL" if row[name] is None else repr(row[name]) for name in columns) for row in rows
        ]
        server.execute(f"INSERT INTO {table.name} VALUES ({'), ('.join(values)})")
    return [row for rows in sources for row in rows]
