//! `liftover`: intervals in the coordinates of another assembly, by the rules of UCSC's liftOver.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray as _, BooleanArray, Int64Array, RecordBatch, StringArray, StructArray},
    compute::cast as cast_array,
    datatypes::{DataType, Field, Fields, Int64Type},
};
use datafusion::{
    common::{Result, plan_datafusion_err, plan_err, utils::take_function_args},
    functions::core::expr_fn::get_field,
    logical_expr::{
        ColumnarValue, LogicalPlan, LogicalPlanBuilder, Volatility, cast, col, create_udf, lit, when,
    },
};
use genomdb_genome::alias_key;

use super::{
    Arguments, ParameterKind, TableFunction, TableParameter,
    list::{parameter, table},
    places::{column, interval, replaced},
};
use crate::functions::call;

pub(super) const FUNCTION: TableFunction = TableFunction {
    name: "liftover",
    parameters: &[
        table("table"),
        TableParameter { name: "chain", kind: ParameterKind::Rows, default: None },
        parameter("min_match", ParameterKind::Fraction, "0.95"),
    ],
    purpose: "Moves each row to another assembly, if exactly one chain of a chain file maps at least `min_match` of its bases. \
              Any other row stays in the result, with NULL coordinates and the reason in `unmapped`.",
    columns: "all of the table, original, unmapped",
    example: "liftover(peaks, 'hg19ToHg38.over.chain.gz')",
    reads_genotypes: false,
    plan,
};

/// Bases that a chain aligns without a gap.
struct Block {
    start: i64,
    end: i64,
    /// The largest end of this block and those before it.
    reach: i64,
    /// The index of its chain.
    chain: usize,
    /// The start in the other assembly, on the forward strand.
    target_start: i64,
}

/// The blocks of each contig in the order of their starts, and the contig and the direction of each chain.
#[derive(Default)]
struct Chains {
    blocks: HashMap<String, Vec<Block>>,
    targets: Vec<(String, bool)>,
}

/// The bases of an interval that one chain maps.
struct Mapped {
    chain: usize,
    bases: i64,
    start: i64,
    end: i64,
}

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    const LIFTED: &str = "__lifted";
    let (table, rows) = (arguments.table("table")?, arguments.rows("chain")?);
    let chains = Chains::read(&rows)
        .ok_or_else(|| plan_datafusion_err!("`chain` of `liftover` must be the rows of a chain file"))?;
    let Some(min_match) = arguments.fraction("min_match")?.filter(|share| (0.0..=1.0).contains(share)) else {
        return plan_err!("`min_match` of `liftover` must be from 0 to 1");
    };
    if column(&table, "pos").is_some() {
        return plan_err!(
            "`liftover` moves intervals, and would leave `pos`, alleles and CIGARs wrong: give it (SELECT chrom, start, end, … FROM t) without them"
        );
    }
    let [chrom, start, end] = interval(&table, "liftover")?;
    let place = vec![cast(chrom, DataType::Utf8), cast(start, DataType::Int64), cast(end, DataType::Int64)];
    let lift = Arc::new(move |values: &[ColumnarValue]| chains.lift_all(values, min_match));
    let types = vec![DataType::Utf8, DataType::Int64, DataType::Int64];
    let lifted = create_udf("liftover", types, DataType::Struct(fields()), Volatility::Immutable, lift)
        .call(place.clone());
    let field = |name: &str| get_field(col(LIFTED), name);
    let mut new = Vec::from(["chrom", "start", "end"].map(|name| (name, field(name))));
    if column(&table, "strand").is_some() {
        let strand = super::places::strand(&table, "liftover")?;
        let was = |sign: &str| field("is_reversed").and(strand.clone().eq(lit(sign)));
        new.push(("strand", when(was("+"), lit("-")).when(was("-"), lit("+")).otherwise(strand.clone())?));
    }
    let added = [call("region", place)?.alias("original"), field("unmapped").alias("unmapped")];
    let (own, columns) = (replaced(&table, &[]), replaced(&table, &new));
    let rows = LogicalPlanBuilder::from(table).project(own.into_iter().chain([lifted.alias(LIFTED)]))?;
    rows.project(columns.into_iter().chain(added))?.build()
}

fn fields() -> Fields {
    use DataType::{Boolean, Int64, Utf8};
    let fields =
        [("chrom", Utf8), ("start", Int64), ("end", Int64), ("is_reversed", Boolean), ("unmapped", Utf8)];
    fields.into_iter().map(|(name, data_type)| Field::new(name, data_type, true)).collect()
}

impl Chains {
    /// Reads pairs of intervals of the same length, named for their chains; `None` for other rows.
    fn read(rows: &RecordBatch) -> Option<Self> {
        let of = |name, data_type| cast_array(rows.column_by_name(name)?, data_type).ok();
        let [contigs, names] = [of("chrom", &DataType::Utf8)?, of("name", &DataType::Utf8)?];
        let [starts, ends] = [of("start", &DataType::Int64)?, of("end", &DataType::Int64)?];
        let (mut chains, mut numbers) = (Self::default(), HashMap::new());
        for (row, attributes) in rows.column_by_name("attributes")?.as_map_opt()?.iter().enumerate() {
            let attributes = attributes?;
            let [keys, values] =
                [0, 1].map(|index| cast_array(attributes.column(index), &DataType::Utf8).ok());
            let (keys, values) = (keys?, values?);
            let value = |key| {
                Some(
                    values
                        .as_string::<i32>()
                        .value(keys.as_string::<i32>().iter().position(|own| own == Some(key))?),
                )
            };
            let [start, end] = [&starts, &ends].map(|column| column.as_primitive::<Int64Type>().value(row));
            let (target_start, target_end): (i64, i64) =
                (value("start2")?.parse().ok()?, value("end2")?.parse().ok()?);
            if target_end.checked_sub(target_start)? != end.checked_sub(start)? {
                return None;
            }
            let target = (value("chrom2")?.to_owned(), value("strand2")? == "-");
            let chain =
                *numbers.entry((names.as_string::<i32>().value(row), target.clone())).or_insert_with(|| {
                    chains.targets.push(target);
                    chains.targets.len() - 1
                });
            let blocks =
                chains.blocks.entry(alias_key(contigs.as_string::<i32>().value(row)).to_owned()).or_default();
            blocks.push(Block { start, end, reach: end, chain, target_start });
        }
        for blocks in chains.blocks.values_mut() {
            blocks.sort_unstable_by_key(|block| block.start);
            blocks.iter_mut().fold(0, |reach, block| {
                block.reach = block.end.max(reach);
                block.reach
            });
        }
        Some(chains)
    }

    fn is_reversed(&self, chain: usize) -> bool {
        self.targets.get(chain).is_some_and(|(_, is_reversed)| *is_reversed)
    }

    /// Maps one interval, or returns the reason why it has no place. An empty one goes with the base after it.
    fn lift(
        &self,
        contig: &str,
        (start, own_end): (i64, i64),
        min_match: f64,
    ) -> Result<Mapped, &'static str> {
        let (blocks, end) =
            (self.blocks.get(alias_key(contig)).ok_or("deleted")?, own_end.max(start.saturating_add(1)));
        let before = blocks.iter().take(blocks.partition_point(|block| block.start < end)).rev();
        let mut found: Vec<Mapped> = Vec::new();
        for block in before.take_while(|block| block.reach > start).filter(|block| block.end > start) {
            let (first, last) = (start.max(block.start), end.min(block.end));
            let offset = if self.is_reversed(block.chain) { block.end - last } else { first - block.start };
            let (start, bases) = (block.target_start + offset, last - first);
            match found.iter_mut().find(|mapped| mapped.chain == block.chain) {
                Some(own) => {
                    (own.start, own.end, own.bases) =
                        (own.start.min(start), own.end.max(start + bases), own.bases + bases)
                }
                None => found.push(Mapped { chain: block.chain, bases, start, end: start + bases }),
            }
        }
        let chains = found.len();
        found.retain(|mapped| mapped.bases as f64 >= min_match * (end as f64 - start as f64));
        match (found.pop(), found.is_empty(), chains) {
            (Some(only), true, _) if own_end > start => Ok(only),
            (Some(only), true, _) if self.is_reversed(only.chain) => Ok(Mapped { start: only.end, ..only }),
            (Some(only), true, _) => Ok(Mapped { end: only.start, ..only }),
            (Some(_), false, _) => Err("duplicated"),
            (None, _, 0) => Err("deleted"),
            (None, _, 1) => Err("partially deleted"),
            (None, ..) => Err("split"),
        }
    }

    fn lift_all(&self, values: &[ColumnarValue], min_match: f64) -> Result<ColumnarValue> {
        let [contigs, starts, ends] =
            take_function_args("liftover", ColumnarValue::values_to_arrays(values)?)?;
        let intervals = starts.as_primitive::<Int64Type>().iter().zip(ends.as_primitive::<Int64Type>());
        let rows = contigs.as_string::<i32>().iter().zip(intervals).map(|(contig, (start, end))| {
            let (contig, interval) = contig.zip(start.zip(end)).ok_or("unplaced")?;
            self.lift(contig, interval, min_match)
        });
        let rows: Vec<_> = rows.collect();
        let mapped = || rows.iter().map(|row| row.as_ref().ok());
        let columns: Vec<ArrayRef> = vec![
            Arc::new(mapped().map(|row| Some(&self.targets.get(row?.chain)?.0)).collect::<StringArray>()),
            Arc::new(mapped().map(|row| Some(row?.start)).collect::<Int64Array>()),
            Arc::new(mapped().map(|row| Some(row?.end)).collect::<Int64Array>()),
            Arc::new(mapped().map(|row| Some(self.is_reversed(row?.chain))).collect::<BooleanArray>()),
            Arc::new(rows.iter().map(|row| row.as_ref().err()).collect::<StringArray>()),
        ];
        Ok(ColumnarValue::Array(Arc::new(StructArray::try_new(fields(), columns, None)?)))
    }
}
