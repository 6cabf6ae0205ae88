//! UNNEST as a table: the names of its columns, and WITH ORDINALITY.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;
use genomdb_grammar::ast::Expr;

use super::{
    Lower, Result,
    syntax::{IntoQuery as _, all_columns, all_of, alone, cast, number, table_alias},
};

/// The name of the table and of its column, where the query gives none.
const UNNEST: &str = "unnest";
/// The column of numbers.
const ORDINALITY: &str = "ordinality";

impl Lower<'_> {
    /// Lowers UNNEST. If it has one column, that is called like its table: `SELECT x FROM UNNEST([1, 2]) AS x`.
    pub(super) fn unnest(
        &self,
        arrays: &[Expr],
        mut alias: Option<sql::TableAlias>,
        span: Span,
    ) -> Result<sql::TableFactor> {
        let array_exprs = self.exprs(arrays)?;
        let table = |alias| sql::TableFactor::UNNEST {
            alias,
            array_exprs: array_exprs.clone(),
            with_offset: false,
            with_offset_alias: None,
            with_ordinality: false,
        };
        if let (Some(scope), [_]) = (&self.scope, arrays)
            && alias.as_ref().is_none_or(|alias| alias.columns.is_empty())
            // A struct becomes a column for each field. A query may also use DataFusion's name of the column.
            && scope.plan_from(&[alone(table(None))], span)?.schema().fields().len() == 1
            && !scope.mentions.has_prefix("unnest(")
        {
            let alias = alias.get_or_insert_with(|| self.alias_of(UNNEST, span));
            *alias = table_alias(alias.name.clone(), [alias.name.clone()]);
        }
        Ok(table(alias))
    }

    /// `UNNEST(a, b) WITH ORDINALITY`, which the planner lacks: the arrays next to one that counts to the length of
    /// the longest.
    pub(super) fn numbered(
        &self,
        arrays: &[Expr],
        alias: Option<sql::TableAlias>,
        span: Span,
    ) -> Result<sql::TableFactor> {
        let names: Vec<String> = (0..arrays.len()).map(|index| format!("__array_{index}")).collect();
        let items = names.iter().zip(arrays).map(|(name, expr)| Ok(self.item(self.expr(expr)?, name, span)));
        let inner = sql::Select { projection: items.collect::<Result<_>>()?, ..all_columns(&[]) };
        let lengths =
            names.iter().map(|name| self.call("cardinality", vec![self.column_named(name, span)], span));
        let length = cast(self.call("greatest", lengths.collect(), span), sql::DataType::BigInt(None));
        let numbers = self.call("generate_series", vec![number(1), length], span);
        let unnested = |expr, name: &str| self.item(self.call(UNNEST, vec![expr], span), name, span);
        // The column of the first array keeps the plain name.
        let columns =
            std::iter::once(UNNEST.to_owned()).chain((1..).map(|index| format!("{UNNEST}_{index}")));
        let values =
            names.iter().zip(columns).map(|(name, column)| unnested(self.column_named(name, span), &column));
        let projection = values.chain([unnested(numbers, ORDINALITY)]).collect();
        let outer = sql::Select { projection, ..all_of(lateral(inner, self.alias_of("__arrays", span))) };
        Ok(lateral(outer, alias.unwrap_or_else(|| self.alias_of(UNNEST, span))))
    }
}

/// A query as a table; as UNNEST, it may name columns of the tables before it.
fn lateral(select: sql::Select, alias: sql::TableAlias) -> sql::TableFactor {
    let subquery = Box::new(select.into_query());
    sql::TableFactor::Derived { lateral: true, subquery, alias: Some(alias), sample: None }
}
