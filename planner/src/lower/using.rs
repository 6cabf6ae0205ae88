//! Columns that are matched by name, where a table spells one with capital letters.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{Span, ast::Name};

use super::{
    Lower, Result,
    syntax::{IntoQuery, all_columns, all_of, derived},
};
use crate::{
    WarningCode, bind::scope_column::ScopeColumn, contigs::equality::is_contig_column, lints::column_case,
};

impl Lower<'_> {
    /// Lowers the names of USING. The planner needs one spelling on both sides, so the right table takes the left's.
    pub(super) fn using(
        &self,
        names: &[Name],
        left: Option<&sql::TableWithJoins>,
        right: &mut sql::TableFactor,
    ) -> Result<Vec<sql::ObjectName>> {
        let mut lowered = Vec::with_capacity(names.len());
        for name in names {
            let span = name.at.0;
            name.parts.iter().for_each(|part| self.mention(&part.value));
            if name.last().is_some_and(|name| is_contig_column(&name.value)) {
                self.watch(WarningCode::ContigNames, span);
                self.watch(WarningCode::ContigLengths, span);
            }
            lowered.push(
                match left.map(|left| self.common_spelling(name, left, right)).transpose()?.flatten() {
                    Some(spelling) => sql::ObjectName::from(vec![self.made(&spelling, span)]),
                    None => self.object_name(name),
                },
            );
        }
        Ok(lowered)
    }

    /// Warns of columns that NATURAL JOIN or UNION BY NAME does not match, because their names differ in case.
    pub(super) fn check_names_match(&self, [left, right]: [impl IntoQuery; 2], span: Span) -> Result<()> {
        let Some(scope) = &self.scope else { return Ok(()) };
        let (left, right) = (self.columns_of(scope, left, span)?, self.columns_of(scope, right, span)?);
        scope.report(column_case::of_matched(&left, &right), span)
    }

    fn common_spelling(
        &self,
        name: &Name,
        left: &sql::TableWithJoins,
        right: &mut sql::TableFactor,
    ) -> Result<Option<String>> {
        let (Some(scope), [key], span) = (&self.scope, name.parts.as_slice(), name.at.0) else {
            return Ok(None);
        };
        if key.quote.is_some() {
            return Ok(None);
        }
        let select = all_of(right.clone());
        let of_left = self.columns_of(scope, all_columns(std::slice::from_ref(left)), span)?;
        let of_right = self.columns_of(scope, select.clone(), span)?;
        let Some((wanted, found)) = ScopeColumn::find(&of_left, key).zip(ScopeColumn::find(&of_right, key))
        else {
            return Ok(None);
        };
        if wanted.name != found.name {
            let projection = Vec::from_iter(of_right.iter().map(|ScopeColumn { name, .. }| {
                self.item(
                    self.column_named(name, span),
                    if *name == found.name { &wanted.name } else { name },
                    span,
                )
            }));
            let alias = found.table.as_ref().map(|table| self.alias_of(table.table(), span));
            *right = derived(sql::Select { projection, ..select }, alias);
        }
        Ok(Some(wanted.name.clone()))
    }
}
