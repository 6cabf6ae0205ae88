//! Records that a load could not read: kept in a file while it runs, and then rows of a table beside its own.
//!
//! The rows go the way of every ingest, but one change of the catalog makes them visible together with the load
//! (LOAD-1): there is no load whose records are missing in both tables.

use std::{
    fs,
    io::{self, BufReader, BufWriter, Read, Write},
    path::{Path, PathBuf},
    sync::Arc,
};

use arrow_array::{ArrayRef, RecordBatch, StringArray, UInt64Array};
use arrow_schema::{DataType, Field, Schema, SchemaRef};
use genomdb_formats::RejectedRecord;
use genomdb_layout::catalog::Catalog;
use genomdb_storage::TempFile;

use crate::{
    CancelToken, Config, Database, IngestMode, IngestRequest, LoadError, RejectedRecords,
    catalog::read_catalog,
    ingest::{self, Unpublished},
};

/// The suffix of this table's name, after the name of the load's own table.
const SUFFIX: &str = "_set_aside";

/// About the bytes of text in a batch of rows.
const BATCH_BYTES: usize = 4 << 20;

/// Records that were rejected so far.
#[derive(Debug)]
pub(crate) struct Log {
    directory: PathBuf,
    /// The file of the records, created for the first of them.
    file: Option<BufWriter<TempFile>>,
    records: u64,
}

impl Log {
    /// Creates an empty log; `directory` is for its file.
    pub(crate) fn new(directory: &Path) -> Self {
        Self { directory: directory.to_owned(), file: None, records: 0 }
    }

    /// Returns the number of records.
    pub(crate) fn records(&self) -> u64 {
        self.records
    }

    pub(crate) fn push(&mut self, records: &[RejectedRecord]) -> Result<(), LoadError> {
        if records.is_empty() {
            return Ok(());
        }
        self.write(records).map_err(|source| LoadError::Spill { folder: self.directory.clone(), source })
    }

    fn write(&mut self, records: &[RejectedRecord]) -> io::Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            None => {
                fs::create_dir_all(&self.directory)?;
                self.file.insert(BufWriter::new(TempFile::new_in(&self.directory)?))
            }
        };
        for RejectedRecord { record, name, reason, text } in records {
            file.write_all(&record.to_le_bytes())?;
            for field in [name.as_deref(), Some(reason), text.as_deref()] {
                // No line has 2^32 bytes.
                let length = field.map_or(u32::MAX, |field| field.len() as u32);
                file.write_all(&length.to_le_bytes())?;
                file.write_all(field.unwrap_or_default().as_bytes())?;
            }
            self.records += 1;
        }
        Ok(())
    }

    /// Opens the file at the first record.
    fn read(&mut self) -> io::Result<Option<BufReader<TempFile>>> {
        let Some(file) = &mut self.file else { return Ok(None) };
        file.flush()?;
        Ok(Some(BufReader::new(file.get_ref().reader_at(0))))
    }
}

fn read_record(file: &mut impl Read) -> io::Result<RejectedRecord> {
    let mut number = [0; 8];
    file.read_exact(&mut number)?;
    let mut field = || -> io::Result<Option<String>> {
        let mut length = [0; 4];
        file.read_exact(&mut length)?;
        let length = u32::from_le_bytes(length);
        if length == u32::MAX {
            return Ok(None);
        }
        let mut text = String::new();
        file.take(length.into()).read_to_string(&mut text)?;
        Ok(Some(text))
    };
    let (name, reason, text) = (field()?, field()?.unwrap_or_default(), field()?);
    Ok(RejectedRecord { record: u64::from_le_bytes(number), name, reason, text })
}

/// The load to which the rows belong.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Origin<'a> {
    pub(crate) dataset: &'a str,
    pub(crate) table: &'a str,
    pub(crate) file: &'a str,
}

impl Origin<'_> {
    /// Returns the request for the ingest of the rows.
    pub(crate) fn rows(&self, config: &Config) -> IngestRequest {
        IngestRequest {
            dataset: self.dataset.to_owned(),
            table: format!("{}{SUFFIX}", self.table),
            mode: IngestMode::CreateOrAppend,
            schema: schema(),
            name: None,
            file: None,
            config: config.clone(),
        }
    }

    /// Checks, before hours of work, that the rows' table can take them.
    pub(crate) fn check(&self, catalog: &Catalog) -> Result<(), LoadError> {
        ingest::check(&self.rows(&Config::default()), catalog)
    }

    fn batch(&self, source: &str, records: &[RejectedRecord]) -> RecordBatch {
        let same = |text: &str| -> ArrayRef { Arc::new(StringArray::from(vec![text; records.len()])) };
        let strings = |text: fn(&RejectedRecord) -> Option<&str>| -> ArrayRef {
            Arc::new(records.iter().map(text).collect::<StringArray>())
        };
        let columns = vec![
            same(self.table),
            same(source),
            same(self.file),
            Arc::new(UInt64Array::from_iter_values(records.iter().map(|record| record.record))),
            strings(|record| record.name.as_deref()),
            strings(|record| Some(&record.reason)),
            strings(|record| record.text.as_deref()),
        ];
        RecordBatch::try_new(schema(), columns).expect("the columns are those of the schema")
    }
}

/// Writes the rows of a load whose source has the name `source`; nobody sees them yet.
fn write<'a>(
    database: &'a Database,
    request: &'a IngestRequest,
    origin: Origin<'_>,
    source: &str,
    log: &mut Log,
    cancel: &CancelToken,
) -> Result<Unpublished<'a>, LoadError> {
    let (directory, mut left) = (log.directory.clone(), log.records);
    let spill = |source| LoadError::Spill { folder: directory.clone(), source };
    let mut file = log.read().map_err(spill)?;
    let mut next = || {
        let (mut records, mut bytes) = (Vec::new(), 0);
        while let Some(file) = file.as_mut().filter(|_| left > 0 && bytes < BATCH_BYTES) {
            let record = read_record(file).map_err(spill)?;
            bytes += record.text.as_ref().map_or(0, String::len) + 256;
            records.push(record);
            left -= 1;
        }
        Ok((!records.is_empty()).then(|| origin.batch(source, &records)))
    };
    ingest::write(database, request, &mut next, cancel)
}

/// A load that rejected records.
pub(crate) struct Incomplete<'a> {
    pub(crate) database: &'a Database,
    pub(crate) config: &'a Config,
    pub(crate) origin: Origin<'a>,
    /// Whether the user named the source.
    pub(crate) is_named: bool,
    pub(crate) cancel: &'a CancelToken,
}

impl Incomplete<'_> {
    /// Makes the load visible together with the records that it rejected. `name_in` names the source as it would be
    /// called in a catalog; `publish` publishes the load under that name, with the rows of the records.
    pub(crate) fn publish<T>(
        &self,
        log: &mut Log,
        name_in: impl Fn(&Catalog) -> Result<String, LoadError>,
        publish: impl Fn(&str, &Unpublished<'_>) -> Result<T, LoadError>,
    ) -> Result<(T, RejectedRecords), LoadError> {
        /// The most attempts to name the source, as others may take each name first.
        const ATTEMPTS_MAX: u32 = 10;
        let request = self.origin.rows(self.config);
        for _ in 0..ATTEMPTS_MAX {
            // The rows have the name of the source, so it is needed before they are written.
            let name = name_in(&*read_catalog(self.database)?)?;
            let rows = write(self.database, &request, self.origin, &name, log, self.cancel)?;
            match publish(&name, &rows) {
                Ok(done) => {
                    return Ok((done, RejectedRecords { records: log.records, table: request.table }));
                }
                Err(error) => {
                    rows.undo(&error);
                    if self.is_named || !matches!(error, LoadError::NameTaken { .. }) {
                        return Err(error);
                    }
                }
            }
        }
        Err(LoadError::CatalogBusy { attempts: ATTEMPTS_MAX })
    }
}

/// Whether a table is one of records that loads have rejected.
pub fn has_rejected_records(table: &genomdb_layout::catalog::TableEntry) -> bool {
    let (own, expected) = (table.schema.fields(), schema());
    expected
        .fields()
        .iter()
        .all(|field| own.find(field.name()).is_some_and(|(_, own)| own.data_type() == field.data_type()))
}

fn schema() -> SchemaRef {
    let text = |name, nullable| Field::new(name, DataType::Utf8, nullable);
    Arc::new(Schema::new(vec![
        text("table_name", false),
        text("source", false),
        text("file", false),
        Field::new("record", DataType::UInt64, false),
        text("name", true),
        text("reason", false),
        text("text", true),
    ]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_kept_comes_back() {
        let directory = tempfile::tempdir().unwrap();
        let mut log = Log::new(&directory.path().join("new"));
        let records = [
            RejectedRecord {
                record: 7,
                name: Some("é".into()),
                reason: "POS: x".into(),
                text: Some("é\t7".into()),
            },
            RejectedRecord { record: u64::MAX, name: None, reason: String::new(), text: None },
        ];
        assert!(log.read().unwrap().is_none());
        log.push(&records[..1]).unwrap();
        log.push(&records[1..]).unwrap();
        for _ in 0..2 {
            let mut file = log.read().unwrap().unwrap();
            assert_eq!([read_record(&mut file).unwrap(), read_record(&mut file).unwrap()], records);
            assert!(read_record(&mut file).is_err());
        }
        assert_eq!(log.records(), 2);
    }
}
