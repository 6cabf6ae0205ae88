"""Writers choose columns by their role, and tables of other tools are read as what they are."""

import pytest


def reads(here, name="r.sam", sample="A"):
    tags = "RG:Z:1 XA:A:x XB:B:s,1 MM:Z:C+m?,0; ML:B:C,250"
    here.write(
        name, "@SQ SN:1 LN:1000", f"@RG ID:1 SM:{sample}", f"of{sample} 0 1 5 60 4M * 0 0 ACGT IIII {tags}"
    )


def test_a_replaced_tag_keeps_its_type(here):
    reads(here)
    (record,) = here.export("""SELECT *, 'y' AS "XA", [2, 3] AS "XB", '-' AS "XS" FROM 'r.sam'""", "o.sam")
    assert record.endswith("XA:A:y XB:B:s,2,3 XS:A:-")
    (record,) = here.export("""SELECT *, 'yz' AS "XA", [70000] AS "XB" FROM 'r.sam'""", "o.sam")
    assert record.endswith("XA:Z:yz XB:B:i,70000")


def test_a_fastq_has_the_names_and_chosen_tags_of_reads(here):
    reads(here)
    here.write("g.bed", "1 0 99 GENE")
    here.export(
        "SELECT r.*, g.name, r.tags.MM, r.tags.ML FROM 'r.sam' r JOIN 'g.bed' g ON r.interval INTERSECTS g.interval",
        "o.fq",
    )
    assert "leaves out `name`" in here.warnings
    assert here.text("o.fq") == here.shell("samtools fastq -T MM,ML r.sam")


def test_mates_of_one_name_get_a_warning_and_its_advice_equals_samtools(here):
    flags = [("a", 65), ("a", 321), ("b", 65), ("a", 129), ("b", 129)]
    here.write("p.sam", "@SQ SN:1 LN:99", *(f"{name} {flag} 1 5 9 2M * 0 0 AC II" for name, flag in flags))
    here.export("SELECT qname, flag, seq, qual FROM 'p.sam'", "both.fq")
    assert "several reads have the same name" in here.warnings
    here.export("SELECT qname, flag, seq, qual FROM 'p.sam' WHERE flag & 64 > 0", "first.fq")
    assert "warning" not in here.warnings
    name = "qname || CASE WHEN flag & 128 > 0 THEN '/2' ELSE '/1' END AS qname"
    here.export(f"SELECT {name}, flag, seq, qual FROM 'p.sam'", "named.fq")
    assert "warning" not in here.warnings
    assert here.text("named.fq") == here.shell("samtools fastq p.sam")


def test_a_track_has_its_value(here):
    reads(here)
    for extension in ["bedgraph", "bw"]:
        here.rows(f"COPY (FROM depth('r.sam', by => sample)) TO 'o.{extension}' (PARTITION_BY sample)")
        assert here.values(f"SELECT start, score FROM 'o.A.{extension}'") == [4, 1]
    here.write("p.bed", "1 0 9 peak 7 +")
    here.shell("genomdb load p.bed; genomdb query --output q.bedgraph 'FROM features'")
    here.rows("COPY features TO 'p.bedgraph'")
    assert here.records("p.bedgraph") == here.records("q.bedgraph") == ["1 0 9 7"]


def test_read_groups_of_one_id_get_a_file_each(here):
    reads(here, "a.sam", "A")
    reads(here, "b.sam", "B")
    here.shell("genomdb load a.sam b.sam")
    here.rows("COPY reads TO 'o.sam' (PARTITION_BY read_group)")
    assert here.values("SELECT qname, sample FROM 'o.1.sam'; SELECT qname, sample FROM 'o.1-2.sam'") == [
        "ofA",
        "A",
        "ofB",
        "B",
    ]


def test_a_bigbed_keeps_the_names_of_its_columns(here):
    here.write("c.sizes", "1 1000")
    here.write("p.bed", "1 10 20 a 5 +")
    here.rows("COPY (SELECT *, 0.25 AS fdr FROM 'p.bed') TO 'a.bb' (REFERENCE 'c.sizes'); COPY t FROM 'a.bb'")
    here.rows("COPY (SELECT *, 15 AS rank FROM t) TO 'b.bb'; COPY t TO 'o.bed'; CREATE TABLE u AS FROM t")
    assert here.values("SELECT attributes FROM 'b.bb'; SELECT attributes FROM u") == [
        {"fdr": "0.25", "rank": "15"},
        {"fdr": "0.25"},
    ]
    assert here.text("o.bed") == "1\t10\t20\ta\t5\t+\t0.25\n"


def links(records):
    return [" ".join([*row[2:5], *row[8:]]) for row in map(str.split, records)]


def test_gtf_becomes_gff3_with_all_parents(here):
    rows = [("gene", 1, ""), ("exon", 1, ' transcript_id "Y";'), ("exon", 20, ' transcript_id "Y";')]
    here.write(
        "a.gtf",
        *(
            [1, "x", kind, start, start + 9, ".", "+", ".", f'gene_id "Y";{more}']
            for kind, start, more in rows
        ),
    )
    assert [line.partition(";gene_id")[0] for line in links(here.export("FROM 'a.gtf'", "o.gff3"))] == [
        "gene 1 10 ID=Y",
        "transcript 1 29 ID=transcript:Y;Parent=Y",
        "exon 1 10 Parent=transcript:Y",
        "exon 20 29 Parent=transcript:Y",
    ]


def test_gff3_becomes_gtf_by_its_parents(here):
    rows = [
        "exon Parent=a,b",
        "gene ID=g;gene_id=G",
        "mRNA ID=a;Parent=g;transcript_id=A",
        "mRNA ID=b;Parent=g",
        'gene ID=h;Note="x"',
        "CDS ID=c;Parent=h",
    ]
    here.write("a.gff3", *(row.replace(" ", " 1 9 . + . ").join(["1 x ", ""]) for row in rows))
    here.export("FROM 'a.gff3'", "o.gtf")
    found = here.values(
        "SELECT concat_ws(' ', type, attributes['gene_id'], attributes['transcript_id']) FROM 'o.gtf'"
    )
    assert found == ["exon G A", "exon G b", "gene G", "mRNA G A", "mRNA G b", "gene h", "CDS h h"]
    assert 'Note "%22x%22";' in here.text("o.gtf")
    assert 'Note="x"' in " ".join(here.export("FROM 'o.gtf'", "o.gff3"))
    assert "no row is the parent `a`" in here.refusal("COPY (FROM 'a.gff3' WHERE type = 'exon') TO 'o.gtf'")


@pytest.mark.parametrize(
    ("command", "first"),
    [
        ("samtools coverage r.sam", ["1", "1", "1000", "1"]),
        ("(samtools coverage -H r.sam; samtools coverage -H r.sam)", ["1", "1", "1000", "1"]),
        (
            "printf 'q %s 99.5 100 1 0 1 100 500 401 1e-50 180\\n' 1 2 | tr ' ' '\\t'",
            ["q", "1", "99.5", "100"],
        ),
        ("samtools depth r.sam", ["1", "5", "1"]),
        ("samtools depth -H r.sam r.sam", ["1", "5", "1", "1"]),
        ("seq 20 | sed 's/.*/virus\\t&\\t900/'", ["virus", "1", "900"]),
        ("printf 'chr1\\t%s\\t200\\t1\\t1\\t1\\t25\\t0\\t38\\n' 101 150", ["chr1", "101", "200", "1"]),
        (
            "printf '# BLASTN\\n# Query: a\\n# Fields: x, y, z\\na\\ts\\t9.5\\n# Query: b\\nb\\ts\\t8.5\\n# 2 queries\\n'",
            ["a", "s", "9.5"],
        ),
    ],
)
def test_a_table_of_a_tool_is_no_bed(here, command, first):
    reads(here)
    names, row, *others = here.shell(
        f"{command} > t.txt; genomdb query --format csv \"FROM 't.txt'\""
    ).splitlines()
    assert "attributes" not in names and row.split(",")[:4] == first
    assert len(others) + 1 == len(here.records("t.txt"))


def test_metrics_of_picard(here):
    here.write(
        "m.txt",
        ["## htsjdk"],
        "",
        ["## METRICS CLASS", "x"],
        "LIBRARY READS SIZE",
        "a 10 ",
        "",
        ["## HISTOGRAM", "y"],
        "BIN N",
        *["1.0 2"] * 9,
    )
    assert here.rows("FROM 'm.txt'") == [["a", 10, None]]


def test_an_error_names_the_line_and_the_column(here):
    here.write("a.bed", "#a", "#b", "1 1 5", "1 x 7")
    assert "start: `x` is not a valid position (line 4)" in here.refusal("COPY t FROM 'a.bed'")
    here.vcf("a.vcf", "", "1 x A C .")
    assert "POS: it is not a valid position (line 5)" in here.refusal("COPY t FROM 'a.vcf'")


def test_a_new_read_group_keeps_the_sample_of_its_reads(here):
    here.write("a.sam", "@SQ SN:1 LN:99", "@RG ID:old SM:anna", "r 0 1 5 60 2M * 0 0 AC II RG:Z:old")
    here.rows("COPY reads FROM 'a.sam'")
    for table in ["reads", "'a.sam'"]:
        here.rows(f"COPY (SELECT * REPLACE ('new' AS read_group) FROM {table}) TO 'b.sam'")
        assert "@RG\tID:new\tSM:anna\n" in here.text("b.sam")
