//! Tests of the encoder of BCF.

use std::io::Cursor;

use super::*;
use crate::{OpenOptions, Source, Tolerance, VariantReader};

#[test]
fn phases_and_missing_strings_are_encoded_as_by_htslib() {
    let header = "##fileformat=VCFv4.4\n##contig=<ID=1>\n##FORMAT=<ID=GT,Number=1,Type=String,Description=\"g\">\n\
            ##FORMAT=<ID=FT,Number=1,Type=String,Description=\"t\">\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\ta\tb\n";
    let mut encoder = BcfEncoder::new(header.as_bytes(), ["1"].into_iter(), &UsedNames::default()).unwrap();
    let mut bytes = encoder.header().unwrap();
    encoder.put(b"1\t5\t.\tA\tC\t.\t.\t.\tGT:FT\t0|1:q\t|0/1", 1, &mut bytes).unwrap();
    assert!(bytes.ends_with(b"\x21\x03\x05\x03\x04\x11\x02\x17q."), "{bytes:x?}");
    let source = Source::Reader { name: "x".into(), reader: Box::new(Cursor::new(bytes)) };
    let mut reader =
        VariantReader::open(source, &OpenOptions::default(), Tolerance::default(), None).unwrap();
    let mut read = genomdb_genome::Lines::default();
    reader.read_batch(&mut read, 1).unwrap();
    assert!(read.get(0).text.ends_with(b"\t0|1:q\t|0/1:."));
}

#[test]
fn lines_come_back_from_a_bcf() {
    let header = "##fileformat=VCFv4.3\n##FILTER=<ID=q10,Description=\"q\">\n##contig=<ID=1>\n\
            ##INFO=<ID=DP,Number=1,Type=Integer,Description=\"d\">\n##INFO=<ID=AF,Number=A,Type=Float,Description=\"f\">\n\
            ##INFO=<ID=DB,Number=0,Type=Flag,Description=\"b\">\n##INFO=<ID=X,Number=.,Type=String,Description=\"x\">\n\
            ##FORMAT=<ID=GT,Number=1,Type=String,Description=\"g\">\n##FORMAT=<ID=AD,Number=R,Type=Integer,Description=\"a\">\n\
            ##FORMAT=<ID=GL,Number=G,Type=Float,Description=\"l\">\n##FORMAT=<ID=FT,Number=1,Type=String,Description=\"t\">\n\
            #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\ta\tb\n";
    let lines = "1\t5\trs1\tA\tC,T\t29.5\tPASS\tDP=300;AF=0.5,.;DB;X=a,b\tGT:AD:GL:FT\t0|1:1,70000,.:-1,-2.5:PASS\t./.:.:.:q\n\
            1\t7\t.\tACGTACGTACGTACGTACGT\t.\t.\tq10\t.\tGT\t1\t0/2\n2\t9\t.\tA\t<DEL>\t0\tq20\tDP=-5;U=1.50\tDP\t.\t07\n\
            <3>\t1\t.\tA\tC\t.\t.\tDB=1\tGT\t0\t1\n";
    let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let used = UsedNames { filters: names(&["q10", "q20"]), info: names(&["U"]), format: names(&["DP"]) };
    let mut encoder = BcfEncoder::new(header.as_bytes(), ["1", "2", "<3>"].into_iter(), &used).unwrap();
    assert_eq!(encoder.contigs(), ["1", "2", "<3>"]);
    let mut bytes = encoder.header().unwrap();
    lines.lines().for_each(|line| encoder.put(line.as_bytes(), 1, &mut bytes).unwrap());
    let source = Source::Reader { name: "x".into(), reader: Box::new(Cursor::new(bytes)) };
    let mut reader =
        VariantReader::open(source, &OpenOptions::default(), Tolerance::default(), None).unwrap();
    let mut read = genomdb_genome::Lines::default();
    while reader.read_batch(&mut read, 1).unwrap() {}
    let read: Vec<_> = read.iter().map(|line| String::from_utf8_lossy(line.text).into_owned()).collect();
    assert_eq!(read.join("\n") + "\n", lines);
    for (line, expected) in [
        ("3\t1\t.\tA\t.\t.\t.\t.", "CHROM: `3` has no line"),
        ("1\t1\t.\tA\t.\t.\tx\t.", "FILTER: `x` has no line"),
        ("1\t1\t.\tA\t.\t.\t.\tDP=1.5", "1:1: INFO/DP: `1.5` is not a 32-bit integer"),
        ("1\t1\t.\tA\t.\tx\t.\t.", "QUAL: `x` is not a valid number"),
    ] {
        let error = encoder.put(line.as_bytes(), 1, &mut Vec::new()).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
