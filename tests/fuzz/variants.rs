//! Fuzzes VCF and BCF: whatever is read comes back as it was.

use crate::{check, mutation::mutated, targets};

const VCF: &[u8] = b"\
##fileformat=VCFv4.5
##contig=<ID=c,length=99>
##INFO=<ID=N,Number=.,Type=Integer,Description=\"a, \\\"b\\\"\">
#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\ta\tb
c\t5\tr\tA\tG,<DEL>\t2.5\tq\tN=1,.,300;F=0.1;D;SVLEN=.,-7\tGT:X:LEN\t0|1:ab\t./.:.:9
c\t9\t.\tAC\t.\t.\tPASS\t.\tGT\t1\t0/2
c\t9\t.\tAC\t.\t1e-05\tPASS\tEND=20\tGT\t1\t0/2
c\t9\t.\tA\tC\t.\t.\t.\tGT::LEN\t0|1:ab\t./.:.:9
";

#[test]
fn changed_variants() {
    let files = [VCF.to_vec(), bcf()];
    files.iter().for_each(|file| targets::read_variants(file));
    check(1_000, targets::read_variants, |random| mutated(&files, random));
}

/// Returns a BCF of two variants in two samples.
fn bcf() -> Vec<u8> {
    [
        b"BCF\x02\x02\xe2\x01\x00\x00##fileformat=VCFv4.2\n##FILTER=<ID=PASS,Description=\"All filters pas"
            .as_slice(),
        b"sed\",IDX=0>\n##contig=<ID=c,length=99,IDX=0>\n##FILTER=<ID=q,Description=\"\",IDX=1>\n##INFO=<I"
            .as_slice(),
        b"D=N,Number=.,Type=Integer,Description=\"\",IDX=2>\n##INFO=<ID=F,Number=1,Type=Float,Description="
            .as_slice(),
        b"\"\",IDX=3>\n##INFO=<ID=D,Number=0,Type=Flag,Description=\"\",IDX=4>\n##FORMAT=<ID=GT,Number=1,T"
            .as_slice(),
        b"ype=String,Description=\"\",IDX=5>\n##FORMAT=<ID=X,Number=1,Type=String,Description=\"\",IDX=6>"
            .as_slice(),
        b"\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\ta\tb\n\x005\x00\x00\x00\x10\x00\x00\x00"
            .as_slice(),
        b"\x00\x00\x00\x00\x04\x00\x00\x00\x01\x00\x00\x00\x00\x00 @\x03\x00\x03\x00\x02\x00\x00\x02\x17r"
            .as_slice(),
        b"\x17A\x17G\x17T\x11\x01\x11\x022\x01\x00\x00\x80,\x01\x11\x03\x15\xcd\xcc\xcc=\x11\x04\x00\x11"
            .as_slice(),
        b"\x05!\x02\x05\x00\x00\x11\x067ab\x00.\x00\x00\x1e\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00"
            .as_slice(),
        b"\x08\x00\x00\x00\x02\x00\x00\x00\x01\x00\x80\x7f\x00\x00\x01\x00\x02\x00\x00\x01\x07'AC\x11\x00"
            .as_slice(),
        b"\x11\x05!\x04\x81\x02\x06".as_slice(),
    ]
    .concat()
}
