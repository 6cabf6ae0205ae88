//! Generates a file, loads it into a data directory, and reads the directory's contents.

use std::{fmt::Write, io, path::Path};

use genomdb_formats::{Header, Source, sam};
use genomdb_loader::{
    CancelToken, Config, Database, LoadError, LoadReport, LoadRequest, Progress, catalog::read_catalog, load,
    read::read_source,
};
use genomdb_storage::{KeyRange, ScanLimit, Storage};
use rand::{RngExt, SeedableRng, rngs::StdRng};

/// Generates a SAM file that compresses badly.
pub(crate) fn sam(count: usize, sorted: bool, seed: u64) -> String {
    let mut random = StdRng::seed_from_u64(seed);
    let mut text = "@SQ\tSN:chr1\tLN:1000000\n".to_owned();
    let mut positions: Vec<u32> = (0..count).map(|_| random.random_range(1..900_000)).collect();
    if sorted {
        positions.sort_unstable();
    }
    for position in positions {
        let name: u64 = random.random();
        let bases: String = (0..100).map(|_| char::from(b"ACGT"[random.random_range(0..4)])).collect();
        let qualities: String = (0..100).map(|_| char::from(random.random_range(b'#'..=b'J'))).collect();
        writeln!(text, "{name}\t0\tchr1\t{position}\t60\t100M\t*\t0\t0\t{bases}\t{qualities}\tXN:Z:{name}")
            .unwrap();
    }
    text
}

/// Opens a data directory whose files stay small.
pub(crate) fn open(directory: &Path) -> Database {
    let config = genomdb_storage::Config {
        segment_bytes: 1 << 20,
        checkpoint_bytes: 1 << 20,
        disk_reserve_bytes: 1 << 20,
        ..genomdb_storage::Config::default()
    };
    Database::unchecked(Storage::open(directory.join("data"), config).unwrap())
}

/// Tells whether a load has begun to write, and is not finished.
pub(crate) fn has_journal(database: &Database) -> bool {
    let journals = KeyRange::prefix(genomdb_layout::key::journals_prefix());
    !database.scan_keys_blocking(&journals, ScanLimit::default()).unwrap().entries.is_empty()
}

/// Loads text as the file `name`; a spill goes into `directory`.
pub(crate) fn load_from(
    database: &Database,
    directory: &Path,
    reader: impl io::Read + Send + 'static,
    name: &str,
    on_progress: &(dyn Fn(Progress) + Sync),
) -> Result<LoadReport, LoadError> {
    let source = Source::Reader { name: name.to_owned(), reader: Box::new(reader) };
    let mut config = Config {
        memory_bytes: 500_000,
        batch_bytes: 20_000,
        write_bytes: 20_000,
        spill_folder: directory.join("spill"),
        ..Config::default()
    };
    config.block.records_max = 100;
    let request = LoadRequest { config, ..LoadRequest::new(source, "main", "reads") };
    load(database, request, on_progress, &CancelToken::new())
}

/// Loads a text that cannot fail.
pub(crate) fn load_text(database: &Database, directory: &Path, text: &str, name: &str) -> LoadReport {
    let reader = io::Cursor::new(text.as_bytes().to_vec());
    load_from(database, directory, reader, name, &|_| {}).unwrap()
}

/// Returns a source as SAM text.
pub(crate) fn dump(database: &Database, source: &str) -> String {
    let catalog = read_catalog(database).unwrap();
    let mut reader = read_source(database, &catalog, "main", "reads", source, Config::default()).unwrap();
    let header = Header { text: reader.header_text().to_vec(), ..Header::default() };
    let mut writer = sam::Writer::new(Vec::new());
    writer.write_header(&header).unwrap();
    while let Some(records) = reader.next_batch().unwrap() {
        for record in records.iter() {
            writer.write(&record, reader.contigs()).unwrap();
        }
    }
    String::from_utf8(writer.into_inner()).unwrap()
}

/// Returns the names of the sources of the table.
pub(crate) fn sources(database: &Database) -> Vec<String> {
    let catalog = read_catalog(database).unwrap();
    let tables = catalog.tables.iter();
    tables.flat_map(|table| table.sources.iter().map(|source| source.name.clone())).collect()
}

/// Counts every key.
pub(crate) fn key_count(database: &Database) -> usize {
    let mut count = 0;
    let mut next = Some(KeyRange::all());
    while let Some(range) = next {
        let page = database.scan_keys_blocking(&range, ScanLimit::default()).unwrap();
        // The history of the catalog expires by itself.
        count += page.entries.iter().filter(|key| key.first() != Some(&12)).count();
        next = page.next;
    }
    count
}
