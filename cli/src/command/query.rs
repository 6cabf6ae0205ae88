//! `genomdb query`: statements in, results out.

use std::{path::Path, process::ExitCode};

use genomdb_engine::output::Format;

use crate::{
    args::Query,
    connection::{self, Reach, Settings},
    exit,
    printer::{Printer, Style},
    script::{self, Context},
};

/// Runs `genomdb query`.
pub fn run(arguments: &Query) -> ExitCode {
    let output = (arguments.format, arguments.output.as_deref());
    run_text(&arguments.reach, &arguments.text, output, &Context::from(&arguments.asking))
}

/// Runs statements, and writes their results in a format and into a file, if these are given.
pub(super) fn run_text(
    reach: &Reach,
    text: &str,
    (format, output): (Option<Format>, Option<&Path>),
    context: &Context,
) -> ExitCode {
    let place = match reach.place(&Settings::default()) {
        Ok(place) => place,
        Err(error) => return exit::fail(exit::USAGE, &error),
    };
    let style = Style { format, ..Style::default() };
    // The output is opened before the data: a file that cannot be written then fails at once.
    let mut printer = match Printer::new(style, output) {
        Ok(printer) => printer,
        Err(error) => return error.report(),
    };
    printer.expect_only(text, context, output);
    let (runtime, connection) = match connection::open_briefly(&place) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    let result = runtime.block_on(async {
        script::run(&connection, &mut printer, text, context).await?;
        printer.finish()
    });
    let closed = runtime.block_on(connection.close());
    match (result, closed) {
        (Err(error), _) => error.report(),
        (Ok(()), Err(error)) => exit::fail(exit::FAILED, &error),
        (Ok(()), Ok(())) => ExitCode::from(exit::DONE),
    }
}
