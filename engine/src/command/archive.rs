//! `ARCHIVE` and `UNARCHIVE`.

use genomdb_grammar::ast::{TableOrSource, Text};
use genomdb_layout::catalog::ArchiveRule;
use genomdb_loader::{self as loader, Sources};

use super::{
    names::{qualified, table},
    options::duration_ms,
};
use crate::{Context, QueryError, StatementResult, backup::archive_address};

pub(crate) async fn archive(
    context: &Context<'_>,
    what: &TableOrSource,
    target: &Text,
    after: Option<&Text>,
) -> Result<StatementResult, QueryError> {
    let (count, address) = (move_sources(context, what, target, after).await?, address(target)?);
    let mut warnings = clean_archives(context).await?;
    let of_target = context.write(move |database, _| {
        let shared = loader::archiving::shared_archive_warning(database, &address)?;
        Ok((shared, loader::nested_targets(database, |own| own == address)?))
    });
    let (shared, nested) = of_target.await?;
    warnings.extend(shared.filter(|shared| !warnings.contains(shared)).into_iter().chain(nested));
    Ok(StatementResult::wrote(context.tag(), count).with_warnings(warnings))
}

async fn move_sources(
    context: &Context<'_>,
    what: &TableOrSource,
    target: &Text,
    after: Option<&Text>,
) -> Result<u64, QueryError> {
    let (sources, address) = (sources(what)?, address(target)?);
    table(&*context.node.catalog().await?, &what.table)?;
    let Some(after) = after else {
        return context
            .write(move |database, cancel| loader::archiving::archive(database, &sources, &address, cancel))
            .await;
    };
    if what.source.is_some() {
        return Err(QueryError::at(after.at.0, "AFTER is a rule of a table, not of one source"));
    }
    let rule = (address.clone(), duration_ms(after)?);
    context.write(move |database, _| Ok(loader::archives::create_archive(database, &address)?)).await?;
    set_rule(context, what, Some(rule)).await?;
    context.write(loader::archiving::apply_archive_rules).await
}

pub(crate) async fn unarchive(
    context: &Context<'_>,
    what: &TableOrSource,
) -> Result<StatementResult, QueryError> {
    if what.source.is_none() {
        set_rule(context, what, None).await?;
    }
    let (sources, catalog) = (sources(what)?, context.node.catalog().await?);
    let id = table(&catalog, &what.table)?.id;
    let count = context
        .write(move |database, cancel| loader::archiving::unarchive(database, &sources, cancel))
        .await?;
    let rule = catalog.lifecycle.archive_rules.iter().find(|rule| rule.table == id);
    let warning = rule
        .map(|_| "the table's rule will archive the source again; UNARCHIVE TABLE ends the rule".to_owned());
    Ok(StatementResult::wrote(context.tag(), count)
        .with_warnings(clean_archives(context).await?.into_iter().chain(warning)))
}

/// Deletes the packs that a move has left; returns a warning for each archive in which they stay.
async fn clean_archives(context: &Context<'_>) -> Result<Vec<String>, QueryError> {
    let cleaned = context.write(|database, _| loader::archiving::clean_archives(database)).await?;
    Ok([cleaned.value, cleaned.warnings].concat())
}

/// Replaces the rule of a table by a target and an age, or by none.
async fn set_rule(
    context: &Context<'_>,
    what: &TableOrSource,
    rule: Option<(String, u64)>,
) -> Result<(), QueryError> {
    let set = context.node.catalogs().update(|catalog| {
        let table = table(catalog, &what.table)?.id;
        let rules = &mut catalog.lifecycle.archive_rules;
        rules.retain(|rule| rule.table != table);
        rules.extend(rule.clone().map(|(target, after_ms)| ArchiveRule { table, target, after_ms }));
        Ok(())
    });
    set.await
}

fn sources(what: &TableOrSource) -> Result<Sources, QueryError> {
    let (dataset, table) = qualified(&what.table)?;
    Ok(Sources { dataset, table, source: what.source.as_ref().map(|source| source.value.clone()) })
}

fn address(Text { value, at }: &Text) -> Result<String, QueryError> {
    archive_address(value).map_err(|error| QueryError::at(at.0, format!("cannot use this target: {error}")))
}
