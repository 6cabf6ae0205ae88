//! Records that cannot be read are rejected, and the rest is read.

use expect_test::{Expect, expect};
use genomdb_formats::{
    FormatError, OnBadRecord, OpenOptions, RejectedRecord, Source, Tolerance, open, open_with,
};
use genomdb_genome::alignment::Records;

use crate::{bam, bytes, read};

const HEADER: &str = "@HD\tVN:1.6\n@SQ\tSN:chr1\tLN:1000\n";

pub(crate) fn skip(source: Source) -> Result<(usize, Vec<RejectedRecord>), FormatError> {
    let tolerance = Tolerance { on_bad_record: OnBadRecord::Skip, ..Tolerance::default() };
    let mut reader = open_with(source, &OpenOptions { threads: 2, ..OpenOptions::default() }, tolerance)?;
    let (mut records, mut rejected) = (Records::default(), Vec::new());
    while reader.read_batch(&mut records, 1 << 10)? {
        rejected.extend(reader.take_rejected());
    }
    rejected.extend(reader.take_rejected());
    assert!(!reader.read_batch(&mut records, 1 << 10)?, "the end stays the end");
    Ok((records.len(), rejected))
}

fn check(found: Result<(usize, Vec<RejectedRecord>), FormatError>, expected: Expect) {
    let (count, rejected) = found.unwrap();
    let mut shown = format!("{count} records\n");
    for RejectedRecord { record, name, reason, text } in rejected {
        shown.push_str(&format!("{record} {name:?} {reason} | {text:?}\n"));
    }
    expected.assert_eq(&shown);
}

fn records(count: usize) -> String {
    (1..=count).map(|number| format!("r{number}\t0\tchr1\t{number}\t60\t4M\t*\t0\t0\tACGT\tIIII\n")).collect()
}

/// Returns an inflated BAM of the same records, and where each of them begins.
fn inflated_bam(count: usize) -> (Vec<u8>, Vec<usize>) {
    let sam = format!("{HEADER}{}", records(count));
    let mut reader = open(bytes(sam.into_bytes()), &OpenOptions::default()).unwrap();
    let mut records = Records::default();
    while reader.read_batch(&mut records, 1 << 20).unwrap() {}
    let mut file = bam::header(HEADER, &[("chr1", 1000)]);
    let mut starts = Vec::new();
    for record in records.iter() {
        starts.push(file.len());
        bam::push(&record, &mut file);
    }
    (file, starts)
}

#[test]
fn bad_lines_are_rejected_with_their_text() {
    let sam = format!(
        "{HEADER}{}bad\t0\tchr9\t1\t0\t4M\t*\t0\t0\tACGT\tIIII\nshort\t0\nl\u{e9}ngth\t0\tchr1\t1\t0\t5M\t*\t0\t0\tACGT\tIIII\n{}",
        records(2),
        records(1),
    );
    assert!(read(bytes(sam.clone().into_bytes())).is_err());
    check(
        skip(bytes(sam.into_bytes())),
        expect![[r#"
        3 records
        3 Some("bad") RNAME: the header has no contig `chr9` | Some("bad\t0\tchr9\t1\t0\t4M\t*\t0\t0\tACGT\tIIII")
        4 Some("short") RNAME: the line ends after 2 of 11 fields | Some("short\t0")
        5 Some("léngth") CIGAR: covers 5 bases, SEQ has 4 | Some("léngth\t0\tchr1\t1\t0\t5M\t*\t0\t0\tACGT\tIIII")
    "#]],
    );
}

#[test]
fn bad_records_of_a_bam_are_rejected_as_sam() {
    let (mut file, starts) = inflated_bam(4);
    // A contig that does not exist, and a name that is longer than its record.
    file[starts[1] + 4] = 7;
    file[starts[2] + 4 + 8] = 200;
    assert!(read(bytes(file.clone())).is_err());
    check(
        skip(bytes(file)),
        expect![[r#"
        2 records
        2 Some("r2") RNAME: contig number 7 does not exist, the header lists 1 | Some("r2\t0\t#7\t2\t60\t4M\t*\t0\t0\tACGT\tIIII")
        3 None QNAME: the record ends within it | Some("\\x00\\x00\\x00\\x00\\x02\\x00\\x00\\x00\\xc8<\\x00\\x00\\x01\\x00\\x00\\x00\\x04\\x00\\x00\\x00\\xff\\xff\\xff\\xff\\xff\\xff\\xff\\xff\\x00\\x00\\x00\\x00r3\\x00@\\x00\\x00\\x00\\x12H((((")
    "#]],
    );
}

#[test]
fn what_precedes_a_cut_is_read() {
    let (inflated, _) = inflated_bam(5_000);
    let whole = bam::bgzf(&inflated, 5_000);
    for (cut, expected) in [
        (
            whole.len(),
            expect![[r#"
                5000 records
                5001 None truncated: the empty BGZF block that ends a file is absent at byte 34651 | None
            "#]],
        ),
        (
            whole.len() - 10,
            expect![[r#"
                4924 records
                4925 None truncated: the BGZF block at byte 34113 is truncated | None
            "#]],
        ),
        (
            whole.len() / 2,
            expect![[r#"
                2424 records
                2425 None truncated: the BGZF block at byte 16780 is truncated | None
            "#]],
        ),
    ] {
        assert!(read(bytes(whole[..cut].to_vec())).is_err());
        check(skip(bytes(whole[..cut].to_vec())), expected);
    }
}

#[test]
fn what_precedes_a_damaged_block_is_read() {
    let (inflated, _) = inflated_bam(5_000);
    let mut file = bam::bgzf(&inflated, 5_000);
    file.extend_from_slice(&bam::END);
    let middle = file.len() / 2;
    file[middle] ^= 0x10;
    assert!(read(bytes(file.clone())).is_err());
    check(
        skip(bytes(file)),
        expect![[r#"
            2424 records
            2425 None BGZF block at byte 16780: its compressed data are damaged | None
        "#]],
    );
}

#[test]
fn without_a_header_nothing_is_rejected() {
    assert!(matches!(skip(bytes(records(3).into_bytes())), Err(FormatError::Header { .. })));
}
