//! The records of a query become sources of one table, in one transaction.

use std::sync::Arc;

use genomdb_formats::{AlignmentCodec, FeatureCodec, Format, FormatError, ReadOptions, VariantCodec};
use genomdb_layout::{
    catalog::{Attachment, Catalog, TableEntry, TableKind},
    key::{SourceId, TableId},
};
use genomdb_storage::TempFile;

use super::{Job, Load, LoadSettings};
use crate::{
    CancelToken, Config, Database, Garbage, IngestMode, LoadError,
    catalog::{change_together, settled, source_numbered},
    leftovers,
    load::{
        collect::Written, input::Input, intake::Content, kind::Kind, publish::Finished, reserve::Destination,
    },
};

/// Records that a query wrote, and their table.
#[derive(Debug)]
pub struct QueryRecords {
    /// The table. A new one gets the kind, contigs, tags, fields and reference of this entry.
    pub table: TableEntry,
    /// The treatment of a table that exists. Only [`IngestMode::Append`] adds to it, and sorts records that are not
    /// coordinate-sorted; in the other modes these are an error.
    pub mode: IngestMode,
    /// The future sources.
    pub files: Vec<RecordsFile>,
    /// Whether a taken source name is an error; otherwise it gets a number.
    pub keeps_names: bool,
    /// The limits.
    pub config: Config,
}

/// The records of one future source.
#[derive(Debug)]
pub struct RecordsFile {
    /// The name of the source; by default `ingest-` and its number.
    pub name: Option<String>,
    /// The sample of every record, whatever the header states.
    pub sample: Option<String>,
    /// The format of the file.
    pub format: Format,
    /// The file.
    pub file: TempFile,
}

/// Loads all files or none; returns the data of the sources that they replace. Blocks.
///
/// # Errors
///
/// If the records contradict the table, or the table is not as the mode wants it; if the storage fails; if cancelled.
pub fn load_records(
    database: &Database,
    records: QueryRecords,
    cancel: &CancelToken,
) -> Result<Option<Garbage>, LoadError> {
    let mut reserved = Vec::new();
    let loaded = match records.table.kind {
        TableKind::Alignments => load::<AlignmentCodec>(database, records, &mut reserved, cancel),
        TableKind::Variants => load::<VariantCodec>(database, records, &mut reserved, cancel),
        _ => load::<FeatureCodec>(database, records, &mut reserved, cancel),
    };
    loaded.inspect_err(|error| {
        reserved.into_iter().for_each(|(table, source)| leftovers::undo(database, table, source, error));
    })
}

fn load<K: Kind>(
    database: &Database,
    mut records: QueryRecords,
    reserved: &mut Vec<(TableId, SourceId)>,
    cancel: &CancelToken,
) -> Result<Option<Garbage>, LoadError> {
    let mut planned = records.table.clone();
    let mut jobs = Vec::new();
    for RecordsFile { name, sample, format, file } in std::mem::take(&mut records.files) {
        let mut read = ReadOptions::default();
        read.format = Some(format);
        let (dataset, table) = (planned.dataset.clone(), planned.name.clone());
        let settings = LoadSettings::to_read(database, &records.config, read, None);
        let settings = LoadSettings { dataset, table, name, sample, ..settings };
        let name = settings.name.clone().unwrap_or_else(|| "the result".to_owned());
        let input = Input::Temporary { name, file };
        let (mut job, reader) =
            Job::<K>::prepare(Load::silent(database, input, settings, cancel), Some(&planned))?;
        reserved.push((job.target.table, job.target.source));
        let (written, content, was_unsorted) = job.write(reader)?;
        if was_unsorted && records.mode != IngestMode::Append {
            let (file, reason) = (job.target.file.into(), "they are not coordinate-sorted".to_owned());
            return Err(FormatError::Container { file, place: "records", offset: None, reason }.into());
        }
        planned.contigs = job.numbering.merged.contigs.clone();
        jobs.push((job, written, content));
    }
    cancel.check()?;
    let loads: Vec<_> =
        jobs.iter().map(|(job, written, content)| records.finished(job, written, content)).collect();
    loads.first().map_or(Ok(None), |first| records.publish(database, first, &loads))
}

impl QueryRecords {
    fn finished<'a, K: Kind>(
        &self,
        job: &'a Job<'_, K>,
        written: &'a Written,
        content: &Content,
    ) -> Finished<'a> {
        let finished = job.finished(written, content);
        let default_name =
            finished.name.map_or_else(|| format!("ingest-{}", job.target.source.0), str::to_owned);
        let name = finished.name.filter(|_| self.keeps_names);
        Finished { checksum: 0, force: true, name, default_name, ..finished }
    }

    /// LOAD-1: one transaction makes all new sources visible, and all replaced ones invisible.
    fn publish(
        &self,
        database: &Database,
        first: &Finished<'_>,
        loads: &[Finished<'_>],
    ) -> Result<Option<Garbage>, LoadError> {
        let Destination { dataset, table: name, .. } = first.to;
        let changed = change_together(database, |catalog, transaction| {
            let replaces = self.make_table(catalog, first)?;
            loads.iter().try_for_each(|load| load.add_to(catalog, transaction).map(drop))?;
            // A field keeps its type and its index, whichever sources and records the query selected.
            if let Some(table) = catalog.table_mut(dataset, name).filter(|_| self.mode != IngestMode::Append)
            {
                table.schema = Arc::clone(&self.table.schema);
            }
            Ok(replaces)
        });
        let (table, source) = (first.reservation.table, first.reservation.source);
        let find = |catalog: &Catalog| {
            source_numbered(catalog, table, source).map(|_| self.mode == IngestMode::Replace)
        };
        let (catalog, replaces) = settled(database, changed, find)?;
        Ok(replaces.then(|| Garbage::new(database, catalog.version)))
    }

    /// Makes the table ready for the sources; returns whether they replace others.
    fn make_table(
        &self,
        catalog: &mut Catalog,
        Finished { to, reservation, .. }: &Finished<'_>,
    ) -> Result<bool, LoadError> {
        let (dataset, table) = (to.dataset.to_owned(), to.table.to_owned());
        let reference = self.table.reference.filter(|reference| !Attachment::has_table(*reference));
        let new = TableEntry { id: reservation.table, reference, ..self.table.without_sources() };
        match (catalog.table_mut(to.dataset, to.table), self.mode) {
            (Some(old), IngestMode::Append) if old.id == self.table.id => {}
            (None, IngestMode::Append) => return Err(LoadError::UnknownTable { dataset, table }),
            (None, _) if !reservation.table_exists => catalog.tables.push(new.into()),
            (Some(old), IngestMode::Replace) if old.id == new.id && old.is_replaceable() => {
                return Ok(!std::mem::replace(old, new).sources.is_empty());
            }
            (Some(_), IngestMode::Create) => return Err(LoadError::TableExists { dataset, table }),
            _ => return Err(LoadError::TableChanged { dataset, table }),
        }
        Ok(false)
    }
}
