//! Binding: the decisions that need the types and the metadata of columns.
//!
//! The lowering knows spans but no types, and DataFusion's planner knows types but few spans. So the lowering wraps
//! an expression in a *marker*, a call that names a [`Site`]. DataFusion plans the expression and hands it to the
//! [`Binder`], which records it for the lints, and returns it checked or rewritten. No marker remains in the plan.

mod annotation;
pub(crate) mod calls;
mod circular;
mod collecting;
pub(crate) mod comparison;
pub(crate) mod data_types;
pub(crate) mod field_rules;
pub(crate) mod fields;
pub(crate) mod integers;
pub(crate) mod joined_alleles;
mod meanings;
mod mentions;
pub(crate) mod modifiers;
pub(crate) mod numbers;
pub(crate) mod operators;
pub(crate) mod order;
mod planned;
pub(crate) mod record;
pub(crate) mod result_names;
pub(crate) mod scope_column;
mod sources;
mod survey;
pub(crate) mod tag_views;
mod time_format;
mod times;
mod twins;
pub(crate) mod union;

use std::{
    collections::HashMap,
    sync::{Arc, LazyLock},
};

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::{
    common::{DFSchema, DataFusionError, Result, ScalarValue, plan_err, tree_node::TreeNode as _},
    logical_expr::{
        BinaryExpr, Expr, ExprSchemable as _, LogicalPlan, MaterializedCteId, ScalarUDF, Volatility,
        create_udf,
        planner::{
            ExprPlanner, PlannerResult, RawAggregateExpr, RawBinaryExpr, RawFieldAccessExpr, RawScalarExpr,
            RawWindowExpr,
        },
    },
};
use genomdb_grammar::Span;
use parking_lot::Mutex;

use crate::{
    ColumnMetadata, Warnings,
    alleles::describe::described,
    contigs::matching::{ContigColumn, match_contigs},
    diagnostics::location::located,
};

pub(crate) use annotation::plain_schema;
pub use meanings::Meanings;
pub(crate) use mentions::{Mentions, TAGS};
pub(crate) use planned::{samples_in, table_named};
pub(crate) use sources::Rosters;
pub(crate) use times::may_be_finer;
pub(crate) use twins::without_marks;

/// The start of the names of markers, which end in the number of their site: `__bind7(7, expression, …)`.
pub(crate) const MARKER: &str = "__bind";

/// The role of a marked expression in its query.
#[derive(Clone, Debug)]
pub(crate) enum Site {
    /// `a / b`.
    Division,
    /// `a ^ b`.
    Caret,
    /// `a || b`.
    Concatenation,
    /// `NOT a`.
    Negation,
    /// The operand of a minus sign.
    Negated,
    /// A count or a distance, such as that after LIMIT.
    Integer,
    /// The argument of an aggregate of numbers, of FLOOR or of CEIL.
    Number,
    /// `=`, `<>`, IN, BETWEEN, IS DISTINCT FROM, ANY, ALL, or a CASE with an operand.
    Comparison,
    /// A field, a sample or an attribute, whose value is used.
    Access,
    /// A call of a function; `is_aggregated` within an aggregate of numbers.
    Call { is_aggregated: bool },
    /// `a.chrom = b.chrom` of a genomic predicate.
    SameContig,
    /// A region predicate, followed by the intervals that may cross the origin of their contig.
    Region,
    /// A cast to an integer.
    Cast,
    /// A cast in a query whose keys may print alike.
    Twin,
    /// The result of operators.
    Operation,
    /// The expression that an alias of the select list stands for.
    Alias(String),
    /// The name of a field as the query writes it, without quotes.
    Field,
    /// The first value of the rows with this number.
    Constant { rows: usize },
    /// A parameter whose value has this type.
    Parameter(DataType),
    /// The `cigar` of a table, followed by its `start`, `end` and `attributes`, which stand in for that of features.
    Cigar,
    /// The `alt` of a table, followed by its `info`, which describes symbolic alleles.
    Alleles,
    /// The column `info` of a call of `consequences`, followed by its other arguments.
    Consequences,
    /// An expression of aggregates, for its value without any row.
    WithoutRows,
    /// A cell of VALUES that is inserted into this column.
    Cell(FieldRef),
    /// A name whose meaning is noted.
    Name(String),
}

/// The span of a site in the statement, for warnings, and in the text that it was lowered from, for errors.
pub(crate) type Spans = (Option<Span>, Option<datafusion::common::Span>);

/// Binds the expressions of one attempt to plan a query.
#[derive(Debug, Default)]
pub(crate) struct Binder {
    pub(crate) warnings: Warnings,
    rosters: Rosters,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    sites: Vec<(Site, Spans)>,
    /// The sites whose expressions DataFusion is planning, the outermost first.
    open_sites: Vec<usize>,
    /// The plans that the lowered query names by their numbers.
    tables: Vec<LogicalPlan>,
    /// The column names that the statement and its views mention.
    mentions: Mentions,
    /// Whether the columns that the result leaves unnamed are called by their text.
    uses_plain_names: bool,
    /// The metadata of the tables' columns by annotation, in the order of the tables.
    columns: Vec<(String, ColumnMetadata)>,
    /// The metadata that functions have derived from those, by annotation.
    derived_columns: HashMap<String, ColumnMetadata>,
    survey: survey::Survey,
    record: record::Record,
    /// Aggregates and window functions by their printed names.
    calls: HashMap<String, Vec<Expr>>,
    /// The functions and the rows that the lowered query names by their numbers.
    functions: Vec<Arc<ScalarUDF>>,
    rows: Vec<arrow::array::RecordBatch>,
    /// The samples of each function that keeps some, by its name.
    picks: HashMap<String, crate::column_metadata::sample_set::SampleSet>,
    /// The operators of the plans of all views.
    operators: usize,
    /// The roster queries whose samples are not known yet.
    rosters: Vec<(String, LogicalPlan)>,
    /// The materialized queries that rosters read, with the indexes of their genotypes.
    materialized_rosters: Vec<(MaterializedCteId, usize)>,
    meanings: Meanings,
}

impl Binder {
    pub(crate) fn new(rosters: Rosters) -> Self {
        Self { rosters, ..Self::default() }
    }

    /// Adds the operators of a plan; returns those of all plans so far.
    pub(crate) fn count_operators(&self, more: usize) -> usize {
        let operators = &mut self.state.lock().operators;
        *operators += more;
        *operators
    }

    /// Registers a site, and returns the number by which its marker names it.
    pub(crate) fn site(&self, site: Site, spans: Spans) -> usize {
        let sites = &mut self.state.lock().sites;
        sites.push((site, spans));
        sites.len() - 1
    }

    /// Returns the function of markers, if `name` is that of a marker. DataFusion plans its expression next.
    pub(crate) fn open_marker(&self, name: &str) -> Option<Arc<ScalarUDF>> {
        static FUNCTION: LazyLock<Arc<ScalarUDF>> = LazyLock::new(|| {
            let never_runs = Arc::new(|_: &[_]| plan_err!("unknown function `{MARKER}`"));
            Arc::new(create_udf(MARKER, Vec::new(), DataType::Null, Volatility::Immutable, never_runs))
        });
        let site = name.strip_prefix(MARKER)?.parse().ok()?;
        self.state.lock().open_sites.push(site);
        Some(Arc::clone(&FUNCTION))
    }

    /// Runs DataFusion's planner. An error without a location gets that of the innermost marker around its cause.
    pub(crate) fn locating<T>(&self, plan: impl FnOnce() -> Result<T>) -> Result<T> {
        self.state.lock().open_sites.clear();
        let planned = plan();
        let mut state = self.state.lock();
        let innermost = std::mem::take(&mut state.open_sites).pop().and_then(|site| state.sites.get(site));
        planned.map_err(|error| located(error, innermost.and_then(|(_, (_, location))| *location)))
    }

    /// Returns an expression that names contigs, with its metadata.
    pub(crate) fn contig_column(&self, expr: Expr, schema: &DFSchema) -> ContigColumn {
        ContigColumn::new(self.metadata(&expr, schema), expr)
    }

    fn bind(&self, arguments: Vec<Expr>, schema: &DFSchema) -> Result<Expr> {
        let mut arguments = arguments.into_iter();
        let site = match arguments.next() {
            Some(Expr::Literal(ScalarValue::Int64(Some(site)), _)) => usize::try_from(site).ok(),
            _ => None,
        };
        let site = site.and_then(|site| self.state.lock().sites.get(site).cloned());
        let Some(((site, (span, _)), expr)) = site.zip(arguments.next()) else {
            return plan_err!("unknown function `{MARKER}`");
        };
        let is_checked = matches!(site, Site::Access | Site::Call { .. } | Site::Operation);
        self.record((&site, span), &expr, schema);
        let bound = self.bind_site((site, span), expr, arguments, schema)?;
        let checked = if is_checked { with_valid_types(bound, schema)? } else { bound };
        self.state.lock().open_sites.pop();
        Ok(checked)
    }

    /// Checks or rewrites an expression; `arguments` are those that follow it in its marker.
    fn bind_site(
        &self,
        (site, span): (Site, Option<Span>),
        mut expr: Expr,
        mut arguments: std::vec::IntoIter<Expr>,
        schema: &DFSchema,
    ) -> Result<Expr> {
        match site {
            Site::Division
            | Site::Concatenation
            | Site::Negation
            | Site::Access
            | Site::Cast
            | Site::Operation => {}
            Site::Caret => numbers::check_caret(&expr, schema, span)?,
            Site::Negated => expr = numbers::negatable(expr, schema),
            Site::Integer => expr = integers::as_integer(&expr, schema).unwrap_or(expr),
            Site::Number => numbers::make_summable(&mut expr, schema),
            Site::Comparison => {
                // Only the sites of views have no span.
                if span.is_none() {
                    meanings::check_list(&expr)?;
                }
                numbers::compare_attribute(&mut expr, schema);
                comparison::bind(&mut expr, schema)?;
            }
            Site::Call { .. } => self.bind_call(&mut expr, schema, span)?,
            Site::WithoutRows => expr = crate::functions::pivot_cells::without_rows(expr, schema)?,
            Site::Cell(column) => expr = numbers::bind_cell(expr, schema, &column),
            Site::Name(name) => self.note_meaning(name, span.unwrap_or_default(), &expr),
            Site::SameContig => {
                if let Expr::BinaryExpr(BinaryExpr { left, right, .. }) = &mut expr {
                    self.same_contig([left, right], schema, span)?;
                }
            }
            Site::Twin => self.distinguish_cast(&mut expr),
            Site::Alias(name) if expr.is_volatile() => {
                return plan_err!("`{name}` has another value at each use; compute it in a subquery");
            }
            Site::Alias(_) => {}
            Site::Field => expr = fields::in_any_case(expr),
            Site::Constant { rows } => expr = self.first_value(rows)?.unwrap_or(expr),
            Site::Parameter(data_type) => {
                if let Expr::Placeholder(placeholder) = &mut expr {
                    placeholder.field = Some(Arc::new(Field::new("", data_type, true)));
                }
            }
            Site::Cigar => expr = calls::cigar_of(expr, arguments.collect(), schema)?,
            Site::Region => expr = self.across_origin(expr, &Vec::from_iter(arguments), schema)?,
            Site::Alleles => expr = described(expr, arguments.next(), schema),
            Site::Consequences => {
                let metadata = self.metadata(&expr, schema);
                expr =
                    crate::functions::consequences::call(expr, &Vec::from_iter(arguments), metadata, schema)?;
            }
        }
        Ok(expr)
    }

    /// Rewrites two expressions so that they are equal where they name the same contig.
    fn same_contig(
        &self,
        [left, right]: [&mut Expr; 2],
        schema: &DFSchema,
        span: Option<Span>,
    ) -> Result<()> {
        let sides = [&*left, &*right].map(|side| self.contig_column(side.clone(), schema));
        [*left, *right] = match_contigs(sides, &self.warnings, span)?;
        Ok(())
    }
}

/// Refuses an expression whose operands have the wrong types, here where its span is known.
fn with_valid_types(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    if expr.get_type(schema).is_ok() {
        return Ok(expr);
    }
    if let Some(converted) = integers::with_integers(&expr, schema) {
        return Ok(converted);
    }
    let expr = tag_views::on_matching_views(expr, schema)?.data;
    let Err(error) = expr.get_type(schema) else { return Ok(expr) };
    // DataFusion has yet to infer the types of parameters, and to find the keys of USING.
    let is_early = matches!(error.find_root(), DataFusionError::SchemaError(..))
        || expr.exists(|part| Ok(matches!(part, Expr::Placeholder(own) if own.field.is_none())))?;
    if is_early { Ok(expr) } else { Err(error) }
}

impl ExprPlanner for Binder {
    fn plan_scalar(&self, call: RawScalarExpr, schema: &DFSchema) -> Result<PlannerResult<RawScalarExpr>> {
        if call.func.name() == MARKER {
            return self.bind(call.args, schema).map(PlannerResult::Planned);
        }
        if survey::CHOICES.contains(&call.func.name()) {
            self.note_choice(&call.func.call(call.args.clone()), schema);
        }
        Ok(PlannerResult::Original(calls::overload(call, schema)))
    }

    fn plan_binary_op(&self, expr: RawBinaryExpr, schema: &DFSchema) -> Result<PlannerResult<RawBinaryExpr>> {
        Ok(PlannerResult::Original(numbers::bind_operands(expr, schema)))
    }

    fn plan_field_access(
        &self,
        access: RawFieldAccessExpr,
        schema: &DFSchema,
    ) -> Result<PlannerResult<RawFieldAccessExpr>> {
        Ok(crate::functions::attribute_access::plan_access(fields::with_own_case(access, schema), schema))
    }

    fn plan_aggregate(&self, call: RawAggregateExpr) -> Result<PlannerResult<RawAggregateExpr>> {
        Ok(PlannerResult::Original(self.distinguish_aggregate(collecting::overload(call))))
    }

    fn plan_window(&self, call: RawWindowExpr) -> Result<PlannerResult<RawWindowExpr>> {
        Ok(PlannerResult::Original(self.distinguish_window(call)))
    }
}
