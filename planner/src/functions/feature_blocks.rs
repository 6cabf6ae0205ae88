//! The blocks of a BED12 as a CIGAR, by which the functions of spliced reads take features, too.

use std::{
    fmt::Write as _,
    sync::{Arc, LazyLock},
};

use arrow::{array::StringArray, datatypes::DataType};
use datafusion::common::{Result, exec_datafusion_err};

use super::{Function, Parameter, attribute_access::Maps};

/// The name of the function.
pub(crate) const FEATURE_CIGAR: &str = "feature_cigar";

pub(super) static FUNCTIONS: LazyLock<Vec<Function>> = LazyLock::new(|| {
    vec![Function {
        name: FEATURE_CIGAR,
        aliases: &[],
        forms: &[&[Parameter::Start, Parameter::End, Parameter::Attributes]],
        variadic: false,
        returns: DataType::Utf8,
        purpose: "Returns the blocks of a BED12 feature as a CIGAR. Any other feature is one block.",
        example: ("feature_cigar(0, 30, MAP {'blockSizes': '5,5,', 'blockStarts': '0,25,'})", "5M20N5M"),
        evaluate: |arguments| {
            let (starts, ends, maps) = (arguments.integers(0)?, arguments.integers(1)?, arguments.array(2)?);
            let attributes = Maps::new(&maps)?;
            let cigars = starts.iter().zip(&ends).enumerate().map(|(row, (start, end))| {
                let value = |name| attributes.values(row, name).next().flatten();
                let blocks = value("blockSizes").zip(value("blockStarts"));
                start.zip(end).map(|(start, end)| cigar(end.saturating_sub(start), blocks)).transpose()
            });
            Ok(Arc::new(cigars.collect::<Result<StringArray>>()?))
        },
    }]
});

/// Returns the CIGAR of a feature with a length, and perhaps the sizes and starts of blocks.
fn cigar(length: i64, blocks: Option<(&str, &str)>) -> Result<String> {
    let Some((sizes, starts)) = blocks else { return Ok(format!("{}M", length.max(0))) };
    let numbers = |list: &str| -> Option<Vec<i64>> {
        let list = list.split_terminator(',');
        list.map(|number| number.trim().parse::<u32>().ok().map(i64::from)).collect()
    };
    let of_blocks = || {
        let (sizes, starts) = numbers(sizes).zip(numbers(starts)).filter(|(a, b)| a.len() == b.len())?;
        let (mut cigar, mut end) = (String::new(), 0);
        for (size, start) in sizes.into_iter().zip(starts) {
            match start - end {
                ..0 => return None,
                0 => write!(cigar, "{size}M").ok()?,
                gap => write!(cigar, "{gap}N{size}M").ok()?,
            }
            end = start + size;
        }
        (end == length).then_some(cigar)
    };
    of_blocks().ok_or_else(|| {
        exec_datafusion_err!("blockSizes `{sizes}` and blockStarts `{starts}` are not the blocks of a feature of {length} bases")
    })
}
