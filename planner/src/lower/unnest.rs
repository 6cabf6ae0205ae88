//! UNNEST as a table: the names of its columns, and WITH ORDINALITY.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;
use genomdb_grammar::ast::Expr;

use super::{Lower, Result, query::plain_query, scope::alone, select::empty_select};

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
            alias.columns = vec![sql::TableAliasColumnDef { name: alias.name.clone(), data_type: None }];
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
        let names: Vec<String> = (0..arrays.len()).map(|place| format!("__array_{place}")).collect();
        let array = |name: &String| sql::Expr::Identifier(self.made(name, span));
        let mut inner = empty_select();
        for (name, expr) in names.iter().zip(arrays) {
            let (expr, alias) = (self.expr(expr)?, self.made(name, span));
            inner.projection.push(sql::SelectItem::ExprWithAlias { expr, alias });
        }
        let lengths = names.iter().map(|name| self.call("cardinality", vec![array(name)], span));
        let length = sql::Expr::Cast {
            kind: sql::CastKind::Cast,
            expr: Box::new(self.call("greatest", lengths.collect(), span)),
            data_type: sql::DataType::BigInt(None),
            format: None,
        };
        let one = sql::Expr::Value(sql::Value::Number("1".to_owned(), false).into());
        let numbers = self.call("generate_series", vec![one, length], span);
        let unnested = |expr: sql::Expr, name: &str| sql::SelectItem::ExprWithAlias {
            expr: self.call(UNNEST, vec![expr], span),
            alias: self.made(name, span),
        };
        let mut outer = empty_select();
        outer.projection = names
            .iter()
            .enumerate()
            // The column of the first array keeps the plain name.
            .map(|(place, name)| match place {
                0 => unnested(array(name), UNNEST),
                _ => unnested(array(name), &format!("{UNNEST}_{place}")),
            })
            .chain([unnested(numbers, ORDINALITY)])
            .collect();
        outer.from = vec![sql::TableWithJoins {
            relation: derived(inner, Some(self.alias_of("__arrays", span))),
            joins: Vec::new(),
        }];
        Ok(derived(outer, alias.or_else(|| Some(self.alias_of(UNNEST, span)))))
    }

    /// Returns an alias without names of columns.
    pub(super) fn alias_of(&self, name: &str, span: Span) -> sql::TableAlias {
        sql::TableAlias { explicit: true, name: self.made(name, span), columns: Vec::new(), at: None }
    }
}

/// A query as a table; as UNNEST, it may name columns of the tables before it.
fn derived(select: sql::Select, alias: Option<sql::TableAlias>) -> sql::TableFactor {
    let subquery = Box::new(plain_query(sql::SetExpr::Select(Box::new(select))));
    sql::TableFactor::Derived { lateral: true, subquery, alias, sample: None }
}
