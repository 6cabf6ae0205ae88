"""`count_reads` against featureCounts and Cell Ranger, `transcripts` against gffread, and the matrix for scanpy."""

import itertools
import random

import pytest
from simulated import EXAMPLES, genome, public, spliced_pairs

STATUSES = {"MappingQuality": "mapping_quality", "MultiMapping": "multi_mapping", "NoFeatures": "no_features"}


def feature_counts(here, options):
    here.shell(f"featureCounts -o counts.txt {options}")
    counts = sorted([line.split()[0], int(line.split()[-1])] for line in here.records("counts.txt")[1:])
    summary = [line.removeprefix("Unassigned_").split() for line in here.records("counts.txt.summary")[1:]]
    return counts, sorted([STATUSES.get(name, name.lower()), int(n)] for name, n in summary if n != "0")


def counts(here, arguments):
    return tuple(
        here.rows(f"FROM count_reads({arguments}, summary => {summary})") for summary in [False, True]
    )


def test_spliced_pairs_count_as_in_feature_counts(here, seed):
    spliced_pairs(here, seed)
    here.shell("""printf 'chr2\\tx\\texon\\t90001\\t90100\\t.\\t+\\t.\\tgene_id "far";\\n' >> genes.gtf""")
    here.shell("genomdb load rna.bam; genomdb load genes.gtf")
    for ours, theirs in [
        ("strand => 'any'", ""),
        ("strand => 'same', min_mapq => 10", "-s 1 -Q 10"),
        ("strand => 'opposite', multi_mapping => 'all'", "-s 2 -M"),
        (
            "multi_mapping => 'primary', attribute => 'transcript_id', type => 'CDS'",
            "-M --primary -g transcript_id -t CDS",
        ),
    ]:
        for pairs in ["", "--countReadPairs"]:
            expected = feature_counts(here, f"-p {pairs} {theirs} -a genes.gtf rna.bam")
            assert counts(here, f"features, reads, {ours}, pairs => {bool(pairs)}") == expected, (ours, pairs)
    expected = feature_counts(here, "-p --countReadPairs -a genes.gtf rna.bam")
    assert ["far", 0] in expected[0]
    assert counts(here, "'genes.gtf', 'rna.sam', pairs => true") == expected
    # Mates are in different partitions.
    assert (
        counts(
            here,
            "features, (FROM reads WHERE flag & 64 > 0 UNION ALL FROM reads WHERE flag & 64 = 0), pairs => true",
        )
        == expected
    )
    here.shell("samtools view -b -r b -o b.bam rna.bam")
    of_b = here.rows("SELECT gene, count FROM count_reads(features, reads, by => sample) WHERE sample = 'B'")
    assert of_b == feature_counts(here, "-p -a genes.gtf b.bam")[0]


def test_other_annotations_name_their_genes(here, seed):
    spliced_pairs(here, seed, 500)
    expected = feature_counts(here, "-p -a genes.gtf rna.bam")
    here.shell("gffread --bed genes.gtf | cut -f-12 > genes.bed")
    here.rows("COPY (FROM 'genes.gtf') TO 'linked.gff3'")
    here.shell("sed -i 's/;\\(gene\\|transcript\\)_id=[^;]*//g' linked.gff3")
    assert counts(here, "'linked.gff3', 'rna.bam'") == expected
    assert (
        counts(here, "(SELECT *, split_part(name, '.', 1) AS gene FROM 'genes.bed'), 'rna.bam'") == expected
    )
    assert counts(here, "transcripts('genes.gtf'), 'rna.bam'") == expected
    assert "type => 'exon'" in here.refusal(
        "FROM count_reads((FROM 'genes.gtf' WHERE type = 'exon'), 'rna.bam', 'gene')"
    )
    assert "attribute =>" in here.refusal(
        "FROM count_reads((FROM 'linked.gff3' WHERE type = 'exon'), 'rna.bam')"
    )
    assert "no attribute `x`" in here.refusal("FROM count_reads('genes.gtf', 'rna.bam', attribute => 'x')")


def test_missing_columns_warn_and_samples_stay_apart(here, seed):
    spliced_pairs(here, seed, 500)
    here.write("empty.sam", "@SQ SN:chr2 LN:30000", "@RG ID:e SM:E")
    here.shell("""
        for name in X Y; do samtools addreplacerg -m overwrite_all -r "@RG\\tID:$name\\tSM:$name" rna.bam | grep -v 'SM:[AB]' > $name.sam; done
        genomdb load X.sam Y.sam empty.sam; genomdb load genes.gtf
    """)
    once = feature_counts(here, "-p --countReadPairs -a genes.gtf rna.bam")[0]
    assert here.rows("FROM count_reads(features, reads, pairs => true, by => sample)") == [
        [sample, gene, count * (sample != "E")] for sample in "EXY" for gene, count in once
    ]
    chosen = "(SELECT * EXCLUDE (source, tags), tags.NH FROM reads)"
    assert here.rows(f"FROM count_reads(features, {chosen}, pairs => true)") == [[g, 2 * n] for g, n in once]
    assert "without" not in here.warnings
    for call, name in [
        ("count_reads(features, ", "tags"),
        ("count_reads(features, ", "cigar"),
        ("read_stats(", "tags"),
    ]:
        here.rows(f"FROM {call}(SELECT * EXCLUDE ({name}) FROM reads))")
        assert f"without `{name}`" in here.warnings
    here.rows("FROM count_reads(features, (SELECT chrom, start, end FROM reads))")
    assert all(f"without `{name}`" in here.warnings for name in ["flag", "tags", "cigar"])
    here.rows("FROM count_reads(features, fragments(reads))")
    assert "without" not in here.warnings
    here.rows("FROM count_reads(features, (SELECT * EXCLUDE (source, sample) FROM reads), pairs => true)")
    assert "without `source`" in here.warnings
    assert "a column `strand`" in here.refusal(
        "FROM count_reads((SELECT chrom, start, end FROM features), reads, strand => 'same')"
    )
    assert "PARTITION_BY" in here.refusal(
        "COPY (FROM read_stats(reads, 'report', by => sample)) TO 'all.stats'"
    )
    assert not list(here.path.glob("*all.stats*"))


@pytest.mark.parametrize(
    "annotation, reads, ours, theirs",
    [
        (
            "real/derived/yeast_R64.gff3.gz",
            "real/yeast_300k_SRR1822137.bam",
            "attribute => 'Parent'",
            "-p -g Parent",
        ),
        (
            "real/derived/yeast_R64.gff3.gz",
            "real/yeast_300k_SRR1822137.bam",
            "type => 'gene', pairs => true",
            "-p --countReadPairs -t gene",
        ),
        (
            "real/derived/ensembl75_GRCh37_chr21.gtf.gz",
            "genetics/long_reads/NA12878_hifi.bam",
            "type => 'gene'",
            "-L -t gene",
        ),
    ],
)
def test_real_reads_count_as_in_feature_counts(here, annotation, reads, ours, theirs):
    annotation, reads = public(annotation), public(reads)
    here.shell(
        f"zcat {annotation} | sed 's/^\\([0-9IVX]\\)/chr\\1/; s/^Mito/chrM/' > own.{annotation.suffixes[-2][1:]}"
    )
    own = next(here.path.glob("own.*")).name
    assert counts(here, f"'{own}', '{reads}', {ours}") == feature_counts(here, f"{theirs} -a {own} {reads}")


def test_molecules_are_distinct_umis_of_a_cell_and_gene(here):
    call = f"count_reads(table => '{EXAMPLES}/cells.sam', gene => tags.GN, umi => tags.UB, by => tags.CB"
    assert here.rows(f"FROM {call})") == [["AAAC-1", "ACTB", 2], ["AAAC-1", "CD3E", 1], ["CCGT-1", "CD3E", 2]]
    assert here.rows(f"SELECT status, sum(count) FROM {call}, summary => true) GROUP BY 1 ORDER BY 1") == [
        ["assigned", 7],
        ["no_barcode", 1],
    ]
    assert here.export(f"FROM {call})", "x.matrix.mtx") == [
        "%%MatrixMarket matrix coordinate integer general",
        "2 2 3",
        "1 1 2",
        "2 1 1",
        "2 2 2",
    ]
    assert (here.records("x.genes.tsv"), here.records("x.barcodes.tsv")) == (
        ["ACTB ACTB", "CD3E CD3E"],
        ["AAAC-1", "CCGT-1"],
    )
    assert "IS NOT NULL" in here.refusal(
        "COPY (SELECT 'g' AS gene, NULL::TEXT AS cell, 1 AS count) TO 'no.mtx'"
    )
    assert not list(here.path.glob("*no.*"))


@pytest.mark.parametrize("name", ["matrix.mtx", "matrix.mtx.gz"])
def test_real_molecules_are_near_those_of_cell_ranger_and_reach_scanpy(here, name):
    reads, scanpy = public("real/10X_RNA_chr1_3073253_4526737.bam"), pytest.importorskip("scanpy")
    here.shell(f"samtools view -b -x xf -o cells.bam {reads}")
    query = "FROM count_reads(table => 'cells.bam', gene => tags.GX, umi => tags.UB, by => tags.CB)"
    rows = here.rows(f"{query}; COPY ({query}) TO '{name}'")
    expected = int(here.shell(f"samtools view -c -e '[xf] & 8' {reads}"))
    assert sum(row[2] for row in rows) == pytest.approx(expected, rel=0.02)
    matrix = scanpy.read_10x_mtx(here.path).to_df().stack()
    assert sorted([*key, count] for key, count in matrix[matrix > 0].items()) == rows


def sequences(here, name):
    records = (record.split("\n") for record in here.text(name).split(">")[1:])
    return {title.split()[0]: "".join(lines).upper().replace(".", "*") for title, *lines in records}


def check_transcripts(here, annotation, reference):
    here.shell(f"gffread -g {reference} -w cdna.fa -x cds.fa -y protein.fa {annotation}")
    table = here.shell(f"gffread --table @id,@chr,@strand,@exons,@covlen {annotation}")
    rows = here.rows(
        f"SELECT transcript, chrom, strand, exons, length, introns, tss, cdna, cds, protein FROM transcripts('{annotation}', '{reference}')"
    )
    shown = (
        [*row[:3], ",".join(f"{own['start'] + 1}-{own['end']}" for own in row[3]), str(row[4])]
        for row in rows
    )
    assert sorted(shown) == sorted(line.split("\t") for line in table.splitlines())
    for _, _, strand, exons, _, introns, tss, *_ in rows:
        assert introns == [{"start": a["end"], "end": b["start"]} for a, b in itertools.pairwise(exons)]
        assert tss == (exons[0]["start"] + 1 if strand == "+" else exons[-1]["end"])
    for column, name in enumerate(["cdna.fa", "cds.fa", "protein.fa"], 7):
        assert {row[0]: row[column] for row in rows if row[column]} == sequences(here, name), name


def test_transcripts_equal_those_of_gffread(here, seed):
    genome(here, random.Random(seed))
    here.shell("gffread genes.gtf > genes.gff3; gffread --bed genes.gtf | cut -f-12 > genes.bed")
    check_transcripts(here, "genes.gtf", "genome.fa")
    check_transcripts(here, "genes.gff3", "genome.fa")
    exons = "SELECT transcript, tss, exons FROM transcripts('{}')"
    assert here.rows(exons.format("genes.bed")) == here.rows(exons.format("genes.gtf"))


@pytest.mark.parametrize(
    "annotation, reference",
    [
        ("real/derived/ensembl75_GRCh37_chr21.gtf.gz", "genetics/consequences/GRCh37_chr21.fa.gz"),
        ("genetics/consequences/ensembl75_chr21.gff3.gz", "genetics/consequences/GRCh37_chr21.fa.gz"),
        ("real/derived/yeast_R64.gff3.gz", "real/derived/yeast_R64.fa.gz"),
    ],
)
def test_real_transcripts_equal_those_of_gffread(here, annotation, reference):
    own = f"own{public(annotation).suffixes[-2]}"
    here.shell(
        f"zcat {public(annotation)} | sed 's/transposable_element/ncRNA/' > {own}; zcat {public(reference)} > own.fa"
    )
    check_transcripts(here, own, "own.fa")


def cells(here, name, sample, *reads):
    """Each read is its tags."""
    lines = (f"r{n} 0 c 10 255 50M * 0 0 * * RG:Z:{sample} {tags}" for n, tags in enumerate(reads))
    here.write(name, "@SQ SN:c LN:900", f"@RG ID:{sample} SM:{sample}", *lines)


def test_a_dash_is_no_cell_umi_or_gene(here):
    cells(
        here,
        "a.sam",
        "a",
        *(f"CB:Z:{cell} UB:Z:{umi} GX:Z:{gene}" for cell in "A-" for umi in "CG-" for gene in "g-"),
    )
    call = "FROM count_reads(table => 'a.sam', gene => tags.GX, umi => tags.UB, by => {})"
    assert here.rows(call.format("tags.CB")) == [["A", "g", 2]]
    assert here.rows(call.format("sample || '_' || tags.CB")) == [["a_A", "g", 2]]
    assert here.rows(call.format("'-' || repeat('x', flag)")) == [["-", "g", 2]]


def test_rescued_reads_count_only_for_cells(here):
    tags = ["NH:i:1 UB:Z:A xf:i:25", "NH:i:2 UB:Z:C xf:i:25", "NH:i:2 UB:Z:G mm:i:1", "NH:i:2 UB:Z:T xf:i:0"]
    cells(here, "a.sam", "a", *(f"GX:Z:g {own}" for own in tags))
    here.write("g.bed", "c 0 900 g")
    assert here.rows("FROM count_reads(table => 'a.sam', gene => tags.GX, umi => tags.UB)") == [["g", 3]]
    assert here.rows("FROM count_reads('g.bed', 'a.sam', umi => tags.UB)") == [["g", 3]]
    assert here.rows("FROM count_reads('g.bed', 'a.sam')") == [["g", 1]]


def test_one_barcode_in_two_samples_is_reported(here):
    for sample in "ab":
        cells(here, f"{sample}.sam", sample, "CB:Z:A UB:Z:C GX:Z:g")
    here.shell("genomdb load a.sam b.sam")
    for table, key, warns in [
        ("reads", "tags.CB", True),
        ("reads", "sample || tags.CB", False),
        ("(FROM reads WHERE sample = 'a')", "tags.CB", False),
    ]:
        here.rows(f"FROM count_reads(table => {table}, gene => tags.GX, umi => tags.UB, by => {key})")
        assert ("for one cell" in here.warnings) == warns


def test_peaks_of_a_query_keep_their_contig_names(here, seed):
    spliced_pairs(here, seed, 50)
    here.shell("genomdb load rna.bam")
    here.rows(
        "CREATE TABLE frags AS FROM fragments(reads); CREATE TABLE peaks AS SELECT chrom, start, end FROM merge(frags)"
    )
    found = here.values("SELECT gene FROM count_reads(peaks, frags)")
    assert not here.warnings
    assert found == here.values("SELECT concat(chrom, ':', start + 1, '-', end) FROM peaks ORDER BY 1")


def test_one_gene_of_pairs_by_sample(here, seed):
    spliced_pairs(here, seed, 200)
    query = "FROM count_reads('genes.gtf', 'rna.bam', pairs => true, by => sample)"
    assert here.rows(f"{query} WHERE gene = 'g1'") == [row for row in here.rows(query) if row[1] == "g1"]
