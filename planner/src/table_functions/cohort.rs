//! `cohort(t)`: one row for each site, with the calls of all sources.

use std::sync::Arc;

use arrow::{
    array::{Array as _, AsArray as _, ListArray, UInt8Array},
    datatypes::{DataType, Field, Fields, Int64Type},
};
use datafusion::{
    common::{
        Result, internal_datafusion_err,
        tree_node::{Transformed, TreeNode as _},
        utils::take_function_args,
    },
    functions::core::expr_fn::get_field,
    logical_expr::{
        ColumnarValue, Expr, LogicalPlan, LogicalPlanBuilder, Volatility, cast, create_udf, lit,
        utils::split_conjunction,
    },
};
use genomdb_genome::{
    schema::alignment::dictionary,
    variant::{PROVISIONAL, RecordKind, Section},
};

use super::{
    Arguments, ParameterType, TableFunctionDef,
    coordinates::column,
    list::{KARYOTYPE, parameter, table},
    variants::{Variants, named},
};
use crate::{
    alleles::describe::{described, has_provisional},
    column_metadata::field_keys::MERGED,
    functions::{calls_of, internal::Internal},
    interval_node::{
        IntervalNode,
        analysis::{CohortOptions, FieldDefinitions},
        computation::Computation,
        operator_spec::{Division, OperatorSpec},
    },
    lineage::shown,
    traversal::Traversal as _,
};

/// The columns whose values are merged if a query reads them.
const MERGED_COLUMNS: [&str; 5] = ["id", "qual", "filter", "info", "genotypes"];

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: "cohort",
    parameters: &[
        table("table"),
        parameter("absent", ParameterType::Word(&["missing", "reference"]), "'missing'"),
        parameter("min_gq", ParameterType::Number, "0"),
        parameter("min_depth", ParameterType::Number, "0"),
        parameter("blocks", ParameterType::Truth, "false"),
        KARYOTYPE,
        parameter("multiallelic", ParameterType::Truth, "NULL"),
    ],
    purpose: "Merges the records of all files into one row for each site, as `bcftools merge` does. A sample without a \
              record there has the call of its gVCF reference block, if that meets the thresholds, and is otherwise `absent`.",
    columns: "those of a table of variants",
    example: "cohort(calls, absent => 'reference')",
    reads_genotypes: true,
    plan,
};

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    const KIND: &str = "__kind";
    let mut variants = Variants::from_files(arguments)?;
    if arguments.text("absent") == Some("reference") || arguments.gives("karyotype") {
        variants = variants.with_karyotype(arguments)?;
    }
    let [reference, alternatives] = variants.alleles()?;
    let interval = [variants.typed("start", DataType::Int64)?, variants.typed("end", DataType::Int64)?];
    let kind = kind_of(
        interval.into_iter().chain([reference.clone(), alternatives.clone()]).map(Expr::unalias).collect(),
    );
    let flags =
        [is_provisional(&variants.plan).alias("__provisional"), block_lengths(&variants)?.alias("__lengths")];
    let own = variants.plan.schema().columns().into_iter().map(Expr::Column);
    variants.plan =
        LogicalPlanBuilder::from(variants.plan).project(own.chain([kind.alias(KIND)]))?.build()?;
    variants.mask_weak_calls(arguments, named(KIND).not_eq(lit(RecordKind::Variant as u8)))?;

    let info = column(&variants.plan, "info").and_then(|info| arguments.metadata(&info, &variants.plan));
    let options = CohortOptions {
        samples: variants.samples()?,
        is_absent_reference: arguments.gives("absent").then(|| arguments.text("absent") == Some("reference")),
        has_blocks: arguments.is("blocks"),
        definitions: [info.and_then(|info| info.definitions), variants.metadata.definitions.clone()]
            .map(FieldDefinitions),
        filters: Vec::new(),
    };
    let is_multiallelic = match arguments.gives("multiallelic") {
        true => arguments.is("multiallelic"),
        false => !needs_single_alts(&variants.plan, &options.definitions)?,
    };
    let source = match column(&variants.plan, "source") {
        Some(_) => variants.typed("source", dictionary())?,
        None => cast(lit("the table"), dictionary()).alias("__source"),
    };
    let merged: Vec<_> = MERGED_COLUMNS.into_iter().filter_map(|name| column(&variants.plan, name)).collect();
    let alternatives =
        described(alternatives.unalias(), column(&variants.plan, "info"), variants.plan.schema())
            .alias("__alt");
    let sites = variants.analysed(
        OperatorSpec::cohort(Arc::new(options), is_multiallelic),
        [named(KIND), reference, alternatives, source].into_iter().chain(flags).chain(merged),
    )?;
    let names = ["chrom", "start", "end", "pos", "id", "ref", "alt", "qual", "filter", "info"];
    let shown = names.into_iter().filter_map(|name| column(&sites, name));
    let genotypes = crate::column_metadata::field_keys::stepped(named("genotypes"), sites.schema(), MERGED)?;
    let shown: Vec<Expr> =
        shown.chain([genotypes, cast(lit("cohort"), dictionary()).alias("source")]).collect();
    LogicalPlanBuilder::from(sites).project(shown)?.build()
}

/// Returns the fields of a table's `info`, or of each call in its `genotypes`.
fn fields_of(rows: &LogicalPlan, name: &str) -> Fields {
    let data_type = rows.schema().field_with_unqualified_name(name).ok().map(|field| field.data_type());
    match data_type.map(|own| calls_of(own).map_or(own, |call| call.data_type())) {
        Some(DataType::Struct(fields)) => fields.clone(),
        _ => Fields::empty(),
    }
}

/// Whether a table has a field that cannot hold the values of several ALTs, as the dosages of Minimac.
fn needs_single_alts(rows: &LogicalPlan, [info, format]: &[FieldDefinitions; 2]) -> Result<bool> {
    for (name, section, definitions) in
        [("info", Section::Info, info), ("genotypes", Section::Format, format)]
    {
        // Only a field that seems to be such a one is worth reading the headers of all files.
        let (fields, by_names) =
            (DataType::Struct(fields_of(rows, name)), FieldDefinitions(None).rules(section)?);
        if by_names.needs_single_alts(&fields) && definitions.rules(section)?.needs_single_alts(&fields) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_provisional(rows: &LogicalPlan) -> Expr {
    let info = column(rows, "info").filter(|_| has_provisional(&fields_of(rows, "info")));
    info.map_or(lit(false), |info| get_field(info, PROVISIONAL))
}

/// Returns the length of each sample's reference block (VCF 4.5 § 1.6.2), if the samples of a record may differ in it.
fn block_lengths(variants: &Variants) -> Result<Expr> {
    let has_lengths = fields_of(&variants.plan, "genotypes")
        .find("LEN")
        .is_some_and(|(_, own)| own.data_type().is_integer());
    if !has_lengths || variants.metadata.samples_by_source().all(|samples| samples.len() <= 1) {
        return Ok(Expr::default());
    }
    let function = Internal::new("block_lengths", |batch| {
        let maps = batch.column(0)?.as_map();
        let lengths = maps.values().as_struct().column_by_name("LEN");
        let lengths = lengths.ok_or_else(|| internal_datafusion_err!("the calls have no LEN"))?;
        let element = Arc::new(Field::new_list_field(lengths.data_type().clone(), true));
        Ok(Arc::new(ListArray::try_new(
            element,
            maps.offsets().clone(),
            Arc::clone(lengths),
            maps.nulls().cloned(),
        )?))
    });
    Ok(function
        .returning(DataType::new_list(DataType::Int64, true))
        .with_key(())
        .call([variants.column("genotypes")?]))
}

/// Returns the [`RecordKind`] of each row, by its start, end, REF and ALT.
fn kind_of(arguments: Vec<Expr>) -> Expr {
    const NAME: &str = "record_kind";
    let kinds = |arguments: &[ColumnarValue]| {
        let [starts, ends, references, alternatives] =
            take_function_args(NAME, ColumnarValue::values_to_arrays(arguments)?)?;
        let (starts, ends) = (starts.as_primitive::<Int64Type>(), ends.as_primitive::<Int64Type>());
        let (references, lists) = (references.as_string::<i32>(), alternatives.as_list::<i32>());
        let alleles = lists.values().as_string::<i32>();
        let kinds = lists.value_offsets().array_windows().enumerate().map(|(row, [first, end])| {
            let own = (*first as usize..*end as usize)
                .filter(|index| lists.is_valid(row) && alleles.is_valid(*index));
            let has_end =
                ends.value(row).saturating_sub(starts.value(row)) > references.value_length(row).into();
            RecordKind::of(own.map(|index| alleles.value(index)), has_end) as u8
        });
        Ok(ColumnarValue::Array(Arc::new(UInt8Array::from_iter_values(kinds))))
    };
    let types =
        vec![DataType::Int64, DataType::Int64, DataType::Utf8, DataType::new_list(DataType::Utf8, true)];
    create_udf(NAME, types, DataType::UInt8, Volatility::Immutable, Arc::new(kinds)).call(arguments)
}

/// Tells each cohort the conditions on its coordinates that are above it, so that it reads only what these sites need.
///
/// # Errors
///
/// If a node cannot be built again, which is a bug.
pub fn with_cohort_filters(plan: LogicalPlan) -> Result<LogicalPlan> {
    let plan = plan.rewrite_down(|node| match node {
        LogicalPlan::Filter(mut filter) => {
            let is_of_coordinates = |term: &&Expr| {
                !term.is_volatile()
                    && term.column_refs().iter().all(|column| COORDINATES.contains(&column.name.as_str()))
            };
            let terms =
                split_conjunction(&filter.predicate).into_iter().filter(is_of_coordinates).cloned().collect();
            let input = filtered(&filter.input, terms)?;
            let is_changed = input.is_some();
            filter.input = input.map_or(filter.input, Arc::new);
            Ok(Transformed::new_transformed(LogicalPlan::Filter(filter), is_changed))
        }
        other => Ok(Transformed::no(other)),
    })?;
    Ok(plan.data)
}

const COORDINATES: [&str; 4] = ["chrom", "start", "end", "pos"];

/// Returns a plan that is a cohort, or shows the coordinates of one, with more filters.
fn filtered(plan: &LogicalPlan, terms: Vec<Expr>) -> Result<Option<LogicalPlan>> {
    let input = match plan {
        LogicalPlan::Extension(extension) => {
            let Some(node) = extension.node.as_any().downcast_ref::<IntervalNode>() else { return Ok(None) };
            let Computation::Cohort { options, is_multiallelic } = &node.spec().computation else {
                return Ok(None);
            };
            let options = CohortOptions {
                filters: [options.filters.clone(), terms].concat(),
                ..CohortOptions::clone(options)
            };
            let inputs = plan.inputs().into_iter().cloned().collect();
            let computation =
                Computation::Cohort { options: Arc::new(options), is_multiallelic: *is_multiallelic };
            return IntervalNode::plan(OperatorSpec { computation, ..node.spec().clone() }, inputs).map(Some);
        }
        LogicalPlan::Filter(filter) => &filter.input,
        LogicalPlan::Projection(projection) => {
            let mut columns = projection.expr.iter().zip(projection.schema.fields());
            let is_renamed = |(expr, field): (&Expr, &arrow::datatypes::FieldRef)| {
                COORDINATES.contains(&field.name().as_str())
                    && expr.clone().unalias().try_as_col().is_none_or(|column| column.name != *field.name())
            };
            if columns.any(is_renamed) {
                return Ok(None);
            }
            &projection.input
        }
        _ => return Ok(None),
    };
    let input = filtered(input, terms)?;
    input
        .map(|input| Ok(plan.clone().map_children(|_| Ok(Transformed::yes(input.clone())))?.data))
        .transpose()
}

/// Makes the cohort that a plan shows give a row for each of some `positions`, and none that overlaps no position.
/// `None` unless the plan has all rows of a cohort, or all of a region.
pub(super) fn at_positions(plan: &LogicalPlan, positions: &LogicalPlan) -> Result<Option<LogicalPlan>> {
    let keeps = |name: &str| {
        let below = plan.schema().index_of_column_by_name(None, name).and_then(|index| shown(plan, index));
        below
            .zip(plan.inputs().first())
            .is_some_and(|((_, index), input)| input.schema().field(index).name() == name)
    };
    let input = match plan {
        LogicalPlan::Extension(extension) => {
            let node = extension.node.as_any().downcast_ref::<IntervalNode>().filter(|node| node.is_cohort());
            let Some(node) = node else { return Ok(None) };
            let spec = OperatorSpec { division: Division::Undivided, ..node.spec().clone() };
            return IntervalNode::plan(spec, plan.inputs().into_iter().chain([positions]).cloned().collect())
                .map(Some);
        }
        LogicalPlan::Filter(filter)
            if filter.predicate.column_refs().iter().all(|own| COORDINATES.contains(&own.name.as_str())) =>
        {
            &filter.input
        }
        LogicalPlan::Projection(projection) if keeps("chrom") && keeps("start") => &projection.input,
        LogicalPlan::SubqueryAlias(alias) => &alias.input,
        LogicalPlan::Unnest(unnest) => &unnest.input,
        _ => return Ok(None),
    };
    let Some(input) = at_positions(input, positions)? else { return Ok(None) };
    Ok(Some(plan.clone().map_children(|_| Ok(Transformed::yes(input.clone())))?.data))
}
