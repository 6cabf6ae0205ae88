//! PIVOT and UNPIVOT.
//!
//! | statement | query |
//! |---|---|
//! | `PIVOT t ON k USING sum(x) GROUP BY g` | `SELECT g, s[1] AS a, s[2] AS b FROM (SELECT g, spread(array_agg(k), array_agg(v)) AS s FROM (SELECT g, k, sum(x) AS v FROM t GROUP BY g, k) GROUP BY g)` |
//! | `UNPIVOT t ON a, b` | `SELECT * FROM (SELECT g, unnest(['a', 'b']) AS name, unnest([a, b]) AS value FROM t) WHERE value IS NOT NULL` |
//!
//! The work of a PIVOT grows with its rows and its cells; an aggregate for each column would multiply them.

use std::{collections::HashSet, convert::Infallible};

use arrow::{array::AsArray as _, compute::cast, datatypes::DataType};
use datafusion::{common::DataFusionError, sql::sqlparser::ast as sql};
use genomdb_grammar::{
    Span,
    ast::{
        BinaryOperator, Distinct, Expr, ExprKind, GroupBy, Grouping, Ident, Literal, LiteralKind, Reshape,
        ReshapeKind, Select, SelectItem, TableFactor,
    },
};

use super::{
    Lower, LowerError, Result, cast_to_text,
    scope::{Scope, unplanned},
    select::expr_of,
    syntax::{all_columns, all_of, array, derived, number},
};
use crate::{
    PlanError, Warning, WarningCode,
    bind::{Site, scope_column::ScopeColumn},
    deduplicate_names,
    expressions::each_expression,
    functions::pivot_cells::Spread,
    names::file_call::text_of,
};

/// The most columns of values that a PIVOT makes.
const COLUMNS_MAX: usize = 10_000;
/// Goes between the values of several keys.
const SEPARATOR: &str = "\u{1f}";

impl Lower<'_> {
    pub(super) fn reshape(&self, Reshape { table, kind, .. }: &Reshape) -> Result<sql::Select> {
        let whole = all_of(self.sampled_factor(table)?);
        // Without the columns, the names of the tables are all that is requested.
        let Some(scope) = &self.scope else { return Ok(whole) };
        let columns = self.columns_of(scope, all_columns(&whole.from), table.at.0)?;
        match kind {
            ReshapeKind::Pivot { on, using, group_by } => {
                self.pivot(scope, (table, &columns), (on, using, group_by))
            }
            ReshapeKind::Unpivot { on, into } => self.unpivot(scope, (table, &columns), on, into.as_ref()),
            ReshapeKind::Summarize => Ok(self.summary(whole, &columns, table.at.0)),
        }
    }

    fn pivot(
        &self,
        scope: &Scope<'_>,
        (table, columns): (&TableFactor, &[ScopeColumn]),
        (on, using, group_by): (&[Expr], &[SelectItem], &[SelectItem]),
    ) -> Result<sql::Select> {
        let (at, span) = (table.at, table.at.0);
        let (key, listed) = key_of(on, span)?;
        let count = genomdb_grammar::parse_expression("count(1)").map(|count| SelectItem::Expr(count, None));
        let using = if using.is_empty() { &Vec::from_iter(count) } else { using };
        let mut items = vec![SelectItem::Expr(key.clone(), Some(Ident::quoted("__key", span)))];
        for (index, item) in using.iter().enumerate() {
            let SelectItem::Expr(expr, _) = item else {
                return Err(LowerError::unsupported("a star after USING", span));
            };
            items.push(SelectItem::Expr(expr.clone(), Some(Ident::quoted(format!("__value{index}"), span))));
        }
        let mut groups = group_by.to_vec();
        if groups.is_empty() {
            let used = self.select(&Select::of(items.clone(), Some(table.clone()), at))?.projection;
            let column = |column: &ScopeColumn| {
                Expr::new(ExprKind::Column(vec![Ident::quoted(&column.name, span)]), span)
            };
            groups.extend(unused(columns, used).map(|own| SelectItem::Expr(column(own), None)));
        }
        let positions =
            (1..=groups.len() + 1).map(|number| constant(LiteralKind::Number(number.to_string()), span));
        let group_by = Some(GroupBy::Items(positions.map(Grouping::Expr).collect()));
        let cells = self.select(&Select {
            group_by,
            ..Select::of([&groups[..], &items].concat(), Some(table.clone()), at)
        })?;
        let known = self.columns_of(scope, cells.clone(), span)?;
        if known.len() != groups.len() + items.len() {
            return Err(LowerError::unsupported("a star or COLUMNS(…) in a PIVOT", span));
        }
        let values = match listed {
            Some(values) => values,
            None => self.values_of(
                scope,
                (table, key),
                on.iter().any(|key| matches!(key.kind, ExprKind::InList { .. })),
            )?,
        };
        if values.len() * using.len() > COLUMNS_MAX {
            let message = format!(
                "PIVOT makes at most {COLUMNS_MAX} columns; filter its table, or write ON column IN (…)"
            );
            return Err(unplanned(span)(PlanError::mistake(span, message).into()));
        }

        self.spread(scope, (cells, known.get(..groups.len()).unwrap_or_default()), (using, &values), span)
    }

    /// Turns the `cells` of each group into one row, with a column for each value and each item of `using`.
    fn spread(
        &self,
        scope: &Scope<'_>,
        (cells, groups): (sql::Select, &[ScopeColumn]),
        (using, values): (&[SelectItem], &[String]),
        span: Span,
    ) -> Result<sql::Select> {
        let keys: Vec<_> = groups.iter().map(|group| self.scope_column(group, span)).collect();
        let mut names: Vec<_> = groups.iter().map(|group| group.name.clone()).collect();
        let list = |name: &str| self.call("array_agg", vec![self.column_named(name, span)], span);
        let spread = scope.binder().name_of(Spread::function(values));
        let rows = (0..using.len()).filter(|_| !values.is_empty()).map(|index| {
            let empty =
                self.call("first_value", vec![self.column_named(&format!("__empty{index}"), span)], span);
            let expr = self.call(&spread, vec![list("__key"), list(&format!("__value{index}")), empty], span);
            self.item(expr, &format!("__row{index}"), span)
        });
        let rows = sql::Select {
            projection: keys.iter().cloned().map(sql::SelectItem::UnnamedExpr).chain(rows).collect(),
            group_by: sql::GroupByExpr::Expressions(keys.clone(), Vec::new()),
            ..all_of(derived(self.with_empty_cells(cells, groups.len() + 1, span), None))
        };
        let mut exprs = keys;
        for (position, value) in values.iter().enumerate() {
            for (index, item) in using.iter().enumerate() {
                let row = self.column_named(&format!("__row{index}"), span);
                exprs.push(self.call("array_element", vec![row, number(position + 1)], span));
                let suffix = self.item_name(item).filter(|_| using.len() > 1 || is_named(item));
                names.push(value.split(SEPARATOR).chain(suffix.as_deref()).collect::<Vec<_>>().join("_"));
            }
        }
        if names.is_empty() {
            return Err(unplanned(span)(
                PlanError::mistake(span, "PIVOT has no values to make columns of".into()).into(),
            ));
        }
        deduplicate_names(&mut names);
        let projection =
            exprs.into_iter().zip(&names).map(|(expr, name)| self.item(expr, name, span)).collect();
        Ok(sql::Select { projection, ..all_of(derived(rows, None)) })
    }

    /// Adds the value without rows of each item after the keys.
    fn with_empty_cells(&self, mut cells: sql::Select, keys: usize, span: Span) -> sql::Select {
        for (index, item) in cells.projection.clone().into_iter().skip(keys).enumerate() {
            if let sql::SelectItem::ExprWithAlias { expr, .. } = item {
                let empty = self.mark(Site::WithoutRows, expr, span);
                cells.projection.push(self.item(empty, &format!("__empty{index}"), span));
            }
        }
        cells
    }

    /// Returns the values that a key has, sorted; `omits` says that the query itself leaves some out.
    fn values_of(
        &self,
        scope: &Scope<'_>,
        (table, key): (&TableFactor, Expr),
        omits: bool,
    ) -> Result<Vec<String>> {
        let span = table.at.0;
        let keys = Select::of(vec![SelectItem::Expr(key, None)], Some(table.clone()), table.at);
        let keys = Select { distinct: Some(Distinct::Distinct), ..keys };
        let rows = self.rows_of(scope, || self.select(&keys), span)?;
        let keys =
            cast(rows.column(0), &DataType::Utf8).map_err(DataFusionError::from).map_err(unplanned(span))?;
        if keys.null_count() > 0 && !omits {
            let warning =
                Warning::new(WarningCode::PivotNulls, "rows whose value after ON is NULL are in no column");
            scope.report(Some(warning.with_hint("write ON coalesce(column::TEXT, 'none')")), span)?;
        }
        let mut values: Vec<String> = keys.as_string::<i32>().iter().flatten().map(str::to_owned).collect();
        values.sort_unstable();
        Ok(values)
    }

    fn unpivot(
        &self,
        scope: &Scope<'_>,
        (table, columns): (&TableFactor, &[ScopeColumn]),
        on: &[SelectItem],
        into: Option<&[Ident; 2]>,
    ) -> Result<sql::Select> {
        let span = table.at.0;
        let mut rows = self.select(&Select::of(on.to_vec(), Some(table.clone()), table.at))?;
        let known = self.columns_of(scope, rows.clone(), span)?;
        let names = known.iter().map(|column| self.string(&column.name, span)).collect();
        let values = rows.projection.iter().map(|item| expr_of(item).cloned()).collect::<Option<_>>();
        let values =
            values.ok_or_else(|| LowerError::unsupported("a star outside of COLUMNS(*) here", span))?;
        let [name, value] = into
            .map_or_else(|| ["name", "value"].map(str::to_owned), |into| into.each_ref().map(Ident::folded));
        let kept = unused(columns, rows.projection)
            .map(|column| sql::SelectItem::UnnamedExpr(self.scope_column(column, span)));
        let new = [(names, &name), (values, &value)]
            .map(|(list, name)| self.item(self.call("unnest", vec![array(list)], span), name, span));
        rows.projection = kept.chain(new).collect();
        let selection = Some(sql::Expr::IsNotNull(Box::new(self.column_named(&value, span))));
        Ok(sql::Select { selection, ..all_of(derived(rows, None)) })
    }
}

/// Returns the columns that no item names.
fn unused(columns: &[ScopeColumn], mut items: Vec<sql::SelectItem>) -> impl Iterator<Item = &ScopeColumn> {
    let mut used = HashSet::new();
    let Ok(()) = each_expression(&mut items, |expr| {
        let parts = match expr {
            sql::Expr::Identifier(name) => std::slice::from_ref(name),
            sql::Expr::CompoundIdentifier(parts) => {
                parts.last_chunk::<1>().map_or([].as_slice(), |last| last)
            }
            _ => &[],
        };
        let names = parts
            .iter()
            .map(|name| Ident { quote: name.quote_style, ..Ident::new(&name.value, Span::default()) });
        used.extend(names.filter_map(|name| Some(&ScopeColumn::find(columns, &name)?.name)));
        Ok::<(), Infallible>(())
    });
    columns.iter().filter(move |column| !used.contains(&column.name))
}

fn constant(kind: LiteralKind, span: Span) -> Expr {
    Expr::new(ExprKind::Literal(Literal { kind, at: span.into() }), span)
}

/// Whether an item has an alias other than the text of its macro.
fn is_named(item: &SelectItem) -> bool {
    matches!(item, SelectItem::Expr(expr, Some(alias)) if alias.at.0.start > expr.at.0.start)
}

/// Returns the name of a row's column as one string, and the names of all columns if the query lists them.
fn key_of(on: &[Expr], span: Span) -> Result<(Expr, Option<Vec<String>>)> {
    let (text, mut listed) = (|text: &str| constant(LiteralKind::String(text.to_owned()), span), None);
    let mut keys = Vec::new();
    for key in on {
        let name = if let ExprKind::InList { operand, negated: false, list } = &key.kind {
            let name = |value: &Expr| match &value.kind {
                ExprKind::Literal(literal) if let Some(text) = text_of(literal) => text.to_owned(),
                _ => value.to_string(),
            };
            let mut seen = HashSet::new();
            listed = Some(list.iter().map(name).filter(|name| seen.insert(name.clone())).collect());
            let branches = list.iter().map(|value| (value.clone(), text(&name(value)))).collect();
            Expr::new(ExprKind::Case { operand: Some(operand.clone()), branches, otherwise: None }, key.at.0)
        } else {
            cast_to_text(key.clone())
        };
        keys.extend([text(SEPARATOR), name]);
    }
    let mut keys = keys.into_iter().skip(1);
    let first = keys.next().ok_or_else(|| LowerError::unsupported("PIVOT without ON", span))?;
    let rest: Vec<_> = keys.map(|key| (BinaryOperator::Symbol("||"), key)).collect();
    Ok(match rest.is_empty() {
        true => (first, listed),
        false => (Expr::new(ExprKind::Chain { first: Box::new(first), rest }, span), None),
    })
}
