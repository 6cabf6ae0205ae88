//! Records that cannot be read: rows beside the load, visible with it, or an error that leaves nothing.

use genomdb_formats::{OnBadRecord, Tolerance};
use genomdb_layout::catalog::TableKind;
use genomdb_loader::{
    CancelToken, Database, LoadError, LoadReport, LoadRequest, RejectedRecords, catalog::read_catalog, load,
};
use genomdb_storage::testing::SimulatedDisk;

use crate::fixture::{HEADER, Order, check_dump, keys, load_text, open, request, sam, shown};

const BAD: &str = "bad\t0\tchr9\t1\t0\t4M\t*\t0\t0\tACGT\t!!!!\n";

fn skipping(text: &str, name: &str) -> LoadRequest {
    let tolerance = Tolerance { on_bad_record: OnBadRecord::Skip, ..Tolerance::default() };
    LoadRequest { tolerance, ..request(text, name) }
}

fn skip(database: &Database, text: &str, name: &str) -> Result<LoadReport, LoadError> {
    load(database, skipping(text, name), &|_| {}, &CancelToken::new())
}

/// Puts a bad record after each `every`th good one.
fn with_bad_records(good: &str, every: usize) -> (String, u64) {
    let (mut text, mut bad) = (HEADER.to_owned(), 0);
    for (number, line) in good.lines().skip(HEADER.lines().count()).enumerate() {
        text.push_str(&format!("{line}\n"));
        if number % every == 0 {
            text.push_str(BAD);
            bad += 1;
        }
    }
    (text, bad)
}

#[test]
fn bad_records_become_rows_and_the_others_are_loaded() {
    for order in [Order::Sorted, Order::Shuffled] {
        let database = open(&SimulatedDisk::new());
        let good = sam(500, order, 3);
        let (text, bad) = with_bad_records(&good, 7);
        assert!(matches!(load_text(&database, &text, "a.sam"), Err(LoadError::Format(_))));
        assert_eq!((shown(&database).as_str(), keys(&database).len()), ("", 0), "it left something");

        let report = skip(&database, &text, "a.sam").unwrap();
        let rows = RejectedRecords { records: bad, table: "reads_set_aside".to_owned() };
        assert_eq!((report.records, report.set_aside), (500, Some(rows)));
        check_dump(&database, "a.sam", &good);
        let catalog = read_catalog(&database).unwrap();
        let table = catalog.table("main", "reads_set_aside").unwrap();
        assert_eq!((table.kind, table.records()), (TableKind::Rows, bad));
        let columns: Vec<_> = table.schema.fields().iter().map(|field| field.name().as_str()).collect();
        assert_eq!(columns, ["table_name", "source", "file", "record", "name", "reason", "text"]);
        assert!(keys(&database).iter().all(|key| key[0] != 3), "a journal is left");
    }
}

#[test]
fn a_load_that_fails_stores_no_rejected_records() {
    let database = open(&SimulatedDisk::new());
    let (text, _) = with_bad_records(&sam(50, Order::Sorted, 3), 7);
    skip(&database, &text, "a.sam").unwrap();
    let before = (shown(&database), keys(&database));
    assert!(matches!(skip(&database, &text, "b.sam"), Err(LoadError::Duplicate { .. })));
    let mut named = skipping(&text.replace("r1\t", "x1\t"), "b.sam");
    named.name = Some("a.sam".to_owned());
    let error = load(&database, named, &|_| {}, &CancelToken::new());
    assert!(matches!(error, Err(LoadError::NameTaken { .. })), "{error:?}");
    assert_eq!((shown(&database), keys(&database)), before);
}

#[test]
fn a_table_of_that_name_with_other_columns_is_reported_at_once() {
    let database = open(&SimulatedDisk::new());
    load_text(&database, &sam(5, Order::Sorted, 3), "a.sam").unwrap();
    let mut request = skipping(&sam(9, Order::Sorted, 4), "b.sam");
    request.table = "more".to_owned();
    let mut other = crate::fixture::request(&sam(9, Order::Sorted, 5), "c.sam");
    other.table = "more_set_aside".to_owned();
    load(&database, other, &|_| {}, &CancelToken::new()).unwrap();
    let error = load(&database, request, &|_| {}, &CancelToken::new());
    assert!(matches!(error, Err(LoadError::NotRows { .. })), "{error:?}");
}

#[test]
fn warnings_are_in_the_report() {
    let database = open(&SimulatedDisk::new());
    let text = sam(5, Order::Sorted, 3).replace("VN:1.6", "VN:3.0.0").replace("\nr1\t", "\nr 1\t");
    let report = load_text(&database, &text, "a.sam").unwrap();
    let expected = [
        "a.sam: header line 1: VN: `3.0.0` is not a version",
        "a.sam: record 2: QNAME: `r 1` has characters outside `[!-?A-~]`",
    ];
    assert_eq!(report.warnings(), expected);
    check_dump(&database, "a.sam", &text);
    let tolerance = Tolerance { strict: true, ..Tolerance::default() };
    let strict = LoadRequest { tolerance, force: true, ..request(&text, "a.sam") };
    let error = load(&database, strict, &|_| {}, &CancelToken::new()).unwrap_err();
    assert!(error.may_be_warning(), "{error}");
}
