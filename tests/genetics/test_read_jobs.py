"""`read_stats`, `fragments`, `signal_by`, `methylation` and `allele_support` against their oracles."""

import itertools
import json
import random
import re
import sys
from collections import Counter, defaultdict
from pathlib import Path

import pyBigWig
import pysam
import pytest
from simulated import EXAMPLES, EXOME, LENGTH, public, spliced_pairs

HIFI, NANOPORE = "genetics/long_reads/NA12878_hifi.bam", "genetics/long_reads/NA12878_ont_methylation.bam"
YEAST, CELLS = "real/yeast_300k_SRR1822137.bam", "real/10X_RNA_chr1_3073253_4526737.bam"


def tool(module, name):
    pytest.importorskip(module)
    return Path(sys.executable).with_name(name)


def sections(text):
    found = defaultdict(dict)
    for section, key, *values in (
        line.split("\t#")[0].split("\t") for line in text.splitlines() if line[0] != "#"
    ):
        if section in ["SN", "FFQ", "LFQ", "GCF", "GCL", "IS", "RL"]:
            numbers = {index: float(value) for index, value in enumerate(values) if float(value)}
            found[section] |= {key: numbers} if numbers or section == "SN" else {}
    found["SN"].pop("is sorted:", None), found["SN"].pop("primary reads without bases:", None)
    found["SN"]["error rate:"] = found["SN"]["error rate:"].get(0, 0)
    return {section: lines for section, lines in found.items() if lines}


def samtools_sections(*arguments):
    # The samtools within pysam is recent; earlier ones orient mates with equal starts otherwise.
    expected = sections(pysam.stats(*arguments))
    # It divides in single precision, which may change the last of its seven digits.
    expected["SN"]["error rate:"] = pytest.approx(expected["SN"]["error rate:"], rel=1.1e-6)
    return expected


def check_stats(here, reads):
    expected = samtools_sections(str(here.path / reads))
    here.rows(f"COPY (FROM read_stats('{reads}', 'report')) TO 'own.stats'")
    found = sections(here.text("own.stats"))
    assert re.search(r"error rate:\t\d\.\d{6}e[+-]\d\d\n", here.text("own.stats"))
    for section in expected | found:
        assert found.get(section) == expected.get(section), section
    summary = dict(here.rows(f"FROM read_stats('{reads}')"))
    for name in ["mismatches", "bases mapped (cigar)", "inward oriented pairs", "average quality"]:
        assert round(summary[name], 1) == expected["SN"][f"{name}:"].get(0, 0)
    qualities = here.rows(
        f"SELECT cycle, quality, count FROM read_stats('{reads}', 'qualities') WHERE mate = 1"
    )
    assert qualities == [
        [int(cycle), *own] for cycle, counts in expected["FFQ"].items() for own in counts.items()
    ]
    sizes = dict(here.rows(f"SELECT insert_size, pairs FROM read_stats('{reads}', 'insert_sizes')"))
    assert all(sizes[int(size)] == counts[0] for size, counts in expected.get("IS", {}).items())
    gc = Counter(
        (1 + read.is_read2, (200 * sum(map(seq.count, "GC")) + len(seq)) // (2 * len(seq)))
        for read in pysam.AlignmentFile(str(here.path / reads))
        if not read.flag & 0x900 and (seq := read.query_sequence)
    )
    assert here.rows(f"FROM read_stats('{reads}', 'gc')") == sorted([*key, n] for key, n in gc.items())


def test_statistics_equal_those_of_samtools(here, seed):
    spliced_pairs(here, seed, 2000)
    check_stats(here, "rna.bam")
    check_stats(here, EXOME)
    here.rows(
        "COPY (FROM read_stats('rna.bam', 'report', by => sample)) TO 'own.stats' (PARTITION_BY sample)"
    )
    assert sections(here.text("own.B.stats")) == samtools_sections("-I", "B", str(here.path / "rna.bam"))


@pytest.mark.parametrize("name", [HIFI, NANOPORE, YEAST, CELLS, "real/dm3_x.bam"])
def test_real_statistics_equal_those_of_samtools(here, name):
    check_stats(here, public(name))


def test_multiqc_reads_the_report(here):
    here.rows(f"COPY (FROM read_stats('{EXOME}', 'report')) TO 'own.stats'")
    here.run(tool("multiqc", "multiqc"), "--no-version-check", "--no-ai", "--no-report", "-k", "json", ".")
    own = json.loads(here.text("multiqc_data/samtools-stats-dp.json"))["own"]
    assert own["Properly paired"] / own["Total sequences"] == pytest.approx(3008 / 3278)


def fragments(here, reads, options=""):
    return sorted(here.rows(f"SELECT chrom, start, end, name, strand FROM fragments('{reads}'{options})"))


def from_bedtools(here, reads):
    """Returns the pairs from the start of the forward mate to the end of the other."""
    # bedtools makes up a pair if the last read lacks its mate.
    here.shell(f"samtools view -f 2 -F 0x900 {reads} | cut -f1 | sort | uniq -d > names")
    lines = here.shell(
        f"samtools view -u -N names {reads} | samtools sort -nu | bedtools bamtobed -bedpe -mate1"
    )
    pairs = (line.split("\t") for line in lines.splitlines())
    return sorted(
        [own[0], *map(int, own[1:6:4] if own[8] == "+" else own[4:1:-2]), own[6], own[8]] for own in pairs
    )


def test_fragments_equal_those_of_bedtools(here, seed):
    spliced_pairs(here, seed, 2000)
    found, expected = fragments(here, "rna.bam"), from_bedtools(here, "rna.bam")
    names = Counter(here.shell("samtools view rna.bam | cut -f1").split())
    assert [own for own in found if names[own[3]] == 2] == expected
    skipped = int(here.shell("samtools view -c -F 0x906 rna.bam"))
    fragments(here, "rna.bam")
    assert f"inward pair: {skipped} " in here.warnings
    assert fragments(here, "rna.bam", ", tn5 => true") == [
        [own[0], own[1] + 4, own[2] - 5, *own[3:]] for own in found
    ]


def test_real_fragments_equal_those_of_deeptools(here):
    reads, sieve = public(YEAST), tool("deeptools", "alignmentSieve")
    # deepTools takes no pair whose reverse mate begins before the other.
    here.shell(
        f"samtools view -u -f 2 -F 0x900 -e '(flag.reverse && pos >= mpos && tlen < -9) || (!flag.reverse && pos <= mpos && tlen > 9)' {reads} | samtools sort -o own.bam; samtools index own.bam"
    )
    for ours, theirs in [("", ""), (", tn5 => true", "--ATACshift")]:
        here.shell(f"{sieve} -b own.bam --BED {theirs} -o pairs.bed")
        expected = sorted(
            [chrom, int(a), int(b)] for chrom, a, b in map(str.split, here.records("pairs.bed"))
        )
        assert [own[:3] for own in fragments(here, "own.bam", ours)] == expected


def check_signal(here, signal, rng):
    file = pyBigWig.open(str(here.path / signal))
    regions = []
    for number in range(60):
        chrom = rng.choice([name for name in file.chroms() if file.intervals(name)])
        start = max(0, rng.choice(file.intervals(chrom))[0] - rng.randrange(300))
        regions.append(
            [
                chrom,
                start,
                min(start + rng.randint(7, 900), file.chroms(chrom)),
                f"r{number}",
                0,
                rng.choice("+-"),
            ]
        )
    here.write("regions.bed", *regions)
    for bins in [1, 7]:
        call = f"signal_by('{signal}', 'regions.bed'{', bins => 7' * (bins > 1)})"
        for kind in ["mean", "min", "max", "sum"]:
            expected = [
                file.stats(*own[:3], type=kind, nBins=bins, exact=True)[:: int(f"{own[5]}1")]
                for own in regions
            ]
            found = here.values(
                f"SELECT {kind} FROM {call} ORDER BY substr(name, 2)::INT{', bin' * (bins > 1)}"
            )
            close = [
                value if value is None else pytest.approx(value, rel=1e-5, abs=1e-4)
                for own in expected
                for value in own
            ]
            assert found == close, (bins, kind)


def test_signal_equals_that_of_pybigwig(here, seed):
    rng, file = random.Random(seed), pyBigWig.open(str(here.path / "signal.bw"), "w")
    file.addHeader([("1", LENGTH), ("2", LENGTH)])
    for chrom in "12":
        ends = sorted(rng.sample(range(LENGTH - 1000), 600))
        runs = [run for run in itertools.pairwise(ends) if rng.random() < 0.6]
        file.addEntries(
            [chrom] * len(runs),
            [a for a, _ in runs],
            ends=[b for _, b in runs],
            values=[rng.uniform(-3, 9) for _ in runs],
        )
    file.close()
    check_signal(here, "signal.bw", rng)


def test_real_signal_equals_that_of_pybigwig_and_deeptools(here):
    here.shell(f"samtools sort -o own.bam {public(YEAST)}; samtools index own.bam")
    here.shell(f"{tool('deeptools', 'bamCoverage')} -b own.bam -bs 10 -r chrI -o signal.bw")
    check_signal(here, "signal.bw", random.Random(1))
    here.shell(
        f"{tool('deeptools', 'computeMatrix')} scale-regions -S signal.bw -R regions.bed -m 70 -bs 10 -o m.gz; gunzip m.gz"
    )
    expected = {own[3]: list(map(float, own[6:])) for own in map(str.split, here.records("m"))}
    found = here.rows(
        "SELECT name, array_agg(mean ORDER BY bin) FROM signal_by('signal.bw', 'regions.bed', 7) GROUP BY 1"
    )
    assert dict(found) == {name: pytest.approx(means, abs=1e-4) for name, means in expected.items()}


@pytest.mark.parametrize("function", ["slop", "flank"])
def test_bins_keep_their_width_at_the_ends_of_a_contig(here, function):
    sites = [(start, strand) for start in (30, 500, 970) for strand in "+-"]
    here.write(
        "sites.bed", *(["c", start, start + 1, f"{start}{strand}", 0, strand] for start, strand in sites)
    )
    here.write("signal.bedgraph", *(["c", start, start + 1, start] for start in range(1000)))
    here.write("c.sizes", "c 1000")
    regions = f"{function}('sites.bed', left => 100, right => {99 * (function == 'slop')}, stranded => true, genome => 'c.sizes')"
    width, expected = 50 if function == "slop" else 25, []
    for site, strand in sites:
        for number in range(4):
            start = site - 100 + width * number if strand == "+" else site + 101 - width * (number + 1)
            inside = range(max(start, 0), min(start + width, 1000))
            expected.append(
                [f"{site}{strand}", number + 1, start, start + width, sum(inside) if inside else None]
            )
    for table in [regions, "w", "v"]:
        found = here.rows(f"""CREATE OR REPLACE VIEW v AS FROM {regions}; WITH w AS (FROM {regions} WHERE name <> '')
            SELECT name, bin, bin_start, bin_end, sum FROM signal_by('signal.bedgraph', {table}, bins => 4)""")
        assert sorted(found) == sorted(expected), table


def from_pysam(reads, least):
    counts = defaultdict(Counter)
    for read in pysam.AlignmentFile(str(reads)):
        if read.flag & 0x704 or not read.modified_bases:
            continue
        bases, positions = defaultdict(dict), dict(read.get_aligned_pairs(matches_only=True))
        for (_, is_reverse, code), calls in read.modified_bases.items():
            for offset, value in calls:
                bases[offset, is_reverse][code] = (value + 0.5) / 256
        # pysam leaves out the bases that are unmodified because MM skips them.
        for base, _, code, *mode in (entry.split(",")[0] for entry in read.get_tag("MM").split(";")[:-1]):
            wanted = base.translate(str.maketrans("ACGT", "TGCA")) if read.is_reverse else base
            for offset in (i for i, own in enumerate(read.query_sequence) if own == wanted and mode != ["?"]):
                bases[offset, int(read.is_reverse)].setdefault(code, 0)
        for (offset, is_reverse), own in bases.items():
            states = {"canonical": 1 - sum(own.values())} | own
            best = max(states, key=states.get)
            for code in own if offset in positions and states[best] >= least else []:
                state = "modified" if best == code else best if best == "canonical" else "other"
                counts[read.reference_name, positions[offset], "+-"[is_reverse], code][state] += 1
    return sorted([*site, own["modified"], own["canonical"], own["other"]] for site, own in counts.items())


@pytest.mark.parametrize("name", [None, NANOPORE])
def test_methylation_equals_the_calls_of_pysam(here, name):
    reads = public(name) if name else EXAMPLES / "methylation.sam"
    for least in [0, 0.8]:
        query = f"FROM methylation('{reads}', min_probability => {least})"
        expected = from_pysam(reads, least)
        assert here.rows(f"SELECT chrom, start, strand, name, modified, canonical, other {query}") == expected
    assert "below `min_probability`" in here.warnings
    chrom, start, strand, code, *counts = expected[0]
    line = here.export(query, "own.bed")[0].split()
    assert line[:10] == list(
        map(
            str,
            [chrom, start, start + 1, code, sum(counts), strand, start, start + 1, "255,0,0", sum(counts)],
        )
    )
    assert list(map(float, line[10:])) == [100 * counts[0] / sum(counts), *counts, 0, 0, 0, 0]


def check_snvs(here, reads, reference, ours="", theirs="", except_at=()):
    here.shell(
        f"bcftools mpileup -B -I -d 1000000 -a AD,ADF,ADR {theirs} -f {reference} {reads} | bcftools view -i 'N_ALT > 1' -o sites.vcf"
    )
    lines = here.shell("bcftools query -f '[%SAMPLE %CHROM %POS %AD %ADF %ADR\\n]' sites.vcf").splitlines()
    counted = lambda own: [int(n) for n in own.split(",")]
    expected = [[*own[:2], int(own[2]), *map(counted, own[3:])] for own in map(str.split, lines)]
    # bcftools counts N for the symbolic allele.
    found = here.rows(
        f"SELECT sample, chrom, pos, ad, adf, adr, alt FROM allele_support('sites.vcf', '{reads}'{ours})"
    )
    real = lambda own, alt: [*own[:3], *(counts[: 1 + len(alt) - ("<*>" in alt)] for counts in own[3:6])]
    alts = {tuple(own[:3]): own[6] for own in found}
    assert len(expected) > 20
    found = sorted(real(own, own[6]) for own in found if own[2] not in except_at)
    assert found == sorted(real(own, alts[tuple(own[:3])]) for own in expected if own[2] not in except_at)


def test_snvs_have_the_reads_of_bcftools(here, seed):
    spliced_pairs(here, seed, 1500)
    check_snvs(here, "rna.bam", "genome.fa")
    check_snvs(
        here, "rna.bam", "genome.fa", ", min_mapq => 5, min_baseq => 25, orphans => true", "-q 5 -Q 25 -A"
    )


def test_real_variants_have_the_reads_and_genotypes_of_bcftools(here):
    reads, reference = (
        public("freebayes/test/tiny/NA12878.chr22.tiny.bam"),
        public("freebayes/test/tiny/q.fa"),
    )
    # Behind a deletion, bcftools 1.16 counts both of two overlapping mates.
    is_old = here.shell("bcftools --version-only").startswith("1.16")
    check_snvs(here, reads, reference, except_at=[5640, 11137] if is_old else [])
    here.shell(
        f"bcftools mpileup -f {reference} {reads} | bcftools call -mv -V snps | bcftools norm -f {reference} | bcftools view -i 'QUAL > 30' -o indels.vcf"
    )
    expected = here.shell("bcftools query -f '[%GT]\\n' indels.vcf").split()
    found = here.values(f"SELECT ad FROM allele_support('indels.vcf', '{reads}')")
    called = lambda ad: [str(allele) for allele, count in enumerate(ad) if count > 0.15 * sum(ad)]
    assert expected and [f"{own[0]}/{own[-1]}" for own in map(called, found)] == expected


def test_a_real_insertion_has_only_its_own_reads(here):
    reads = public("htsjdk/cram/CEUTrio.HiSeq.WGS.b37.NA12878.20.first.8000.bam")
    sites = (
        "(FROM (VALUES ('20', 1596, 'A', 'AAGGCT'), ('20', 1596, 'A', 'AAGGCA')) v (chrom, pos, ref, alt))"
    )
    homozygous, absent = here.values(f"SELECT ad FROM allele_support({sites}, '{reads}')")
    # The aligner has clipped some of the reads that have the insertion between its neighbours.
    carriers = int(here.shell(f"samtools view -f 2 -F 0x704 {reads} | grep -c AAAGGCTAGGCTA"))
    assert (homozygous, absent[1]) == ([0, carriers], 0)


def test_a_sample_without_reads_has_zeros_and_every_read_is_accounted_for(here):
    here.write(
        "a.sam",
        "@SQ SN:1 LN:99",
        "@RG ID:1 SM:A",
        *(
            f"r{n} {flag} 1 5 9 {cigar} * 0 0 {seq} *"
            for n, (flag, cigar, seq) in enumerate(
                [
                    (0, "6M2I8M", "GGCCGTTTACAGGCCT"),
                    (16, "14M", "GGCCGTACAGGCCT"),
                    (1024, "14M", "GGCCGTACAGGCCT"),
                    (0, "6M1D7M", "GGCCGTCAGGCCT"),
                    (0, "7M", "GGCCGTA"),
                ]
            )
        ),
    )
    here.write("b.sam", "@SQ SN:1 LN:99", "@RG ID:1 SM:B", "r 0 1 80 9 2M * 0 0 AC *")
    here.shell("genomdb load a.sam b.sam")
    sites = "(FROM (VALUES ('chr1', 10, 'T', 'TTT,<DEL>')) v (chrom, pos, ref, alt))"
    rows = here.rows(f"SELECT sample, ad, adr, other, skipped, reads FROM allele_support({sites}, reads)")
    assert rows == [["A", [1, 1, None], [1, 0, None], 1, 2, 5], ["B", [0, 0, None], [0, 0, None], 0, 0, 0]]
    here.write("c.sam", "@SQ SN:1 LN:99", "r 0 1 80 9 2M * 0 0 AC *")
    for reads, expected in [
        ("(FROM reads WHERE sample > 'A')", [["B", 0]]),
        ("(FROM 'a.sam' UNION ALL FROM 'b.sam')", [["A", 5], ["B", 0]]),
        ("'c.sam'", [[*here.values("SELECT sample FROM 'c.sam'"), 0]]),
    ]:
        assert here.rows(f"SELECT sample, reads FROM allele_support({sites}, {reads})") == expected


def test_files_without_samples_have_zeros_and_a_warning(here):
    for name, group in [("a", ["@RG ID:1 SM:A"]), ("b", []), ("c", [])]:
        here.write(f"{name}.sam", "@SQ SN:1 LN:99", *group, f"{name} 0 1 80 9 2M * 0 0 AC *")
    query = "SELECT sample, reads FROM allele_support((SELECT '1' chrom, 9 pos, 'A' AS ref, 'C' alt), reads)"
    for files, is_warned in [("a.sam b.sam", False), ("c.sam", True)]:
        here.shell(f"genomdb load {files}")
        assert here.rows(query) == [["A", 0], [None, 0]]
        assert ("2 sources name no sample" in here.warnings) == is_warned
    for key in ["sample", "source"]:
        here.rows(f"FROM read_stats(reads, by => {key})")
        assert ("2 sources name no sample" in here.warnings) == (key == "sample")


def test_the_order_of_mates_with_one_start_does_not_matter(here):
    pairs = [[f"r{n} 99 1 5 9 2M = 5 2 AC II", f"r{n} 147 1 5 9 2M = 5 -2 GC II"] for n in range(9)]
    found = []
    for step in [1, -1]:
        here.write("a.sam", "@SQ SN:1 LN:99", *(read for pair in pairs for read in pair[::step]))
        found += here.values(
            "SELECT ad FROM allele_support((SELECT '1' chrom, 5 pos, 'A' AS ref, 'G' alt), 'a.sam')"
        )
    assert found[0] == found[1] and sum(found[0]) == 9


def test_what_a_function_cannot_count_is_named(here):
    here.write("a.sam", "@SQ SN:1 LN:99", "r 99 1 5 9 9M = 5 9 ACATATGGC * MM:Z:C+m?,0;")
    for query, finding in [
        ("methylation('a.sam')", "MM or ML is missing or does not match their bases: 1"),
        ("fragments('a.sam', tn5 => true)", "shift leaves no base: 1"),
    ]:
        assert here.rows(f"FROM {query}") == [] and finding in here.warnings
    for site, is_warned in [("6, 'CAT', 'C'", False), ("6, 'CATAT', 'CAT'", False), ("7, 'ATA', 'A'", True)]:
        here.rows(f"FROM allele_support((FROM (VALUES ('1', {site})) v (chrom, pos, ref, alt)), 'a.sam')")
        assert ("not left-aligned: 1" in here.warnings) == is_warned


def test_each_of_many_cells_gets_its_bam(here):
    cells = [f"c{n * 7 % 600}" for n in range(1500)]
    here.write(
        "c.sam",
        "@SQ SN:1 LN:9999",
        *(f"r{n} 0 1 {n + 1} 9 1M * 0 0 A * CB:Z:{cell}" for n, cell in enumerate(cells)),
    )
    here.rows("COPY (SELECT *, tags.CB AS cell FROM 'c.sam') TO 'own.sam' (PARTITION_BY cell)")
    for cell in set(cells):
        assert [line.split()[0] for line in here.records(f"own.{cell}.sam")] == [
            f"r{n}" for n, own in enumerate(cells) if own == cell
        ]
