//! Rows of single calls as variants with their genotypes.

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, plan_err},
    functions_aggregate::expr_fn::array_agg,
    functions_nested::map::map_udf,
    logical_expr::{Expr, LogicalPlanBuilder, cast},
};
use genomdb_genome::schema::variant::CALL_COLUMNS;

use super::column;
use crate::{Bound, ColumnMetadata};

/// Gives a query with the columns `sample` and `format` one row for each variant; returns whether it is such a query.
pub(super) fn group_calls(Bound { plan, metadata, .. }: &mut Bound) -> Result<bool> {
    let schema = plan.schema().inner().clone();
    let (Some((sample, _)), Some((format, field)), None) =
        (schema.fields().find("sample"), schema.fields().find("format"), schema.fields().find("genotypes"))
    else {
        return Ok(false);
    };
    if !matches!(field.data_type(), DataType::Struct(_)) {
        return Ok(false);
    }
    if let Some(other) =
        schema.fields().iter().find(|field| CALL_COLUMNS.iter().all(|known| known.name != field.name()))
    {
        return plan_err!(
            "a file of calls has no place for the column `{}`; select only columns of the calls",
            other.name()
        );
    }
    let of_variants = (0..schema.fields().len()).filter(|index| ![sample, format].contains(index));
    let keys: Vec<Expr> =
        of_variants.clone().map(|index| plan.schema().qualified_field(index).into()).collect();
    let lists = [cast(column(plan, "sample")?, DataType::Utf8), column(plan, "format")?];
    let lists =
        lists.into_iter().zip(["__samples", "__calls"]).map(|(values, name)| array_agg(values).alias(name));
    let rows = LogicalPlanBuilder::from(plan.clone()).aggregate(keys.clone(), lists)?.build()?;
    let genotypes =
        map_udf().call(vec![column(&rows, "__samples")?, column(&rows, "__calls")?]).alias("genotypes");
    *plan = LogicalPlanBuilder::from(rows).project(keys.into_iter().chain([genotypes]))?.build()?;
    let of = |index: usize| metadata.get(index).cloned().flatten();
    let genotypes = ColumnMetadata {
        definitions: of(format).and_then(|own| own.definitions),
        ..of(sample).unwrap_or_default()
    };
    *metadata = of_variants.map(of).chain([Some(genotypes)]).collect();
    Ok(true)
}
