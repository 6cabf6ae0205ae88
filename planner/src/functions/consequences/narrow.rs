//! Unnested consequences have only the parts that a query names: a few, of up to a hundred.

use std::{collections::BTreeSet, sync::Arc};

use datafusion::{
    common::{
        Column, Result,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, Projection, ScalarUDF},
    optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule},
};

use super::{ALT, Consequences, string_literal};

/// Leaves out the parts of `UNNEST(consequences(…))` that the projection above it does not read.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct ConsequencePartsRule;

impl OptimizerRule for ConsequencePartsRule {
    fn name(&self) -> &str {
        "consequence_parts"
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        Some(ApplyOrder::TopDown)
    }

    fn rewrite(&self, plan: LogicalPlan, _: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        if let LogicalPlan::Projection(above) = &plan
            && let LogicalPlan::Unnest(unnest) = &*above.input
            && let LogicalPlan::Projection(below) = &*unnest.input
            && let ([(index, list)], []) = (&unnest.list_type_columns[..], &unnest.struct_type_columns[..])
            && let Some(parts) = parts_read(&above.expr, &list.output_column)?
            && let mut exprs = below.expr.clone()
            && let Some(Expr::Alias(alias)) = exprs.get_mut(*index)
            && let Expr::ScalarFunction(call) = &mut *alias.expr
            && let Some(narrow) =
                call.func.inner().downcast_ref::<Consequences>().and_then(|all| all.with_only(&parts))
        {
            call.func = Arc::new(ScalarUDF::from(narrow));
            let rows = LogicalPlanBuilder::from(LogicalPlan::Projection(Projection::try_new(
                exprs,
                Arc::clone(&below.input),
            )?));
            let rows = rows
                .unnest_columns_with_options(unnest.exec_columns.clone(), unnest.options.clone())?
                .build()?;
            let above = Projection::try_new_with_schema(
                above.expr.clone(),
                Arc::new(rows),
                Arc::clone(&above.schema),
            )?;
            return Ok(Transformed::yes(LogicalPlan::Projection(above)));
        }
        Ok(Transformed::no(plan))
    }
}

/// Returns the fields of a struct that some expressions read; `None` if they may read all of it.
fn parts_read<'a>(exprs: &'a [Expr], column: &Column) -> Result<Option<BTreeSet<&'a str>>> {
    let (mut parts, mut is_whole) = (BTreeSet::from([ALT]), false);
    for expr in exprs {
        expr.apply(|expr| {
            match expr {
                Expr::ScalarFunction(call)
                    if let ("get_field", [Expr::Column(_), name]) = (call.name(), &call.args[..])
                        && let Some(name) = string_literal(name) =>
                {
                    parts.insert(name);
                    return Ok(TreeNodeRecursion::Jump);
                }
                Expr::Column(own) => is_whole |= own.name == column.name,
                Expr::ScalarSubquery(_) | Expr::Exists(_) | Expr::InSubquery(_) => is_whole = true,
                _ => {}
            }
            Ok(TreeNodeRecursion::Continue)
        })?;
    }
    Ok((!is_whole).then_some(parts))
}

impl Consequences {
    /// Returns `None` if it has no other parts.
    fn with_only(&self, parts: &BTreeSet<&str>) -> Option<Self> {
        let (kept, fields): (Vec<_>, Vec<_>) = self
            .fields
            .iter()
            .cloned()
            .enumerate()
            .filter(|(_, field)| parts.contains(field.name().as_str()))
            .unzip();
        let mut sources = self.sources.clone();
        for (_, (_, indexes)) in &mut sources {
            indexes.iter_mut().for_each(|index| *index = kept.binary_search(index).unwrap_or(usize::MAX));
            while indexes.pop_if(|index| *index == usize::MAX).is_some() {}
        }
        (fields.len() < self.fields.len()).then(|| Self {
            signature: self.signature.clone(),
            fields: fields.into(),
            sources,
        })
    }
}
