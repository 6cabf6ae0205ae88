"""Operations on the alleles and the fields of public files equal those of bcftools."""

import re

import pytest
from simulated import public

CALLS = {
    "trio": "genetics/calls/ashk-trio.vcf.gz",
    "joint": "genetics/calls/1kg_100_samples.vcf.gz",
    "phased": "real/1kgp_GRCh37_CYP2D6.vcf.gz",
}
PHASED = "real/1kg-phaseIII-v5a.20130502.genotypes.chr22-16-16.5mb.vcf.gz"
SITE = "%CHROM %POS %REF %ALT"


def indexed(here, name):
    """bcftools needs an index where a header lacks the contigs."""
    here.shell(f"gzip -dc {public(CALLS[name])} | bgzip > calls.gz; tabix -p vcf calls.gz")
    return "calls.gz"


def printed(here, name, pattern):
    return sorted(here.shell(f"bcftools query -f '{pattern}\\n' {name}").splitlines())


def unphased(line):
    return re.sub(r"[\d.]+[/|][\d.]+", lambda own: "/".join(sorted(re.split("[/|]", own[0]))), line)


def assert_same(here, query, command, pattern, read=str):
    here.shell(f"{command} > peer.vcf")
    here.rows(f"COPY ({query}) TO 'ours.vcf'")
    found, expected = (list(map(read, printed(here, name, pattern))) for name in ["ours.vcf", "peer.vcf"])
    assert expected and found == expected


@pytest.mark.parametrize("name", CALLS)
@pytest.mark.parametrize(("mixed", "option"), [("true", "+any"), ("false", "+both")])
def test_joined_records(here, name, mixed, option):
    # bcftools 1.16 joins `*` with any type, and does not keep the order or the phase of the alleles that it joins.
    is_old = here.shell("bcftools --version-only").startswith("1.16")
    kept = r"grep -vP '\t\*\t'" if is_old else "cat"
    here.shell(f"bcftools norm --force -m- {indexed(here, name)} | {kept} > in.vcf; genomdb load in.vcf")
    query, command = (
        f"FROM join_multiallelic(variants, mixed => {mixed})",
        f"bcftools norm --force -s -m{option} in.vcf",
    )
    pattern = f"{SITE} %QUAL{'[ %GT]' if name == 'phased' else ' %AC %AF[ %GT:%AD:%PL]'}"
    assert_same(here, query, command, pattern, unphased if is_old else str)


@pytest.mark.parametrize("name", CALLS)
def test_genotypes_as_bases(here, name):
    query = f"SELECT concat_ws(' ', pos, sample, genotype_bases(format.GT, ref, alt)) FROM calls('{public(CALLS[name])}')"
    assert sorted(here.values(query)) == [
        own for own in printed(here, public(CALLS[name]), "[%POS %SAMPLE %TGT\\n]") if own
    ]


@pytest.mark.parametrize("name", ["trio", "joint"])
def test_added_and_removed_format_fields(here, name):
    total = 'list_sum(format.AD)::INTEGER AS "SUM", NULL::INTEGER AS "GQ"'
    command = f"bcftools annotate -x FORMAT/GQ {indexed(here, name)} | bcftools +fill-tags -- -t 'FORMAT/SUM:1=int(smpl_sum(FORMAT/AD))'"
    assert_same(
        here, f"SELECT *, {total} FROM calls('{public(CALLS[name])}')", command, f"{SITE}[ %GT:%AD:%SUM]"
    )
    assert not any(":GQ" in line for line in here.records("ours.vcf"))


def test_a_merge_without_new_multiallelic_records(here):
    split = f"bcftools norm -m- {indexed(here, 'joint')} | bcftools norm -d exact > split.vcf"
    # bcftools also trims the alleles that a split has left with common bases.
    each = "bcftools view -s $s -c 1 -e 'ALT = \"*\" || strlen(REF) > 1 && strlen(ALT) > 1' -Oz -o $s.vcf.gz split.vcf; tabix $s.vcf.gz"
    here.shell(f"{split}; for s in $(bcftools query -l split.vcf | sort | sed -n 1,9p); do {each}; done")
    query = "FROM cohort('*.vcf.gz', absent => 'missing', multiallelic => false)"
    assert_same(here, query, "bcftools merge -m none *.vcf.gz", f"{SITE} %AC %AN[ %SAMPLE=%GT:%AD]")


@pytest.fixture
def chromosome(here):
    """Writes real calls, and a reference of real bases that has their REFs."""
    here.shell(
        f"bcftools view -s HG00096,NA19017 -c 1 -V other -Oz -o in.vcf.gz {public(PHASED)}; tabix in.vcf.gz"
    )
    bases = list(
        here.shell(f"zgrep -v '>' {public('genetics/consequences/GRCh37_chr21.fa.gz')} | tr -d '\\n'")[
            :16_600_000
        ]
    )
    for pos, ref in map(str.split, printed(here, "in.vcf.gz", "%POS %REF")):
        bases[int(pos) - 1 : int(pos) - 1 + len(ref)] = ref
    here.write("r.fa", ">22", "".join(bases))


@pytest.mark.usefixtures("chromosome")
@pytest.mark.parametrize(("action", "letter"), [("warn", "w"), ("skip", "x"), ("swap", "s")])
def test_a_wrong_ref(here, action, letter):
    exchange = "!/^#/ && NR % 3 == 0 && length($4 $5) == 2 {ref = $4; $4 = $5; $5 = ref} 1"
    here.shell(f"gzip -dc in.vcf.gz | awk -v OFS='\\t' '{exchange}' > wrong.vcf")
    query = f"FROM normalize('wrong.vcf', reference => 'r.fa', check_ref => '{action}')"
    assert_same(here, query, f"bcftools norm -f r.fa -c {letter} wrong.vcf", f"{SITE} %AC[ %GT]")


@pytest.mark.usefixtures("chromosome")
@pytest.mark.parametrize(
    ("arguments", "options"),
    [
        ("", ""),
        (", sample => 'HG00096'", "-s HG00096 -I"),
        (", sample => 'HG00096', haplotype => 1", "-s HG00096 -H 1"),
        (", sample => 'NA19017', haplotype => 2", "-s NA19017 -H 2"),
    ],
)
def test_the_sequence_of_a_sample(here, arguments, options):
    here.rows(f"COPY (FROM consensus('in.vcf.gz', 'r.fa', '22'{arguments})) TO 'ours.fa'")
    here.shell("bcftools view -G -Oz -o sites.vcf.gz in.vcf.gz; tabix sites.vcf.gz")
    here.shell(f"bcftools consensus -f r.fa {options} {'in' if options else 'sites'}.vcf.gz > peer.fa")
    ours, peer, old = (
        here.shell(f"tail -n +2 {name}.fa | tr -d '\\n' | md5sum") for name in ["ours", "peer", "r"]
    )
    assert ours == peer != old
