//! `fragments`: the forward read of a proper pair stands for it, so no mate is searched.

use std::sync::Arc;

use arrow::{array::BooleanArray, datatypes::DataType};
use datafusion::{
    common::Result,
    logical_expr::{LogicalPlan, LogicalPlanBuilder, cast, lit, when},
};

use super::{
    Arguments, ParameterType, TableFunctionDef,
    coordinates::needed,
    list::{BY, parameter, table},
    reads::key_name,
};
use crate::functions::{
    call,
    internal::{Internal, value},
};

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: "fragments",
    parameters: &[table("table"), parameter("tn5", ParameterType::Truth, "false"), BY],
    purpose: "Returns an interval for each proper pair, from the first base of one mate to that of the other; `tn5` moves \
              its ends by +4 and -5 to the insertion sites of ATAC-seq.",
    columns: "chrom, start, end, name, length, strand",
    example: "fragments(reads, tn5 => true)",
    reads_genotypes: false,
    plan,
};

const COLUMNS: [&str; 6] = ["chrom", "start", "end", "name", "length", "strand"];

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let reads = arguments.table("table")?;
    let of = |name| needed(&reads, FUNCTION.name, name);
    let (left, right) = if arguments.is("tn5") { (4_i64, 5_i64) } else { (0, 0) };
    let [start, length] = [of("start")?, of("tlen")?].map(|own| cast(own, DataType::Int64));
    let values = [
        of("chrom")?,
        if left == 0 { start.clone() } else { start.clone() + lit(left) },
        start + length.clone() - lit(right),
        of("qname")?,
        length.clone() - lit(left + right),
        when(call("flags_all", vec![of("flag")?, lit(0x80)])?, lit("-")).otherwise(lit("+"))?,
    ];
    let key = key_name(arguments, &COLUMNS)?.zip(arguments.key()).map(|(name, key)| key.alias(name));
    let columns = key.into_iter().chain(values.into_iter().zip(COLUMNS).map(|(own, name)| own.alias(name)));
    let is_first = begins_fragment(left + right).call([of("flag")?, length]);
    LogicalPlanBuilder::from(reads).filter(is_first)?.project(columns)?.build()
}

/// Returns the test of FLAG and TLEN for the forward read of a pair that is longer than the bases which are `cut` off.
fn begins_fragment(cut: i64) -> Internal {
    let test = Internal::new("begins_fragment", move |batch| {
        let (flags, lengths, mut unpaired, mut short) = (batch.integers(0)?, batch.integers(1)?, 0, 0);
        let tests = (0..batch.rows).map(|row| {
            let (flag, length) = (value(&flags, row).unwrap_or(4), value(&lengths, row).unwrap_or(0));
            // Paired, proper, both mapped and primary, with only the mate or only this read on the reverse strand.
            let (is_forward, is_reverse) =
                (flag & 0x93f == 0x23 && length > 0, flag & 0x93f == 0x13 && length < 0);
            unpaired += u64::from(flag & 0x904 == 0 && !is_forward && !is_reverse);
            short += u64::from(is_forward && length <= cut);
            Some(is_forward && length > cut)
        });
        let tests = tests.collect::<BooleanArray>();
        batch.warnings.skipped(
            "`fragments` skipped mapped reads that are in no proper, inward pair",
            unpaired,
            None,
        )?;
        batch.warnings.skipped(
            "`fragments` skipped pairs of which the Tn5 shift leaves no base",
            short,
            None,
        )?;
        Ok(Arc::new(tests))
    });
    test.returning(DataType::Boolean).with_key(cut)
}
