//! Loads files of rows: tabular files, sequences, Parquet, Arrow and JSON lines. Their rows are written as those of any other
//! table of rows.

use arrow_array::RecordBatch;
use arrow_schema::SchemaRef;
use genomdb_formats::{
    BatchReader, Format, FormatError, FormatWarning, OnBadRecord, RecordLocation, RejectedRecord,
    SequenceReader, TabularLayout, TabularReader, is_named_as_features,
};
use genomdb_layout::catalog::{Catalog, TableEntry, TableKind, column_default};

use crate::{
    Database, IngestMode, IngestReport, IngestRequest, LoadError, LoadReport, RejectedRecords, RowsFile,
    catalog::{names::free_name, read_catalog},
    ingest::{self, Unpublished},
    load::{
        Load, LoadSettings,
        input::Input,
        progress::{Phase, Progress},
        rejected::{Incomplete, Log, Origin},
    },
};

/// Whether a file that looks like features is loaded as a tabular file: into an existing plain table, or with an option
/// that only tabular files have.
pub(crate) fn is_for_rows(
    database: &Database,
    input: &Input,
    settings: &LoadSettings,
) -> Result<bool, LoadError> {
    let catalog = read_catalog(database)?;
    let is_requested = || {
        settings.read.header.is_some()
            && settings.read.format.is_none()
            && !is_named_as_features(&input.name())
    };
    Ok(catalog.table(&settings.dataset, &settings.table).map_or_else(is_requested, is_of_rows))
}

fn is_of_rows(table: &TableEntry) -> bool {
    table.kind == TableKind::Rows
}

/// A file of rows that is being read.
pub(crate) enum Rows {
    Tabular(Box<TabularReader>),
    Sequences(Box<SequenceReader>),
    Batches(Box<BatchReader>),
}

impl Rows {
    /// Opens a file; its rows get the columns of `table` if there is one.
    pub(crate) fn open(
        input: &Input,
        format: Format,
        settings: &LoadSettings,
        table: Option<SchemaRef>,
    ) -> Result<Self, LoadError> {
        if matches!(format, Format::Parquet | Format::Arrow) {
            let directory = &settings.config.spill_folder;
            let file = input.file(directory);
            let file = file.map_err(|source| LoadError::Spill { folder: directory.clone(), source })?;
            return Ok(Self::Batches(Box::new(BatchReader::open(file, &input.path(), format, table)?)));
        }
        if format == Format::Json {
            let reader = BatchReader::of_json(|last| input.source(last), &settings.options, table)?;
            return Ok(Self::Batches(Box::new(reader)));
        }
        if matches!(format, Format::Fasta | Format::Fastq) {
            let reader = SequenceReader::open(input.source(true), &settings.options, settings.tolerance)?;
            return Ok(Self::Sequences(Box::new(reader)));
        }
        let options = (&settings.options, settings.read.clone());
        let layout =
            TabularLayout::with_options(input.source(false), options, settings.tolerance, table.as_ref())?;
        Ok(Self::Tabular(Box::new(TabularReader::open(input.source(true), &settings.options, layout)?)))
    }

    pub(crate) fn schema(&self) -> &SchemaRef {
        match self {
            Self::Tabular(reader) => reader.layout().schema(),
            Self::Sequences(reader) => reader.schema(),
            Self::Batches(reader) => reader.schema(),
        }
    }

    /// Returns the columns of the table, with wider types where its own cannot hold the values of this file.
    pub(crate) fn widened_schema(&self) -> &SchemaRef {
        match self {
            Self::Tabular(reader) => reader.layout().widened_schema(),
            Self::Sequences(reader) => reader.schema(),
            Self::Batches(reader) => reader.widened_schema(),
        }
    }

    /// Refuses a file that lacks a column with a default: only a query computes one.
    fn check_defaults(&self, file: &str) -> Result<(), LoadError> {
        let is_lacking = |index: usize| match self {
            Self::Tabular(reader) => !reader.layout().has_column(index),
            Self::Sequences(_) => false,
            Self::Batches(reader) => !reader.has_column(index),
        };
        let schema = self.schema();
        let mut columns = schema.fields().iter().enumerate();
        match columns.find(|(index, _)| is_lacking(*index) && column_default(schema, *index).is_some()) {
            None => Ok(()),
            Some((_, field)) => Err(LoadError::refused(format!(
                "{file} lacks the column `{}`, which has a default; write INSERT INTO table BY NAME FROM 'file'",
                field.name()
            ))),
        }
    }

    /// Returns the breaches of the format; those of sequences are known when all have been read.
    pub(crate) fn warnings(&self) -> &[FormatWarning] {
        match self {
            Self::Tabular(reader) => reader.layout().warnings(),
            Self::Sequences(reader) => reader.warnings(),
            Self::Batches(_) => &[],
        }
    }

    pub(crate) fn next_batch(&mut self) -> Result<Option<RecordBatch>, FormatError> {
        match self {
            Self::Tabular(reader) => reader.next_batch(),
            Self::Sequences(reader) => reader.next_batch(),
            Self::Batches(reader) => reader.next_batch(),
        }
    }

    fn has_met_long_sequence(&self) -> bool {
        matches!(self, Self::Sequences(reader) if reader.has_met_long_sequence())
    }

    /// Takes the rows that were rejected since the last call; columns have none.
    fn take_rejected(&mut self) -> Vec<RejectedRecord> {
        match self {
            Self::Tabular(reader) => reader.take_rejected(),
            Self::Sequences(reader) => reader.take_rejected(),
            Self::Batches(_) => Vec::new(),
        }
    }

    /// Returns how many bytes of the file have been read, and its size; neither is known of columns.
    fn bytes(&self) -> (u64, Option<u64>) {
        match self {
            Self::Tabular(reader) => (reader.bytes_read(), reader.bytes_total()),
            Self::Sequences(reader) => (reader.bytes_read(), reader.bytes_total()),
            Self::Batches(_) => (0, None),
        }
    }

    /// Estimates how many bytes have been read of a file of this `size`.
    pub(crate) fn bytes_of(&self, size: u64) -> u64 {
        match self {
            Self::Batches(reader) => (reader.share_read() * size as f64) as u64,
            _ => self.bytes().0,
        }
    }
}

/// Loads a file of rows into a table, which is made if there is none.
pub(super) fn load(load: Load<'_>, format: Format) -> Result<LoadReport, LoadError> {
    let Load { database, input, mut settings, mut reporter, cancel, started } = load;
    if settings.table.is_empty() {
        settings.table = table_of(&input.name());
    }
    let path = input.path();
    let catalog = read_catalog(database)?;
    let origin = Origin { dataset: &settings.dataset, table: &settings.table, file: &path };
    if settings.tolerance.on_bad_record == OnBadRecord::Skip {
        origin.check(&catalog)?;
    }
    let known = catalog.table(&settings.dataset, &settings.table).filter(|table| is_of_rows(table));
    let rows = Rows::open(&input, format, &settings, known.map(|table| table.schema.clone()));
    let mut rows = rows.map_err(|error| match error {
        LoadError::Format(error) => LoadError::Rows(error),
        other => other,
    })?;
    rows.check_defaults(&input.name())?;
    let request = request(&input, format, rows.schema(), &settings);
    let (mut records, mut bytes_read) = (0, 0);
    let mut rejected = Log::new(&request.config.spill_folder);
    let mut next = || {
        let batch = rows.next_batch().map_err(LoadError::Rows)?;
        rejected.push(&rows.take_rejected())?;
        records += batch.as_ref().map_or(0, |batch| batch.num_rows() as u64);
        let bytes_total;
        (bytes_read, bytes_total) = rows.bytes();
        let (phase, records_total) = (Phase::Loading, None);
        reporter.report(Progress { phase, records, records_total, bytes_read, bytes_total });
        Ok(batch)
    };
    let written = match ingest::write(database, &request, &mut next, cancel) {
        Err(LoadError::Rows(FormatError::Record { record, .. }))
            if rows.has_met_long_sequence() && known.is_none() && input.can_be_read_again() =>
        {
            drop(rows);
            return load_as_reference(Load { database, input, settings, reporter, cancel, started }, record);
        }
        written => written?,
    };
    let load =
        Incomplete { database, config: &request.config, origin, is_named: request.name.is_some(), cancel };
    let published =
        cancel.check().and_then(|()| publish(&written, (&request, &settings), load, &mut rejected));
    let (report, rejected) = published.inspect_err(|error| written.undo(error))?;
    let name = report.source.unwrap_or_else(|| input.name());
    let warnings = rows.warnings().iter().cloned().chain(settings.warning_of_name(&input, &name)).collect();
    Ok(LoadReport {
        table: report.table,
        table_name: request.table.clone(),
        source: report.source_id,
        name,
        format,
        records: report.rows,
        blocks: report.blocks,
        stored_bytes: report.bytes,
        bytes_read,
        slips: warnings,
        set_aside: rejected,
        sorted_here: false,
        duration: started.elapsed(),
    })
}

fn request(input: &Input, format: Format, schema: &SchemaRef, settings: &LoadSettings) -> IngestRequest {
    let file = RowsFile {
        path: input.path(),
        name: input.name(),
        format: format.to_string(),
        sample: settings.sample.clone(),
        force: settings.force,
    };
    IngestRequest {
        dataset: settings.dataset.clone(),
        table: settings.table.clone(),
        mode: IngestMode::CreateOrAppend,
        schema: schema.clone(),
        name: settings.name.clone(),
        file: Some(file),
        config: settings.config.clone(),
    }
}

/// Loads a FASTA in which no row can hold the sequence with the number `record`.
fn load_as_reference(load: Load<'_>, record: u64) -> Result<LoadReport, LoadError> {
    let mut report = load.run_as_reference()?;
    let reason = format!(
        "the sequence is too long for a row, so `{0}` is a reference, with a row for each piece of a sequence; \
         SHOW CONTIGS FROM {0} lists the sequences",
        report.table_name
    );
    report.slips.push(FormatWarning {
        kind: "long sequence",
        first: RecordLocation::Record(record),
        reason,
        count: 1,
    });
    Ok(report)
}

/// Makes the rows visible, with those that were rejected.
fn publish(
    written: &Unpublished<'_>,
    (request, settings): (&IngestRequest, &LoadSettings),
    load: Incomplete<'_>,
    rejected: &mut Log,
) -> Result<(IngestReport, Option<RejectedRecords>), LoadError> {
    settings.find_replaced(load.database)?;
    let replaced = settings.replaced.as_deref();
    if rejected.records() == 0 {
        return Ok((written.publish(request.name.as_deref(), None, replaced)?, None));
    }
    let file = request.file.as_ref().map_or("", |file| file.name.as_str());
    let name_in = |catalog: &Catalog| {
        let own = || match catalog.table(&request.dataset, &request.table) {
            Some(table) => free_name(table, file),
            None => file.to_owned(),
        };
        Ok(request.name.clone().unwrap_or_else(own))
    };
    let publish = |name: &str, rows: &Unpublished<'_>| written.publish(Some(name), Some(rows), replaced);
    let (report, rows) = load.publish(rejected, name_in, publish)?;
    Ok((report, Some(rows)))
}

/// Returns the name of the table for a file, in characters that need no quotes: `sample_sheet` for `Sample sheet.csv`.
fn table_of(file: &str) -> String {
    const EXTENSIONS: [&str; 22] = [
        ".gz", ".bgz", ".zst", ".csv", ".tsv", ".txt", ".tab", ".bed", ".xlsx", ".parquet", ".arrow",
        ".feather", ".jsonl", ".ndjson", ".json", ".fa", ".fasta", ".fna", ".faa", ".ffn", ".fq", ".fastq",
    ];
    let mut name = file.to_lowercase();
    while let Some(rest) = EXTENSIONS.iter().find_map(|ending| name.strip_suffix(ending)) {
        name = rest.to_owned();
    }
    let name: String =
        name.chars().map(|letter| if letter.is_alphanumeric() { letter } else { '_' }).collect();
    match name.chars().next() {
        None => "sheet".to_owned(),
        Some(first) if first.is_numeric() => format!("_{name}"),
        Some(_) => name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_is_named_after_its_file() {
        for (file, table) in [
            ("samples.csv", "samples"),
            ("Sample sheet (final).tsv.gz", "sample_sheet__final_"),
            ("hg38.chrom.sizes", "hg38_chrom_sizes"),
            ("1000g.txt", "_1000g"),
            ("GRCh38.p14.fa.gz", "grch38_p14"),
            (".csv", "sheet"),
        ] {
            assert_eq!(table_of(file), table);
        }
    }
}
