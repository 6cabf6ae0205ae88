"""Each shortcut of a reader, a writer or a scan gives the result of the general way, or that of a peer."""

from random import Random

import duckdb
import pytest

SAMPLES = [f"s{index}" for index in range(301)]
FIELDS = "INFO/AF,A,Float INFO/END,1,Integer INFO/DP,1,Integer"


def cohort(here, seed, has_fields):
    """Writes and loads rare and common variants, some with several ALTs, other ploidies, or without GT."""
    rng, records = Random(seed), []
    for pos in range(1, 41):
        alt, share = "C,G" if pos % 5 == 0 else "C", rng.choice([0.01, 0.2, 0.9])
        others = (
            ["0/1", "1|0", "1/1", "./.", "./1"]
            + ["1/2", "0/1/2"] * (pos % 5 == 0)
            + ["1", "."] * (pos % 3 == 0)
        )
        calls = [rng.choice(others) if rng.random() < share else "0/0" for _ in SAMPLES]
        if has_fields:
            calls = [call + rng.choice(["", ":.", f":{rng.randrange(300)}:0.50"]) for call in calls]
        keys, calls = (
            ("GQ", ["7"] * len(calls)) if has_fields and pos == 7 else ("GT" + ":GQ:X" * has_fields, calls)
        )
        info = f"AF={share}{',0.5' * (pos % 5 == 0)};END={pos + pos % 2};DP={pos}{';' * (pos % 2)}"
        records.append(" ".join([f"1 {pos} A {alt} {info} {keys}", *calls]))
    here.vcf(
        "v.vcf",
        " ".join(SAMPLES),
        *records,
        fields=FIELDS + " FORMAT/GQ,1,Integer FORMAT/X,1,Float" * has_fields,
    )
    here.rows("COPY v FROM 'v.vcf'; COPY v TO 'same.vcf'")
    assert here.text("same.vcf") == here.text("v.vcf")


@pytest.mark.parametrize("has_fields", [False, True])
def test_packed_genotypes_are_written_as_their_maps(here, seed, has_fields):
    cohort(here, seed, has_fields)
    here.vcf("w.vcf", "s3 other", "1 8 A T,G . GT 0/2 1")
    here.vcf("sites.vcf", "", "1 9 A T .")
    here.rows("COPY v FROM 'w.vcf'; COPY v FROM 'sites.vcf'")
    for rows in [
        "v SAMPLES ('s300', 's3', 'other')",
        "split_multiallelic(v)",
        "(SELECT * REPLACE (mask_calls(is_het(GT)) AS genotypes) FROM v)",
    ]:
        # Only the lines and the packed form are known to agree, so any other expression gives maps.
        maps = f"SELECT * REPLACE (CASE WHEN pos > 0 THEN genotypes END AS genotypes) FROM {rows}"
        assert here.export(f"FROM {rows}", "packed.vcf") == here.export(maps, "maps.vcf")


def test_conditions_on_genotypes_keep_their_calls(here, seed):
    cohort(here, seed, True)
    for condition in [
        "is_het(format.GT) AND format.GQ > 99",
        "is_hom_ref(format.GT) AND info.AF[1] > 0.5 OR format.GT = '1'",
        "is_hom_ref(format.GT) AND pos % 9 = 0",
        "format.GT IS NULL AND interval INTERSECTS '1:6-12'",
        "info.DP <> 3 AND 6 // (info.DP - 3) > 0 AND allele_count(format.GT) > 0 AND sample > 's29'",
    ]:
        query = (
            f"SELECT pos, alt, info.DP, sample, format.GT FROM v_calls WHERE {condition} ORDER BY pos, sample"
        )
        assert here.rows(query) == here.rows(f"SET genomdb.pushdown = false; {query}") != []


def test_a_file_gives_the_fields_that_a_query_names(here, seed):
    cohort(here, seed, True)
    here.shell("bcftools view -o v.bcf v.vcf")
    for columns in [
        '"end"',
        "info.AF",
        "allele_count(genotypes)",
        "genotypes['s9'].GT",
        "genotypes['s9'].GQ",
    ]:
        rows = here.rows(
            ";".join(f"SELECT pos, {columns} FROM {table}" for table in ["v", "'v.vcf'", "'v.bcf'"])
        )
        assert rows == rows[:40] * 3 and here.warnings == ""


def test_plink_has_the_codes_of_any_record(here, seed):
    cohort(here, seed, False)
    here.rows(
        "COPY (FROM v WHERE pos % 5 > 0) TO 'p.bed' (FORMAT plink); COPY (FROM v WHERE pos % 5 > 0) TO 'p.vcf'"
    )
    here.shell("plink2 --vcf p.vcf --vcf-half-call missing --make-bed --out peer; cmp p.bed peer.bed")


def test_all_parts_of_a_sheet_decide_on_its_columns(here):
    lines = [f"{index},{index},{index},n{index}" for index in range(40_000)]
    # Quoted line breaks are where the first part ends.
    lines[8_000:8_400] = [f'{index},1,1,"a,\n""b"""' for index in range(8_000, 8_400)]
    lines[30_000], lines[39_000] = "30000,1.5,NA, x", "39000,1,007,y"
    (here.path / "t.csv").write_text("\n".join(["id,number,code,name", *lines]))
    rows = here.rows("FROM 't.csv'")
    assert [row[0] for row in rows] == list(range(40_000)) and "line 30402" in here.warnings
    assert {row[3] for row in rows[8_000:8_400]} == {'a,\n"b"'}
    assert [rows[30_000], rows[39_000]] == [[30_000, 1.5, "NA", "x"], [39_000, 1, "007", "y"]]
    here.shell("printf '\\n1,2,3,4,5\\n' >> t.csv")
    assert "line 40402" in here.refusal("SELECT id FROM 't.csv'")


def test_row_groups_and_ranks(here):
    table, keys = f"'{here.path}/t.parquet'", "nullif(range * 7 % 5, 0) AS few, (range % 9001)::TEXT AS many"
    duckdb.execute(f"COPY (SELECT range AS id, {keys} FROM range(30000)) TO {table} (ROW_GROUP_SIZE 4096)")
    assert here.values(f"SELECT id FROM {table}") == list(range(30_000))
    for window in ["PARTITION BY few ORDER BY id // 20", "PARTITION BY many ORDER BY few"]:
        ranks = f"rank() OVER ({window}), dense_rank() OVER ({window}), row_number() OVER ({window}, id)"
        query = f"SELECT {ranks} FROM {table} ORDER BY id"
        assert here.rows(query) == list(map(list, duckdb.execute(query).fetchall()))
