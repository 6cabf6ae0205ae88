//! One file that queries read directly: its header, and its index if there is one.

use std::{
    collections::BTreeSet,
    io::{self, Cursor, Read as _},
    sync::{Arc, OnceLock},
};

use arrow_schema::SchemaRef;
use genomdb_formats::{
    AlignmentCodec, FeatureCodec, FeatureReader, Format, FormatError, FormatWarning, Header, LongFields,
    Reader, Source, Survey, VariantCodec, VariantReader, feature_header, format_with, variant_contigs,
};
use genomdb_genome::{Arena, Contig, ContigId, Contigs, RegionSet, feature::FeatureFormat};
use genomdb_layout::{
    block::{EncodedBlock, Field},
    catalog::{SourceSummary, TableEntry, TableKind},
    key::SourceId,
    rows::check_schema,
};
use parking_lot::Mutex;

use super::{
    Stopped,
    first_bytes::remembered,
    index::{Index, IndexStatus, Parts},
    location::{FileLocation, SidecarIndex},
    parts,
    tags::{Collector, KnownTags},
};
use crate::{
    LoadError,
    load::{
        LoadSettings, contigs::reconcile, fields, input::Input, kind::Kind, publish::samples, tabular::Rows,
    },
};

/// The most bytes of regions that stay in memory from the search for their tags to the query itself.
const CACHED_BYTES_MAX: u64 = 1 << 20;

/// Variants of smaller files are read once before a query for what their header does not state.
const SURVEYED_BYTES_MAX: u64 = 8 << 20;

/// A file that is read directly.
#[derive(derive_more::Debug)]
#[debug("DataFile {{ location: {location:?}, .. }}")]
pub(super) struct DataFile {
    location: FileLocation,
    /// Ends reading while the file is opened, which may take long.
    stopped: Option<Stopped>,
    pub(super) format: Format,
    /// The header, with all contigs.
    pub(super) header: Header,
    /// For each contig of the header, its number in the table.
    pub(super) ids: Vec<ContigId>,
    /// The differences between the fields that the header defines and those of the records.
    pub(super) field_warnings: Vec<FormatWarning>,
    sidecar: SidecarIndex,
    /// The index, once a query needed it.
    index: OnceLock<IndexStatus>,
    /// Regions that were read, and their bytes as [`DataFile::source`] gives them, for the query that needs them next.
    cached: Mutex<Option<(RegionSet, Vec<u8>)>>,
    pub(super) tags: KnownTags,
    pub(super) settings: LoadSettings,
    /// The columns of a file without coordinates.
    schema: Option<SchemaRef>,
    /// The reader that found these, for the first query.
    opened: Mutex<Option<Rows>>,
}

/// A kind of records whose files are read directly.
pub(super) trait DirectKind: Kind {
    /// Reads the header of a file, with the contigs of all records: those that it does not list are in the index, or
    /// are looked for.
    fn header(file: &DataFile) -> Result<Header, LoadError>;
    /// Opens bytes that begin with the header of a file.
    fn reader(file: &DataFile, source: Source) -> Result<Reader<Self>, FormatError>;
    /// Tells a reader which fields are needed.
    fn narrow(_: &mut Reader<Self>, _: &BTreeSet<Field>) {}
    /// Adds the tags of some records, if this kind has any.
    fn add_tags(_: &Arena<Self::Head>, _: &mut Collector) {}
    /// Finds what the header states wrongly, or does not state, of the `fields` of records that were encoded.
    fn fault(_: &DataFile, _: &BTreeSet<Field>, _: (&Self::Encoder, &[EncodedBlock])) -> Option<String> {
        None
    }
}

impl DirectKind for AlignmentCodec {
    fn header(file: &DataFile) -> Result<Header, LoadError> {
        Ok(Self::reader(file, file.head()?)?.header().clone())
    }

    fn reader(file: &DataFile, source: Source) -> Result<Reader<Self>, FormatError> {
        let known = Some(Arc::clone(&file.settings.references));
        genomdb_formats::open_knowing(source, &file.settings.options, file.settings.tolerance, known)
    }

    fn narrow(reader: &mut Reader<Self>, fields: &BTreeSet<Field>) {
        if fields.contains(&Field::LONG) {
            return;
        }
        reader.read_only(LongFields {
            name: fields.contains(&Field::Qname),
            bases: [Field::Seq, Field::Qual, Field::SEQ_LENGTH].iter().any(|field| fields.contains(field)),
            tags: fields.iter().any(|field| matches!(field, Field::Tag(_) | Field::Tags)),
        });
        let keys = Field::tag_keys(fields);
        if !keys.is_empty() && !fields.contains(&Field::Tags) {
            reader.read_only_tags(keys);
        }
        if ![Field::Cigar, Field::End, Field::Tlen].iter().any(|field| fields.contains(field)) {
            reader.skip_cigars();
        }
    }

    fn add_tags(records: &Arena<Self::Head>, tags: &mut Collector) {
        tags.add(records);
    }
}

impl DirectKind for VariantCodec {
    fn header(file: &DataFile) -> Result<Header, LoadError> {
        let options = &file.settings.options;
        let reader = VariantReader::open(file.head()?, options, file.settings.tolerance, None)?;
        let mut header = reader.header().clone();
        match file.index()? {
            Some(index) => header.contigs = with_names(&header.contigs, index.names()),
            None if header.contigs.is_empty() || file.bytes() < SURVEYED_BYTES_MAX => {
                header.contigs = variant_contigs(file.whole(), options)?
            }
            None => {}
        }
        Ok(header)
    }

    fn reader(file: &DataFile, source: Source) -> Result<Reader<Self>, FormatError> {
        let contigs = Some(file.header.contigs.clone());
        VariantReader::open(source, &file.settings.options, file.settings.tolerance, contigs)
    }

    fn narrow(reader: &mut Reader<Self>, fields: &BTreeSet<Field>) {
        parts::narrow_variants(reader, fields);
    }

    fn fault(
        file: &DataFile,
        fields: &BTreeSet<Field>,
        encoded: (&Self::Encoder, &[EncodedBlock]),
    ) -> Option<String> {
        parts::wrong_field(&file.header, fields, (&encoded.0.builder, encoded.1))
    }
}

impl DirectKind for FeatureCodec {
    fn header(file: &DataFile) -> Result<Header, LoadError> {
        Ok(match file.index()? {
            Some(index) => {
                let contigs = with_names(&Contigs::default(), index.names());
                Header { contigs, text: feature_header(file.whole())?, ..Header::default() }
            }
            None => Survey::with_options(file.whole(), &file.settings.options, &file.settings.read)?.header,
        })
    }

    fn reader(file: &DataFile, source: Source) -> Result<Reader<Self>, FormatError> {
        let format = file.format.features().unwrap_or(FeatureFormat::Bed);
        let survey = Survey { format, header: file.header.clone() };
        let mut reader =
            FeatureReader::open(source, &file.settings.options, file.settings.tolerance, survey)?;
        if file.is_indexed() {
            reader.warn_of_circular_contigs();
        }
        Ok(reader)
    }
}

pub(super) fn unreadable(location: &FileLocation, source: io::Error) -> FormatError {
    FormatError::Io { file: location.address().into(), source }
}

/// Reads bytes until a query is stopped.
struct Stoppable<R> {
    reader: R,
    stopped: Stopped,
}

impl<R: io::Read> io::Read for Stoppable<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match (self.stopped)() {
            true => Err(io::Error::other("the query was stopped")),
            false => self.reader.read(buffer),
        }
    }
}

/// Adds the contigs that only an index names.
fn with_names(contigs: &Contigs, names: &[String]) -> Contigs {
    let new = names.iter().filter(|name| contigs.id(name).is_none());
    let new = new.map(|name| Contig { name: name.as_str().into(), length: None, md5: None });
    // An index that names a contig twice adds none.
    Contigs::new(contigs.iter().cloned().chain(new)).unwrap_or_else(|_| contigs.clone())
}

impl DataFile {
    /// Opens a file; rows without coordinates get the columns of `table` if there is one.
    pub(super) fn open(
        location: FileLocation,
        settings: LoadSettings,
        stopped: &Stopped,
        table: Option<SchemaRef>,
    ) -> Result<Self, LoadError> {
        let location = remembered(location);
        let format = format_with(location.source(), &settings.read)?;
        let sidecar = location.index(format).map_err(|source| unreadable(&location, source))?;
        let mut file = Self {
            sidecar,
            location,
            stopped: Some(Arc::clone(stopped)),
            format,
            header: Header::default(),
            ids: Vec::new(),
            field_warnings: Vec::new(),
            index: OnceLock::new(),
            cached: Mutex::default(),
            tags: KnownTags::default(),
            settings,
            schema: None,
            opened: Mutex::new(None),
        };
        match file.kind() {
            TableKind::Alignments => file.header = AlignmentCodec::header(&file)?,
            TableKind::Variants => {
                file.header = VariantCodec::header(&file)?;
                if file.header.fields.is_empty()
                    || file.bytes() < SURVEYED_BYTES_MAX
                    || parts::lacks_definitions(&file)?
                {
                    let seen = parts::fields(&file, stopped)?;
                    file.field_warnings = fields::warnings(&file.header, &seen);
                    file.header.fields = fields::fields(&file.header, &seen);
                }
            }
            TableKind::Features => file.header = FeatureCodec::header(&file)?,
            TableKind::Sequences | TableKind::Rows => {
                let rows = file.open_rows(table)?;
                check_schema(rows.schema())?;
                file.schema = Some(rows.widened_schema().clone());
                file.opened = Mutex::new(Some(rows));
            }
        }
        file.stopped = None;
        Ok(file)
    }

    pub(super) fn has_new_index(&self) -> bool {
        let stale = match self.index.get() {
            Some(IndexStatus::Stale(changed, size)) => Some((*changed, *size)),
            _ if self.is_indexed() => return false,
            _ => None,
        };
        let now = self.location.index(self.format);
        matches!(now, Ok(SidecarIndex::Index(index)) if stale != Some((index.changed(), index.size())))
    }

    pub(super) const fn is_remote(&self) -> bool {
        matches!(self.location, FileLocation::There(_))
    }

    pub(super) fn bytes(&self) -> u64 {
        self.location.size()
    }

    pub(super) fn name(&self) -> String {
        self.location.address()
    }

    /// Returns the kind of the table that the file would become.
    pub(super) const fn kind(&self) -> TableKind {
        match self.format {
            Format::Sam | Format::Bam | Format::Cram => TableKind::Alignments,
            Format::Vcf | Format::Bcf => TableKind::Variants,
            Format::Features(_) => TableKind::Features,
            _ => TableKind::Rows,
        }
    }

    /// Adds the file to a table, as one of its sources.
    pub(super) fn join(&mut self, table: &mut TableEntry) -> Result<(), LoadError> {
        let is_listed = table.kind == TableKind::Alignments;
        let merged = reconcile(&table.contigs, &self.header.contigs, is_listed)
            .map_err(|source| LoadError::FilesDiffer { file: self.name(), source: Box::new(source) })?;
        (table.contigs, self.ids) = (merged.contigs, merged.ids);
        if table.kind == TableKind::Variants {
            table.merge_fields(&self.header.fields);
        }
        if let Some(schema) = &self.schema {
            table.schema = schema.clone();
        }
        let (samples, read_groups) = samples(&self.header, table.kind, None);
        table.sources.push(SourceSummary {
            // No query reads more files than a u32 can number.
            id: SourceId(table.sources.len() as u32),
            name: self.location.name(),
            format: self.format.to_string(),
            records: 0,
            bytes: self.bytes(),
            loaded_at_ms: 0,
            checksum: 0,
            index_root_bytes: 0,
            entry_bytes: 0,
            samples,
            read_groups,
        });
        Ok(())
    }

    /// Gives the rows of a tabular file the types of their table, which later files may have widened.
    pub(super) fn adopt(&mut self, schema: &SchemaRef) {
        self.schema = self.schema.as_ref().map(|_| schema.clone());
    }

    /// Returns a reader of rows without coordinates, from the first on.
    pub(super) fn rows(&self) -> Result<Rows, LoadError> {
        match self.opened.lock().take().filter(|rows| Some(rows.schema()) == self.schema.as_ref()) {
            Some(rows) => Ok(rows),
            None => self.open_rows(self.schema.clone()),
        }
    }

    fn whole(&self) -> Source {
        match (&self.stopped, self.location.open()) {
            (Some(stopped), Ok(reader)) => {
                let reader = Box::new(Stoppable { reader, stopped: Arc::clone(stopped) });
                Source::Reader { name: self.name(), reader }
            }
            _ => self.location.source(),
        }
    }

    /// Returns bytes that begin with the header: no more than that, if an index tells where the records begin.
    fn head(&self) -> Result<Source, LoadError> {
        self.source(Some(&RegionSet::default()))
    }

    fn open_rows(&self, table: Option<SchemaRef>) -> Result<Rows, LoadError> {
        if let (FileLocation::There(file), Format::Parquet) = (self.location.clone(), self.format) {
            let reader = genomdb_formats::BatchReader::of_remote_parquet(
                (file.size(), Arc::new(move |range| file.fetch(range))),
                &self.name(),
                table,
            )?;
            return Ok(Rows::Batches(Box::new(reader)));
        }
        Rows::open(
            &Input::new(self.location.source(), &self.settings.config.spill_folder),
            self.format,
            &self.settings,
            table,
        )
    }

    /// Returns the bytes of the records that may be in `regions`, after the header; all if there is no index.
    pub(super) fn source(&self, regions: Option<&RegionSet>) -> Result<Source, LoadError> {
        let name = self.name();
        if let Some((_, bytes)) = self.cached.lock().take_if(|(known, _)| Some(&*known) == regions) {
            return Ok(Source::Reader { name, reader: Box::new(Cursor::new(bytes)) });
        }
        let Some(parts) = self.parts(regions)? else { return Ok(self.whole()) };
        let file = self.location.open().map_err(|source| unreadable(&self.location, source))?;
        Ok(Source::Reader { name, reader: parts.reader(file) })
    }

    /// Returns the same bytes as [`DataFile::source`], and keeps them for its next call if they are few.
    pub(super) fn source_to_read_twice(&self, regions: Option<&RegionSet>) -> Result<Source, LoadError> {
        let (name, mut reader) = match (self.source(regions)?, regions) {
            (Source::Reader { name, reader }, Some(_)) => (name, reader),
            (source, _) => return Ok(source),
        };
        let mut first = Vec::new();
        let read = reader.by_ref().take(CACHED_BYTES_MAX).read_to_end(&mut first);
        let length = read.map_err(|source| unreadable(&self.location, source))?;
        if (length as u64) < CACHED_BYTES_MAX {
            *self.cached.lock() = regions.cloned().map(|regions| (regions, first.clone()));
        }
        Ok(Source::Reader { name, reader: Box::new(Cursor::new(first).chain(reader)) })
    }

    /// Describes how the file is read for rows in `regions`.
    pub(super) fn access(&self, regions: Option<&RegionSet>) -> String {
        match &self.sidecar {
            _ if regions.is_none() => "whole file".to_owned(),
            SidecarIndex::Nothing => "whole file, as it has no index".to_owned(),
            SidecarIndex::Outdated(index) => format!("whole file, as it is newer than {index}"),
            SidecarIndex::Index(index) if matches!(self.parts(regions), Ok(Some(_))) => {
                format!("index {}", index.name())
            }
            SidecarIndex::Index(index) => format!("whole file, as {} does not help", index.name()),
        }
    }

    pub(super) const fn is_indexed(&self) -> bool {
        matches!(self.sidecar, SidecarIndex::Index(_))
    }

    /// Whether the index of the file is that of another version of it.
    pub(super) fn has_stale_index(&self) -> Result<bool, LoadError> {
        Ok(matches!(self.index_status()?, Some(IndexStatus::Stale(..))))
    }

    /// Returns the index of the file; `None` if there is none that fits.
    fn index(&self) -> Result<Option<&Index>, LoadError> {
        Ok(if let Some(IndexStatus::Fitting(index)) = self.index_status()? { Some(index) } else { None })
    }

    fn index_status(&self) -> Result<Option<&IndexStatus>, LoadError> {
        if let (None, SidecarIndex::Index(location)) = (self.index.get(), &self.sidecar) {
            let found = Index::read(location, (&self.location, self.format))?;
            return Ok(Some(self.index.get_or_init(|| found)));
        }
        Ok(self.index.get())
    }

    /// Returns the parts of the file that hold its header and the records of some regions; `None` if no index tells.
    fn parts(&self, regions: Option<&RegionSet>) -> Result<Option<Parts>, LoadError> {
        let Some(regions) = regions else { return Ok(None) };
        let Some(index) = self.index()? else { return Ok(None) };
        // The tool that wrote the index may not have known how far structural variants of these versions reach.
        let is_short = [b"##fileformat=VCFv4.4", b"##fileformat=VCFv4.5"]
            .iter()
            .any(|version| self.header.text.starts_with(*version));
        let (mut wanted, mut has_all) = (Vec::new(), !regions.is_empty());
        for ((number, id), contig) in (0..).zip(&self.ids).zip(self.header.contigs.iter()) {
            let intervals = regions.intervals(*id);
            has_all &= !intervals.is_empty();
            let number = match index.names() {
                [] => Some(number),
                names => names.iter().position(|name| **name == *contig.name),
            };
            let Some(number) = number else { continue };
            wanted.extend(intervals.iter().map(|interval| {
                // A record that covers no base is beside one.
                let start = if is_short { 0 } else { interval.start().saturating_sub(1) };
                (number, start..interval.end().saturating_add(1))
            }));
        }
        // A condition on positions alone holds also for records with a position and no contig.
        Ok(index.parts(&wanted, regions.unplaced || has_all))
    }
}
