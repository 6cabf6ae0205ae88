"""Simulated reads with known alleles give the right counts after each of the usual aligners."""

import os
import random
import shutil
from collections import Counter

import pytest

READ, FRAGMENT, SPACING = 150, 400, 1000
# With fewer bases on one side of an allele, a read that spans it may also equal REF.
CLEAR = 3
IS_SOAK = bool(os.environ.get("GENOMDB_SOAK"))
SITES = 300 if IS_SOAK else 100
ALIGNERS = {
    "bwa": "bwa index ref.fa; bwa mem ref.fa r1.fq r2.fq",
    "bowtie2": "bowtie2-build -q ref.fa ref >&2; bowtie2 --dovetail -x ref -1 r1.fq -2 r2.fq",
    "bowtie2 --local": "bowtie2-build -q ref.fa ref >&2; bowtie2 --local --dovetail -x ref -1 r1.fq -2 r2.fq",
    "minimap2": "minimap2 -ax sr ref.fa r1.fq r2.fq",
    "hisat2": "hisat2-build -q ref.fa ref >&2; hisat2 -x ref -1 r1.fq -2 r2.fq",
    "STAR": """STAR --runMode genomeGenerate --genomeDir star --genomeFastaFiles ref.fa --genomeSAindexNbases 7 >&2
        STAR --genomeDir star --readFilesIn r1.fq r2.fq --outStd SAM --outSAMunmapped Within""",
}
ADAPTER = "CTGTCTCTTATACACATCTCCGAGCCCACGAGAC" * 5


@pytest.fixture(params=ALIGNERS)
def aligner(request):
    if not shutil.which(request.param.split()[0]):
        (pytest.fail if os.environ.get("GENOMDB_ORACLES") == "required" else pytest.skip)(
            f"no {request.param}"
        )
    return request.param


def sequence(rng, length):
    return "".join(rng.choices("ACGT", k=length))


def other_strand(bases):
    return bases[::-1].translate(str.maketrans("ACGT", "TGCA"))


def align(here, aligner, rng, reference, fragments):
    """Sequences named fragments from both ends, with one error in 500 bases, and writes reads.bam."""
    here.write("ref.fa", ">c", reference)
    files = [[], []]
    for name, bases in fragments:
        ends = [bases, other_strand(bases)][:: rng.choice([1, -1])]
        for lines, end in zip(files, ends, strict=True):
            read = list((end + ADAPTER)[:READ])
            if rng.random() < READ / 500:
                read[rng.randrange(READ)] = rng.choice("ACGT")
            lines += [f"@{name}", "".join(read), "+", "I" * READ]
    here.write("r1.fq", *files[0])
    here.write("r2.fq", *files[1])
    here.shell(f"({ALIGNERS[aligner]}) | samtools sort -o reads.bam; samtools faidx ref.fa")


def allele(rng, reference, start, kind):
    """Returns REF and ALT, of up to 20 bases each."""
    ref = reference[start : start + (1 if kind < 2 else rng.randint(2, 20))]
    if kind in (1, 2):
        return ref, ref[0] + sequence(rng, rng.randint(1, 19)) * (kind == 1)
    while True:
        alt = sequence(rng, 1 if kind == 0 else rng.randint(1, 20))
        if alt[0] != ref[0] and alt[-1] != ref[-1]:
            return ref, alt


def test_the_reads_that_span_an_allele_support_it(here, aligner, seed):
    if not IS_SOAK and aligner not in ("bwa", "minimap2"):
        pytest.skip("only in the soak")
    rng = random.Random(seed)
    reference, fragments, spanning, records = sequence(rng, SPACING * (SITES + 1)), [], {}, []
    for site in range(SITES):
        start = SPACING * (site + 1)
        ref, alt = allele(rng, reference, start, site % 5)
        records.append(["c", start + 1, site, ref, alt, ".", ".", "."])
        # Two thirds of the sites are heterozygous.
        for number, own in enumerate([ref if site % 3 else alt, alt]):
            bases = (
                reference[start - FRAGMENT : start]
                + own
                + reference[start + len(ref) : start + len(ref) + FRAGMENT]
            )
            for first in range(number, len(bases) - FRAGMENT, 4):
                name = f"{site}.{number}.{first}"
                fragments.append((name, bases[first : first + FRAGMENT]))
                for read in (first, first + FRAGMENT - READ) if own == alt else ():
                    margin = min(FRAGMENT - read, read + READ - FRAGMENT - len(alt))
                    if margin > 0:
                        spanning[name] = site, margin >= CLEAR
    align(here, aligner, rng, reference, fragments)
    here.write(
        "sites.vcf",
        "##fileformat=VCFv4.2",
        "##contig=<ID=c>",
        "#CHROM POS ID REF ALT QUAL FILTER INFO",
        *records,
    )
    # A read that the aligner has left out cannot be counted.
    mapped = set(here.shell("samtools view -F 0x904 reads.bam | cut -f 1 | sort | uniq -d").split())
    least = Counter(site for name, (site, is_clear) in spanning.items() if is_clear and name in mapped)
    most = Counter(site for name, (site, _) in spanning.items() if name in mapped)
    found = here.rows("""SELECT id::INT, ref, alt, ad
        FROM allele_support(normalize('sites.vcf', reference => 'ref.fa'), 'reads.bam', orphans => true)""")
    missed = [
        [least[site], most[site], site, ref, alt, ad]
        for site, ref, alt, ad in found
        if not 0.9 * least[site] <= ad[1] <= 1.1 * most[site]
    ]
    unmapped = len(spanning) - most.total()
    print(
        f"{aligner}: {len(missed)} of {SITES} missed, {unmapped} of {len(spanning)} unmapped",
        *missed,
        sep="\n",
    )
    assert len(found) == SITES and len(missed) <= 0.02 * SITES
    assert sum(row[3][0] for row in found if row[0] % 3 == 0) <= 0.01 * most.total()


def test_fragments_and_gene_counts(here, aligner, seed):
    rng = random.Random(seed)
    reference = sequence(rng, 30_000)
    intervals = [(start := rng.randrange(29_000), start + rng.randint(135, 400)) for _ in range(600)]
    align(
        here,
        aligner,
        rng,
        reference,
        [(f"{n}-{a}-{b}", reference[a:b]) for n, (a, b) in enumerate(intervals)],
    )
    proper = set(here.shell("samtools view -f 2 -F 0x90c reads.bam | cut -f 1").split())
    found = here.rows("SELECT name, start, end FROM fragments('reads.bam')")
    assert sorted(name for name, *_ in found) == sorted(proper) and len(proper) > 400
    # An aligner may clip an error near the end of a read, or splice the adapter to a match elsewhere.
    spliced = set(here.shell("samtools view -e 'cigar =~ \"N\"' reads.bam | cut -f 1").split())
    errors = [
        abs(start - int(name.split("-")[1])) + abs(end - int(name.split("-")[2]))
        for name, start, end in found
        if name not in spliced
    ]
    assert max(errors) <= 12 and errors.count(0) >= 0.96 * len(errors), Counter(errors)

    genes = (
        ["c", "x", "exon", start + 1, start + 700, ".", "+", ".", f'gene_id "g{start}";']
        for start in range(0, 29_000, 900)
    )
    here.write("genes.gtf", *genes)
    for option in ["", "--countReadPairs"]:
        here.shell(f"featureCounts -p {option} -a genes.gtf -o counts.txt reads.bam")
        expected = sorted([row[0], int(row[-1])] for row in map(str.split, here.records("counts.txt")[1:]))
        assert here.rows(f"FROM count_reads('genes.gtf', 'reads.bam', pairs => {bool(option)})") == expected
