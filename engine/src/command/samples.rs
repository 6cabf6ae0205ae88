//! `DROP SAMPLE` and `ALTER TABLE … RENAME SAMPLE`.

use std::collections::HashMap;

use genomdb_grammar::ast::{Name, Text};
use genomdb_layout::catalog::TableEntry;
use genomdb_loader::{LoadError, lineages, rename_samples};

use super::names::table;
use crate::{
    Context, Existence, QueryError,
    erasure::{Eraser, name_of, report::listed},
};

/// Drops samples; returns warnings if alleles went with them, or copies of the table keep them.
pub(super) async fn drop(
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
        samples.iter().map(|sample| known(&entry, present.iter(), sample)).collect::<Result<Vec<_>, _>>()?;
    let dropped = context.write(move |storage, cancel| {
        let alleles = eraser.withdraw(&entry, (&names, &[]), keeps_alleles, cancel)?;
        let (catalog, mut warnings) = (std::sync::Arc::clone(pin.catalog()), Vec::new());
        std::mem::drop(pin);
        if genomdb_loader::Draft::of(storage).is_none() {
            genomdb_loader::expire_history(storage)?;
        } else if !genomdb_loader::archives(storage, entry.id)?.is_empty() {
            warnings.push("in a transaction, rewritten sources leave their archive; run ARCHIVE after COMMIT".to_owned());
        }
        if alleles > 0 {
            warnings.push(format!("alleles that no other sample of their file has were removed too: {alleles}; KEEP ALLELES keeps them"));
        }
        if let Err(error) = eraser.archive_again(cancel, |table| table.dataset == entry.dataset) {
            warnings.push(format!("the new sources are not archived yet, and ARCHIVE goes on: {error}"));
        }
        let origins = lineages(storage)?;
        let is_copy = |table: &TableEntry| origins.get(&table.id).is_some_and(|own| own.parents.contains(&name_of(&entry)) && names.iter().any(|name| own.may_have(name)));
        let copies = Vec::from_iter(catalog.tables.iter().filter(|table| table.id != entry.id && is_copy(table)).map(|table| name_of(table)));
        if !copies.is_empty() {
            warnings.push(format!("tables that were made from this one are unchanged: {}; ERASE SAMPLE reaches all tables", listed(copies)));
        }
        Ok::<_, LoadError>(warnings)
    });
    dropped.await
}

/// Renames samples; each pair has the old and the new name.
pub(super) async fn rename(
    context: &Context<'_>,
    name: &Name,
    pairs: &[[Text; 2]],
) -> Result<(), QueryError> {
    let catalog = context.node.catalog().await?;
    let (entry, mut names) = (table(&catalog, name)?, HashMap::new());
    for [old, new] in pairs {
        if new.value.is_empty() || new.value.contains(char::is_control) {
            return Err(QueryError::at(
                new.at.0,
                "the name of a sample cannot be empty, or have a tab or a line break",
            ));
        }
        if names
            .insert(
                known(entry, entry.sources.iter().flat_map(|source| &source.samples), old)?,
                new.value.clone(),
            )
            .is_some()
        {
            return Err(QueryError::at(old.at.0, format!("sample '{}' is renamed twice", old.value)));
        }
    }
    let (dataset, table) = (entry.dataset.clone(), entry.name.clone());
    context.write(move |storage, _| rename_samples(storage, (&dataset, &table), &names)).await
}

/// Returns the name of a sample that a table has.
fn known<'a>(
    table: &TableEntry,
    all: impl Iterator<Item = &'a String> + Clone,
    Text { value, at }: &Text,
) -> Result<String, QueryError> {
    let names = || all.clone().map(String::as_str);
    if names().any(|name| name == value) {
        return Ok(value.clone());
    }
    let hint = genomdb_grammar::suggest(value, names())
        .map_or("SHOW SAMPLES lists them".to_owned(), |near| format!("did you mean '{near}'?"));
    Err(QueryError::of_name(
        at.0,
        Existence::Missing,
        format!("table `{}` has no sample '{value}'", table.name),
    )
    .with_hint(hint))
}
