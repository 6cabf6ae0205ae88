//! `DROP SAMPLE` and `RENAME SAMPLE`.

mod copy;

use std::collections::{HashMap, HashSet};

use genomdb_formats::{has_word, is_distinctive};
use genomdb_genome::{
    header_lines,
    pseudonyms::{Pseudonyms, samples_of_vcf},
};
use genomdb_layout::{
    catalog::{SourceSummary, TableEntry, TableKind},
    key::TableId,
};
use genomdb_storage::Storage;

use crate::{
    CancelToken, Config, Garbage, LoadError,
    catalog::{change_catalog, read_catalog},
    lifecycle::drop::unknown_table,
    load::{Successor, replace_sources},
    named_header,
    people::{
        has_samples,
        names::{note_renames, rename_in},
    },
    read::stored::Stored,
};

/// Tells whether the sample with a name is taken out of a source.
type IsGone<'a> = dyn Fn(&SourceSummary, &String) -> bool + 'a;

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
        Ok(Self::from_text(text, table.kind, source))
    }

    pub(crate) fn from_text(text: Vec<u8>, kind: TableKind, source: &SourceSummary) -> Self {
        let samples = if kind == TableKind::Variants {
            samples_of_vcf(&text).map(|name| String::from_utf8_lossy(name).into_owned()).collect()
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

    /// Whether its source has these samples, under their present or their earlier names.
    pub(crate) fn has_samples(&self, source: &SourceSummary, samples: &[String]) -> bool {
        source.samples == samples || self.samples == samples
    }

    /// Whether the header has a name that would hardly be there by chance.
    pub fn mentions(&self, name: &str) -> bool {
        is_distinctive(name) && has_word(&self.text, name.as_bytes())
    }

    /// Returns the words that leave the header when some samples of its source are `gone`, and some `names` erased.
    fn words_for(&self, source: &SourceSummary, gone: &[String], names: &[String]) -> Vec<String> {
        let in_file = source.samples.iter().zip(&self.samples).filter(|(name, _)| gone.contains(name));
        // The header may mean another sample by a present name.
        let mentioned = gone.iter().chain(names.iter().filter(|name| self.mentions(name)));
        in_file
            .map(|(_, name)| name)
            .chain(mentioned.filter(|name| !self.samples.contains(name)))
            .cloned()
            .collect()
    }
}

/// Drops the sources that have no other samples, and replaces each other one that has some by a copy without them: all in
/// one transaction. Returns the number of alleles that only they had in these copies. Sources without the samples
/// lose the lines of their headers that have one of `names`. Blocks.
///
/// # Errors
///
/// If reads of no known sample would become those of the last one of their file; if the table changes meanwhile; if the
/// storage fails; if cancelled.
pub fn erase_samples(
    storage: &Storage,
    request: &DropSamples,
    names: &[String],
    cancel: &CancelToken,
) -> Result<(u64, Garbage), LoadError> {
    remove_samples(storage, (request, None), (&|_, name| request.samples.contains(name), names), cancel)
}

/// As [`erase_samples`], for the samples of each source that `is_gone` chooses in the table as it was `read`.
///
/// # Errors
///
/// As [`erase_samples`].
pub fn remove_samples(
    storage: &Storage,
    (request, read): (&DropSamples, Option<&TableEntry>),
    (is_gone, names): (&IsGone<'_>, &[String]),
    cancel: &CancelToken,
) -> Result<(u64, Garbage), LoadError> {
    let DropSamples { dataset, table, config, keeps_alleles, .. } = request;
    let catalog = read_catalog(storage)?;
    let table = read.or(catalog.table(dataset, table)).ok_or_else(|| unknown_table(dataset, table))?;
    let (mut changes, mut alleles) = (Vec::new(), 0);
    for source in &table.sources {
        let gone = Vec::from_iter(source.samples.iter().filter(|name| is_gone(source, name)).cloned());
        if !gone.is_empty() && gone.len() == source.samples.len() {
            changes.push((source, None));
        } else if !gone.is_empty() || !names.is_empty() {
            let mut header = StoredHeader::of(storage, table, source)?;
            let ids = catalog.people().ids(source, &header.samples);
            // After a swap, the header calls a sample that stays by the name of one that goes.
            let is_misnamed = |(name, in_file): (&String, &String)| {
                name != in_file && !gone.contains(name) && names.contains(in_file)
            };
            let is_renamed =
                !source.is_linked() && source.samples.iter().zip(&header.samples).any(is_misnamed);
            if is_renamed {
                let text = named_header(table.kind, source, &header.text).into_owned();
                header = StoredHeader { text, samples: source.samples.clone() };
            }
            let words = header.words_for(source, &gone, names);
            if !gone.is_empty() || is_renamed || copy::changes_header(table.kind, &header, &words) {
                let copy = copy::Request {
                    storage,
                    table,
                    source,
                    header: &header,
                    words: &words,
                    gone: &gone,
                    group_ids: &HashMap::new(),
                    keeps_alleles: *keeps_alleles,
                    config,
                };
                let (file, removed) = copy.write(cancel)?;
                let kept = source
                    .samples
                    .iter()
                    .cloned()
                    .zip(ids.iter().copied())
                    .filter(|(name, _)| !gone.contains(name));
                let (samples, ids) = kept.unzip();
                changes.push((
                    source,
                    Some((file, Successor { samples, ids, read_groups: source.read_groups.clone() })),
                ));
                alleles += removed;
            }
        }
    }
    Ok((alleles, replace_sources(storage, table, changes, (config, cancel))?))
}

/// Rewrites the chosen sources of alignments whose read groups have a former name of their sample in their IDs, which each
/// read repeats. `renamed` has the last such name for each present one. Returns warnings. Blocks.
///
/// # Errors
///
/// If the table changes meanwhile; if the storage fails; if cancelled.
pub fn rename_read_groups(
    storage: &Storage,
    (table, is_chosen): (TableId, &dyn Fn(&SourceSummary) -> bool),
    renamed: &HashMap<String, String>,
    (config, cancel): (&Config, &CancelToken),
) -> Result<Vec<String>, LoadError> {
    let (catalog, mut changes, mut warnings) = (read_catalog(storage)?, Vec::new(), Vec::new());
    let table = catalog.tables.iter().find(|own| own.id == table && own.kind == TableKind::Alignments);
    let Some(table) = table else { return Ok(warnings) };
    for source in table.sources.iter().filter(|source| is_chosen(source)) {
        let [sample] = source.samples.as_slice() else { continue };
        let header = StoredHeader::of(storage, table, source)?;
        let former = header.samples.iter().chain(renamed.get(sample)).chain([sample]);
        let pseudonyms = Pseudonyms::new(former.map(|name| (name.as_bytes(), sample.as_str())));
        let mut read_groups = source.read_groups.clone();
        read_groups.iter_mut().for_each(|group| group.id = pseudonyms.in_text(&group.id).into_owned());
        let pairs = source.read_groups.iter().zip(&read_groups).filter(|(old, new)| old.id != new.id);
        let group_ids =
            HashMap::<_, _>::from_iter(pairs.map(|(old, new)| (old.id.as_str(), new.id.as_str())));
        let Some(first) = group_ids.keys().min() else { continue };
        let are_distinct =
            HashSet::<_>::from_iter(read_groups.iter().map(|group| &group.id)).len() == read_groups.len();
        if source.is_linked() || !are_distinct {
            warnings.push(format!(
                "read group '{first}' of '{}' keeps the former name of its sample",
                source.name
            ));
            continue;
        }
        let copy = copy::Request {
            storage,
            table,
            source,
            header: &header,
            words: &[],
            gone: &[],
            group_ids: &group_ids,
            keeps_alleles: true,
            config,
        };
        let (file, ids) = (copy.write(cancel)?.0, catalog.people().ids(source, &header.samples).to_vec());
        changes.push((source, Some((file, Successor { samples: source.samples.clone(), ids, read_groups }))));
    }
    if !changes.is_empty() {
        replace_sources(storage, table, changes, (config, cancel))?.retain()?;
    }
    Ok(warnings)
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
    super::erasures::follow_renames(storage, names)?;
    let changed = change_catalog(storage, |catalog, _| {
        let mut entry = catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?.clone();
        let old: HashSet<&String> = entry.sources.iter().flat_map(|source| &source.samples).collect();
        let mut new = HashSet::new();
        if let Some(name) =
            old.into_iter().map(|name| names.get(name).unwrap_or(name)).find(|name| !new.insert(*name))
        {
            return Err(LoadError::refused(format!("two samples of `{table}` would have the name '{name}'")));
        }
        let mut renamed =
            entry.sources.iter().filter(|source| source.samples.iter().any(|name| names.contains_key(name)));
        renamed.try_for_each(|source| check_variants(&entry, source))?;
        if has_samples(&entry) {
            note_renames(storage, catalog, &entry, names)?;
        }
        entry.sources.iter_mut().for_each(|source| rename_in(source, names));
        catalog.table_mut(dataset, table).into_iter().for_each(|own| own.clone_from(&entry));
        Ok(())
    });
    changed.map(drop)
}
