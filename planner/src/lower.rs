//! Turns GQL's syntax tree into sqlparser's, which is only a carrier here: its parser is never called.
//!
//! The SQL core is carried over one to one. What GQL adds is rewritten into plain SQL and calls of the
//! functions below, which the session must provide:
//!
//! | GQL | becomes |
//! |---|---|
//! | `t.interval INTERSECTS 'r'` (also `$1`, any text expression) | `intersects(t.chrom, t.start, t."end", 'r')` |
//! | `… INTERSECTS ANY('r', 's', …)` | `intersects(t.chrom, t.start, t."end", 'r', 's', …)` |
//! | `… INTERSECTS ALL('r', 's')` | `intersects(…, 'r') AND intersects(…, 's')` |
//! | `… INTERSECTS ANY(SELECT …)` | `EXISTS (SELECT 1 FROM (SELECT …) AS __regions (region) WHERE intersects(…, __regions.region))` |
//! | `… INTERSECTS ALL(SELECT …)` | `NOT EXISTS (… WHERE NOT intersects(…, __regions.region))` |
//! | `… INTERSECTS ANY(SELECT t.interval …)` | `EXISTS (SELECT 1 FROM (SELECT t.chrom, t.start, t."end" …) AS __regions (…) WHERE …)`, intervals compared as below |
//! | `a.interval INTERSECTS b.interval` | `a.chrom = b.chrom AND a.start - e < b."end" + f AND b.start - f < a."end" + e`; `e` is `CAST(a.start = a."end" AS BIGINT)`, and `f` the same of `b` |
//! | `… CONTAINS 'r'` | `contains_region(chrom, start, "end", 'r')`: the region is inside the interval |
//! | `a.interval CONTAINS b.interval` | `a.chrom = b.chrom AND a.start <= b.start AND b."end" <= a."end"` |
//! | `… WITHIN 'r'` | `within_region(chrom, start, "end", 'r')`: the interval is inside the region |
//! | `a.interval WITHIN b.interval` | `b.interval CONTAINS a.interval` |
//! | `… WITHIN n OF 'r'` | `within_distance(chrom, start, "end", n, 'r')`: the gap is at most `n` bases |
//! | `a.interval WITHIN n OF b.interval` | `a.chrom = b.chrom AND a.start <= b."end" + n AND b.start <= a."end" + n` |
//! | `r.aligned_blocks INTERSECTS …` | the same with `r.interval`, `AND blocks_intersect(…)` or `blocks_overlap(…)` |
//! | `NOT INTERSECTS` and the like | `NOT (…)` |
//! | `interval` elsewhere | `region(chrom, start, "end")`, the region as text |
//! | `overlap_bp(a.interval, b.interval)`, `intersects(interval, 'r')`, … | each interval becomes three arguments |
//! | `base_at(r, 5000)` and other functions of a read | `base_at(r.pos, r.cigar, r.seq, 5000)` |
//! | `a.variant MATCHES b.variant` | `a.chrom = b.chrom AND a.start <= b."end" AND b.start <= a."end" AND matches(…)` |
//! | `stop` | `"end"` |
//! | `ANY SAMPLE (DP > 9)`, `count_samples(DP > 9)` | `any_sample(genotypes, (sample, __call) -> get_field(__call, 'DP') > 9)` |
//! | `tags.NM`, `tags['NM']`, `info.AF` | a field of that very name: `get_field(tags, 'NM')` |
//!
//! SQL that DataFusion lacks, or misreads, is rewritten:
//!
//! | SQL | becomes |
//! |---|---|
//! | `TABLE t`; `MINUS`; `FETCH FIRST n ROWS ONLY` | `SELECT * FROM t`; `EXCEPT`; `LIMIT n` |
//! | `x LIKE p ESCAPE 'e'`, `x SIMILAR TO p` | `x LIKE q`, `x ~ q`, the pattern written anew (`planner/src/functions/pattern.rs`) |
//! | `x RLIKE p`, `x REGEXP p`; `x IN UNNEST(a)` | `x ~ p`; `x = ANY (a)` |
//! | `x BETWEEN SYMMETRIC a AND b` | `x BETWEEN a AND b OR x BETWEEN b AND a` |
//! | `a ** b` | `power(CAST(a AS DOUBLE), b)` |
//! | `a[:2]`, `a[2:]` | `a[1:2]`, `a[2:-1]` |
//! | `UNNEST(a) WITH ORDINALITY` | a query of two columns, `unnest` and `ordinality` |
//!
//! Some rewrites need the columns of the tables (`scope`): `* RENAME`, `EXCEPT ALL`, `ORDER BY ALL`, named
//! windows, `COLUMNS(…)`, PIVOT, UNPIVOT and SUMMARIZE.
//!
//! `ANY` and `ALL` work with `CONTAINS`, `WITHIN` and `WITHIN n OF` in the same way, as OR and AND of calls.
//! The functions needed are therefore `intersects(chrom, start, end, region, …)`,
//! `contains_region(chrom, start, end, region)`, `within_region(chrom, start, end, region)`,
//! `within_distance(chrom, start, end, distance, region)` and `region(chrom, start, end)`; a NULL contig
//! gives what the region `*` means for it.
//!
//! A column that is called `stop` or `interval` hides these meanings. `resolve` has the rules for names.
//!
//! Long chains of AND and of OR become balanced trees: DataFusion walks expressions by recursion, and a chain
//! of 10,000 terms must not be 10,000 deep.

mod call;
mod column_name;
mod columns;
mod data_type;
mod digits;
mod error;
mod expression;
mod file;
mod marker;
mod merged_key;
pub(crate) mod names;
mod operator;
mod pipe;
mod pivot;
mod predicate;
mod query;
mod records;
mod region;
mod resolve;
mod sample_list;
mod samples;
mod scope;
mod select;
mod set_operation;
mod size;
mod star;
mod summarize;
mod syntax;
mod table;
mod table_function;
mod table_sample;
mod unnest;
mod using;
mod value;
mod variant;
mod window;
mod with;

use std::cell::{Cell, RefCell};

use datafusion::{
    common::{DFSchemaRef, DataFusionError},
    logical_expr::LogicalPlan,
    sql::sqlparser::{
        ast as sql,
        tokenizer::{Location, Span as SqlSpan},
    },
};
use genomdb_grammar::{
    LineIndex, Span,
    ast::{ColumnDefinition, Expr, Ident, Name, Query},
};

use self::{data_type::cast_to_text, names::Names, scope::Scope};
use crate::{
    TableName,
    bind::{Mentions, TAGS, result_names::ColumnName},
    diagnostics::location::located,
    stack::with_stack,
};

#[expect(deprecated)]
pub use crate::compat::lower_expression;
pub use error::{LowerError, Unplanned};
pub(crate) use scope::KnownTables;

type Result<T> = std::result::Result<T, LowerError>;

/// Lowers a query; `text` is what it was parsed from, so that spans carry over.
pub fn lower_query(query: &Query, text: &str) -> Result<sql::Statement> {
    let lower = Lower::new(text, Names::from_query(query), None);
    Ok(sql::Statement::Query(Box::new(lower.query(query)?)))
}

/// Returns the tables that a query names, without its own, and the references that its functions name.
pub(crate) fn names_in(query: &Query, text: &str) -> (Vec<TableName>, Vec<String>) {
    let lower = Lower::new(text, Names::from_query(query), None);
    let tables = lower.query(query).map(query::tables_of).unwrap_or_default();
    (tables.iter().map(|name| TableName::new(name.schema(), name.table())).collect(), lower.references.take())
}

/// Lowers and plans a query whose tables are known. Also returns the names of the result's columns.
pub(crate) fn lower_to_plan(
    query: &Query,
    text: &str,
    tables: &dyn KnownTables,
) -> datafusion::common::Result<(LogicalPlan, Vec<ColumnName>)> {
    let mentions = mentions_in(text, |lower| lower.query(query));
    if mentions.count(TAGS) > 0 {
        tables.expect_tags(&mentions.tags);
    }
    let scope = Scope::new(tables, query, (mentions.clone(), tables.binder().mentions()));
    let lower = Lower::new(text, Names::from_query(query), Some(scope));
    tables.binder().with_mentions(&mentions, || {
        let mut lowered = lower.query(query).map_err(|error| match error {
            LowerError::Unplanned { error, span } => {
                located(DataFusionError::Shared(error.0), lower.location(span))
            }
            error => DataFusionError::External(Box::new(error)),
        })?;
        lower.mark_cells(&mut lowered, query);
        let plan = tables.plan(lowered, Vec::new())?;
        match &lower.scope {
            Some(scope) => scope.with_names(plan),
            None => Ok((plan, Vec::new())),
        }
    })
}

/// Collects the column names that a lowering without tables meets. Its errors arise again when the tables are known.
fn mentions_in<T>(text: &str, lower: impl FnOnce(&Lower<'_>) -> Result<T>) -> Mentions {
    let without_tables = Lower::new(text, Names::default(), None);
    let _arises_again = lower(&without_tables);
    without_tables.mentions.take()
}

/// Lowers the columns that `CREATE TABLE` lists.
pub fn lower_columns(columns: &[ColumnDefinition], text: &str) -> Result<Vec<sql::ColumnDef>> {
    let lower = Lower::new(text, Names::default(), None);
    let columns = columns.iter().map(|column| {
        let (name, data_type) = (lower.ident(&column.name), lower.data_type(&column.data_type)?);
        let not_null = sql::ColumnOptionDef { name: None, option: sql::ColumnOption::NotNull };
        Ok(sql::ColumnDef {
            name,
            data_type,
            options: column.not_null.then_some(not_null).into_iter().collect(),
        })
    });
    columns.collect()
}

/// The state that all lowering functions share.
pub(crate) struct Lower<'t> {
    text: &'t str,
    lines: LineIndex,
    names: Names,
    /// The tables of the query; without them, the SQL core is carried over unchanged.
    scope: Option<Scope<'t>>,
    /// Whether the operands of a BETWEEN SYMMETRIC are being lowered.
    is_in_symmetric: Cell<bool>,
    /// Whether the query that is lowered names a window.
    names_windows: Cell<bool>,
    /// Whether a condition on the samples of a variant is being lowered.
    is_in_condition: Cell<bool>,
    /// Whether the argument of an aggregate of numbers is being lowered.
    is_aggregated: Cell<bool>,
    /// The items of the SELECT that is lowered; neither a subquery nor a lambda sees those around it.
    items: RefCell<Items>,
    /// The bytes of the expressions that have stood in for their aliases.
    repeated_bytes: Cell<usize>,
    /// The FROM clause of the SELECT that is lowered.
    from: RefCell<From>,
    /// The column names so far, if the tables are not known.
    mentions: RefCell<Mentions>,
    /// The references that functions name, if the tables are not known.
    references: RefCell<Vec<String>>,
    size: size::Size,
}

/// The state of lowering the FROM clause of one SELECT.
#[derive(Default)]
struct From {
    /// The columns of the tables on the left of the one that is lowered.
    left: Vec<DFSchemaRef>,
    /// The keys of the joins with USING or NATURAL.
    merged_keys: Vec<merged_key::MergedKey>,
    /// The planned subqueries without an alias.
    unnamed: Vec<sql::TableFactor>,
    /// The tabular files that were given the column `source`.
    with_source: Vec<String>,
}

/// The state of lowering the items of one SELECT.
#[derive(Default)]
struct Items {
    /// The aliases so far, with their expressions.
    earlier: Vec<(String, sql::Expr)>,
    /// The columns of the present item; `None` outside of an item.
    each: Option<columns::EachColumn>,
}

impl<'t> Lower<'t> {
    pub(crate) fn new(text: &'t str, names: Names, scope: Option<Scope<'t>>) -> Self {
        Lower {
            text,
            lines: LineIndex::new(text),
            names,
            scope,
            is_in_symmetric: Cell::new(false),
            names_windows: Cell::new(false),
            is_in_condition: Cell::new(false),
            is_aggregated: Cell::new(false),
            items: RefCell::default(),
            repeated_bytes: Cell::new(0),
            from: RefCell::default(),
            mentions: RefCell::default(),
            references: RefCell::default(),
            size: size::Size::default(),
        }
    }
}

impl Lower<'_> {
    /// Converts a span to sqlparser's: lines and columns, counted from 1.
    fn span(&self, span: Span) -> SqlSpan {
        let location = |offset: usize| {
            let place = self.lines.line_column(self.text, offset);
            Location::new(u64::from(place.line), u64::from(place.column))
        };
        SqlSpan::new(location(span.range().start), location(span.range().end))
    }

    fn location(&self, span: Span) -> Option<datafusion::common::Span> {
        datafusion::common::Span::try_from_sqlparser_span(self.span(span))
    }

    /// Notes the name of a column.
    fn mention(&self, name: &str) {
        if self.scope.is_none() {
            self.mentions.borrow_mut().add(name);
        }
    }

    /// Notes the name of a field, if its column is that of tags.
    fn mention_field(&self, column: Option<&Ident>, field: &str) {
        if self.scope.is_none() && column.is_some_and(|column| column.folded() == TAGS) {
            self.mentions.borrow_mut().tags.insert(field.to_owned());
        }
    }

    /// Lowers a part of a query that has names of its own.
    fn apart<T>(&self, lower: impl FnOnce() -> T) -> T {
        let (items, from) = (self.items.take(), self.from.take());
        let lowered = lower();
        self.items.replace(items);
        self.from.replace(from);
        lowered
    }

    fn ident(&self, ident: &Ident) -> sql::Ident {
        sql::Ident { value: ident.value.clone(), quote_style: ident.quote, span: self.span(ident.at.0) }
    }

    /// Returns a name for the span of a construct that the lowering replaces.
    fn made(&self, value: &str, span: Span) -> sql::Ident {
        sql::Ident { value: value.to_owned(), quote_style: Some('"'), span: self.span(span) }
    }

    fn object_name(&self, name: &Name) -> sql::ObjectName {
        let parts = name.parts.iter().map(|part| sql::ObjectNamePart::Identifier(self.ident(part)));
        sql::ObjectName(parts.collect())
    }

    fn boxed(&self, expr: &Expr) -> Result<Box<sql::Expr>> {
        Ok(Box::new(self.expr(expr)?))
    }

    fn exprs(&self, list: &[Expr]) -> Result<Vec<sql::Expr>> {
        list.iter().map(|expr| self.expr(expr)).collect()
    }

    fn maybe(&self, expr: Option<&Expr>) -> Result<Option<Box<sql::Expr>>> {
        expr.map(|expr| self.boxed(expr)).transpose()
    }
}
