"""ERASE SAMPLE and consent views, against bcftools and samtools (ERASE-1)."""

import gzip

import pytest
from node import GENOMDB, run, until

HEADER = """##fileformat=VCFv4.2
##contig=<ID=c,length=1000>
##INFO=<ID=AC,Number=A,Type=Integer,Description="Count">
##INFO=<ID=AN,Number=1,Type=Integer,Description="Number">
##FORMAT=<ID=GT,Number=1,Type=String,Description="Genotype">
##FORMAT=<ID=AD,Number=R,Type=Integer,Description="Depths">
##bcftools_mergeCommand=merge_anna.vcf_Meier.vcf
#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT anna Meier carl
""".replace(" ", "\t")
RECORDS = """c 10 . A AGATTACA,T . . AC=1,2;AN=6 GT:AD 0/2:5,0,6 0/1:4,7,0 0|2:1,0,2
c 20 . G GGATTACA . . AC=2;AN=6 GT:AD 0/0:9,0 1/1:0,8 0/0:3,0
c 30 . C T . . AC=3;AN=4 GT:AD 1:0,4 0/1:2,2 ./1:.
""".replace(" ", "\t")
POOLED = """@HD VN:1.6 SO:coordinate
@SQ SN:c LN:1000
@RG ID:a SM:anna
@RG ID:m SM:Meier LB:Meier-1
@PG ID:merge CL:merge_anna.bam_Meier.bam
r1 0 c 5 60 7M * 0 0 GATTACA IIIIIII RG:Z:m
r2 0 c 7 60 4M * 0 0 ACGT IIII RG:Z:a
r3 4 * 0 0 * * 0 0 GATTACA IIIIIII RG:Z:m
""".replace(" ", "\t")
CALLS = ("bcftools", "query", "-f", "%POS %REF %ALT[ %SAMPLE %GT %AD]\n")


def query(data, text, *flags):
    return run(GENOMDB, "query", "--data", data, "--format", "tsv", *flags, text)


def expected_calls():
    others = run("bcftools", "view", "--trim-alt-alleles", "-s", "^Meier", input=HEADER + RECORDS)
    return run(*CALLS, "-e", 'ALT="."', "-", input=others)


def is_clean(text):
    return "Meier" not in text and "GATTACA" not in text


@pytest.fixture
def data(tmp_path):
    (tmp_path / "joint.vcf").write_text(
        HEADER + RECORDS + "c\tx\t.\tG\tGGATTACA\t.\t.\t.\tGT\t0/0\t0/1\t0/0\n"
    )
    (tmp_path / "pooled.sam").write_text(POOLED)
    data = tmp_path / "data"
    run(
        GENOMDB,
        "load",
        "--data",
        data,
        "--on-bad-record",
        "skip",
        tmp_path / "joint.vcf",
        tmp_path / "pooled.sam",
    )
    return data


@pytest.mark.parametrize("rule", ["", "AFTER 0"])
def test_an_erasure_reaches_copies_and_archives_and_names_the_rest(data, tmp_path, rule):
    script = f"""CREATE TABLE sorted AS FROM variants ORDER BY pos DESC;
        CREATE TABLE split AS FROM split_multiallelic(variants);
        CREATE TABLE by_name AS FROM reads ORDER BY qname;
        CREATE TABLE long AS FROM variants_calls;
        CREATE TABLE counts AS SELECT count_samples(GT = '0/1') AS n FROM variants;
        CREATE TABLE sheet AS SELECT 'Meier' AS id;
        CREATE TABLE unrelated AS SELECT 1 AS n;
        ARCHIVE TABLE variants TO '{tmp_path}/cold' {rule}"""
    query(data, script)
    run(GENOMDB, "backup", tmp_path / "backups", "--data", data)
    planned = query(data, "ERASE SAMPLE 'Meier' DRY RUN")
    assert not is_clean(query(data, "FROM variants_set_aside"))
    report = query(data, "ERASE SAMPLE 'Meier'")
    places = {tuple(line.split("\t")[:3]) for line in report.splitlines()}
    assert {
        tuple(line.split("\t")[:3]) for line in planned.replace("to erase", "erased").splitlines()
    } == places
    assert {("erased", "table", name) for name in ("variants", "reads", "sorted", "split")} <= places
    assert {
        ("may remain", "derived table", "counts"),
        ("may remain", "sample sheet", "sheet"),
        ("may remain", "backups", f"{tmp_path}/backups"),
    } <= places
    assert {
        ("erased", "rows", "by_name"),
        ("erased", "rows", "long"),
        ("may remain", "alleles", "long"),
        ("may remain", "shared records", "variants"),
        ("may remain", "shared records", "reads"),
    } <= places
    assert "unrelated" not in report

    def check(data):
        vcf, sam = (
            query(data, f"COPY {table} TO STDOUT (FORMAT {format})")
            for table, format in [("variants", "vcf"), ("reads", "sam")]
        )
        assert run(*CALLS, "-", input=vcf) == expected_calls()
        assert run("samtools", "view", "-", input=sam) == run(
            "samtools", "view", "-r", "a", "-", input=POOLED
        )
        assert is_clean(vcf + sam + query(data, "FROM sorted; FROM split; FROM variants_set_aside"))

    check(data)
    assert f"{tmp_path}/cold" in query(data, "SHOW ARCHIVES FROM variants")
    run(GENOMDB, "backup", tmp_path / "backups", "--data", data)
    archived = sorted((tmp_path / "cold").rglob("*"))
    oldest = min(path.name for path in (tmp_path / "backups/backups").iterdir())
    said = run(
        GENOMDB,
        "restore",
        tmp_path / "backups",
        "--backup",
        oldest,
        "--data",
        tmp_path / "restored",
        check=False,
    )
    assert "erased again" in said
    check(tmp_path / "restored")
    assert sorted((tmp_path / "cold").rglob("*")) == archived
    (tmp_path / "again.sam.gz").write_bytes(gzip.compress(POOLED.encode()))
    assert "was erased" in run(
        GENOMDB, "load", "--data", data, "--into", "again", tmp_path / "again.sam.gz", check=False
    )


def test_an_earlier_name_leads_to_sheets_and_derived_tables(data):
    query(
        data,
        "CREATE TABLE sheet AS SELECT 'Meier' AS id; ALTER TABLE variants RENAME SAMPLE 'Meier' TO 'P01'",
    )
    query(
        data,
        "DROP TABLE reads; CREATE TABLE counts AS SELECT max(pos) FROM variants; ALTER TABLE variants RENAME SAMPLE 'P01' TO 'P02'",
    )
    report = query(data, "ERASE SAMPLE 'P02'")
    assert "sample sheet\tsheet" in report
    assert "derived table\tcounts" in report
    assert is_clean(query(data, "COPY variants TO STDOUT (FORMAT vcf)"))


def test_vacuum_completes_an_erasure_that_has_failed(data, tmp_path):
    query(data, f"ARCHIVE TABLE variants TO '{tmp_path}/cold'; VACUUM")
    (tmp_path / "cold").rename(tmp_path / "away")
    assert "incomplete" in run(GENOMDB, "query", "--data", data, "ERASE SAMPLE 'Meier'", check=False)
    assert is_clean(query(data, "FROM reads"))
    (tmp_path / "away").rename(tmp_path / "cold")
    query(data, "VACUUM")
    assert run(*CALLS, "-", input=query(data, "COPY variants TO STDOUT (FORMAT vcf)")) == expected_calls()


def test_a_commit_returns_a_rewritten_source_to_its_archive(data, tmp_path):
    query(data, f"ARCHIVE TABLE variants TO '{tmp_path}/cold'")
    query(data, "BEGIN; DROP SAMPLE 'Meier' FROM variants; COMMIT; VACUUM")
    (tmp_path / "cold").rename(tmp_path / "away")
    assert "cold" in run(GENOMDB, "query", "--data", data, "FROM variants", check=False)
    (tmp_path / "away").rename(tmp_path / "cold")
    assert run(*CALLS, "-", input=query(data, "COPY variants TO STDOUT (FORMAT vcf)")) == expected_calls()


def test_the_keys_in_use(tmp_path):
    data, old, both = tmp_path / "data", tmp_path / "old", tmp_path / "both"
    old.write_text("ab" * 32)
    both.write_text("cd" * 32 + "\n" + "ab" * 32)
    query(
        data,
        f"CREATE TABLE t AS SELECT 1; ARCHIVE TABLE t TO '{tmp_path}/cold'",
        "--encryption-key-file",
        old,
    )

    def needs(script):
        query(data, script, "--encryption-key-file", both)
        lines = query(data, "SHOW ENCRYPTION KEYS", "--encryption-key-file", both).splitlines()[1:]
        return [tuple(line.split("\t")[1:4:2]) for line in lines]

    assert needs("VACUUM") == [("true", "data directory"), ("false", "archive")]
    assert needs(f"UNARCHIVE TABLE t; ARCHIVE TABLE t TO '{tmp_path}/cold'; VACUUM") == [
        ("true", "data directory"),
        ("true", "archive"),
    ]


def test_a_consent_view_and_a_stored_result(start):
    node = start()
    node.load(HEADER + RECORDS, table="calls", name="joint.vcf")
    node.load(POOLED, table="reads", name="pooled.sam")
    node.sql("""CREATE TABLE consent AS FROM (VALUES ('anna'), ('carl')) t(sample); CREATE USER guest;
        CREATE VIEW shared AS SELECT * EXCLUDE (info, qual, source) FROM trim_alleles((FROM calls SAMPLES (FROM consent)));
        CREATE VIEW shared_reads AS FROM reads SAMPLES (FROM consent);
        GRANT SELECT ON shared TO guest; GRANT SELECT ON shared_reads TO guest""")
    node.token("guest", "reader")
    for user in ("guest", "admin"):
        vcf, sam = (
            node.call("POST /v1/query", user, data=f"COPY {view} TO STDOUT (FORMAT {format})").text
            for view, format in [("shared", "vcf"), ("shared_reads", "sam")]
        )
        assert run(*CALLS, "-", input=vcf) == expected_calls()
        assert "r2\t" in sam
        assert b"Meier" not in node.post("FROM shared_reads", user, "arrow").content
        assert is_clean(vcf + sam)

    id = node.post("FROM calls", headers={"prefer": "respond-async"}).json()["id"]
    assert "Meier" in until(lambda: node.call(f"GET /v1/queries/{id}/result")).text
    assert ("may remain", "exports", "admin") in [row[:3] for row in node.sql("ERASE SAMPLE 'Meier'")]
    assert not node.call(f"GET /v1/queries/{id}/result").ok
