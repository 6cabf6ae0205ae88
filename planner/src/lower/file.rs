//! Files in FROM: `'x.bam'` and `read_csv('x.txt', …)`.
//!
//! Tabular files have no column `source`. If a query mentions that name, they get one that no star stands for.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;

use super::{
    Lower, Result,
    resolve::folded,
    syntax::{alone, with_alias},
};
use crate::{FILES, FileCall, bind::table_named, names::table_name::name_of_file};

impl Lower<'_> {
    pub(super) fn file(
        &self,
        call: &FileCall,
        alias: Option<sql::TableAlias>,
        span: Span,
    ) -> sql::TableFactor {
        let name = sql::ObjectName::from(vec![self.made(FILES, span), self.made(&call.to_string(), span)]);
        let alias = alias.unwrap_or_else(|| self.alias_of(&name_of_file(&call.address), span));
        with_alias(table_named(name), Some(alias))
    }

    /// Gives `source` to a table, if it is a file that lacks it and the query may need it.
    pub(super) fn add_source(&self, table: &mut sql::TableFactor, span: Span) -> Result<()> {
        let Some(scope) = self.scope.as_ref().filter(|scope| scope.mentions.count(FileCall::SOURCE) > 0)
        else {
            return Ok(());
        };
        let unchanged = [alone(table.clone())];
        if let sql::TableFactor::Table { name, alias: Some(alias), .. } = table
            && let [sql::ObjectNamePart::Identifier(dataset), sql::ObjectNamePart::Identifier(file)] =
                name.0.as_mut_slice()
            && dataset.value == FILES
            && alias.columns.is_empty()
            && !(scope.plan_from(&unchanged, span)?.schema().fields().iter())
                .any(|column| column.name().eq_ignore_ascii_case(FileCall::SOURCE))
        {
            file.value = FileCall::of_table(&file.value).with(FileCall::SOURCE, "true").to_string();
            self.from.borrow_mut().with_source.push(folded(&alias.name));
        }
        Ok(())
    }
}
