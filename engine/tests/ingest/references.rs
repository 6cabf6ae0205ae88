//! Tables that name a reference: their files may call a contig by any of its names.

use std::{fs, sync::Arc};

use genomdb_engine::{CancelToken, LoadRequest, Observer, Principal, Silent};
use genomdb_loader::read::read_source;

use crate::node::TestNode;

const FASTA: &str = ">chr1 AC:NC_1.1\nACGTACGTAC\n>chr2\nGGGG\n";
const ALIASES: &str = "# sequenceName\talias names\n1\tchr1\n2\tchr2\n";

/// Creates the reference `g`, and loads a text into a table; returns the message of what failed.
async fn load(test: &TestNode, table: &str, name: &str, text: &str) -> Result<u64, String> {
    let path = test.folder.path().join(name);
    fs::write(&path, text).unwrap();
    let request = LoadRequest { path: Some(path), table: table.to_owned(), ..LoadRequest::default() };
    let observer: Arc<dyn Observer> = Arc::new(Silent);
    let report = test.node.load(&request, &observer, &CancelToken::new()).await;
    report.map(|report| report.records).map_err(|error| error.to_string())
}

async fn with_reference() -> TestNode {
    let mut test = TestNode::new();
    test.session = test.node.session(Principal::local());
    let (fasta, aliases) = (test.folder.path().join("g.fa"), test.folder.path().join("aliases.txt"));
    fs::write(&fasta, FASTA).unwrap();
    fs::write(&aliases, ALIASES).unwrap();
    let (fasta, aliases) = (fasta.display(), aliases.display());
    test.query(&format!("CREATE REFERENCE g FROM '{fasta}' (aliases '{aliases}')")).await.unwrap();
    test
}

#[tokio::test(flavor = "multi_thread")]
async fn one_contig_has_one_name_whatever_its_files_call_it() {
    let test = with_reference().await;
    test.query("CREATE TABLE f TYPE FEATURES REFERENCE g").await.unwrap();
    assert_eq!(test.rows("SHOW CONTIGS FROM f").await.len(), 2);
    assert_eq!(load(&test, "f", "ucsc.bed", "chr1\t1\t5\tucsc\nchr2\t0\t2\tucsc\n").await, Ok(2));
    assert_eq!(load(&test, "f", "ensembl.bed", "1\t2\t6\tensembl\n").await, Ok(1));
    assert_eq!(load(&test, "f", "ncbi.bed", "NC_1.1\t3\t7\tncbi\n").await, Ok(1));
    let rows = test.rows("SELECT chrom, start, name FROM f WHERE interval INTERSECTS '1:4-5'").await;
    assert_eq!(rows, ["chr1|1|ucsc", "chr1|2|ensembl", "chr1|3|ncbi"]);
    // Without a reference the names are those of the first file, and a second name is refused.
    load(&test, "plain", "ucsc.bed", "chr1\t1\t5\n").await.unwrap();
    let error = load(&test, "plain", "ensembl.bed", "1\t2\t6\n").await.unwrap_err();
    assert!(error.contains("the file calls `1` what the table calls `chr1`"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_must_be_of_the_reference_and_keep_their_names() {
    let test = with_reference().await;
    test.query("CREATE TABLE reads TYPE ALIGNMENTS REFERENCE g").await.unwrap();
    let sam = |length: u32| {
        format!(
            "@HD\tVN:1.6\n@SQ\tSN:1\tLN:{length}\n@SQ\tSN:2\tLN:4\nr\t0\t1\t3\t60\t4M\t2\t1\t0\tGTAC\tIIII\n"
        )
    };
    let error = load(&test, "reads", "other.sam", &sam(11)).await.unwrap_err();
    assert!(error.contains("contig `chr1` has 11 bases in the file and 10 in the table"), "{error}");
    assert_eq!(load(&test, "reads", "r.sam", &sam(10)).await, Ok(1));
    assert_eq!(test.rows("SELECT chrom, pos, mate_chrom FROM reads").await, ["chr1|3|chr2"]);
    let catalog = test.node.catalog().await.unwrap();
    let source = tokio::task::block_in_place(|| {
        read_source(test.node.database(), &catalog, "main", "reads", "r.sam", Default::default()).unwrap()
    });
    let names: Vec<_> = source.contigs().iter().map(|contig| contig.name.to_string()).collect();
    assert_eq!(names, ["1", "2"]);
    // The reads stay when the reference goes.
    test.query("DROP REFERENCE g").await.unwrap();
    assert_eq!(test.rows("SELECT count(*) FROM reads WHERE chrom = 'chr1'").await, ["1"]);
    assert!(test.error("CREATE TABLE t TYPE VARIANTS REFERENCE g").await.contains("unknown table `g`"));
    assert!(test.error("CREATE TABLE t TYPE VARIANTS REFERENCE reads").await.contains("not a reference"));
}
