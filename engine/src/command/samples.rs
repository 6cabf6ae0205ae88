//! `DROP SAMPLE` and `ALTER TABLE … RENAME SAMPLE`.

use std::collections::{BTreeSet, HashMap, HashSet};

use genomdb_genome::pseudonyms::Pseudonyms;
use genomdb_grammar::ast::{Name, Text};
use genomdb_layout::catalog::{SourceSummary, TableEntry};
use genomdb_loader::{
    LoadError, lineages, load::rename_read_groups, people::listed, samples::rename_samples,
};

use super::names::table;
use crate::{
    Context, Existence, QueryError,
    erasure::{Eraser, Withdrawal, name_of},
};

/// Drops samples; returns warnings if alleles went with them, or copies of the table keep them.
pub(crate) async fn drop(
    context: &Context<'_>,
    name: &Name,
    samples: &[Text],
    keeps_alleles: bool,
) -> Result<Vec<String>, QueryError> {
    // The pin keeps the data that is copied.
    let (pin, eraser) = (context.pin().await?, Eraser::of(context.node));
    let entry = table(pin.catalog(), name)?.clone();
    let (own, read) = (eraser.clone(), entry.clone());
    let present = context.write(move |_, cancel| own.samples_of(&read, cancel)).await?;
    let names =
        samples.iter().map(|sample| known(&entry, &present, sample)).collect::<Result<Vec<_>, _>>()?;
    let dropped = context.write(move |database, cancel| {
        let chosen = HashSet::<_>::from_iter(&names);
        let is_in = &|_: &SourceSummary, name: &String| chosen.contains(name);
        let alleles = eraser.withdraw(&entry, &Withdrawal { samples: &names, is_in, names: &[], keeps_alleles }, cancel)?;
        let (catalog, mut warnings) = (pin.catalog(), Vec::new());
        if alleles > 0 {
            warnings.push(format!("alleles that no other sample of their file has were removed too: {alleles}; KEEP ALLELES keeps them"));
        }
        let origins = lineages(database)?;
        let is_copy = |table: &TableEntry| origins.get(&table.id).is_some_and(|own| own.parents.contains(&name_of(&entry)) && names.iter().any(|name| own.may_have(name)));
        let copies = Vec::from_iter(catalog.tables.iter().filter(|table| table.id != entry.id && is_copy(table)).map(|table| name_of(table)));
        if !copies.is_empty() {
            warnings.push(format!("tables that were made from this one are unchanged: {}; ERASE SAMPLE reaches all tables", listed(copies)));
        }
        Ok::<_, LoadError>(warnings)
    });
    dropped.await
}

/// Renames samples; each pair has the old and the new name. Returns warnings of what keeps an old one.
pub(crate) async fn rename(
    context: &Context<'_>,
    name: &Name,
    pairs: &[[Text; 2]],
) -> Result<Vec<String>, QueryError> {
    let catalog = context.node.catalog().await?;
    let (entry, mut names) = (table(&catalog, name)?, HashMap::new());
    let present = entry.sources.iter().flat_map(|source| &source.samples).cloned().collect();
    for [old, new] in pairs {
        if new.value.is_empty() || new.value.contains(char::is_control) {
            return Err(QueryError::at(
                new.at.0,
                "the name of a sample cannot be empty, or have a tab or a line break",
            ));
        }
        if names.insert(known(entry, &present, old)?, new.value.clone()).is_some() {
            return Err(QueryError::at(old.at.0, format!("sample '{}' is renamed twice", old.value)));
        }
    }
    let (entry, config) = (entry.clone(), context.node.loader_config());
    let renamed = context.write(move |database, cancel| {
        rename_samples(database, (&entry.dataset, &entry.name), &names)?;
        let having =
            entry.sources.iter().filter(|source| source.samples.iter().any(|name| names.contains_key(name)));
        let (ids, former) = (HashSet::<_>::from_iter(having.clone().map(|source| source.id)), names.iter());
        let former = former.map(|(old, new)| (new.clone(), old.clone())).collect();
        let mut warnings = rename_read_groups(
            database,
            (entry.id, &|own| ids.contains(&own.id)),
            &former,
            (&config, cancel),
        )?;
        let pseudonyms = Pseudonyms::new(names.iter().map(|(old, new)| (old.as_bytes(), new.as_str())));
        let named = Vec::from_iter(
            having.map(|source| &source.name).filter(|name| pseudonyms.in_text(name) != **name),
        );
        warnings.extend((!named.is_empty()).then(|| {
            format!(
                "sources keep their names, which the column `source` shows with the former name: {}",
                listed(named)
            )
        }));
        Ok(warnings)
    });
    renamed.await
}

/// Returns the name of a sample that a table has.
fn known(
    table: &TableEntry,
    all: &BTreeSet<String>,
    Text { value, at }: &Text,
) -> Result<String, QueryError> {
    if all.contains(value) {
        return Ok(value.clone());
    }
    let hint = genomdb_grammar::suggest(value, all.iter().map(String::as_str))
        .map_or("SHOW SAMPLES lists them".to_owned(), |near| format!("did you mean '{near}'?"));
    Err(QueryError::of_name(
        at.0,
        Existence::Missing,
        format!("table `{}` has no sample '{value}'", table.name),
    )
    .with_hint(hint))
}
