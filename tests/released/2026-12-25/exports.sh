#!/bin/sh
# Exports tables of the stored data directory: exports.sh DIRECTORY, where folder.tar.zst was unpacked.
# The expected output is in exports.out.
set -eu
cd "$1"
genomdb export --data data cohort cohort.vcf >/dev/null
genomdb export --data data genes genes.gtf >/dev/null
genomdb export --data data run run.fastq >/dev/null
md5sum cohort.vcf genes.gtf run.fastq
