//! Warnings and damage in CRAM, written by samtools where it is installed.

use std::process::Command;

use expect_test::expect;
use genomdb_formats::{OpenOptions, open};
use genomdb_genome::alignment::Records;
use genomdb_test_support::has_program;

use crate::{bytes, read, read_strictly, rejected};

/// Returns a CRAM of 1,001 records, a hundred in a container; the last one breaks two rules.
fn cram() -> Option<Vec<u8>> {
    let line =
        |name: &str, position: u32| format!("{name}\t0\tchr1\t{position}\t60\t4M\t*\t0\t0\tACGT\tIIII\n");
    let records: String = (1..=1000).map(|number| line(&format!("r{number}"), number)).collect();
    let sam = format!("@HD\tVN:3.0.0\n@SQ\tSN:chr1\tLN:1000\n{records}{}", line("r 1", 1500));
    let directory = tempfile::tempdir().unwrap();
    let (from, to) = (directory.path().join("x.sam"), directory.path().join("x.cram"));
    std::fs::write(&from, sam).unwrap();
    if !has_program("samtools") {
        return None;
    }
    let mut command = Command::new("samtools");
    command.args(["view", "--no-PG", "-O", "cram,no_ref,seqs_per_slice=100", "-o"]).arg(&to).arg(&from);
    let output = command.env("REF_PATH", directory.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Some(std::fs::read(to).unwrap())
}

#[test]
fn warnings_in_a_cram_are_counted_by_the_number_of_the_record() {
    let Some(cram) = cram() else { return };
    let mut reader = open(bytes(cram.clone()), &OpenOptions::default()).unwrap();
    let mut records = Records::default();
    while reader.read_batch(&mut records, 1 << 20).unwrap() {}
    assert_eq!(records.len(), 1001);
    let warnings: Vec<_> = reader.warnings().iter().map(|warning| format!("{warning}\n")).collect();
    expect![[r#"
        header line 1: VN: `3.0.0` is not a version
        record 1001: QNAME: `r 1` has characters outside `[!-?A-~]`
        record 1001: POS: 1500 is outside `chr1`, which has 1000 bases
    "#]]
    .assert_eq(&warnings.concat());
    assert!(read_strictly(bytes(cram)).is_err());
}

#[test]
fn what_precedes_a_cut_of_a_cram_is_read() {
    let Some(cram) = cram() else { return };
    // The container that ends a CRAM has 38 bytes.
    for (length, expected) in [(cram.len() - 38, 1001), (cram.len() - 40, 1000)] {
        let cut = || bytes(cram[..length].to_vec());
        assert!(read(cut()).is_err());
        let (count, rows) = rejected::skip(cut()).unwrap();
        assert_eq!((count, rows.len(), rows[0].record), (expected, 1, expected as u64 + 1), "{rows:?}");
        assert!(rows[0].reason.starts_with("truncated"), "{rows:?}");
    }
}
