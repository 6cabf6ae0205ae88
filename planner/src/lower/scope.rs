//! The tables around the construct that is lowered, for rewrites that need their columns.

use std::cell::RefCell;

use arrow::{array::RecordBatch, datatypes::DataType};
use datafusion::{common::DataFusionError, sql::sqlparser::ast as sql};
use genomdb_grammar::{Span, ast::Select};

use super::{Lower, LowerError, Naming, Result, query::plain_query};
use crate::{
    Purpose,
    bind::{Binder, Site, scope_column::ScopeColumn},
};

type EngineResult<T> = std::result::Result<T, DataFusionError>;

/// The tables that a query may name, for rewrites that need to know them.
pub(crate) trait KnownTables {
    /// Returns the columns of a query.
    fn columns(&self, query: sql::Query) -> EngineResult<Vec<ScopeColumn>>;

    /// Returns the rows of a query.
    fn rows(&self, query: sql::Query) -> EngineResult<RecordBatch>;

    /// Returns the type of the value of a parameter, if it is known.
    fn parameter_type(&self, name: &str) -> Option<DataType>;

    /// Returns the binder of the query.
    fn binder(&self) -> &Binder;

    /// Whether the text is that of a view, and not of the statement.
    fn is_view(&self) -> bool;

    /// Returns the use of the statement's query.
    fn purpose(&self) -> &Purpose;
}

/// The tables of a query, as far as their columns are known.
pub(crate) struct Scope<'t> {
    tables: &'t dyn KnownTables,
    pub(super) naming: Naming,
    /// The SELECT whose columns are those of the result.
    pub(super) first: Option<&'t Select>,
    /// The WITH clauses around the part that is lowered, the outermost first.
    withs: RefCell<Vec<sql::With>>,
}

impl<'t> Scope<'t> {
    pub(super) fn new(tables: &'t dyn KnownTables, naming: Naming, first: Option<&'t Select>) -> Self {
        Self { tables, naming, first, withs: RefCell::default() }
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

    /// Returns a span if it is one of the statement's text.
    pub(super) fn in_statement(&self, span: Span) -> Option<Span> {
        (!self.tables.is_view()).then_some(span)
    }
}

impl Lower<'_> {
    /// Makes the queries of a WITH clause known until [`Lower::leave_with`].
    pub(super) fn enter_with(&self, with: sql::With) {
        if let Some(scope) = &self.scope {
            scope.withs.borrow_mut().push(with);
        }
    }

    /// Adds a query to the WITH clause that was entered last.
    pub(super) fn add_to_with(&self, cte: &sql::Cte) {
        if let Some(scope) = &self.scope
            && let Some(with) = scope.withs.borrow_mut().last_mut()
        {
            with.cte_tables.push(cte.clone());
        }
    }

    pub(super) fn leave_with(&self) {
        if let Some(scope) = &self.scope {
            scope.withs.borrow_mut().pop();
        }
    }

    /// Returns the columns of a query, which may name the WITH clauses around the construct that is lowered.
    pub(super) fn columns_of(
        &self,
        scope: &Scope<'_>,
        body: sql::SetExpr,
        span: Span,
    ) -> Result<Vec<ScopeColumn>> {
        scope.tables.columns(scope.within_withs(plain_query(body))).map_err(unplanned(span))
    }

    /// Runs a subquery, which may name those WITH clauses, too.
    pub(super) fn rows_of(&self, scope: &Scope<'_>, query: sql::Query, span: Span) -> Result<RecordBatch> {
        scope.tables.rows(scope.within_withs(query)).map_err(unplanned(span))
    }
}

/// Returns the function that gives an error of planning its span.
pub(super) fn unplanned(span: Span) -> impl Fn(DataFusionError) -> LowerError {
    move |error| LowerError::Unplanned { error: error.into(), span }
}

impl Scope<'_> {
    fn within_withs(&self, mut query: sql::Query) -> sql::Query {
        for with in self.withs.borrow().iter().rev().filter(|with| !with.cte_tables.is_empty()) {
            query = plain_query(sql::SetExpr::Query(Box::new(query)));
            query.with = Some(with.clone());
        }
        query
    }
}
