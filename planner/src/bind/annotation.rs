//! Annotations: the entries in the metadata of Arrow fields that lead to a column's [`ColumnMetadata`].
//!
//! They are removed when the query is bound, so that neither the optimizer nor a client sees them.

use std::{any::Any, borrow::Cow, sync::Arc};

use arrow::datatypes::{DataType, Field, FieldRef, Metadata, Schema, SchemaRef};
use datafusion::{
    common::{
        Constraints, DFSchema, DFSchemaRef, Result,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    logical_expr::{Expr, ExprSchemable, LogicalPlan, MaterializedCtePlan, TableSource, expr::Placeholder},
};

use super::{Binder, union::Conform};
use crate::{
    ColumnMetadata, TableMetadata,
    column_metadata::field_keys::{ATTRIBUTE_KEY, FORMAT, KEY, MERGED, SAMPLE, is_annotated},
    expressions::subquery_of,
    functions::attribute_access,
    traversal::Traversal as _,
};

/// A table whose fields have annotations.
struct Annotated {
    original: Arc<dyn TableSource>,
    schema: SchemaRef,
}

impl TableSource for Annotated {
    fn schema(&self) -> SchemaRef {
        Arc::clone(&self.schema)
    }

    fn constraints(&self) -> Option<&Constraints> {
        self.original.constraints()
    }

    fn get_logical_plan(&self) -> Option<Cow<'_, LogicalPlan>> {
        self.original.get_logical_plan()
    }
}

/// Returns a table without its annotations.
fn original_source(source: &Arc<dyn TableSource>) -> &Arc<dyn TableSource> {
    let any: &dyn Any = source.as_ref();
    any.downcast_ref::<Annotated>().map_or(source, |annotated| &annotated.original)
}

impl Binder {
    /// Returns a table with annotated fields; `name` identifies it within the query.
    pub(crate) fn annotate(
        &self,
        name: &str,
        original: Arc<dyn TableSource>,
        metadata: &[Option<ColumnMetadata>],
    ) -> Arc<dyn TableSource> {
        let schema = original.schema();
        let columns = &mut self.state.lock().columns;
        let fields = schema.fields().iter().enumerate().map(|(index, field)| {
            let of_attributes =
                || attribute_access::is_string_map(field.data_type()).then(ColumnMetadata::default);
            let Some(column) = metadata.get(index).cloned().flatten().or_else(of_attributes) else {
                return Arc::clone(field);
            };
            let annotation = format!("{name:?}.{:?}", field.name());
            if !columns.iter().any(|(known, _)| *known == annotation) {
                columns.push((annotation.clone(), column));
            }
            Arc::new(Field::clone(field).with_metadata(field.metadata().clone().with(KEY, annotation)))
        });
        let schema = Schema::new_with_metadata(fields.collect::<Vec<_>>(), schema.metadata().clone());
        Arc::new(Annotated { original, schema: Arc::new(schema) })
    }

    /// Returns the metadata of the column that an expression shows.
    pub(crate) fn metadata(&self, expr: &Expr, schema: &DFSchema) -> Option<ColumnMetadata> {
        // DataFusion plans a subquery together with the query around it.
        let survey = |part| subquery_of(part).map_or(Ok(()), |own| self.survey(&own.subquery));
        expr.apply(|part| survey(part).map(|()| TreeNodeRecursion::Continue)).ok()?;
        self.metadata_of_field(&expr.to_field(schema).ok()?.1)
    }

    pub(crate) fn metadata_of_field(&self, field: &Field) -> Option<ColumnMetadata> {
        let annotation = field.metadata().get(KEY)?;
        let column = self.metadata_of_annotation(annotation)?;
        Some(match self.state.lock().survey.mixed.contains(annotation) {
            true => ColumnMetadata { samples: None, is_complete: false, ..column },
            false => column,
        })
    }

    fn metadata_of_annotation(&self, annotation: &str) -> Option<ColumnMetadata> {
        let Some((before, step)) = annotation.rsplit_once('\n') else {
            return Some(self.state.lock().columns.iter().find(|(known, _)| known == annotation)?.1.clone());
        };
        if let Some(known) = self.state.lock().derived_columns.get(annotation) {
            return Some(known.clone());
        }
        let column = self.metadata_of_field(
            &Field::new("", DataType::Null, true).with_metadata(Metadata::from_iter([(KEY, before)])),
        )?;
        let state = &mut self.state.lock();
        let column = match step {
            MERGED => column.merged(),
            SAMPLE => ColumnMetadata { definitions: None, ..column },
            FORMAT => ColumnMetadata { samples: None, ..column },
            pick => column.with_samples(state.picks.get(pick)?),
        };
        state.derived_columns.insert(annotation.to_owned(), column.clone());
        Some(column)
    }

    /// Returns the metadata of all columns of that name in the tables that the query has named so far.
    pub(crate) fn metadata_by_name(&self, name: &str) -> Vec<ColumnMetadata> {
        let (state, suffix) = (self.state.lock(), format!(".{name:?}"));
        state
            .columns
            .iter()
            .filter(|(known, _)| known.ends_with(&suffix))
            .map(|(_, column)| column.clone())
            .collect()
    }

    /// Returns the metadata of each column of a result.
    pub(crate) fn metadata_of_result(&self, schema: &DFSchema) -> TableMetadata {
        schema.fields().iter().map(|field| self.metadata_of_field(field)).collect()
    }

    /// Moves the sorts of a plan, reorders joined values for their alleles, and removes the annotations from its
    /// leaves; type coercion derives all other schemas from these.
    pub(crate) fn finish(&self, plan: LogicalPlan) -> Result<LogicalPlan> {
        let plan = crate::bind::joined_alleles::follow_joins(super::order::move_sorts(plan)?, self)?;
        let plain = plan.rewrite_up(|mut node| {
            match &mut node {
                LogicalPlan::TableScan(scan) => {
                    scan.source = Arc::clone(original_source(&scan.source));
                    scan.projected_schema = plain_schema(&scan.projected_schema)?;
                }
                LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan)) => {
                    scan.schema = plain_schema(&scan.schema)?;
                }
                LogicalPlan::Union(union) => union.schema = plain_schema(&union.schema)?,
                LogicalPlan::RecursiveQuery(query) => query.schema = plain_schema(&query.schema)?,
                _ => return node.map_expressions(|expr| expr.rewrite_up(|expr| Ok(plain_expr(expr)))),
            }
            Ok(Transformed::yes(node))
        })?;
        Ok(plain.data)
    }

    /// Returns a schema without annotations.
    pub(crate) fn plain(schema: &Schema) -> SchemaRef {
        let fields: Vec<_> = schema.fields().iter().map(plain_field).collect();
        Arc::new(Schema::new_with_metadata(fields, schema.metadata().clone()))
    }
}

fn plain_field(field: &FieldRef) -> FieldRef {
    if !is_annotated(field) {
        return Arc::clone(field);
    }
    let mut metadata = field.metadata().clone();
    metadata.remove(KEY);
    metadata.remove(ATTRIBUTE_KEY);
    Arc::new(Field::clone(field).with_metadata(metadata))
}

pub(crate) fn plain_schema(schema: &DFSchemaRef) -> Result<DFSchemaRef> {
    let tables = schema.iter().map(|(table, _)| table.cloned()).collect();
    let plain = DFSchema::from_field_specific_qualified_schema(tables, &Binder::plain(schema.as_arrow()))?;
    Ok(Arc::new(plain.with_functional_dependencies(schema.functional_dependencies().clone())?))
}

fn plain_expr(mut expr: Expr) -> Transformed<Expr> {
    match &mut expr {
        Expr::OuterReferenceColumn(field, _) | Expr::Placeholder(Placeholder { field: Some(field), .. })
            if is_annotated(field) =>
        {
            *field = plain_field(field);
            Transformed::yes(expr)
        }
        Expr::Alias(alias)
            if alias.metadata.as_ref().is_some_and(|metadata| metadata.inner().contains_key(KEY)) =>
        {
            alias.metadata = None;
            Transformed::yes(expr)
        }
        Expr::ScalarFunction(call)
            if call.func.inner().downcast_ref::<Conform>().is_some_and(|own| own.is_identity) =>
        {
            Transformed::yes(call.args.pop().unwrap_or_default())
        }
        _ => Transformed::no(expr),
    }
}
