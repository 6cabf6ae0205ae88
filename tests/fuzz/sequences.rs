//! Fuzzes FASTA and FASTQ: what was read is written as a text that reads the same.

use crate::{check, mutation::mutated, targets};

#[test]
fn changed_sequences() {
    let files: [&[u8]; 4] = [
        b">chr1 first\nACGTN\nacgtn\nAC\n>2\tx\nAC-*\n\n>3\n>4\r\nAC\r\nG\r\n",
        b"@r1 1:N:0\nACGT\n+\nIIII\n@r2\nAC\n+r2\n@+\n@r3\n\n+\n\n@r4\nACG\nAC\n+\nIII\nII\n",
        b"> M\xfcller  x\nA C\n \n\n\nG\n",
        b"\xef\xbb\xbf@a\rAC\r+\rII\r",
    ];
    let files = files.map(<[u8]>::to_vec);
    files.iter().for_each(|file| targets::read_sequences(file));
    check(600, targets::read_sequences, |random| mutated(&files, random));
}

#[test]
fn changed_references() {
    let files: [&[u8]; 2] = [
        b">a x\r\nACGT\r\nacn\r\n>b\r\nGGGGGTT\r\n",
        b">a\nACGT\nAC\n>b\nGGGGG\n\0a\t6\t3\t4\t5\nb\t5\t14\t5\t6\n",
    ];
    let files = files.map(<[u8]>::to_vec);
    check(300, targets::read_reference, |random| mutated(&files, random));
}
