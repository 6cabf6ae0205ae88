//! The sources of a publication, without the names that their samples had before they were renamed.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use bytes::Bytes;
use genomdb_layout::{catalog::Catalog, key::SourceId};

use crate::{Database, LoadError, named_header_within, stored::has_samples};

/// Gives the sources in a copy of the `chosen` tables the names of their samples; returns the entries that replace stored ones.
pub(super) fn apply(
    database: &Database,
    (chosen, Catalog { tables, views, .. }): (&Catalog, &mut Catalog),
    warnings: &mut Vec<String>,
) -> Result<HashMap<SourceId, Bytes>, LoadError> {
    let mut entries = HashMap::new();
    for (stored, table) in chosen.tables.iter().zip(tables).filter(|(table, _)| has_samples(table)) {
        let (of_table, table) = (chosen.people().pseudonyms(stored), Arc::make_mut(table));
        let mut names = HashSet::<_>::from_iter(table.sources.iter().map(|own| own.name.clone()));
        for source in table.sources.iter_mut().filter(|source| !source.samples.is_empty()) {
            let stored = database.source(table.id, source.id);
            let (mut entry, line_ends) = stored.entry_of_text(source)?;
            let pseudonyms = source.pseudonyms(table.kind, &entry.header).within(&of_table);
            if pseudonyms.is_empty() {
                continue;
            }
            let has_name = |text: &str| pseudonyms.in_text(text) != text;
            // The release that renamed the sample did not rewrite its reads.
            let group = source.read_groups.iter().find(|group| has_name(&group.id));
            warnings.extend(group.map(|group| {
                format!("read group '{}' of `{}` has the original name of its sample", group.id, table.name)
            }));
            let mut name = pseudonyms.in_text(&source.name).into_owned();
            // A view may select the source by its name.
            let is_fixed = names.contains(&name) || views.iter().any(|view| view.text.contains(&source.name));
            if name != source.name && is_fixed {
                name.clone_from(&source.name);
                warnings
                    .push(format!("source '{name}' of `{}` has the original name of its sample", table.name));
            }
            let header = named_header_within(&of_table, table.kind, source, &entry.header).into_owned();
            if header == entry.header && name == source.name {
                continue;
            }
            entry.header = header;
            let bytes = Bytes::from(entry.to_bytes_with(&line_ends.to_bytes()));
            names.insert(name.clone());
            (source.name, source.entry_bytes) = (name, u32::try_from(bytes.len()).unwrap_or(u32::MAX));
            entries.insert(source.id, bytes);
        }
    }
    Ok(entries)
}
