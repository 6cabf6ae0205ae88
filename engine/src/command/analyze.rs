//! `ANALYZE`. Loads and inserts keep the statistics of a table current, so only its name is checked.

use genomdb_grammar::ast::Name;

use crate::{Context, QueryError};

pub(crate) async fn run(context: &Context<'_>, table: Option<&Name>) -> Result<(), QueryError> {
    let Some(name) = table else { return Ok(()) };
    super::names::table(context.pin().await?.catalog(), name).map(drop)
}
