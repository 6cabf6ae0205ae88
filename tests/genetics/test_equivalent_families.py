"""A generated family, written in equivalent ways, gives its known truth in every analysis."""

import itertools
import statistics
from dataclasses import dataclass
from math import comb
from random import Random

import pytest

SAMPLES = ["dad", "mum", "son", "daughter"]
CHILDREN = SAMPLES[2:]
LENGTH = 200
# The second contig is X. It is short, so the test declares it, with its pseudoautosomal region.
NAMES = [("1", "X"), ("chr1", "chrX"), ("NC_1.1", "NC_23.1")]
PSEUDOAUTOSOMAL = 60
FIELDS = "INFO/END,1,Integer INFO/CSQ,.,String,Format:Allele|Consequence INFO/TAG,A,String"
# The ways to declare the same fields. Those that the specification reserves need no line.
DECLARATIONS = {
    "exact": " FORMAT/AD,R,Integer FORMAT/PL,G,Integer FORMAT/DS,A,Float INFO/EUR_AF,A,Float",
    "unknown": " FORMAT/AD,.,Integer FORMAT/PL,.,Integer FORMAT/DS,.,Float INFO/EUR_AF,.,Float",
    "single": " FORMAT/AD,2,Integer FORMAT/PL,.,Integer FORMAT/DS,1,Float INFO/EUR_AF,1,Float",
    "reserved": " FORMAT/DS,A,Float INFO/EUR_AF,A,Float",
}
# The dosage of one copy of an ALT.
CERTAINTY = 0.875
LOCAL_FIELDS = " FORMAT/LAA,.,Integer FORMAT/LAD,LR,Integer FORMAT/LPL,LG,Integer"


@dataclass
class Site:
    contig: int
    pos: int
    # REF and ALT of each variant; 0 is the reference.
    alleles: dict
    calls: dict
    # The child with a new allele, and that allele.
    mutation: tuple | None

    def key(self, allele):
        return f"{self.pos + LENGTH * self.contig}_{'_'.join(self.alleles[allele])}"

    def carried(self):
        return sorted({allele for call in self.calls.values() for allele in call} - {0})

    def dosage(self, name, allele):
        copies = self.calls[name].count(allele)
        return copies * CERTAINTY if allele else len(self.calls[name]) * (1 - CERTAINTY) + copies * CERTAINTY

    def shares(self, allele):
        return [call.count(allele) / len(call) for call in self.calls.values()]


def generate(rng, ploidy, genome):
    for contig, pos in itertools.product(range(2 if ploidy == 2 else 1), range(10, LENGTH, 10)):
        base, following = genome[pos - 1 : pos + 1]
        others = [(base, other) for other in "ACGT" if other != base]
        chosen = rng.sample([*others, (base, base + others[0][1]), (base + following, base)], 4)
        is_single = contig == 1 and pos > PSEUDOAUTOSOMAL
        pool = [1] if pos == LENGTH - 10 else range(rng.randint(2, 4))
        dad, mum = rng.choices(pool, k=1 if is_single else ploidy), rng.choices(pool, k=ploidy)
        calls = {"dad": dad, "mum": mum}
        for child in CHILDREN:
            paternal = int(child != "son") if is_single else (ploidy + rng.randrange(2)) // 2
            calls[child] = rng.sample(dad, paternal) + rng.sample(mum, 1 if is_single else ploidy - paternal)
        mutation = (rng.choice(CHILDREN), 4) if rng.random() < 0.25 else None
        if mutation:
            calls[mutation[0]][0] = 4
        yield Site(contig, pos, dict(enumerate(chosen, 1)), calls, mutation)


def likelihoods(alleles, ploidy):
    """Returns PL in the order of the specification; each copy of an allele adds a power of five."""
    genotypes = sorted(
        itertools.combinations_with_replacement(range(len(alleles)), ploidy), key=lambda own: own[::-1]
    )
    return [sum(5 ** alleles[index] for index in genotype) for genotype in genotypes]


def joined(values):
    return ",".join(map(str, values)) or "."


def record(site, listed, samples, is_gvcf, is_local):
    ref = max((site.alleles[allele][0] for allele in listed), key=len)
    alts = [alt + ref[len(own) :] for own, alt in map(site.alleles.get, listed)]
    is_trimmed = all(alt[0] == ref[0] for alt in alts)
    entries = [
        f"{(alt[1:] or '-') if is_trimmed else alt}|{site.key(allele)}"
        for alt, allele in zip(alts, listed, strict=True)
    ]
    info = f"CSQ={joined(reversed(entries))};TAG={joined([*map(site.key, listed)] + ['.'] * is_gvcf)}"
    info += f";EUR_AF={joined([own / 16 for own in listed] + ['.'] * is_gvcf)}"
    alleles, columns = [0, *listed] + [5] * is_gvcf, []
    for call in map(site.calls.get, samples):
        own = [allele for allele in alleles if not is_local or allele == 0 or allele in call]
        genotype = "/".join(str(alleles.index(allele) if allele in alleles else 0) for allele in call)
        local = [joined(map(alleles.index, own[1:]))] * is_local
        depths, dosages = (
            joined(10 + one for one in own),
            joined(call.count(one) * CERTAINTY for one in alleles[1:]),
        )
        columns.append(":".join([genotype, *local, depths, joined(likelihoods(own, len(call))), dosages]))
    return f"{site.pos} {ref} {joined(alts + ['<NON_REF>'] * is_gvcf)} {info} GT:{'LAA:LAD:LPL' if is_local else 'AD:PL'}:DS {' '.join(columns)}"


def write(here, rng, sites, names, way):
    """Writes and loads the files of one way; returns the table with all samples in each row."""
    groups, is_gvcf, splitting, is_local, declaration = way
    for number, samples in enumerate(groups):
        lines, is_split = [], rng.random() < splitting
        for site in sites:
            listed = [
                allele for allele in site.carried() if any(allele in site.calls[name] for name in samples)
            ]
            rng.shuffle(listed)
            parts = [[allele] for allele in listed] if is_split or not listed else [listed]
            references = " ".join("/".join("0" * len(site.calls[name])) for name in samples)
            block = f"{site.pos - 5} N <NON_REF> END={site.pos - bool(listed)} GT {references}"
            own = [block] * is_gvcf + [record(site, part, samples, is_gvcf, is_local) for part in parts]
            lines += [f"{names[site.contig]} {line}" for line in own]
        fields = FIELDS + LOCAL_FIELDS + DECLARATIONS[declaration]
        here.vcf(f"{number}.vcf", " ".join(samples), *lines, fields=fields, contigs=" ".join(names))
    if declaration == "reserved":
        here.shell("sed -i /ID=GT,/d ?.vcf")
    here.shell("genomdb load ?.vcf")
    merged = (
        f"cohort(variants, absent => 'reference', {rng.choice(['', 'multiallelic => false, '])}{{karyotype}})"
    )
    table = rng.choice(["variants", "'0.vcf'"]) if len(groups) == 1 and not is_gvcf else merged
    return rng.choice([table, f"join_multiallelic({table}, mixed => {rng.choice(['true', 'false'])})"])


def exact_test(probabilities, observed):
    return sum(own for own in probabilities.values() if own <= probabilities[observed]) / sum(
        probabilities.values()
    )


def variant_truth(site, allele):
    key, copies = site.key(allele), {name: call.count(allele) for name, call in site.calls.items()}
    count, total = sum(copies.values()), sum(map(len, site.calls.values()))
    yield "counts", key, count, total, sum(0 < share < 1 for share in site.shares(allele))
    yield "annotation", key, key, key, allele / 16
    cases, in_cases = sum(len(site.calls[name]) for name in CHILDREN), sum(copies[name] for name in CHILDREN)
    tables = {own: comb(cases, own) * comb(total - cases, count - own) for own in range(count + 1)}
    yield "cases", key, in_cases, cases, exact_test(tables, in_cases)
    for name in filter(copies.get, SAMPLES):
        ploidy = len(site.calls[name])
        yield "call", key, name, copies[name], [10, 10 + allele], likelihoods([0, allele], ploidy)
        bases = [site.alleles[allele][own == allele] for own in site.calls[name]]
        yield "bases", key, name, sorted(bases), site.dosage(name, allele)


def pair_truth(variants, ploidy):
    for (first, a), (second, b) in itertools.combinations(variants, 2):
        shares = first.shares(a), second.shares(b)
        if (
            first.contig == second.contig
            and second.pos - first.pos <= 10
            and all(len(set(own)) > 1 for own in shares)
        ):
            yield "linkage", *sorted([first.key(a), second.key(b)]), statistics.correlation(*shares) ** 2
    autosomal = [site.shares(allele) for site, allele in variants if site.contig == 0 and ploidy <= 2]
    for first, second in itertools.combinations(range(4), 2):
        fewest = min(sum(row[own] == 0.5 for row in autosomal) for own in (first, second))
        squares = sum((row[first] - row[second]) ** 2 for row in autosomal)
        yield (
            "kinship",
            *sorted([SAMPLES[first], SAMPLES[second]]),
            len(autosomal),
            0.5 - squares / fewest if fewest else None,
        )


def truth(sites, weights, ploidy):
    variants = [(site, allele) for site in sites for allele in site.carried()]
    for site, allele in variants:
        yield from variant_truth(site, allele)
    yield from pair_truth(variants, ploidy)
    for site, kind in itertools.product(
        [site for site in sites if site.mutation], ["mendel_errors", "de_novo"]
    ):
        yield kind, site.pos + LENGTH * site.contig, site.mutation[0]
    for index, name in enumerate(SAMPLES):
        yield (
            "score",
            name,
            sum(site.dosage(name, effect) * weight for site, _, effect, weight in weights),
            len(weights),
            0,
        )
        shares = [site.shares(allele) for site, allele in variants]
        yield (
            "sample",
            name,
            sum(0 < row[index] < 1 for row in shares),
            sum(0 < row[index] == sum(row) for row in shares),
        )
    for child, contig in itertools.product(CHILDREN, range(2)):
        own = [
            (site, allele)
            for site, allele in variants
            if site.contig == contig and 0 < site.calls[child].count(allele) < len(site.calls[child])
        ]
        lists = [
            sorted(
                {site.pos for site, allele in own if allele in site.calls[a] and allele not in site.calls[b]}
            )
            for a, b in [("dad", "mum"), ("mum", "dad")]
        ]
        if all(lists):
            yield "compound", child, *lists


def queries(table, names, is_local):
    karyotype = f"karyotype => 'XY X={names[1]} PAR=1-{PSEUDOAUTOSOMAL}'"
    position, local = f"pos + if(chrom = '{names[1]}', {LENGTH}, 0)", "L" * is_local
    return f"""
        CREATE VIEW sites AS FROM {table.format(karyotype=karyotype)};
        CREATE VIEW alleles AS SELECT * REPLACE (concat_ws('_', {position}, ref, alt[1]) AS id)
            FROM normalize(split_multiallelic(sites), reference => 'r.fa');
        SELECT 'counts', id, ac, an, het FROM variant_qc(alleles);
        SELECT 'annotation', id, a.info.TAG[1], c.Consequence, (a.info.EUR_AF::DOUBLE[])[1] FROM alleles a, UNNEST(consequences(a)) AS c;
        SELECT 'cases', id, case_ac, case_an, p FROM case_control(alleles, (VALUES ('son'), ('daughter')), (VALUES ('dad'), ('mum')));
        SELECT 'call', id, sample, allele_count(format.GT), format.{local}AD, format.{local}PL FROM calls(alleles) WHERE allele_count(format.GT) > 0;
        SELECT 'bases', id, sample, list_sort(string_split(genotype_bases(format.GT, ref, alt), '/')), (format.DS::DOUBLE[])[1]
            FROM calls(alleles) WHERE allele_count(format.GT) > 0;
        SELECT 'linkage', least(id1, id2), greatest(id1, id2), r2 FROM ld(alleles, distance => 10, min_r2 => 0);
        SELECT 'kinship', least(sample1, sample2), greatest(sample1, sample2), variants, kinship FROM kinship(alleles, {karyotype});
        SELECT DISTINCT 'mendel_errors', {position}, child FROM mendel_errors(sites, 'f.ped', {karyotype});
        SELECT 'de_novo', {position}, child FROM de_novo(sites, 'f.ped', {karyotype});
        SELECT 'score' AS kind, * FROM polygenic_score(sites, 'w.tsv');
        SELECT 'sample' AS kind, sample, het, singletons FROM sample_qc(alleles);
        SELECT 'compound', child, paternal, maternal FROM compound_hets((SELECT *, 'g' AS gene FROM sites), 'f.ped', {karyotype});
    """


GROUPS = {"joint": [SAMPLES], "pairs": [SAMPLES[::2], SAMPLES[1::2]], "single": [[name] for name in SAMPLES]}


def family(rng, ploidy):
    # No base repeats its neighbour, so that each indel is left-aligned.
    genome = "".join(
        itertools.accumulate(range(LENGTH), lambda last, _: rng.choice("ACGT".replace(last, "")), initial="A")
    )
    return genome, list(generate(rng, ploidy, genome))


def plain(rows):
    return sorted([round(own + 1e-9, 6) if isinstance(own, float) else own for own in row] for row in rows)


@pytest.mark.parametrize("ploidy", [1, 2, 3, 4])
@pytest.mark.parametrize("files", GROUPS)
def test_every_analysis_gives_the_truth(here, seed, ploidy, files):
    declaration = list(DECLARATIONS)[(seed + ploidy + list(GROUPS).index(files)) % len(DECLARATIONS)]
    rng = Random(f"{seed} {ploidy}")
    genome, sites = family(rng, ploidy)
    # After a split, other ALTs count as REF, so REF is the effect allele only of a single ALT.
    weights = [
        (site, allele, rng.choice([0, allele]) if site.carried() == [allele] else allele, rng.randint(-9, 9))
        for site in sites
        for allele in site.carried()
    ]
    rng.seed(f"{seed} {ploidy} {files} {declaration}")
    names, is_local = rng.choice(NAMES), rng.random() < 0.5
    # A single value describes a record with one ALT.
    is_gvcf, splitting = (
        (False, 1) if declaration == "single" else (rng.random() < 0.5, rng.choice([0, 0.5, 1]))
    )
    table = write(here, rng, sites, names, (GROUPS[files], is_gvcf, splitting, is_local, declaration))
    here.write("r.fa", *(line for name in names for line in [f">{name}", genome]))
    here.write("f.ped", "F dad 0 0 1 1", "F mum 0 0 2 1", "F son dad mum 1 2", "F daughter dad mum 2 2")
    rows = (
        [
            names[site.contig].removeprefix("chr"),
            site.pos,
            *site.alleles[allele][:: -1 if effect else 1],
            weight,
        ]
        for site, allele, effect, weight in weights
    )
    here.write("w.tsv", "chrom pos effect_allele other_allele weight", *rows)
    assert plain(here.rows(queries(table, names, is_local))) == plain(truth(sites, weights, ploidy))
    assert ("ploidy is above two" in here.warnings) == (ploidy > 2)
    assert "field_length" not in here.warnings and "guess" not in here.warnings


def joint_file(here, rng, ploidy, declaration):
    """Writes 0.vcf and r.fa; returns the genome and the sites of the first contig."""
    genome, sites = family(rng, ploidy)
    sites = [site for site in sites if site.contig == 0 and site.carried()]
    write(here, rng, sites, NAMES[0], ([SAMPLES], False, 0, False, declaration))
    here.write("r.fa", ">1", genome)
    return genome, sites


@pytest.mark.parametrize("ploidy", [1, 2, 3, 4])
@pytest.mark.parametrize("declaration", ["exact", "unknown", "reserved"])
def test_splitting_and_joining_returns_the_input(here, seed, ploidy, declaration):
    joint_file(here, Random(f"{seed} {ploidy}"), ploidy, declaration)
    # A split drops the likelihoods of genotypes with two ALTs, and puts the annotations in the order of ALT.
    columns = (
        "pos, ref, alt, info.TAG, info.EUR_AF, list_sort(info.CSQ), sample, format.GT, format.AD, format.DS"
    )
    columns += ", format.PL" * (ploidy == 1)
    expected = here.rows(f"SELECT {columns} FROM calls(variants) ORDER BY pos, sample")
    assert any(len(row[2]) > 1 for row in expected)
    here.export("FROM split_multiallelic(variants)", "split.vcf")
    here.export("FROM join_multiallelic('split.vcf')", "joined.vcf")
    for table in ["join_multiallelic(split_multiallelic(variants))", "'joined.vcf'"]:
        assert here.rows(f"SELECT {columns} FROM calls({table}) ORDER BY pos, sample") == expected


@pytest.mark.parametrize("ploidy", [1, 2, 4])
def test_a_consensus_is_the_sequence_of_a_haplotype(here, seed, ploidy):
    rng = Random(f"{seed} {ploidy}")
    genome, sites = joint_file(here, rng, ploidy, "exact")
    name, haplotype = rng.choice(SAMPLES), rng.randrange(ploidy)
    for site in reversed(sites):
        if allele := site.calls[name][haplotype]:
            ref, alt = site.alleles[allele]
            genome = genome[: site.pos - 1] + alt + genome[site.pos - 1 + len(ref) :]
    for table in ["variants", "split_multiallelic('0.vcf')"]:
        query = f"FROM consensus({table}, 'r.fa', '1', sample => '{name}', haplotype => {haplotype + 1})"
        assert here.rows(query) == [["1", genome]]


@pytest.mark.parametrize("files", GROUPS)
@pytest.mark.parametrize("kind", ["plink", "provisional", "wrong"])
def test_exchanged_alleles_give_the_truth(here, seed, files, kind):
    number = "A1."[(seed + list(GROUPS).index(files)) % 3]
    rng = Random(f"{seed} {files} {number} {kind}")
    genome, sites = family(rng, 2)
    snvs = ([(site, own) for own in site.carried() if len("".join(site.alleles[own])) == 2] for site in sites)
    variants = [own[0] for own in snvs if own and own[0][0].contig == 0]
    for index, samples in enumerate(GROUPS[files]):
        lines = []
        for site, allele in variants:
            is_exchanged, frequency = rng.random() < 0.5, allele / 16
            ref, alt = site.alleles[allele][:: -1 if is_exchanged else 1]
            calls = (
                "/".join(str(int((own == allele) != is_exchanged)) for own in site.calls[name])
                + f":{abs(2 * is_exchanged - site.dosage(name, allele))}"
                for name in samples
            )
            info = f"EUR_AF={abs(is_exchanged - frequency)}" + ";PR" * (kind != "wrong")
            lines.append(f"1 {site.pos} {ref} {alt} {info} GT:DS {' '.join(calls)}")
        fields = f"INFO/PR,0,Flag INFO/EUR_AF,{number},Float FORMAT/DS,{number},Float"
        here.vcf(f"{index}.vcf", " ".join(samples), *lines, fields=fields)
        if kind == "plink":
            here.rows(f"COPY (FROM '{index}.vcf') TO '{index}.bed' (FORMAT plink)")
    here.shell(f"genomdb load ?.{'bed' if kind == 'plink' else 'vcf'} --into t")
    here.write("r.fa", ">1", genome)
    tables = ["cohort(normalize(t, reference => 'r.fa', check_ref => 'swap'))"]
    tables += ["normalize(cohort(t), reference => 'r.fa')"] * (kind != "wrong")
    expected = [
        [site.pos, ref, [alt], name, site.calls[name].count(allele), site.dosage(name, allele), allele / 16]
        for site, allele in variants
        for ref, alt in [site.alleles[allele]]
        for name in SAMPLES
    ]
    more = "" if kind == "plink" else ", (format.DS::DOUBLE[])[1], (info.EUR_AF::DOUBLE[])[1]"
    is_ambiguous = any("".join(site.alleles[own]) in ("AT", "TA", "CG", "GC") for site, own in variants)
    for table in tables:
        found = here.rows(f"SELECT pos, ref, alt, sample, allele_count(format.GT){more} FROM calls({table})")
        assert plain(found) == plain(row[: 7 if more else 5] for row in expected)
        assert kind == "wrong" or ("strand-ambiguous" in here.warnings) == is_ambiguous
    if kind != "wrong":
        query = "SELECT count(*) FROM t a JOIN t b ON a.variant MATCHES b.variant"
        assert here.values(query) == [len(variants) * len(GROUPS[files]) ** 2]
