//! Finds the field of a file that an expression shows, under whatever name subqueries and views have given it.

use arrow::datatypes::{DataType, Field};
use datafusion::logical_expr::{Expr, LogicalPlan};

use crate::{expressions::string_literal, lineage::descend};

/// A column, or a part of it such as `info.AF[1]`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct FileValue<'a> {
    /// The node that has the column first; `None` for the parameter of a lambda.
    table: Option<&'a LogicalPlan>,
    pub(super) column: &'a str,
    /// The names of the fields and samples that lead to the part.
    pub(super) path: Vec<&'a str>,
}

impl<'a> FileValue<'a> {
    /// Returns the value that an expression of `node` shows; `None` if it is computed.
    pub(super) fn from_expr(expr: &'a Expr, node: &'a LogicalPlan) -> Option<Self> {
        match expr {
            Expr::Alias(alias) => Self::from_expr(&alias.expr, node),
            Expr::Cast(cast) => Self::from_expr(&cast.expr, node),
            Expr::LambdaVariable(call) => Some(Self { table: None, column: &call.name, path: Vec::new() }),
            Expr::ScalarFunction(call) if ["get_field", "array_element"].contains(&call.name()) => {
                let (whole, keys) = call.args.split_first()?;
                let mut value = Self::from_expr(whole, node)?;
                value.path.extend(keys.iter().filter_map(string_literal));
                Some(value)
            }
            Expr::Column(column) => {
                let in_input = |input: &'a LogicalPlan| {
                    Some(descend(input, input.schema().maybe_index_of_column(column)?))
                };
                match node.inputs().into_iter().find_map(in_input)? {
                    (node @ LogicalPlan::Projection(own), index, _) => {
                        Self::from_expr(own.expr.get(index)?, node)
                    }
                    (table, index, _) => {
                        let column = table.schema().fields().get(index)?.name();
                        Some(Self { table: Some(table), column, path: Vec::new() })
                    }
                }
            }
            _ => None,
        }
    }

    /// Returns the name of the column or of its innermost field.
    pub(super) fn name(&self) -> &'a str {
        self.path.last().unwrap_or(&self.column)
    }

    /// Whether the table has a nested column of this name, as variants have `info`.
    pub(super) fn has_sibling(&self, nested: &str) -> bool {
        matches!(self.type_of(nested), Some(DataType::Struct(_) | DataType::Map(..)))
    }

    /// Whether it is a field of INFO without a value.
    pub(super) fn is_flag(&self) -> bool {
        let Some(DataType::Struct(fields)) = self.type_of("info") else { return false };
        self.column == "info"
            && fields.find(self.name()).is_some_and(|own| *own.1.data_type() == DataType::Boolean)
    }

    /// Whether it comes straight from a table or a file.
    pub(super) const fn is_scanned(&self) -> bool {
        matches!(self.table, Some(LogicalPlan::TableScan(_)))
    }

    /// Returns another column of its table.
    pub(super) fn sibling(&self, column: &str) -> Option<&'a Field> {
        self.table?.schema().inner().field_with_name(column).ok()
    }

    fn type_of(&self, column: &str) -> Option<&'a DataType> {
        Some(self.sibling(column)?.data_type())
    }
}
