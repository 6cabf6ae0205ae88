//! Headers as tables.

use crate::store::{CONTIGS, Store};

#[tokio::test]
async fn contigs_of_a_table() {
    let store = Store::random(5, 2, 20, 10);
    let rows = store.rows("SELECT chrom, length FROM contigs(main.reads)", true).await.unwrap();
    assert_eq!(rows, CONTIGS.map(|(name, length)| format!("{name} {length}")));
    let joined = "SELECT count(*), max(length) FROM reads JOIN contigs(reads) USING (chrom)";
    let mapped =
        "SELECT count(*), (SELECT max(length) FROM contigs(reads)) FROM reads WHERE chrom IS NOT NULL";
    assert_eq!(store.same(joined, true).await, store.same(mapped, true).await);
    for (text, said) in [
        ("SELECT * FROM contigs(nothing)", "unknown table `nothing`"),
        ("SELECT * FROM contigs(a.nothing)", "unknown table `a.nothing`"),
        ("SELECT * FROM samples(5)", "`samples` of anything but a table"),
        ("SELECT * FROM programs(reads, 5)", "`programs` of anything but a table"),
        ("SELECT * FROM read_groups('x.bam')", "files cannot be queried here"),
    ] {
        let error = store.rows(text, true).await.unwrap_err().to_string();
        assert!(error.contains(said), "{text}: {error}");
    }
}
