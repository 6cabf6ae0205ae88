//! INTERSECTS, CONTAINS and WITHIN.

use datafusion::sql::sqlparser::ast::{self as sql, BinaryOperator as Op};
use genomdb_grammar::Span;
use genomdb_grammar::ast::{
    Distinct, Expr, ExprKind, Ident, Literal, LiteralKind, Quantifier, Query, QueryBody, RegionOperator,
    RegionTarget, SelectItem,
};

use super::{
    Lower, LowerError, Result,
    call::read_of,
    syntax::{IntoQuery as _, all_of, binary, cast, derived, nested, not_if, number, table_alias},
};
use crate::bind::Site;

/// The pseudo-column of the bases that a read covers without its introns; also the function that lists them.
const BLOCKS: &str = "aligned_blocks";

/// The subquery's table and column of regions.
const REGIONS: (&str, &str) = ("__regions", "region");
/// The columns of a subquery whose regions are intervals; they must not hide those of the table around it.
const INTERVAL: [&str; 3] = ["__chrom", "__start", "__end"];

/// A region predicate without its right side.
struct Predicate<'a> {
    operator: RegionOperator,
    distance: Option<&'a Expr>,
    /// The left side.
    row_interval: RowInterval<'a>,
    span: Span,
}

/// The bases of a contig that a row of a table covers.
#[derive(Clone, Copy)]
struct RowInterval<'a> {
    table: &'a [Ident],
    /// Whether introns are left out: `reads.aligned_blocks`, not `reads.interval`.
    is_blocks: bool,
}

impl Lower<'_> {
    /// A region predicate, NOT aside.
    pub(super) fn region(
        &self,
        operand: &Expr,
        operator: RegionOperator,
        distance: Option<&Expr>,
        target: &RegionTarget,
        span: Span,
    ) -> Result<sql::Expr> {
        let name = match operator {
            RegionOperator::Intersects => "INTERSECTS",
            RegionOperator::Contains => "CONTAINS",
            RegionOperator::Within => "WITHIN",
        };
        let Some(row_interval) = self.row_interval_of(operand) else {
            return Err(LowerError::NotAnInterval { operator: name, span: operand.at.0 });
        };
        if row_interval.is_blocks && operator != RegionOperator::Intersects {
            return Err(LowerError::unsupported(format!("{name} after aligned blocks"), operand.at.0));
        }
        self.require_interval(row_interval.table, operand.at.0)?;
        if let RegionTarget::One(expr) = target
            && let Some(other) = self.row_interval_of(expr)
        {
            self.require_interval(other.table, expr.at.0)?;
        }
        let predicate = Predicate { operator, distance, row_interval, span };
        match target {
            RegionTarget::One(expr) => self.one(&predicate, expr),
            RegionTarget::List(quantifier, list) => self.list(&predicate, *quantifier, list),
            RegionTarget::Query(quantifier, query) => self.any_of_query(&predicate, *quantifier, query),
        }
    }

    /// Returns the table before an expression's `interval`, in parentheses or not; `None` for any other
    /// expression.
    pub(super) fn interval_of<'e>(&self, mut expr: &'e Expr) -> Option<&'e [Ident]> {
        while let ExprKind::Nested(inner) = &expr.kind {
            expr = inner;
        }
        match &expr.kind {
            // A table with coordinates may also have their text as a column.
            ExprKind::Column(parts) => {
                let (last, table) = parts.split_last()?;
                (last.is("interval") && !self.is_column(parts, Some("start"))).then_some(table)
            }
            _ => None,
        }
    }

    /// Returns the bases that an expression means: `t.interval`, or `t.aligned_blocks`, which is `aligned_blocks(t)`.
    fn row_interval_of<'e>(&self, expr: &'e Expr) -> Option<RowInterval<'e>> {
        if let Some(table) = self.interval_of(expr) {
            return Some(RowInterval { table, is_blocks: false });
        }
        let table = match &expr.kind {
            ExprKind::Column(parts) => {
                let (last, table) = parts.split_last()?;
                (last.is(BLOCKS) && !self.is_column(parts, None)).then_some(table)?
            }
            ExprKind::Function(call) if call.name.parts.iter().all(|part| part.is(BLOCKS)) => {
                read_of(call)?.0
            }
            _ => return None,
        };
        Some(RowInterval { table, is_blocks: true })
    }

    fn one(&self, predicate: &Predicate<'_>, target: &Expr) -> Result<sql::Expr> {
        match self.row_interval_of(target) {
            Some(other) if other.is_blocks => {
                if predicate.operator != RegionOperator::Intersects || predicate.row_interval.is_blocks {
                    let what = "aligned blocks here (only INTERSECTS takes them, and on one side)";
                    return Err(LowerError::unsupported(what, target.at.0));
                }
                // INTERSECTS means the same from either side.
                let turned = Predicate { row_interval: other, ..*predicate };
                let mine = predicate.row_interval.table;
                self.two_intervals(&turned, |column| self.interval_column(mine, column, predicate.span))
            }
            Some(other) => {
                let table = other.table;
                self.two_intervals(predicate, |column| self.interval_column(table, column, predicate.span))
            }
            None => self.region_call(predicate, vec![self.expr(target)?]),
        }
    }

    /// Two columns of intervals: plain comparisons, which the interval join recognises.
    fn two_intervals(
        &self,
        predicate: &Predicate<'_>,
        right: impl Fn(&str) -> sql::Expr,
    ) -> Result<sql::Expr> {
        let left = |column: &str| self.interval_column(predicate.row_interval.table, column, predicate.span);
        let (lower, upper) = match (predicate.operator, predicate.distance) {
            (RegionOperator::Intersects, _) => (
                binary(first_start(&left), Op::Lt, last_end(&right)),
                binary(first_start(&right), Op::Lt, last_end(&left)),
            ),
            (RegionOperator::Contains, _) => {
                (binary(left("start"), Op::LtEq, right("start")), binary(right("end"), Op::LtEq, left("end")))
            }
            (RegionOperator::Within, None) => {
                (binary(right("start"), Op::LtEq, left("start")), binary(left("end"), Op::LtEq, right("end")))
            }
            (RegionOperator::Within, Some(distance)) => {
                let far = |end| Ok(binary(end, Op::Plus, nested(self.integer(distance)?)));
                (
                    binary(left("start"), Op::LtEq, far(right("end"))?),
                    binary(right("start"), Op::LtEq, far(left("end"))?),
                )
            }
        };
        let same = binary(left("chrom"), Op::Eq, right("chrom"));
        let same = self.mark(Site::SameContig, same, predicate.span);
        let and = Op::And;
        let spans = binary(binary(same, and.clone(), lower), and.clone(), upper);
        let sides = [
            self.interval_columns(predicate.row_interval.table, predicate.span),
            ["chrom", "start", "end"].map(&right).into(),
        ];
        if !predicate.row_interval.is_blocks {
            return Ok(self.across_origin(predicate, nested(spans), sides));
        }
        let cigar = self.read_column(predicate.row_interval.table, "cigar", predicate.span);
        let arguments = vec![left("start"), cigar, right("start"), right("end")];
        let blocks = self.call("blocks_overlap", arguments, predicate.span);
        Ok(self.across_origin(predicate, nested(binary(spans, and, blocks)), sides))
    }

    /// Marks a predicate with the intervals of which a part is enough to make it true.
    fn across_origin(
        &self,
        predicate: &Predicate<'_>,
        lowered: sql::Expr,
        [left, right]: [Vec<sql::Expr>; 2],
    ) -> sql::Expr {
        let sides = match (predicate.operator, predicate.distance) {
            (RegionOperator::Contains, _) => left,
            (RegionOperator::Within, None) => right,
            _ if predicate.row_interval.is_blocks => right,
            _ => [left, right].concat(),
        };
        self.mark_with(Site::Region, lowered, sides, predicate.span)
    }

    /// A call with the regions as its last arguments.
    fn region_call(&self, predicate: &Predicate<'_>, regions: Vec<sql::Expr>) -> Result<sql::Expr> {
        let mut arguments = self.interval_columns(predicate.row_interval.table, predicate.span);
        let function = match (predicate.operator, predicate.distance) {
            (RegionOperator::Intersects, _) => "intersects",
            (RegionOperator::Contains, _) => "contains_region",
            (RegionOperator::Within, None) => "within_region",
            (RegionOperator::Within, Some(distance)) => {
                arguments.push(self.integer(distance)?);
                "within_distance"
            }
        };
        if !predicate.row_interval.is_blocks {
            arguments.extend(regions);
            let sides = [self.interval_columns(predicate.row_interval.table, predicate.span), Vec::new()];
            return Ok(self.across_origin(predicate, self.call(function, arguments, predicate.span), sides));
        }
        let cigar = self.read_column(predicate.row_interval.table, "cigar", predicate.span);
        let blocks = arguments.iter().cloned().chain([cigar]).chain(regions.iter().cloned()).collect();
        arguments.extend(regions);
        // The index finds the spans.
        let spans = self.call(function, arguments, predicate.span);
        let blocks = self.call("blocks_intersect", blocks, predicate.span);
        Ok(nested(binary(spans, Op::And, blocks)))
    }

    fn list(&self, predicate: &Predicate<'_>, quantifier: Quantifier, list: &[Expr]) -> Result<sql::Expr> {
        if let [Expr { kind: ExprKind::Placeholder(name), at }] = list
            && let Some(values) = self.scope.as_ref().and_then(|scope| scope.parameter_strings(name))
        {
            let literal = |kind| Expr { kind: ExprKind::Literal(Literal { kind, at: *at }), at: *at };
            return match values.is_empty() {
                true => self.expr(&literal(LiteralKind::Boolean(quantifier == Quantifier::All))),
                false => self.list(predicate, quantifier, &Vec::from_iter(values.into_iter().map(literal))),
            };
        }
        let strings_only = list.iter().all(|expr| self.row_interval_of(expr).is_none());
        if list.is_empty() {
            return Err(LowerError::unsupported("an empty list of regions", predicate.span));
        }
        if predicate.operator == RegionOperator::Intersects && quantifier != Quantifier::All && strings_only {
            return self.region_call(predicate, self.exprs(list)?);
        }
        let operator = if quantifier == Quantifier::All { Op::And } else { Op::Or };
        let terms = list.iter().map(|expr| self.one(predicate, expr)).collect::<Result<Vec<_>>>()?;
        Ok(nested(super::operator::balanced(terms, &operator)))
    }

    /// `EXISTS (SELECT 1 FROM (query) AS __regions (region) WHERE …)`; ALL is NOT EXISTS … NOT.
    fn any_of_query(
        &self,
        predicate: &Predicate<'_>,
        quantifier: Quantifier,
        query: &Query,
    ) -> Result<sql::Expr> {
        let span = predicate.span;
        let mut subquery = self.query(query)?;
        let from = subquery.body.as_select().map(|select| select.from.clone()).unwrap_or_default();
        let negated = quantifier == Quantifier::All;
        let of_regions = |column: &str| {
            sql::Expr::CompoundIdentifier(vec![self.made(REGIONS.0, span), self.made(column, span)])
        };
        let (columns, condition) = match self
            .within_from((&from, span), || Ok(self.selected_interval(query)))?
        {
            // Intervals are compared, not read from text: a contig that only the other table has matches nothing.
            Some(table) => {
                show_interval(&mut subquery, self.interval_columns(table, span));
                let overlap = self.two_intervals(predicate, |column| of_regions(&format!("__{column}")))?;
                // A comparison with a row without a position is NULL.
                let condition = if negated { sql::Expr::IsNotTrue(Box::new(overlap)) } else { overlap };
                (INTERVAL.to_vec(), condition)
            }
            None => {
                let call = self.region_call(predicate, vec![of_regions(REGIONS.1)])?;
                (vec![REGIONS.1], not_if(negated, call))
            }
        };
        let alias =
            table_alias(self.made(REGIONS.0, span), columns.into_iter().map(|name| self.made(name, span)));
        let (projection, selection) = (vec![sql::SelectItem::UnnamedExpr(number(1))], Some(condition));
        let select = sql::Select { projection, selection, ..all_of(derived(subquery, Some(alias))) };
        Ok(sql::Expr::Exists { subquery: Box::new(select.into_query()), negated })
    }

    /// Returns the table before `.interval` in a query that selects nothing but the intervals of a table.
    fn selected_interval<'q>(&self, query: &'q Query) -> Option<&'q [Ident]> {
        let QueryBody::Select(select) = &query.body else { return None };
        let [SelectItem::Expr(item, _)] = select.items.as_slice() else { return None };
        let distinct = matches!(select.distinct, Some(Distinct::Distinct | Distinct::On(_)));
        // A query that groups, or that sorts distinct rows, would change its meaning with its columns.
        let plain =
            select.group_by.is_none() && query.pipes.is_empty() && !(distinct && query.order_by.is_some());
        if plain { self.interval_of(item) } else { None }
    }
}

/// Replaces the one item of a query by the columns of an interval.
fn show_interval(query: &mut sql::Query, columns: Vec<sql::Expr>) {
    if let sql::SetExpr::Select(select) = query.body.as_mut() {
        select.projection = columns.into_iter().map(sql::SelectItem::UnnamedExpr).collect();
    }
}

/// The start of an interval; the base before it if the interval has none, as bedtools has it.
fn first_start(column: &impl Fn(&str) -> sql::Expr) -> sql::Expr {
    binary(column("start"), Op::Minus, is_empty(column))
}

/// The end of an interval; that of the base after it if the interval has none.
fn last_end(column: &impl Fn(&str) -> sql::Expr) -> sql::Expr {
    binary(column("end"), Op::Plus, is_empty(column))
}

/// 1 for an interval without bases, and 0 for any other.
fn is_empty(column: &impl Fn(&str) -> sql::Expr) -> sql::Expr {
    cast(binary(column("start"), Op::Eq, column("end")), sql::DataType::BigInt(None))
}
