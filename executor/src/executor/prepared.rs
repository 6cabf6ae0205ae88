//! A planned query, and the values of its parameters.

use std::sync::Arc;

use arrow::datatypes::{DataType, SchemaRef};
use datafusion::{
    common::{
        ParamValues, Result,
        config::ConfigOptions,
        tree_node::{Transformed, TreeNode},
    },
    logical_expr::{Expr, LogicalPlan},
    optimizer::{AnalyzerRule, analyzer::type_coercion::TypeCoercion},
};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::{
    ContigNumberRule, TableMetadata, Warnings, WholeNumberRule, check_whole, stored_metadata,
};

use super::parameters::Unbound;
use crate::{Origin, resources::reactor::off_the_reactor};

/// A query, planned for one catalog version; it can be run many times with other parameters.
#[derive(Clone, Debug)]
pub struct Prepared {
    pub(crate) plan: LogicalPlan,
    pub(crate) schema: SchemaRef,
    pub(crate) catalog: Arc<Catalog>,
    pub(crate) metadata: TableMetadata,
    pub(crate) warnings: Warnings,
    pub(crate) origin: Origin,
    pub(crate) levels: usize,
    /// The query, if it is planned again with the values of its parameters.
    pub(crate) unbound: Option<Arc<Unbound>>,
}

impl Prepared {
    /// The columns of the result.
    pub fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    /// Returns the schema metadata with which a table of the result keeps its contigs, samples and field definitions.
    ///
    /// # Errors
    ///
    /// If a header cannot be read.
    pub fn stored_metadata(&self) -> Result<arrow::datatypes::Metadata> {
        off_the_reactor(|| stored_metadata(&self.metadata))
    }

    /// Returns the samples of the result's column `genotypes`, as far as they are known.
    pub fn samples(&self) -> Vec<&String> {
        let column = self
            .schema
            .index_of("genotypes")
            .ok()
            .and_then(|index| self.metadata.get(index)?.as_ref()?.samples());
        column.into_iter().flatten().flatten().collect()
    }

    /// Returns the warnings that planning found; a run may find more.
    pub const fn warnings(&self) -> &Warnings {
        &self.warnings
    }

    /// Whether the query needs [a large stack](genomdb_planner::LARGE_STACK_BYTES), also to run.
    pub const fn is_deep(&self) -> bool {
        /// So many fit into the 2 MiB of a default thread, also in a debug build.
        const SHALLOW_LEVELS: usize = 80;
        self.levels > SHALLOW_LEVELS
    }

    /// Returns the time and the seed with which the query was planned.
    pub const fn origin(&self) -> Origin {
        self.origin
    }

    /// The catalog version for which the query was planned.
    pub fn catalog(&self) -> &Arc<Catalog> {
        &self.catalog
    }

    /// The same query with the values of its parameters.
    ///
    /// # Errors
    ///
    /// If a value is missing or does not fit.
    pub fn bind(&self, parameters: ParamValues) -> Result<Self> {
        let prepared = match &self.unbound {
            Some(unbound) => unbound.prepare(&self.catalog, &parameters)?,
            None => self.clone(),
        };
        if prepared.plan.get_parameter_names()?.is_empty() {
            return Ok(prepared);
        }
        let plan = prepared.plan.with_param_values(parameters)?;
        // A value may be of another type than the column that it is compared with.
        let options = ConfigOptions::default();
        let plan = ContigNumberRule.analyze(plan, &options)?;
        let plan = folded(TypeCoercion::new().analyze(plan, &options)?)?;
        Ok(Self { schema: Arc::clone(plan.schema().inner()), plan, unbound: None, ..prepared })
    }

    /// The parameters, `$1` or `$name`, with their types where these are known; `$2` before `$10`, names in
    /// order.
    ///
    /// # Errors
    ///
    /// If a parameter is used with two types.
    pub fn parameters(&self) -> Result<Vec<(String, Option<DataType>)>> {
        let mut parameters: Vec<_> = self.plan.get_parameter_types()?.into_iter().collect();
        let number = |name: &str| name.trim_start_matches('$').parse::<u32>().unwrap_or(u32::MAX);
        parameters.sort_by(|(a, _), (b, _)| number(a).cmp(&number(b)).then_with(|| a.cmp(b)));
        Ok(parameters)
    }
}

/// Computes casts of values: the type of a parameter was not known when the plan was made.
fn folded(plan: LogicalPlan) -> Result<LogicalPlan> {
    let folded = plan.transform_up_with_subqueries(|node| {
        let node = node.map_expressions(|expr| {
            expr.transform_up(|expr| match &expr {
                Expr::Cast(cast) => match cast.expr.as_ref() {
                    Expr::Literal(value, metadata) => {
                        if cast.field.data_type().is_integer() {
                            check_whole(value)?;
                        }
                        let value = value.cast_to(cast.field.data_type())?;
                        Ok(Transformed::yes(Expr::Literal(value, metadata.clone())))
                    }
                    _ => Ok(Transformed::no(expr)),
                },
                _ => Ok(Transformed::no(expr)),
            })
        })?;
        node.transform_data(WholeNumberRule::apply)
    })?;
    Ok(folded.data)
}
