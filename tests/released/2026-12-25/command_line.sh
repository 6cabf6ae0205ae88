#!/bin/sh
# A pipeline written for this release: command_line.sh DIRECTORY, with genomdb on the PATH.
# The expected output is in command_line.out.
set -eu
cd "$(dirname "$0")"
cp input.vcf input.gff3 "$1"
cp ../../../examples/data/NA12878.chr11_chr20.bam "$1/input.bam"
cd "$1"
export GENOMDB_DATA="$PWD/data"
export GQL_CONFIG=none

query() { genomdb query --format csv "$1"; }
silently() { genomdb "$@" >/dev/null; }

echo '-- loads'
printf 'sample,age\nNA12878,41\nNA12891,\n' >people.csv
printf '>one\nACGTacgt\nGGCC\n' >tiny.fa
for file in input.bam input.vcf input.gff3 people.csv; do
    genomdb load --quiet "$file"
done
silently query "CREATE REFERENCE tiny FROM 'tiny.fa'"
query "SELECT sequence('tiny', 'one:3-10') AS bases"

echo '-- variants'
query "SELECT pos, alt[1] AS allele, info.AF[1] AS af, genotypes['NA12878'].GT AS gt FROM variants ORDER BY pos"
query 'SELECT pos, allele_count(genotypes) AS ac, allele_number(genotypes) AS an FROM variants ORDER BY pos'
query 'SELECT pos FROM variants WHERE ANY SAMPLE (is_het(GT) AND DP >= 10) ORDER BY pos'
query 'SELECT sample, age, sum(format.DP) AS dp FROM variants_calls JOIN people USING (sample) GROUP BY 1, 2 ORDER BY 1'
query 'SELECT alt[1] AS allele, info.AF[1] AS af FROM split_multiallelic(variants) WHERE pos = 6029000 ORDER BY 1'

echo '-- intervals'
query "SELECT g.attributes['ID'] AS gene, (SELECT count(*) FROM reads r WHERE r.interval INTERSECTS g.interval) AS n
       FROM features g WHERE g.type = 'gene' ORDER BY gene"
query 'SELECT chrom, start, end FROM merge(features) ORDER BY start'
query "SELECT * FROM depth(reads, region => '20:6,028,000-6,028,005')"

echo '-- direct file queries'
query "SELECT count(*) AS n FROM 'input.bam' WHERE mapq >= 30"
query "SELECT count(*) AS n FROM 'input.vcf_calls'"
silently query "CREATE EXTERNAL TABLE on_disk LOCATION 'input.gff3'"
query 'SELECT type, count(*) AS n FROM on_disk GROUP BY type ORDER BY type'
query "SELECT * FROM 'missing.bam'" 2>/dev/null || echo "a missing file: code $?"

echo '-- exports of tables'
silently export variants again.vcf.gz
gzip -dc again.vcf.gz | cmp - input.vcf
silently query "COPY features TO 'again.gff3'"
cmp again.gff3 input.gff3
silently export reads again.sam --source input.bam
md5sum again.sam
for file in again.bam again.cram; do
    silently export reads "$file"
    query "SELECT count(*) AS n, sum(pos) AS total FROM '$file' WHERE interval INTERSECTS '20'"
done
ls again.bam.bai again.cram.crai again.vcf.gz.tbi
silently export variants again.bcf
query "SELECT pos, ref FROM 'again.bcf' ORDER BY pos"
silently export variants one.vcf --samples NA12878
grep -v '^##' one.vcf
silently export reads part.bam --partition-by sample
ls part.*.bam

echo '-- exports of queries'
silently query --output small.bam "SELECT * FROM reads WHERE interval INTERSECTS '20:6,028,000-6,028,040'"
query "SELECT count(*) AS n FROM 'small*.bam'"
silently query "COPY (SELECT * FROM variants WHERE chrom = 'chr20') TO 'small.vcf'"
grep -v '^##' small.vcf
silently query --output genes.bed "SELECT chrom, start, end FROM features WHERE type = 'gene' ORDER BY start"
cat genes.bed
silently export people people.parquet
query "SELECT sample, age FROM 'people.parquet' ORDER BY sample"
