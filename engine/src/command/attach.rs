//! `ATTACH` and `DETACH`.

use genomdb_executor::SYSTEM_DATASET;
use genomdb_grammar::ast::Text;
use genomdb_layout::catalog::{Attachment, Catalog};
use genomdb_loader::attached::attached;
use genomdb_planner::{Relation, TableName};

use crate::{
    Context, Existence, QueryError, StatementResult, catalog::baselines, files::is_url,
    runtime::blocking::off_reactor,
};

pub(crate) async fn attach(
    context: &Context<'_>,
    location: &Text,
    name: &Text,
    if_not_exists: bool,
) -> Result<StatementResult, QueryError> {
    // The planner gives other names a meaning of its own, which attached views would reach.
    let is_plain =
        name.value.chars().all(|character| character.is_alphanumeric() || "_-".contains(character));
    if !is_plain || ["", SYSTEM_DATASET, "information_schema"].contains(&name.value.as_str()) {
        return Err(QueryError::at(
            name.at.0,
            format!("an attached dataset cannot have the name `{}`", name.value),
        ));
    }
    let new = Attachment::new(name.value.clone(), address(location)?);
    let position = |catalog: &Catalog| {
        let attachments = &catalog.lifecycle.attachments;
        match attachments.iter().position(|known| *known == new) {
            None if catalog.datasets.contains(&new.name) => Err(QueryError::of_name(
                name.at.0,
                Existence::Taken,
                format!("dataset `{}` exists already", new.name),
            )),
            None if attachments.len() >= Attachment::COUNT_MAX => Err(QueryError::invalid(format!(
                "a database has at most {} attachments",
                Attachment::COUNT_MAX
            ))),
            known => Ok(known.unwrap_or(attachments.len())),
        }
    };
    let catalog = context.node.catalog().await?;
    if if_not_exists && catalog.attachment(&new.name).is_some() {
        return Ok(StatementResult::done("ATTACH"));
    }
    let (database, files, own) = (
        context.node.database().clone(),
        context.session.files().clone(),
        (position(&catalog)?, new.clone()),
    );
    let mut next = Catalog::clone(&catalog);
    if own.0 == next.lifecycle.attachments.len() {
        next.lifecycle.attachments.push(new.clone());
    }
    let read = off_reactor(move || {
        files.check_location(&own.1.location)?;
        attached(&database, (own.0, &own.1), true)?;
        Ok::<_, QueryError>(baselines::admit(&database, [&catalog, &next], &own.1.name)?)
    });
    let warnings = context.registration.unless_stopped(read).await?;
    let change = context.node.catalogs().update(|catalog| {
        if position(catalog)? == catalog.lifecycle.attachments.len() {
            catalog.add_dataset(&new.name);
            catalog.lifecycle.attachments.push(new.clone());
        }
        Ok(())
    });
    change.await.map(|()| StatementResult::done("ATTACH").with_warnings(warnings))
}

/// Returns the address of a location as every process finds it.
fn address(Text { value, at }: &Text) -> Result<String, QueryError> {
    let path = || std::path::absolute(value).map(|path| path.to_string_lossy().into_owned());
    let address = if is_url(value) { Ok(value.clone()) } else { path() };
    let address =
        address.map_err(|error| QueryError::at(at.0, format!("cannot use this location: {error}")))?;
    Ok(if address == "/" { address } else { address.trim_end_matches('/').to_owned() })
}

pub(crate) async fn detach(
    context: &Context<'_>,
    name: &Text,
    if_exists: bool,
) -> Result<StatementResult, QueryError> {
    // A view of an earlier release has no baseline yet, with which the next location is compared.
    context.node.catalogs().settle_views().await?;
    let change = context.node.catalogs().update(|catalog| {
        if catalog.attachment(&name.value).is_none() {
            let unknown = QueryError::of_name(
                name.at.0,
                Existence::Missing,
                format!("no dataset `{}` is attached", name.value),
            );
            return if if_exists {
                Ok(Vec::new())
            } else {
                Err(unknown.with_hint("SHOW DATASETS lists them"))
            };
        }
        catalog.lifecycle.attachments.retain(|known| known.name != name.value);
        catalog.datasets.retain(|known| *known != name.value);
        let views = catalog.named_queries().map(|view| TableName::new(Some(&view.dataset), &view.name));
        let reads = |view: &TableName| {
            Relation::named_by_view(catalog, view).iter().any(|own| own.name().dataset == name.value)
        };
        Ok(views
            .filter(reads)
            .map(|view| format!("view `{view}` fails until the dataset is attached again"))
            .collect())
    });
    Ok(StatementResult::done("DETACH").with_warnings(change.await?))
}
