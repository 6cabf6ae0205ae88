//! Loaded files come back byte for byte, whatever their order.

use std::{
    fmt::Write as _,
    sync::{Arc, Mutex},
};

use genomdb_layout::catalog::TableKind;
use genomdb_loader::{CancelToken, Database, Phase, catalog::read_catalog, load};
use genomdb_storage::{Config, Storage, testing::SimulatedDisk};

use crate::fixture::{HEADER, Order, check_dump, keys, load_text, open, request, sam, shown};

fn check(count: usize, order: Order, sorted_here: bool) {
    let database = open(&SimulatedDisk::new());
    let text = sam(count, order, 7);
    let report = load_text(&database, &text, "a.sam").unwrap();
    assert_eq!(report.sorted_here, sorted_here, "{count} {order:?}");
    let records = text.lines().count() - HEADER.lines().count();
    assert_eq!(report.records, records as u64);
    check_dump(&database, "a.sam", &text);
    // Only blocks, index, header: the journal is gone.
    assert!(keys(&database).iter().all(|key| key[0] != 3), "a journal is left");
}

#[test]
fn a_source_comes_back_as_it_was() {
    check(0, Order::Sorted, false);
    check(1, Order::Sorted, false);
    check(1_500, Order::Sorted, false);
    check(1_500, Order::Shuffled, true);
    check(1_500, Order::LastFirst, true);
}

#[test]
fn the_catalog_tells_what_was_loaded() {
    let database = open(&SimulatedDisk::new());
    let text = sam(300, Order::Sorted, 1);
    let report = load_text(&database, &text, "folder/a.sam").unwrap();
    let catalog = read_catalog(&database).unwrap();
    let table = catalog.table("main", "reads").unwrap();
    assert_eq!((table.id, table.kind), (report.table, TableKind::Alignments));
    let names: Vec<_> = table.contigs.iter().map(|contig| contig.name.to_string()).collect();
    assert_eq!(names, ["chr1", "chr2", "chr3"]);
    let tags: Vec<_> = table.tags.iter().map(|(key, _)| key.to_string()).collect();
    assert_eq!(tags, ["NM", "RG", "XA", "XF"]);
    let source = &table.sources[0];
    assert_eq!((source.name.as_str(), source.format.as_str(), source.records), ("a.sam", "SAM", 300));
    assert_eq!(source.samples, ["one", "two"]);
    assert!(source.bytes > 0 && source.bytes < report.stored_bytes);

    let mut request = request(&sam(10, Order::Sorted, 2), "b.sam");
    request.sample = Some("three".to_owned());
    load(&database, request, &|_| {}, &CancelToken::new()).unwrap();
    let catalog = read_catalog(&database).unwrap();
    let source = &catalog.table("main", "reads").unwrap().sources[1];
    assert_eq!(source.samples, ["three"]);
    assert!(source.read_groups.iter().all(|group| group.sample.as_deref() == Some("three")));
    assert_eq!(shown(&database), "reads: a.sam b.sam");
}

/// More contigs than one value can name.
#[test]
fn a_transcriptome_fits_the_catalog() {
    let config =
        Config { disk: Arc::new(SimulatedDisk::new()), value_bytes_max: 1 << 16, ..Config::default() };
    let database = Database::unchecked(Storage::open("/data", config).unwrap());
    let mut text = "@HD\tVN:1.6\tSO:coordinate\n".to_owned();
    let names = (0..60_000_u64).map(|number| number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    names.for_each(|name| writeln!(text, "@SQ\tSN:{name:x}\tLN:900").unwrap());
    text.push_str("read\t0\t9e3779b97f4a7c15\t7\t60\t4M\t*\t0\t0\tACGT\t!!!!\n");
    for name in ["a.sam", "b.sam"] {
        let text = format!("{text}{name}\t4\t*\t0\t0\t*\t*\t0\t0\t*\t*\n");
        load_text(&database, &text, name).unwrap();
        check_dump(&database, name, &text);
    }
    assert_eq!(read_catalog(&database).unwrap().tables[0].contigs.len(), 60_000);
}

#[test]
fn progress_tells_each_phase() {
    for (order, expected) in [
        (Order::Sorted, &[Phase::Loading, Phase::Publishing][..]),
        (Order::Shuffled, &[Phase::Loading, Phase::Sorting, Phase::Merging, Phase::Publishing]),
    ] {
        let database = open(&SimulatedDisk::new());
        let seen = Mutex::new(Vec::new());
        let request = request(&sam(500, order, 3), "a.sam");
        load(&database, request, &|progress| seen.lock().unwrap().push(progress), &CancelToken::new())
            .unwrap();
        let seen = seen.into_inner().unwrap();
        let mut phases: Vec<_> = seen.iter().map(|progress| progress.phase).collect();
        phases.dedup();
        assert_eq!(phases, expected);
        let last = seen.last().unwrap();
        assert_eq!((last.records, last.records_total), (500, Some(500)));
        assert!(last.bytes_read > 0);
    }
}

#[test]
fn two_sources_in_one_table() {
    let database = open(&SimulatedDisk::new());
    let strings: Vec<_> =
        (0..4).map(|seed| sam(200, [Order::Sorted, Order::Shuffled][seed % 2], seed as u64)).collect();
    for text in &strings {
        load_text(&database, text, "a.sam").unwrap();
    }
    assert_eq!(shown(&database), "reads: a.sam a.sam#2 a.sam#3 a.sam#4");
    for (text, name) in strings.iter().zip(["a.sam", "a.sam#2", "a.sam#3", "a.sam#4"]) {
        check_dump(&database, name, text);
    }
}

#[test]
#[ignore = "soak"]
fn a_sequence_that_no_row_can_hold_makes_its_file_a_reference() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("wheat.fa");
    std::fs::write(&path, format!(">short\nAC\n>long\n{}\n", "ACGT".repeat(63 << 20))).unwrap();
    let database = open(&SimulatedDisk::new());
    let request = genomdb_loader::LoadRequest::new(genomdb_formats::Source::Path(path), "main", "");
    let report =
        genomdb_loader::load(&database, request, &|_| {}, &genomdb_loader::CancelToken::new()).unwrap();
    let [warning] = &report.slips[..] else { panic!("{:?}", report.slips) };
    assert!(warning.to_string().starts_with("record 2: the sequence is too long for a row"), "{warning}");
    let catalog = genomdb_loader::catalog::read_catalog(&database).unwrap();
    let lengths = catalog.table("main", "wheat").unwrap().contigs.iter().map(|contig| contig.length);
    assert_eq!(Vec::from_iter(lengths), [Some(2), Some(252 << 20)]);
}
