//! The node of a table function in a logical plan.

pub(crate) mod analysis;
pub(crate) mod computation;
pub(crate) mod intervals;
pub(crate) mod operator_spec;
pub(crate) mod options;

use std::{cmp::Ordering, collections::HashMap, fmt, sync::Arc};

use datafusion::{
    common::{DFSchema, DFSchemaRef, Result, TableReference, plan_err},
    logical_expr::{Expr, Extension, LogicalPlan, UserDefinedLogicalNodeCore},
};

use self::{
    computation::Computation,
    operator_spec::{OperatorSpec, Shown},
};
use crate::{expressions::EXTRACTED, packed_genotypes::packed_type};

/// The index of the contig's name in the rows of an input.
const CHROM: usize = 1;

/// The columns in which a joined record may differ from the first of its parts.
const JOINED_COLUMNS: [&str; 8] = ["end", "id", "ref", "alt", "qual", "filter", "info", "genotypes"];

/// The work of a table function on the rows of its tables. Each table's rows begin with the columns that the kernel
/// reads ([`OperatorSpec::own_columns`]).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(deprecated, reason = "only released methods read the field `released`")]
pub struct IntervalNode {
    spec: OperatorSpec,
    /// The specification in its released forms, to which two released `const` methods return references.
    pub(crate) released: crate::compat::operations::ReleasedSpec,
    inputs: Vec<LogicalPlan>,
    schema: DFSchemaRef,
}

impl IntervalNode {
    /// Makes the plan of an operator on tables.
    pub(crate) fn plan(spec: OperatorSpec, inputs: Vec<LogicalPlan>) -> Result<LogicalPlan> {
        let node = Arc::new(Self::new(spec, inputs)?);
        Ok(LogicalPlan::Extension(Extension { node }))
    }

    fn new(spec: OperatorSpec, inputs: Vec<LogicalPlan>) -> Result<Self> {
        let name = spec.qualifier.clone().map(TableReference::bare);
        let shown = inputs.iter().enumerate().filter(|(input, _)| spec.shown_of(*input) != Shown::No);
        let mut fields = Vec::new();
        for (input, plan) in shown {
            let is_optional = spec.shown_of(input) == Shown::Optional;
            fields.extend(plan.schema().iter().skip(spec.own_columns_of(input)).map(|(table, field)| {
                let field = field.as_ref().clone().with_nullable(is_optional || field.is_nullable());
                (table.filter(|_| name.is_some()).cloned(), Arc::new(field))
            }));
        }
        for mut field in spec.computed.iter().cloned() {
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
        if let (true, Some(rows)) = (spec.is_by_key, inputs.first()) {
            let key = rows.schema().fields().get(spec.own_columns_of(0) - 1);
            fields.extend(key.map(|key| (None, Arc::clone(key))));
        }
        let schema = DFSchema::new_with_metadata(fields, HashMap::new())?;
        Ok(Self { schema: Arc::new(schema), released: (&spec).into(), spec, inputs })
    }

    /// Returns the index of an input, and its column, that a column of the result shows; `None` for a computed one.
    fn shown(&self, column: usize) -> Option<(usize, usize)> {
        let mut before = 0;
        for (input, plan) in
            self.inputs.iter().enumerate().filter(|(input, _)| self.spec.shown_of(*input) != Shown::No)
        {
            let own = self.spec.own_columns_of(input);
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
        let field = self.schema.fields().get(column)?;
        let name = field.name().as_str();
        self.shown(column).filter(|(input, _)| match self.spec.shown_of(*input) {
            Shown::Unchanged | Shown::Optional => true,
            Shown::Cut => !matches!(name, "start" | "end" | "pos"),
            Shown::Joined => !JOINED_COLUMNS.contains(&name) && *field.data_type() != packed_type(),
            Shown::No | Shown::Merged => false,
        })
    }

    /// Whether the operation changes the values of a column of its input that has fields or elements.
    fn changes_fields(&self) -> bool {
        self.schema.fields().iter().enumerate().any(|(column, field)| {
            field.data_type().is_nested() && self.shown(column) != self.unchanged(column)
        })
    }

    /// Whether the operation changes the values of a column of its input, or may replace them with NULL.
    pub(crate) fn changes_rows(&self) -> bool {
        self.spec
            .shown
            .iter()
            .any(|shown| matches!(shown, Shown::Optional | Shown::Cut | Shown::Merged | Shown::Joined))
    }

    /// Whether the node merges the records of several files.
    pub(crate) const fn is_cohort(&self) -> bool {
        matches!(self.spec.computation, Computation::Cohort { .. })
    }

    /// Returns the column of the input, if the node joins split records and a `column` has their genotypes.
    pub(crate) fn joined_genotypes(plan: &LogicalPlan, column: usize) -> Option<usize> {
        let LogicalPlan::Extension(extension) = plan else { return None };
        let node = extension.node.as_any().downcast_ref::<Self>()?;
        let is_joined =
            node.spec.shown_of(0) == Shown::Joined && node.schema.fields().get(column)?.name() == "genotypes";
        node.shown(column).filter(|_| is_joined).map(|(_, column)| column)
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

    /// Returns the specification of the operator that the executor runs.
    #[doc(hidden)]
    pub const fn spec(&self) -> &OperatorSpec {
        &self.spec
    }
}

/// Plans have no order; the trait of a node requires one.
impl PartialOrd for IntervalNode {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        self.spec.partial_cmp(&other.spec).filter(|order| order.is_ne() || self == other)
    }
}

impl UserDefinedLogicalNodeCore for IntervalNode {
    fn name(&self) -> &str {
        self.spec.name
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
        f.write_str(self.spec.name)
    }

    /// DataFusion moves the access to a field below any node that then shows the extracted column. A node that changes
    /// fields stays as it is, and so does the access.
    fn with_exprs_and_inputs(&self, _: Vec<Expr>, inputs: Vec<LogicalPlan>) -> Result<Self> {
        let node = Self::new(self.spec.clone(), inputs)?;
        let is_new = |name: &String| {
            name.starts_with(EXTRACTED) && !self.schema.has_column_with_unqualified_name(name)
        };
        let extracts = node.schema.fields().iter().any(|field| is_new(field.name()));
        Ok(if extracts && self.changes_fields() { self.clone() } else { node })
    }

    /// Columns that nobody reads need not be read.
    fn necessary_children_exprs(&self, output: &[usize]) -> Option<Vec<Vec<usize>>> {
        let shown: Vec<_> = output.iter().filter_map(|column| self.shown(*column)).collect();
        let needed = (0..self.inputs.len()).map(|input| {
            let shown = shown.iter().filter(|(of, _)| *of == input).map(|(_, column)| *column);
            (0..self.spec.own_columns_of(input)).chain(shown).collect()
        });
        Some(needed.collect())
    }
}
