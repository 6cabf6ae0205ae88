#!/bin/sh
# Creates the content of erasures.tar.zst in the current directory. DP tells the person, whatever the name.
set -eu
export GENOMDB_DATA=data
tr ' ' '\t' >joint.vcf <<'END'
##fileformat=VCFv4.2
##contig=<ID=chr1,length=1000>
##FORMAT=<ID=GT,Number=1,Type=String,Description="Genotype">
##FORMAT=<ID=DP,Number=1,Type=Integer,Description="Depth">
#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT first1 second2 third3 fourth4 fifth5
chr1 100 . A C . . . GT:DP 0/1:100 0/1:200 0/1:300 0/1:400 0/1:500
END
genomdb load joint.vcf --into calls
genomdb backup backups
genomdb restore backups --data standby
genomdb query "ALTER TABLE calls RENAME SAMPLE 'first1' TO 'second2', 'second2' TO 'first1', 'fourth4' TO 'P4'"
genomdb query "ERASE SAMPLE 'second2'; ERASE SAMPLE 'third3'"
genomdb backup backups
