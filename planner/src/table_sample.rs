//! `TABLESAMPLE`: a part of a table, chosen by chance.
//!
//! Where rows have a `qname`, its hash decides, so that all alignments of a fragment stay together. Hash and seed are
//! those of samtools: `TABLESAMPLE (25) REPEATABLE (42)` keeps what `samtools view -s 42.25` does.

use std::{
    hash::Hash,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};

use arrow::{
    array::{ArrayRef, AsArray, UInt64Array},
    compute::cast,
    datatypes::DataType,
};
use datafusion::{
    common::{Column, Result, hash_utils, plan_err},
    functions::expr_fn::random,
    functions_aggregate::expr_fn::max,
    functions_window::expr_fn::row_number,
    logical_expr::{
        Expr, ExprFunctionExt, LogicalPlan, LogicalPlanBuilder, lit,
        planner::{PlannedRelation, RelationPlanner, RelationPlannerContext, RelationPlanning},
        scalar_subquery,
    },
    prelude::col,
    sql::sqlparser::ast as sql,
};

use crate::functions::internal::Internal;

/// The column whose rows stay together.
const FRAGMENT: &str = "qname";
/// The name of the column that tells equal rows apart.
const COPY: &str = "__copy";

/// Plans tables with TABLESAMPLE and leaves all others to DataFusion; holds the next seed for a sample without one.
#[derive(Debug)]
pub(crate) struct Sampling(pub(crate) AtomicU32);

impl RelationPlanner for Sampling {
    fn plan_relation(
        &self,
        mut relation: sql::TableFactor,
        context: &mut dyn RelationPlannerContext,
    ) -> Result<RelationPlanning> {
        use sql::TableFactor::{Derived, Table};
        use sql::TableSampleKind::{AfterTableAlias, BeforeTableAlias};
        let sample = match &mut relation {
            Table { sample, .. } | Derived { sample, .. } => sample.take(),
            _ => None,
        };
        let Some(AfterTableAlias(sample) | BeforeTableAlias(sample)) = sample else {
            return Ok(RelationPlanning::Original(Box::new(relation)));
        };
        let plan = sampled(context.plan(relation)?, &sample, self.0.fetch_add(1, Ordering::Relaxed))?;
        Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(plan, None))))
    }
}

/// Returns a plan of the chosen rows alone.
fn sampled(plan: LogicalPlan, sample: &sql::TableSample, default_seed: u32) -> Result<LogicalPlan> {
    let Some(quantity) = &sample.quantity else { return plan_err!("TABLESAMPLE needs a size") };
    let size = quantity.value.to_string();
    let seed = sample.seed.as_ref().map(|seed| seed.value.to_string().parse::<u32>());
    let (Ok(size), Ok(seed)) = (size.parse::<f64>(), seed.transpose()) else {
        return plan_err!("`{sample}`: the size and the seed of a sample must be numbers");
    };
    let is_rows = quantity.unit == Some(sql::TableSampleUnit::Rows);
    let named = plan.schema().iter().filter(|(_, field)| field.name() == FRAGMENT);
    let names: Vec<Column> = named.map(|(table, field)| Column::new(table.cloned(), field.name())).collect();
    match <[_; 1]>::try_from(names) {
        Ok([name]) => {
            let seed = seed.unwrap_or(default_seed);
            let number = Number::Fragment(seed).call(vec![Expr::Column(name)]);
            if is_rows { first_fragments(plan, number, size as usize) } else { below(plan, number, size) }
        }
        Err(_) => of_rows(plan, seed, size, is_rows),
    }
}

/// The part of the rows whose number is small enough.
fn below(plan: LogicalPlan, number: Expr, percent: f64) -> Result<LogicalPlan> {
    // The bits of a hash that samtools compares.
    const STEPS: f64 = (1 << 24) as f64;
    if percent >= 100.0 {
        return Ok(plan);
    }
    let limit = ((percent / 100.0 * STEPS).ceil() as u64) << 40;
    LogicalPlanBuilder::from(plan).filter(number.lt(lit(limit)))?.build()
}

/// The fragments with the smallest numbers; the one that reaches the wanted number of rows is the last.
fn first_fragments(plan: LogicalPlan, number: Expr, rows: usize) -> Result<LogicalPlan> {
    let last = LogicalPlanBuilder::from(plan.clone())
        .project([number.clone().alias("number")])?
        .sort([col("number").sort(true, false)])?
        .limit(0, Some(rows))?
        .aggregate(Vec::<Expr>::new(), [max(col("number"))])?
        .build()?;
    LogicalPlanBuilder::from(plan).filter(number.lt_eq(scalar_subquery(Arc::new(last))))?.build()
}

/// Chooses rows one by one.
fn of_rows(plan: LogicalPlan, seed: Option<u32>, size: f64, is_rows: bool) -> Result<LogicalPlan> {
    let Some(seed) = seed else {
        let plan = LogicalPlanBuilder::from(plan);
        return if is_rows {
            plan.sort([random().sort(true, false)])?.limit(0, Some(size as usize))?.build()
        } else {
            plan.filter(random().lt(lit(size / 100.0)))?.build()
        };
    };
    // The order in which rows are read may differ from run to run. So a row is known by its values, and equal rows
    // by a number.
    let columns: Vec<Expr> = plan.schema().columns().into_iter().map(Expr::Column).collect();
    let values = Number::Row(0).call(columns.clone());
    let copy = row_number().partition_by(vec![values.clone()]).build()?.alias(COPY);
    let number = Number::Row(seed).call(vec![values, col(COPY)]);
    let numbered = LogicalPlanBuilder::from(plan).window([copy])?.build()?;
    let chosen = if is_rows {
        let sorted = LogicalPlanBuilder::from(numbered).sort([number.sort(true, false)])?;
        sorted.limit(0, Some(size as usize))?.build()?
    } else {
        below(numbered, number, size)?
    };
    LogicalPlanBuilder::from(chosen).project(columns)?.build()
}

/// A number that chance gives to a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Number {
    /// By the name of its fragment and a seed.
    Fragment(u32),
    /// By all its values and a seed.
    Row(u32),
}

impl Number {
    fn call(self, arguments: Vec<Expr>) -> Expr {
        let function = match self {
            Self::Fragment(seed) => Internal::new("sample_of_fragments", move |batch| {
                Ok(Arc::new(numbers_of(batch.column(0)?, scrambled(seed))?))
            }),
            Self::Row(seed) => Internal::new("sample_of_rows", move |batch| {
                let (state, mut hashes) =
                    (hash_utils::RandomState::with_seed(u64::from(seed)), vec![0; batch.rows]);
                hash_utils::create_hashes(&batch.columns, &state, &mut hashes)?;
                Ok(Arc::new(UInt64Array::from(hashes)))
            }),
        };
        function.returning(DataType::UInt64).with_key(self).call(arguments)
    }
}

fn numbers_of(names: &ArrayRef, seed: u32) -> Result<UInt64Array> {
    let names = cast(names, &DataType::Utf8)?;
    let names = names.as_string::<i32>();
    let number = |name: Option<&str>| {
        let hash = mixed(hash_of(name.unwrap_or("*")) ^ seed);
        // The bits that samtools compares come first.
        u64::from(hash.rotate_left(8)) << 32
    };
    Ok(names.iter().map(|name| Some(number(name))).collect())
}

/// The hash of a text in khash (`__ac_X31_hash_string`).
fn hash_of(name: &str) -> u32 {
    name.bytes().fold(0, |hash: u32, byte| hash.wrapping_mul(31).wrapping_add(u32::from(byte)))
}

/// The hash of a number in khash (`__ac_Wang_hash`).
const fn mixed(mut key: u32) -> u32 {
    key = key.wrapping_add(!(key << 15));
    key ^= key >> 10;
    key = key.wrapping_add(key << 3);
    key ^= key >> 6;
    key = key.wrapping_add(!(key << 11));
    key ^ key >> 16
}

/// The number that `samtools view -s` makes of a seed: the first of `rand()` after `srand(seed)`, as glibc has it.
fn scrambled(seed: u32) -> u32 {
    if seed == 0 {
        return 0;
    }
    const MODULUS: i64 = 0x7fff_ffff;
    let (mut state, mut word) = (vec![seed], i64::from(seed as i32));
    for _ in 1..31 {
        word = word * 16_807 % MODULUS;
        word += if word < 0 { MODULUS } else { 0 };
        state.push(word as u32);
    }
    state.extend_from_within(..3);
    for place in 34..345_usize {
        let earlier = |distance: usize| state.get(place - distance).copied().unwrap_or_default();
        state.push(earlier(31).wrapping_add(earlier(3)));
    }
    state.last().copied().unwrap_or_default() >> 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_become_the_numbers_of_glibc() {
        assert_eq!([1, 42, 4_000_000_000].map(scrambled), [1_804_289_383, 71_876_166, 1_111_130_805]);
    }
}
