//! `DROP SAMPLE` and `RENAME SAMPLE`.

use std::collections::{HashMap, HashSet};

use genomdb_layout::{
    catalog::{SourceSummary, TableEntry, TableKind},
    erasure::Lineage,
};
use genomdb_storage::WriteBatch;

use crate::{
    CancelToken, Config, Database, Garbage, LoadError, StoredHeader,
    catalog::{change_catalog, names::unknown_table, read_catalog},
    erasures::lineages,
    load::{Successor, changed_copy, replace_sources},
    named_header,
    people::names::{note_renames, rename_in},
    stored::has_samples,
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

/// Removes the samples that `is_gone` chooses in the table as it was `read`, in one transaction: drops the sources that
/// have no others, and replaces the rest by copies. Returns the number of alleles that only they had in these copies.
/// Sources without the samples lose the lines of their headers that have one of `names`. Blocks.
///
/// # Errors
///
/// If reads of no known sample would become those of the last one of their file; if the table changes meanwhile; if the
/// storage fails; if cancelled.
pub fn remove_samples(
    database: &Database,
    (request, read): (&DropSamples, Option<&TableEntry>),
    (is_gone, names): (&IsGone<'_>, &[String]),
    cancel: &CancelToken,
) -> Result<(u64, Garbage), LoadError> {
    let DropSamples { dataset, table, config, keeps_alleles, .. } = request;
    let catalog = read_catalog(database)?;
    let table = read.or(catalog.table(dataset, table)).ok_or_else(|| unknown_table(dataset, table))?;
    let mut changes = Vec::new();
    for source in &table.sources {
        let gone = Vec::from_iter(source.samples.iter().filter(|name| is_gone(source, name)).cloned());
        if !gone.is_empty() && gone.len() == source.samples.len() {
            changes.push((source, None));
        } else if !gone.is_empty() || !names.is_empty() {
            let mut header = StoredHeader::read(database, table, source)?;
            let ids = catalog.people().ids(source, &header.samples);
            let is_dropped = HashSet::<_>::from_iter(&gone);
            // After a swap, the header calls a sample that stays by the name of one that goes.
            let is_misnamed = |(name, in_file): (&String, &String)| {
                name != in_file && !is_dropped.contains(name) && names.contains(in_file)
            };
            let is_renamed =
                !source.is_linked() && source.samples.iter().zip(&header.samples).any(is_misnamed);
            if is_renamed {
                let text = named_header(table.kind, source, &header.text).into_owned();
                header = StoredHeader { text, samples: source.samples.clone() };
            }
            let words = header.words_for(source, &gone, names);
            if !gone.is_empty() || is_renamed || changed_copy::changes_header(table.kind, &header, &words) {
                let kept = source.samples.iter().cloned().zip(ids.iter().copied());
                let (samples, ids) = kept.filter(|(name, _)| !is_dropped.contains(name)).unzip();
                let (group_ids, keeps_alleles) = (HashMap::new(), *keeps_alleles);
                let copy = changed_copy::Request {
                    database,
                    table,
                    source,
                    header,
                    words,
                    gone,
                    group_ids,
                    keeps_alleles,
                    config,
                };
                let successor = Successor { samples, ids, read_groups: source.read_groups.clone() };
                changes.push((source, Some((copy, successor))));
            }
        }
    }
    replace_sources(database, table, changes, (config, cancel))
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
    database: &Database,
    (dataset, table): (&str, &str),
    names: &HashMap<String, String>,
) -> Result<(), LoadError> {
    follow_renames(database, names)?;
    let changed = change_catalog(database, |catalog, _| {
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
            note_renames(database, catalog, &entry, names)?;
        }
        entry.sources.iter_mut().for_each(|source| rename_in(source, names));
        catalog.table_mut(dataset, table).into_iter().for_each(|own| own.clone_from(&entry));
        Ok(())
    });
    changed.map(drop)
}

/// Notes the new names of samples in the origins that have their old ones. Blocks.
fn follow_renames(database: &Database, names: &HashMap<String, String>) -> Result<(), LoadError> {
    let (database, mut batch) = (database.outside_draft(), WriteBatch::new());
    for (table, old) in lineages(database)? {
        let mut new = old.clone();
        new.add_samples(names.iter().filter(|(name, _)| old.may_have(name)).map(|(_, name)| name.as_str()));
        if new != old {
            batch.put(Lineage::key(table), new.to_bytes());
        }
    }
    if !batch.operations().is_empty() {
        database.write_blocking(batch)?;
    }
    Ok(())
}
