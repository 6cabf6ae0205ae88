//! Rows of files that cannot be read: an error, or rows of a table of their own that appear with the load.

use std::{fs, sync::Arc};

use genomdb_engine::{CancelToken, LoadReport, LoadRequest, Observer, Silent};
use genomdb_formats::OnBadRecord;

use crate::node::TestNode;

async fn load(test: &TestNode, file: &str, text: &str, skip: bool) -> Result<LoadReport, String> {
    let path = test.folder.path().join(file);
    fs::write(&path, text).unwrap();
    let on_bad_record = if skip { OnBadRecord::Skip } else { OnBadRecord::Fail };
    let request = LoadRequest { path: Some(path), on_bad_record, ..LoadRequest::default() };
    let observer: Arc<dyn Observer> = Arc::new(Silent);
    test.node.load(&request, &observer, &CancelToken::new()).await.map_err(|error| error.to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_with_too_many_cells_or_a_wrong_value() {
    let test = TestNode::new();
    let sheet = "name,age\na,1\nb,2,3\nc,4\n";
    let error = load(&test, "people.csv", sheet, false).await.unwrap_err();
    assert!(error.contains("line 3: there are 2 columns, and `3` follows them"), "{error}");
    assert!(test.error("SELECT 1 FROM people").await.contains("unknown table"));
    let report = load(&test, "people.csv", sheet, true).await.unwrap();
    assert_eq!((report.records, report.warnings().len()), (2, 1));
    // The table keeps its columns, so that a text is no age.
    let error = load(&test, "people.csv", "name,age\nd,old\ne,6\n", false).await.unwrap_err();
    assert!(error.contains("line 2: age: `old` is not a valid Int64"), "{error}");
    load(&test, "people.csv", "name,age\nd,old\ne,6\n", true).await.unwrap();
    assert_eq!(test.rows("SELECT name, age FROM people ORDER BY age").await, ["a|1", "c|4", "e|6"]);
    let aside =
        "SELECT source, record, reason, replace(text, chr(9), ' ') FROM people_set_aside ORDER BY source";
    assert_eq!(
        test.rows(aside).await,
        [
            "people.csv|3|there are 2 columns, and `3` follows them|b 2 3",
            "people.csv#2|2|age: `old` is not a valid Int64|d old"
        ]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_without_all_qualities() {
    let test = TestNode::new();
    let reads = "@a\nACGT\n+\nIIII\n@b\nAC\n+\nI\n@c\nA\n+\nI\n";
    assert!(load(&test, "r.fastq", reads, false).await.unwrap_err().contains("1 for 2 bases"));
    assert_eq!(load(&test, "r.fastq", reads, true).await.unwrap().records, 2);
    assert_eq!(test.rows("SELECT name, qual FROM r").await, ["a|IIII", "c|I"]);
    let aside = test.rows("SELECT record, name, replace(text, chr(10), ' ') FROM r_set_aside").await;
    assert_eq!(aside, ["2|b|@b AC + I"]);
}
