//! `liftover`: intervals in the coordinates of another assembly, by the rules of UCSC's liftOver.

mod chains;
mod variants;

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, BooleanArray, Int64Array, StringArray, StructArray},
    datatypes::{DataType, Field, Fields},
};
use datafusion::{
    common::{Result, plan_datafusion_err, plan_err, tree_node::TreeNode as _},
    functions::core::expr_fn::get_field,
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, cast, col, lit, when},
};
use genomdb_genome::feature::{IntervalChange, attribute, set_attribute};

use self::chains::{Chains, Mapped};
use super::{
    Arguments, ParameterDef, ParameterType, TableFunctionDef,
    coordinates::{column, interval, replaced},
    dependents::{Attributes, typed, with_parts},
    list::{REFERENCE, parameter, table},
};
use crate::{
    functions::{
        attribute_access::is_string_map,
        call,
        internal::{Batch, Internal, value},
    },
    interval_node::IntervalNode,
    lineage::shown,
};

/// The column with the new coordinates of each row, and the values that depend on them.
pub(super) const LIFTED: &str = "__lifted";

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: "liftover",
    parameters: &[
        table("table"),
        ParameterDef { name: "chain", kind: ParameterType::Rows, default: None },
        parameter("min_match", ParameterType::Fraction, "0.95"),
        REFERENCE,
    ],
    purpose: "Moves each row to another assembly, if exactly one chain of a chain file maps at least `min_match` of its bases. \
              Any other row stays in the result, with NULL coordinates and the reason in `unmapped`. Variants need the `reference` of the new assembly.",
    columns: "all of the table, original, unmapped; for variants also swapped",
    example: "liftover(peaks, 'hg19ToHg38.over.chain.gz')",
    reads_genotypes: false,
    plan,
};

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let (table, rows) = (with_parts(arguments.table("table")?)?, arguments.rows("chain")?);
    let chains = Chains::read(&rows)
        .ok_or_else(|| plan_datafusion_err!("`chain` of `liftover` must be the rows of a chain file"))?;
    let Some(min_match) = arguments.fraction("min_match")?.filter(|share| (0.0..=1.0).contains(share)) else {
        return plan_err!("`min_match` of `liftover` must be from 0 to 1");
    };
    let [chrom, start, end] = interval(&table, "liftover")?;
    let place = vec![cast(chrom, DataType::Utf8), cast(start, DataType::Int64), cast(end, DataType::Int64)];
    let has = |name| column(&table, name).is_some();
    let mut new = Vec::from(["chrom", "start", "end"].map(|name| (name, field(name))));
    let mut added =
        vec![call("region", place.clone())?.alias("original"), field("unmapped").alias("unmapped")];
    let lifted = if has("ref")
        && has("alt")
        && (has("pos") || has("info") || has("genotypes") || arguments.gives("reference"))
    {
        added.push(variants::is_swapped().alias("swapped"));
        variants::plan(arguments, &table, (chains, place), &mut new)?
    } else if ["pos", "cigar", "mate_pos", "mate_start"].into_iter().any(has) {
        return plan_err!(
            "`liftover` moves intervals and variants, and would leave `pos` and CIGARs wrong: give it (SELECT chrom, start, end, … FROM t) without them"
        );
    } else {
        let attributes = typed(&table, "attributes", is_string_map);
        let data_type =
            attributes.as_ref().map_or(Ok(DataType::Boolean), |own| own.get_type(table.schema()))?;
        new.extend(attributes.is_some().then(|| ("attributes", field("values"))));
        let function = Internal::new("liftover", move |batch| lift_features(batch, &chains, min_match));
        function.returning(DataType::Struct(fields(data_type))).call(place.into_iter().chain(attributes))
    };
    if column(&table, "strand").is_some() {
        let strand = super::coordinates::strand(&table, "liftover")?;
        let was = |sign: &str| field("is_reversed").and(strand.clone().eq(lit(sign)));
        new.push(("strand", when(was("+"), lit("-")).when(was("-"), lit("+")).otherwise(strand.clone())?));
    }
    let (own, columns) = (replaced(&table, &[]), replaced(&table, &new));
    let rows = LogicalPlanBuilder::from(table).project(own.into_iter().chain([lifted.alias(LIFTED)]))?;
    rows.project(columns.into_iter().chain(added))?.build()
}

fn field(name: &str) -> Expr {
    get_field(col(LIFTED), name)
}

/// Whether a column of a plan has contigs of another assembly than those of the plan's tables.
pub(crate) fn is_lifted(plan: &LogicalPlan, column: usize) -> bool {
    let below = |input: &LogicalPlan, expr: &Expr| {
        let is_own = |own: &&datafusion::common::Column| {
            own.name == LIFTED
                || input.schema().maybe_index_of_column(own).is_some_and(|index| is_lifted(input, index))
        };
        expr.column_refs().iter().any(is_own)
    };
    let origin = match plan {
        LogicalPlan::Projection(own) => {
            return own.expr.get(column).is_some_and(|expr| below(&own.input, expr));
        }
        LogicalPlan::Extension(own) => {
            own.node.as_any().downcast_ref::<IntervalNode>().and_then(|node| node.origin(column))
        }
        _ => shown(plan, column).and_then(|(input, column)| Some((*plan.inputs().get(input)?, column))),
    };
    let has_any =
        || plan.exists(|node| Ok(node.schema().has_column_with_unqualified_name(LIFTED))).unwrap_or(true);
    origin.map_or_else(has_any, |(input, column)| is_lifted(input, column))
}

fn fields(values: DataType) -> Fields {
    use DataType::{Boolean, Int64, Utf8};
    let fields = [
        ("chrom", Utf8),
        ("start", Int64),
        ("end", Int64),
        ("is_reversed", Boolean),
        ("unmapped", Utf8),
        ("values", values),
    ];
    fields.into_iter().map(|(name, data_type)| Field::new(name, data_type, true)).collect()
}

/// Returns the column [`LIFTED`].
fn lifted(chains: &Chains, rows: &[Result<Mapped, &str>], values: ArrayRef) -> Result<ArrayRef> {
    let (mapped, fields) = (|| rows.iter().map(|row| row.ok()), fields(values.data_type().clone()));
    let columns: Vec<ArrayRef> = vec![
        Arc::new(mapped().map(|row| Some(chains.contig(row?.chain))).collect::<StringArray>()),
        Arc::new(mapped().map(|row| Some(row?.start)).collect::<Int64Array>()),
        Arc::new(mapped().map(|row| Some(row?.end)).collect::<Int64Array>()),
        Arc::new(mapped().map(|row| Some(chains.is_reversed(row?.chain))).collect::<BooleanArray>()),
        Arc::new(rows.iter().map(|row| row.err()).collect::<StringArray>()),
        values,
    ];
    Ok(Arc::new(StructArray::try_new(fields, columns, None)?))
}

fn lift_features(batch: &Batch, chains: &Chains, min_match: f64) -> Result<ArrayRef> {
    let (contigs, starts, ends) = (batch.strings(0)?, batch.integers(1)?, batch.integers(2)?);
    let (attributes, mut changed) =
        (batch.columns.get(3).map(Attributes::new).transpose()?, vec![None; batch.rows]);
    let rows = changed.iter_mut().enumerate().map(|(row, changed)| {
        let (contig, old) =
            value(&contigs, row).zip(value(&starts, row).zip(value(&ends, row))).ok_or("unplaced")?;
        let new = chains.lift(contig, old, min_match)?;
        if let Some(mut pairs) = attributes.as_ref().and_then(|own| own.dependent(row)) {
            let part = |part| chains.by(new.chain, contig, part).map(|own| (own.start, own.end));
            IntervalChange::moved(old, (new.start, new.end), &part).follow(&mut pairs)?;
            // PAF has the length of its contig, which the chains do not tell.
            attribute(&pairs, "target_length").map_or(Ok(()), |_| Err("alignment to another sequence"))?;
            lift_second(&mut pairs, chains, min_match)?;
            *changed = Some(pairs);
        }
        Ok(new)
    });
    let rows: Vec<_> = rows.collect();
    let values = attributes.map(|own| own.replaced(&changed)).transpose()?;
    lifted(chains, &rows, values.unwrap_or_else(|| Arc::new(BooleanArray::new_null(batch.rows))))
}

/// Moves the second interval of a BEDPE, if it is known.
fn lift_second(pairs: &mut [(String, String)], chains: &Chains, min_match: f64) -> Result<(), &'static str> {
    const UNMAPPED: &str = "second interval unmapped";
    let Some(contig) = attribute(pairs, "chrom2").filter(|contig| *contig != ".") else { return Ok(()) };
    let [start, end] = ["start2", "end2"].map(|key| attribute(pairs, key)?.trim().parse().ok());
    let new = chains.lift(contig, start.zip(end).ok_or(UNMAPPED)?, min_match).or(Err(UNMAPPED))?;
    set_attribute(pairs, "chrom2", chains.contig(new.chain));
    set_attribute(pairs, "start2", new.start);
    set_attribute(pairs, "end2", new.end);
    match attribute(pairs, "strand2").filter(|_| chains.is_reversed(new.chain)) {
        Some("+") => set_attribute(pairs, "strand2", "-"),
        Some("-") => set_attribute(pairs, "strand2", "+"),
        _ => {}
    }
    Ok(())
}
