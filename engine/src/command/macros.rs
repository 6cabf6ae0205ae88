//! `CREATE MACRO`, `DROP MACRO` and `SHOW MACROS`. A macro is an entry among the views of a catalog.

use genomdb_grammar::{
    ast::{Expr, ExprKind, FunctionCall, Macro, Name, Query, QueryBody, Select, SelectItem},
    statement::Create,
};
use genomdb_layout::catalog::{Catalog, ViewEntry};
use genomdb_planner::{TableName, macros};

use super::{create::is_free, names::full_name};
use crate::{Context, Existence, QueryError, StatementResult, output::result::strings};

/// Returns the name of the entry of a macro.
pub(super) fn entry_name(name: &Name) -> Result<TableName, QueryError> {
    full_name(name).map(|name| TableName { name: ViewEntry::name_of_macro(&name.name), ..name })
}

pub(super) async fn create(
    context: &Context<'_>,
    create: &Create,
    definition: &Macro,
) -> Result<(), QueryError> {
    let (at, name) = (create.name.at.0, entry_name(&create.name)?);
    if context.session.executor().has_function(&create.name) {
        return Err(QueryError::of_name(
            at,
            Existence::Taken,
            format!("`{}` is a built-in function", create.name),
        ));
    }
    let pin = context.pin().await?;
    let text = format!("CREATE MACRO {}{definition}{}", create.name, super::create::mark_of_author(&pin));
    let stored = |wanted: TableName| match wanted == name {
        true => Some(text.clone()),
        false => Some(pin.catalog().view(&wanted.dataset, &wanted.name)?.text.clone()),
    };
    // A macro that calls itself, or grows too much, is refused now.
    let call =
        FunctionCall::new(create.name.clone(), definition.parameters.iter().map(|_| Expr::string("x")));
    let call = SelectItem::Expr(ExprKind::Function(Box::new(call)).into(), None);
    let call = Query::of(QueryBody::Select(Box::new(Select::of(vec![call], None, create.at))), create.at);
    macros::expanded(&call, "", &stored)
        .map_err(|error| QueryError::at(at, QueryError::from(error).to_string()))?;
    let TableName { dataset, name } = &name;
    let add = |catalog: &mut Catalog| {
        if create.or_replace {
            remove(catalog, dataset, name);
        }
        if is_free(catalog, create, dataset, name)? {
            catalog.views.push(ViewEntry {
                dataset: dataset.clone(),
                name: name.clone(),
                text: text.clone(),
            });
        }
        Ok(())
    };
    context.update(create.temporary, add).await
}

/// Removes a macro; returns whether there was one.
fn remove(catalog: &mut Catalog, dataset: &str, name: &str) -> bool {
    let is_named = |entry: &mut ViewEntry| {
        entry.dataset == dataset && entry.name == name && ViewEntry::defines_macro(&entry.text)
    };
    catalog.views.extract_if(.., is_named).count() > 0
}

pub(super) async fn drop(context: &Context<'_>, written: &Name, if_exists: bool) -> Result<(), QueryError> {
    let name = entry_name(written)?;
    let is_temporary = context.session.temporary().has(&name);
    let change = |catalog: &mut Catalog| match remove(catalog, &name.dataset, &name.name) || if_exists {
        true => Ok(()),
        false => {
            Err(QueryError::of_name(written.at.0, Existence::Missing, format!("unknown macro `{written}`"))
                .with_hint("SHOW MACROS lists them"))
        }
    };
    context.update(is_temporary, change).await
}

pub(super) fn show(catalog: &Catalog) -> Result<StatementResult, QueryError> {
    let all = || catalog.views.iter().filter(|entry| ViewEntry::defines_macro(&entry.text));
    StatementResult::from_columns([
        ("dataset", strings(all().map(|entry| &entry.dataset))),
        ("name", strings(all().map(|entry| entry.name.strip_suffix("()").unwrap_or(&entry.name)))),
        ("definition", strings(all().map(|entry| &entry.text))),
    ])
}
