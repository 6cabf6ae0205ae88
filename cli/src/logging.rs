//! The log of a node on standard error: one line an event, `time level target: message field=value`.

pub(crate) mod traces;

use std::{
    fmt,
    time::{SystemTime, UNIX_EPOCH},
};

use chrono::{DateTime, SecondsFormat, Utc};
use tracing::{Event, Metadata, Subscriber, level_filters::LevelFilter};
use tracing_subscriber::{
    filter::filter_fn,
    fmt::{
        FmtContext, FormatEvent, FormatFields,
        format::{DefaultFields, Writer},
    },
    layer::SubscriberExt as _,
    registry::LookupSpan,
};

/// The environment variable that sets the level.
const VARIABLE: &str = "GENOMDB_LOG";

/// Starts to log at the level of `VARIABLE`.
///
/// # Errors
///
/// If the variable holds no level.
pub fn begin() -> Result<(), String> {
    let text = std::env::var(VARIABLE).unwrap_or_default();
    let level = match text.trim() {
        "" => LevelFilter::INFO,
        text => text.parse().map_err(|_| {
            format!("{VARIABLE} is `{text}`; it must be off, error, warn, info, debug or trace")
        })?,
    };
    let lines = tracing_subscriber::fmt::layer().event_format(Line).with_writer(std::io::stderr);
    let filter = filter_fn(move |metadata| is_logged(metadata, level)).with_max_level_hint(level);
    // A closed standard error leaves no way to report it.
    let subscriber = tracing_subscriber::registry().with(filter).with(lines.log_internal_errors(false));
    // A program that embeds this one may have a subscriber already; that one then gets the events.
    let _taken = tracing::subscriber::set_global_default(subscriber);
    Ok(())
}

fn is_logged(metadata: &Metadata<'_>, level: LevelFilter) -> bool {
    // Raft warns of each heartbeat that a silent node misses; our own log reports the silence once.
    let is_own = metadata.target().starts_with("genomdb");
    let level = if is_own || level >= LevelFilter::DEBUG { level } else { level.min(LevelFilter::ERROR) };
    metadata.is_event() && *metadata.level() <= level
}

/// The format of an event.
struct Line;

impl<S: Subscriber + for<'a> LookupSpan<'a>> FormatEvent<S, DefaultFields> for Line {
    fn format_event(
        &self,
        context: &FmtContext<'_, S, DefaultFields>,
        mut out: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let mut fields = String::new();
        context.format_fields(Writer::new(&mut fields), event)?;
        let (level, target) = (event.metadata().level(), event.metadata().target());
        writeln!(out, "{} {level:<5} {target}: {}", time(SystemTime::now()), one_line(&fields))
    }
}

/// Escapes control characters: a statement in the log could forge lines, or steer the reader's terminal.
fn one_line(text: &str) -> String {
    let mut line = String::with_capacity(text.len());
    for character in text.chars() {
        match character.is_control() {
            true => line.extend(character.escape_default()),
            false => line.push(character),
        }
    }
    line
}

/// Formats a moment in UTC, as `2026-01-31T23:59:59.999Z`.
pub(crate) fn time(moment: SystemTime) -> String {
    let millis = i64::try_from(moment.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis());
    let moment = millis.ok().and_then(DateTime::from_timestamp_millis).unwrap_or(DateTime::<Utc>::MAX_UTC);
    moment.to_rfc3339_opts(SecondsFormat::Millis, true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn an_event_is_one_line() {
        assert_eq!(
            one_line("text=SELECT 1\n2026 ERROR \x1b[2J é"),
            "text=SELECT 1\\n2026 ERROR \\u{1b}[2J é"
        );
    }

    #[test]
    fn moments_are_written_as_the_calendar_has_them() {
        for (seconds, expected) in [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_782_399, "2000-02-28T23:59:59.000Z"),
            (951_782_400, "2000-02-29T00:00:00.000Z"),
            (1_767_225_599, "2025-12-31T23:59:59.000Z"),
            (4_107_542_400, "2100-03-01T00:00:00.000Z"),
        ] {
            assert_eq!(time(UNIX_EPOCH + Duration::from_secs(seconds)), expected);
        }
    }
}
