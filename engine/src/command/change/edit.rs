//! Makes the new rows of a table from the result of [`Change::query`].

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, RecordBatch},
    compute::{CastOptions, cast_with_options, kernels::zip::zip},
    datatypes::{DataType, Field, Float64Type, Schema, SchemaRef},
};
use datafusion::error::DataFusionError;
use genomdb_grammar::{
    ast::Ident,
    statement::{Change, ChangeKind},
};
use genomdb_layout::catalog::{
    COLUMN_METADATA_PREFIX, TableEntry, column_default, set_column_default, unique_keys,
};
use genomdb_loader::EditedRows;
use genomdb_planner::{Purpose, column_index};

use crate::{Existence, QueryError};

/// The new columns of a table.
pub(super) struct Edit {
    old: SchemaRef,
    columns: Vec<Column>,
    deletes: bool,
}

struct Column {
    field: Field,
    /// Its index in the table, unless it is new or gets another type.
    old: Option<usize>,
    /// The index of its value for the chosen rows, among the values of the statement.
    value: Option<usize>,
    default: Option<String>,
}

/// Returns a schema without the samples that its genotypes had when the table was created.
pub(in crate::command) fn without_samples(schema: &Schema) -> Schema {
    let mut schema = schema.clone();
    schema.metadata.retain(|key, _| !(key.starts_with(COLUMN_METADATA_PREFIX) && key.ends_with(".samples")));
    schema
}

fn unchanged_columns(schema: &Schema) -> Vec<Column> {
    let column = |(index, field): (usize, &Arc<Field>)| Column {
        field: Field::clone(field),
        old: Some(index),
        value: None,
        default: column_default(schema, index).map(str::to_owned),
    };
    schema.fields().iter().enumerate().map(column).collect()
}

impl Edit {
    /// Returns the effect of a statement; `None` if `IF EXISTS` or `IF NOT EXISTS` leaves none.
    pub(super) fn of(change: &Change, table: &TableEntry) -> Result<Option<Self>, QueryError> {
        let index = |name: &Ident| {
            column_index(table, name).map_err(|error| QueryError::from(DataFusionError::from(error)))
        };
        let unkeyed = |name: &Ident| match index(name)? {
            index if unique_keys(&table.schema).concat().contains(&index) => {
                Err(QueryError::at(name.at.0, format!("column `{}` is part of a key", name.value)))
            }
            index => Ok(index),
        };
        let taken = |name: &Ident| {
            QueryError::of_name(
                name.at.0,
                Existence::Taken,
                format!("column `{}` exists already", name.value),
            )
        };
        let mut columns = unchanged_columns(&table.schema);
        match &change.kind {
            ChangeKind::Delete | ChangeKind::SetDefault(..) => {}
            ChangeKind::Update(assignments) => {
                for (value, (name, _)) in assignments.iter().enumerate() {
                    if columns.get_mut(index(name)?).and_then(|column| column.value.replace(value)).is_some()
                    {
                        return Err(QueryError::at(
                            name.at.0,
                            format!("column `{}` is set twice", name.value),
                        ));
                    }
                }
            }
            ChangeKind::AddColumn { if_not_exists, column, .. } => match index(column) {
                Ok(_) if *if_not_exists => return Ok(None),
                Ok(_) => return Err(taken(column)),
                Err(_) => columns.push(Column {
                    field: Field::new(column.folded(), DataType::Null, true),
                    old: None,
                    value: Some(0),
                    default: None,
                }),
            },
            ChangeKind::DropColumn(name, true) if index(name).is_err() => return Ok(None),
            ChangeKind::DropColumn(name, _) => {
                columns.remove(unkeyed(name)?);
                if columns.is_empty() {
                    return Err(QueryError::at(name.at.0, "a table needs a column")
                        .with_hint("DROP TABLE removes it"));
                }
            }
            ChangeKind::RenameColumn(old, new) => {
                let old = index(old)?;
                if index(new).is_ok_and(|other| other != old) {
                    return Err(taken(new));
                }
                columns.get_mut(old).into_iter().for_each(|column| column.field.set_name(new.folded()));
            }
            ChangeKind::SetType(name, ..) => {
                columns
                    .get_mut(unkeyed(name)?)
                    .into_iter()
                    .for_each(|column| (column.old, column.value) = (None, Some(0)));
            }
        }
        let old = if table.sources.len() > 1 {
            Arc::new(without_samples(&table.schema))
        } else {
            Arc::clone(&table.schema)
        };
        Ok(Some(Self { old, columns, deletes: change.kind == ChangeKind::Delete }))
    }

    /// Returns the columns in which the values of the query are stored.
    pub(super) fn purpose(&self) -> Purpose {
        let column = |value| self.columns.iter().find(|own| own.value == Some(value));
        let assigned = (0..).map_while(column).map(|own| Some(Arc::new(own.field.clone())));
        Purpose::Insert(std::iter::repeat_n(None, self.old.fields().len() + 1).chain(assigned).collect())
    }

    /// Sets the default of a column.
    pub(super) fn set_default(&mut self, index: usize, default: Option<String>) {
        if let Some(column) = self.columns.get_mut(index) {
            column.default = default;
        }
    }

    /// Gives new columns the types that the query has for them.
    pub(super) fn take_types(&mut self, result: &Schema) {
        let types =
            result.fields().iter().skip(self.old.fields().len() + 1).map(|field| field.data_type().clone());
        let new = self.columns.iter_mut().filter(|column| column.old.is_none());
        new.zip(types).for_each(|(column, data_type)| column.field.set_data_type(data_type));
    }

    /// Returns the new schema. A column whose values change keeps its keys and its default, but not its contigs or samples.
    pub(super) fn schema(&self) -> SchemaRef {
        let metadata = self.old.metadata.iter().filter_map(|(key, value)| {
            let Some((old, part)) =
                key.strip_prefix(COLUMN_METADATA_PREFIX).and_then(|rest| rest.split_once('.'))
            else {
                return Some((key.clone(), value.clone()));
            };
            let old = Some(old.parse().ok()?);
            let index = self
                .columns
                .iter()
                .position(|column| column.old == old && (column.value.is_none() || part == "keys"))?;
            Some((format!("{COLUMN_METADATA_PREFIX}{index}.{part}"), value.clone()))
        });
        let fields: Vec<_> = self.columns.iter().map(|column| column.field.clone()).collect();
        let mut schema = Schema::new_with_metadata(fields, metadata.collect::<arrow::datatypes::Metadata>());
        for (index, column) in self.columns.iter().enumerate() {
            set_column_default(&mut schema, index, column.default.clone());
        }
        Arc::new(schema)
    }

    /// Returns the rows with their new values.
    pub(super) fn apply(&self, result: &RecordBatch) -> Result<EditedRows, QueryError> {
        let width = self.old.fields().len();
        let chosen = result.column(width).as_boolean();
        let values = |column: &Column| -> Result<ArrayRef, QueryError> {
            let wrong =
                |reason: String| QueryError::invalid(format!("column `{}`: {reason}", column.field.name()));
            let options = CastOptions { safe: false, ..CastOptions::default() };
            let typed =
                |index: usize| cast_with_options(result.column(index), column.field.data_type(), &options);
            if let Some(new) = column.value.map(|value| result.column(width + 1 + value))
                && column.field.data_type().is_integer()
                && has_fraction(new)
            {
                return Err(wrong("an integer cannot hold a fraction; write round(…)".to_owned()));
            }
            let values = match (column.old, column.value.map(|value| width + 1 + value)) {
                (Some(old), Some(new)) => typed(new).and_then(|new| zip(chosen, &new, &typed(old)?)),
                (old, new) => typed(old.or(new).unwrap_or_default()),
            };
            let values =
                values.map_err(|error| wrong(genomdb_planner::in_plain_words(&error.to_string())))?;
            if !column.field.is_nullable() && values.logical_null_count() > 0 {
                return Err(wrong("NULL is not allowed".to_owned()));
            }
            Ok(values)
        };
        let columns = self.columns.iter().map(values).collect::<Result<_, _>>()?;
        let rows = RecordBatch::try_new(self.schema(), columns).map_err(DataFusionError::from)?;
        let edited = if self.deletes { EditedRows::deleted } else { EditedRows::updated };
        Ok(edited(rows, chosen.clone()))
    }
}

fn has_fraction(values: &ArrayRef) -> bool {
    let floats = values
        .data_type()
        .is_numeric()
        .then(|| arrow::compute::cast(values, &DataType::Float64).ok())
        .flatten();
    floats.is_some_and(|floats| {
        floats.as_primitive::<Float64Type>().iter().flatten().any(|number| number.fract() != 0.0)
    })
}
