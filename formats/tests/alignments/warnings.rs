//! Warnings: files that break the specification as tools do, read as samtools reads them, and said once a kind.

use expect_test::{Expect, expect};
use genomdb_formats::{OpenOptions, open};
use genomdb_genome::alignment::Records;
use genomdb_test_support::has_program;

use crate::{bam, bytes, corpus::first_difference, read, read_strictly, samtools_view};

const HEADER: &str = "@HD\tVN:1.6\n@SQ\tSN:chr1\tLN:1000\tAN:1\n";

/// Shows the warnings of a file, which a strict reader must refuse and samtools print as we do.
fn check(sam: &str, expected: Expect) {
    let sam = sam.as_bytes().to_vec();
    let mut reader = open(bytes(sam.clone()), &OpenOptions::default()).unwrap();
    while reader.read_batch(&mut Records::default(), 1 << 20).unwrap() {}
    let warnings: Vec<_> = reader.warnings().iter().map(|warning| format!("{warning}\n")).collect();
    expected.assert_eq(&warnings.concat());
    let refused = read_strictly(bytes(sam.clone())).map(|(count, _)| count);
    assert!(refused.is_err(), "a strict reader read {refused:?} records with {warnings:?}");

    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.sam");
    std::fs::write(&path, &sam).unwrap();
    if has_program("samtools") {
        let theirs = samtools_view(&path);
        let (_, ours) = read(bytes(sam)).unwrap();
        assert_eq!(first_difference(&ours, &theirs), None, "{warnings:?}");
    }
}

fn check_record(fields: &str, expected: Expect) {
    check(&format!("{HEADER}{}\n", fields.replace(' ', "\t").replace('_', " ")), expected);
}

#[test]
fn a_header_with_warnings_is_read() {
    check(
        "@CO\thello\n@HD\tVN:3.0.0\tSO:UNKNOWN\n",
        expect![[r#"
        header line 2: @HD is not the first line
        header line 2: VN: `3.0.0` is not a version
        header line 2: SO: `UNKNOWN` is not a sort order
    "#]],
    );
    check(
        "@HD\tVN:1.6\n@RG\tID:a\tSM:s\tDS:\n@RG\tID:a\tSM:s\tPI:350.5\n",
        expect![[r#"
        header line 2: `DS:` is not of the form TAG:VALUE
        header line 3: ID `a` of @RG appears on line 2 too
        header line 3: PI: `350.5` is not an insert size
    "#]],
    );
}

#[test]
fn a_record_with_warnings_is_read() {
    check_record(
        "r_x 0 chr1 10 60 4M * 0 0 ACGT IIII",
        expect![[r#"
        record 1: QNAME: `r x` has characters outside `[!-?A-~]`
    "#]],
    );
    check_record(
        "r 0 1 10 60 4M = 20 0 ACGT IIII",
        expect![[r#"
        record 1: RNAME: `1` is an alias (AN) of `chr1`
    "#]],
    );
    check_record(
        "r 0 chr1 1500 60 4M * 0 0 ACGT IIII",
        expect![[r#"
        record 1: POS: 1500 is outside `chr1`, which has 1000 bases
    "#]],
    );
    check_record(
        "r 65536 chr1 10 256 4M * 0 0 ACGT IIII",
        expect![[r#"
        record 1: FLAG: `65536` is not a number from 0 to 65535; read as 65535
        record 1: MAPQ: `256` is not a number from 0 to 255; read as 255
    "#]],
    );
    check_record(
        "r 0147 chr1 10 60 4M * 0 0 ACGT IIII",
        expect![[r#"
        record 1: FLAG: `0147` is not a decimal number without leading zeros; read as 103
    "#]],
    );
    check_record(
        "r 0 chr1 10 60 1M1S2M * 0 0 ACGT IIII",
        expect![[r#"
        record 1: CIGAR: a clip is inside `1M1S2M`
    "#]],
    );
    check_record(
        "r 0 chr1 10 60 4M * 0 0 A~2T IIII",
        expect![[r#"
        record 1: SEQ: `~` is not a base; read as N
    "#]],
    );
    check_record(
        "r 0 chr1 10 60 4M * 0 0 ACGT II\u{7f}I",
        expect![[r#"
        record 1: QUAL: score 94 is above 93
    "#]],
    );
    check_record(
        "r 0 chr1 10 60 4M * 0 0 ACGT IIII ",
        expect![[r#"
        record 1: optional fields: the line ends in a tab
    "#]],
    );
}

#[test]
fn optional_fields_with_warnings_are_read() {
    check_record(
        "r 0 chr1 10 60 4M * 0 0 ACGT IIII XX:f:nan XY:f:inf XZ:f:1.",
        expect![[r#"
        record 1: XX: `nan` is not a number (and 2 times more)
    "#]],
    );
    check_record(
        "r 0 chr1 10 60 4M * 0 0 ACGT IIII XX:c:1 XB:B:C,300,1 XI:i:1.5",
        expect![[r#"
        record 1: XX: type `c` is unknown; read as `XX:A:1` (and 2 times more)
    "#]],
    );
    check_record(
        "r 0 chr1 10 60 4M * 0 0 ACGT IIII XX:Z:\u{e9} XA:A:_ 0A:i:1 XH:H:zz",
        expect![[r#"
        record 1: XX: byte 1 of `\xc3` is not printable (and once more)
        record 1: optional fields: `0A` is not a key
        record 1: XH: `zz` is not pairs of hexadecimal digits
    "#]],
    );
}

#[test]
fn a_kind_is_reported_once_with_its_first_location() {
    let line = |name: &str| format!("{name}\t0\tchr1\t10\t60\t4M\t*\t0\t0\tACGT\tIIII\n");
    let sam = [HEADER, &line("a"), &line("b c"), &line("d e"), &line("f"), &line("g h")].concat();
    check(
        &sam,
        expect![[r#"
        record 2: QNAME: `b c` has characters outside `[!-?A-~]` (and 2 times more)
    "#]],
    );
}

/// samtools warns of each such record; the specification does not forbid it.
#[test]
fn a_mapped_read_without_a_position_is_reported_as_unmapped() {
    let sam = format!("{HEADER}r\t0\tchr1\t0\t60\t4M\tchr1\t0\t0\tACGT\tIIII\n");
    let mut reader = open(bytes(sam.into_bytes()), &OpenOptions::default()).unwrap();
    while reader.read_batch(&mut Records::default(), 1 << 20).unwrap() {}
    let warnings: Vec<_> = reader.warnings().iter().map(|warning| format!("{warning}\n")).collect();
    expect![[r#"
        record 1: POS: it is 0 for a read on a contig, which counts as unmapped and on none
        record 1: PNEXT: it is 0 for a mate on a contig, which counts as none
    "#]]
    .assert_eq(&warnings.concat());
}

#[test]
fn the_binary_part_of_a_bam_names_the_contigs() {
    let text = "@SQ\tSN:one\tLN:10\n@SQ\tSN:two\tLN:20\n";
    let mut file = bam::header(text, &[("two", 20), ("one", 10), ("three", 30)]);
    let sam = "@SQ\tSN:x\tLN:9\nr\t0\tx\t1\t0\t*\t*\t0\t0\t*\t*\n";
    let mut reader = open(bytes(sam.as_bytes().to_vec()), &OpenOptions::default()).unwrap();
    let mut records = Records::default();
    assert!(reader.read_batch(&mut records, 1).unwrap());
    bam::push(&records.get(0), &mut file);
    let (_, found) = read(bytes(file.clone())).unwrap();
    let expected = format!("{text}r\t4\ttwo\t1\t0\t*\t*\t0\t0\t*\t*\n");
    assert_eq!(String::from_utf8(found).unwrap(), expected);
    let error = read_strictly(bytes(file)).unwrap_err().to_string();
    expect!["bytes: header: its text lists 2 reference sequences, its binary part 3"].assert_eq(&error);
}

#[test]
fn a_missing_header_is_named_and_how_to_get_it() {
    let error = read(bytes(b"r\t0\tchr1\t1\t0\t*\t*\t0\t0\t*\t*\n".to_vec())).unwrap_err().to_string();
    expect!["bytes: header: it is missing, and with it the contigs; `samtools view -h` writes it"]
        .assert_eq(&error);
}
