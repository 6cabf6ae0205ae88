//! A load, from the first byte of a file to the moment at which its records are visible.

pub(crate) mod changed_copy;
pub(crate) mod checksum;
pub(crate) mod collect;
pub(crate) mod conflicts;
pub(crate) mod contigs;
pub(crate) mod cut;
pub(crate) mod encode;
pub(crate) mod fields;
pub(crate) mod input;
pub(crate) mod intake;
pub(crate) mod kind;
mod numbering;
mod order;
pub(crate) mod pipeline;
mod producer;
pub(crate) mod progress;
pub(crate) mod publish;
mod query_records;
mod read_groups;
pub(crate) mod rejected;
pub(crate) mod replace;
mod replacement;
pub(crate) mod request;
pub(crate) mod reserve;
pub(crate) mod tabular;
pub(crate) mod target;

use std::{
    cell::Cell,
    marker::PhantomData,
    sync::{Arc, OnceLock},
    time::Instant,
};

use genomdb_formats::{
    Aliases, AlignmentCodec, AssemblyCodec, FeatureCodec, Format, FormatError, Header, KnownSequences,
    OnBadRecord, OpenOptions, ReadOptions, Reader, Source, Tolerance, VariantCodec, format_with,
};
use genomdb_layout::catalog::{TableEntry, TableKind};

use self::{
    collect::Written,
    contigs::as_named,
    input::Input,
    intake::Content,
    kind::Kind,
    numbering::Numbering,
    progress::{Phase, Progress, Reporter},
    publish::{Finished, publish},
    rejected::{Incomplete, Origin},
    reserve::{Destination, reserve},
    target::Target,
};
use crate::{
    CancelToken, Config, Database, FileLoad, Garbage, LoadError, LoadReport, RejectedRecords,
    catalog::{policy::StorageQuota, read_catalog},
    ingest::Unpublished,
    leftovers,
    references::{PathCheck, StoredReferences},
    write::{replaced::Replaced, reservation::Reservation},
};

pub use query_records::{QueryRecords, RecordsFile, load_records};
pub use read_groups::rename_read_groups;
pub(crate) use replacement::{Successor, replace_sources};

/// Loads the bytes of a file into a table, all at once or not at all. Also returns the data of a replaced source.
///
/// The steps: (1) open the file; (2) check its contigs against the table's; (3) read its records, sort them
/// if they are not in order, and write them as blocks; (4) write the index; (5) change the catalog, and with
/// that everything is visible. On any error, and when `cancel` is set, what was written is removed again;
/// if even that fails, as after a crash, the next load removes it.
///
/// Blocks: an async caller runs it on a thread that may. `on_progress` is called at most some ten times a
/// second, from this thread.
///
/// # Errors
///
/// If the file is damaged (unless bad records are to be rejected), contradicts the table, or is loaded
/// already; if the storage fails; if cancelled.
#[doc(hidden)]
pub fn load_file(
    database: &Database,
    source: Source,
    request: FileLoad,
    config: Config,
    on_progress: &(dyn Fn(Progress) + Sync),
    cancel: &CancelToken,
) -> Result<(LoadReport, Option<Garbage>), LoadError> {
    let started = Instant::now();
    leftovers::tidy(database);
    let FileLoad {
        path: _,
        dataset,
        table,
        name,
        sample,
        reference,
        assembly,
        read,
        replace,
        force,
        strict,
        on_bad_record,
        threads,
        check,
    } = request;
    let config = Config { threads: threads.unwrap_or(config.threads), ..config }.bounded();
    let input = Input::new(source, &config.spill_folder).until(cancel);
    let options = OpenOptions { reference, threads: config.threads };
    let (finds_contigs, replaced) = (false, replace.then(|| Arc::new(Replaced::new(name.is_some()))));
    let settings = LoadSettings {
        dataset,
        table,
        name: name.or_else(|| replace.then(|| input.name())),
        force,
        sample,
        references: Arc::new(StoredReferences(database.clone(), check)),
        assembly,
        read,
        replaced: replaced.clone(),
        finds_contigs,
        options,
        tolerance: Tolerance { strict, on_bad_record },
        config,
    };
    let reporter = Reporter::new(on_progress);
    let report = Load { database, input, settings, reporter, cancel, started }.run();
    let is_cut_off = |error: &LoadError| cancel.is_cancelled() && matches!(error, LoadError::Format(_));
    let report = report.map_err(|error| if is_cut_off(&error) { LoadError::Cancelled } else { error })?;
    Ok((report, replaced.and_then(|replaced| replaced.garbage(database))))
}

/// A load whose file has not been opened yet.
struct Load<'a> {
    database: &'a Database,
    input: Input,
    settings: LoadSettings,
    reporter: Reporter<'a>,
    cancel: &'a CancelToken,
    started: Instant,
}

impl<'a> Load<'a> {
    /// Creates a load that reports no progress.
    fn silent(database: &'a Database, input: Input, settings: LoadSettings, cancel: &'a CancelToken) -> Self {
        Self { database, input, settings, reporter: Reporter::new(&|_| ()), cancel, started: Instant::now() }
    }

    /// Loads the file as the kind of table that its format asks for.
    fn run(self) -> Result<LoadReport, LoadError> {
        if self.settings.assembly.is_some() {
            return self.run_as_reference();
        }
        let format = format_with(self.input.source(false), &self.settings.read)?;
        match format {
            Format::Features(_) if tabular::is_for_rows(self.database, &self.input, &self.settings)? => {
                tabular::load(self, format)
            }
            Format::Features(_) => self.run_as::<FeatureCodec>(),
            Format::Sam | Format::Bam | Format::Cram => self.run_as::<AlignmentCodec>(),
            Format::Vcf | Format::Bcf => self.run_as::<VariantCodec>(),
            Format::Csv
            | Format::Tsv
            | Format::Xlsx
            | Format::Parquet
            | Format::Json
            | Format::Arrow
            | Format::Fasta
            | Format::Fastq => tabular::load(self, format),
        }
    }

    fn run_as_reference(mut self) -> Result<LoadReport, LoadError> {
        // A query of a few bases reads one piece.
        self.settings.config.block.records_max = 1;
        self.run_as::<AssemblyCodec>()
    }

    fn run_as<K: Kind>(self) -> Result<LoadReport, LoadError> {
        let Self { database, started, .. } = self;
        let (mut job, reader) = Job::<K>::prepare(self, None)?;
        let error = match job.run(reader, started) {
            Ok(report) => return Ok(report),
            Err(error) => error,
        };
        leftovers::undo(database, job.target.table, job.target.source, &error);
        let Job { input, mut settings, reporter, cancel, .. } = job;
        let is_unlisted = matches!(error, LoadError::Format(FormatError::UnlistedContig { .. }));
        if !is_unlisted || std::mem::replace(&mut settings.finds_contigs, true) {
            return Err(error);
        }
        Self { database, input, settings, reporter, cancel, started }.run_as::<K>()
    }
}

/// A request for a load, without its file.
pub(crate) struct LoadSettings {
    pub(crate) dataset: String,
    /// The table; empty for the one in which records of the file's kind usually are.
    pub(crate) table: String,
    pub(crate) name: Option<String>,
    pub(crate) force: bool,
    pub(crate) sample: Option<String>,
    /// The references of the store, against which the reads of a CRAM may be packed.
    pub(crate) references: Arc<dyn KnownSequences>,
    /// For a reference: other names of its sequences.
    pub(crate) assembly: Option<Aliases>,
    pub(crate) read: ReadOptions,
    /// Present if the load replaces the source with its name.
    pub(crate) replaced: Option<Arc<Replaced>>,
    /// Whether a file is read once before to find the contigs that its header lacks.
    pub(crate) finds_contigs: bool,
    pub(crate) options: OpenOptions,
    pub(crate) tolerance: Tolerance,
    pub(crate) config: Config,
}

impl LoadSettings {
    fn destination<'a, K: Kind>(&'a self, target: &'a Target) -> Destination<'a> {
        Destination { dataset: &self.dataset, table: &self.table, file: &target.file, kind: K::TABLE }
    }

    /// Returns the options for reading a file that is not loaded.
    pub(crate) fn to_read(
        database: &Database,
        config: &Config,
        read: ReadOptions,
        check: Option<PathCheck>,
    ) -> Self {
        let config = config.clone().bounded();
        Self {
            dataset: String::new(),
            table: String::new(),
            name: None,
            force: false,
            sample: None,
            references: Arc::new(StoredReferences(database.clone(), check)),
            assembly: None,
            read,
            replaced: None,
            finds_contigs: false,
            options: OpenOptions { reference: None, threads: config.threads },
            tolerance: Tolerance::default(),
            config,
        }
    }
}

/// A load whose file fits its table.
struct Job<'a, K> {
    input: Input,
    settings: LoadSettings,
    header: Header,
    numbering: Numbering,
    target: Target,
    reservation: Reservation,
    cancel: &'a CancelToken,
    reporter: Reporter<'a>,
    kind: PhantomData<K>,
}

impl<'a, K: Kind> Job<'a, K> {
    /// Opens the file and takes the numbers of table and source.
    fn prepare(load: Load<'a>, planned: Option<&TableEntry>) -> Result<(Self, Reader<K>), LoadError> {
        let Load { database, input, mut settings, reporter, cancel, .. } = load;
        if settings.table.is_empty() {
            settings.table = K::TABLE.usual_table().to_owned();
        }
        let file = input.path();
        if settings.tolerance.on_bad_record == OnBadRecord::Skip {
            let origin = Origin { dataset: &settings.dataset, table: &settings.table, file: &file };
            origin.check(&*read_catalog(database)?)?;
        }
        let reader = K::open(&input, &settings, K::DECODER.is_some())?;
        let (header, format) = (reader.header().clone(), reader.format());
        let samples = header.samples.len();
        if samples > 1 && settings.sample.is_some() {
            return Err(LoadError::SeveralSamples { file, count: samples });
        }
        let to =
            Destination { dataset: &settings.dataset, table: &settings.table, file: &file, kind: K::TABLE };
        let named = as_named(database, (&settings.dataset, &settings.table), &header.contigs)?;
        let (reservation, contigs) = reserve(database, to, &named, planned)?;
        let numbering = Numbering { own: header.contigs.clone(), named, merged: contigs };
        // Packed lines are short; a block gets as many as would fill it with their columns.
        let block = &mut settings.config.block;
        block.records_max = block.records_max.min(block.bytes_max / (4 * samples).max(1) + 1);
        let Reservation { table, source, .. } = reservation;
        let layout = kind::Layout::read(database)?;
        let quota = StorageQuota::for_table(database, to.dataset, to.table);
        let (database, follows_rule, entry) = (database.clone(), true, OnceLock::new());
        let target =
            Target { file, format, samples, database, table, source, layout, quota, follows_rule, entry };
        let kind = PhantomData;
        Ok((Self { input, settings, header, numbering, target, reservation, cancel, reporter, kind }, reader))
    }

    /// Writes everything and makes it visible.
    fn run(&mut self, reader: Reader<K>, started: Instant) -> Result<LoadReport, LoadError> {
        let (written, mut content, sorted_here) = self.write(reader)?;
        let catalog = crate::catalog::read_catalog(&self.target.database)?;
        content.warnings.extend(conflicts::contig_lengths(
            &catalog,
            &self.settings.dataset,
            &self.header.contigs,
        ));
        if K::TABLE == TableKind::Variants {
            content.warnings.extend(fields::warnings(&self.header, &written.fields_seen));
            if let Some(table) = catalog.table(&self.settings.dataset, &self.settings.table)
                && !table.sources.is_empty()
            {
                let found = fields::fields(&self.header, &written.fields_seen);
                content.warnings.extend(conflicts::field_types(table, &found));
            }
        }
        self.reporter.report(content.progress(Phase::Publishing, content.records));
        self.cancel.check()?;
        self.settings.find_replaced(&self.target.database)?;
        let (name, rejected) = self.publish(&written, &mut content)?;
        content.warnings.extend(self.settings.warning_of_name(&self.input, &name));
        Ok(LoadReport {
            table: self.target.table,
            table_name: self.settings.table.clone(),
            source: self.target.source,
            name,
            format: self.target.format,
            records: written.records,
            blocks: written.blocks,
            stored_bytes: written.bytes,
            bytes_read: content.bytes_read,
            slips: content.warnings,
            set_aside: rejected,
            sorted_here,
            duration: started.elapsed(),
        })
    }

    /// Makes the load visible, with the records that it rejected; returns the name of its source.
    fn publish(
        &self,
        written: &Written,
        content: &mut Content,
    ) -> Result<(String, Option<RejectedRecords>), LoadError> {
        let (database, finished) = (&self.target.database, self.finished(written, content));
        if content.rejected.records() == 0 {
            let (name, admitted) = publish(database, &finished, None)?;
            content.warnings.extend(admitted.finish(&self.target, &self.settings.config));
            return Ok((name, None));
        }
        let load = Incomplete {
            database,
            config: &self.settings.config,
            origin: Origin {
                dataset: &self.settings.dataset,
                table: &self.settings.table,
                file: &self.target.file,
            },
            is_named: self.settings.name.is_some(),
            cancel: self.cancel,
        };
        let admitted = Cell::default();
        let named = |name: &str, rows: &Unpublished<'_>| {
            let (name, own) =
                publish(database, &Finished { name: Some(name), ..finished.clone() }, Some(rows))?;
            admitted.set(own);
            Ok(name)
        };
        let name_in =
            |catalog: &_| self.settings.replaced_name().map_or_else(|| finished.name_in(catalog), Ok);
        let (name, rows) = load.publish(&mut content.rejected, name_in, named)?;
        content.warnings.extend(admitted.take().finish(&self.target, &self.settings.config));
        Ok((name, Some(rows)))
    }

    fn finished<'b>(&'b self, written: &'b Written, content: &Content) -> Finished<'b> {
        Finished {
            to: self.settings.destination::<K>(&self.target),
            reservation: &self.reservation,
            contigs: &self.numbering.merged,
            header: &self.header,
            named: &self.numbering.named,
            format: self.target.format,
            written,
            replaced: self.settings.replaced.as_deref(),
            checksum: content.checksum,
            force: self.settings.force,
            name: self.settings.name.as_deref(),
            default_name: self.input.name(),
            sample: self.settings.sample.as_deref(),
        }
    }
}
