//! Gives the read groups of stored alignments the present names of their samples.

use std::collections::{HashMap, HashSet};

use genomdb_formats::FormatWarning;
use genomdb_genome::pseudonyms::Pseudonyms;
use genomdb_layout::{
    catalog::{SourceSummary, TableKind},
    key::TableId,
};

use super::{Successor, changed_copy, replace_sources, target::Target};
use crate::{
    CancelToken, Config, Database, LoadError, StoredHeader,
    catalog::read_catalog,
    people::admission::{Admitted, warning},
};

/// Rewrites the chosen sources of alignments whose read groups have a former name of their sample in their IDs, which each
/// read repeats. `renamed` has the last such name for each present one. Returns warnings. Blocks.
///
/// # Errors
///
/// If the table changes meanwhile; if the storage fails; if cancelled.
pub fn rename_read_groups(
    database: &Database,
    (table, is_chosen): (TableId, &dyn Fn(&SourceSummary) -> bool),
    renamed: &HashMap<String, String>,
    (config, cancel): (&Config, &CancelToken),
) -> Result<Vec<String>, LoadError> {
    let (catalog, mut changes, mut warnings) = (read_catalog(database)?, Vec::new(), Vec::new());
    let table = catalog.tables.iter().find(|own| own.id == table && own.kind == TableKind::Alignments);
    let Some(table) = table else { return Ok(warnings) };
    for source in table.sources.iter().filter(|source| is_chosen(source)) {
        let [sample] = source.samples.as_slice() else { continue };
        let header = StoredHeader::read(database, table, source)?;
        let former = header.samples.iter().chain(renamed.get(sample)).chain([sample]);
        let pseudonyms = Pseudonyms::new(former.map(|name| (name.as_bytes(), sample.as_str())));
        let mut read_groups = source.read_groups.clone();
        read_groups.iter_mut().for_each(|group| group.id = pseudonyms.in_text(&group.id).into_owned());
        let pairs = source.read_groups.iter().zip(&read_groups).filter(|(old, new)| old.id != new.id);
        let group_ids = HashMap::<_, _>::from_iter(pairs.map(|(old, new)| (old.id.clone(), new.id.clone())));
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
        let ids = catalog.people().ids(source, &header.samples).to_vec();
        let (words, gone, keeps_alleles) = (Vec::new(), Vec::new(), true);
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
        changes.push((source, Some((copy, Successor { samples: source.samples.clone(), ids, read_groups }))));
    }
    if !changes.is_empty() {
        replace_sources(database, table, changes, (config, cancel))?.1.retain()?;
    }
    Ok(warnings)
}

impl Admitted {
    /// Gives the read groups of a visible source its pseudonym; returns all warnings.
    pub(crate) fn finish(mut self, target: &Target, config: &Config) -> Vec<FormatWarning> {
        if self.has_pseudonyms {
            let is_new = |source: &SourceSummary| source.id == target.source;
            let renamed = rename_read_groups(
                &target.database,
                (target.table, &is_new),
                &HashMap::new(),
                (config, &CancelToken::new()),
            );
            let reasons = renamed
                .unwrap_or_else(|error| vec![format!("its read groups keep the name in the file: {error}")]);
            self.warnings.extend(reasons.into_iter().map(|reason| warning("read groups", reason)));
        }
        self.warnings
    }
}
