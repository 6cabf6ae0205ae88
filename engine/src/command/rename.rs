//! `ALTER TABLE … RENAME TO`, of any table or view.

use genomdb_grammar::ast::{Ident, Name};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::Relation;

use super::names::{full_name, unknown_table};
use crate::{Context, Existence, QueryError};

/// Renames a table or view; returns a warning for each view that reads it by its old name.
pub(crate) async fn run(
    context: &Context<'_>,
    written: &Name,
    new: &Ident,
) -> Result<Vec<String>, QueryError> {
    let old = full_name(written)?;
    let (dataset, name) = (old.dataset.as_str(), new.folded());
    let expect_free = |catalog: &Catalog| match catalog.has_name(dataset, &name) {
        true => Err(QueryError::of_name(new.at.0, Existence::Taken, format!("`{name}` exists already"))),
        false => Ok(()),
    };
    let before = std::sync::Arc::clone(context.pin().await?.catalog());
    expect_free(&before)?;
    let rename = |catalog: &mut Catalog| {
        expect_free(catalog)?;
        super::access::move_grants(catalog, &old, &name);
        if let Some(table) = catalog.table_mut(dataset, &old.name) {
            table.name.clone_from(&name);
            return Ok(());
        }
        let Some(text) =
            catalog.named_queries().find(|view| view.dataset == dataset && view.name == old.name).cloned()
        else {
            return Err(unknown_table(catalog, dataset, &old.name, written.at.0));
        };
        catalog.views.iter_mut().filter(|view| **view == text).for_each(|view| view.name.clone_from(&name));
        Ok(())
    };
    let is_temporary = context.session.temporary().has(&old);
    context.update(is_temporary, rename).await?;
    let views = Relation::dependents(&before, [old.clone()]).into_iter();
    Ok(views
        .map(|view| {
            format!("view `{view}` still reads `{old}`; CREATE OR REPLACE VIEW gives it the new name")
        })
        .collect())
}
