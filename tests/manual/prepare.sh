# Puts the files that commands of the manual name into the present folder:
#
#   NA12878.bam   the example of the repository, with the names chr1, …, chrX, chrM for its contigs
#   other.bam     half of its reads
#   genes.gtf     a gene over each of its regions
#   calls.vcf.gz  three variants in its regions, called in its sample
#   samples.csv   its sample, and another one
#   tumour.cram   a quarter of them, and GRCh38.fa, which it does not need
#   targets.bed, run1_R1.fastq.gz, damaged.sam.gz; ensembl.gtf and ucsc.bed, on GRCh38.fa
#   old.sam       a read and a header that violate the specification
#   vcf/          chr11.vcf and chr20.vcf of one sample; patient1.vcf and patient2.vcf, whose samples have one name;
#                 ensembl.vcf and ucsc.vcf, on GRCh38.fa; deletion.vcf, with SVLEN but no END
set -eu -o pipefail

command -v samtools >/dev/null || { echo 'samtools is not installed' >&2; exit 1; }

samtools view -h NA12878.bam | awk -F '\t' -v OFS='\t' '
    function named(contig) { return contig == "MT" ? "chrM" : contig ~ /^([0-9]+|X|Y)$/ ? "chr" contig : contig }
    /^@SQ/ { sub(/^SN:/, "", $2); $2 = "SN:" named($2) }
    !/^@/ { $3 = named($3); $7 = named($7) }
    { print }' >named.sam
samtools view -b -o NA12878.bam named.sam
samtools view -b -s 1.5 -o other.bam named.sam
samtools view -C --output-fmt-option no_ref=1 -s 2.25 -o tumour.cram named.sam
printf '>chr1\nACGT\n' >GRCh38.fa
printf '%s\tx\tgene\t%s\t%s\t.\t+\t.\tgene_id "%s"; gene_name "%s";\n' \
    chr11 5012001 5016000 g1 one chr20 6028001 6032000 g2 two >genes.gtf
{
    printf '##fileformat=VCFv4.2\n##contig=<ID=chr11>\n##contig=<ID=chr20>\n'
    printf '##INFO=<ID=AF,Number=A,Type=Float,Description="frequency">\n'
    printf '##FORMAT=<ID=GT,Number=1,Type=String,Description="genotype">\n'
    printf '#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tNA12878\n'
    printf 'chr%s\t%s\t.\t%s\t%s\t50\tPASS\tAF=%s\tGT\t%s\n' \
        11 5013000 A G 0.25 '0|1' 11 5014500 CT C 0.5 '1|1' 20 6029000 G A,T 0.1,0.2 '1|2'
} | gzip >calls.vcf.gz
printf 'sample,sex,age\nNA12878,female,41\nNA12891,male,\n' >samples.csv
printf 'chr11\t5012000\t5013000\n' >targets.bed
printf '@r1\nACGT\n+\nIIII\n' | gzip >run1_R1.fastq.gz
gzip <named.sam >damaged.sam.gz
truncate --size 100000 damaged.sam.gz
printf '1\tx\tgene\t2\t3\t.\t+\t.\tgene_id "g1";\n' >ensembl.gtf
printf 'chr1\t0\t2\tfirst\n' >ucsc.bed
printf '@HD\tVN:3.0.0\n@SQ\tSN:plasmid\tLN:5000\nread 17\t0\tplasmid\t1\t60\t4M\t*\t0\t0\tACGT\t*\n' >old.sam
# Writes vcf/NAME.vcf with one record: NAME SAMPLE CHROM POS REF ALT INFO GT
one_variant() {
    {
        printf '##fileformat=VCFv4.2\n##contig=<ID=%s>\n' "$3"
        printf '##INFO=<ID=SVLEN,Number=.,Type=Integer,Description="length">\n'
        printf '##FORMAT=<ID=GT,Number=1,Type=String,Description="genotype">\n'
        printf '#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\t%s\n' "$2"
        printf '%s\t%s\t.\t%s\t%s\t50\tPASS\t%s\tGT\t%s\n' "${@:3}"
    } >"vcf/$1.vcf"
}
mkdir vcf
one_variant chr11 NA12878 chr11 5013000 A G . 0/1
one_variant chr20 NA12878 chr20 6029000 G A . 1/1
one_variant patient1 SAMPLE chr20 6029000 G A . 0/1
one_variant patient2 SAMPLE chr20 6029000 G A . 1/1
one_variant ensembl NA12878 1 2 C T . 0/1
one_variant ucsc NA12891 chr1 3 G A . 0/1
one_variant deletion NA12878 chr20 100 N '<DEL>' SVLEN=-500 0/1
rm named.sam
