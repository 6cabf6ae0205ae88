//! Rows of single calls as variants with their genotypes. A column that calls do not have becomes a FORMAT field.

mod by_variant;

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, plan_err},
    functions::core::expr_fn::named_struct,
    functions_aggregate::expr_fn::array_agg,
    functions_nested::map::map_udf,
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, cast, lit},
};
use genomdb_genome::schema::{ROW_FORMATS, variant::CALL_COLUMNS};

use self::by_variant::ByVariant;
use super::{ForFile, column};
use crate::{Bound, ColumnMetadata, expressions::columns_of};

/// The indexes of the columns of a query of calls.
struct Columns {
    sample: usize,
    format: usize,
    /// Those that all calls of a variant share.
    of_variants: Vec<usize>,
    added: Vec<usize>,
}

impl Columns {
    /// Returns `None` unless the rows are calls.
    fn new(plan: &LogicalPlan) -> Result<Option<Self>> {
        let fields = plan.schema().fields();
        let (Some((sample, _)), Some((format, field)), None) =
            (fields.find("sample"), fields.find("format"), fields.find("genotypes"))
        else {
            return Ok(None);
        };
        if !matches!(field.data_type(), DataType::Struct(_)) {
            return Ok(None);
        }
        let mut columns = Self { sample, format, of_variants: Vec::new(), added: Vec::new() };
        for (index, field) in fields.iter().enumerate().filter(|(index, _)| ![sample, format].contains(index))
        {
            let name = field.name();
            let is_id = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.'));
            if !is_id || fields.find(name).is_some_and(|(first, _)| first < index) {
                return plan_err!(
                    "a file of calls has no place for the column `{name}`; with a plain name of its own, as in AS \"VAF\", it \
                     becomes a FORMAT field"
                );
            }
            let is_standard = CALL_COLUMNS.iter().any(|known| known.name == name);
            if is_standard { &mut columns.of_variants } else { &mut columns.added }.push(index);
        }
        Ok(Some(columns))
    }

    /// Returns the struct of the added fields, given the `values` of all columns.
    fn added_fields(&self, plan: &LogicalPlan, values: &[Expr]) -> Option<Expr> {
        let field =
            |index: &usize| Some([lit(plan.schema().field(*index).name()), values.get(*index)?.clone()]);
        let fields = Vec::from_iter(self.added.iter().filter_map(field).flatten());
        (!fields.is_empty()).then(|| named_struct(fields))
    }
}

/// Gives a query with the columns `sample` and `format` one row for each variant; returns whether it is such a query.
pub(super) fn group_calls(Bound { plan, metadata, .. }: &mut Bound, for_file: &ForFile<'_>) -> Result<bool> {
    let Some(columns) = Columns::new(plan)? else { return Ok(false) };
    let of = |index: usize| metadata.get(index).cloned().flatten();
    let genotypes = ColumnMetadata {
        definitions: of(columns.format).and_then(|own| own.definitions),
        ..of(columns.sample).unwrap_or_default()
    };
    let all_have_calls = genotypes.samples().is_some_and(|sources| sources.iter().all(|own| !own.is_empty()));
    let variants = ByVariant::new(plan, for_file)?.map(|own| own.plan((plan, &columns), all_have_calls));
    *plan = variants.transpose()?.flatten().map_or_else(|| grouped(plan, &columns), Ok)?;
    *metadata = columns.of_variants.iter().copied().map(of).chain([Some(genotypes)]).collect();
    Ok(true)
}

/// Groups any rows of calls by the columns of their variants.
fn grouped(plan: &LogicalPlan, columns: &Columns) -> Result<LogicalPlan> {
    const SAMPLES: &str = "__samples";
    let all = columns_of(plan);
    let keys = Vec::from_iter(columns.of_variants.iter().filter_map(|index| all.get(*index)).cloned());
    let added = columns.added_fields(plan, &all).map(|fields| (fields, "__added", ROW_FORMATS));
    let maps = Vec::from_iter([(column(plan, "format")?, "__calls", "genotypes")].into_iter().chain(added));
    let lists = maps.iter().map(|(values, list, _)| array_agg(values.clone()).alias(*list));
    let lists = lists.chain([array_agg(cast(column(plan, "sample")?, DataType::Utf8)).alias(SAMPLES)]);
    let rows = LogicalPlanBuilder::from(plan.clone()).aggregate(keys.clone(), lists)?.build()?;
    let maps = maps.iter().map(|(_, list, name)| {
        Ok(map_udf().call(vec![column(&rows, SAMPLES)?, column(&rows, list)?]).alias(*name))
    });
    let maps = maps.collect::<Result<Vec<_>>>()?;
    LogicalPlanBuilder::from(rows).project(keys.into_iter().chain(maps))?.build()
}
