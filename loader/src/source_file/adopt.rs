//! Source files become sources of one table, in one transaction. Their blocks are copied as they are.

use std::{
    collections::{HashMap, HashSet},
    path::PathBuf,
};

use genomdb_genome::{
    ContigId, Contigs,
    schema::variant,
    variant::{Section, Shape, VariantField},
};
use genomdb_layout::{
    catalog::{Catalog, MergedContigs, SourceEntry, SourceSummary, TableEntry, TableKind, unique_keys},
    index::IndexSummary,
    key::{SourceId, TableId, contig_number},
};
use genomdb_storage::Transaction;

use crate::{
    Config, Database, Erasures, LoadError, StoredHeader, Warned, Watch,
    backup::Meter,
    catalog::{
        change_together, names::free_name, policy::StorageQuota, read_catalog, settled, source_numbered,
        upgrade,
    },
    clock::now_ms,
    leftovers,
    load::{
        collect::Collector,
        conflicts,
        contigs::{as_named, own_names},
        kind::Layout,
        reserve::{Destination, reserve},
    },
    people::admission::{NewFile, admit_file},
    stored::{Stored, has_samples},
    write::{journaled::JournaledWriter, reservation::Reservation, write_source},
};

/// The result of an adoption.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Adopted {
    /// The name of the table.
    pub table: String,
    /// The number of new sources.
    pub sources: usize,
    /// Their records.
    pub records: u64,
    /// The number of files that the table had already, or that were given twice.
    pub skipped: usize,
}

/// A source file, with its table of one mounted source.
struct SourceFile {
    path: String,
    table: TableEntry,
    source: SourceSummary,
    header: Vec<u8>,
}

/// A source that is written, but not visible.
struct Copied<'a> {
    file: &'a SourceFile,
    reservation: Reservation,
    /// The contigs of the file, as the table calls them.
    named: Contigs,
    contigs: MergedContigs,
    summary: SourceSummary,
    index: IndexSummary,
    journal_parts: u32,
}

/// Adds all source files to a table, or none; without a name, it is the one that a load of the first would make. Blocks.
///
/// # Errors
///
/// If a file is damaged or does not fit the table; if the storage fails; if cancelled.
pub fn adopt(
    database: &Database,
    paths: &[PathBuf],
    (dataset, table): (&str, Option<&str>),
    (config, watch): (&Config, Watch<'_>),
) -> Result<Warned<Adopted>, LoadError> {
    let layout = Layout::read(database)?;
    if layout < Layout::Version15 {
        return Err(upgrade::refusal("source files"));
    }
    let files = paths.iter().map(|path| SourceFile::open(database, path)).collect::<Result<Vec<_>, _>>()?;
    let first = &files.first().ok_or_else(|| LoadError::refused("no file is given"))?.table;
    // The pages of a plain table are copied as they are, and may be typed.
    if first.kind == TableKind::Rows && layout < Layout::Current {
        return Err(upgrade::refusal("source files of plain tables"));
    }
    let (name, catalog) = (table.unwrap_or(&first.name).to_owned(), read_catalog(database)?);
    let mut planned = catalog
        .table(dataset, &name)
        .cloned()
        .unwrap_or_else(|| TableEntry::new(TableId(0), dataset, &name, first.kind));
    files.first().map(|first| first.destination((dataset, &name)).find(&catalog)).transpose()?;
    let mut warnings = Vec::new();
    let files = new_files((database, &catalog), files, &planned, &mut warnings)?;
    // Each file so far that has a warning is left out, but not because the table has it.
    let skipped = paths.len() - files.len() - warnings.len();
    leftovers::tidy(database);
    let meter = Meter::new(watch, files.iter().map(|file| file.source.bytes).sum());
    let mut reserved = Vec::new();
    let copied = files.iter().map(|file| {
        let copied = file.copy(database, &planned, (config, layout, &meter), &mut reserved)?;
        warnings.extend(file.warnings(&catalog, &planned));
        planned.contigs = copied.contigs.contigs.clone();
        copied.join(&mut planned)?;
        Ok(copied)
    });
    let published = copied.collect::<Result<Vec<_>, LoadError>>().and_then(|copied| {
        watch.cancel.check()?;
        warnings.extend(publish(database, (dataset, &name), &copied)?);
        Ok(copied.iter().map(|own| own.summary.records).sum())
    });
    let records = published.inspect_err(|error| {
        reserved.into_iter().for_each(|(table, source)| leftovers::undo(database, table, source, error));
    })?;
    Ok(Warned::new(Adopted { table: name, sources: files.len(), records, skipped }, warnings))
}

/// Leaves out the files of repeated jobs and commands: those with the content and the name of a source, and with a warning
/// those that were erased.
fn new_files(
    (database, catalog): (&Database, &Catalog),
    files: Vec<SourceFile>,
    table: &TableEntry,
    warnings: &mut Vec<String>,
) -> Result<Vec<SourceFile>, LoadError> {
    let erasures = Erasures::read(database, catalog)?;
    let mut known: HashMap<_, _> =
        table.sources.iter().map(|source| (source.checksum, source.name.clone())).collect();
    // Such a source may be an earlier version of a file.
    let given = HashSet::<_>::from_iter(files.iter().map(|file| file.source.checksum));
    let absent = table.sources.iter().filter(|source| !given.contains(&source.checksum));
    let absent = HashMap::<_, _>::from_iter(absent.map(|source| (&source.name, source)));
    let mut new = Vec::new();
    for file in files {
        let (SourceSummary { name, checksum, samples, .. }, kind) = (&file.source, file.table.kind);
        let header = StoredHeader::from_text(file.header.clone(), kind, &file.source);
        let has_samples_of = |old: &SourceSummary| match has_samples(table) {
            true => StoredHeader::read(database, table, old).map(|header| header.has_samples(old, samples)),
            false => Ok(old.samples == *samples),
        };
        let reason = match known.get(checksum) {
            _ if kind != table.kind => {
                format!("it holds {}, and the table {}", kind.name(), table.kind.name())
            }
            // A source whose name was taken has got a number.
            Some(other) if other == name || other.starts_with(&format!("{name}#")) => continue,
            Some(other) => format!("source `{other}` has the same content; leave one of them out"),
            None if erasures.has_file((table, !table.sources.is_empty()), &file.source, header.samples()) => {
                warnings.push(format!("skipped {}", LoadError::erased_file(&file.path, &table.name)));
                continue;
            }
            None if absent.get(name).map(|old| has_samples_of(old)).transpose()? == Some(true) => format!(
                "source `{name}` has the same name and samples, but other content; remove it with DROP SOURCE '{name}' \
                 FROM {}, or keep both with `genomdb pack --name`",
                table.name
            ),
            None => {
                known.insert(*checksum, name.clone());
                new.push(file);
                continue;
            }
        };
        return Err(LoadError::refused(format!("{}: {reason}", file.path)));
    }
    Ok(new)
}

/// LOAD-1: one transaction makes all sources visible. Returns their warnings.
fn publish(
    database: &Database,
    (dataset, table): (&str, &str),
    copied: &[Copied<'_>],
) -> Result<Vec<String>, LoadError> {
    let mut warnings = Vec::new();
    let Some(Copied { reservation: first, .. }) = copied.first() else { return Ok(warnings) };
    let changed = change_together(database, |catalog, transaction| {
        let mut erasures = None;
        warnings.clear();
        for own in copied {
            own.add_to((dataset, table), catalog, transaction)?;
            let (SourceFile { path, header, source, .. }, ids) =
                (own.file, (own.reservation.table, own.summary.id));
            let file =
                NewFile { file: path, ids, header, predecessor: None, is_named: true, is_forced: false };
            let admitted = admit_file(database, catalog, &mut erasures, &file)?;
            let is_numbered =
                source_numbered(catalog, ids.0, ids.1).is_some_and(|added| added.name != source.name);
            warnings.extend(admitted.lines(path, is_numbered.then_some(&source.name)));
        }
        Ok(())
    });
    settled(database, changed, |catalog| source_numbered(catalog, first.table, first.source).map(drop))?;
    Ok(warnings)
}

impl SourceFile {
    fn open(database: &Database, path: &std::path::Path) -> Result<Self, LoadError> {
        let mut table = super::open(database, path)?;
        let (path, source) = (path.display().to_string(), table.sources.pop());
        match source.filter(|_| table.kind != TableKind::Sequences) {
            Some(source) => {
                let stored = database.source(table.id, source.id);
                let header = if source.samples.is_empty() || !has_samples(&table) {
                    Vec::new()
                } else {
                    stored.entry(&source)?.header
                };
                Ok(Self { path, table, source, header })
            }
            None => Err(LoadError::refused(format!("{path}: a reference cannot be adopted"))),
        }
    }

    fn stored(&self, database: &Database) -> Stored {
        database.source(self.table.id, self.source.id)
    }

    fn destination<'a>(&'a self, (dataset, table): (&'a str, &'a str)) -> Destination<'a> {
        Destination { dataset, table, file: &self.path, kind: self.table.kind }
    }

    fn refusal(&self, reason: &str) -> LoadError {
        LoadError::refused(format!(
            "{}: {reason}; `genomdb load` of its original file has no such limit",
            self.path
        ))
    }

    /// Returns the INFO and FORMAT fields of variants.
    fn fields(&self) -> Vec<VariantField> {
        let of = |section| {
            let fields = variant::fields(&self.table.schema, section);
            Vec::from_iter(fields.iter().map(|field| VariantField {
                section,
                id: field.name().clone(),
                shape: Shape::of(field.data_type()),
            }))
        };
        [Section::Info, Section::Format].into_iter().flat_map(of).collect()
    }

    /// Returns the warnings of a load that depend on its database, which the job of this file did not have.
    fn warnings(&self, catalog: &Catalog, table: &TableEntry) -> Vec<String> {
        let mut found =
            Vec::from_iter(conflicts::contig_lengths(catalog, &table.dataset, &self.table.contigs));
        if table.kind == TableKind::Variants && !table.sources.is_empty() {
            found.extend(conflicts::field_types(table, &self.fields()));
        }
        found.into_iter().map(|warning| format!("{}: {}", self.path, warning.reason)).collect()
    }

    /// Writes the values of the source for a table, which the transaction will have changed or created by then.
    fn copy(
        &self,
        database: &Database,
        planned: &TableEntry,
        (config, layout, meter): (&Config, Layout, &Meter<'_>),
        reserved: &mut Vec<(TableId, SourceId)>,
    ) -> Result<Copied<'_>, LoadError> {
        let to = self.destination((&planned.dataset, &planned.name));
        let named = as_named(database, (to.dataset, to.table), &self.table.contigs)?;
        let (reservation, contigs) = reserve(database, to, &named, Some(planned))?;
        let (ids, quota) = (
            (reservation.table, reservation.source),
            StorageQuota::for_table(database, to.dataset, to.table),
        );
        reserved.push(ids);
        let summary = SourceSummary { id: reservation.source, loaded_at_ms: now_ms(), ..self.source.clone() };
        let mut copied = Copied {
            file: self,
            reservation,
            named,
            contigs,
            summary,
            index: IndexSummary::of_rows(0),
            journal_parts: 0,
        };
        write_source(database, ids, config, |writer| match self.table.kind {
            TableKind::Rows => copied.write_rows(&self.stored(database), writer.within(quota), meter),
            _ => copied.write_records(&self.stored(database), (writer.within(quota), layout), meter),
        })?;
        Ok(copied)
    }
}

impl Copied<'_> {
    fn write_rows(
        &mut self,
        from: &Stored,
        mut writer: JournaledWriter<'_>,
        meter: &Meter<'_>,
    ) -> Result<(), LoadError> {
        let (source, Reservation { table, source: id, .. }) = (&self.file.source, &self.reservation);
        let mut put = |key: genomdb_layout::key::Key, value: bytes::Bytes| {
            meter.add(value.len() as u64)?;
            writer.put_pieces([(key.of_source(*table, *id), value)]);
            Ok(())
        };
        from.copy_blocks(TableKind::Rows, source, &mut put)?;
        from.copy_index(TableKind::Rows, source, &mut put)?;
        let index = from.index_of_rows(source)?;
        self.summary.records = index.entries().map(|block| u64::from(block.records)).sum();
        (self.index, self.journal_parts) = (IndexSummary::of_rows(index.len() as u32), writer.finish().1);
        Ok(())
    }

    /// Writes the blocks under the table's numbers of their contigs, in the order of these, with a new index.
    fn write_records(
        &mut self,
        from: &Stored,
        (writer, layout): (JournaledWriter<'_>, Layout),
        meter: &Meter<'_>,
    ) -> Result<(), LoadError> {
        let (SourceFile { table, source, .. }, ids) = (self.file, &self.contigs.ids);
        // The blocks of alignments hold the numbers of the contigs of mates.
        if table.kind == TableKind::Alignments && !(0..).zip(ids).all(|(number, id)| *id == ContigId(number))
        {
            return Err(self.file.refusal("its contigs are not the first ones of the table, in their order"));
        }
        let renumbered = |contig: ContigId| {
            let unknown =
                || LoadError::refused(format!("{}: it has records of an unknown contig", self.file.path));
            ids.get(contig.0 as usize).copied().ok_or_else(unknown)
        };
        let mut blocks = Vec::new();
        from.each_block(table.kind, source, &mut |block| {
            blocks.push((block.contig.map(renumbered).transpose()?, block));
            Ok(())
        })?;
        blocks.sort_by_key(|(contig, _)| contig_number(*contig));
        let Reservation { table: id, source: number, .. } = self.reservation;
        let mut collector = Collector::new((id, number), layout, writer);
        for (number, (contig, block)) in (0..).zip(blocks) {
            let mut block = from.encoded(block)?;
            meter.add(block.byte_count())?;
            (block.entry.contig, block.entry.number) = (contig, number);
            collector.push(block);
        }
        let (entry, line_ends) = from.entry_of_text(source)?;
        let entry = SourceEntry {
            contigs: entry.contigs.into_iter().map(renumbered).collect::<Result<_, _>>()?,
            names: own_names(&table.contigs, &self.named, ids),
            header: entry.header,
        };
        let written = collector.finish(entry.to_bytes_with(&line_ends.to_bytes()).into());
        self.summary = written.described(self.summary.clone());
        (self.index, self.journal_parts) = (written.index.summary(), written.journal_parts);
        Ok(())
    }

    /// Adds the source, its tags and its columns to a table that has its contigs.
    fn join(&self, table: &mut TableEntry) -> Result<(), LoadError> {
        let own = &self.file.table;
        table.merge_tags(own.tags.iter().flat_map(|(key, kinds)| kinds.iter().map(|kind| (*key, *kind))));
        match own.kind {
            TableKind::Variants => table.merge_fields_of(self.summary.id, &self.file.fields()),
            TableKind::Rows if table.schema.fields().is_empty() => table.schema = own.schema.clone(),
            TableKind::Rows if table.schema.fields() != own.schema.fields() => {
                return Err(self.file.refusal("its columns or their types are not those of the table"));
            }
            TableKind::Rows if !unique_keys(&table.schema).is_empty() => {
                return Err(self.file.refusal("its rows cannot be checked against the keys of the table"));
            }
            _ => {}
        }
        table
            .sources
            .push(SourceSummary { name: free_name(table, &self.summary.name), ..self.summary.clone() });
        Ok(())
    }

    fn add_to(
        &self,
        name: (&str, &str),
        catalog: &mut Catalog,
        transaction: &mut Transaction,
    ) -> Result<(), LoadError> {
        let to = self.file.destination(name);
        self.reservation.end_journal(self.journal_parts, transaction);
        let table = self.reservation.table_in(catalog, to, (&self.named, &self.contigs))?;
        // Another command may have adopted the file meanwhile.
        to.expect_new(table, self.summary.checksum)?;
        self.join(table)?;
        catalog.note_index(self.summary.id, self.index);
        Ok(())
    }
}
