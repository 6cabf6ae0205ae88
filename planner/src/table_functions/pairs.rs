//! `read_pairs(r1, r2)`: one row for each pair of reads.

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, plan_datafusion_err, plan_err},
    functions::unicode::expr_fn::left,
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, cast, lit, when},
};

use super::{
    Arguments, ParameterType, TableFunctionDef,
    coordinates::{ROW_NUMBER, column, numbered},
    list::{parameter, table},
    variants::named,
};
use crate::interval_node::{
    IntervalNode,
    computation::Computation,
    operator_spec::{OperatorSpec, Shown},
};

const NAME: &str = "read_pairs";

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: NAME,
    parameters: &[table("table"), parameter("mates", ParameterType::Table, "NULL")],
    purpose: "Returns one row for each pair of reads, from the files R1 and R2 or from one interleaved file. Mates whose \
              names differ are an error.",
    columns: "all of the first mate with the suffix 1, and all of the second with the suffix 2",
    example: "read_pairs((FROM reads WHERE flag = 99 ORDER BY qname), (FROM reads WHERE flag = 147 ORDER BY qname))",
    reads_genotypes: false,
    plan,
};

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let first = arguments.table("table")?;
    let inputs = match arguments.gives("mates") {
        true => vec![input(first, &[1])?, input(arguments.table("mates")?, &[2])?],
        false => vec![input(first, &[1, 2])?],
    };
    let spec = OperatorSpec {
        own_columns: [3; 2],
        shown: [Shown::Unchanged; 2],
        ..OperatorSpec::new("ReadPairs", Computation::ReadPairs, 0, [(); 0].map(|()| ("", DataType::Null)))
    };
    IntervalNode::plan(spec, inputs)
}

/// Returns the number, the name and the mate of each row, and all of its columns for each of some `mates`.
fn input(reads: LogicalPlan, mates: &[u8]) -> Result<LogicalPlan> {
    let name = column(&reads, "qname").or_else(|| column(&reads, "name"));
    let name =
        name.ok_or_else(|| plan_datafusion_err!("`{NAME}` needs reads with the column `name` or `qname`"))?;
    if column(&reads, "seq").is_none()
        && column(&reads, "chrom").is_some()
        && column(&reads, "flag").is_none()
    {
        return plan_err!("`{NAME}` needs reads, as from a FASTQ file, and not features");
    }
    let columns = reads.schema().columns();
    let shown = mates.iter().flat_map(|mate| {
        columns.iter().map(move |own| Expr::Column(own.clone()).alias(format!("{}{mate}", own.name)))
    });
    let own = [named(ROW_NUMBER), cast(name, DataType::Utf8).alias("__name"), mate(&reads)?.alias("__mate")];
    LogicalPlanBuilder::from(numbered(reads)?).project(own.into_iter().chain(shown))?.build()
}

/// Returns a string that begins with `1:` or `2:` if a read states which mate it is, as Illumina's descriptions do.
fn mate(reads: &LogicalPlan) -> Result<Expr> {
    let mate = match (column(reads, "flag"), column(reads, "description")) {
        (Some(flag), _) => {
            let bits = cast(flag, DataType::Int64) & lit(0xc0_i64);
            when(bits.clone().eq(lit(0x40_i64)), lit("1:N"))
                .when(bits.eq(lit(0x80_i64)), lit("2:N"))
                .otherwise(lit(""))?
        }
        (None, Some(description)) => left(cast(description, DataType::Utf8), lit(3_i64)),
        (None, None) => lit(""),
    };
    Ok(cast(mate, DataType::Utf8))
}
