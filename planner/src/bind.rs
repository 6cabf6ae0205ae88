//! Binding: the decisions and warnings that need the types and the metadata of columns.
//!
//! The lowering knows spans but no types, and DataFusion's planner knows types but few spans. So the lowering wraps
//! an expression in a *marker*, a call that names a [`Site`]. DataFusion plans the expression and hands it to the
//! [`Binder`], which returns it checked or rewritten. No marker remains in the plan.

mod annotation;
mod calls;
mod circular;
mod collecting;
pub(crate) mod comparison;
pub(crate) mod data_types;
mod depth_rows;
pub(crate) mod field_rules;
pub(crate) mod fields;
mod file_value;
pub(crate) mod integers;
pub(crate) mod joined_alleles;
mod meanings;
mod mentions;
pub(crate) mod modifiers;
mod negated_fields;
pub(crate) mod numbers;
pub(crate) mod operators;
pub(crate) mod order;
mod outer_column;
mod planned;
pub(crate) mod result_names;
pub(crate) mod scope_column;
mod single_alts;
mod sources;
mod spellings;
pub(crate) mod tag_views;
mod time_format;
mod times;
mod twins;
mod union;
mod volatile;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, LazyLock},
};

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::{
    common::{Column, DFSchema, DataFusionError, Result, ScalarValue, plan_err, tree_node::TreeNode as _},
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
    ColumnMetadata, WarningCode, Warnings,
    alleles::describe::described,
    contigs::matching::{ContigColumn, match_contigs},
    diagnostics::location::located,
};

pub(crate) use annotation::plain_schema;
pub use meanings::Meanings;
pub(crate) use mentions::Mentions;
pub(crate) use planned::{samples_in, table_named};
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
    /// The operand of a minus sign.
    Negated,
    /// A count or a distance, such as that after LIMIT.
    Integer,
    /// The argument of `sum`, `median` or FLOOR.
    Number,
    /// The argument of `avg`, a variance or CEIL, whose fraction matters.
    Fraction,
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

/// Facts that one attempt to plan a query learns too late to use, and passes to the next.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Findings {
    /// Annotations of columns that a UNION mixes with other values.
    mixed: BTreeSet<String>,
    /// The columns that hold an integer divided by a constant, and the spans of these divisions.
    quotients: BTreeMap<String, Option<Span>>,
    /// The volatile queries in WITH that have several uses.
    shared_ctes: BTreeSet<String>,
    /// Whether the query has a UNION, and variants of several tables.
    unites_variants: bool,
    /// The samples of each roster query, by its plan; `None` if a parameter lacks its value.
    rosters: BTreeMap<String, Option<crate::column_metadata::sample_set::SampleSet>>,
}

/// Binds the expressions of one attempt to plan a query.
#[derive(Debug, Default)]
pub(crate) struct Binder {
    pub(crate) warnings: Warnings,
    known: Findings,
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
    /// Integer divisions by a constant, which are sound unless the quotient is used as a fraction.
    quotients: Vec<(Expr, Option<Span>)>,
    /// The span of the last use of each attribute.
    attributes: HashMap<String, Option<Span>>,
    /// The first sample that the query reads of each column of genotypes.
    samples: HashMap<Column, String>,
    /// Aggregates and window functions by their printed names.
    calls: HashMap<String, Vec<Expr>>,
    /// The functions and the rows that the lowered query names by their numbers.
    functions: Vec<Arc<ScalarUDF>>,
    rows: Vec<arrow::array::RecordBatch>,
    /// The samples of each function that keeps some, by its name.
    picks: HashMap<String, crate::column_metadata::sample_set::SampleSet>,
    ctes: volatile::Ctes,
    has_union: bool,
    /// The operators of the plans of all views.
    operators: usize,
    /// The roster queries whose samples are not known yet.
    rosters: Vec<(String, LogicalPlan)>,
    /// The materialized queries that rosters read, with the indexes of their genotypes.
    materialized_rosters: Vec<(MaterializedCteId, usize)>,
    meanings: Meanings,
}

impl Binder {
    pub(crate) fn new(known: Findings) -> Self {
        Self { known, ..Self::default() }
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
            Site::Division => self.check_division(&expr, schema, span)?,
            Site::Caret => self.check_caret(&expr, schema, span)?,
            Site::Negated => expr = numbers::negatable(expr, schema),
            Site::Integer => expr = integers::as_integer(&expr, schema).unwrap_or(expr),
            Site::Number => numbers::make_summable(&mut expr, schema),
            Site::Fraction => {
                numbers::make_summable(&mut expr, schema);
                self.truncated_quotient(&expr).map_or(Ok(()), |warning| self.warnings.report(warning))?;
            }
            Site::Comparison => {
                // Only the sites of views have no span.
                if span.is_none() {
                    meanings::check_list(&expr)?;
                }
                numbers::compare_attribute(&mut expr, schema);
                self.check_compared_samples(&expr, schema, span)?;
                self.watch_spellings(&expr, span);
                comparison::bind(&mut expr, schema)?;
            }
            Site::Access => self.check_access(&expr, schema, span)?,
            Site::Call { is_aggregated } => self.bind_call(&mut expr, schema, span, is_aggregated)?,
            Site::WithoutRows => expr = crate::functions::pivot_cells::without_rows(expr, schema)?,
            Site::Cell(column) => expr = self.bind_cell(expr, schema, &column, span)?,
            Site::Name(name) => self.note_meaning(name, span.unwrap_or_default(), &expr),
            Site::SameContig => {
                if let Expr::BinaryExpr(BinaryExpr { left, right, .. }) = &mut expr {
                    self.same_contig([left, right], schema, span)?;
                }
            }
            Site::Cast => self.check_cast(&expr, schema, span)?,
            Site::Twin => self.distinguish_cast(&mut expr),
            Site::Operation => {}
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
                self.warnings.watch(WarningCode::OtherAllele, "", span);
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
    let expr = tag_views::on_matching_views(expr, schema)?.data;
    let Err(error) = expr.get_type(schema) else { return Ok(expr) };
    // DataFusion has yet to infer the types of parameters, and to find the keys of USING.
    let is_early = matches!(error.find_root(), DataFusionError::SchemaError(..))
        || expr.exists(|part| Ok(matches!(part, Expr::Placeholder(own) if own.field.is_none())))?;
    if is_early { Ok(expr) } else { Err(error) }
}

impl ExprPlanner for Binder {
    fn plan_scalar(&self, call: RawScalarExpr, schema: &DFSchema) -> Result<PlannerResult<RawScalarExpr>> {
        Ok(match call.func.name() {
            MARKER => PlannerResult::Planned(self.bind(call.args, schema)?),
            _ => PlannerResult::Original(calls::overload(call, schema)),
        })
    }

    fn plan_binary_op(&self, expr: RawBinaryExpr, schema: &DFSchema) -> Result<PlannerResult<RawBinaryExpr>> {
        self.bind_operands(expr, schema).map(PlannerResult::Original)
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
