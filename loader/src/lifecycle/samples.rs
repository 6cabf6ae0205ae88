//! `DROP SAMPLE` and `RENAME SAMPLE`.

mod copy;

use std::collections::{HashMap, HashSet};

use genomdb_formats::{has_word, is_distinctive};
use genomdb_genome::header_lines;
use genomdb_layout::catalog::{SourceSummary, TableEntry, TableKind};
use genomdb_storage::Storage;

use crate::{
    CancelToken, Config, Garbage, LoadError,
    catalog::{change_catalog, read_catalog},
    lifecycle::drop::unknown_table,
    load::replace_sources,
    read::stored::Stored,
};

/// The samples that are taken out of a table.
#[derive(Clone, Debug)]
pub struct DropSamples {
    /// The dataset.
    pub dataset: String,
    /// The table.
    pub table: String,
    /// The names of the samples.
    pub samples: Vec<String>,
    /// Whether the alleles stay that no other sample of their file has.
    pub keeps_alleles: bool,
    /// The limits.
    pub config: Config,
}

/// The header of a source as its file had it, with the names that its samples had before they were renamed.
#[derive(Debug)]
pub struct StoredHeader {
    text: Vec<u8>,
    /// In the order of the source's samples.
    samples: Vec<String>,
}

impl StoredHeader {
    /// Reads the header of a source of records. Blocks.
    ///
    /// # Errors
    ///
    /// If it cannot be read.
    pub fn of(storage: &Storage, table: &TableEntry, source: &SourceSummary) -> Result<Self, LoadError> {
        let text =
            Stored { storage: storage.clone(), table: table.id, source: source.id }.entry(source)?.header;
        Ok(Self::of_text(text, table.kind, source))
    }

    pub(crate) fn of_text(text: Vec<u8>, kind: TableKind, source: &SourceSummary) -> Self {
        let samples = if kind == TableKind::Variants {
            let line = text
                .split(|byte| *byte == b'\n')
                .find(|line| line.starts_with(b"#CHROM"))
                .unwrap_or_default();
            String::from_utf8_lossy(line)
                .trim_end_matches('\r')
                .split('\t')
                .skip(9)
                .map(str::to_owned)
                .collect()
        } else {
            // Only the one sample of a file of reads can be renamed.
            let first = header_lines(&text, "@RG").find_map(|field| field("SM").map(str::to_owned));
            Vec::from_iter(first)
        };
        Self {
            samples: if samples.len() == source.samples.len() { samples } else { source.samples.clone() },
            text,
        }
    }

    /// Returns the earlier name of each sample of the source.
    pub fn samples(&self) -> &[String] {
        &self.samples
    }

    /// Whether the header has a name that would hardly be there by chance.
    pub fn mentions(&self, name: &str) -> bool {
        is_distinctive(name) && has_word(&self.text, name.as_bytes())
    }
}

/// Drops the sources that have no other samples, and replaces each other one that has some by a copy without them: all in
/// one transaction. Returns the number of alleles that only they had in these copies. Blocks.
///
/// # Errors
///
/// If reads of no known sample would become those of the last one of their file; if the table changes meanwhile; if the
/// storage fails; if cancelled.
pub fn drop_samples(
    storage: &Storage,
    request: &DropSamples,
    cancel: &CancelToken,
) -> Result<(u64, Garbage), LoadError> {
    erase_samples(storage, request, &[], cancel)
}

/// As [`drop_samples`]; sources without the samples also lose the lines of their headers that have one of some `names`.
///
/// # Errors
///
/// As [`drop_samples`].
pub fn erase_samples(
    storage: &Storage,
    request: &DropSamples,
    names: &[String],
    cancel: &CancelToken,
) -> Result<(u64, Garbage), LoadError> {
    let DropSamples { dataset, table, samples, config, .. } = request;
    let catalog = read_catalog(storage)?;
    let entry = catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?;
    let (mut changes, mut alleles) = (Vec::new(), 0);
    for source in &entry.sources {
        let others = Vec::from_iter(source.samples.iter().filter(|name| !samples.contains(name)).cloned());
        let has_any = others.len() < source.samples.len();
        if has_any && others.is_empty() {
            changes.push((source, None));
        } else if has_any || !names.is_empty() {
            let header = StoredHeader::of(storage, entry, source)?;
            let earlier =
                source.samples.iter().zip(&header.samples).filter(|(name, _)| samples.contains(name));
            // After a swap of names, the header means another sample by the present one.
            let present = source.samples.iter().filter(|name| samples.contains(name));
            let mentioned = present
                .chain(names.iter().filter(|name| header.mentions(name)))
                .filter(|name| !header.samples.contains(name));
            let words = Vec::from_iter(earlier.map(|(_, name)| name).chain(mentioned).cloned());
            if has_any || copy::changes_header(entry.kind, &header, &words) {
                let copy = copy::Request {
                    storage,
                    catalog: &catalog,
                    table: entry,
                    source,
                    header: &header,
                    words: &words,
                    drop: request,
                };
                let (file, removed) = copy.write(cancel)?;
                changes.push((source, Some((file, others))));
                alleles += removed;
            }
        }
    }
    Ok((alleles, replace_sources(storage, entry, changes, (config, cancel))?))
}

/// Refuses a source with several samples, unless it has variants.
fn check_variants(table: &TableEntry, source: &SourceSummary) -> Result<(), LoadError> {
    if table.kind == TableKind::Variants || source.samples.len() < 2 {
        return Ok(());
    }
    let name = &source.name;
    Err(LoadError::refused(format!(
        "a sample cannot be renamed in '{name}', which has the reads of several; export it by sample, and load these files"
    )))
}

/// Gives samples new names, all at once, so that two can be swapped. No record is rewritten. Blocks.
///
/// # Errors
///
/// If two samples would have one name, or a file of alignments has other samples too; if the storage fails.
pub fn rename_samples(
    storage: &Storage,
    (dataset, table): (&str, &str),
    names: &HashMap<String, String>,
) -> Result<(), LoadError> {
    let rename = |name: &mut String| names.get(name).into_iter().for_each(|new| name.clone_from(new));
    super::erasures::follow_renames(storage, names)?;
    let changed = change_catalog(storage, |catalog, _| {
        let entry = catalog.table_mut(dataset, table).ok_or_else(|| unknown_table(dataset, table))?;
        let old: HashSet<&String> = entry.sources.iter().flat_map(|source| &source.samples).collect();
        let mut new = HashSet::new();
        if let Some(name) =
            old.into_iter().map(|name| names.get(name).unwrap_or(name)).find(|name| !new.insert(*name))
        {
            return Err(LoadError::refused(format!("two samples of `{table}` would have the name '{name}'")));
        }
        let mut renamed =
            entry.sources.iter().filter(|source| source.samples.iter().any(|name| names.contains_key(name)));
        renamed.try_for_each(|source| check_variants(entry, source))?;
        for source in &mut entry.sources {
            source
                .samples
                .iter_mut()
                .chain(source.read_groups.iter_mut().filter_map(|group| group.sample.as_mut()))
                .for_each(rename);
        }
        Ok(())
    });
    changed.map(drop)
}
