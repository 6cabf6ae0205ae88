//! The size of the terminal, and results that fit it.

use std::io::{self, Write};

use arrow::datatypes::SchemaRef;
use genomdb_engine::output::{OutputError, ResultFormat, ResultWriter, Screen, ScreenWriter};

use super::{Expanded, OutputStyle};
use crate::pager::Paged;

/// The size of a terminal that does not report its own.
const SCREEN: (u16, u16) = (80, 24);

/// Returns the width and height of the terminal.
pub(super) fn screen() -> (u16, u16) {
    match console_size() {
        Some((width, height)) if width > 0 && height > 0 => (width, height),
        _ => SCREEN,
    }
}

fn console_size() -> Option<(u16, u16)> {
    let size = rustix::termios::tcgetwinsize(io::stdout()).ok()?;
    Some((size.ws_col, size.ws_row))
}

/// Returns a writer of results that fit the screen.
pub(super) fn screen_writer<'a>(
    style: &OutputStyle,
    format: ResultFormat,
    schema: &SchemaRef,
    output: impl Write + Send + 'a,
) -> Result<Box<dyn ResultWriter + 'a>, OutputError> {
    match (format, style.rows_max) {
        (ResultFormat::Table, Some(rows_max)) => {
            let width_max = style.width_max.unwrap_or_else(|| usize::from(screen().0));
            let vertical_when_wide = style.expanded == Expanded::Auto;
            let screen = Screen { rows_max, width_max, vertical_when_wide };
            Ok(Box::new(ScreenWriter::new(schema, output, screen)))
        }
        _ => format.writer(schema.clone(), output),
    }
}

/// Returns the terminal, with a pager if one is wanted.
pub(super) fn paged(style: &OutputStyle) -> Paged {
    let (_, height) = screen();
    Paged::new(style.has_pager.then(|| usize::from(height).saturating_sub(1)))
}
