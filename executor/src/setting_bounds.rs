//! Bounds of the engine's settings: threads and buffers of one query cost all others, and some values make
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
    // Without a pass, conditions do not guard each other.
    ("datafusion.optimizer.max_passes", 1..=16),
];

/// Settings with their only sound value, and the effect of the other.
const FIXED: [(&str, &str, &str); 3] = [
    (
        "datafusion.optimizer.enable_physical_uncorrelated_scalar_subquery",
        "true",
        "a scalar subquery with several rows would multiply the rows of the query",
    ),
    ("datafusion.optimizer.skip_failed_rules", "false", "a query would run without the checks that failed"),
    (
        "datafusion.sql_parser.enable_ident_normalization",
        "true",
        "the names in views would refer to other columns",
    ),
];

/// Refuses a value that is out of bounds, unless it is the node's own `parallelism`.
pub(crate) fn check(name: &str, value: &str, parallelism: usize) -> Result<()> {
    if let Some((_, sound, effect)) = FIXED.iter().find(|(known, ..)| *known == name)
        && !value.trim().eq_ignore_ascii_case(sound)
    {
        return config_err!("`{name}` must stay {sound}: {effect}");
    }
    let Some((_, bounds)) = BOUNDS.iter().find(|(known, _)| *known == name) else { return Ok(()) };
    // The setting itself refuses text that is no number.
    let Ok(value) = value.trim().parse::<u64>() else { return Ok(()) };
    if bounds.contains(&value) || value == parallelism as u64 {
        return Ok(());
    }
    config_err!("`{name}` may be {} to {}, not {value}", bounds.start(), bounds.end())
}
