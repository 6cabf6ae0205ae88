//! Files of features: they come in any order, share the contigs of their table, and come back line by line.

use std::{collections::BTreeMap, fmt::Write as _, io::Cursor};

use genomdb_formats::{Source, put_feature};
use genomdb_genome::feature::{FeatureColumns, FeatureFormat};
use genomdb_layout::{
    block::{BlockReader, RowRanges},
    catalog::TableKind,
    index::{IndexPage, IndexRoot},
    key::Key,
};
use genomdb_loader::{
    CancelToken, Database, LoadError, LoadReport, LoadRequest, catalog::read_catalog, drop::drop_source, load,
};
use genomdb_storage::testing::SimulatedDisk;
use rand::{RngExt, SeedableRng, rngs::StdRng};

use crate::fixture::{Order, keys, load_text, open, sam, shown, tiny};

/// Loads a file into the table that its records usually are in.
fn load_features(database: &Database, text: &str, name: &str) -> Result<LoadReport, LoadError> {
    let reader = Box::new(Cursor::new(text.as_bytes().to_vec()));
    let source = Source::Reader { name: name.to_owned(), reader };
    let request = LoadRequest { config: tiny(), ..LoadRequest::new(source, "main", "") };
    load(database, request, &|_| {}, &CancelToken::new())
}

/// Generates a BED of three contigs, with comments between its features.
fn bed(count: usize, seed: u64) -> String {
    let mut random = StdRng::seed_from_u64(seed);
    let mut text = String::new();
    for number in 0..count {
        if random.random_bool(0.02) {
            writeln!(text, "# before feature {number}").unwrap();
        }
        let contig = ["chr2", "chr10", "chr1"][random.random_range(0..3)];
        let start = random.random_range(0..5_000);
        let end = start + random.random_range(0..90);
        let further = ["", "\tname", "\tx y\t0.50\t-", "\tn\t0\t+\t1\t2\t0,0,0"][random.random_range(0..4)];
        writeln!(text, "{contig}\t{start}\t{end}{further}").unwrap();
    }
    text.split_off(text.find("chr").unwrap_or(0))
}

/// Returns the lines of a source in the order of its file.
fn lines(database: &Database, source: &str) -> String {
    let get = |keys: Vec<Key>| {
        let keys: Vec<_> = keys.iter().map(|key| key.to_bytes().into()).collect();
        let values = database.batch_get_blocking(&keys).unwrap();
        values.into_iter().map(Option::unwrap).collect::<Vec<_>>()
    };
    let catalog = read_catalog(database).unwrap();
    let table = catalog.table("main", "features").unwrap();
    let summary = table.sources.iter().find(|summary| summary.name == source).unwrap();
    let format = FeatureFormat::of_name(&summary.format).unwrap();
    let root = IndexRoot::from_bytes(&get(summary.index_root_keys(table.id)).concat()).unwrap();
    let pages = root.lines.iter().map(|line| get(line.keys(table.id, summary.id)).concat());
    let pages: Vec<_> = pages.map(|page| IndexPage::from_bytes(&page).unwrap()).collect();
    let mut found = BTreeMap::new();
    for block in pages.iter().flat_map(IndexPage::entries) {
        let contig = table.contigs.get(block.contig.unwrap()).unwrap().name.clone();
        let pieces = block.directory.all_pieces();
        let values = get(pieces.iter().map(|piece| block.key(table.id, summary.id, *piece)).collect());
        let mut reader = BlockReader::new(block);
        pieces.into_iter().zip(values).for_each(|(piece, value)| reader.insert(piece, value));
        let rows = RowRanges::all(reader.rows());
        let strings = [0, 1, 2, 3, 4, 5, 6, 7].map(|index| reader.text(index, &rows).unwrap());
        let (starts, ends) = (reader.start(&rows).unwrap(), reader.end(&rows).unwrap());
        for (row, ordinal) in reader.ordinal(&rows).unwrap().values().iter().enumerate() {
            let text = |index: usize| strings[index].iter().nth(row).flatten().unwrap_or_default().as_bytes();
            let feature = FeatureColumns {
                name: text(0),
                score: text(1),
                strand: text(2),
                kind: text(3),
                source: text(4),
                phase: text(5),
                attributes: text(6).into(),
                line: text(7),
            };
            let mut line = Vec::new();
            put_feature(format, contig.as_bytes(), (starts.value(row), ends.value(row)), &feature, &mut line);
            assert!(found.insert(*ordinal, String::from_utf8(line).unwrap() + "\n").is_none());
        }
    }
    found.into_values().collect()
}

#[test]
fn a_file_in_any_order_comes_back_line_by_line() {
    let database = open(&SimulatedDisk::new());
    let text = bed(1_500, 7);
    let report = load_features(&database, &text, "a.bed").unwrap();
    assert!(report.sorted_here);
    assert_eq!((report.records, report.table_name.as_str()), (1_500, "features"));
    assert_eq!(lines(&database, "a.bed"), text);
    let gff = "c1\tx\tgene\t2\t9\t.\t+\t.\tID=a\nc1\tx\tCDS\t2\t9\t0.50\t+\t0\tParent=a;Note=b%2C\n";
    let report = load_features(&database, gff, "b.gff3").unwrap();
    assert!(!report.sorted_here);
    assert_eq!(lines(&database, "b.gff3"), gff);
    assert!(keys(&database).iter().all(|key| key[0] != 3), "a journal is left");
}

#[test]
fn contigs_may_be_new_and_in_another_order_but_not_spelled_differently() {
    let database = open(&SimulatedDisk::new());
    load_features(&database, "chr2\t1\t2\nchr1\t1\t2\n", "a").unwrap();
    load_features(&database, "chr1\t1\t3\nchr2\t1\t2\n", "b").unwrap();
    load_features(&database, "chrX\t1\t3\n", "c").unwrap();
    let error = load_features(&database, "1\t1\t3\n", "d").unwrap_err();
    assert!(error.to_string().contains("the file calls `1` what the table calls `chr1`"), "{error}");
    let error = load_features(&database, "chrX\t1\t3\n", "e").unwrap_err();
    assert!(error.to_string().contains("has the content of e already, as source `c`"), "{error}");
    let catalog = read_catalog(&database).unwrap();
    let table = catalog.table("main", "features").unwrap();
    let names: Vec<_> = table.contigs.iter().map(|contig| &*contig.name).collect();
    assert_eq!((names.as_slice(), table.kind), (&["chr2", "chr1", "chrX"][..], TableKind::Features));
    assert_eq!(lines(&database, "b"), "chr1\t1\t3\nchr2\t1\t2\n");
}

#[test]
fn features_and_alignments_are_stored_in_tables_of_their_own() {
    let database = open(&SimulatedDisk::new());
    load_text(&database, &sam(10, Order::Sorted, 1), "a.sam").unwrap();
    let alone = keys(&database);
    let reader = Box::new(Cursor::new(b"chr1\t1\t2\n".to_vec()));
    let source = Source::Reader { name: "a.bed".to_owned(), reader };
    let request = LoadRequest { config: tiny(), ..LoadRequest::new(source, "main", "reads") };
    let error = load(&database, request, &|_| {}, &CancelToken::new()).unwrap_err();
    assert!(matches!(error, LoadError::WrongKind { .. }), "{error}");
    assert_eq!(keys(&database), alone);
    load_features(&database, "chr1\t1\t2\n", "a.bed").unwrap();
    assert_eq!(shown(&database), "reads: a.sam; features: a.bed");
    drop_source(&database, "main", "features", "a.bed").unwrap().collect().unwrap();
    assert_eq!(keys(&database), alone);
}
