//! The reference and the index of a CRAM are found.

use std::fs;

use md5::{Digest as _, Md5};

use super::Lab;

#[tokio::test(flavor = "multi_thread")]
async fn an_exported_cram_names_its_reference() {
    const BASES: &str = "ACGTTGCAAGGCTTAACCGG";
    let lab = Lab::new();
    let write = |name: &str, text: &str| {
        fs::write(lab.path(name), text).unwrap();
        lab.path(name).display().to_string()
    };
    let (fasta, other) = (write("g.fa", &format!(">c\n{BASES}\n")), write("other.fa", ">d\nACGT\n"));
    let sam = write("x.sam", "@SQ\tSN:c\tLN:20\nr\t0\tc\t1\t9\t4M\t*\t0\t0\tACGT\t*\n");
    let cram = lab.path("x.cram").display().to_string();
    let export = |fasta: &str| format!("COPY (FROM '{sam}') TO '{cram}' (REFERENCE '{fasta}')");
    let error = lab.try_ask(&export(&other)).await.unwrap_err().to_string();
    assert!(error.ends_with("other.fa has none of the contigs of the header"), "{error}");
    lab.ask(&export(&fasta)).await;
    lab.ask(&format!("CREATE REFERENCE g FROM '{fasta}'")).await;
    // The index of a BAM of the same name is not that of the CRAM.
    fs::remove_file(lab.path("x.cram.crai")).unwrap();
    write("x.bai", "BAI\u{1}");
    assert_eq!(
        lab.ask(&format!("SELECT seq FROM '{cram}' WHERE interval INTERSECTS 'c:1-2'")).await,
        ["ACGT"]
    );
    let md5 = u128::from_be_bytes(Md5::digest(BASES).into());
    assert_eq!(lab.ask(&format!("SELECT md5 FROM contigs('{cram}')")).await, [format!("{md5:032x}")]);
}
