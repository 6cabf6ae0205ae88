//! Files in FROM: `'x.bam'` and `read_csv('x.txt', …)`.
//!
//! Tabular files have no column `source`. A query that fails for lack of one is lowered again, and they then get one
//! that no star stands for.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;

use super::{
    Lower, Result,
    column_name::all_columns,
    table::{table_named, with_alias},
};
use crate::{FILES, FileCall, names::table_name::name_of_file};

impl Lower<'_> {
    pub(super) fn file(
        &self,
        call: &FileCall,
        alias: Option<sql::TableAlias>,
        span: Span,
    ) -> sql::TableFactor {
        let name = sql::ObjectName::from(vec![self.made(FILES, span), self.made(&call.to_string(), span)]);
        let alias = alias.unwrap_or_else(|| sql::TableAlias {
            explicit: true,
            name: self.made(&name_of_file(&call.address), span),
            columns: Vec::new(),
            at: None,
        });
        with_alias(table_named(name), Some(alias))
    }

    /// Gives `source` to the files in a FROM that lack it, if the query needs that; returns their aliases.
    pub(super) fn add_sources(&self, from: &mut [sql::TableWithJoins], span: Span) -> Result<Vec<String>> {
        let Some(scope) = self.scope.as_ref().filter(|scope| scope.binder().lacks_source()) else {
            return Ok(Vec::new());
        };
        // The new column would be one of the keys.
        let is_natural = |join: &sql::Join| join.to_string().trim_start().starts_with("NATURAL");
        let mut aliases = Vec::new();
        for table in from.iter_mut().filter(|table| !table.joins.iter().any(is_natural)) {
            let joined = table.joins.iter_mut().map(|join| &mut join.relation);
            for relation in std::iter::once(&mut table.relation).chain(joined) {
                let alone = [sql::TableWithJoins { relation: relation.clone(), joins: Vec::new() }];
                if let sql::TableFactor::Table { name, alias: Some(alias), .. } = relation
                    && let [sql::ObjectNamePart::Identifier(dataset), sql::ObjectNamePart::Identifier(file)] =
                        name.0.as_mut_slice()
                    && dataset.value == FILES
                    && alias.columns.is_empty()
                    && !(self.columns_of(scope, all_columns(&alone), span)?.iter())
                        .any(|column| column.name.eq_ignore_ascii_case(FileCall::SOURCE))
                {
                    file.value = FileCall::of_table(&file.value).with(FileCall::SOURCE, "true").to_string();
                    let is_quoted = alias.name.quote_style.is_some();
                    aliases.push(if is_quoted {
                        alias.name.value.clone()
                    } else {
                        alias.name.value.to_lowercase()
                    });
                }
            }
        }
        Ok(aliases)
    }
}
