//! `calls(t)`: a row for each call of any relation of variants.

use arrow::datatypes::DataType;
use datafusion::{
    common::{Column, Result, UnnestOptions, metadata::FieldMetadata, plan_err},
    functions_nested::expr_fn::{map_keys, map_values},
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, cast},
};
use genomdb_genome::schema::alignment::dictionary;

use super::{Arguments, TableFunctionDef, list::table};
use crate::column_metadata::field_keys::{FORMAT, SAMPLE, with_step};

pub(crate) const CALLS: &str = "calls";
/// The columns that its plan unnests.
pub(crate) const UNNESTED_CALLS: [&str; 2] = ["__samples", "__formats"];

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: CALLS,
    parameters: &[table("table")],
    purpose: "Returns a row for each variant and each of its samples, of a view, a query, a file or a copy. For a stored \
              table `t`, `t_calls` has the same rows, and is faster.",
    columns: "those of the table, with sample and format in place of genotypes",
    example: "calls(cohort(calls, absent => 'missing'))",
    reads_genotypes: true,
    plan,
};

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let rows = arguments.table("table")?;
    let schema = rows.schema().clone();
    let is_genotypes = |index: &usize| matches!(schema.field(*index).data_type(), DataType::Map(..));
    let Some(index) = schema.inner().index_of("genotypes").ok().filter(is_genotypes) else {
        return plan_err!("`{CALLS}` needs a table of variants with the column `genotypes`");
    };
    if let Some(name) = [SAMPLE, FORMAT].into_iter().find(|name| schema.inner().index_of(name).is_ok()) {
        return plan_err!("`{CALLS}` adds the column `{name}`, which its table has already");
    }
    let in_place_of_genotypes = |new: [Expr; 2]| {
        let mut columns: Vec<_> = schema.columns().into_iter().map(Expr::Column).collect();
        columns.splice(index..=index, new);
        columns
    };
    let annotated = |value: Expr, name| {
        let field = schema.field(index).as_ref().clone().with_metadata(with_step(schema.field(index), name));
        value.alias_with_metadata(name, Some(FieldMetadata::from(&field)))
    };
    let genotypes = Expr::from(schema.qualified_field(index));
    let [samples, formats] = UNNESTED_CALLS.map(Column::from_name);
    LogicalPlanBuilder::from(rows)
        .project(in_place_of_genotypes([
            map_keys(genotypes.clone()).alias(&samples.name),
            map_values(genotypes).alias(&formats.name),
        ]))?
        .unnest_columns_with_options(
            vec![samples.clone(), formats.clone()],
            UnnestOptions::new().with_preserve_nulls(false),
        )?
        .project(in_place_of_genotypes([
            annotated(cast(samples.into(), dictionary()), SAMPLE),
            annotated(formats.into(), FORMAT),
        ]))?
        .build()
}
