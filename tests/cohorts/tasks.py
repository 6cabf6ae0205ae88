"""For each tool and task of docs/guides/coming-from.md: how the results of the two sides are compared."""

from functools import partial

from comparisons import Comparison, same_as_duckdb, same_file, same_file_as_duckdb, same_rows
from genotypes import same_alleles, same_association, same_genotypes, same_kinship, same_plink_files, same_vcf
from reports import same_flagstat, same_header, same_pileup, same_read_stats, same_report, same_variant_counts


def each(comparison: Comparison, *tasks: str) -> dict[str, Comparison]:
    return dict.fromkeys(tasks, comparison)


# Reads at one position may be in any order, and `samtools merge` moves the tag RG to the end.
SORTED_READS = r"samtools view {} | cut -f3,4; samtools view {} | sed -E 's/(\tRG:Z:\w+)(.*)/\2\1/' | sort"

SAMTOOLS = {
    **each(
        same_file("sam", "grep -v ^@ {}"),
        "select a region",
        "filter by mapping quality",
        "require flags",
        "exclude flags",
        "select the regions of a BED file",
        "select a read group",
        "select reads by name",
        "filter by a tag",
        "subsample 25 % of the reads",
    ),
    **each(same_file("txt"), "print a region", "count filtered reads"),
    # Each program adds its own @PG line.
    "print only the header": same_file("txt", r"grep -Pv '^@PG\tID:(samtools|genomdb)' {}"),
    **each(same_file("bam", "samtools view {}"), "write a BAM file", "write the reads on targets as BAM"),
    **each(same_file("bam", SORTED_READS), "sort by coordinate", "merge files"),
    **each(
        same_rows(),
        "count reads",
        "depth at each covered position",
        "depth in a region, with zeros",
        "sum of depths in each region",
    ),
    "print the header": same_header,
    "sort and index": same_file("bam", "test -s {}.bai; samtools idxstats {}; samtools view {} 20 | sort"),
    "convert to FASTQ": same_file("fastq", "paste - - - - < {} | sort"),
    "fetch reference bases": same_rows("tail -n +2"),
    "count reads by flag": same_flagstat,
    "count reads on each contig that has reads": same_rows(r"awk '$3 + $4' | cut -f1,3,4 | tr '*' ."),
    "summary statistics": same_read_stats,
    "coverage of each contig": same_rows("tail -n +2 | cut -f1,4,5,7"),
    "mean coverage in fixed windows": same_rows(r"tr ' ' '\t'"),
    "bases at each position": same_pileup,
}

BCFTOOLS = {
    **each(
        same_vcf,
        "include records",
        "exclude records",
        "filter by genotype",
        "select a region",
        "select the regions of a BED file",
        "keep records that passed",
        "keep records with an SNV",
        "keep biallelic indels",
        "select samples",
        "select the samples in a file",
        "drop a sample from the table",
        "split multiallelic records",
        "left-align indels",
        "warn of a wrong REF",
        "skip records with a wrong REF",
        "swap a wrong REF",
        "add a FORMAT field",
        "remove a FORMAT field",
        "copy ID and AF from another VCF",
        "set IDs",
        "remove all INFO fields",
        "remove the genotypes",
        "set FILTER (soft filter)",
        "add AC and AN",
        "set low-quality genotypes to missing",
        "rename a sample in the table",
        "records in both files",
        "records only in the first file",
        "concatenate files",
        "merge samples",
        "merge samples, and fill gaps with `0/0`",
        "merge samples without new multiallelic records",
    ),
    **each(
        same_rows(),
        "print fields",
        "print a line for each sample",
        "print the genotypes of one sample",
        "print genotypes as bases",
        "list homozygous carriers",
        "list the samples",
    ),
    "count records, SNVs, indels and transitions": same_variant_counts,
    "compare cases with controls": same_association,
    "find Mendel errors": same_rows(r"bcftools query -f '%ID\n'", "id"),
    # bcftools 1.16 does not keep the order or the phase of the alleles that it joins.
    **each(partial(same_vcf, is_phased=False), "join split records", "join split records of one type"),
    "merge gVCFs": same_alleles,
    "apply the alleles of a haplotype": same_file("fa", "head -n 1 {}; tail -n +2 {} | tr -d '\\n'"),
}

BEDTOOLS = {
    **each(
        same_file("bed", "sort {}"),
        "intervals with an overlap",
        "intervals without an overlap",
        "require a minimum overlap",
        "require the same strand",
        "subtract intervals",
        "widen intervals",
        "upstream flanks",
    ),
    **each(same_rows("cut -f4,10"), "overlapping pairs", "pairs within a distance", "the nearest interval"),
    **each(
        same_rows("cut -f4,7"), "count overlaps", "aggregate overlapping scores", "assign cluster numbers"
    ),
    **each(
        same_rows(),
        "merge intervals",
        "uncovered regions",
        "sliding windows over intervals",
        "depth as a bedGraph",
        "fetch sequences",
    ),
    "the overlapping parts": same_rows("cut -f1-4"),
    "sort": same_file("bed", "cut -f1,2 {}; cut -f1-4 {} | sort"),
    "write pairs of intervals as BEDPE": same_file("bedpe", "sort {}"),
    "windows over a genome": same_file("bed"),
    "coverage by intervals": same_rows("cut -f4,7,8"),
    "coverage by reads": same_rows("cut -f1-5"),
}

PLINK2 = {
    "allele frequencies": same_report("afreq", "ID ALT_FREQS OBS_CT"),
    "allele frequencies in some samples": same_report("afreq", "ID ALT_FREQS"),
    "genotype counts of each variant": same_report(
        "gcount", "ID HOM_REF_CT HET_REF_ALT_CTS TWO_ALT_GENO_CTS MISSING_CT"
    ),
    "Hardy-Weinberg test": same_report("hardy", "ID P"),
    "variant counts of each sample": same_report(
        "scount", "IID HOM_REF_CT DIPLOID_TRANSITION_CT DIPLOID_TRANSVERSION_CT DIPLOID_SINGLETON_CT"
    ),
    "heterozygous calls of each sample": same_report("scount", "IID HET_CT", omitted="0"),
    "missing calls of each sample": same_report("smiss", "IID MISSING_CT OBS_CT"),
    "kinship": same_kinship,
    "polygenic score": same_report("sscore", "IID SCORE1_SUM"),
    "write PLINK files": same_plink_files,
    "read PLINK files": same_genotypes,
}

DUCKDB = {
    **each(
        same_as_duckdb(),
        "query a CSV file",
        "set the options of a CSV file",
        "query a file without a header",
        "query a Parquet file",
        "create a table from a file",
        "summarise the columns",
        "group by all other columns",
        "exclude or replace columns",
        "convert long to wide",
        "convert wide to long",
        "the top row of each group",
        "collect values into a list",
        "filter and transform a list",
        "expand a list into rows",
        "divide integers",
        "raise to a power",
        "round to an integer",
    ),
    "write a Parquet file": same_file_as_duckdb("parquet"),
    "write a TSV file": same_file_as_duckdb("tsv"),
    # The names of the types differ.
    "list the columns": same_as_duckdb(width=1),
}

COMPARISONS = {
    (tool, name): comparison
    for tool, tasks in {
        "samtools": SAMTOOLS,
        "bcftools": BCFTOOLS,
        "bedtools": BEDTOOLS,
        "plink2": PLINK2,
        "DuckDB": DUCKDB,
    }.items()
    for name, comparison in tasks.items()
}
