#!/bin/sh
# Creates the content of deletions.tar.zst in the current directory.
set -eu
export GENOMDB_DATA=data
tr ' ' '\t' >short.vcf <<'END'
##fileformat=VCFv4.2
##contig=<ID=chr1,length=1000>
##INFO=<ID=END,Number=1,Type=Integer,Description="End">
##INFO=<ID=SVLEN,Number=.,Type=Integer,Description="Length">
#CHROM POS ID REF ALT QUAL FILTER INFO
chr1 100 . A <DEL> . . SVLEN=-50
END
sed 's/SVLEN=-50/END=150;&/' short.vcf >whole.vcf
genomdb load short.vcf --into short
genomdb load whole.vcf --into whole
