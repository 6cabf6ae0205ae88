//! `fragments`: one read of a proper pair stands for it, so no mate is searched.
//!
//! That is the forward read, unless the reverse one begins before it. Only the reverse read of such a dovetailed pair
//! knows where the fragment ends: aligners differ in the sign and the size of its TLEN.

use std::sync::Arc;

use arrow::{array::BooleanArray, datatypes::DataType};
use datafusion::{
    common::Result,
    logical_expr::{LogicalPlan, LogicalPlanBuilder, cast, lit, when},
};

use super::{
    Arguments, ParameterType, TableFunctionDef,
    coordinates::{needed, optional},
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

const REVERSE: u16 = 0x10;
const READ_2: u16 = 0x80;

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let reads = arguments.table("table")?;
    let of = |name| needed(&reads, FUNCTION.name, name);
    let (left, right) = if arguments.is("tn5") { (4_i64, 5_i64) } else { (0, 0) };
    let [start, length] = [of("start")?, of("tlen")?].map(|own| cast(own, DataType::Int64));
    let [end, mate_start] = ["end", "mate_start"].map(|name| optional(&reads, name, DataType::Int64));
    let has = |flag: u16| call("flags_all", vec![of("flag")?, lit(flag)]);
    // With a negative TLEN, the mates have read through the fragment, and TLEN includes the clipped adapter.
    let is_clipped = optional(&reads, "cigar", DataType::Utf8).like(lit("%S"));
    let from = when(has(REVERSE)?, mate_start.clone()).otherwise(start.clone())? + lit(left);
    let to = when(has(REVERSE)?, end.clone())
        .when(length.clone().gt(lit(0)), start.clone() + length.clone())
        .when(is_clipped.and(end.clone().is_not_null()), end.clone())
        .otherwise(start.clone() - length.clone())?
        - lit(right);
    let values = [
        of("chrom")?,
        from.clone(),
        to.clone(),
        of("qname")?,
        to.clone() - from.clone(),
        when(has(REVERSE)?.not_eq(has(READ_2)?), lit("-")).otherwise(lit("+"))?,
    ];
    let key = key_name(arguments, &COLUMNS)?.zip(arguments.key()).map(|(name, key)| key.alias(name));
    let columns = key.into_iter().chain(values.into_iter().zip(COLUMNS).map(|(own, name)| own.alias(name)));
    let is_chosen = stands_for_pair().call([of("flag")?, length, start, end, mate_start, to - from]);
    LogicalPlanBuilder::from(reads).filter(is_chosen)?.project(columns)?.build()
}

/// The part that a record has in its fragment.
#[derive(PartialEq)]
enum Role {
    StandsForPair,
    None,
    /// So many mapped reads are in no proper, inward pair.
    Unpaired(u64),
}

/// Returns the role of a record. `positions` are its start, its end and the start of its mate, if all are known.
fn role(flag: i64, tlen: i64, positions: Option<[i64; 3]>) -> Role {
    // Paired, proper, both mapped and primary, with only the mate or only this read on the reverse strand.
    let (is_forward, is_reverse) = (flag & 0x93f == 0x23 && tlen != 0, flag & 0x93f == 0x13 && tlen != 0);
    match positions {
        Some([start, _, mate]) if is_forward && start <= mate => Role::StandsForPair,
        Some([start, end, mate]) if is_reverse && start < mate => {
            if mate < end {
                Role::StandsForPair
            } else {
                Role::Unpaired(2)
            }
        }
        Some(_) if is_forward || is_reverse => Role::None,
        None if is_forward && tlen > 0 => Role::StandsForPair,
        None if is_reverse && tlen < 0 => Role::None,
        _ => Role::Unpaired(u64::from(flag & 0x904 == 0)),
    }
}

/// Returns the test of FLAG, TLEN, start, end, the mate's start and the length of the fragment.
fn stands_for_pair() -> Internal {
    let test = Internal::new("stands_for_pair", move |batch| {
        let [flags, tlens, starts, ends, mates, lengths] =
            [0, 1, 2, 3, 4, 5].map(|index| batch.integers(index));
        let (flags, tlens, starts, ends, mates, lengths) = (flags?, tlens?, starts?, ends?, mates?, lengths?);
        let (mut unpaired, mut short) = (0, 0);
        let tests = (0..batch.rows).map(|row| {
            let positions = (|| Some([value(&starts, row)?, value(&ends, row)?, value(&mates, row)?]))();
            let role = role(value(&flags, row).unwrap_or(4), value(&tlens, row).unwrap_or(0), positions);
            if let Role::Unpaired(reads) = role {
                unpaired += reads;
            }
            let has_bases = value(&lengths, row) > Some(0);
            short += u64::from(role == Role::StandsForPair && !has_bases);
            Some(role == Role::StandsForPair && has_bases)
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
    test.returning(DataType::Boolean).with_key(())
}
