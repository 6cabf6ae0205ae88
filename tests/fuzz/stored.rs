//! Fuzzes the structures of the store: keys, the catalog, index pages, and the blocks that an index page
//! names.
//!
//! The changes are made to the payloads, beneath checksums and compression: accidents do not get there, but
//! mistakes of the writer do.

use std::sync::Arc;

use arrow_array::{
    ArrayRef, BooleanArray, DictionaryArray, Int32Array, ListArray, RecordBatch, RunArray, StringArray,
    StringViewArray, StructArray,
    types::{Int8Type, Int32Type},
};
use genomdb_genome::{Contig, ContigId, Contigs, alignment::Records};
use genomdb_layout::{
    block::{AlignmentBlockBuilder, BlockConfig, EncodedBlock},
    catalog::{
        Catalog, JournalEntry, Link, ReadGroupEntry, SourceEntry, SourceSummary, StoredCatalog, TableKind,
        TokenEntry, ViewEntry,
    },
    history::HistoryEntry,
    index::{IndexLine, IndexPage, IndexPageBuilder, IndexRoot},
    key::{ChunkKey, Key, SourceId, TableId},
    pack::{
        ArchiveEntry, ArchiveState, Backup, BackupManifest, ClientItem, PackBuilder, PackManifest,
        Publication, Writer,
    },
    rows::{encode_rows, index_to_bytes},
};

use crate::{check, example_reader, mutation::mutated, targets};

/// Returns the payload of a stored structure, without its frame and its compression.
fn payload(bytes: &[u8]) -> Vec<u8> {
    blob(&bytes[6..])
}

/// Decompresses a payload.
fn blob(bytes: &[u8]) -> Vec<u8> {
    let mut rest = &bytes[1..];
    let mut varint = || {
        let length = rest.iter().position(|byte| *byte < 0x80).unwrap() + 1;
        let value = rest[..length].iter().rev().fold(0, |value, byte| value << 7 | usize::from(byte & 0x7f));
        rest = &rest[length..];
        value
    };
    let length = varint();
    let payload = if bytes[0] == 0 {
        rest.to_vec()
    } else {
        let compressed = varint();
        assert_eq!(rest.len(), compressed);
        zstd::bulk::decompress(rest, length).unwrap()
    };
    assert_eq!(payload.len(), length);
    payload
}

/// Returns the contigs and the placed reads of the example, by contig and start.
fn reads() -> (Contigs, Records) {
    let mut reader = example_reader();
    let (mut records, contigs) = (Records::default(), reader.header().contigs.clone());
    while reader.read_batch(&mut records, 1 << 20).unwrap() {}
    (contigs, records)
}

/// Returns the parts of a small catalog, as they stand in its pages.
fn parts(catalog: &Catalog) -> Vec<u8> {
    let change = StoredCatalog::default().replaced_by(catalog.clone());
    change.puts.iter().skip(1).flat_map(|(_, page)| payload(page)).collect()
}

/// Returns the root of the catalog that layout 2 wrote: the first value of its fixture.
fn old_root() -> Vec<u8> {
    let fixture = include_bytes!("../../layout/tests/fixtures/version_2.kv");
    let length = u32::from_le_bytes(*fixture[5..].first_chunk().unwrap()) as usize;
    payload(&fixture[9..9 + length])
}

/// Returns small blocks of one contig.
fn blocks(records: &Records, records_max: usize) -> Vec<EncodedBlock> {
    let first = records.get(0).contig;
    let config = BlockConfig { records_max, ..BlockConfig::default() };
    let mut builder = AlignmentBlockBuilder::new(config);
    let mut blocks = Vec::new();
    for (ordinal, record) in records.iter().filter(|record| record.contig == first).enumerate().take(400) {
        builder.push(&record, ordinal as u64).unwrap();
        if builder.len() == records_max {
            blocks.push(builder.finish(blocks.len() as u32));
        }
    }
    blocks
}

/// Returns a catalog with a table of two sources, and a view.
fn example_catalog() -> Catalog {
    let (contigs, _) = reads();
    let mut catalog = Catalog::default();
    let id = catalog.take_source_id();
    let table = catalog.add_table("main", "reads", TableKind::Alignments);
    let some = contigs.iter().take(5).cloned();
    table.contigs = Contigs::new(some.collect::<Vec<Contig>>()).unwrap();
    let source = SourceSummary {
        id,
        name: "a.bam".to_owned(),
        format: "BAM".to_owned(),
        records: 4_000,
        bytes: 200_000,
        loaded_at_ms: 1_763_617_000_000,
        checksum: 7 << 90,
        index_root_bytes: 70_000,
        entry_bytes: 900,
        samples: vec!["NA12878".to_owned()],
        read_groups: vec![ReadGroupEntry { id: "1".to_owned(), sample: Some("NA12878".to_owned()) }],
    };
    table.sources = vec![source.clone(), SourceSummary { id: SourceId(9), ..source }];
    let view = |text: &str| ViewEntry { dataset: "main".into(), name: "v".into(), text: text.into() };
    catalog.views.push(view("SELECT 1"));
    catalog
}

#[test]
fn changed_payloads_of_history_archives_and_backups() {
    let (before, mut after) = (example_catalog(), example_catalog());
    Arc::make_mut(&mut after.tables[0]).sources.remove(0);
    after.views.clear();
    after.add_table("main", "calls", TableKind::Variants);
    let (entry, retired) = HistoryEntry::between(&before, &after, 1_763_617_000_000).unwrap();
    let mut pack = PackBuilder::default();
    for (key, value) in blocks(&reads().1, 200)[0].values(TableId(1), SourceId(1)) {
        pack.push(key, value.clone());
    }
    let packs = PackManifest(vec![pack.finish().unwrap().0]);
    let (target, state) = ("s3://cold".to_owned(), ArchiveState::Archived);
    let items =
        [ClientItem::Value("a".into(), "b".into(), Some(9)), ClientItem::Element("q".into(), 1, "c".into())];
    let mut backup = Backup::new(BackupManifest { time_ms: 1, catalog: before, item_files: vec![7 << 90] });
    (backup.name, backup.writer) = (Some("monday".to_owned()), Some(Writer::default()));
    backup.packs.insert(SourceId(1), packs.clone());
    let mut publication = Publication::new(1, example_catalog());
    let sources = publication.catalog.tables.iter().flat_map(|table| &table.sources);
    publication.packs = sources.map(|source| (source.id, packs.clone())).collect();
    publication.indexes.insert(SourceId(1), [(3, packs.clone())].into());
    assert!(Publication::from_bytes(&publication.to_bytes()).is_ok());
    let payloads = [
        publication.to_bytes(),
        entry.to_bytes(),
        retired.to_bytes(),
        packs.to_bytes(),
        ArchiveEntry { target, directory: 7, token: 8, state, packs }.to_bytes(),
        backup.to_bytes(),
        Writer::default().to_bytes(),
        ClientItem::to_bytes(&items),
    ];
    let payloads = payloads.map(|bytes| payload(&bytes));
    check(3000, targets::history, |random| mutated(&payloads, random));
}

#[test]
fn changed_payloads_of_a_catalog() {
    let mut catalog = example_catalog();
    let journal = JournalEntry { prefixes: vec![b"\x06ab".to_vec(), b"\x06cd".to_vec()] };
    let (name, role) = ("pipeline".to_owned(), "writer".to_owned());
    let token = TokenEntry { name, role, hash: [7; 32], created_ms: 1_763_617_000_000, expires_ms: Some(1) };
    let payloads = [parts(&catalog), old_root(), payload(&journal.to_bytes()), payload(&token.to_bytes())];
    // The frames that the tests make equal those of the crate.
    catalog = Catalog { next_table: 0, next_source: 0, ..catalog };
    // Their root has no lifecycle, like one of layout 9.
    catalog.lifecycle.oldest_ms = u64::MAX;
    assert_eq!(targets::read_catalog(&payloads[0]), Ok(Arc::new(catalog)));
    assert_eq!(targets::read_old_catalog(&payloads[1]).unwrap().tables.len(), 2);
    check(1500, targets::catalog, |random| mutated(&payloads, random));
}

#[test]
fn changed_payloads_of_a_source_entry() {
    let contigs = (0..90).map(|number| ContigId(number ^ 5)).collect();
    let entry =
        SourceEntry { header: b"@HD\tVN:1.6\n".repeat(9), contigs, names: vec![(ContigId(1), "1".into())] };
    let link = Link::new("/data/a.cram".into(), "17".into(), Some("/data/genome.fa".into()), 99);
    let payloads = [payload(&entry.to_bytes()), payload(&entry.to_bytes_of_link(&link))];
    assert!(matches!(SourceEntry::with_link(&targets::sealed(&payloads[1])), Ok((_, Some(_)))));
    check(500, targets::source_entry, |random| mutated(&payloads, random));
}

#[test]
fn changed_payloads_of_an_index() {
    let (_, records) = reads();
    let mut builder = IndexPageBuilder::default();
    blocks(&records, 50).into_iter().for_each(|block| builder.push(block.entry));
    let page = builder.finish();
    let bytes = page.to_bytes();
    let line = IndexLine::new(&page, 0, bytes.len());
    let root = IndexRoot { lines: vec![line, IndexLine { page: 1, contig: None, ..line }] };
    let payloads = [payload(&bytes), payload(&root.to_bytes())];
    check(1000, targets::index_page, |random| mutated(&payloads, random));
}

/// Returns the values of a block, one after the other.
fn values(block: &EncodedBlock) -> Vec<u8> {
    block.groups.iter().flat_map(|(_, pieces)| pieces).flatten().copied().collect()
}

/// Returns an index page and its blocks as one input of `decode_block`.
fn index_and_blocks(records: &Records, records_max: usize) -> Vec<u8> {
    let blocks = blocks(records, records_max);
    let mut builder = IndexPageBuilder::default();
    blocks.iter().take(2).for_each(|block| builder.push(block.entry.clone()));
    let index = payload(&builder.finish().to_bytes());
    let values: Vec<u8> = blocks.iter().take(2).flat_map(values).collect();
    [&(index.len() as u32).to_le_bytes()[..], &index, &values].concat()
}

#[test]
fn changed_blocks_and_what_the_index_says_of_them() {
    let (_, records) = reads();
    let inputs: Vec<Vec<u8>> = [1, 7, 60].iter().map(|&count| index_and_blocks(&records, count)).collect();
    inputs.iter().for_each(|input| targets::decode_block(input));
    check(300, targets::decode_block, |random| mutated(&inputs, random));
}

/// Returns inputs of `decode_chunk`: six rows each, of types that hold others.
fn arrays() -> Vec<Vec<u8>> {
    let texts =
        || Arc::new(StringArray::from(vec![Some("a"), None, Some("é"), Some(""), Some("b"), Some("a")]));
    let lists = ListArray::from_iter_primitive::<Int32Type, _, _>(
        (0..6).map(|row| (row != 1).then(|| (0..row).map(|n| (n != 2).then_some(n)))),
    );
    let views = StringViewArray::from_iter_values((0..6).map(|row| "a text of some length".repeat(row)));
    let keys: DictionaryArray<Int8Type> = texts().iter().collect();
    let runs = RunArray::<Int32Type>::try_new(&Int32Array::from(vec![2, 6]), &Int32Array::from(vec![7, 8]));
    let structs = StructArray::try_from(vec![
        ("text", texts() as ArrayRef),
        ("list", Arc::new(lists.clone()) as ArrayRef),
        ("key", Arc::new(keys.clone()) as ArrayRef),
    ]);
    let arrays: [ArrayRef; 7] = [
        texts(),
        Arc::new(lists),
        Arc::new(views),
        Arc::new(keys),
        Arc::new(runs.unwrap()),
        Arc::new(structs.unwrap()),
        Arc::new(BooleanArray::from(vec![Some(true), None, Some(false), None, None, Some(true)])),
    ];
    let input = |array: &ArrayRef| {
        let batch = RecordBatch::try_from_iter_with_nullable([("x", Arc::clone(array), true)]).unwrap();
        let mut catalog = Catalog::default();
        catalog.add_table("main", "t", TableKind::Rows).schema = batch.schema();
        let catalog = parts(&catalog);
        let page = values(&encode_rows(&batch, 0).unwrap());
        // After the frame of a page of few rows.
        let array = blob(&page[6..]);
        [&(catalog.len() as u32).to_le_bytes()[..], &catalog, &[6], &array].concat()
    };
    arrays.iter().map(input).collect()
}

#[test]
fn changed_rows_and_what_the_catalog_says_of_them() {
    let inputs = arrays();
    inputs.iter().for_each(|input| targets::decode_chunk(input));
    check(3000, targets::decode_chunk, |random| mutated(&inputs, random));
}

#[test]
fn changed_payloads_of_a_chunk_index() {
    let numbers = |count| -> ArrayRef { Arc::new(Int32Array::from_iter_values(0..count)) };
    let batch = |rows| RecordBatch::try_from_iter(["a", "b", "c"].map(|name| (name, numbers(rows)))).unwrap();
    let blocks = (0..90).map(|n| encode_rows(&batch(n as i32 * 7 + 1), n).unwrap().entry);
    let payloads = [payload(&index_to_bytes(&IndexPage::new(blocks.collect())))];
    check(500, targets::chunk_index, |random| mutated(&payloads, random));
}

#[test]
fn changed_keys() {
    let (_, records) = reads();
    let (table, source) = (TableId(3), SourceId(70_000));
    let chunk = Key::Chunk(ChunkKey { table, source, chunk: 9, piece: 1 });
    let mut keys = vec![Key::Catalog, Key::Source { table, source, piece: 0 }, chunk];
    for block in blocks(&records, 50) {
        keys.extend(block.values(table, source).map(|(key, _)| key));
    }
    let keys: Vec<Vec<u8>> = keys.into_iter().map(Key::to_bytes).collect();
    check(2000, targets::decode_key, |random| mutated(&keys, random));
}
