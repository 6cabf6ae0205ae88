//! `UNDROP`, snapshots, the retention time, and archives.

use genomdb_executor::Timeout;
use genomdb_grammar::ast::{AccessControl, Extension, Maintain, MaintainKind, TableOrSource, Text};
use genomdb_layout::catalog::ArchiveRule;
use genomdb_loader as loader;
use genomdb_loader::Sources;

use super::{
    access, attach, erase, index, keys,
    names::{qualified, table},
    rename, samples, vacuum,
};
use crate::{Answer, Context, Existence, QueryError, backup::archive_address, milliseconds};

/// Returns the message of a statement that took effect.
pub(super) fn done(kind: &MaintainKind) -> &'static str {
    match kind {
        MaintainKind::Vacuum => "VACUUM",
        MaintainKind::Undrop(TableOrSource { source: None, .. }) => "UNDROP TABLE",
        MaintainKind::Undrop(_) => "UNDROP SOURCE",
        MaintainKind::UndropView(_) => "UNDROP VIEW",
        MaintainKind::CreateSnapshot(..) => "CREATE SNAPSHOT",
        MaintainKind::DropSnapshot(..) => "DROP SNAPSHOT",
        MaintainKind::SetRetention(_) => "ALTER DATABASE",
        MaintainKind::Archive { .. } => "ARCHIVE",
        MaintainKind::Unarchive(_) => "UNARCHIVE",
        MaintainKind::DropSamples { .. } => "DROP SAMPLE",
        MaintainKind::RenameSamples(..) | MaintainKind::Rename(..) => "ALTER TABLE",
        MaintainKind::CreateIndex(_) => "CREATE INDEX",
        MaintainKind::DropIndex(..) => "DROP INDEX",
        MaintainKind::Access(statement) => access::done(statement),
    }
}

pub(crate) async fn run(
    context: &Context<'_>,
    Maintain { kind, .. }: &Maintain,
) -> Result<Answer, QueryError> {
    if !matches!(kind, MaintainKind::SetRetention(_) | MaintainKind::Rename(..) | MaintainKind::Access(_)) {
        context.node.storage().expect_folder()?;
    }
    match kind {
        MaintainKind::Vacuum => {
            return Ok(Answer::done(done(kind)).with_warnings(vacuum::run(context).await?));
        }
        MaintainKind::Archive { what, target, after } => {
            let (count, address) = (archive(context, what, target, after.as_ref()).await?, address(target)?);
            let mut warnings = clean_archives(context).await?;
            let of_target = context.write(move |storage, _| {
                let shared = loader::shared_archive_warning(storage, &address)?;
                Ok((shared, loader::nested_targets(storage, |own| own == address)?))
            });
            let (shared, nested) = of_target.await?;
            warnings.extend(shared.filter(|shared| !warnings.contains(shared)).into_iter().chain(nested));
            return Ok(Answer::wrote(done(kind), count).with_warnings(warnings));
        }
        MaintainKind::Access(statement) => return run_access(context, statement).await,
        MaintainKind::Unarchive(what) => return unarchive(context, what, done(kind)).await,
        MaintainKind::DropSamples { samples, table, keeps_alleles } => {
            return Ok(Answer::done(done(kind))
                .with_warnings(samples::drop(context, table, samples, *keeps_alleles).await?));
        }
        MaintainKind::Rename(old, new) => {
            return Ok(Answer::done(done(kind)).with_warnings(rename::run(context, old, new).await?));
        }
        MaintainKind::RenameSamples(table, names) => {
            return Ok(Answer::done(done(kind)).with_warnings(samples::rename(context, table, names).await?));
        }
        MaintainKind::CreateIndex(create) => index::create(context, create).await?,
        MaintainKind::DropIndex(name, if_exists) => index::drop(context.node, name, *if_exists).await?,
        MaintainKind::Undrop(what) => {
            let Sources { dataset, table, source } = sources(what)?;
            let undrop = move |storage: &_, _: &_| match source {
                Some(source) => loader::undrop_source(storage, &dataset, &table, &source),
                None => loader::undrop_table(storage, &dataset, &table),
            };
            context.write(undrop).await?;
        }
        MaintainKind::UndropView(name) => {
            let (dataset, view) = qualified(name)?;
            context.write(move |storage, _| loader::undrop_view(storage, &dataset, &view)).await?;
        }
        MaintainKind::CreateSnapshot(Text { value, at }, if_not_exists) => {
            let name = value.clone();
            if !context.write(move |storage, _| loader::create_snapshot(storage, &name)).await?
                && !if_not_exists
            {
                return Err(QueryError::of_name(
                    at.0,
                    Existence::Taken,
                    format!("snapshot `{value}` exists already"),
                ));
            }
        }
        MaintainKind::DropSnapshot(Text { value, at }, if_exists) => {
            let name = value.clone();
            if !context.write(move |storage, _| loader::drop_snapshot(storage, &name)).await? && !if_exists {
                return Err(QueryError::of_name(
                    at.0,
                    Existence::Missing,
                    format!("unknown snapshot `{value}`"),
                ));
            }
            context.write(|storage, _| loader::expire_history(storage)).await?;
        }
        MaintainKind::SetRetention(time) => set_retention(context, duration_ms(time)?).await?,
    }
    Ok(Answer::done(done(kind)))
}

async fn run_access(context: &Context<'_>, statement: &AccessControl) -> Result<Answer, QueryError> {
    match statement.extension() {
        Some(Extension::ShowGroups) => access::show::groups(context, &*context.node.catalog().await?),
        Some(Extension::ShowKeys) => keys::show(context).await,
        Some(Extension::Erase(samples, is_dry)) => erase::run(context, &samples, is_dry).await,
        Some(Extension::Attach(location, name, is_lenient)) => {
            attach::attach(context, &location, &name, is_lenient).await
        }
        Some(Extension::Detach(name, is_lenient)) => attach::detach(context, &name, is_lenient).await,
        _ => access::run(context, statement).await,
    }
}

async fn set_retention(context: &Context<'_>, retention_ms: u64) -> Result<(), QueryError> {
    let set = context.node.catalogs().update(|catalog| {
        catalog.lifecycle.retention_ms = retention_ms;
        Ok(())
    });
    set.await?;
    context.write(|storage, _| loader::expire_history(storage)).await.map(drop)
}

async fn archive(
    context: &Context<'_>,
    what: &TableOrSource,
    target: &Text,
    after: Option<&Text>,
) -> Result<u64, QueryError> {
    let (sources, address) = (sources(what)?, address(target)?);
    table(&*context.node.catalog().await?, &what.table)?;
    let Some(after) = after else {
        return context
            .write(move |storage, cancel| loader::archive(storage, &sources, &address, cancel))
            .await;
    };
    if what.source.is_some() {
        return Err(QueryError::at(after.at.0, "AFTER is a rule of a table, not of one source"));
    }
    let rule = (address.clone(), duration_ms(after)?);
    context.write(move |storage, _| Ok(loader::create_archive(storage, &address)?)).await?;
    set_rule(context, what, Some(rule)).await?;
    context.write(loader::apply_archive_rules).await
}

async fn unarchive(context: &Context<'_>, what: &TableOrSource, done: &str) -> Result<Answer, QueryError> {
    if what.source.is_none() {
        set_rule(context, what, None).await?;
    }
    let (sources, catalog) = (sources(what)?, context.node.catalog().await?);
    let id = table(&catalog, &what.table)?.id;
    let count = context.write(move |storage, cancel| loader::unarchive(storage, &sources, cancel)).await?;
    let rule = catalog.lifecycle.archive_rules.iter().find(|rule| rule.table == id);
    let warning = rule
        .map(|_| "the table's rule will archive the source again; UNARCHIVE TABLE ends the rule".to_owned());
    Ok(Answer::wrote(done, count).with_warnings(clean_archives(context).await?.into_iter().chain(warning)))
}

/// Deletes the packs that a move has left; returns a warning for each archive in which they stay.
async fn clean_archives(context: &Context<'_>) -> Result<Vec<String>, QueryError> {
    let cleaned = context.write(|storage, _| loader::clean_archives(storage)).await?;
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

pub(super) fn duration_ms(Text { value, at }: &Text) -> Result<u64, QueryError> {
    // A number alone would be seconds and `m` minutes, where days and months may be meant.
    let has_unit = value.trim() == "0" || ["s", "min", "h", "d"].iter().any(|unit| value.ends_with(unit));
    let time = value.parse().ok().filter(|_| has_unit).map(|Timeout(time)| milliseconds::of(time));
    time.ok_or_else(|| {
        QueryError::at(at.0, format!("invalid duration '{value}'"))
            .with_hint("write 0, '30min', '12h' or '7d'")
    })
}
