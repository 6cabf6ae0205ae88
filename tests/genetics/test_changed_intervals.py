"""INTERVAL-1: every interval function on every format gives consistent records, or a refusal that names a way out.

A record is read as the positions of its parts. After a function, each part is where a map of single bases puts it.
"""

import re
from dataclasses import dataclass, field
from random import Random

import pytest

LENGTH = 1000
# The first half moves by 100, and by 107 after an insertion; the second is inverted onto another contig.
CHAIN = [
    "chain 9 1 1000 + 0 500 1 2000 + 100 607 1",
    "250 0 7",
    "250",
    "",
    "chain 9 1 1000 + 500 1000 2 800 - 0 500 2",
    "500",
    "",
]


def lifted(position):
    return position + 100 + 7 * (position >= 250) if position < 500 else 1299 - position


def complement(bases):
    return bases[::-1].translate(str.maketrans("ACGT", "TGCA"))


@dataclass
class Record:
    name: str
    start: int
    end: int
    # Sets of positions by the name of a part.
    parts: dict = field(default_factory=dict)


def line_of(kind, rng, name, genome):
    """Returns a record, whose name is a number."""
    start = 10 + 40 * name + 20 * (name > 11) + rng.randrange(5) - 10 * (name == 6)
    a, b, c, end = (start + offset for offset in sorted(rng.sample(range(2, 28), 4)))
    strand, bed = rng.choice("+-"), f"1 {start} {end} {name} 0"
    bases = "TT" + genome[start:a] + "G" + genome[a:b] + genome[c:end]
    return {
        "bed": f"{bed} {strand} {start + 1} {c} 0 2 {a - start},{end - b}, 0,{b - start},",
        "narrowPeak": f"{bed} . 1.5 2.5 3.5 {b - start}",
        "broadPeak": f"{bed} . 1.5 2.5 3.5",
        "bedmethyl": f"{bed} + {start} {end} 0 9 50.00 4 4 0 0 0 0 0",
        "bedgraph": f"1 {start} {end} {name}",
        "bedpe": f"1 {start} {end} 1 {700 + name} {720 + name} {name} 0 + +",
        "gff3": f"1 x CDS {start + 1} {end} {name} {strand} {rng.randrange(3)} Name=n",
        "gtf": [*f"1 x CDS {start + 1} {end} {name} {strand} {rng.randrange(3)}".split(), 'gene_id "g";'],
        "interval_list": f"1 {start + 1} {end} + {name}",
        "paf": f"{name} 99 0 {end - start} + 1 {LENGTH} {start} {end} 5 5 60",
        "sam": f"{name} 0 1 {start + 1} 9 1H2S{a - start}M1I{b - a}M{c - b}{rng.choice('DN')}{end - c}M * 0 0 {bases} * NM:i:{end - start}",
        "vcf": f"1 {start + 1} {name} {genome[start:a]} {genome[start]} . . END={a}",
    }[kind]


def read_alignment(row):
    start = position = int(row[3]) - 1
    assert re.fullmatch(r"1H\d+S\d+M((\d+[IDN]\d+M)*)(\d+S)?", row[5]), row
    offset, parts = 0, {}
    for length, operation in re.findall(r"(\d+)([MIDNS])", row[5]):
        parts |= {offset + index: {position + index} for index in range(int(length)) if operation == "M"}
        offset += int(length) * (operation in "MIS")
        position += int(length) * (operation in "MDN")
    assert offset == len(row[9]) and row[11:12] in ([], [f"NM:i:{position - start}"]), row
    return Record(row[0], start, position, parts)


def read(kind, row, genomes):
    """Reads a record, and checks that it is valid."""
    if kind == "sam":
        return read_alignment(row)
    if kind == "vcf":
        start, end = int(row[1]) - 1, int(re.search(r"END=(\d+)", row[7])[1])
        assert genomes[row[0]][start:end] == row[3] and row[4] == row[3][0], row
        return Record(row[2], start, end)
    if kind == "paf":
        assert int(row[8]) - int(row[7]) == int(row[3]), row
        return Record(row[0], int(row[7]), int(row[8]))
    if kind in ("gff3", "gtf"):
        start, end = int(row[3]) - 1, int(row[4])
        return Record(
            row[5],
            start,
            end,
            {"codons": set(range(start, end)[:: 1 if row[6] == "+" else -1][int(row[7]) :: 3])},
        )
    start, end = int(row[1]) - (kind == "interval_list"), int(row[2])
    record = Record(row[{"bedpe": 6, "interval_list": 4}.get(kind, 3)], start, end)
    if kind in ("bed", "bedmethyl"):
        assert start <= int(row[6]) <= int(row[7]) <= end, row
        record.parts["thick"] = set(range(int(row[6]), int(row[7])))
    if kind == "bed":
        sizes, starts = ([int(number) for number in text.split(",")[:-1]] for text in row[10:12])
        assert (
            len(sizes) == int(row[9])
            and starts == sorted(starts)
            and (starts[0], starts[-1] + sizes[-1]) == (0, end - start)
        ), row
        record.parts["blocks"] = {
            start + first + index for first, size in zip(starts, sizes, strict=True) for index in range(size)
        }
    if kind == "narrowPeak":
        assert -1 <= int(row[9]) < end - start, row
        record.parts["summit"] = {start + int(row[9])} if row[9] != "-1" else set()
    if kind == "bedpe":
        record.parts["second"] = set(range(int(row[4]), int(row[5])))
    return record


# The query, and the kinds that it may refuse.
FUNCTIONS = {
    "subtract": ("FROM subtract({}, 'mask.bed')", "paf vcf"),
    "tile": ("FROM tile({}, 7)", "paf vcf"),
    "slop": ("FROM slop({}, left => 4, right => 2)", "paf vcf sam"),
    "flank": ("FROM flank({}, 2)", "paf vcf sam"),
    "replace": ('SELECT * REPLACE ("end" + 2 AS "end") FROM {}', "paf vcf sam"),
    "replaced twice": (
        'WITH w AS MATERIALIZED (SELECT * REPLACE ("end" + 2 AS "end") FROM {}) FROM slop((FROM w UNION FROM w), 1)',
        "paf vcf sam",
    ),
    "liftover": (
        "SELECT * EXCLUDE (original, unmapped) FROM liftover({}, 'c.chain', reference => 'new.fa') WHERE unmapped IS NULL",
        "sam interval_list",
    ),
    "unchanged": (
        "SELECT * EXCLUDE (cluster, count, covered, fraction, mean_depth, min_depth, max_depth) FROM coverage(cluster({}), merge('mask.bed'))",
        "",
    ),
}
KINDS = "bed narrowPeak broadPeak bedmethyl bedgraph bedpe gff3 gtf interval_list paf sam vcf"


def check_parts(function, old, new):
    move = lifted if function == "liftover" else int
    common = set(map(move, range(old.start, old.end))) & set(range(new.start, new.end))
    for part in old.parts.keys() | new.parts.keys():
        expected, found = set(map(move, old.parts[part])), new.parts.get(part, set())
        if part == "second":
            assert found == expected
        elif part != "codons" or function != "liftover" or len(common) == new.end - new.start:
            assert found & common == expected & common, (function, part, old, new)


@pytest.mark.parametrize("kind", KINDS.split())
def test_records_stay_consistent(here, seed, kind):
    rng = Random(seed)
    genome = "".join(rng.choices("ACGT", k=LENGTH))
    new_genomes = {
        "1": "A" * 100 + genome[:250] + "GATTACA" + genome[250:500],
        "2": "A" * 300 + complement(genome[500:]),
    }
    header = {
        "vcf": [
            "##fileformat=VCFv4.2",
            '##INFO=<ID=END,Number=1,Type=Integer,Description="End">',
            "#CHROM POS ID REF ALT QUAL FILTER INFO",
        ]
    }
    header |= dict.fromkeys(["sam", "interval_list"], ("@HD VN:1.6", f"@SQ SN:1 LN:{LENGTH}"))
    here.write(f"in.{kind}", *header.get(kind, []), *(line_of(kind, rng, name, genome) for name in range(23)))
    masks = [range(start, start + rng.randint(1, 9)) for start in sorted(rng.sample(range(LENGTH - 9), 50))]
    here.write("mask.bed", *([1, mask.start, mask.stop] for mask in masks))
    here.write("c.chain", *CHAIN)
    here.write("new.fa", *(line for name, bases in new_genomes.items() for line in [f">{name}", bases]))
    old = {
        own.name: own
        for own in (read(kind, line.split(), {"1": genome}) for line in here.records(f"in.{kind}"))
    }
    here.shell(f"genomdb load in.{kind} --into t")
    for function, (query, refused) in FUNCTIONS.items():
        query = query.format(rng.choice(["t", f"'in.{kind}'"]))
        if here.attempt("genomdb", "query", f"COPY ({query}) TO '{function}.{kind}'").returncode:
            assert kind in refused.split(), here.warnings
            assert re.search(
                "cannot (follow|change)|CIGAR|cigar|POS, REF|leave one of them out|length of contig",
                here.warnings,
            )
            continue
        genomes = new_genomes if function == "liftover" else {"1": genome}
        records = [read(kind, line.split(), genomes) for line in here.records(f"{function}.{kind}")]
        for record in records:
            check_parts(function, old[record.name], record)
        if function in ("subtract", "tile"):
            left = covered(kind, old.values()).difference(*masks * (function == "subtract"))
            assert covered(kind, records) == left
        elif (function, kind) != ("liftover", "paf"):
            assert len({record.name for record in records}) >= len(old) - (kind == "vcf")


def covered(kind, records):
    return set().union(
        *(
            part
            for own in records
            for part in (own.parts.values() if kind == "sam" else [range(own.start, own.end)])
        )
    )


def test_liftover_of_variants(here):
    # The new assembly has G for A at 3, one more T at 6, and the second half inverted.
    old, new = "CCACGTTACG" + "GATCCAGTCA", {"1": "CCGCGTTTACG", "2": complement("GATCCAGTCA")}
    here.write(
        "c.chain",
        "chain 9 1 30 + 0 10 1 11 + 0 11 1",
        "5 0 1",
        "5",
        "",
        "chain 9 1 30 + 10 20 2 10 - 0 10 2",
        "10",
        "",
    )
    here.write("new.fa", *(line for name, bases in new.items() for line in [f">{name}", bases]))
    variants = [
        (3, "A", "G"),
        (3, "A", "T"),
        (5, "G", "GT"),
        (7, "T", "TT"),
        (12, "A", "C"),
        (16, "AG", "A"),
        (18, "T", "<INS>"),
        (25, "A", "C"),
    ]
    assert all(old[pos - 1 :].startswith(ref) for pos, ref, _ in variants[:-1])
    records = (f"1 {pos} {ref} {alt} AF=0.7 GT:AD:PL 1/1:2,9:90,9,0" for pos, ref, alt in variants)
    here.vcf(
        "v.vcf",
        "a",
        *records,
        fields="INFO/AF,A,Float FORMAT/AD,R,Integer FORMAT/PL,G,Integer",
        contigs="1:30",
    )
    rows = "liftover('v.vcf', 'c.chain', reference => 'new.fa')"
    reasons = here.values(f"SELECT unmapped FROM {rows} WHERE chrom IS NULL")
    assert reasons == [
        "no allele is the new reference",
        "indel between the assemblies",
        "symbolic allele",
        "deleted",
    ]
    swapped, same = "AF=0.3 GT:AD:PL 0/0:9,2:0,9,90", "AF=0.7 GT:AD:PL 1/1:2,9:90,9,0"
    assert here.export(
        f"SELECT * EXCLUDE (original, unmapped, swapped) FROM {rows} WHERE unmapped IS NULL", "o.vcf"
    ) == [
        f"1 3 . G A . . {swapped}",
        f"1 5 . GT G . . {swapped}",
        f"2 3 . AC A . . {same}",
        f"2 9 . T G . . {same}",
    ]
    assert here.values(f"SELECT swapped FROM {rows} ORDER BY chrom") == [True] * 2 + [False] * 2 + [None] * 4
    assert "length=30" not in here.text("o.vcf")
    assert here.values(f"SELECT sum(allele_count(genotypes)) FROM {rows} WHERE chrom = '1'") == [0]
    assert "reference =>" in here.refusal("FROM liftover('v.vcf', 'c.chain')")


def test_a_lifted_track_has_no_old_lengths(here):
    here.write("c.chain", *CHAIN)
    here.write("old.sizes", "1 1000")
    here.write("new.sizes", "1 2000", "2 800")
    here.rows(
        "COPY (SELECT '1' AS chrom, 5 AS start, 9 AS \"end\", 2.5 AS score) TO 'a.bw' (REFERENCE 'old.sizes')"
    )
    copy = "COPY (SELECT chrom, start, \"end\", score FROM liftover('a.bw', 'c.chain')) TO 'b.bw'"
    assert "length" in here.refusal(copy)
    here.rows(f"{copy} (REFERENCE 'new.sizes')")
    assert here.values("SELECT length FROM contigs('b.bw') WHERE chrom = '1'") == [2000]
    here.rows("FROM coverage(contigs('b.bw'), 'b.bw')")
    assert "[ignored_score]" in here.warnings


def test_a_shifted_feature_and_a_plain_copy(here):
    here.write("a.bed", "1 10 30 g 0 + 12 28 0 2 5,5, 0,15,")
    shifted = """SELECT DISTINCT * REPLACE (start + 100 AS start, "end" + 100 AS "end") FROM 'a.bed'"""
    assert here.export(shifted, "o.bed") == ["1 110 130 g 0 + 112 128 0 2 5,5, 0,15,"]
    here.rows("""CREATE TABLE t AS SELECT * REPLACE (40 AS "end"), {'a': 1} AS more FROM 'a.bed'""")
    assert "blocks end at 30" in here.refusal("COPY (SELECT * EXCLUDE more FROM t) TO 'p.bed'")
    here.write("a.bedpe", "1 1 5 1 7 9 pair 3 + -")
    here.rows("CREATE TABLE u AS SELECT *, {'a': 1} AS more FROM 'a.bedpe'")
    assert here.export("SELECT * EXCLUDE more FROM u", "o.bedpe") == here.records("a.bedpe")


def test_depth_follows_a_changed_read(here):
    here.write("r.sam", "@SQ SN:1 LN:1000", "p 99 1 101 60 10M = 291 200 ACGTACGTAC *")
    here.write("primer.bed", "1 90 108")
    fragments = "(SELECT * REPLACE (start + tlen AS \"end\") FROM 'r.sam')"
    assert here.values(f"FROM depth({fragments})") == ["1", 100, 300, 1]
    assert here.values(f"FROM depth(subtract({fragments}, 'primer.bed'))") == ["1", 108, 300, 1]
    assert "CIGAR 10M does not fit" in here.refusal(f"FROM pileup({fragments})")
    assert here.values("FROM depth(subtract('r.sam', 'primer.bed'))") == ["1", 108, 110, 1]
    assert here.values("SELECT pos, cigar FROM subtract('r.sam', 'primer.bed')") == [109, "8S2M"]


@pytest.mark.parametrize(
    "table", ["(FROM features WHERE type = 'CDS')", "(FROM 'p.gff3' WHERE type = 'CDS')", "genes", "plain"]
)
def test_a_gene_across_the_origin(here, table):
    here.write("p.fa", ">1", "CCTGGTTAA" + "C" * 12 + "ATGGCTAAA")
    here.write(
        "p.gff3",
        ["##gff-version 3"],
        "1 . region 1 30 . + . ID=1;Is_circular=true",
        "1 . CDS 22 39 . + 0 ID=rep",
    )
    here.vcf("v.vcf", "", *(f"1 {pos} C G ." for pos in [9, 10, 21, 22]))
    here.rows(
        "COPY features FROM 'p.gff3'; CREATE TABLE genes AS FROM features WHERE type = 'CDS'; COPY features TO 'o.gff3'"
    )
    here.rows('CREATE TABLE plain AS SELECT chrom, start, "end", 1 AS n FROM genes')
    assert here.text("o.gff3") == here.text("p.gff3")
    for predicate in [
        "v.interval INTERSECTS f.interval",
        "f.interval CONTAINS v.interval",
        "v.interval WITHIN f.interval",
    ]:
        assert here.values(f"SELECT pos FROM 'v.vcf' v JOIN {table} f ON {predicate} ORDER BY 1") == [9, 22]
    query = f"SELECT translate_dna(sequence('p.fa', chrom, start, \"end\")) FROM {table} WHERE interval INTERSECTS '1:2-3'"
    assert here.values(query) == ["MAKPG*"]
    here.rows(f"FROM merge({table})")
    assert "[circular_contig]" in here.warnings


def test_an_indexed_gff3_warns_of_its_circular_contigs(here):
    lines = [
        "1 . region 1 30 . + . ID=1;Is_circular=true",
        "1 . CDS 22 39 . + 0 ID=rep",
        "2 . CDS 1 9 . + 0 ID=a",
    ]
    here.write("p.gff3", ["##gff-version 3"], *lines)
    here.shell("bgzip p.gff3 && tabix p.gff3.gz")
    here.rows("FROM 'p.gff3.gz' WHERE interval INTERSECTS '1:2-3'")
    assert "does not follow features across the origin" in here.warnings
    here.write("q.gff3", ["##gff-version 3"], lines[2])
    here.shell("bgzip q.gff3 && tabix q.gff3.gz")
    here.rows("FROM 'q.gff3.gz' WHERE interval INTERSECTS '2:2-3'")
    assert not here.warnings
