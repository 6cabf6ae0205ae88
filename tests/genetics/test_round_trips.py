"""Each file that GenomDB writes is read back as the same rows, and by its usual tool."""

import gzip
import random
import sys

import pytest
from simulated import EXAMPLES, EXOME

READS = f"FROM '{EXOME}' WHERE pos BETWEEN 5012000 AND 5012300"
MAPPED = f"{READS} AND is_mapped(flag)"
VARIANTS = f"FROM '{EXAMPLES}/1000G.CYP2D6.vcf.gz' WHERE cardinality(alt) = 1 AND length(ref || alt[1]) = 2 AND pos < 42523500"
GENES = f"FROM '{EXAMPLES}/rna.gtf' WHERE type = 'exon'"
INTERVALS = f"SELECT chrom, start, end, qname AS name, mapq AS score, strand(flag) AS strand {MAPPED}"
SIGNAL = f"SELECT chrom, start, end, depth::DOUBLE AS score FROM depth(({READS}))"
SEQUENCES = f"SELECT qname || '/' || flag AS name, seq, qual {READS}"
ROWS = f"""SELECT qname, pos::BIGINT AS pos, mapq / 8.0 AS part, CASE WHEN flag > 99 THEN 'a "b", é' END AS note {READS}"""


def python(module, code):
    return f"""{sys.executable} -c "import {module}; print({code})" """


def frame(reader):
    return python("pandas, pyarrow.feather", f"len({reader})")


def big(entries):
    return python("pyBigWig", f"len(pyBigWig.open('$F').{entries}('11', 0, 6000000))")


# The extensions, the query, the columns that are compared, and a command that counts the records of the file `$F`.
FORMATS = [
    ("sam bam cram", MAPPED, "qname, flag, pos, cigar, seq, qual, tags.NM", "samtools view -c $F"),
    ("vcf vcf.gz bcf", VARIANTS, "pos, id, ref, alt, genotypes", "bcftools view -H $F | wc -l"),
    ("gtf gff3", GENES, "start, end, attributes['gene_id']", "gffread -T $F | grep -cw exon"),
    ("bed", INTERVALS, "chrom, start, end, name, strand", "bedtools sort -i $F | wc -l"),
    ("bed.gz", f"{INTERVALS} UNION ALL {INTERVALS}", "chrom, start, end, name", "tabix $F 11 | wc -l"),
    ("bedgraph", SIGNAL, "start, end, score", "bedtools sort -i $F | wc -l"),
    ("bw", SIGNAL, "start, end, score", big("intervals")),
    ("bb", INTERVALS, "start, end, name, strand", big("entries")),
    (
        "bedpe",
        f"SELECT *, chrom AS chrom2, start + 9 AS start2, end + 9 AS end2 FROM ({INTERVALS})",
        "start, name",
        "bedtools pairtopair -a $F -b $F -type both | cut -f 1-10 | sort -u | wc -l",
    ),
    ("fq fq.gz", SEQUENCES, "name, seq, qual", "seqkit seq -n $F | wc -l"),
    ("fa fa.gz", SEQUENCES, "name, seq", "seqkit seq -n $F | wc -l"),
    ("csv csv.gz", ROWS, "*", frame("pandas.read_csv('$F')")),
    ("tsv", ROWS, "qname, pos, part", frame("pandas.read_table('$F')")),
    ("ndjson", ROWS, "*", frame("pandas.read_json('$F', lines=True)")),
    ("parquet", ROWS, "*", frame("pandas.read_parquet('$F')")),
    ("feather", ROWS, "*", frame("pyarrow.feather.read_table('$F')")),
    ("xlsx", ROWS, "*", frame("pandas.read_excel('$F')")),
]


@pytest.mark.parametrize(
    ("extensions", "query", "columns", "count"), FORMATS, ids=[own[0] for own in FORMATS]
)
def test_a_file_has_the_rows_of_its_query(here, extensions, query, columns, count):
    expected = sorted(here.rows(f"SELECT {columns} FROM ({query})"), key=repr)
    assert expected
    for name in (f"out.{extension}" for extension in extensions.split()):
        condition = "WHERE type = 'exon'" if query == GENES else ""
        found = here.rows(f"COPY ({query}) TO '{name}'; SELECT {columns} FROM '{name}' {condition}")
        assert sorted(found, key=repr) == expected, name
        assert int(here.shell(f"F={name}; {count}")) == len(expected), name


def test_plink_and_a_matrix_reach_their_tools(here):
    here.rows(f"COPY ({VARIANTS}) TO 'out.bed' (FORMAT plink)")
    here.shell("plink2 --bfile out --freq counts cols=altfreq --out counts")
    expected = here.values(f"SELECT allele_count(genotypes) {VARIANTS}")
    here.shell("genomdb load out.bed --into plink")
    assert here.values("SELECT allele_count(genotypes) FROM plink") == expected
    assert [int(line.split()[-1]) for line in here.records("counts.acount")] == expected
    here.rows(
        "COPY (SELECT 'g' || (value % 3) AS gene, value % 2 AS cell, value AS count FROM range(12)) TO 'out.mtx'"
    )
    matrix = "scipy.io.mmread('out.mtx')"
    assert here.shell(python("scipy.io", f"{matrix}.nnz, {matrix}.sum()")).split() == ["6", "66"]


@pytest.mark.parametrize("name", ["out.bed", "out.bed.gz", "out.bedmethyl"])
def test_a_bedmethyl_has_eighteen_columns(here, name):
    query = f"FROM methylation('{EXAMPLES}/methylation.sam')"
    expected = here.rows(f"SELECT start, name, strand, coverage, modified {query}")
    here.rows(f"COPY ({query}) TO '{name}'")
    lines = here.shell(f"tabix {name} chr1" if name.endswith("gz") else f"cat {name}").splitlines()
    rows = [line.split("\t") for line in lines]
    assert {len(row) for row in rows} == {18}
    assert sorted([int(row[1]), row[3], row[5], int(row[9]), int(row[11])] for row in rows) == sorted(
        expected
    )
    assert sorted(here.rows(f"SELECT start, name, strand FROM '{name}'")) == sorted(
        row[:3] for row in expected
    )


def test_a_compressed_bed_keeps_an_order_that_the_query_gives(here):
    rows = "SELECT 'c' || (value % 3) AS chrom, 600000000 - value AS start, 600000009 AS end, 'x' AS kind FROM range(9)"
    here.rows(f"COPY ({rows}) TO 'sorted.bed.gz'; COPY ({rows} ORDER BY start DESC) TO 'own.bed.gz'")
    assert here.shell("tabix sorted.bed.gz c1:599999997-599999999 | cut -f 2").split() == [
        "599999993",
        "599999996",
    ]
    assert here.shell("zcat own.bed.gz | head -n 2 | cut -f 1; ls own.*").split() == [
        "c0",
        "c1",
        "own.bed.gz",
    ]
    assert "cannot have an index" in here.refusal(f"COPY ({rows} ORDER BY start DESC) TO 'no.bed.gz' (INDEX)")


def test_plot_bamstats_merges_reports(here):
    here.rows(f"COPY (FROM read_stats('{EXOME}', 'report')) TO 'out.stats'")
    count = int(here.shell(f"samtools view -c -F 0x900 {EXOME}"))
    assert f"raw total sequences:\t{2 * count}\n" in here.shell("plot-bamstats -m out.stats out.stats")


@pytest.mark.parametrize(
    "entries",
    [
        ["chr20:1,000-2,000", "chrX", "chr1:5-1,000,000"],
        ["chr20:1,000-2,000"],
        ["NA12878"],
        ["TP53", "HLA A", "BRCA1"],
        ["Homo sapiens"],
    ],
)
@pytest.mark.parametrize("tail", ["", "\t", ",,"])
def test_a_list_has_one_column(here, entries, tail):
    if "," in tail:
        entries = [f'"{entry}"' for entry in entries]
    here.write("a.list", *([entry + tail] for entry in entries))
    assert here.rows("FROM read_file('a.list', header => false)") == [[entry.strip('"')] for entry in entries]


@pytest.mark.parametrize("entries", ["KRAS TP53 CDK4", "20 11:5,012,000-5,012,100", "chrX 1 2", "NA12878"])
def test_a_list_keeps_its_first_entry(here, entries):
    here.write("a.txt", *entries.split())
    here.write("b.txt", "Name", *entries.split())
    assert here.values("FROM 'a.txt'") == here.values("FROM 'b.txt'") == entries.split()
    here.write("c.txt", "control", "S1", "S2")
    assert here.values("FROM 'c.txt'") == ["S1", "S2"] and "`control` is taken for the name" in here.warnings


def mates(here, rng, count):
    """Writes r1.fq, r2.fq.gz and both.fq; returns the records of each pair."""

    def record(number, mate):
        length = rng.randint(1, 200 if mate == 1 else 30)
        bases, qualities = ("".join(rng.choices(own, k=length)) for own in ["ACGTN", "@+I#"])
        return f"@r{number}/{mate} {mate}:N:0:ACGT\n{bases}\n+\n{qualities}\n"

    pairs = [(record(number, 1), record(number, 2)) for number in range(count)]
    (here.path / "r1.fq").write_text("".join(first for first, _ in pairs))
    (here.path / "r2.fq.gz").write_bytes(gzip.compress("".join(second for _, second in pairs).encode(), 1))
    (here.path / "both.fq").write_text("".join(map("".join, pairs)))
    return pairs


def test_filtered_pairs_equal_those_of_seqkit(here, seed):
    mates(here, random.Random(seed), 20_001)
    here.shell("""seqkit seq -m 20 -o a.fq r1.fq; seqkit seq -m 20 -o b.fq r2.fq.gz; genomdb load r1.fq --into r1; genomdb load r2.fq.gz --into r2
        seqkit pair --id-regexp '^(\\S+)/[12]' -1 a.fq -2 b.fq; paste <(paste - - - - < a.paired.fq) <(paste - - - - < b.paired.fq) | tr '\\t' '\\n' > c.fq""")
    for tables in ["'r1.fq', 'r2.fq.gz'", "'both.fq'", "r1, r2", "(FROM r1 ORDER BY length(name), name), r2"]:
        query = f"FROM read_pairs({tables}) WHERE length1 >= 20 AND length2 >= 20"
        here.rows(f"COPY ({query}) TO 'out_R{{1,2}}.fq.gz'; COPY ({query}) TO 'out.fq'")
        here.shell(
            "test -s c.fq; zcmp out_R1.fq.gz a.paired.fq; zcmp out_R2.fq.gz b.paired.fq; cmp out.fq c.fq"
        )
        assert here.values(f"SELECT count(*) FROM read_pairs({tables})") == [20_001]
    here.rows("COPY (SELECT *, length1 % 2 AS odd FROM read_pairs(r1, r2)) TO 'R{1,2}.fq' (PARTITION_BY odd)")
    assert (
        sum(here.values(f"SELECT count(*) FROM read_pairs('R1.{odd}.fq', 'R2.{odd}.fq')")[0] for odd in "01")
        == 20_001
    )


def test_pairs_of_alignments_equal_those_of_samtools(here):
    here.shell(f"samtools sort -n {EXOME} | samtools fastq -n -1 a.fq -2 b.fq -s /dev/null -0 /dev/null")
    tables = (
        f"(FROM '{EXOME}' WHERE flag & 0x9c0 = {flag} AND qname IN (SELECT name FROM 'a.fq') ORDER BY qname)"
        for flag in (64, 128)
    )
    here.rows(f"COPY (FROM read_pairs({', '.join(tables)})) TO 'R{{1,2}}.fq'")
    for ours, theirs in [("R1.fq", "a.fq"), ("R2.fq", "b.fq")]:
        here.shell(f"cmp <(paste - - - - < {ours} | sort) <(paste - - - - < {theirs} | sort)")


def test_mates_that_disagree_are_refused_with_their_record(here):
    mates(here, random.Random(1), 10_000)
    here.shell(
        "zcat r2.fq.gz | sed 36001,36004d > gap.fq; head -n 400 r1.fq > short.fq; head -n 12 both.fq > odd.fq"
    )
    here.shell("sed 's,/1 , ,' r1.fq > a.fq; zcat r2.fq.gz | sed 's,/2 , ,' > b.fq")
    for tables, message in [
        ("'r1.fq', 'gap.fq'", "record 9001: `r9000/1` and `r9001/2`"),
        ("'short.fq', 'r2.fq.gz'", "record 101, `r100/2`, has no mate"),
        ("'r2.fq.gz', 'r1.fq'", "record 1: `r0/2` and `r0/1`"),
        ("'r1.fq', 'r1.fq'", "record 1: `r0/1` and `r0/1`"),
        ("'r1.fq'", "records 1 and 2: `r0/1` and `r1/1`"),
        ("'b.fq', 'a.fq'", "record 1: `r0` and `r0` are not a first and a second mate, by their"),
        (f"(FROM '{EXOME}' WHERE qname = 'SRR098401.87471069' ORDER BY flag & 64)", "by their flags"),
        ("'odd.fq'", "record 3, `r1/1`, has no mate"),
    ]:
        assert message in here.refusal(f"COPY (FROM read_pairs({tables})) TO 'out_R{{1,2}}.fq'")
    assert "needs pairs" in here.refusal("COPY (FROM 'r1.fq') TO 'out_R{1,2}.fq'")
    assert not list(here.path.glob("*out_R*"))


def test_no_pairs_are_two_empty_files(here):
    mates(here, random.Random(1), 3)
    here.run("genomdb", "query", "--output", "R{1,2}.fq.gz", "FROM read_pairs('both.fq') LIMIT 0")
    assert here.values("SELECT count(qual2) FROM read_pairs('R1.fq.gz', 'R2.fq.gz')") == [0]
