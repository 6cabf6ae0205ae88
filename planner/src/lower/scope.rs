//! The tables and the visible names of a query, as the lowering knows them.
//!
//! Each table is planned as soon as it is lowered, and only once. Its columns then give the names around it their
//! meaning, and the lowered query refers to its plan by a number.

use std::{
    cell::RefCell,
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use arrow::{
    array::RecordBatch,
    datatypes::{DataType, Schema},
};
use datafusion::{
    common::{DFSchema, DFSchemaRef, DataFusionError},
    logical_expr::{Expr, LogicalPlan},
    sql::sqlparser::ast as sql,
};
use genomdb_grammar::{Span, ast::Query};

use super::{
    Lower, LowerError, Result,
    resolve::Frame,
    syntax::{IntoQuery, all_columns, all_of, alone, null},
    with::NamedQuery,
};
use crate::{
    Purpose, Warning,
    bind::{Binder, Mentions, Site, result_names::ColumnName, scope_column::ScopeColumn},
};

type EngineResult<T> = std::result::Result<T, DataFusionError>;

/// The planner, as the lowering uses it. `outer` has the columns of the enclosing queries, the outermost first.
pub(crate) trait KnownTables {
    /// Plans a query.
    fn plan(&self, query: sql::Query, outer: Vec<DFSchemaRef>) -> EngineResult<LogicalPlan>;

    /// Plans an expression over some columns.
    fn expr(&self, expr: sql::Expr, schema: &DFSchema, outer: Vec<DFSchemaRef>) -> EngineResult<Expr>;

    /// Plans the rows that the last round of a recursive query has returned.
    fn last_round(&self, name: &str, schema: &Schema) -> EngineResult<LogicalPlan>;

    /// Returns the rows of a plan.
    fn rows(&self, plan: LogicalPlan) -> EngineResult<RecordBatch>;

    /// Refuses the name of a table function that the session lacks.
    fn require_table_function(&self, name: &str) -> EngineResult<()>;

    /// Returns the type of the value of a parameter, if it is known.
    fn parameter_type(&self, name: &str) -> Option<DataType>;

    /// Returns the values of the parameters, if they are known.
    fn literals(&self) -> Option<&crate::Parameters>;

    /// As [`Tables::expect_tags`](crate::Tables::expect_tags).
    fn expect_tags(&self, names: &BTreeSet<String>);

    /// Returns the binder of the query.
    fn binder(&self) -> &Binder;

    /// Whether the text is that of a view, and not of the statement.
    fn is_view(&self) -> bool;

    /// Returns the use of the statement's query.
    fn purpose(&self) -> &Purpose;
}

/// The tables of a query, and the names that are visible in the part that is lowered.
pub(crate) struct Scope<'t> {
    pub(super) tables: &'t dyn KnownTables,
    pub(super) query: &'t Query,
    /// The column names in the query, and in those that read it as a view.
    pub(super) mentions: Mentions,
    pub(super) mentions_of_readers: Mentions,
    /// The names of the result's columns; none if they stay.
    pub(super) result_names: RefCell<Vec<ColumnName>>,
    /// The plain names of the columns that have kept DataFusion's, by those.
    pub(super) plain_names: RefCell<HashMap<String, String>>,
    /// The enclosing queries and lambdas, the outermost first.
    pub(super) frames: RefCell<Vec<Frame>>,
    /// The queries of the enclosing WITH clauses.
    pub(super) named_queries: RefCell<Vec<NamedQuery>>,
}

impl<'t> Scope<'t> {
    pub(super) fn new(
        tables: &'t dyn KnownTables,
        query: &'t Query,
        (mentions, mentions_of_readers): (Mentions, Mentions),
    ) -> Self {
        let (result_names, plain_names, frames, named_queries) = Default::default();
        Self {
            tables,
            query,
            mentions,
            mentions_of_readers,
            result_names,
            plain_names,
            frames,
            named_queries,
        }
    }

    pub(super) fn binder(&self) -> &Binder {
        self.tables.binder()
    }

    /// Returns the use of the query, unless it is that of a view.
    pub(super) fn purpose(&self) -> Option<&Purpose> {
        (!self.tables.is_view()).then(|| self.tables.purpose())
    }

    /// Returns the site of a parameter whose type is known.
    pub(super) fn parameter(&self, name: &str) -> Option<Site> {
        self.tables.parameter_type(name).map(Site::Parameter)
    }

    /// Returns the elements of a parameter that is a list of strings.
    pub(super) fn parameter_strings(&self, name: &str) -> Option<Vec<genomdb_grammar::ast::LiteralKind>> {
        self.tables.literals()?.strings(name)
    }

    /// Returns a span if it is one of the statement's text.
    pub(super) fn in_statement(&self, span: Span) -> Option<Span> {
        (!self.tables.is_view()).then_some(span)
    }

    pub(super) fn report(&self, warning: Option<Warning>, span: Span) -> Result<()> {
        let warning = warning.map(|warning| warning.at(self.in_statement(span)));
        self.binder().warnings.report_some(warning).map_err(unplanned(span))
    }

    fn outer(&self) -> Vec<DFSchemaRef> {
        self.frames.borrow().iter().filter_map(Frame::schema).cloned().collect()
    }

    pub(super) fn plan(&self, query: impl IntoQuery, span: Span) -> Result<LogicalPlan> {
        self.tables.plan(query.into_query(), self.outer()).map_err(unplanned(span))
    }

    /// Plans an expression over the columns of the innermost query.
    pub(super) fn plan_expr(&self, expr: &sql::Expr, span: Span) -> Result<Expr> {
        let mut outer = self.outer();
        let schema = outer.pop().unwrap_or_else(|| Arc::new(DFSchema::empty()));
        self.tables.expr(expr.clone(), &schema, outer).map_err(unplanned(span))
    }

    /// Plans the rows of a FROM clause.
    pub(super) fn plan_from(&self, from: &[sql::TableWithJoins], span: Span) -> Result<LogicalPlan> {
        if let [only] = from
            && only.joins.is_empty()
            && let Some(plan) = self.binder().plan_of(&only.relation)
        {
            return Ok(plan);
        }
        let projection = vec![sql::SelectItem::UnnamedExpr(null())];
        Ok(match self.plan(sql::Select { projection, ..all_columns(from) }, span)? {
            LogicalPlan::Projection(nothing) => Arc::unwrap_or_clone(nothing.input),
            other => other,
        })
    }
}

impl Lower<'_> {
    /// Replaces a table or a join by its plan, if the tables are known.
    pub(super) fn planned(&self, table: sql::TableWithJoins, span: Span) -> Result<sql::TableWithJoins> {
        let Some(scope) = &self.scope else { return Ok(table) };
        Ok(alone(scope.binder().table_of(scope.plan_from(&[table], span)?)))
    }

    /// Returns a query with the rows and columns of a plan. A star would leave out the second key of a USING.
    pub(super) fn query_of(&self, scope: &Scope<'_>, plan: LogicalPlan, span: Span) -> sql::Query {
        let columns = plan.schema().iter().map(|(table, field)| self.full_name(table, field.name(), span));
        let projection = columns.map(sql::SelectItem::UnnamedExpr).collect();
        sql::Select { projection, ..all_of(scope.binder().table_of(plan)) }.into_query()
    }

    /// Returns the columns of a query.
    pub(super) fn columns_of(
        &self,
        scope: &Scope<'_>,
        query: impl IntoQuery,
        span: Span,
    ) -> Result<Vec<ScopeColumn>> {
        Ok(ScopeColumn::from_schema(scope.plan(query, span)?.schema(), scope.binder()))
    }

    /// Lowers a subquery and runs it. It may name the queries of WITH, but no column around it.
    pub(super) fn rows_of<Q: IntoQuery>(
        &self,
        scope: &Scope<'_>,
        lower: impl FnOnce() -> Result<Q>,
        span: Span,
    ) -> Result<RecordBatch> {
        let frames = scope.frames.take();
        let plan = lower().and_then(|query| scope.plan(query, span));
        scope.frames.replace(frames);
        let plan = NamedQuery::materialize(&scope.named_queries.borrow(), plan?).map_err(unplanned(span))?;
        scope.tables.rows(plan).map_err(unplanned(span))
    }
}

/// Returns the function that gives an error of planning its span.
pub(super) fn unplanned(span: Span) -> impl Fn(DataFusionError) -> LowerError {
    move |error| LowerError::Unplanned { error: error.into(), span }
}
