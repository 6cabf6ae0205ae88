//! WITH. Each of its queries is planned once, and its uses share that plan.

use std::sync::Arc;

use datafusion::{
    common::{plan_datafusion_err, tree_node::Transformed},
    logical_expr::{LogicalPlan, LogicalPlanBuilder, MaterializedCtePlan},
    sql::sqlparser::ast::{self as sql, helpers::attached_token::AttachedToken},
};
use genomdb_grammar::ast::{Cte, Limit, Name, Query, QueryBody, SetOperatorKind};

use super::{
    Lower, LowerError, Names, Result,
    query::tables_of,
    scope::{Scope, unplanned},
    syntax::{IntoQuery as _, alone, table_alias, with_alias},
};
use crate::{
    materialized::Materialized,
    traversal::{Traversal as _, outer_columns},
};

/// A query of WITH.
pub(super) struct NamedQuery {
    name: String,
    rows: LogicalPlan,
    /// The rows as they are computed once, if the query says MATERIALIZED, or if they differ at each run.
    materialized: Option<Materialized>,
    /// Whether each use reads these. Otherwise, only several uses need to share one run.
    is_scanned: bool,
}

impl NamedQuery {
    /// Returns a plan that first computes those of some queries that it reads, and that are materialized.
    pub(super) fn materialize(
        queries: &[Self],
        plan: LogicalPlan,
    ) -> datafusion::common::Result<LogicalPlan> {
        queries.iter().rev().try_fold(plan, |plan, named| {
            let (Some(once), mut uses) = (&named.materialized, 0) else { return Ok(plan) };
            let reader = plan.clone().rewrite_down(|node| {
                let is_use = match &node {
                    LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(own)) => own.id == once.scan.id,
                    LogicalPlan::SubqueryAlias(own) => Arc::ptr_eq(&own.schema, named.rows.schema()),
                    _ => false,
                };
                uses += usize::from(is_use);
                Ok(if is_use { Transformed::yes(once.read()) } else { Transformed::no(node) })
            })?;
            if uses > usize::from(!named.is_scanned) { once.before(reader.data) } else { Ok(plan) }
        })
    }
}

impl Lower<'_> {
    /// Lowers a query with its WITH clause.
    pub(super) fn with(&self, query: &Query) -> Result<sql::Query> {
        let Some(scope) = &self.scope else {
            let cte_tables = query.ctes.iter().map(|cte| self.cte(cte)).collect::<Result<Vec<_>>>()?;
            let with =
                sql::With { with_token: AttachedToken::empty(), recursive: query.recursive, cte_tables };
            return Ok(sql::Query {
                with: (!query.ctes.is_empty()).then_some(with),
                ..self.within_with(query)?
            });
        };
        let (outside, span) = (scope.named_queries.borrow().len(), query.at.0);
        for cte in &query.ctes {
            let named = self.named_query(scope, cte, query.recursive)?;
            let mut known = scope.named_queries.borrow_mut();
            if known.iter().skip(outside).any(|other| other.name == named.name) {
                let error = plan_datafusion_err!("WITH query name {:?} specified more than once", named.name);
                return Err(unplanned(cte.name.at.0)(error));
            }
            known.push(named);
        }
        let lowered = self.within_with(query)?;
        let own = scope.named_queries.borrow_mut().split_off(outside);
        if own.iter().all(|named| named.materialized.is_none()) {
            return Ok(lowered);
        }
        let plan =
            NamedQuery::materialize(&own, scope.plan(lowered.clone(), span)?).map_err(unplanned(span))?;
        Ok(if matches!(plan, LogicalPlan::MaterializedCte(_)) {
            self.query_of(scope, plan, span)
        } else {
            lowered
        })
    }

    /// Lowers the name of a table, or of a query of WITH, which comes first.
    pub(super) fn named_table(&self, name: &Name) -> Result<sql::TableFactor> {
        self.size.count_table(name)?;
        if let (Some(scope), [only]) = (&self.scope, name.parts.as_slice())
            && let Some(named) =
                scope.named_queries.borrow().iter().rfind(|named| named.name == only.folded())
        {
            let once = named.materialized.as_ref().filter(|_| named.is_scanned);
            return Ok(scope.binder().table_of(once.map_or_else(|| named.rows.clone(), Materialized::read)));
        }
        Ok(self.plain_table(name))
    }

    fn cte(&self, cte: &Cte) -> Result<sql::Cte> {
        use sql::CteAsMaterialized::{Materialized, NotMaterialized};
        Ok(sql::Cte {
            alias: self.cte_alias(cte),
            query: Box::new(
                self.size.cte(&cte.name, cte.materialized == Some(true), || self.query(&cte.query))?,
            ),
            from: None,
            materialized: cte.materialized.map(|is_so| if is_so { Materialized } else { NotMaterialized }),
            closing_paren_token: AttachedToken::empty(),
        })
    }

    fn cte_alias(&self, cte: &Cte) -> sql::TableAlias {
        let columns = cte.columns.iter().map(|name| self.ident(name));
        sql::TableAlias { explicit: false, ..table_alias(self.ident(&cte.name), columns) }
    }

    fn named_query(&self, scope: &Scope<'_>, cte: &Cte, may_recurse: bool) -> Result<NamedQuery> {
        let (name, span) = (cte.name.folded(), cte.name.at.0);
        let is_materialized = cte.materialized == Some(true);
        let plan = self.size.cte(&cte.name, is_materialized, || {
            let recursive = if may_recurse { self.apart(|| self.recursive(scope, cte))? } else { None };
            recursive.map_or_else(|| scope.plan(self.query(&cte.query)?, cte.query.at.0), Ok)
        })?;
        let rows = self.with_cte_alias(scope, plan, cte)?;
        let is_volatile = scope.binder().is_volatile(&rows).map_err(unplanned(span))?;
        if is_volatile {
            scope.binder().add_volatile_query(rows.clone(), scope.in_statement(span));
        }
        // A query that reads columns of an outer query has other rows for each of its rows.
        let runs_once = (is_materialized || is_volatile) && outer_columns(&rows).is_empty();
        let materialized = runs_once.then(|| Materialized::new(&name, Arc::new(rows.clone())));
        Ok(NamedQuery { name, rows, materialized, is_scanned: is_materialized })
    }

    fn with_cte_alias(&self, scope: &Scope<'_>, plan: LogicalPlan, cte: &Cte) -> Result<LogicalPlan> {
        let table = with_alias(scope.binder().table_of(plan), Some(self.cte_alias(cte)));
        scope.plan_from(&[alone(table)], cte.name.at.0)
    }

    /// Plans a UNION whose last operand reads the query itself; `None` for any other query.
    fn recursive(&self, scope: &Scope<'_>, cte: &Cte) -> Result<Option<LogicalPlan>> {
        let (query, name, span) = (&cte.query, cte.name.folded(), cte.query.at.0);
        let QueryBody::Set { first, rest } = &query.body else { return Ok(None) };
        let Some(((operator, step), before)) = rest.split_last() else { return Ok(None) };
        let tables = tables_of(Lower::new(self.text, Names::default(), None).body(step, span)?.into_query());
        if operator.kind != SetOperatorKind::Union
            || !tables.iter().any(|table| table.schema().is_none() && table.table() == name)
        {
            return Ok(None);
        }
        let has_limit = query.limit != Limit::default();
        if !query.ctes.is_empty() || query.order_by.is_some() || has_limit || !query.pipes.is_empty() {
            return Err(LowerError::unsupported(
                "WITH, ORDER BY, LIMIT or OFFSET in a recursive query",
                span,
            ));
        }
        let plan = |body: &QueryBody| scope.plan(self.body(body, span)?, span);
        let start = match before {
            [] => plan(first)?,
            _ => plan(&QueryBody::Set { first: first.clone(), rest: before.to_vec() })?,
        };
        let start = self.with_cte_alias(scope, start, cte)?;
        let rows = scope.tables.last_round(&name, start.schema().as_arrow()).map_err(unplanned(span))?;
        scope.named_queries.borrow_mut().push(NamedQuery {
            name: name.clone(),
            rows,
            materialized: None,
            is_scanned: false,
        });
        let step = plan(step)?;
        scope.named_queries.borrow_mut().pop();
        let recursive =
            LogicalPlanBuilder::from(start).to_recursive_query(name, step, operator.all != Some(true));
        recursive.and_then(LogicalPlanBuilder::build).map(Some).map_err(unplanned(span))
    }
}
