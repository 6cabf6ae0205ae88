//! Binding: the decisions and warnings that need the types and the metadata of columns.
//!
//! The lowering knows spans but no types, and DataFusion's planner knows types but few spans. So the lowering wraps
//! an expression in a *marker*, a call that names a [`Site`]. DataFusion plans the expression and hands it to the
//! [`Binder`], which returns it checked or rewritten. No marker remains in the plan.

mod annotation;
mod calls;
mod circular;
mod collecting;
mod column_case;
pub(crate) mod comparison;
pub(crate) mod data_types;
mod depth_rows;
pub(crate) mod field_rules;
mod fields;
mod file_value;
pub(crate) mod integers;
pub(crate) mod joined_alleles;
mod meanings;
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
    common::{Column, DFSchema, Result, ScalarValue, plan_err},
    logical_expr::{
        BinaryExpr, Expr, LogicalPlan, MaterializedCteId, ScalarUDF, Volatility, create_udf,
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
};

pub(crate) use annotation::plain_schema;
pub use meanings::Meanings;
pub(crate) use planned::samples_in;
pub(crate) use times::may_be_finer;
pub(crate) use twins::without_marks;

/// The name of markers: `__bind(site, expression, …)`.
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
    /// A cast to an integer, or any cast in a query whose keys print alike.
    Cast,
    /// A name, followed by what it means if it is no column: the expression of an alias, or another column.
    OtherMeaning { is_alias: bool },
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
    /// An unquoted column name, followed by its spellings in other case; `written` is the one of the query.
    Column { written: Option<usize> },
}

/// Facts that one attempt to plan a query learns too late to use, and passes to the next.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Findings {
    /// Column names with capital letters that the query writes without quotes.
    spellings: BTreeSet<String>,
    /// Annotations of columns that a UNION mixes with other values.
    mixed: BTreeSet<String>,
    /// Whether the query names a column `source` that it does not have.
    lacks_source: bool,
    /// Whether the query has a name that is no column.
    lacks_column: bool,
    /// Whether two keys of a GROUP BY print alike, as `f(x)` and `f(x)::TEXT` do.
    has_twin_keys: bool,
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
    sites: Vec<(Site, Option<Span>)>,
    /// The metadata of the tables' columns by annotation, in the order of the tables.
    columns: Vec<(String, ColumnMetadata)>,
    /// The names of columns that have capital letters, and the unquoted names of the query.
    capitalized: BTreeSet<String>,
    unquoted: BTreeSet<String>,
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

    pub(crate) const fn lacks_source(&self) -> bool {
        self.known.lacks_source
    }

    pub(crate) const fn lacks_column(&self) -> bool {
        self.known.lacks_column
    }

    pub(crate) const fn has_twin_keys(&self) -> bool {
        self.known.has_twin_keys
    }

    /// Adds the operators of a plan; returns those of all plans so far.
    pub(crate) fn count_operators(&self, more: usize) -> usize {
        let operators = &mut self.state.lock().operators;
        *operators += more;
        *operators
    }

    /// Registers a site, and returns the number by which its marker names it.
    pub(crate) fn site(&self, site: Site, span: Option<Span>) -> usize {
        let sites = &mut self.state.lock().sites;
        sites.push((site, span));
        sites.len() - 1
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
        let Some(((site, span), mut expr)) = site.zip(arguments.next()) else {
            return plan_err!("unknown function `{MARKER}`");
        };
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
            Site::Cast => {
                self.check_cast(&expr, schema, span)?;
                if self.has_twin_keys() {
                    self.distinguish_cast(&mut expr);
                }
            }
            Site::OtherMeaning { is_alias } => {
                expr = column_case::or_other(expr, arguments.next(), is_alias, schema)?
            }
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
            Site::Column { written } => {
                let others: Vec<Expr> = arguments.collect();
                self.check_case(&expr, written.and_then(|index| others.get(index)), schema, span)?;
                expr = column_case::resolve(expr, others, schema);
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

/// Returns the function of markers, if `name` is its name.
pub(crate) fn function(name: &str) -> Option<Arc<ScalarUDF>> {
    static FUNCTION: LazyLock<Arc<ScalarUDF>> = LazyLock::new(|| {
        let never_runs = Arc::new(|_: &[_]| plan_err!("unknown function `{MARKER}`"));
        Arc::new(create_udf(MARKER, Vec::new(), DataType::Null, Volatility::Immutable, never_runs))
    });
    (name == MARKER).then(|| Arc::clone(&FUNCTION))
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
        Ok(crate::functions::attribute_access::plan_access(access, schema))
    }

    fn plan_aggregate(&self, call: RawAggregateExpr) -> Result<PlannerResult<RawAggregateExpr>> {
        Ok(PlannerResult::Original(self.distinguish_aggregate(collecting::overload(call))))
    }

    fn plan_window(&self, call: RawWindowExpr) -> Result<PlannerResult<RawWindowExpr>> {
        Ok(PlannerResult::Original(self.distinguish_window(call)))
    }
}
