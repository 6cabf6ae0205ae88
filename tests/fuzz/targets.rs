//! The bodies of the fuzz targets: each passes bytes to one decoder, and checks the law that holds for any
//! bytes.
//!
//! The targets in the directory `fuzz` include this file, and so do the tests beside it. A body panics where a
//! law is broken; an error is a right answer. Stored structures lie under a checksum, which no random change
//! would get past, so their bodies take the payload and seal it themselves.

use std::{
    collections::BTreeMap,
    io::{Cursor, Write as _},
    sync::Arc,
};

use arrow_array::{Array, RecordBatch};
use bytes::Bytes;
use genomdb_formats::{
    Aliases, AssemblyReader, BatchReader, BgzfWriter, CramIndex, FastaFile, FeatureReader, IndexedFormat,
    OpenOptions, ReadOptions, RegionIndex, SequenceReader, Source, Survey, TabularLayout, TabularReader,
    Tolerance, VariantReader, feature_columns, open, put_feature, put_sequences, put_variant, sam,
    variant_columns, variant_contigs,
};
use genomdb_genome::{ContigId, Interval, Lines, RegionSet, alignment::Records, schema::alignment::TagField};
use genomdb_layout::{
    FORMAT_VERSION, LayoutError,
    block::{BlockEntry, BlockReader, ColumnGroup, PageDirectory, RowRanges, cut},
    catalog::{Catalog, CatalogReader, JournalEntry, LeaseEntry, SourceEntry, StoredCatalog, TokenEntry},
    history::{HistoryEntry, Retired},
    index::{IndexLine, IndexPage, IndexRoot, overlap},
    key::{Key, SourceId, TableId},
    pack::{ArchiveEntry, Backup, ClientItem, PackManifest, Publication, Writer},
    rows::{index_from_bytes, index_to_bytes},
};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

/// Checks that a statement prints as a text that parses to the same statement, and that an error can be
/// shown.
#[allow(deprecated, reason = "only the released tree has a text")]
pub(crate) fn parse_query(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    match genomdb_grammar::parse(&text) {
        Err(error) => assert!(!error.render(&text).is_empty()),
        Ok(statement) => {
            let printed = statement.to_string();
            let again = genomdb_grammar::parse(&printed);
            let again = again.unwrap_or_else(|error| panic!("{}", error.render(&printed)));
            assert_eq!(again, statement, "{printed}");
        }
    }
}

/// Checks that a key that can be read has these bytes again.
pub(crate) fn decode_key(bytes: &[u8]) {
    if let Ok(key) = Key::from_bytes(bytes) {
        assert_eq!(key.to_bytes(), bytes);
    }
}

/// Reads a catalog of one page, whose parts are these bytes.
pub(crate) fn read_catalog(parts: &[u8]) -> Result<Arc<Catalog>, LayoutError> {
    let (page, checksum) = (sealed(parts), xxh3_128(parts));
    // Versions 0, and one page.
    let mut root = vec![0, 0, 0, 1];
    root.extend_from_slice(&checksum.to_le_bytes());
    put_length(&mut root, page.len());
    let pieces =
        (0..).zip(cut(page.into())).map(|(piece, value)| (Key::CatalogPage { checksum, piece }, value));
    let values = pieces.chain([(Key::Catalog, sealed(&root).into())]).collect();
    read_stored(&values)
}

/// Reads a catalog of layout 1 or 2, which lay in one value.
pub(crate) fn read_old_catalog(payload: &[u8]) -> Result<Arc<Catalog>, LayoutError> {
    read_stored(&BTreeMap::from([(Key::Catalog, sealed_as(2, payload).into())]))
}

fn read_stored(values: &BTreeMap<Key, Bytes>) -> Result<Arc<Catalog>, LayoutError> {
    let get = |keys: Vec<Key>| Ok(keys.iter().map(|key| values.get(key).cloned()).collect());
    CatalogReader::default().read(get).map(|stored| stored.catalog)
}

/// Checks that a catalog or a journal entry that can be read can be written and read again.
pub(crate) fn catalog(payload: &[u8]) {
    let bytes = sealed(payload);
    for catalog in [read_catalog(payload), read_old_catalog(payload)].into_iter().flatten() {
        let stored = StoredCatalog::default().replaced_by(Catalog::clone(&catalog));
        assert_eq!(read_stored(&stored.puts.into_iter().collect()).as_ref(), Ok(&catalog));
        for table in &catalog.tables {
            assert_eq!(
                catalog.table(&table.dataset, &table.name).map(|found| &found.name),
                Some(&table.name)
            );
            // Sums over the sources of a table must not overflow.
            let _ = table.records();
        }
    }
    if let Ok(entry) = JournalEntry::from_bytes(&bytes) {
        assert_eq!(JournalEntry::from_bytes(&entry.to_bytes()), Ok(entry));
    }
    if let Ok(lease) = LeaseEntry::from_bytes(&bytes) {
        assert_eq!(LeaseEntry::from_bytes(&lease.to_bytes()), Ok(lease));
    }
    if let Ok(token) = TokenEntry::from_bytes(&bytes) {
        assert_eq!(TokenEntry::from_bytes(&token.to_bytes()), Ok(token));
    }
}

/// Checks that an entry of the history, of an archive or of a backup that can be read can be written and read again.
pub(crate) fn history(payload: &[u8]) {
    fn round_trip<T: PartialEq + std::fmt::Debug>(
        bytes: &[u8],
        read: fn(&[u8]) -> Result<T, LayoutError>,
        write: impl Fn(&T) -> Vec<u8>,
    ) {
        if let Ok(value) = read(bytes) {
            assert_eq!(read(&write(&value)), Ok(value));
        }
    }
    let bytes = sealed(payload);
    round_trip(&bytes, HistoryEntry::from_bytes, HistoryEntry::to_bytes);
    round_trip(&bytes, Retired::from_bytes, Retired::to_bytes);
    round_trip(&bytes, PackManifest::from_bytes, PackManifest::to_bytes);
    round_trip(&bytes, ArchiveEntry::from_bytes, ArchiveEntry::to_bytes);
    round_trip(&bytes, Backup::from_bytes, Backup::to_bytes);
    round_trip(&bytes, Publication::from_bytes, Publication::to_bytes);
    round_trip(&bytes, Writer::from_bytes, Writer::to_bytes);
    round_trip(&bytes, ClientItem::from_bytes, |items| ClientItem::to_bytes(items));
}

/// Checks that a source entry that can be read can be written and read again.
pub(crate) fn source_entry(payload: &[u8]) {
    if let Ok(entry) = SourceEntry::from_bytes(&sealed(payload)) {
        assert_eq!(SourceEntry::from_bytes(&entry.to_bytes()), Ok(entry));
    }
    if let Ok((entry, Some(link))) = SourceEntry::with_link(&sealed(payload)) {
        assert_eq!(SourceEntry::with_link(&entry.to_bytes_of_link(&link)), Ok((entry, Some(link))));
    }
}

/// Checks that an index page or root that can be read can be written, read again, and asked.
pub(crate) fn index_page(payload: &[u8]) {
    let bytes = sealed(payload);
    let mut regions: RegionSet = [(ContigId(0), Interval::ALL)].into_iter().collect();
    regions.unplaced = true;
    if let Ok(page) = IndexPage::from_bytes(&bytes) {
        assert_eq!(IndexPage::from_bytes(&page.to_bytes()).as_ref(), Ok(&page));
        let found = overlap(&page, &regions);
        assert!(found.is_sorted() && found.iter().all(|&index| index < page.len()), "IX-1");
        let line = IndexLine::new(&page, 0, bytes.len());
        assert!(found.is_empty() || line.overlaps(&regions), "IX-1");
        assert!(!line.keys(TableId(1), SourceId(1)).is_empty());
    }
    if let Ok(root) = IndexRoot::from_bytes(&bytes) {
        assert_eq!(IndexRoot::from_bytes(&root.to_bytes()).as_ref(), Ok(&root));
        assert!(root.overlap(&regions).count() <= root.lines.len());
        let _ = (root.records(), root.blocks(), root.bytes());
    }
}

/// Checks that a chunk index that can be read can be written and read again, and names its pieces.
pub(crate) fn chunk_index(payload: &[u8]) {
    if let Ok(index) = index_from_bytes(&sealed(payload)) {
        assert_eq!(index_from_bytes(&index_to_bytes(&index)).as_ref(), Ok(&index));
        let _ = index.rows();
        let small = |directory: &&PageDirectory| directory.total_bytes() <= BLOCK_BYTES_MAX;
        for directory in index.directories().iter().filter(small) {
            let pieces = directory.all_pieces();
            let bytes: usize = pieces.iter().map(|piece| directory.piece_bytes(*piece)).sum();
            assert!(bytes as u64 == directory.total_bytes() && pieces.is_sorted());
        }
    }
}

/// Decodes the columns of a table of rows: each is an array with a value for each row, or an error.
///
/// The input is a length (u32, little-endian), the payload of a catalog of that length, the number of rows (u8),
/// and the array of a column, which every column is read from.
pub(crate) fn decode_chunk(bytes: &[u8]) {
    let Some((length, rest)) = bytes.split_first_chunk() else { return };
    let Some((payload, rest)) = rest.split_at_checked(u32::from_le_bytes(*length) as usize) else { return };
    let Some(([rows], array)) = rest.split_first_chunk() else { return };
    let Ok(catalog) = read_catalog(payload) else { return };
    // The number of rows takes one byte of a varint, and the page is not compressed.
    let mut page = vec![0, 0, 0, 0, 6, rows & 0x7f, 0];
    put_length(&mut page, array.len());
    page.extend_from_slice(array);
    let sum = (xxh3_64(page.get(4..).unwrap_or_default()) as u32).to_le_bytes();
    page.splice(..4, sum);
    let Some(index) = one_page(u32::from(rows & 0x7f), page.len() as u32) else { return };
    let Some(entry) = index.entry(0) else { return };
    let pieces = entry.directory.all_pieces();
    let mut reader = BlockReader::new(entry);
    pieces.into_iter().zip(cut(page.into())).for_each(|(piece, value)| reader.insert(piece, value));
    let rows = RowRanges::all(reader.rows());
    for field in catalog.tables.iter().flat_map(|table| table.schema.fields()) {
        if let Ok(array) = reader.value(0, field, &rows) {
            assert_eq!((array.len(), array.data_type()), (rows.len(), field.data_type()));
            // Any array that was decoded can be printed.
            let _ = format!("{array:?}");
        }
    }
}

/// Returns the index of a source of rows with one column, whose only page has `bytes` bytes.
fn one_page(rows: u32, bytes: u32) -> Option<IndexPage> {
    let mut payload = vec![1, 1];
    put_length(&mut payload, rows as usize);
    put_length(&mut payload, bytes as usize);
    index_from_bytes(&sealed(&payload)).ok()
}

/// The most bytes of a block that [`decode_block`] puts together.
const BLOCK_BYTES_MAX: u64 = 1 << 20;

/// Decodes the columns of the blocks that an index page names: each is an array with a value for each row, or
/// an error.
///
/// The input is a length (u32, little-endian), the payload of an index page of that length, and the bytes of
/// the blocks in the order of their pieces; missing ones are zeros.
pub(crate) fn decode_block(bytes: &[u8]) {
    let Some((length, rest)) = bytes.split_first_chunk() else { return };
    let length = u32::from_le_bytes(*length) as usize;
    let Some((payload, mut rest)) = rest.split_at_checked(length) else { return };
    let Ok(page) = IndexPage::from_bytes(&sealed(payload)) else { return };
    for entry in page.entries().take(4) {
        if entry.directory.total_bytes() <= BLOCK_BYTES_MAX {
            let reader = block(entry, &mut rest);
            let rows = reader.rows();
            read_columns(&reader, &RowRanges::all(rows));
            read_columns(&reader, &RowRanges::from_ranges(rows, [rows / 3..rows / 2, rows - 1..rows]));
        }
    }
}

/// Gives a block's reader its pieces, taken off `rest`, and corrects the checksum of each page.
fn block(entry: BlockEntry, rest: &mut &[u8]) -> BlockReader {
    let directory = entry.directory.clone();
    let mut reader = BlockReader::new(entry);
    let mut groups: Vec<ColumnGroup> = directory.pages().iter().map(|page| page.group).collect();
    groups.dedup();
    for group in groups {
        let (taken, left) = rest.split_at(rest.len().min(directory.group_bytes(group) as usize));
        *rest = left;
        let mut bytes = taken.to_vec();
        bytes.resize(directory.group_bytes(group) as usize, 0);
        for page in directory.pages().iter().filter(|page| page.group == group) {
            let range = page.offset as usize..(page.offset + page.length) as usize;
            let page = bytes.get_mut(range).and_then(|page| page.split_first_chunk_mut::<4>());
            if let Some((sum, rest)) = page {
                *sum = checksum(rest);
            }
        }
        for (number, piece) in (0..).zip(cut(bytes.into())) {
            reader.insert(genomdb_layout::block::Piece { group, number }, piece);
        }
    }
    reader
}

fn read_columns(reader: &BlockReader, rows: &RowRanges) {
    let lengths = [
        reader.flag(rows).map(|array| array.len()),
        reader.start(rows).map(|array| array.len()),
        reader.end(rows).map(|array| array.len()),
        reader.mapq(rows).map(|array| array.len()),
        reader.ordinal(rows).map(|array| array.len()),
        reader.mate_contig(rows).map(|array| array.len()),
        reader.mate_start(rows).map(|array| array.len()),
        reader.tlen(rows).map(|array| array.len()),
        reader.qname(rows).map(|array| array.len()),
        reader.cigar(rows).map(|array| array.len()),
        reader.seq(rows).map(|array| array.len()),
        reader.qual(rows).map(|array| array.len()),
        reader.read_group(rows).map(|array| array.len()),
    ];
    assert!(lengths.iter().flatten().all(|&length| length == rows.len()), "{lengths:?}");
    for column in reader.entry().directory.tags() {
        if let Ok(array) = reader.tag(TagField::new(column.key, &[column.kind]), rows) {
            assert_eq!(array.len(), rows.len());
        }
    }
    let (mut records, mut ordinals) = (Records::default(), Vec::new());
    if reader.read_records(rows, &mut records, &mut ordinals).is_ok() {
        assert_eq!((records.len(), ordinals.len()), (rows.len(), rows.len()));
    }
}

/// Reads bytes as SAM text, or as any other format that they are.
pub(crate) fn read_sam(bytes: &[u8]) {
    read_alignments(bytes.to_vec());
}

/// Reads bytes as a BAM inside its compression, from after the magic number.
pub(crate) fn read_bam(bytes: &[u8]) {
    read_alignments([b"BAM\x01", bytes].concat());
}

/// Reads bytes as a CRAM, from after the magic number.
pub(crate) fn read_cram(bytes: &[u8]) {
    read_alignments([b"CRAM", bytes].concat());
}

/// Checks that records that a codec lets pass are lines of text with their eleven fields.
fn read_alignments(bytes: Vec<u8>) {
    let source = Source::Reader { name: "fuzz".to_owned(), reader: Box::new(Cursor::new(bytes)) };
    let Ok(mut reader) = open(source, &OpenOptions { reference: None, threads: 1 }) else { return };
    let contigs = reader.header().contigs.clone();
    let mut records = Records::default();
    while matches!(reader.read_batch(&mut records, 1 << 16), Ok(true)) {
        assert!(!records.is_empty(), "a batch has a record at least");
        for record in records.iter() {
            let mut writer = sam::Writer::new(Vec::new());
            let written = writer.write(&record, &contigs);
            let line = writer.into_inner();
            assert!(written.is_ok() && line.split(|&byte| byte == b'\t').count() >= 11);
            assert_eq!(line.iter().filter(|&&byte| byte == b'\n').count(), 1);
        }
        records.clear();
    }
}

/// Checks that features that can be read are written as they were, and that their attributes can be read.
pub(crate) fn read_features(bytes: &[u8]) {
    let source = || Source::Reader { name: "fuzz".to_owned(), reader: Box::new(Cursor::new(bytes.to_vec())) };
    let options = OpenOptions { reference: None, threads: 1 };
    let Ok(survey) = Survey::of(source(), &options) else { return };
    let (format, contigs) = (survey.format, survey.header.contigs.clone());
    let opened = FeatureReader::open(source(), &options, Tolerance::default(), survey);
    let Ok(mut reader) = opened else { return };
    let mut lines = Lines::default();
    while matches!(reader.read_batch(&mut lines, 1 << 16), Ok(true)) {
        for line in lines.iter() {
            assert!(line.start <= line.end, "a feature ends behind its start");
            let contig = line.contig.and_then(|id| contigs.get(id)).map_or(".", |contig| &*contig.name);
            let (texts, mut again) = (feature_columns(format, &line), Vec::new());
            put_feature(format, contig.as_bytes(), (line.start, line.end), &texts, &mut again);
            assert_eq!(again.escape_ascii().to_string(), line.text.escape_ascii().to_string());
            format.attributes(&String::from_utf8_lossy(&texts.attributes), |_, _| {});
        }
        lines.clear();
    }
}

/// Checks that variants that can be read are written as they were.
pub(crate) fn read_variants(bytes: &[u8]) {
    let source = || Source::Reader { name: "fuzz".to_owned(), reader: Box::new(Cursor::new(bytes.to_vec())) };
    let options = OpenOptions { reference: None, threads: 1 };
    let Ok(contigs) = variant_contigs(source(), &options) else { return };
    let opened = VariantReader::open(source(), &options, Tolerance::default(), Some(contigs));
    let Ok(mut reader) = opened else { return };
    let (contigs, samples) = (reader.header().contigs.clone(), reader.header().samples.len());
    let mut lines = Lines::default();
    while matches!(reader.read_batch(&mut lines, 1 << 16), Ok(true)) {
        for line in lines.iter() {
            assert!(line.start <= line.end, "a variant ends behind its start");
            let contig = line.contig.and_then(|id| contigs.get(id)).map_or("", |contig| &*contig.name);
            let texts = variant_columns(&line);
            let info: Vec<_> = texts.info().collect();
            let of_info = |id: &[u8]| {
                info.iter().find(|(key, _)| *key == id).map(|(_, value)| value.to_vec()).unwrap_or_default()
            };
            let (ids, mut calls) = (texts.format_ids().collect::<Vec<_>>(), BTreeMap::new());
            texts.each_call(|sample, field, value| {
                calls.insert((sample, ids.get(field).copied()), value.to_vec());
            });
            let call = |sample, id: &[u8]| calls.get(&(sample, Some(id))).cloned().unwrap_or_default();
            let mut again = Vec::new();
            put_variant(contig.as_bytes(), line.start, &texts.all(), of_info, (samples, call), &mut again);
            assert_eq!(again.escape_ascii().to_string(), line.text.escape_ascii().to_string());
        }
        lines.clear();
    }
}

/// Checks that a tabular file that can be read has the rows of its lines, in the columns that were found.
pub(crate) fn read_tabular(bytes: &[u8]) {
    let source = || Source::Reader { name: "fuzz".to_owned(), reader: Box::new(Cursor::new(bytes.to_vec())) };
    let options = OpenOptions { reference: None, threads: 1 };
    for header in [None, Some(true), Some(false)] {
        let mut read = ReadOptions::default();
        read.header = header;
        let Ok(sheet) = TabularLayout::with_options(source(), (&options, read), Tolerance::default(), None)
        else {
            continue;
        };
        let schema = Arc::clone(sheet.schema());
        let mut reader = TabularReader::open(source(), &options, sheet).expect("it was read before");
        // The types fit all values, so that no row is an error.
        while let Some(batch) = reader.next_batch().expect("it was read before") {
            assert!(batch.num_rows() > 0 && batch.schema() == schema);
        }
    }
}

/// Checks that sequences that can be read are the same after they were written as text again.
pub(crate) fn read_sequences(bytes: &[u8]) {
    let read = |bytes: &[u8]| -> Option<Vec<RecordBatch>> {
        let source =
            Source::Reader { name: "fuzz".to_owned(), reader: Box::new(Cursor::new(bytes.to_vec())) };
        let options = OpenOptions { reference: None, threads: 1 };
        let mut reader = SequenceReader::open(source, &options, Tolerance::default()).ok()?;
        std::iter::from_fn(|| reader.next_batch().transpose()).collect::<Result<_, _>>().ok()
    };
    let Some(batches) = read(bytes) else { return };
    let mut text = Vec::new();
    batches.iter().for_each(|batch| put_sequences(batch, &mut text));
    assert_eq!(read(&text).as_ref(), Some(&batches), "{}", text.escape_ascii());
}

/// Reads bytes as a BAI, TBI, CSI or CRAI, and requests regions. noodles expects TBI and CSI in BGZF.
pub(crate) fn read_index(bytes: &[u8]) {
    let mut compressed = BgzfWriter::new(Vec::new());
    compressed.write_all(bytes).expect("it is in memory");
    let compressed = compressed.finish().expect("it is in memory");
    let regions = [(0, 0, 1 << 29), (0, 20_000, 20_001), (1, 0, 100), (1, 1 << 40, (1 << 40) + 1)];
    for (bytes, format) in [(bytes, IndexedFormat::Bam), (&compressed, IndexedFormat::Vcf)] {
        if let Ok(Some(index)) = RegionIndex::of("fuzz", bytes.to_vec(), format) {
            for (contig, start, end) in regions {
                assert!(index.chunks(contig, start, end).is_sorted());
            }
            index.ends_in(&compressed, compressed.len() as u64);
        }
    }
    if let Ok(index) = CramIndex::of("fuzz", bytes) {
        let found = regions.into_iter().flat_map(|(contig, start, end)| index.containers(contig, start, end));
        assert!(found.chain(index.unplaced()).all(|bytes| bytes.start <= bytes.end));
    }
}

/// Checks that JSON lines which can be read have the columns that were found.
pub(crate) fn read_json(bytes: &[u8]) {
    let source =
        |_| Source::Reader { name: "fuzz".to_owned(), reader: Box::new(Cursor::new(bytes.to_vec())) };
    let options = OpenOptions { reference: None, threads: 1 };
    let Ok(mut reader) = BatchReader::of_json(source, &options, None) else { return };
    while let Ok(Some(batch)) = reader.next_batch() {
        assert_eq!(batch.schema_ref(), reader.schema());
    }
}

/// Reads a FASTA as a reference, whole and by position. A NUL may divide it from its `.fai`.
pub(crate) fn read_reference(bytes: &[u8]) {
    let mut parts = bytes.splitn(2, |byte| *byte == 0);
    let fasta = parts.next().unwrap_or_default();
    let source =
        |_| Source::Reader { name: "fuzz".to_owned(), reader: Box::new(Cursor::new(fasta.to_vec())) };
    let options = OpenOptions { reference: None, threads: 1 };
    if let Ok(mut reader) = AssemblyReader::open(source, &options, Tolerance::default(), &Aliases::default())
    {
        while matches!(reader.read_batch(&mut Lines::default(), 1 << 16), Ok(true)) {}
    }
    let directory = tempfile::tempdir().expect("a temporary directory");
    for (name, bytes) in [("a.fa", Some(fasta)), ("a.fa.fai", parts.next())] {
        bytes
            .map(|bytes| std::fs::write(directory.path().join(name), bytes))
            .transpose()
            .expect("a temporary file");
    }
    let Ok(file) = FastaFile::open(&directory.path().join("a.fa")) else { return };
    for (name, bases) in [("a", 0..1000), ("b", 3..9), ("a", 1 << 40..1 << 41)] {
        assert!(file.bases(name, bases).unwrap_or_default().chars().count() <= fasta.len());
    }
}

/// Frames a payload as it is stored: `checksum u32 · version u16 · compression u8 · length varint · bytes`,
/// uncompressed.
pub(crate) fn sealed(payload: &[u8]) -> Vec<u8> {
    sealed_as(FORMAT_VERSION, payload)
}

fn sealed_as(version: u16, payload: &[u8]) -> Vec<u8> {
    let mut framed = version.to_le_bytes().to_vec();
    framed.push(0);
    put_length(&mut framed, payload.len());
    framed.extend_from_slice(payload);
    [&checksum(&framed)[..], &framed].concat()
}

fn put_length(out: &mut Vec<u8>, mut length: usize) {
    while length >= 0x80 {
        out.push(length as u8 | 0x80);
        length >>= 7;
    }
    out.push(length as u8);
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    (xxh3_64(bytes) as u32).to_le_bytes()
}
