//! The order of contigs.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray, Int64Array, StringArray},
    compute::{cast, take},
    datatypes::{DataType, Int32Type},
};
use datafusion::common::{Result, exec_err};

use super::{Arguments, Function, Parameter};

/// The error of `contig_order` where no table gives the order.
pub(crate) const NO_ORDER: &str =
    "`contig_order(chrom)` needs the `chrom` of a table of alignments, whose header defines the order";

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "contig_order",
        aliases: &[],
        forms: &[&[Parameter::Contig]],
        variadic: false,
        returns: DataType::Int64,
        purpose: "Returns the 0-based index of a contig in its table's header. `ORDER BY contig_order(chrom)` puts chr2 before chr10, unlike `ORDER BY chrom`. A plain table has no header, so its `chrom` uses the header of the query's only table of alignments.",
        example: ("contig_order(chrom)", "0"),
        evaluate: contig_order,
    },
    Function {
        name: "contig_key",
        aliases: &[],
        forms: &[&[Parameter::Name]],
        variadic: false,
        returns: DataType::Utf8,
        purpose: "Returns a contig's name without `chr`, or `MT` for the mitochondrion. Use this key to join tables that spell contigs differently.",
        example: ("contig_key('chr2L')", "2L"),
        evaluate: |arguments| {
            let names = arguments.text(0)?;
            Ok(Arc::new(
                names.iter().map(|name| name.map(genomdb_genome::alias_key)).collect::<StringArray>(),
            ))
        },
    },
];

/// The name of the function that table functions sort by.
pub const CONTIG_RANK: &str = "contig_place";

/// The function that table functions sort by. It is none of the list: a query has `contig_order`, which refuses to
/// guess.
pub(super) static RANK: Function = Function {
    name: CONTIG_RANK,
    aliases: &[],
    forms: &[&[Parameter::AnyContig]],
    variadic: false,
    returns: DataType::Int64,
    purpose: "",
    example: ("", ""),
    evaluate: |arguments| match arguments.contigs {
        Some(_) => contig_order(arguments),
        None => Ok(Arc::new(Int64Array::from_value(0, arguments.rows))),
    },
};

fn contig_order(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let Some(contigs) = arguments.contigs else { return exec_err!("{NO_ORDER}") };
    let places = |names: &StringArray| -> Int64Array {
        names.iter().map(|name| name.and_then(|name| contigs.index_in_header(name))).collect()
    };
    let chroms = arguments.array(0)?;
    Ok(match chroms.as_dictionary_opt::<Int32Type>() {
        // Each name is looked up once, not once a row.
        Some(dictionary) => {
            let names = cast(dictionary.values(), &DataType::Utf8)?;
            take(&places(names.as_string::<i32>()), dictionary.keys(), None)?
        }
        None => Arc::new(places(&arguments.text(0)?)),
    })
}
