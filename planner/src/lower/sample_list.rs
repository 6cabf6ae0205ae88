//! Tables of some samples: `FROM t SAMPLES ('a', 'b')` and `FROM t SAMPLES (SELECT …)`.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    Span,
    ast::{Query, TableFactor, TableKind, Text},
    suggest,
};

use super::{
    Lower, LowerError, Result,
    samples::SAMPLE,
    scope::{Scope, unplanned},
    syntax::{IntoQuery as _, all_of, derived, table_alias, with_alias},
};
use crate::{ColumnMetadata, bind::samples_in, column_metadata::sample_set::SampleSet};

/// The most samples that a filter on the column `sample` lists as literals.
const LISTED_MAX: usize = 64;

/// The samples that a query names.
struct Named<'a> {
    set: SampleSet,
    /// The names as the query writes them, unless a subquery gives them.
    written: &'a [Text],
    span: Span,
}

impl Lower<'_> {
    /// Lowers a table with a list of samples.
    pub(super) fn of_listed_samples(
        &self,
        factor: &TableFactor,
        scope: &Scope<'_>,
    ) -> Result<sql::TableFactor> {
        let set = factor.samples.iter().map(|sample| sample.value.as_str()).collect();
        let table = TableFactor { samples: Vec::new(), alias: None, ..factor.clone() };
        self.of_samples((&table, factor), &Named { set, written: &factor.samples, span: factor.at.0 }, scope)
    }

    /// Lowers a `table` with a query of samples; `factor` has both, and their alias.
    pub(super) fn of_selected_samples(
        &self,
        (table, factor): (&TableFactor, &TableFactor),
        query: &Query,
    ) -> Result<sql::TableFactor> {
        let span = factor.at.0;
        let Some(scope) = &self.scope else {
            // Without the columns, the names of the tables are all that is requested.
            let selection =
                Some(sql::Expr::Exists { subquery: Box::new(self.query(query)?), negated: false });
            return Ok(derived(sql::Select { selection, ..all_of(self.factor(table)?) }, None));
        };
        let (set, _) =
            samples_in(&self.rows_of(scope, || self.query(query), span)?).map_err(unplanned(span))?;
        self.of_samples((table, factor), &Named { set, written: &[], span }, scope)
    }

    fn of_samples(
        &self,
        (table, factor): (&TableFactor, &TableFactor),
        named: &Named<'_>,
        scope: &Scope<'_>,
    ) -> Result<sql::TableFactor> {
        let mut lowered = self.factor(table)?;
        let own = match (&lowered, &table.kind) {
            (
                sql::TableFactor::Table { alias: Some(alias), .. }
                | sql::TableFactor::Function { alias: Some(alias), .. },
                _,
            ) => Some(alias.clone()),
            (_, TableKind::Table(name, _)) => name.last().map(|last| table_alias(self.ident(last), [])),
            _ => None,
        };
        let alias = factor.alias.as_ref().map(|alias| self.alias(alias)).transpose()?.or(own);
        let reads_genotypes = matches!(&table.kind, TableKind::Function(name, ..) if self.table_function(name).is_some_and(|function| function.reads_genotypes));
        match &mut lowered {
            // A function of genotypes gets the table of these samples, and so reads no others.
            sql::TableFactor::Function { args, .. } if reads_genotypes => {
                let tables = args.iter_mut().enumerate().filter_map(|(index, argument)| match argument {
                    sql::FunctionArg::Unnamed(table) if index == 0 => Some(table),
                    sql::FunctionArg::Named { name, arg, .. } if name.value.eq_ignore_ascii_case("table") => {
                        Some(arg)
                    }
                    _ => None,
                });
                for table in tables {
                    if let sql::FunctionArgExpr::Expr(sql::Expr::Subquery(query)) = table {
                        let table = derived(sql::Query::clone(query), None);
                        **query = self.select_of_samples(table, named, scope)?.into_query();
                    }
                }
            }
            _ => lowered = derived(self.select_of_samples(lowered, named, scope)?, None),
        }
        Ok(with_alias(lowered, alias))
    }

    /// Returns a query with the genotypes of some samples, or with only the rows of these.
    fn select_of_samples(
        &self,
        table: sql::TableFactor,
        named: &Named<'_>,
        scope: &Scope<'_>,
    ) -> Result<sql::Select> {
        let (Named { set, span, .. }, mut select) = (named, all_of(table));
        let columns = self.columns_of(scope, select.clone(), *span)?;
        let Some(of_samples) =
            columns.iter().find(|column| column.name == SAMPLE || column.name == "genotypes")
        else {
            return Err(LowerError::unsupported("SAMPLES after a table without samples", *span));
        };
        let metadata = of_samples.metadata.clone().unwrap_or_default();
        check_names(named, &metadata, scope)?;
        let (column, binder) = (|name: &str| self.column_named(name, *span), scope.binder());
        let picked = self.call(&binder.name_of(binder.pick(set.clone())), vec![column("genotypes")], *span);
        select.projection = Vec::from_iter(columns.iter().map(|own| match own.name.as_str() {
            "genotypes" => self.item(picked.clone(), &own.name, *span),
            name => sql::SelectItem::UnnamedExpr(column(name)),
        }));
        let has_one = |names: &[String]| names.iter().any(|name| set.has(name));
        if columns.iter().any(|column| column.name == SAMPLE) {
            select.selection = Some(if (1..=LISTED_MAX).contains(&set.names().len()) {
                let list = set.sorted().into_iter().map(|name| self.string(name, *span));
                sql::Expr::InList { expr: Box::new(column(SAMPLE)), list: list.collect(), negated: false }
            } else {
                self.call(&binder.name_of(set.test(false)), vec![column(SAMPLE)], *span)
            });
        } else if !(metadata.is_complete
            && metadata.samples().is_some_and(|sources| sources.into_iter().all(has_one)))
        {
            let any = self.lambda_of_calls(Box::new(sql::Expr::value(sql::Value::Boolean(true))), *span);
            select.selection = Some(self.call("any_sample", vec![picked, any], *span));
        }
        Ok(select)
    }
}

/// Refuses a written name that the table does not have. A sample sheet may list more samples, and a copied table may have more
/// than it knows, so these get a warning.
fn check_names(
    Named { set, written, span }: &Named<'_>,
    metadata: &ColumnMetadata,
    scope: &Scope<'_>,
) -> Result<()> {
    let known = written.first().and_then(|_| metadata.sample_names());
    let unknown = known.as_ref().and_then(|known| {
        Some((written.iter().find(|sample| !known.contains(sample.value.as_str()))?, known))
    });
    if let Some((Text { value, at }, known)) = unknown.filter(|_| metadata.is_complete) {
        let suggestion = suggest(value, known.iter().copied()).map(str::to_owned);
        return Err(LowerError::UnknownSample { name: value.clone(), suggestion, span: at.0 });
    }
    let span = unknown.map_or(*span, |(sample, _)| sample.at.0);
    scope.report(crate::lints::unknown_sample::of_names(metadata, set), span)
}
