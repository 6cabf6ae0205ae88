//! Registers indexed files as the sources of a table, without their records.

mod known;

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    io::{Read as _, Seek as _, SeekFrom},
    path::PathBuf,
};

use genomdb_formats::Format;
use genomdb_genome::{
    Contigs,
    alignment::tag::{TagKey, TagType},
    variant::VariantField,
};
use genomdb_layout::{
    block::cut,
    catalog::{Catalog, Link, SourceEntry, SourceSummary, TableEntry, TableKind},
    key::SourceId,
};
use genomdb_storage::Transaction;

use self::known::{LinkStatus, meet_all};
use super::{FileLocation, Stopped, data_file::unreadable, distinct_names, linked};
use crate::{
    Config, Database, LoadError, Warned, Watch,
    address::names_version,
    catalog::{
        change_together, names::free_name, policy::expect_own_dataset, read_catalog, settled,
        source_numbered, upgrade::expect_layout_16,
    },
    clock::now_ms,
    load::{publish::samples, reserve::Destination},
    packs::requested,
    people::{
        admission::{NewFile, admit_file},
        names::Predecessor,
    },
    redacted,
};

/// The files that are opened before their headers are counted.
const OPENED_AT_ONCE: usize = 8;
/// The bytes of headers from which the files so far are committed.
const HEADER_BYTES_MAX: usize = 8 << 20;
/// The bytes at the end of a file that give its fingerprint.
const FINGERPRINT_BYTES: u64 = 64 << 10;

/// The table of some files, and the options that hold for all of them.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct LinkRequest {
    /// The dataset.
    pub dataset: String,
    /// The table; by default the one that a load of the first file would use.
    pub table: Option<String>,
    /// The sample of every read, or of a VCF with one sample.
    pub sample: Option<String>,
    /// The FASTA of CRAM files.
    pub reference: Option<PathBuf>,
    /// Whether a file that has changed or moved since it was linked replaces its source.
    pub replace: bool,
    /// Whether a copy of a linked file is linked too.
    pub force: bool,
}

/// The result of [`link`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Linked {
    /// The name of the table.
    pub table: String,
    /// The number of new sources.
    pub sources: usize,
    /// The number of files that the table had already.
    pub skipped: usize,
}

/// All that the store keeps of a file.
struct FileDescription {
    link: Link,
    /// The size of the file.
    bytes: u64,
    kind: TableKind,
    /// Its source, without a number and the size of its entry.
    summary: SourceSummary,
    header: Vec<u8>,
    contigs: Contigs,
    fields: Vec<VariantField>,
    tags: Vec<(TagKey, TagType)>,
}

/// Adds files, each with the address by which it is found again, to a table. Blocks.
///
/// # Errors
///
/// If a file cannot be read, has no index or does not fit the table; earlier ones may then be linked.
pub fn link(
    database: &Database,
    files: &[(String, FileLocation)],
    request: &LinkRequest,
    (config, watch): (&Config, Watch<'_>),
) -> Result<Warned<Linked>, LoadError> {
    expect_layout_16(database, "linked files")?;
    let names = distinct_names(&Vec::from_iter(files.iter().map(|(_, location)| location.address())));
    let (mut linked, mut warnings, mut pending) = (Linked::default(), Vec::new(), Vec::new());
    for some in Vec::from_iter(files.iter().zip(&names)).chunks(OPENED_AT_ONCE) {
        watch.cancel.check()?;
        pending.extend(requested(some, false, |(file, name)| {
            FileDescription::read(database, file, name, (request, config))
        })?);
        let is_last = linked.sources + linked.skipped + pending.len() == files.len();
        if is_last || pending.iter().map(|own| own.header.len()).sum::<usize>() >= HEADER_BYTES_MAX {
            warnings.extend(commit(database, std::mem::take(&mut pending), request, &mut linked)?);
        }
    }
    Ok(Warned::new(linked, warnings))
}

/// Adds the files that the table lacks in one transaction; returns their warnings.
fn commit(
    database: &Database,
    files: Vec<FileDescription>,
    request: &LinkRequest,
    linked: &mut Linked,
) -> Result<Vec<String>, LoadError> {
    if linked.table.is_empty() {
        let usual = files.first().map(|first| first.kind.usual_table().to_owned());
        linked.table = request.table.clone().or(usual).unwrap_or_default();
    }
    let (catalog, count) = (read_catalog(database)?, files.len());
    let table = catalog.table(&request.dataset, &linked.table).filter(|table| table.is_linked());
    let (met, mut new, mut warnings) = (meet_all(database, table, &files, request)?, Vec::new(), Vec::new());
    for (mut file, met) in files.into_iter().zip(met) {
        match met {
            LinkStatus::Again => {}
            LinkStatus::First => new.push((file, None)),
            LinkStatus::Successor((old, _)) => {
                file.summary.name.clone_from(&old.name);
                new.push((file, Some(old.id)));
            }
        }
    }
    if !new.is_empty() {
        // Successors come first, and so keep their names.
        new.sort_by_key(|(_, replaced)| replaced.is_none());
        warnings = add(database, (request, &linked.table), &new)?;
    }
    (linked.sources, linked.skipped) = (linked.sources + new.len(), linked.skipped + count - new.len());
    Ok(warnings)
}

/// Adds files to a table, each in the place of a source or none; returns their warnings.
fn add(
    database: &Database,
    (request, name): (&LinkRequest, &str),
    files: &[(FileDescription, Option<SourceId>)],
) -> Result<Vec<String>, LoadError> {
    let (dataset, mut warnings) = (request.dataset.as_str(), Vec::new());
    let changed = || LoadError::TableChanged { dataset: dataset.to_owned(), table: name.to_owned() };
    let mut last = None;
    let added = change_together(database, |catalog, transaction| {
        expect_own_dataset(catalog, dataset)?;
        let old = BTreeSet::from_iter(files.iter().filter_map(|(_, old)| *old));
        let (mut predecessors, mut erasures) = (HashMap::new(), None);
        if let Some(table) = catalog.table(dataset, name) {
            for source in table.sources.iter().filter(|source| old.contains(&source.id)) {
                predecessors.insert(source.id, Predecessor::read(database, catalog, (table, source))?);
            }
        }
        warnings.clear();
        // Another command may have dropped a source, or linked a file, meanwhile.
        if catalog.table_mut(dataset, name).map_or(0, |table| table.remove_sources(&old)) < old.len() {
            return Err(changed());
        }
        let sources = catalog.table(dataset, name).map_or(&[][..], |table| &table.sources);
        let present = sources.iter().filter(|source| source.is_linked()).map(SourceSummary::address_hash);
        let present = HashSet::<_>::from_iter(present);
        if files.iter().any(|(file, _)| present.contains(&file.summary.address_hash())) {
            return Err(changed());
        }
        let mut names = HashSet::<_>::from_iter(sources.iter().map(|source| source.name.clone()));
        for (file, old) in files {
            let shown = redacted(&file.link.address);
            let to = Destination { dataset, table: name, file: &shown, kind: file.kind };
            let id = catalog.take_source_id();
            let table = match to.find(catalog)? {
                Some(_) => catalog.table_mut(dataset, name).ok_or_else(changed)?,
                None => catalog.add_table(dataset, name, file.kind),
            };
            let name = match &file.summary.name {
                own if names.contains(own) => free_name(table, own),
                own => own.clone(),
            };
            names.insert(name.clone());
            last = Some((table.id, id, file.summary.checksum));
            let is_numbered = name != file.summary.name && !request.force;
            file.add_to(table, to, (id, name), transaction)?;
            let new = NewFile {
                file: &shown,
                ids: (table.id, id),
                header: &file.header,
                predecessor: old.and_then(|old| predecessors.get(&old)),
                is_named: request.sample.is_some(),
                is_forced: request.force,
            };
            let admitted = admit_file(database, catalog, &mut erasures, &new)?;
            warnings.extend(admitted.lines(&shown, is_numbered.then_some(&file.summary.name)));
        }
        Ok(())
    });
    let find = |catalog: &Catalog| {
        let (table, id, checksum) = last?;
        (source_numbered(catalog, table, id)?.checksum == checksum).then_some(())
    };
    settled(database, added, find)?;
    Ok(warnings)
}

impl FileDescription {
    fn read(
        database: &Database,
        (address, location): &(String, FileLocation),
        name: &str,
        (request, config): (&LinkRequest, &Config),
    ) -> Result<Self, LoadError> {
        let refused = |reason: &str| LoadError::refused(format!("{}: {reason}", redacted(address)));
        let reference = request.reference.as_ref().map(|path| path.to_string_lossy().into_owned());
        // A change during the following reads must count as one.
        let (version, bytes) = (linked::version(location), location.size());
        let file = linked::open(database, config, location.clone(), reference.as_deref())?;
        if !matches!(file.format, Format::Bam | Format::Cram | Format::Vcf | Format::Bcf) {
            return Err(refused("only BAM, CRAM, VCF and BCF files can be linked"));
        }
        if !file.is_indexed() {
            return Err(refused(match names_version(address) {
                true => {
                    "a version of an object cannot be linked, since the version of its index is unknown; link the \
                         object without `versionId`, or load that version"
                }
                false => "it needs an index that is not older than it; samtools or bcftools writes one",
            }));
        }
        if file.has_stale_index()? {
            return Err(refused(
                "its index does not match its records; samtools or bcftools writes a new one",
            ));
        }
        let version = version
            .ok_or_else(|| refused("its server gives no ETag or time, so a change would go unnoticed"))?;
        let fingerprint = fingerprint(location, bytes).map_err(|error| unreadable(location, error))?;
        let reference = reference.filter(|_| file.format == Format::Cram);
        let (kind, link) = (file.kind(), Link::new(address.clone(), version, reference, fingerprint));
        let never: Stopped = std::sync::Arc::new(|| false);
        if request.sample.is_some() && file.header.samples.len() > 1 {
            return Err(refused("it has several samples, and --sample names one"));
        }
        let tags = if kind == TableKind::Alignments { file.first_tags(&never)? } else { Vec::new() };
        let (samples, read_groups) = samples(&file.header, kind, request.sample.as_deref());
        let summary = SourceSummary {
            id: SourceId(0),
            name: name.to_owned(),
            format: file.format.to_string(),
            records: 0,
            bytes: 0,
            loaded_at_ms: now_ms(),
            checksum: link.checksum(bytes),
            index_root_bytes: 0,
            entry_bytes: 0,
            samples,
            read_groups,
        };
        let header = file.header;
        Ok(Self {
            link,
            bytes,
            kind,
            summary,
            header: header.text,
            contigs: header.contigs,
            fields: header.fields,
            tags,
        })
    }

    /// Adds the source to a table, and its entry to a transaction.
    fn add_to(
        &self,
        table: &mut TableEntry,
        to: Destination<'_>,
        (id, name): (SourceId, String),
        transaction: &mut Transaction,
    ) -> Result<(), LoadError> {
        let merged = to.reconcile(Some(table), &self.contigs)?;
        let entry = SourceEntry { header: self.header.clone(), contigs: merged.ids, names: Vec::new() };
        let entry = entry.to_bytes_of_link(&self.link);
        let entry_bytes = u32::try_from(entry.len()).unwrap_or(u32::MAX);
        let source = SourceSummary { id, name, entry_bytes, ..self.summary.clone() };
        for (key, piece) in source.entry_keys(table.id).into_iter().zip(cut(entry.into())) {
            transaction.batch.put(key.to_bytes(), piece);
        }
        table.contigs = merged.contigs;
        table.merge_tags(self.tags.iter().copied());
        if self.kind == TableKind::Variants {
            table.merge_fields_of(id, &self.fields);
        }
        table.sources.push(source);
        Ok(())
    }
}

fn fingerprint(location: &FileLocation, bytes: u64) -> std::io::Result<u64> {
    let (mut file, mut end) = (location.open()?, Vec::new());
    file.seek(SeekFrom::Start(bytes.saturating_sub(FINGERPRINT_BYTES)))?;
    file.take(FINGERPRINT_BYTES).read_to_end(&mut end)?;
    Ok(xxhash_rust::xxh3::xxh3_64(&end))
}
