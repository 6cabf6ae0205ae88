//! Times as clients and stored entries have them: whole milliseconds.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Returns the milliseconds of a duration, at most `u64::MAX`.
pub fn of(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the milliseconds from 1970, UTC, to a moment; 0 if it was before.
pub fn since_1970(moment: SystemTime) -> u64 {
    of(moment.duration_since(UNIX_EPOCH).unwrap_or_default())
}

/// Writes a duration in the largest unit that divides it.
pub(crate) fn duration(ms: u64) -> String {
    let units = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1_000, "s"), (1, "ms")];
    let unit = units.into_iter().find(|(length, _)| ms > 0 && ms.is_multiple_of(*length));
    unit.map_or_else(|| "0".to_owned(), |(length, name)| format!("{}{name}", ms / length))
}
