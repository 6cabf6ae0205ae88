//! What earlier versions wrote stays readable: a small table as keys and values, of each format version.
//!
//! A fixture is never rewritten. A new format version gets a new one: run this test with `WRITE_FIXTURE=1`.

use std::{collections::BTreeMap, fs, path::PathBuf, sync::Arc};

use crate::{
    FORMAT_VERSION, LayoutError,
    block::{
        AlignmentBlockBuilder, BlockConfig, BlockEntry, BlockReader, EncodedBlock, Field, RowRanges,
        TextBlockBuilder, cut,
    },
    catalog::{
        Catalog, CatalogReader, ReadGroupEntry, SourceEntry, SourceSummary, StoredCatalog, TableEntry,
        TableKind,
    },
    index::{IndexLine, IndexPage, IndexPageBuilder, IndexRoot, overlap},
    key::{Key, SourceId, TableId},
    rows::{encode_rows, index_from_bytes, index_to_bytes},
};
use arrow_array::{
    ArrayRef, DictionaryArray, Int64Array, ListArray, RecordBatch, StringArray,
    types::{Float64Type, Int32Type},
};
use bytes::Bytes;
use genomdb_genome::{
    Contig, ContigId, Contigs, Interval, RegionSet,
    alignment::{Cigar, CigarOperation, Record, Records},
};

mod access;
mod lifecycle;
mod modelled;
mod people;
mod pieces;
mod publication;
mod qualities;
mod sequences;
mod typed_rows;
mod variants;

type Values = BTreeMap<Vec<u8>, Bytes>;

/// Records of two contigs and none, of every kind of field; a small linear congruence gives pseudo-random numbers.
fn records() -> Records {
    let mut records = Records::default();
    let mut state = 7_u32;
    let mut random = |below: u32| {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (state >> 8) % below
    };
    for row in 0..900_u32 {
        let contig = [Some(ContigId(0)), Some(ContigId(1)), None].get(row as usize / 400).copied().flatten();
        let start = if contig.is_none() || row % 400 == 0 { -1 } else { i64::from(row % 400) * 3 };
        let text = [&b"20M"[..], b"3S10M2I5M", b"12M500N8M", b"*"][(random(8) % 4) as usize];
        let mut cigar = Vec::new();
        CigarOperation::parse_into(if contig.is_some() { text } else { b"*" }, &mut cigar).unwrap();
        let base_count = if row % 97 == 0 { 0 } else { 20 };
        let bases: Vec<u8> = (0..base_count / 2)
            .map(|pair| {
                let code =
                    |index: u32| [1_u8, 2, 4, 8][((start.max(0) as u32 + index) * 7 % 11 % 4) as usize];
                if random(90) == 0 { 0xf1 } else { code(pair * 2) << 4 | code(pair * 2 + 1) }
            })
            .collect();
        let scores: Vec<u8> = (0..if row % 31 == 0 { 0 } else { base_count })
            .map(|_| [37, 37, 25, 11][random(4) as usize])
            .collect();
        let name = format!("A00:7:FLOW:{}:{}:{}", 1 + random(2), 1101 + random(40), (row % 300) * 5);
        let mut tags = [&b"NMC"[..], &[random(4) as u8], b"RGZgroup\0"].concat();
        match row % 50 {
            0 => tags.extend_from_slice(b"XFf\0\0\xc0\x7fMLBC\x02\0\0\0\x01\xff"),
            1 => tags.extend_from_slice(b"NMi\xff\xff\xff\xffCRZone\0CRZtwo\0XAA!XHH1AFF\0XEBs\0\0\0\0"),
            2 => tags = b"NMZbroken".to_vec(),
            _ => {}
        }
        records.push(&Record {
            flag: [99, 147, 83, 1024, 4][random(5) as usize],
            contig,
            start,
            mapping_quality: [60, 0, 255][random(3) as usize],
            mate_contig: [contig, Some(ContigId(1)), None][random(3) as usize],
            mate_start: i64::from(random(2_000)) - 1,
            template_length: i64::from(random(700)) - 350,
            name: if row % 211 == 0 { b"" } else { name.as_bytes() },
            cigar: Cigar::from_bytes(&cigar),
            base_count,
            bases: &bases,
            quality_scores: &scores,
            tags: &tags,
        });
    }
    records
}

fn unmapped_read() -> Record<'static> {
    Record { flag: 4, name: b"read", ..Record::EMPTY }
}

pub(crate) fn summary(
    id: SourceId,
    records: usize,
    bytes: u64,
    root_bytes: usize,
    entry_bytes: usize,
) -> SourceSummary {
    SourceSummary {
        id,
        name: "fixture.bam".to_owned(),
        format: "BAM".to_owned(),
        records: records as u64,
        bytes,
        loaded_at_ms: 1_763_617_000_000,
        checksum: 42,
        index_root_bytes: root_bytes as u32,
        entry_bytes: entry_bytes as u32,
        samples: vec!["sample".to_owned()],
        read_groups: vec![ReadGroupEntry { id: "group".to_owned(), sample: Some("sample".to_owned()) }],
    }
}

/// Writes a table as a load would.
fn write() -> Values {
    let mut values = Values::new();
    let mut put = |key: Key, value: Bytes| assert!(values.insert(key.to_bytes(), value).is_none());
    let mut catalog = Catalog { version: 1, ..Catalog::default() };
    let source = catalog.take_source_id();
    let table = catalog.add_table("main", "reads", TableKind::Alignments);
    // So many that they take more than one page.
    let decoys = (0..900).map(|number| format!("chrUn_KN{number}v1_decoy"));
    let names = ["chr1", "chrM"].map(str::to_owned).into_iter().chain(decoys);
    let contigs = names.map(|name| Contig { name: name.into(), length: Some(99_999), md5: None });
    table.contigs = Contigs::new(contigs).unwrap();
    let records = records();
    let (mut root, mut page) = (IndexRoot::default(), IndexPageBuilder::default());
    let mut builder = AlignmentBlockBuilder::new(BlockConfig { records_max: 256, ..BlockConfig::default() });
    let (mut blocks, mut bytes) = (0, 0);
    let id = table.id;
    let mut finish_page = |page: &mut IndexPageBuilder, put: &mut dyn FnMut(Key, Bytes)| {
        let index = page.finish();
        let stored = index.to_bytes();
        let line = IndexLine::new(&index, root.lines.len() as u32, stored.len());
        line.keys(id, source).into_iter().zip(cut(stored.into())).for_each(|(key, value)| put(key, value));
        root.lines.push(line);
    };
    for row in 0..=records.len() {
        let next = (row < records.len()).then(|| records.get(row));
        if next.is_none_or(|record| !builder.accepts(&record)) {
            let block = builder.finish(blocks);
            blocks += 1;
            bytes += block.byte_count();
            table.merge_tags(block.tags_seen.iter().copied());
            assert_eq!(block.entry.directory.all_pieces().len(), block.values(id, source).count());
            block.values(id, source).for_each(|(key, value)| put(key, value));
            if !page.accepts(&block.entry) {
                finish_page(&mut page, &mut put);
            }
            page.push(block.entry);
        }
        if let Some(record) = next {
            builder.push(&record, row as u64).unwrap();
        }
    }
    finish_page(&mut page, &mut put);
    let entry = SourceEntry {
        names: vec![(ContigId(1), "2".into())],
        header: b"@HD\tVN:1.6\n@SQ\tSN:chr1\tLN:99999\n".to_vec(),
        contigs: vec![ContigId(0), ContigId(1)],
    };
    let (entry, root) = (entry.to_bytes(), root.to_bytes());
    table.sources.push(summary(source, records.len(), bytes, root.len(), entry.len()));
    let summary = table.sources[0].clone();
    summary
        .index_root_keys(table.id)
        .into_iter()
        .zip(cut(root.into()))
        .for_each(|(key, value)| put(key, value));
    summary.entry_keys(table.id).into_iter().zip(cut(entry.into())).for_each(|(key, value)| put(key, value));
    write_rows((&mut catalog, "samples"), |block, _| block, index_to_bytes, &mut put);
    write_features(&mut catalog, &mut put);
    variants::write(&mut catalog, &mut put);
    sequences::write(&mut catalog, &mut put);
    qualities::write(&mut catalog, &mut put);
    modelled::write(&mut catalog, &mut put);
    pieces::write(&mut catalog, &mut put);
    typed_rows::write(&mut catalog, &mut put);
    access::write(&mut catalog, &mut values);
    lifecycle::write(&mut catalog, &mut values);
    publication::write(&mut values);
    people::write(&mut values);
    let change = StoredCatalog::default().replaced_by(catalog);
    assert!(change.puts.len() > 1);
    values.extend(change.puts.into_iter().map(|(key, value)| (key.to_bytes(), value)));
    values
}

/// Rows of plain, nested and dictionary columns, in two blocks.
fn rows() -> [RecordBatch; 2] {
    let text = |row: i64| (row % 7 != 0).then(|| format!("sample {}", row % 5));
    let batch = |rows: std::ops::Range<i64>| {
        let numbers = Int64Array::from_iter(rows.clone().map(|row| (row % 3 != 0).then_some(row * row)));
        let strings = StringArray::from_iter(rows.clone().map(text));
        let keys: DictionaryArray<Int32Type> = strings.iter().collect();
        let items = ListArray::from_iter_primitive::<Float64Type, _, _>(
            rows.map(|row| (row % 4 != 0).then(|| (0..row % 4).map(move |n| Some((row * n) as f64 / 8.0)))),
        );
        let arrays: [(&str, ArrayRef); 4] = [
            ("number", Arc::new(numbers)),
            ("text", Arc::new(strings)),
            ("key", Arc::new(keys)),
            ("items", Arc::new(items)),
        ];
        RecordBatch::try_from_iter_with_nullable(arrays.map(|(name, array)| (name, array, true))).unwrap()
    };
    [batch(0..300), batch(300..450)]
}

/// Writes a table of rows as an ingest would.
fn write_rows(
    (catalog, name): (&mut Catalog, &str),
    finish: fn(EncodedBlock, &RecordBatch) -> EncodedBlock,
    index_to_bytes: fn(&IndexPage) -> Vec<u8>,
    put: &mut dyn FnMut(Key, Bytes),
) {
    let source = catalog.take_source_id();
    let table = catalog.add_table("main", name, TableKind::Rows);
    let blocks =
        (0..).zip(rows()).map(|(number, batch)| finish(encode_rows(&batch, number).unwrap(), &batch));
    let blocks = Vec::from_iter(blocks);
    let bytes = blocks.iter().map(EncodedBlock::byte_count).sum();
    for block in &blocks {
        block.values(table.id, source).for_each(|(key, value)| put(key, value));
    }
    table.schema = rows()[0].schema();
    let (entries, zones): (_, Vec<_>) = blocks.into_iter().map(|block| (block.entry, block.zones)).unzip();
    let stored = index_to_bytes(&IndexPage::new(entries).with_zones(&zones));
    let summary = summary(source, 450, bytes, stored.len(), 0);
    let keys = summary.index_root_keys(table.id);
    keys.into_iter().zip(cut(stored.into())).for_each(|(key, value)| put(key, value));
    table.sources.push(summary);
}

/// Reads the rows back, from the catalog on.
fn read_rows(values: &Values, name: &str) -> Vec<RecordBatch> {
    let catalog = catalog(values);
    let table = catalog.table("main", name).unwrap();
    let summary = &table.sources[0];
    let index = index_from_bytes(&get(values, summary.index_root_keys(table.id))).unwrap();
    assert_eq!(index.rows(), summary.records);
    let batches = index.entries().map(|entry| {
        let reader = reader(values, table.id, summary, entry);
        let rows = RowRanges::all(reader.rows());
        let columns = (0..).zip(table.schema.fields());
        let columns = columns.map(|(number, field)| reader.value(number, field, &rows).unwrap()).collect();
        RecordBatch::try_new(table.schema.clone(), columns).unwrap()
    });
    batches.collect()
}

/// Writes a source that is one block, with its index.
fn write_source(
    table: &mut TableEntry,
    source: SourceId,
    (block, rows): (EncodedBlock, usize),
    put: &mut dyn FnMut(Key, Bytes),
) {
    block.values(table.id, source).for_each(|(key, value)| put(key, value));
    let bytes = block.byte_count();
    let page = IndexPage::new(vec![block.entry]);
    let stored = page.to_bytes();
    let line = IndexLine::new(&page, 0, stored.len());
    line.keys(table.id, source).into_iter().zip(cut(stored.into())).for_each(|(key, value)| put(key, value));
    let root = IndexRoot { lines: vec![line] }.to_bytes();
    let summary = summary(source, rows, bytes, root.len(), 0);
    let keys = summary.index_root_keys(table.id);
    keys.into_iter().zip(cut(root.into())).for_each(|(key, value)| put(key, value));
    table.sources.push(summary);
}

/// The strings of features: a short one, none, and one that takes so much room that its column is stored separately.
fn features() -> Vec<[String; 3]> {
    let mut state = 7_u64;
    let mut random = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        state >> 16
    };
    let strings = |row| [format!("gene {row}"), String::new(), format!("{:012x}{:012x}", random(), random())];
    (0..1_200).map(strings).collect()
}

/// Writes a table of features, of which row n spans 9n to 10n.
fn write_features(catalog: &mut Catalog, put: &mut dyn FnMut(Key, Bytes)) {
    let source = catalog.take_source_id();
    let table = catalog.add_table("main", "features", TableKind::Features);
    table.contigs = Contigs::new([Contig { name: "chr1".into(), length: None, md5: None }]).unwrap();
    let mut builder = TextBlockBuilder::new(3);
    for (row, strings) in (0_i64..).zip(features()) {
        let strings = strings.each_ref().map(|text| text.as_bytes());
        builder.push((Some(ContigId(0)), row * 9, row * 10), row.unsigned_abs(), &strings).unwrap();
    }
    let block = builder.finish(0);
    assert_eq!(block.groups.len(), 3);
    write_source(table, source, (block, 1_200), put);
}

/// Reads the strings of the features back, and checks where they are stored.
fn read_features(values: &Values) -> Vec<[String; 3]> {
    let catalog = catalog(values);
    let table = catalog.table("main", "features").unwrap();
    let summary = &table.sources[0];
    let root = IndexRoot::from_bytes(&get(values, summary.index_root_keys(table.id))).unwrap();
    let page = IndexPage::from_bytes(&get(values, root.lines[0].keys(table.id, summary.id))).unwrap();
    let reader = reader(values, table.id, summary, page.entry(0).unwrap());
    let rows = RowRanges::all(reader.rows());
    let (starts, ends) = (reader.start(&rows).unwrap(), reader.end(&rows).unwrap());
    for (row, index) in (0..).zip(starts.iter().zip(&ends)) {
        assert_eq!(index, (Some(row * 9), Some(row * 10)));
    }
    let strings = [0, 1, 2].map(|index| reader.text(index, &rows).unwrap());
    let rows = (0..rows.len()).map(|row| {
        strings.each_ref().map(|strings| strings.iter().nth(row).flatten().unwrap_or_default().to_owned())
    });
    rows.collect()
}

fn catalog(values: &Values) -> Arc<Catalog> {
    let found = |keys: Vec<Key>| Ok(keys.iter().map(|key| values.get(&key.to_bytes()).cloned()).collect());
    CatalogReader::default().read::<LayoutError>(found).unwrap().catalog
}

fn get(values: &Values, keys: impl IntoIterator<Item = Key>) -> Vec<u8> {
    keys.into_iter().flat_map(|key| values[&key.to_bytes()].to_vec()).collect()
}

/// Reads every record back, in the order of the file, from the catalog on.
fn read(values: &Values, regions: Option<&RegionSet>) -> Records {
    let catalog = catalog(values);
    let table = catalog.table("main", "reads").unwrap();
    let summary = &table.sources[0];
    let entry = SourceEntry::from_bytes(&get(values, summary.entry_keys(table.id))).unwrap();
    assert!(entry.header.starts_with(b"@HD"));
    let root = IndexRoot::from_bytes(&get(values, summary.index_root_keys(table.id))).unwrap();
    assert_eq!(root.records(), summary.records);
    let mut found = Records::default();
    for line in root.lines.iter().filter(|line| regions.is_none_or(|regions| line.overlaps(regions))) {
        let page = IndexPage::from_bytes(&get(values, line.keys(table.id, summary.id))).unwrap();
        let blocks = regions.map_or_else(|| (0..page.len()).collect(), |regions| overlap(&page, regions));
        for block in blocks {
            read_block(values, table.id, summary, page.entry(block).unwrap(), &mut found);
        }
    }
    found
}

fn read_block(
    values: &Values,
    table: TableId,
    summary: &SourceSummary,
    entry: BlockEntry,
    found: &mut Records,
) {
    assert!(!entry.pieces([Field::Qname, Field::Seq]).is_empty());
    let reader = reader(values, table, summary, entry);
    let rows = RowRanges::all(reader.rows());
    let mut ordinals = Vec::new();
    reader.read_records(&rows, found, &mut ordinals).unwrap();
    assert!(ordinals.is_sorted());
}

/// Returns the reader of a block with all of its pieces.
fn reader(values: &Values, table: TableId, summary: &SourceSummary, entry: BlockEntry) -> BlockReader {
    let mut reader = BlockReader::new(entry.clone());
    for piece in entry.directory.all_pieces() {
        reader.insert(piece, values[&entry.key(table, summary.id, piece).to_bytes()].clone());
    }
    reader
}

fn path(version: u16) -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), "tests/fixtures", &format!("version_{version}.kv")].iter().collect()
}

/// A fixture file: for each key, ascending, length u32, key, length u32, value.
fn parse(bytes: &[u8]) -> Values {
    let mut values = Values::new();
    let mut rest = bytes;
    let mut take = || {
        let (length, tail) = rest.split_first_chunk::<4>()?;
        let (head, tail) = tail.split_at(u32::from_le_bytes(*length) as usize);
        rest = tail;
        Some(head)
    };
    while let (Some(key), Some(value)) = (take(), take()) {
        values.insert(key.to_vec(), Bytes::copy_from_slice(value));
    }
    values
}

#[test]
fn a_table_comes_back() {
    let values = write();
    let (found, expected) = (read(&values, None), records());
    assert!(found.iter().eq(expected.iter()));
    assert!(values.keys().is_sorted());
    assert_eq!(read_rows(&values, "samples"), rows());
    assert_eq!(read_features(&values), features());
    variants::check(&values, FORMAT_VERSION);
    sequences::check(&values);
    let all = Interval::ALL;
    let regions = RegionSet::from_iter([(ContigId(1), all)]);
    assert_eq!(read(&values, Some(&regions)).len(), 400);
}

#[test]
fn every_version_stays_readable() {
    let mut bytes = Vec::new();
    for (key, value) in &write() {
        for part in [key.as_slice(), value] {
            bytes.extend_from_slice(&(part.len() as u32).to_le_bytes());
            bytes.extend_from_slice(part);
        }
    }
    if std::env::var_os("WRITE_FIXTURE").is_some() && !path(FORMAT_VERSION).try_exists().unwrap() {
        fs::write(path(FORMAT_VERSION), bytes).unwrap();
    }
    let expected = records();
    for version in 1..=FORMAT_VERSION {
        let values = parse(&fs::read(path(version)).unwrap());
        assert!(read(&values, None).iter().eq(expected.iter()), "version {version}");
        if version >= 2 {
            assert_eq!(read_rows(&values, "samples"), rows(), "version {version}");
        }
        if version >= 5 {
            assert_eq!(read_features(&values), features(), "version {version}");
        }
        if version >= 6 {
            variants::check(&values, version);
        }
        if version >= 7 {
            sequences::check(&values);
        }
        if version >= 10 {
            lifecycle::check(&values);
        }
        if version >= 12 {
            qualities::check(&values);
            lifecycle::check_indexes(&values);
        }
        if version >= 13 {
            access::check(&values, version);
        }
        if version >= 14 {
            lifecycle::check_owners(&values);
        }
        if version >= 15 {
            modelled::check(&values);
        }
        if version >= 16 {
            access::check_identities(&values);
        }
        if version >= 17 {
            publication::check(&values);
        }
        if version >= 18 {
            people::check(&values);
        }
        if version >= 19 {
            pieces::check(&values);
        }
        if version >= 20 {
            typed_rows::check(&values);
        }
    }
}
