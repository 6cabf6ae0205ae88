#!/bin/bash
# Times a load and two scans of a BAM with and without encryption, in turns, and prints the medians.
# Usage: encryption/bench.sh GENOMDB FILE.bam [ROUNDS]
set -euo pipefail
export LC_ALL=C
genomdb=${1:?the path of genomdb} bam=${2:?a BAM file} rounds=${3:-7}
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
openssl rand -hex 32 >"$work/key"

# Runs genomdb in both modes, and records the microseconds under a name. The order changes with each round.
measure() {
    local name=$1 modes=(plain encrypted) keys=("" "$work/key") mode start
    shift
    for mode in $((round % 2)) $((1 - round % 2)); do
        start=${EPOCHREALTIME/./}
        GENOMDB_ENCRYPTION_KEY_FILE=${keys[mode]} "$genomdb" "$@" --data "$work/${modes[mode]}" >/dev/null
        echo $((${EPOCHREALTIME/./} - start)) >>"$work/$name.${modes[mode]}"
    done
}

median() {
    sort -n "$work/$1" | awk '{ times[NR] = $1 } END { print times[int((NR + 1) / 2)] / 1000 }'
}

for ((round = 0; round < rounds; round++)); do
    measure load load --quiet "$bam"
    for _ in 1 2 3; do
        measure narrow-scan query 'SELECT count(*) FROM reads WHERE mapq >= 30 AND flag & 1024 = 0'
        measure wide-scan query 'SELECT max(qname), max(seq), max(qual) FROM reads'
    done
    rm -r "$work/plain" "$work/encrypted"
done
for name in load narrow-scan wide-scan; do
    echo "$name $(median "$name.plain") $(median "$name.encrypted")" |
        awk '{ printf "%-12s plain %8.1f ms   encrypted %8.1f ms   %+.1f %%\n", $1, $2, $3, 100 * ($3 / $2 - 1) }'
done
