//! `DROP SAMPLE` and `ALTER TABLE … RENAME SAMPLE`.

use std::collections::HashMap;

use genomdb_grammar::ast::{Name, Text};
use genomdb_layout::catalog::TableEntry;
use genomdb_loader::{DropSamples, drop_samples, rename_samples};

use super::names::table;
use crate::{Context, Existence, QueryError, catalog::retain};

/// Drops samples; returns a warning if alleles went with them.
pub(super) async fn drop(
    context: &Context<'_>,
    name: &Name,
    samples: &[Text],
    keeps_alleles: bool,
) -> Result<Option<String>, QueryError> {
    // The pin keeps the data that is copied.
    let pin = context.pin().await?;
    let entry = table(pin.catalog(), name)?;
    let request = DropSamples {
        dataset: entry.dataset.clone(),
        table: entry.name.clone(),
        samples: samples.iter().map(|sample| known(entry, sample)).collect::<Result<_, _>>()?,
        keeps_alleles,
        config: context.node.loader_config(),
    };
    let (executor, id) = (context.node.executor().clone(), entry.id);
    let dropped = context.write(move |storage, cancel| {
        let (alleles, garbage) = drop_samples(storage, &request, cancel)?;
        std::mem::drop(pin);
        retain(garbage);
        crate::value_indexes::update((&executor, storage), &|table| table.id == id, cancel);
        Ok(alleles)
    });
    let alleles = dropped.await?;
    Ok((alleles > 0).then(|| format!("alleles that no other sample of their file has were removed too: {alleles}; KEEP ALLELES keeps them")))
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
        if names.insert(known(entry, old)?, new.value.clone()).is_some() {
            return Err(QueryError::at(old.at.0, format!("sample '{}' is renamed twice", old.value)));
        }
    }
    let (dataset, table) = (entry.dataset.clone(), entry.name.clone());
    context.write(move |storage, _| rename_samples(storage, (&dataset, &table), &names)).await
}

/// Returns the name of a sample that a table has.
fn known(table: &TableEntry, Text { value, at }: &Text) -> Result<String, QueryError> {
    let names = || table.sources.iter().flat_map(|source| &source.samples).map(String::as_str);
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
