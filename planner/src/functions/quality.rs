//! Functions of QUAL, as SAM writes it: one character a base, Phred + 33.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{ArrayRef, Float64Array, Int64Array},
    datatypes::DataType,
};
use datafusion::common::Result;

use super::{Arguments, Function, Parameter};

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "avg_qual",
        aliases: &["mean_qual", "avg_quality", "mean_quality"],
        forms: &[&[Parameter::Qual]],
        variadic: false,
        returns: DataType::Float64,
        purpose: "Averages the base qualities. NULL if the read has no qualities.",
        example: ("avg_qual('5?')", "25.0"),
        evaluate: |arguments| {
            let quals = arguments.text(0)?;
            let averages = quals.iter().map(|qual| qual.filter(|qual| !qual.is_empty()).map(average));
            Ok(Arc::new(averages.collect::<Float64Array>()))
        },
    },
    Function {
        name: "avg_qual_by_error",
        aliases: &[],
        forms: &[&[Parameter::Qual]],
        variadic: false,
        returns: DataType::Float64,
        purpose: "Averages the error probabilities of the bases, and returns the result as a quality, as tools for long reads do. NULL if the read has no qualities.",
        example: ("round(avg_qual_by_error('5?'), 2)", "22.6"),
        evaluate: |arguments| {
            let quals = arguments.text(0)?;
            let averages =
                quals.iter().map(|qual| qual.filter(|qual| !qual.is_empty()).map(average_by_error));
            Ok(Arc::new(averages.collect::<Float64Array>()))
        },
    },
    Function {
        name: "min_qual",
        aliases: &[],
        forms: &[&[Parameter::Qual]],
        variadic: false,
        returns: DataType::Int64,
        purpose: "Returns the lowest base quality. NULL if the read has no qualities.",
        example: ("min_qual('5?')", "20"),
        evaluate: |arguments| extreme(arguments, |bytes| bytes.min()),
    },
    Function {
        name: "max_qual",
        aliases: &[],
        forms: &[&[Parameter::Qual]],
        variadic: false,
        returns: DataType::Int64,
        purpose: "Returns the highest base quality. NULL if the read has no qualities.",
        example: ("max_qual('5?')", "30"),
        evaluate: |arguments| extreme(arguments, |bytes| bytes.max()),
    },
];

fn average(qual: &str) -> f64 {
    let sum: i64 = qual.bytes().map(|byte| i64::from(byte) - 33).sum();
    sum as f64 / qual.len() as f64
}

fn average_by_error(qual: &str) -> f64 {
    static ERRORS: LazyLock<[f64; 256]> =
        LazyLock::new(|| std::array::from_fn(|byte| 10_f64.powf((33.0 - byte as f64) / 10.0)));
    let errors = &*ERRORS;
    let sum: f64 = qual.bytes().filter_map(|byte| errors.get(usize::from(byte))).sum();
    10.0 * (qual.len() as f64 / sum).log10()
}

fn extreme(arguments: &Arguments<'_>, choose: fn(std::str::Bytes<'_>) -> Option<u8>) -> Result<ArrayRef> {
    let quals = arguments.text(0)?;
    let values =
        quals.iter().map(|qual| qual.and_then(|qual| choose(qual.bytes())).map(|byte| i64::from(byte) - 33));
    Ok(Arc::new(values.collect::<Int64Array>()))
}
