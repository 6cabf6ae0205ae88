//! The node of a table function in a logical plan.

use std::{cmp::Ordering, collections::HashMap, fmt, sync::Arc};

use datafusion::{
    common::{DFSchema, DFSchemaRef, Result, TableReference, plan_err},
    logical_expr::{Expr, Extension, LogicalPlan, UserDefinedLogicalNodeCore},
};

use super::{Analysis, Operation};
use crate::rules::leaf_pushdown::EXTRACTED;

/// The index of the contig's name in the rows of an input.
const CHROM: usize = 1;

/// The work of a table function on the rows of its tables. Each table's rows begin with the columns that the operation
/// reads ([`Operation::own_columns`]).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct IntervalNode {
    operation: Operation,
    inputs: Vec<LogicalPlan>,
    schema: DFSchemaRef,
}

impl IntervalNode {
    /// Makes the plan of an operation on tables.
    pub(crate) fn plan(operation: Operation, inputs: Vec<LogicalPlan>) -> Result<LogicalPlan> {
        let node = Arc::new(Self::new(operation, inputs)?);
        Ok(LogicalPlan::Extension(Extension { node }))
    }

    fn new(operation: Operation, inputs: Vec<LogicalPlan>) -> Result<Self> {
        // Only the rows of two tables beside each other are still known by the names of their tables.
        let name = match &operation {
            Operation::Nearest(options) => Some(TableReference::bare(options.name.clone())),
            _ => None,
        };
        let shown = inputs.iter().enumerate().filter(|(input, _)| operation.shows(*input));
        let mut fields = Vec::new();
        for (input, plan) in shown {
            let is_optional =
                input == 1 && matches!(&operation, Operation::Nearest(options) if options.outer);
            fields.extend(plan.schema().iter().skip(operation.own_columns(input)).map(|(table, field)| {
                let field = field.as_ref().clone().with_nullable(is_optional || field.is_nullable());
                (table.filter(|_| name.is_some()).cloned(), Arc::new(field))
            }));
        }
        for mut field in operation.computed() {
            if field.name() == "chrom"
                && let Some(chrom) = inputs.first().and_then(|input| input.schema().fields().get(CHROM))
            {
                Arc::make_mut(&mut field).set_metadata(chrom.metadata().clone());
            }
            if fields.iter().any(|(table, known)| *table == name && known.name() == field.name()) {
                let name = field.name();
                return plan_err!(
                    "the table has a column `{name}` already: give it another name in a subquery"
                );
            }
            fields.push((name.clone(), field));
        }
        if let (Operation::ByKey(inner), Some(rows)) = (&operation, inputs.first()) {
            fields
                .extend(rows.schema().fields().get(inner.own_columns(0)).map(|key| (None, Arc::clone(key))));
        }
        let schema = DFSchema::new_with_metadata(fields, HashMap::new())?;
        Ok(Self { schema: Arc::new(schema), operation, inputs })
    }

    /// Returns the place of an input, and its column, that a column of the result shows; `None` for a computed one.
    fn shown(&self, column: usize) -> Option<(usize, usize)> {
        let mut before = 0;
        for (input, plan) in self.inputs.iter().enumerate().filter(|(input, _)| self.operation.shows(*input))
        {
            let own = self.operation.own_columns(input);
            let columns = plan.schema().fields().len() - own;
            if column < before + columns {
                return Some((input, own + column - before));
            }
            before += columns;
        }
        None
    }

    /// Returns what [`IntervalNode::shown`] does, if the operation passes the values of the column on as they are.
    pub(crate) fn unchanged(&self, column: usize) -> Option<(usize, usize)> {
        let cuts = matches!(self.operation, Operation::Tile { .. } | Operation::Subtract { .. });
        let name = self.schema.fields().get(column)?.name().as_str();
        self.shown(column).filter(|_| !(self.is_cohort() || cuts && matches!(name, "start" | "end" | "pos")))
    }

    /// Whether the operation changes the values of a column of its input that has fields or elements.
    fn changes_fields(&self) -> bool {
        self.schema.fields().iter().enumerate().any(|(column, field)| {
            field.data_type().is_nested() && self.shown(column) != self.unchanged(column)
        })
    }

    /// Whether the node merges the records of several files.
    pub(crate) const fn is_cohort(&self) -> bool {
        matches!(self.operation, Operation::Genotypes(Analysis::Cohort(_)))
    }

    /// Returns the same node with an operation that has the same columns.
    pub(super) fn with_operation(&self, operation: Operation) -> Self {
        Self { operation, ..self.clone() }
    }

    /// Returns the input, and its column, of which a column of the result is; `None` for a computed one.
    pub(crate) fn origin(&self, column: usize) -> Option<(&LogicalPlan, usize)> {
        match self.shown(column) {
            Some((input, column)) => Some((self.inputs.get(input)?, column)),
            None => {
                (self.schema.fields().get(column)?.name() == "chrom").then_some((self.inputs.first()?, CHROM))
            }
        }
    }

    /// Returns the operation that the executor runs.
    pub const fn operation(&self) -> &Operation {
        &self.operation
    }
}

/// Plans have no order; the trait of a node asks for one.
impl PartialOrd for IntervalNode {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        self.operation.partial_cmp(&other.operation).filter(|order| order.is_ne() || self == other)
    }
}

impl UserDefinedLogicalNodeCore for IntervalNode {
    fn name(&self) -> &str {
        self.operation.name()
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        self.inputs.iter().collect()
    }

    fn schema(&self) -> &DFSchemaRef {
        &self.schema
    }

    fn expressions(&self) -> Vec<Expr> {
        Vec::new()
    }

    fn fmt_for_explain(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.operation.name())
    }

    /// DataFusion moves the access to a field below any node that then shows the extracted column. A node that changes
    /// fields stays as it is, and so does the access.
    fn with_exprs_and_inputs(&self, _: Vec<Expr>, inputs: Vec<LogicalPlan>) -> Result<Self> {
        let node = Self::new(self.operation.clone(), inputs)?;
        let is_new = |name: &String| {
            name.starts_with(EXTRACTED) && !self.schema.has_column_with_unqualified_name(name)
        };
        let extracts = node.schema.fields().iter().any(|field| is_new(field.name()));
        Ok(if extracts && self.changes_fields() { self.clone() } else { node })
    }

    /// Columns that nobody asks for need not be read.
    fn necessary_children_exprs(&self, output: &[usize]) -> Option<Vec<Vec<usize>>> {
        let shown: Vec<_> = output.iter().filter_map(|column| self.shown(*column)).collect();
        let needed = (0..self.inputs.len()).map(|input| {
            let shown = shown.iter().filter(|(of, _)| *of == input).map(|(_, column)| *column);
            (0..self.operation.own_columns(input)).chain(shown).collect()
        });
        Some(needed.collect())
    }
}
