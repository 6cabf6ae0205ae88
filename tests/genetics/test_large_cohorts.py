"""Cohorts that do not fit into their memory at once."""

from random import Random


def test_a_cohort_with_little_memory_is_read_in_windows(here, seed):
    """Its sites also fill several jobs. Each sample has blocks between its variants, apart from some gaps."""
    rng, samples, calls = Random(seed), [f"s{index}" for index in range(12)], {}
    for sample in samples:
        records = []
        for contig, length in [("1", 9000), ("2", 500)]:
            pos = 1
            while pos < length:
                end, gt = rng.choice(
                    [(pos, "0/1"), (pos, "1/1"), (pos + rng.randrange(9), "0/0"), (pos, "./.")]
                )
                if gt != "./.":
                    alleles = f"<NON_REF> END={end}" if gt == "0/0" else "C,<NON_REF> ."
                    records.append(f"{contig} {pos} A {alleles} GT {gt}")
                for own in range(pos, end + 1):
                    calls.setdefault((contig, own), {})[sample] = gt
                pos = end + 1
        here.vcf(f"{sample}.g.vcf", sample, *records, fields="INFO/END,1,Integer", contigs="1 2")
    here.rows(";".join(f"COPY g FROM '{sample}.g.vcf'" for sample in samples))
    sites = [[*site, [own.get(sample, "./.") for sample in samples]] for site, own in sorted(calls.items())]
    sites = [site for site in sites if {"0/1", "1/1"} & set(site[2])]
    genotypes = f"[{', '.join(f'genotypes[{sample!r}].GT' for sample in samples)}]"
    query, small = f"SELECT chrom, pos, {genotypes} FROM cohort(g)", "SET query.max_memory = '4MiB';"
    assert here.rows(query) == here.rows(small + query) == sites
    region = [site for site in sites if site[0] == "1" and 700 <= site[1] <= 8000]
    assert here.rows(f"{small} {query} WHERE interval INTERSECTS '1:700-8000'") == region
    blocks = 'SELECT chrom, pos, "end", allele_number(genotypes) FROM cohort(g, blocks => true)'
    called = {site: 2 * sum(gt != "./." for gt in own.values()) for site, own in calls.items()}
    rows = here.rows(small + blocks)
    covered = [((chrom, own), number) for chrom, pos, end, number in rows for own in range(pos, end + 1)]
    assert covered == sorted(item for item in called.items() if item[1])
