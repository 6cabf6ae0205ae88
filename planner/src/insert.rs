//! `INSERT`: the rows of its query, fitted to the columns of the table.

use std::collections::BTreeMap;

use arrow::{
    compute::can_cast_types,
    datatypes::{DataType, Field},
};
use datafusion::{
    common::{Column, Result},
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, cast, lit},
    scalar::ScalarValue,
};
use genomdb_grammar::{
    ast::{Ident, Insert},
    suggest,
};
use genomdb_layout::catalog::{TableEntry, TableKind};

use crate::{
    PlanError, Purpose, Warnings, did_you_mean, expressions::unaliased, lints::cast_truncates,
    quote_identifier,
};

/// Refuses an `INSERT` into a table that rows cannot be added to.
///
/// # Errors
///
/// If the table is a reference.
pub fn check_insert(table: &TableEntry, insert: &Insert) -> Result<()> {
    if table.kind != TableKind::Sequences {
        return Ok(());
    }
    let message = format!("`{}` is a table of {}, rows cannot be added to it", table.name, table.kind.name());
    Err(PlanError::mistake(insert.table.at.0, message).into())
}

impl Purpose {
    /// Returns the purpose of the query of an `INSERT`. The numbers of a record are checked when it is encoded.
    pub fn of_insert(table: &TableEntry, insert: &Insert) -> Self {
        let columns = table.columns(false);
        let cell = |index: usize| {
            let column = columns.field(index);
            let values = if let DataType::Dictionary(_, values) = column.data_type() {
                values
            } else {
                column.data_type()
            };
            (table.kind == TableKind::Rows || values.is_string())
                .then(|| Field::new(column.name(), values.clone(), true).into())
        };
        Self::Insert(
            column_indexes(table, &insert.columns).unwrap_or_default().into_iter().map(cell).collect(),
        )
    }
}

/// Converts the rows of the query, which `plan` yields, to the columns of the table: their order and types, NULL
/// where none is given.
///
/// # Errors
///
/// If the query has more or fewer columns than are wanted, or a column of another kind; if a column that holds no
/// NULL is not given.
pub fn fit_insert(plan: LogicalPlan, table: &TableEntry, insert: &Insert) -> Result<LogicalPlan> {
    let given = given(&plan, table, insert)?;
    let mut columns = Vec::with_capacity(table.schema.fields().len());
    for (position, field) in table.schema.fields().iter().enumerate() {
        let value = match given.iter().position(|known| *known == position) {
            Some(index) => {
                let (relation, found) = plan.schema().qualified_field(index);
                let column = Expr::Column(Column::new(relation.cloned(), found.name()));
                converted(column, found, field, insert)?
            }
            None if field.is_nullable() => lit(ScalarValue::try_from(field.data_type())?),
            None => {
                let message = format!("column `{}` is NOT NULL, but no value is given", field.name());
                return Err(PlanError::mistake(insert.at.0, message).into());
            }
        };
        columns.push(value.alias(field.name()));
    }
    LogicalPlanBuilder::from(plan).project(columns)?.build()
}

/// Returns the warnings about values of the query that the table would change.
///
/// # Errors
///
/// As [`fit_insert`].
pub fn insert_warnings(plan: &LogicalPlan, table: &TableEntry, insert: &Insert) -> Result<Warnings> {
    let warnings = Warnings::default();
    for (index, position) in given(plan, table, insert)?.into_iter().enumerate() {
        let (column, field) =
            (Expr::Column(plan.schema().qualified_field(index).into()), table.schema.field(position));
        let (values, input) = match plan {
            LogicalPlan::Values(values) => {
                (values.values.iter().filter_map(|row| row.get(index)).collect(), plan)
            }
            LogicalPlan::Projection(projection) => {
                (Vec::from_iter(projection.expr.get(index)), &*projection.input)
            }
            _ => (vec![&column], plan),
        };
        let is_column = matches!(values[..], [only] if unaliased(only).try_as_col().is_some());
        let is_float = plan.schema().field(index).data_type().is_floating();
        let warning = match is_column && is_float && field.data_type().is_string() {
            true => Some(cast_truncates::of_spelling(field.name())),
            false => values
                .iter()
                .find_map(|own| cast_truncates::of_inserted(unaliased(own), input.schema(), field)),
        };
        warnings.report_some(warning.map(|warning| warning.at(Some(insert.query.at.0))))?;
    }
    Ok(warnings)
}

/// Gives the columns of the query the names that they have in a table of alignments, variants or features. Without a
/// column list, a query with a column `chrom` keeps its names.
///
/// # Errors
///
/// If the query has more or fewer columns than are wanted.
pub fn name_insert(plan: LogicalPlan, table: &TableEntry, insert: &Insert) -> Result<LogicalPlan> {
    if insert.columns.is_empty() && plan.schema().inner().index_of("chrom").is_ok() {
        return Ok(plan);
    }
    let (given, known) = (given(&plan, table, insert)?, table.columns(false));
    let columns = plan.schema().columns().into_iter().zip(given);
    let columns = columns.map(|(column, index)| Expr::Column(column).alias(known.field(index).name()));
    LogicalPlanBuilder::from(plan).project(columns)?.build()
}

/// Returns the index in the table of each column of the query.
fn given(plan: &LogicalPlan, table: &TableEntry, insert: &Insert) -> Result<Vec<usize>, PlanError> {
    let (given, found) = (column_indexes(table, &insert.columns)?, plan.schema().fields().len());
    if found != given.len() {
        let message = format!("the query has {found} columns, expected {}", given.len());
        return Err(PlanError::mistake(insert.query.at.0, message));
    }
    Ok(given)
}

/// Returns the types of the parameters that are whole cells of `VALUES`, by name: those of their columns.
///
/// # Errors
///
/// If the table lacks a column that the statement names.
pub fn types_of_cells(
    plan: &LogicalPlan,
    table: &TableEntry,
    insert: &Insert,
) -> Result<BTreeMap<String, DataType>> {
    let column_indexes = column_indexes(table, &insert.columns)?;
    let LogicalPlan::Values(values) = plan else { return Ok(BTreeMap::new()) };
    let columns = table.columns(false);
    let fields = || column_indexes.iter().filter_map(|position| columns.fields().get(*position));
    let cells = values.values.iter().flat_map(|row| row.iter().zip(fields()));
    let types = cells.filter_map(|(value, field)| match value {
        Expr::Placeholder(placeholder) => Some((placeholder.id.clone(), field.data_type().clone())),
        _ => None,
    });
    Ok(types.collect())
}

fn converted(value: Expr, found: &Field, field: &Field, insert: &Insert) -> Result<Expr> {
    let (from, to) = (found.data_type(), field.data_type());
    if from == to {
        Ok(value)
    } else if can_cast_types(from, to) {
        Ok(cast(value, to.clone()))
    } else {
        let message = format!("column `{}` is of type {to}, the query gives {from}", field.name());
        Err(PlanError::mistake(insert.query.at.0, message).into())
    }
}

/// Finds a column of a table. Without quotes the name may have another case, if only one column does.
///
/// # Errors
///
/// If there is no such column.
pub fn column_index(table: &TableEntry, column: &Ident) -> Result<usize, PlanError> {
    let (schema, name) = (table.columns(false), column.folded());
    let known = || schema.fields().iter().map(|field| field.name().as_str());
    let mut others =
        known().zip(0..).filter(|(known, _)| column.quote.is_none() && known.to_lowercase() == name);
    let only = || others.next().filter(|_| others.next().is_none()).map(|(_, index)| index);
    known().position(|known| known == name).or_else(only).ok_or_else(|| {
        let message = format!("table `{}` has no column `{name}`", table.name);
        let near = suggest(&name, known()).map(|near| did_you_mean(&quote_identifier(near)));
        let hint = near.unwrap_or_else(|| format!("DESCRIBE {} lists them", table.name));
        PlanError::Mistake { message, at: column.at.0, hint: Some(hint) }
    })
}

/// Returns the indexes of the named columns in the table; all of them if none is named.
fn column_indexes(table: &TableEntry, columns: &[Ident]) -> Result<Vec<usize>, PlanError> {
    if columns.is_empty() {
        return Ok((0..table.columns(false).fields().len()).collect());
    }
    let mut column_indexes = Vec::with_capacity(columns.len());
    for column in columns {
        let (name, position) = (column.folded(), column_index(table, column)?);
        if column_indexes.contains(&position) {
            return Err(PlanError::mistake(column.at.0, format!("column `{name}` is given twice")));
        }
        column_indexes.push(position);
    }
    Ok(column_indexes)
}
