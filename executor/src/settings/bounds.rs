//! Bounds of DataFusion's settings: threads and buffers of one query cost all others, and some values make
//! results wrong.

use std::ops::RangeInclusive;

use datafusion::common::{Result, config_err};

/// The most streams of one query on any machine. A repartition has a channel for each pair of streams.
const STREAMS_MAX: u64 = 256;

const BOUNDS: [(&str, RangeInclusive<u64>); 5] = [
    ("datafusion.execution.batch_size", 1..=1 << 20),
    ("datafusion.execution.target_partitions", 0..=STREAMS_MAX),
    ("datafusion.execution.planning_concurrency", 0..=STREAMS_MAX),
    ("datafusion.execution.max_spill_file_size_bytes", 1 << 20..=1 << 40),
    ("datafusion.optimizer.max_passes", 0..=16),
];

/// Settings with a value that can make results wrong, and its effect.
const UNSOUND: [(&str, &str, &str); 4] = [
    (
        "datafusion.optimizer.enable_physical_uncorrelated_scalar_subquery",
        "false",
        "a scalar subquery with several rows would multiply the rows of the query",
    ),
    ("datafusion.optimizer.skip_failed_rules", "true", "a query would run without the checks that failed"),
    ("datafusion.optimizer.max_passes", "0", "conditions would not guard each other"),
    (
        "datafusion.sql_parser.enable_ident_normalization",
        "false",
        "the names in views would refer to other columns",
    ),
];

/// Returns a warning if a setting ignores a value, which could make results wrong.
pub fn ignored_setting(name: &str, value: &str) -> Option<String> {
    // A number may be written as 00 or +0.
    let value =
        value.trim().parse::<u64>().map_or_else(|_| value.trim().to_lowercase(), |number| number.to_string());
    let (.., effect) = UNSOUND.iter().find(|(known, unsound, _)| *known == name && *unsound == value)?;
    Some(format!("`{name} = {value}` is ignored: {effect}"))
}

/// Refuses a value that is out of bounds, unless it is the node's own `parallelism`.
pub(crate) fn check(name: &str, value: &str, parallelism: usize) -> Result<()> {
    let Some((_, bounds)) = BOUNDS.iter().find(|(known, _)| *known == name) else { return Ok(()) };
    // The setting itself refuses text that is no number.
    let Ok(value) = value.trim().parse::<u64>() else { return Ok(()) };
    if bounds.contains(&value) || value == parallelism as u64 {
        return Ok(());
    }
    config_err!("`{name}` may be {} to {}, not {value}", bounds.start(), bounds.end())
}
