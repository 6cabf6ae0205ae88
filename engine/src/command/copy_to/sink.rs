//! The end of a `COPY … TO`: takes the rows of its query, once, and writes them into one file or several.

use std::{
    collections::{HashMap, HashSet, VecDeque},
    path::{Path, PathBuf},
    sync::Arc,
};

use arrow::{
    array::RecordBatch,
    compute::{filter_record_batch, is_not_null},
    datatypes::SchemaRef,
};
use datafusion::execution::SendableRecordBatchStream;
use futures::StreamExt as _;
use genomdb_formats::{Genes, RecordFormat};
use genomdb_genome::schema::ROW_SOURCE;
use genomdb_loader::{CancelToken, LoadError};
use genomdb_planner::{PARTITION, Warning, WarningCode, Warnings, alleles::SharedSamples};
use indexmap::{IndexMap, IndexSet};
use tokio::{runtime::Handle, task::JoinHandle};

use super::{
    Options, Working,
    file::{OpenFile, Piece},
    indexes_of,
    layout::{Layout, Records},
    matrix,
    origins::Origin,
    partition::{Names, divide, divide_by, with_renamed_groups},
    refused,
    seen::{Seen, strings},
    spool::{Batches, Spool, joined},
    target::{AnalysisFile, Target},
};
use crate::{
    QueryError,
    output::{ResultFile, ResultFormat, mates},
    queries::admission::Permit,
    runtime::blocking::ended,
};

/// The files that are written at once; the rows of further ones wait in a spool.
const FILES_AT_ONCE: usize = 256;
/// The spools among which these rows are divided.
const SPOOLS: usize = 16;

/// The content of the files.
pub(super) enum Content {
    /// Rows of any columns.
    Rows(ResultFormat),
    Records(Box<Records>),
}

/// Writes the files of one statement.
pub(super) struct Sink {
    pub(super) content: Content,
    pub(super) target: Target,
    pub(super) options: Options,
    pub(super) spill_folder: PathBuf,
    pub(super) warnings: Warnings,
}

impl Sink {
    /// Begins to write rows, on a thread that may block.
    pub(super) fn begin(self, mut rows: SendableRecordBatchStream, permit: Permit) -> Working {
        let (cancel, runtime) = (CancelToken::new(), Handle::current());
        let watched = cancel.clone();
        let work = tokio::task::spawn_blocking(move || {
            let schema = rows.schema();
            let batches = std::iter::from_fn(|| match watched.is_cancelled() {
                true => Some(Err(LoadError::Cancelled.into())),
                false => runtime.block_on(rows.next()).map(|batch| Ok(batch?)),
            });
            self.write(schema, Box::new(batches), (&runtime, &watched))
        });
        Working { work, cancel, permit: Some(permit) }
    }

    /// Writes all files; returns the number of their records.
    fn write(
        mut self,
        schema: SchemaRef,
        mut rows: Batches<'_>,
        (runtime, cancel): (&Handle, &CancelToken),
    ) -> Result<u64, QueryError> {
        if self.target.analysis == Some(AnalysisFile::Matrix) {
            return matrix::write(&self, &schema, rows, cancel);
        }
        let mut seen = Seen::new(self.options.partition.as_deref() == Some("source"));
        if let Content::Rows(format) = self.content
            && (self.options.dialect.null.is_none() || schema.fields().len() > 1)
        {
            rows = with_losses(rows, format, self.warnings.clone());
        }
        if let Content::Records(records) = &mut self.content {
            if !records.plan.tables.is_empty() && !records.plan.changes("chrom") {
                let warnings = self.target.sources.is_none().then(|| self.warnings.clone());
                rows = Box::new(rows.map(move |batch| with_records(batch?, warnings.as_ref())));
            }
            let pools_files =
                self.target.sources.is_none() && self.options.partition.as_deref() != Some("source");
            if pools_files
                && records.format == RecordFormat::Variants
                && records.plan.schema().index_of("genotypes").is_ok()
            {
                rows = with_shared_samples(rows, &records.origins.files, self.warnings.clone());
            }
            let ahead = read_ahead(
                records,
                (&mut rows, &mut seen),
                (&self.target, &self.options),
                &self.spill_folder,
            )?;
            if records.format == RecordFormat::Alignments
                && let Some(sample) = records.sample_without_group(&seen)
            {
                let message =
                    format!("the file cannot name sample `{sample}`, whose reads have no read group");
                let warning = Warning::new(WarningCode::NotWritten, message);
                self.warnings.report(warning.with_hint("give `read_group` a value, too"))?;
            }
            let renamed = records.renamed_groups(&seen, &self.options)?;
            rows = Box::new(
                ahead.into_batches()?.chain(rows).map(move |batch| with_renamed_groups(batch?, &renamed)),
            );
        }
        let (open, pending) = (Vec::new(), VecDeque::new());
        let names = Names::new(&self.target.path);
        let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        Files {
            sink: &self,
            schema,
            seen,
            names,
            runtime,
            cancel,
            open,
            pending,
            threads,
            rows: 0,
            written: 0,
        }
        .write(rows)
    }
}

/// Reads rows until the header is known; returns them.
fn read_ahead(
    records: &mut Records,
    (rows, seen): (&mut Batches<'_>, &mut Seen),
    (target, options): (&Target, &Options),
    spill_folder: &Path,
) -> Result<Spool, QueryError> {
    let (mut ahead, reader) = (Spool::new(spill_folder), records.reader_of_genes());
    let mut genes = if records.plan.has_all_records() && options.partition.is_none() {
        Genes::of_whole_files()
    } else {
        Genes::default()
    };
    while !records.is_settled(seen, target.ending == "bcf")
        && let Some(batch) = rows.next().transpose()?
    {
        seen.add(&batch)?;
        reader.iter().try_for_each(|reader| genes.add(reader, &batch)).map_err(refused)?;
        ahead.push(batch)?;
    }
    seen.genes = Arc::new(genes);
    records.settle(seen).map(|()| ahead)
}

/// Reports the values that the format cannot hold.
fn with_losses(rows: Batches<'_>, format: ResultFormat, warnings: Warnings) -> Batches<'_> {
    Box::new(rows.map(move |batch| {
        batch.iter().filter_map(|batch| format.loss(batch)).try_for_each(|loss| warnings.report(loss))?;
        batch
    }))
}

/// Warns if records of two `files` on one contig go into the column of one sample.
fn with_shared_samples<'a>(rows: Batches<'a>, files: &[Origin], warnings: Warnings) -> Batches<'a> {
    let mut names = HashSet::new();
    if files.len() < 2 || files.iter().flat_map(|file| &file.summary.samples).all(|name| names.insert(name)) {
        return rows;
    }
    let files: IndexMap<_, _> =
        files.iter().map(|file| (file.summary.name.clone(), file.summary.samples.clone())).collect();
    let mut shared = SharedSamples::default();
    Box::new(rows.map(move |batch| {
        let (batch, mut last) = (batch?, None);
        let (contigs, sources) = (strings(&batch, "chrom")?, strings(&batch, ROW_SOURCE)?);
        let describe = |index| {
            files
                .get_index(index)
                .map(|(name, own)| (&**name, own.iter().map(String::as_str).collect()))
                .unwrap_or_default()
        };
        let mut records = contigs
            .iter()
            .flatten()
            .zip(sources.iter().flatten())
            .filter(|own| last.replace(*own) != Some(*own));
        let warning = records
            .find_map(|(contig, source)| shared.add((contig?, files.get_index_of(source?)?), describe));
        warning.map_or(Ok(()), |warning| warnings.report(warning))?;
        Ok(batch)
    }))
}

/// Leaves out the rows for which an outer join has found no record; without `warnings`, they are an error.
fn with_records(batch: RecordBatch, warnings: Option<&Warnings>) -> Result<RecordBatch, QueryError> {
    let Some(sources) = batch.column_by_name(ROW_SOURCE).filter(|sources| sources.logical_null_count() > 0)
    else {
        return Ok(batch);
    };
    let warnings = warnings.ok_or_else(|| refused("an outer join found no record for some rows"))?;
    let warning = Warning::new(
        WarningCode::NotWritten,
        "the file leaves out rows for which an outer join found no record",
    );
    warnings.report(warning.with_hint("use an inner join"))?;
    filter_record_batch(&batch, &is_not_null(sources).map_err(refused)?).map_err(refused)
}

/// The indexes of some files, and a batch that another thread encodes for them.
type Pending = (Vec<usize>, JoinHandle<Result<Piece, QueryError>>);

/// The files that are open, and the rows on their way there.
struct Files<'a> {
    sink: &'a Sink,
    schema: SchemaRef,
    seen: Seen,
    names: Names<'a>,
    runtime: &'a Handle,
    cancel: &'a CancelToken,
    open: Vec<OpenFile>,
    pending: VecDeque<Pending>,
    /// The most batches that are encoded at once.
    threads: usize,
    rows: u64,
    written: u64,
}

impl Files<'_> {
    /// Writes all files; returns the number of their records.
    fn write(mut self, mut rows: Batches<'_>) -> Result<u64, QueryError> {
        let sink = self.sink;
        match (&sink.content, &sink.options.partition) {
            (Content::Records(records), _) if records.is_by_call => self.by_call(records, rows)?,
            (Content::Records(records), Some(_)) => {
                self.by_value(PARTITION, rows)?;
                // A table without records still has a header.
                if let Some(first) = records.origins.files.first()
                    && sink.target.sources.is_some()
                    && self.written == 0
                {
                    self.open(PathBuf::new(), Some(&first.summary.name))?;
                    self.end()?;
                }
            }
            (Content::Rows(_), Some(column)) => self.by_value(column, rows)?,
            (_, None) => {
                self.open(sink.target.path.clone(), None)?;
                rows.try_for_each(|batch| self.send(vec![0], batch?))?;
                self.end()?;
            }
        }
        Ok(self.written)
    }

    /// Writes a file for each value of a column. The rows of those that do not fit among the open files are divided among
    /// several spools, which are then written in the same way.
    fn by_value(&mut self, column: &str, rows: Batches<'_>) -> Result<(), QueryError> {
        let Sink { options, target, spill_folder, .. } = self.sink;
        let (mut values, mut later) =
            (IndexSet::<Option<String>>::new(), Spool::several(spill_folder, SPOOLS));
        for batch in rows {
            let parts =
                divide_by(&batch?, column, |value| match values.insert_full(value.map(str::to_owned)).0 {
                    file @ ..FILES_AT_ONCE => file,
                    other => FILES_AT_ONCE + (other / FILES_AT_ONCE - 1) % SPOOLS,
                })?;
            for value in values.iter().take(FILES_AT_ONCE).skip(self.open.len()) {
                let path = match target.sources {
                    Some(_) => PathBuf::new(),
                    None => {
                        self.names.of(options.partition.as_deref().unwrap_or(column), value.as_deref())?
                    }
                };
                self.open(path, value.as_deref())?;
            }
            for (index, part) in parts {
                match index.checked_sub(FILES_AT_ONCE).and_then(|spool| later.get_mut(spool)) {
                    Some(spool) => spool.push(part)?,
                    None => self.send(vec![index], part)?,
                }
            }
        }
        self.end()?;
        let mut later = later.into_iter().filter(|spool| !spool.is_empty());
        later.try_for_each(|spool| self.by_value(column, joined(spool.into_batches()?)))
    }

    /// Writes a file for each sample of variants, with the records of the sources that have the sample.
    fn by_call(&mut self, records: &Records, mut rows: Batches<'_>) -> Result<(), QueryError> {
        let layout = Arc::new(records.layout((&self.schema, &self.seen), &self.sink.options, None)?);
        let chosen = self.chosen(&layout)?.unwrap_or_else(|| (0..layout.samples.len()).collect());
        let of_sources =
            records.origins.files.iter().map(|file| (&*file.summary.name, &file.summary.samples));
        let of_sources: HashMap<&str, HashSet<&String>> =
            of_sources.map(|(name, own)| (name, own.iter().collect())).collect();
        let loaded: HashSet<&String> = of_sources.values().flatten().copied().collect();
        let are_alike = of_sources.values().all(|own| own.len() == loaded.len())
            || self.schema.index_of(ROW_SOURCE).is_err();
        let mut groups = chosen.chunks(FILES_AT_ONCE).peekable();
        while let Some(group) = groups.next() {
            let samples: Vec<&String> = group.iter().filter_map(|index| layout.samples.get(*index)).collect();
            for (index, sample) in group.iter().zip(&samples) {
                let path = self.names.of("sample", Some(sample))?;
                let file = self.sink.target.open(&path, None)?;
                self.open_records(file, (records, Arc::clone(&layout)), Some(vec![*index]))?;
            }
            let mut again = Spool::new(&self.sink.spill_folder);
            for batch in rows {
                let batch = batch?;
                let parts = if are_alike { vec![(None, batch.clone())] } else { divide(&batch, ROW_SOURCE)? };
                for (source, part) in parts {
                    let own = source.and_then(|source| of_sources.get(source.as_str()));
                    let takes =
                        |sample| own.is_none_or(|own| own.contains(sample) || !loaded.contains(sample));
                    self.send(
                        (0..)
                            .zip(&samples)
                            .filter(|(_, sample)| takes(**sample))
                            .map(|(file, _)| file)
                            .collect(),
                        part,
                    )?;
                }
                if groups.peek().is_some() {
                    again.push(batch)?;
                }
            }
            self.end()?;
            rows = again.into_batches()?;
        }
        Ok(())
    }

    /// Returns the indexes of the samples that the statement chooses, if it does.
    fn chosen(&self, layout: &Layout) -> Result<Option<Vec<usize>>, QueryError> {
        self.sink.options.samples.as_deref().map(|names| indexes_of(names, &layout.samples)).transpose()
    }

    /// Opens the next file; `value` is that of the column which divides the rows.
    fn open(&mut self, path: PathBuf, value: Option<&str>) -> Result<(), QueryError> {
        let Sink { content, target, options, .. } = self.sink;
        let format = match content {
            Content::Rows(format) => *format,
            Content::Records(records) if records.are_rows(&self.seen) => ResultFormat::Bed,
            Content::Records(records) => {
                let mut layout = records.layout((&self.schema, &self.seen), options, value)?;
                let samples = self.chosen(&layout)?;
                if records.moves_names(&layout, &self.seen) {
                    let message =
                        "these features are stored as GFF3 or GTF, where `name` becomes the attribute `Name`";
                    self.sink.warnings.report(Warning::new(WarningCode::NotWritten, message))?;
                }
                let file = match &target.sources {
                    Some(sources) => sources.add(value, (records, &mut layout), &self.sink.spill_folder)?,
                    None => target.open(&path, None)?,
                };
                return self.open_records(file, (records, Arc::new(layout)), samples);
            }
        };
        let columns = self.own_columns(&RecordBatch::new_empty(Arc::clone(&self.schema)))?;
        let open = |path: &Path, schema| {
            let mut file = target.open(path, Some(format))?;
            file.stop_with(self.cancel);
            if options.index == Some(true) && format == ResultFormat::Fasta {
                file.index_sequences();
            }
            OpenFile::of_rows(file, (format, self.sink), schema)
        };
        let file = match mates::paths(&path, Some(format)) {
            Some([first, second]) if mates::are_pairs(columns.schema_ref()) => {
                let [reads, _] = mates::split(&columns).map_err(refused)?;
                open(&first, reads.schema())?.with_mates(open(&second, reads.schema())?)
            }
            Some(_) => {
                let message = "a name with {1,2} needs pairs of reads, with the columns `seq1` and `seq2`";
                return Err(QueryError::invalid(message).with_hint("read_pairs(r1, r2) has these"));
            }
            None => open(&path, columns.schema())?,
        };
        self.open.push(file);
        Ok(())
    }

    fn open_records(
        &mut self,
        mut file: ResultFile,
        (records, layout): (&Records, Arc<Layout>),
        samples: Option<Vec<usize>>,
    ) -> Result<(), QueryError> {
        file.stop_with(self.cancel);
        self.open.push(OpenFile::of_records(file, (layout, &records.origins.used, samples), self.sink)?);
        Ok(())
    }

    /// Returns the columns of the query, without those that were added for an encoder.
    fn own_columns(&self, batch: &RecordBatch) -> Result<RecordBatch, QueryError> {
        let Content::Records(records) = &self.sink.content else { return Ok(batch.clone()) };
        batch.project(&(0..records.plan.schema().fields().len()).collect::<Vec<_>>()).map_err(refused)
    }

    /// Sends rows to some open files, which have one layout.
    fn send(&mut self, files: Vec<usize>, batch: RecordBatch) -> Result<(), QueryError> {
        if self.cancel.is_cancelled() {
            return Err(LoadError::Cancelled.into());
        }
        let Some(file) = files.first().and_then(|first| self.open.get(*first)) else { return Ok(()) };
        let Some(layout) = file.layout.clone() else {
            return self.put(&files, &Piece::Rows(self.own_columns(&batch)?));
        };
        let number = self.rows + 1;
        self.rows += batch.num_rows() as u64;
        self.pending
            .push_back((files, self.runtime.spawn_blocking(move || layout.encoder.encode(&batch, number))));
        self.catch_up(self.threads)
    }

    /// Writes encoded batches until no more than `left` are pending.
    fn catch_up(&mut self, left: usize) -> Result<(), QueryError> {
        while self.pending.len() > left
            && let Some((files, work)) = self.pending.pop_front()
        {
            let piece = self.runtime.block_on(ended(work));
            self.put(&files, &piece.ok_or_else(|| QueryError::invalid("the node is shutting down"))??)?;
        }
        Ok(())
    }

    fn put(&mut self, files: &[usize], piece: &Piece) -> Result<(), QueryError> {
        for index in files {
            self.written += self.open.get_mut(*index).map_or(Ok(0), |file| file.write(piece))?;
        }
        Ok(())
    }

    /// Completes the open files. None gets its name before all are written.
    fn end(&mut self) -> Result<(), QueryError> {
        self.catch_up(0)?;
        let ended = self.open.drain(..).map(|file| file.end(self.sink.options.index));
        ended.collect::<Result<Vec<_>, _>>()?.into_iter().try_for_each(|publish| publish())
    }
}
