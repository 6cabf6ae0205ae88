//! Ingests of rows: the rows come back in their order, and an ingest that fails, is stopped or dies leaves
//! nothing.

#![expect(clippy::single_range_in_vec_init, reason = "a list of one range of rows is meant")]

use std::{cell::Cell, sync::Arc};

use arrow_array::{
    ArrayRef, DictionaryArray, Int64Array, RecordBatch, StringArray, cast::AsArray, types::Int8Type,
};
use arrow_schema::SchemaRef;
use bytes::Bytes;
use genomdb_layout::{
    block::{BlockReader, RowRanges},
    catalog::TableKind,
    key::Key,
    rows::{CHUNK_ROWS_MAX, encode_rows, index_from_bytes},
};
use genomdb_loader::{
    CancelToken, Database, IngestMode, IngestReport, IngestRequest, LoadError, Rewrite, Rewritten,
    catalog::read_catalog,
    drop::{drop_source, drop_table},
    ingest::ingest,
    leftovers::collect_leftovers,
    load,
    read::read_source,
};
use genomdb_storage::{
    Transaction, WriteBatch,
    testing::{Fault, SimulatedDisk},
};
use xxhash_rust::xxh3::xxh3_128;

use crate::fixture::{Order, keys, load_text, open, request as load_request, sam, shown, tiny};

/// Rows of a number and a text that compresses badly.
fn rows(numbers: std::ops::Range<i64>) -> RecordBatch {
    let text = |n: i64| {
        (n % 9 != 0).then(|| {
            format!("{:032x}", (n as u128 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835))
        })
    };
    let strings: ArrayRef = Arc::new(StringArray::from_iter(numbers.clone().map(text)));
    let numbers: ArrayRef = Arc::new(Int64Array::from_iter_values(numbers));
    RecordBatch::try_from_iter_with_nullable([("n", numbers, false), ("text", strings, true)]).unwrap()
}

fn request(schema: SchemaRef, mode: IngestMode) -> IngestRequest {
    let mut config = tiny();
    config.chunk_bytes = 3_000;
    IngestRequest {
        dataset: "main".to_owned(),
        table: "samples".to_owned(),
        mode,
        schema,
        name: None,
        file: None,
        config,
    }
}

fn ingest_all(
    database: &Database,
    batches: &[RecordBatch],
    mode: IngestMode,
) -> Result<IngestReport, LoadError> {
    let mut batches = batches.iter().cloned();
    let request = request(rows(0..0).schema(), mode);
    let report = ingest(database, &request, &mut || Ok(batches.next()), &CancelToken::new())?;
    Ok(report)
}

/// Reads a table of rows: the batches of its blocks.
fn read(database: &Database) -> Vec<RecordBatch> {
    let catalog = read_catalog(database).unwrap();
    let table = catalog.table("main", "samples").unwrap();
    assert_eq!(table.kind, TableKind::Rows);
    let get = |keys: Vec<Key>| {
        let keys: Vec<Bytes> = keys.into_iter().map(|key| key.to_bytes().into()).collect();
        database.batch_get_blocking(&keys).unwrap().into_iter().map(Option::unwrap).collect::<Vec<_>>()
    };
    let mut batches = Vec::new();
    for source in &table.sources {
        let index = index_from_bytes(&get(source.index_root_keys(table.id)).concat()).unwrap();
        assert_eq!(index.rows(), source.records);
        for entry in index.entries() {
            let pieces = entry.directory.all_pieces();
            let values = get(pieces.iter().map(|piece| entry.key(table.id, source.id, *piece)).collect());
            let mut reader = BlockReader::new(entry);
            pieces.into_iter().zip(values).for_each(|(piece, value)| reader.insert(piece, value));
            let (fields, rows) = ((0..).zip(table.schema.fields()), RowRanges::all(reader.rows()));
            let columns = fields.map(|(position, field)| reader.value(position, field, &rows).unwrap());
            batches.push(RecordBatch::try_new(table.schema.clone(), columns.collect()).unwrap());
        }
    }
    batches
}

fn check_rows(database: &Database, expected: &[std::ops::Range<i64>]) {
    let found = arrow_select::concat::concat_batches(&rows(0..0).schema(), &read(database)).unwrap();
    let expected: Vec<RecordBatch> = expected.iter().cloned().map(rows).collect();
    assert_eq!(found, arrow_select::concat::concat_batches(&rows(0..0).schema(), &expected).unwrap());
}

#[test]
fn rows_come_back_in_their_order_whatever_the_batches() {
    let database = open(&SimulatedDisk::new());
    let batches = [rows(0..1), rows(1..1), rows(1..3_000), rows(3_000..3_010), rows(3_010..3_011)];
    let report = ingest_all(&database, &batches, IngestMode::Create).unwrap();
    assert_eq!((report.rows, report.source.as_deref()), (3_011, Some("ingest-1")));
    check_rows(&database, &[0..3_011]);
    assert!(read(&database).len() > 20);
    ingest_all(&database, &[rows(5..6)], IngestMode::Append).unwrap();
    check_rows(&database, &[0..3_011, 5..6]);
    assert_eq!(shown(&database), "samples: ingest-1 ingest-2");
    // No journal, and nothing that the catalog does not lead to.
    assert!(keys(&database).iter().all(|key| [4, 8].contains(&key[0])));
    drop_source(&database, "main", "samples", "ingest-1").unwrap().collect().unwrap();
    check_rows(&database, &[5..6]);
    drop_table(&database, "main", "samples").unwrap().collect().unwrap();
    assert_eq!((keys(&database).len(), shown(&database).as_str()), (0, ""));
}

#[test]
fn a_rewrite_keeps_replaces_and_removes_sources() {
    let database = open(&SimulatedDisk::new());
    for (numbers, mode) in
        [(0..2, IngestMode::Create), (2..4, IngestMode::Append), (4..6, IngestMode::Append)]
    {
        ingest_all(&database, &[rows(numbers)], mode).unwrap();
    }
    let table = read_catalog(&database).unwrap().table("main", "samples").unwrap().clone();
    let (schema, transaction) = (table.schema.clone(), Transaction::default());
    let mut steps = [
        Rewritten::Rows(rows(7..8)),
        Rewritten::Unchanged,
        Rewritten::Rows(rows(10..12)),
        Rewritten::Rows(rows(12..13)),
        Rewritten::Changed,
        Rewritten::Changed,
    ]
    .into_iter();
    let rewrite = Rewrite { table, schema, transaction, config: tiny() };
    rewrite.run(&database, &mut || Ok(steps.next().unwrap()), &CancelToken::new()).unwrap();
    check_rows(&database, &[0..2, 10..13]);
    assert_eq!(shown(&database), "samples: ingest-1 ingest-2");
}

#[test]
fn narrow_rows_fill_a_chunk_and_no_more() {
    let database = open(&SimulatedDisk::new());
    let many = CHUNK_ROWS_MAX as i64 + 5;
    let numbers: ArrayRef = Arc::new(Int64Array::from_iter_values(0..many));
    let batch = RecordBatch::try_from_iter([("n", numbers)]).unwrap();
    let mut request = request(batch.schema(), IngestMode::Create);
    request.config.chunk_bytes = 64 << 20;
    let mut batches = [batch.slice(0, 4), batch.slice(4, many as usize - 4)].into_iter();
    ingest(&database, &request, &mut || Ok(batches.next()), &CancelToken::new()).unwrap();
    let read = read(&database);
    assert!(read.iter().all(|chunk| chunk.num_rows() <= CHUNK_ROWS_MAX) && read.len() <= 3);
    assert_eq!(arrow_select::concat::concat_batches(&batch.schema(), &read).unwrap(), batch);
}

/// Small dictionaries whose values together are more than their keys can number.
#[test]
fn dictionaries_that_cannot_be_joined_stay_apart() {
    let database = open(&SimulatedDisk::new());
    let batch = |from: usize| {
        let strings: Vec<String> = (from..from + 100).map(|n| format!("value {n}")).collect();
        let keys: DictionaryArray<Int8Type> = strings.iter().map(String::as_str).collect();
        RecordBatch::try_from_iter([("key", Arc::new(keys) as ArrayRef)]).unwrap()
    };
    let batches = [batch(0), batch(100), batch(200)];
    let mut request = request(batches[0].schema(), IngestMode::Create);
    request.config.chunk_bytes = 1 << 20;
    let mut next = batches.iter().cloned();
    ingest(&database, &request, &mut || Ok(next.next()), &CancelToken::new()).unwrap();
    let text = |batch: &RecordBatch| {
        let column = batch.column(0).as_dictionary::<Int8Type>().downcast_dict::<StringArray>().unwrap();
        column.into_iter().flatten().map(str::to_owned).collect::<Vec<_>>()
    };
    let found: Vec<String> = read(&database).iter().flat_map(text).collect();
    assert_eq!(found, (0..300).map(|n| format!("value {n}")).collect::<Vec<_>>());
}

#[test]
fn a_batch_of_other_columns_than_announced() {
    let database = open(&SimulatedDisk::new());
    let other: ArrayRef = Arc::new(Int64Array::from(vec![1]));
    let other = RecordBatch::try_from_iter([("n", other)]).unwrap();
    let error = ingest_all(&database, &[rows(0..500), other], IngestMode::Create).unwrap_err();
    let expected = "the rows do not fit table `main.samples`: column `text` of type Utf8 is missing";
    assert_eq!(error.to_string(), expected);
    assert_eq!((keys(&database).len(), shown(&database).as_str()), (0, ""));
}

#[test]
fn files_and_rows_do_not_meet() {
    let database = open(&SimulatedDisk::new());
    ingest_all(&database, &[rows(0..5)], IngestMode::Create).unwrap();
    let text = sam(20, Order::Sorted, 1);
    let mut into = load_request(&text, "a.sam");
    into.table = "samples".to_owned();
    let error = load(&database, into, &|_| {}, &CancelToken::new()).unwrap_err();
    assert_eq!(error.to_string(), "`main.samples` is a table of rows, alignments cannot be loaded into it");
    let catalog = read_catalog(&database).unwrap();
    let error = read_source(&database, &catalog, "main", "samples", "ingest-1", tiny()).unwrap_err();
    assert_eq!(error.to_string(), "`main.samples` is a table of rows, alignments cannot be loaded into it");
    check_rows(&database, &[0..5]);
}

#[test]
fn an_ingest_that_is_cancelled() {
    let database = open(&SimulatedDisk::new());
    ingest_all(&database, &[rows(0..50)], IngestMode::Create).unwrap();
    let before = keys(&database);
    for mode in [IngestMode::Append, IngestMode::Replace] {
        for stop_at in 0..4 {
            let (cancel, requests) = (CancelToken::new(), Cell::new(0));
            let mut next = || {
                requests.set(requests.get() + 1);
                if requests.get() > stop_at {
                    cancel.cancel();
                }
                Ok((requests.get() <= 3).then(|| rows(0..400)))
            };
            let result = ingest(&database, &request(rows(0..0).schema(), mode), &mut next, &cancel);
            assert!(matches!(result, Err(LoadError::Cancelled)), "{stop_at}: {result:?}");
            assert_eq!(keys(&database), before, "{stop_at}");
            check_rows(&database, &[0..50]);
        }
    }
}

/// Somebody replaced, dropped or made the table while rows came in.
#[test]
fn a_table_that_changes_meanwhile() {
    let end = Cell::new(400);
    let check = |mode, meanwhile: &dyn Fn(&Database), expected: Result<&[std::ops::Range<i64>], &str>| {
        let database = open(&SimulatedDisk::new());
        ingest_all(&database, &[rows(0..5)], IngestMode::Create).unwrap();
        let mut left = 2;
        let mut next = || {
            left -= 1;
            if left == 0 {
                meanwhile(&database);
            }
            Ok((left > 0).then(|| rows(10..end.get())))
        };
        let request = request(rows(0..0).schema(), mode);
        let result = ingest(&database, &request, &mut next, &CancelToken::new());
        match (result, expected) {
            (Ok(report), Ok(ranges)) => {
                check_rows(&database, ranges);
                report.garbage.into_iter().for_each(|garbage| garbage.collect().unwrap());
            }
            (Err(error), Err(expected)) => assert_eq!(error.to_string(), expected),
            (result, expected) => panic!("{result:?}, expected {expected:?}"),
        }
        // In every case, no unknown keys are left.
        let before = keys(&database);
        collect_leftovers(&database).unwrap();
        assert_eq!(keys(&database), before);
        assert!(before.iter().all(|key| key[0] != 3), "a journal is left");
    };
    let append = |database: &Database| drop(ingest_all(database, &[rows(7..9)], IngestMode::Append).unwrap());
    let drop_it = |database: &Database| drop_table(database, "main", "samples").unwrap().collect().unwrap();
    let replace = |database: &Database| {
        let report = ingest_all(database, &[rows(7..9)], IngestMode::Replace).unwrap();
        report.garbage.unwrap().collect().unwrap();
    };
    let other = |database: &Database| {
        let batch = RecordBatch::try_from_iter([("x", rows(0..3).column(0).clone())]).unwrap();
        let request = request(batch.schema(), IngestMode::Replace);
        let mut batches = [batch].into_iter();
        let report = ingest(database, &request, &mut || Ok(batches.next()), &CancelToken::new()).unwrap();
        report.garbage.unwrap().collect().unwrap();
    };
    let changed = Err("table `main.samples` was changed by another client during the load; load again");
    check(IngestMode::Append, &append, Ok(&[0..5, 7..9, 10..400]));
    check(IngestMode::Append, &replace, Ok(&[7..9, 10..400]));
    check(
        IngestMode::Append,
        &other,
        Err("the rows do not fit table `main.samples`: column 1 is named `n`, in the table `x`"),
    );
    check(IngestMode::Append, &drop_it, Err("there is no table `main.samples`"));
    check(IngestMode::Replace, &append, Ok(&[10..400]));
    check(IngestMode::Replace, &replace, Ok(&[10..400]));
    // A few rows choose their table after all are read; more are written for the table that was there.
    check(IngestMode::CreateOrAppend, &drop_it, Ok(&[10..400]));
    end.set(4000);
    check(IngestMode::CreateOrAppend, &drop_it, changed);
}

#[test]
fn a_table_whose_chunk_index_is_missing_is_replaced_and_dropped() {
    let database = open(&SimulatedDisk::new());
    let lose_index = || {
        let mut batch = WriteBatch::new();
        keys(&database).into_iter().filter(|key| key[0] == 4).for_each(|key| _ = batch.delete(key));
        database.write_blocking(batch).unwrap();
    };
    ingest_all(&database, &[rows(0..900)], IngestMode::Create).unwrap();
    ingest_all(&database, &[rows(0..900)], IngestMode::Append).unwrap();
    lose_index();
    let report = ingest_all(&database, &[rows(7..9)], IngestMode::Replace).unwrap();
    report.garbage.unwrap().collect().unwrap();
    check_rows(&database, &[7..9]);
    lose_index();
    drop_table(&database, "main", "samples").unwrap().collect().unwrap();
    assert_eq!((keys(&database).len(), shown(&database).as_str()), (0, ""));
}

/// A power cut, or the end of the process, after any number of disk operations (LOAD-1, LOAD-2).
#[test]
fn a_crash_at_any_moment_of_an_ingest() {
    for mode in [IngestMode::Append, IngestMode::Replace] {
        let disk = SimulatedDisk::new();
        let before = {
            let database = open(&disk);
            ingest_all(&database, &[rows(0..60)], IngestMode::Create).unwrap();
            keys(&database)
        };
        let after: &[std::ops::Range<i64>] =
            if mode == IngestMode::Append { &[0..60, 100..500] } else { &[100..500] };
        let (mut crash_at, mut survived) = (0, 0);
        while survived < 2 {
            let disk = disk.after_kill();
            disk.inject(Fault::Crash(crash_at));
            let database = open(&disk);
            let done = ingest_all(&database, &[rows(100..300), rows(300..500)], mode).is_ok();
            let cut = if crash_at % 2 == 0 { disk.after_power_cut(crash_at) } else { disk.after_kill() };
            drop(database);

            let database = open(&cut);
            collect_leftovers(&database).unwrap();
            genomdb_loader::history::purge_history(&database).unwrap();
            let context = format!("{mode:?}, crash at {crash_at}");
            let sources = read_catalog(&database).unwrap().table("main", "samples").unwrap().sources.len();
            let is_old = sources == 1
                && read(&database)[0].column(0).as_primitive::<arrow_array::types::Int64Type>().value(0) == 0;
            if is_old {
                assert!(!done, "an ingest that was reported is gone; {context}");
                assert_eq!(keys(&database), before, "leftovers; {context}");
                check_rows(&database, &[0..60]);
                let report = ingest_all(&database, &[rows(100..500)], mode).unwrap();
                report.garbage.into_iter().for_each(|garbage| garbage.collect().unwrap());
            }
            check_rows(&database, after);
            let known = |key: &Vec<u8>| [4, 8].contains(&key[0]);
            assert!(keys(&database).iter().all(known), "leftovers; {context}");
            survived += u32::from(done);
            crash_at += 1;
        }
        assert!(crash_at > 10, "the ingests were over after {crash_at} operations");
    }
}

#[test]
fn a_full_disk_in_the_middle_of_an_ingest() {
    let disk = SimulatedDisk::new();
    let database = open(&disk);
    ingest_all(&database, &[rows(0..60)], IngestMode::Create).unwrap();
    load_text(&database, &sam(60, Order::Sorted, 1), "earlier").unwrap();
    let before = keys(&database);
    let capacity = disk.used_bytes() + (300 << 10);
    disk.set_capacity(capacity, true);
    let error = ingest_all(&database, &[rows(0..40_000)], IngestMode::Append).unwrap_err();
    assert!(matches!(error, LoadError::Storage(_)), "{error}");
    disk.set_capacity(1 << 40, true);
    drop(database);
    let database = open(&disk);
    collect_leftovers(&database).unwrap();
    assert_eq!(keys(&database), before);
    check_rows(&database, &[0..60]);
    let stored = ingest_all(&database, &[rows(0..40_000)], IngestMode::Append).unwrap().bytes;
    assert!(stored > capacity, "{stored} bytes may fit into {capacity}, once a checkpoint has freed the log");
    check_rows(&database, &[0..60, 0..40_000]);
}

/// A file that an earlier release has loaded or erased is recognised by this checksum.
#[test]
fn typed_pages_leave_the_checksum_of_a_source_as_releases_computed_it() {
    let (database, batch) = (open(&SimulatedDisk::new()), rows(0..2000));
    let mut request = request(batch.schema(), IngestMode::Create);
    request.config.chunk_bytes = 1 << 20;
    let mut batches = [batch.clone()].into_iter();
    let report = ingest(&database, &request, &mut || Ok(batches.next()), &CancelToken::new()).unwrap();
    let untyped = encode_rows(&batch, 0).unwrap();
    assert!(report.bytes < untyped.byte_count());
    let checksum = untyped.values(report.table, report.source_id).fold(0_u128, |sum, (_, value)| {
        xxh3_128(&[sum.to_le_bytes(), xxh3_128(&value).to_le_bytes()].concat())
    });
    let catalog = read_catalog(&database).unwrap();
    assert_eq!(catalog.table("main", "samples").unwrap().sources[0].checksum, checksum);
}
