"""Each shortcut of a reader, a writer or a scan gives the result of the general way, or that of a peer."""

from math import comb
from pathlib import Path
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
        lags = [
            f"lag({arguments}) OVER ({window}, id)"
            for arguments in ["few", "many, 3", "few, -1", "few IGNORE NULLS"]
        ]
        for columns in [ranks, *lags]:
            query = f"SELECT {columns} FROM {table} ORDER BY id"
            assert here.rows(query) == list(map(list, duckdb.execute(query).fetchall()))


@pytest.mark.parametrize("has_fields", [False, True])
def test_a_table_of_changed_calls_has_the_rows_of_its_query(here, seed, has_fields):
    cohort(here, seed, has_fields)
    for query in [
        f"FROM v SAMPLES {tuple(SAMPLES[::2])}",
        "FROM v SAMPLES ('s300', 's3') WHERE pos > 3",
        "SELECT * REPLACE (mask_calls(is_het(GT)) AS genotypes) FROM v",
    ]:
        here.rows(f"CREATE OR REPLACE TABLE t AS {query}")
        columns = "SELECT * EXCLUDE (source)"
        assert here.rows(f"{columns} FROM t") == here.rows(f"{columns} FROM ({query})")
        assert here.values("SELECT count(*) > 70 FROM t_calls") == [True]
    here.refusal("UPDATE t SET pos = 1 // (pos - 9)")
    assert here.values("SELECT count(*) FROM t_calls") == [40 * 301]
    assert here.rows("DELETE FROM t WHERE pos > 2; FROM t") == here.rows(f"{query} LIMIT 2")


def test_depths_and_likelihoods_come_back_whatever_they_are(here, seed):
    rng = Random(seed)

    def numbers(counts):
        values = [".", "0", "0", "3", "99", "-1", "2147483647", str(rng.randrange(500))]
        return ",".join(rng.choices(values, k=rng.choice(counts)))

    def call():
        fields = ["0/1", numbers([1, 2, 2, 3]), numbers([1]), numbers([1]), numbers([1, 3, 3, 6])]
        return ":".join(fields[: rng.choice([1, 2, 5, 5, 5])])

    records = [" ".join([f"1 {pos} A C . GT:AD:DP:GQ:PL", *(call() for _ in SAMPLES)]) for pos in range(1, 9)]
    fields = "FORMAT/AD,.,Integer FORMAT/DP,1,Integer FORMAT/GQ,1,Integer FORMAT/PL,.,Integer"
    here.vcf("v.vcf", " ".join(SAMPLES), *records, fields=fields)
    here.rows("COPY v FROM 'v.vcf'; COPY v TO 'same.vcf'; COPY v TO 'same.bcf'")
    assert here.text("same.vcf") == here.text("v.vcf")
    assert here.shell("bcftools view -H same.bcf") == here.shell("bcftools view -H v.vcf")
    query = "SELECT genotypes['s300'].AD, genotypes['s7'].PL FROM {} WHERE pos % 3 = 0"
    assert here.rows(query.format("v")) == here.rows(query.format("'v.vcf'"))


def test_an_export_of_many_batches_keeps_its_order(here, seed):
    names = [f"r{number}" for number in Random(seed).sample(range(10**6), 20_000)]
    here.write("r.sam", "@SQ SN:1 LN:9", *(f"{name} 0 1 1 9 1M * 0 0 A I NM:i:0" for name in names))
    here.rows("SET datafusion.execution.batch_size = 128; COPY (FROM 'r.sam' ORDER BY qname) TO 'o.sam'")
    assert [line.split()[0] for line in here.records("o.sam")] == sorted(names)


@pytest.mark.parametrize("groups", [7, 20_000])
def test_ordered_lists_of_groups(here, groups):
    rows = f"SELECT n % {groups} AS g, n * 7919 % 50021 AS k, nullif(n % 13, 0)::TEXT AS s FROM range(50000) t (n)"
    calls = [
        "string_agg(s, ', ' ORDER BY k DESC)",
        "string_agg(DISTINCT s, '' ORDER BY s DESC)",
        "length(string_agg(DISTINCT s, '-'))",
        "array_agg(k ORDER BY s NULLS FIRST, k) FILTER (WHERE k % 3 = 0)",
    ]
    query = f"SELECT {', '.join(calls)} FROM ({rows}) GROUP BY g ORDER BY g"
    assert here.rows(query) == list(map(list, duckdb.execute(query).fetchall()))


def test_both_zeros_are_one_key(here):
    rows = "(SELECT n, round((n - 1.5)::DOUBLE / -9) AS f FROM range(4) t (n))"
    for query in [
        f"SELECT n FROM {rows} ORDER BY f, n",
        f"SELECT count(DISTINCT f), list(n ORDER BY f, n), len(list(DISTINCT f ORDER BY f)) FROM {rows}",
        f"SELECT count(*) OVER (PARTITION BY f), rank() OVER (ORDER BY f) FROM {rows}",
    ]:
        assert here.rows(query) == list(map(list, duckdb.execute(query).fetchall()))


def test_a_subset_does_not_name_the_other_samples(here):
    here.vcf("v.vcf", "ann bob", "2 1 A C . GT 0/1 1/1", "1 1 A C . GT 0/1 1/1", contigs="")
    here.shell("sed -i '1a ##SAMPLE=<ID=ann>\\n##SAMPLE=<ID=bob>' v.vcf")
    here.rows("COPY v FROM 'v.vcf'; CREATE TABLE t AS FROM v SAMPLES ('ann'); DROP SAMPLE 'bob' FROM v")
    for table in "tv":
        here.rows(f"COPY {table} TO 'out.vcf'")
        assert "<ID=ann>" in here.text("out.vcf") and "bob" not in here.text("out.vcf")
        assert here.values(f"SELECT string_agg(DISTINCT chrom, ',' ORDER BY chrom) FROM {table}") == ["1,2"]


def test_batches_with_few_keys_and_with_many_are_aggregated_together(here):
    # The middle batches have too many keys, some of which the others have too.
    spread = "CASE WHEN n // 20000 = 1 THEN n * 7919 % 90001 ELSE n // 3000 END"
    rows = f"SELECT n, nullif({spread}, 2) AS k, 'c' || k AS s, n % 3 = 0 AS b FROM range(70000) t (n)"
    calls = "count(*), count(k), sum(n), avg(n), min(n), max(-n) FILTER (WHERE n % 5 > 0)"
    for keys in ["k", "s", "b", "s, b", "b, k % 4"]:
        query = f"SELECT {keys}, {calls} FROM ({rows}) GROUP BY {keys} ORDER BY ALL"
        assert here.rows(query) == list(map(list, duckdb.execute(query).fetchall()))
    assert "FewGroupsExec" in here.run("genomdb", "query", f"EXPLAIN ANALYZE {query}")


@pytest.mark.parametrize("options", ["version=2.1,no_ref", "version=3.0,embed_ref=2", "version=3.1,no_ref"])
def test_a_cram_gives_the_fields_that_a_query_names(here, options):
    reads = Path(__file__).parents[2] / "examples/data/NA12878.chr11_chr20.bam"
    # CRAM stores the TLEN of the real pairs, and computes that of this one from the ends of its reads.
    here.write(
        "pair",
        "p 99 11 5011900 9 2M3D2M = 5011910 15 ACGT IIII",
        "p 147 11 5011910 9 1S1M2D2M = 5011900 -15 ACGT IIII",
    )
    here.shell(f"samtools view -h '{reads}' | cat - pair | samtools sort -o all.bam")
    here.shell(f"samtools view -O cram,{options} -o r.cram all.bam; samtools view -o r.bam r.cram")
    for columns in ["flag, mapq", "chrom, pos, mate_chrom, mate_pos, qname", '"end"', "tlen", "cigar"]:
        assert here.rows(f"SELECT {columns} FROM 'r.cram'") == here.rows(f"SELECT {columns} FROM 'r.bam'")


@pytest.mark.parametrize("has_fields", [False, True])
def test_stored_calls_become_the_bcf_that_bcftools_makes_of_their_text(here, seed, has_fields):
    cohort(here, seed, has_fields)
    here.rows("COPY v TO 'whole.bcf'; COPY (FROM v WHERE pos > 0) TO 'rows.bcf'")
    expected = here.shell("bcftools view -Ou v.vcf | bcftools view -H")
    assert here.shell("bcftools view -H whole.bcf") == here.shell("bcftools view -H rows.bcf") == expected


@pytest.mark.parametrize("value", ["2147483648", "-2147483645", "1.5", "x"])
def test_a_bcf_refuses_the_first_value_of_the_file_that_it_cannot_hold(here, value):
    records = [f"1 {pos} A C . GT:DP 0/1:7 0/0:{own}" for pos, own in [(9, 3), (5, value), (1, value)]]
    here.vcf("v.vcf", "a b", *records, fields="FORMAT/DP,1,Integer")
    here.rows("COPY v FROM 'v.vcf'")
    assert f"1:5: FORMAT/DP: `{value}` is not a 32-bit integer" in here.refusal("COPY v TO 'o.bcf'")


@pytest.mark.parametrize(
    "columns", ["*", '*, mapq AS "NM"', "* REPLACE (flag | 1024 AS flag, 'other' AS read_group)"]
)
def test_unchanged_long_fields_of_reads_are_written_as_their_columns(here, columns):
    reads = Path(__file__).parents[2] / "examples/data/NA12878.chr11_chr20.bam"
    here.shell(f"cp '{reads}' r.bam; samtools view -O cram,no_ref -o r.cram r.bam")
    here.rows("COPY r FROM 'r.bam'")
    for table in ["r", "'r.bam'", "'r.cram'", "(FROM r UNION ALL FROM r)"]:
        query = f"SELECT {columns} FROM {table} WHERE mapq > 20 AND tags.NM > 0"
        # Any expression makes the writer take the five columns.
        computed = f"SELECT * REPLACE (qname || '' AS qname) FROM ({query})"
        assert sorted(here.export(query, "a.sam")) == sorted(here.export(computed, "b.sam")) != []


@pytest.mark.parametrize("memory", ["2GiB", "16MiB"])
def test_a_sort_gives_one_order_in_memory_and_by_way_of_the_disk(here, memory):
    rows = "SELECT n, 'read:' || nullif(n * 7919 % 5003, 7) AS s, n % 11 - 5 AS k FROM range(150000) t (n)"
    for keys in ["s, k DESC, n", "k, s DESC NULLS FIRST, n DESC", "n"]:
        query = f"SELECT sum(n * (i % 1009)) FROM (SELECT n, row_number() OVER (ORDER BY {keys}) AS i FROM ({rows}))"
        assert here.values(f"SET query.max_memory = '{memory}'; {query}") == [
            *duckdb.execute(query).fetchone()
        ]


def test_a_filter_that_repeats_a_call_keeps_its_rows(here, seed):
    cohort(here, seed, False)
    for condition in [
        "af BETWEEN 0.05 AND 0.95 AND call_rate >= 0.6",
        "call_rate < 0.9 OR hwe NOT BETWEEN 0.001 AND 0.5",
        "CASE WHEN pos <> 3 THEN abs(6 // (pos - 3)) END BETWEEN 1 AND 3",
    ]:
        query = f"SELECT pos FROM variant_qc(v) WHERE {condition}"
        assert here.rows(query) == here.rows(f"SET genomdb.pushdown = false; {query}") != []
    here.rows("SELECT pos FROM v WHERE hwe(genotypes) >= 0")
    once = here.warnings
    here.rows("SELECT pos FROM v WHERE hwe(genotypes) BETWEEN 0 AND 1")
    assert here.warnings == once != ""


def test_runs_of_one_key_are_aggregated_as_their_rows(here):
    # Key 3 comes twice, key 5 has no value, and the keys of the last batches are all different.
    key = "CASE WHEN n < 60000 THEN n // 5000 % 9 ELSE n END"
    values = "CASE WHEN k <> 5 THEN n * 7919 % 1009 END AS v, v::DOUBLE / 4 AS f, v::DECIMAL(9, 2) AS d"
    rows = f"SELECT {key} AS k, 'c' || nullif(k, 2) AS s, {values} FROM range(80000) t (n)"
    for step, calls in [
        (
            "FewGroupsExec",
            "count(*), count(v), sum(v), avg(v), min(v), max(f), sum(f), avg(f), sum(d)::DOUBLE",
        ),
        (
            "FewGroupsExec",
            "round(stddev(v), 6), round(var_pop(f), 4), round(var_samp(v), 4), round(stddev_pop(f), 6)",
        ),
        ("BatchStatesExec", "median(v), quantile_cont(f, 0.25), count(*), sum(v), avg(f)"),
        ("BatchStatesExec", "median(f) FILTER (WHERE v > 500)"),
    ]:
        for keys in ["k", "s"]:
            query = f"SELECT {keys}, {calls} FROM ({rows}) GROUP BY {keys} ORDER BY 1"
            assert here.rows(query) == list(map(list, duckdb.execute(query).fetchall()))
        assert step in here.run("genomdb", "query", f"EXPLAIN ANALYZE {query}")
    assert "overflow" in here.refusal(
        "SELECT sum(n * 1000000000000000) FROM range(8000) t (n) GROUP BY n // 9000"
    )


def test_few_strings_of_a_parquet_file(here):
    columns = (
        "{'a': 'x' || n // 900} AS nested, nullif('é' || n % 3, 'é1') AS few, 'c' || n // 900 AS runs, n"
    )
    table = f"'{here.path}/t.parquet'"
    duckdb.execute(f"COPY (SELECT {columns}, md5(n::TEXT) AS many FROM range(9000) t (n)) TO {table}")
    for query in [f"FROM {table}", f"SELECT many, runs FROM {table}", f"SELECT few FROM {table}"]:
        assert here.rows(query) == list(map(list, duckdb.execute(query).fetchall()))


def test_the_length_of_a_read_is_known_without_its_bases(here):
    reads = (f"r 4 * 0 0 * * 0 0 {seq} *" for seq in ["ACG", "*", "ACGTA", "ACG"])
    here.write("r.sam", "@SQ SN:1 LN:9", *reads)
    here.shell("samtools view -o r.bam r.sam; samtools view -O cram,no_ref -o r.cram r.sam")
    here.rows("COPY r FROM 'r.sam'")
    for table in ["r", "r AS other", "'r.bam'", "'r.cram'"]:
        assert here.values(f"SELECT length(seq) FROM {table}") == [3, None, 5, 3]
        assert here.rows(f"SELECT seq, length(seq) FROM {table} WHERE length(seq) > 3") == [["ACGTA", 5]]
        assert here.rows(f"SELECT max(seq), sum(length(seq)) FROM {table}") == [["ACGTA", 11]]
        query = f"SELECT length(seq), count(*), avg(length(seq)) FROM {table} GROUP BY ROLLUP (length(seq)) ORDER BY 2, 1"
        assert here.rows(query) == [[5, 1, 5], [None, 1, None], [3, 2, 3], [None, 4, 11 / 3]]
        plan = here.run(
            "genomdb", "query", "--format", "tsv", f"EXPLAIN SELECT max(length(seq)) FROM {table}"
        )
        assert "columns=[length(seq)]" in plan


@pytest.mark.parametrize("last", ["XY:i:70000", "XY:f:0.5", "XY:Z:x", "xy:i:1", "ZZ:i:1"])
def test_the_last_read_of_a_file_counts_for_the_type_of_a_tag(here, last):
    read = f"r 0 1 1 9 * * 0 0 * * CO:Z:{'x' * 4000}"
    here.write("r.sam", "@SQ SN:1 LN:9", *(f"{read} XY:i:{n % 3}" for n in range(2000)), f"{read} {last}")
    here.shell("samtools view -o r.bam r.sam")
    here.rows("COPY r FROM 'r.bam'")
    for query in [
        "SELECT tags.XY, count(*) FROM {} GROUP BY 1 ORDER BY 1",
        "SELECT sum(tags.XY), count(tags.CO) FROM {} WHERE tags.XY > 0",
        "SELECT count(DISTINCT tags), max(tags.XY) FROM {}",
        "SELECT sum(tags.XY) FROM {} LIMIT 0",
        "SELECT count(tags.ZZ) FROM {}",
    ]:
        file, table = (here.attempt("genomdb", "query", query.format(name)) for name in ["'r.bam'", "r"])
        assert (file.returncode, file.stdout) == (table.returncode, table.stdout)
        assert file.stderr.count("warning") == table.stderr.count("warning")


def test_damage_in_another_tag_is_an_error(here):
    here.write("r.sam", "@SQ SN:1 LN:9", "r 0 1 1 9 * * 0 0 * * RG:Z:a XY:A:x")
    here.shell("samtools view -u r.sam | bgzip -d | sed 's/XYAx/XY?x/' | bgzip > r.bam")
    assert "type `?` is unknown" in here.refusal("SELECT read_group FROM 'r.bam'")


def test_a_whole_source_becomes_the_plink_files_of_its_rows(here, seed):
    cohort(here, seed, False)
    assert "1:5: PLINK cannot hold several ALT" in here.refusal("COPY v TO 'p.bed' (FORMAT plink)")
    here.rows("COPY (FROM v WHERE pos % 5 > 0) TO 'rows.bed' (FORMAT plink)")
    here.rows("COPY (FROM v WHERE pos % 5 > 0) TO 'w.vcf'")
    here.shell("sed -i 's/$/\\r/' w.vcf")
    here.rows("COPY w FROM 'w.vcf'; COPY w TO 'whole.bed' (FORMAT plink)")
    here.shell("for end in bed bim fam; do cmp rows.$end whole.$end; done")


def test_a_least_correlation_keeps_all_pairs_that_reach_it(here, seed):
    rng, records, ranks = Random(seed), [], list(range(len(SAMPLES)))
    for pos in range(1, 701):
        # Carriers are nested, or lie at opposite ends, so that pairs correlate as much as their frequencies allow.
        two, some = sorted(rng.choices(ranks, k=2))
        calls = ["1/1" if rank < two else "0/1" if rank < some else "0/0" for rank in ranks]
        calls[0] = "./." if pos % 50 == 0 else calls[0]
        records.append(" ".join([f"1 {pos} A C . GT", *calls[:: rng.choice([1, -1])]]))
    here.vcf("v.vcf", " ".join(SAMPLES), *records)
    pairs = "SELECT pos1, pos2, r2 FROM ld('v.vcf', distance => 9, min_r2 => {})"
    assert here.rows(pairs.format(0.6)) == here.rows(pairs.format(0) + " WHERE r2 >= 0.6") != []


def test_a_join_holds_the_smaller_of_two_files(here):
    here.write("large.bed", *(f"1 {start} {start + 5} n{start}" for start in range(2000)))
    here.write("small.bed", "1 7 8 n7")
    for on in ["a.name = b.name", "a.interval INTERSECTS b.interval"]:
        for tables in ["'large.bed' a JOIN 'small.bed' b", "'small.bed' a JOIN 'large.bed' b"]:
            plan = here.values(f"EXPLAIN SELECT a.start FROM {tables} ON {on}")[-1]
            assert plan.index("table=small.bed") < plan.index("table=large.bed")


def test_a_list_of_names_selects_the_variants_that_bcftools_does(here, seed):
    cohort(here, seed, True)
    here.shell(
        "sed 's/;\\t/\\t/' v.vcf | bcftools annotate --set-id 'rs%POS' -o named.vcf; printf 'rs5\\nrs8\\nrs0\\n' > ids"
    )
    here.shell("(echo id; cat ids) > ids.tsv; bcftools view -i ID=@ids -o peer.vcf named.vcf")
    here.rows("COPY named FROM 'named.vcf'")
    for table in ["named", "'named.vcf'"]:
        rows = f"FROM {table} WHERE id IN (SELECT id FROM 'ids.tsv')"
        assert "rows_from_join=id" in here.values(f"EXPLAIN {rows}")[-1]
        assert here.export(rows, "ours.vcf") == here.records("peer.vcf") != []


def test_values_of_each_allele_are_written_from_their_lines_as_from_their_maps(here, seed):
    rng, records, samples = Random(seed), [], SAMPLES[:40]

    def call(alleles, keys):
        genotype = rng.choices(range(alleles), k=rng.choice([1, 2, 2, 2]))
        counts = {
            "AD": alleles,
            "EC": alleles - 1,
            "DP": 1,
            "PL": comb(alleles + len(genotype) - 1, len(genotype)),
        }
        texts = [
            ",".join(
                rng.choice([".", *map(str, range(9))]) for _ in range(rng.choice([counts[key]] * 30 + [7]))
            )
            for key in keys
        ]
        texts = [rng.choice([text] * 9 + ["."]) for text in texts]
        return ":".join(["/".join(map(str, genotype)), *texts[: rng.choice([0, 1, 4, 4, 4])]])

    for pos in range(1, 41):
        alts, keys = (
            rng.sample(["CA", "GA", "TA", "A", "CC"], rng.choice([1, 2, 3])),
            rng.sample(["AD", "DP", "EC", "PL"], pos % 5),
        )
        calls = [call(len(alts) + 1, keys) for _ in samples]
        records.append(" ".join([f"1 {pos * 3} AA {','.join(alts)} . {':'.join(['GT', *keys])}", *calls]))
    fields = "FORMAT/AD,R,Integer FORMAT/EC,A,Integer FORMAT/DP,.,Integer FORMAT/PL,G,Integer"
    here.vcf("v.vcf", " ".join(samples), *records, fields=fields, contigs="1:200")
    here.shell("sed 's/$/\\r/' v.vcf > w.vcf; printf '>1\\n%0200d\\n' 0 | tr 0 A > r.fa; samtools faidx r.fa")
    here.rows("COPY v FROM 'v.vcf'; COPY w FROM 'w.vcf'")
    for rows in [
        "split_multiallelic(v)",
        "split_multiallelic(w)",
        "split_multiallelic('v.vcf')",
        "split_multiallelic((FROM v SAMPLES ('s7', 's3')))",
        "normalize(v, reference => 'r.fa', split_mnvs => true)",
        "(SELECT * REPLACE (mask_calls(AD[2] < 3) AS genotypes) FROM split_multiallelic(v))",
        "(SELECT a.* REPLACE (b.genotypes AS genotypes) FROM split_multiallelic(v) a JOIN v b USING (chrom, pos))",
    ]:
        maps = f"SELECT * REPLACE (CASE WHEN pos > 0 THEN genotypes END AS genotypes) FROM {rows}"
        expected = here.export(maps, "maps.vcf")
        assert here.export(f"FROM {rows}", "lines.vcf") == expected
        assert "JOIN" in rows or "SAMPLES" in rows or "wrong number of values" in here.warnings


def test_a_split_keeps_the_order_of_its_table_without_a_sort(here):
    here.vcf("v.vcf", "", *(f"1 {pos} A {'C,G' if pos % 3 else 'T'} ." for pos in range(1, 30001)))
    here.rows("COPY v FROM 'v.vcf'")
    rows = "SELECT pos, alt[1] FROM split_multiallelic(v)"
    assert "order=genome" in here.values(f"EXPLAIN {rows}")[-1]
    expected = [[pos, alt] for pos in range(1, 30001) for alt in ("CG" if pos % 3 else "T")]
    assert here.rows(rows) == expected
    assert [line.split()[1:5:3] for line in here.export("FROM split_multiallelic(v)", "o.vcf")] == [
        [str(pos), alt] for pos, alt in expected
    ]


def test_a_split_of_an_unsorted_file_is_sorted(here):
    here.vcf("v.vcf", "", "1 9 A C,G .", "1 5 A C,G .")
    assert [line.split()[1] for line in here.export("FROM split_multiallelic('v.vcf')", "o.vcf")] == list(
        "5599"
    )
