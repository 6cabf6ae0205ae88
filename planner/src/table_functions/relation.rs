//! Finds calls of table functions after FROM, and plans them.

use std::sync::Arc;

use datafusion::{
    common::{Result, plan_err},
    logical_expr::{
        TableSource,
        planner::{PlannedRelation, RelationPlanner, RelationPlannerContext, RelationPlanning},
    },
    sql::sqlparser::ast::{
        Expr, FunctionArg, JoinConstraint, JoinOperator, TableFactor, TableWithJoins, Value,
    },
};

use super::{Arguments, NEAREST, TableFunctionDef, arguments::Before};
use crate::{ContigNames, References, bind::Binder};

/// Returns the contigs of a table; `None` if it has none of its own.
pub(crate) type ContigsOf = fn(&Arc<dyn TableSource>) -> Option<Arc<ContigNames>>;

/// Plans the table functions of one query.
#[derive(Clone, Debug)]
pub(crate) struct BoundTableFunctions {
    /// The binder, which knows the metadata of columns; `None` in a session that plans SQL without it.
    pub(crate) binder: Option<Arc<Binder>>,
    pub(crate) references: Option<Arc<dyn References>>,
    pub(crate) contigs_of: ContigsOf,
}

impl BoundTableFunctions {
    pub(crate) fn new(binder: Arc<Binder>, references: Option<Arc<dyn References>>) -> Self {
        Self { binder: Some(binder), references, contigs_of: |_| None }
    }
}

impl RelationPlanner for BoundTableFunctions {
    fn plan_relation(
        &self,
        relation: TableFactor,
        context: &mut dyn RelationPlannerContext,
    ) -> Result<RelationPlanning> {
        let relation = match relation {
            TableFactor::NestedJoin { table_with_joins, alias: None } => {
                match lateral_call(*table_with_joins, context)? {
                    Ok((function, arguments, before)) => {
                        let mut arguments =
                            Arguments::read(function, arguments, context, self.clone(), Some(before))?;
                        let plan = (function.plan)(&mut arguments)?;
                        return Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(plan, None))));
                    }
                    Err(table) => TableFactor::NestedJoin { table_with_joins: Box::new(table), alias: None },
                }
            }
            relation => relation,
        };
        let function = match &relation {
            TableFactor::Function { name, .. } => match name.0.as_slice() {
                [only] => only.as_ident().and_then(|name| TableFunctionDef::find(&name.value)),
                _ => None,
            },
            _ => None,
        };
        match (function, relation) {
            (Some(function), TableFactor::Function { args, alias, .. }) => {
                let mut arguments = Arguments::read(function, args, context, self.clone(), None)?;
                let plan = (function.plan)(&mut arguments)?;
                Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(plan, alias))))
            }
            (_, relation) => Ok(RelationPlanning::Original(Box::new(relation))),
        }
    }
}

/// The call of a table function, and the tables before it.
type LateralCall = (&'static TableFunctionDef, Vec<FunctionArg>, Before);

/// Plans the tables before a lateral call of `nearest`, which is the last of the joins; returns any other join as it is.
fn lateral_call(
    mut table: TableWithJoins,
    context: &mut dyn RelationPlannerContext,
) -> Result<std::result::Result<LateralCall, TableWithJoins>> {
    let is_call = |relation: &TableFactor| match relation {
        TableFactor::Function { lateral: true, name, .. } => {
            name.0.last().and_then(|part| part.as_ident()).is_some_and(|name| name.value == NEAREST)
        }
        _ => false,
    };
    if !table.joins.last().is_some_and(|join| is_call(&join.relation)) {
        return Ok(Err(table));
    }
    let (Some(function), Some(join)) = (TableFunctionDef::find(NEAREST), table.joins.pop()) else {
        return Ok(Err(table));
    };
    let TableFactor::Function { args, alias, .. } = join.relation else { return Ok(Err(table)) };
    let is_plain = |constraint: &JoinConstraint| match constraint {
        JoinConstraint::None => true,
        JoinConstraint::On(Expr::Value(value)) => value.value == Value::Boolean(true),
        _ => false,
    };
    let outer = match &join.join_operator {
        JoinOperator::CrossJoin(on) | JoinOperator::Join(on) | JoinOperator::Inner(on) if is_plain(on) => {
            false
        }
        JoinOperator::Left(on) | JoinOperator::LeftOuter(on) if is_plain(on) => true,
        _ => {
            return plan_err!(
                "`{NEAREST}` must follow CROSS JOIN LATERAL, or LEFT JOIN LATERAL with ON TRUE"
            );
        }
    };
    let before = match table.joins.is_empty() {
        true => table.relation,
        false => TableFactor::NestedJoin { table_with_joins: Box::new(table), alias: None },
    };
    let name = alias.map_or_else(|| NEAREST.to_owned(), |alias| context.normalize_ident(alias.name));
    Ok(Ok((function, args, Before { plan: context.plan(before)?, interval: None, name, outer })))
}
