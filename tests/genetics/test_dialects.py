"""One gene set gives the same genes, transcripts and counts, whichever database has written it."""

import random
import re
from dataclasses import dataclass

import pytest
from simulated import spliced_pairs


@dataclass
class Transcript:
    gene: str
    name: str
    chrom: str
    strand: str
    exons: list
    coding: list

    @property
    def symbol(self):
        return self.gene.upper() + "x"


def read_transcripts(here):
    found = {}
    for chrom, _, kind, start, end, _, strand, _, _, gene, _, name in map(
        str.split, here.records("genes.gtf")
    ):
        gene, name = gene.strip('";'), name.strip('";')
        own = found.setdefault(name, Transcript(gene, name, chrom, strand, [], []))
        (own.exons if kind == "exon" else own.coding).append((int(start), int(end)))
    return [found[name] for name in sorted(found)]


# The attributes of a gene, a transcript, an exon and a CDS. `g` is the gene, `s` its symbol, and `t` the transcript.
GFF3 = {
    "ensembl": (
        "ID=gene:{g};Name={s};biotype={b};gene_id={g}",
        "ID=transcript:{t};Parent=gene:{g};Name={s}-201;transcript_id={t}",
        "Parent=transcript:{t};Name=E{n};exon_id=E{n}",
        "ID=CDS:{t};Parent=transcript:{t};protein_id=P{t}",
    ),
    "gencode": (
        "ID={g};gene_id={g};biotype={b};gene_name={s}",
        "ID={t};Parent={g};gene_id={g};transcript_id={t};gene_name={s};transcript_name={s}-201",
        "ID=exon:{t}:{n};Parent={t};gene_id={g};transcript_id={t};gene_name={s}",
        "ID=CDS:{t};Parent={t};gene_id={g};transcript_id={t};gene_name={s}",
    ),
    "refseq": (
        "ID=gene-{g};Dbxref=GeneID:1,HGNC:HGNC:5;Name={s};gbkey=Gene;gene={s};biotype={b}",
        "ID=rna-{t};Parent=gene-{g};Name={t};gene={s};transcript_id={t}",
        "ID=exon-{t}-{n};Parent=rna-{t};gene={s};transcript_id={t}",
        "ID=cds-P{t};Parent=rna-{t};Name=P{t};gene={s}",
    ),
    "tair": (
        "ID={g};biotype={b};Name={s}",
        "ID={t};Parent={g};Name={t};Index=1",
        "Parent={t}",
        "Parent={t},{t}-Protein;",
    ),
    "flybase": (
        "ID={g};Name={s};biotype={b};Alias=a,b",
        "ID={t};Name={s}-RA;Parent={g}",
        "Name={s}:{n};Parent={t}",
        "Name={s}-cds;Parent={t}",
    ),
    "stringtie": (None, "ID={t};geneID={g};gene_name={s};biotype={b}", "Parent={t}", "Parent={t}"),
    "prokka": (
        "ID={g}_gene;Name={s};gene={s};biotype={b}",
        "ID={t};Parent={g}_gene;gene={s}",
        "Parent={t}",
        "ID=c{t};Parent={t};Name={s}_1",
    ),
}
GTF = {
    "ensembl": (
        "gene_id={g};gene_name={s};biotype={b}",
        *["gene_id={g};transcript_id={t};gene_name={s};biotype={b}"] * 3,
    ),
    "gencode": (
        "gene_id={g};biotype={b};gene_name={s}",
        *["gene_id={g};transcript_id={t};gene_name={s};tag=basic;tag=CCDS"] * 3,
    ),
    "refseq": (
        "gene_id={g};transcript_id=;gene={s};biotype={b}",
        *["gene_id={g};transcript_id={t};gene={s}"] * 3,
    ),
    "tair": (None, None, *["transcript_id={t};gene_id={g};gene_name={s};biotype={b}"] * 2),
    "flybase": (
        "gene_id={g};gene_symbol={s};biotype={b}",
        *["gene_id={g};gene_symbol={s};transcript_id={t};transcript_symbol={s}-RA"] * 3,
    ),
    "stringtie": (
        None,
        "gene_id={g};transcript_id={t};ref_gene_name={s};biotype={b}",
        *["gene_id={g};transcript_id={t};exon_number={n}"] * 2,
    ),
    "prokka": (None, None, *["gene_id={g};transcript_id={t};gene={s};biotype={b}"] * 2),
}


def biotype(gene):
    return f"type{int(gene[1:]) % 3}"


def write(here, name, transcripts, patterns):
    lines, genes = [], set()

    def add(own, kind, interval, pattern):
        if pattern:
            text = pattern.format(g=own.gene, s=own.symbol, t=own.name, b=biotype(own.gene), n=len(lines))
            text = re.sub(r"(\w+)=([^;]*);?", r'\1 "\2"; ', text).strip() if name.endswith("gtf") else text
            lines.append(
                [own.chrom, "x", kind, *interval, ".", own.strand, "0" if kind == "CDS" else ".", text]
            )

    def span(parts):
        return min(start for start, _ in parts), max(end for _, end in parts)

    for own in transcripts:
        if own.gene not in genes:
            genes.add(own.gene)
            add(
                own,
                "gene",
                span([exon for other in transcripts if other.gene == own.gene for exon in other.exons]),
                patterns[0],
            )
        add(own, "mRNA", span(own.exons), patterns[1])
        if name == "tair.gff3" and own.coding:
            add(own, "protein", span(own.coding), "ID={t}-Protein;Name={t};Derives_from={t}")
        for kind, parts, pattern in [("exon", own.exons, patterns[2]), ("CDS", own.coding, patterns[3])]:
            for part in parts:
                add(own, kind, part, pattern)
    random.Random(name).shuffle(lines)
    here.write(name, *lines)


def bases(intervals):
    return {position for start, end in intervals for position in range(start - 1, end)}


def plain(rows):
    """Removes the prefixes and suffixes with which databases keep IDs apart."""
    return sorted(
        [re.sub("^(gene-|rna-|transcript:)|_gene$", "", own) if isinstance(own, str) else own for own in row]
        for row in rows
    )


def feature_counts(here, options):
    here.shell(f"featureCounts -p {options} -o counts.txt -a genes.gtf rna.bam")
    return sorted(
        [row[0], int(row[-1]), row[0].upper() + "x", int(row[-2])]
        for row in map(str.split, here.records("counts.txt")[1:])
    )


def expected_transcript(own):
    exons, coding = bases(own.exons), bases(own.coding)
    sides = (
        [{base for base in exons if base < min(coding)}, {base for base in exons if base > max(coding)}]
        if coding
        else [set(), set()]
    )
    return [
        own.name,
        own.gene,
        own.symbol,
        len(exons),
        len(coding),
        *sides[:: 1 if own.strand == "+" else -1],
    ]


def test_every_dialect_has_the_same_genes(here, seed):
    spliced_pairs(here, seed, 500)
    transcripts = read_transcripts(here)
    of_exons, of_coding = feature_counts(here, ""), feature_counts(here, "-t CDS")
    files = {
        f"{name}.{extension}": own
        for extension, dialects in [("gff3", GFF3), ("gtf", GTF)]
        for name, own in dialects.items()
    }
    for name, patterns in files.items():
        write(here, name, transcripts, patterns)
        counts = f"FROM count_reads('{name}', 'rna.bam', details => true, type => '{{}}')"
        assert plain(here.rows(counts.format("exon"))) == of_exons, name
        assert plain(here.rows(counts.format("CDS"))) == of_coding, name
        rows = here.rows(
            f"SELECT transcript, gene, gene_name, length, coalesce(coding_length, 0), utr5, utr3 FROM transcripts('{name}', details => true)"
        )
        rows = [
            [*row[:5], *(bases((own["start"] + 1, own["end"]) for own in side) for side in row[5:])]
            for row in rows
        ]
        assert plain(rows) == list(map(expected_transcript, transcripts)), name
        biotypes = here.values(f"SELECT gene FROM count_reads('{name}', 'rna.bam', attribute => 'biotype')")
        assert biotypes == ["type0", "type1", "type2"], name


def test_details_keep_one_row_for_each_count(here, seed):
    spliced_pairs(here, seed, 500)
    here.shell(
        """sed -i '1~2s/$/ gene_name "B";/; 2~2s/$/ gene_name "A";/' genes.gtf; genomdb load rna.bam genes.gtf"""
    )
    call = "count_reads(features, reads, by => sample, pairs => true, zeros => false"
    assert here.rows(f"SELECT * EXCLUDE (gene_name, length) FROM {call}, details => true)") == here.rows(
        f"FROM {call})"
    )
    assert "A,B" in here.values(f"SELECT gene_name FROM {call}, details => true)")
    once = here.export(f"FROM {call}, details => true)", "once.mtx")
    assert "adds up" not in here.warnings
    twice = here.export(f"SELECT sample, gene, count FROM {call}), range(2) ORDER BY 1, 2", "twice.mtx")
    assert "adds up" in here.warnings
    assert twice == once[:2] + [
        f"{gene} {cell} {2 * int(count)}" for gene, cell, count in map(str.split, once[2:])
    ]


def test_rows_of_a_bed_are_no_exons(here, seed):
    spliced_pairs(here, seed, 500)
    here.write("targets.bed", "chr2 0 30000 all")
    here.shell("genomdb load rna.bam genes.gtf targets.bed")
    for call in ["count_reads({}, reads)", "transcripts({})"]:
        expected = here.rows("FROM " + call.format("'genes.gtf'"))
        assert here.rows("FROM " + call.format("features")) == expected and "without a type" in here.warnings
    assert here.values(
        "SELECT gene FROM count_reads((FROM features WHERE source = 'targets.bed'), reads)"
    ) == ["all"]


@pytest.mark.parametrize(
    ("call", "warning"),
    [
        ("count_reads('rna.bam', 'genes.gtf')", "exchanged"),
        ("count_reads('targets.bed', 'genes.gtf')", "exchanged"),
        ("signal_by('targets.bed', 'signal.bedgraph')", "exchanged"),
        ("transcripts('rna.bam')", "no annotation"),
    ],
)
def test_wrong_tables_are_reported(here, call, warning):
    spliced_pairs(here, 1, 20)
    here.write("targets.bed", "chr2 0 30000 all 1")
    here.write("signal.bedgraph", "chr2 0 10 2.5")
    here.rows(f"FROM {call}")
    assert warning in here.warnings


def test_transcripts_of_refseq_share_names_and_slip(here):
    rows = [("A", 101, 400), ("A", 400, 699), ("B", 1001, 1300)]
    attributes = 'gene_id "{}"; transcript_id "unknown_transcript_1";'
    here.write(
        "a.gtf", *(["c", "x", "CDS", *own, ".", "+", 0, attributes.format(gene)] for gene, *own in rows)
    )
    found = here.rows("SELECT gene, length, coding_length FROM transcripts('a.gtf', details => true)")
    assert found == [["A", 599, 600], ["B", 300, 300]]
