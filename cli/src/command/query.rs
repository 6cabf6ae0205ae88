//! `genomdb query`: statements in, results out.

use std::{path::Path, process::ExitCode};

use genomdb_engine::output::Format;

#[expect(deprecated)]
pub use crate::compat::run_query as run;
use crate::{
    args::{Query, QueryArgs},
    connection::{self, Connection, ConnectionArgs, Failure, OpenMode, Settings},
    exit,
    printer::{Printer, RunError, Style},
    script::{self, Context},
};

/// Runs `genomdb query`.
pub(crate) fn execute(QueryArgs { query, header, read_only }: &QueryArgs) -> ExitCode {
    let (Query { text, format, output, reach, .. }, context) = (query, Context::from(&query.asking));
    let prepare = |printer: &mut Printer| {
        printer.has_header = !header.no_header;
        printer.expect_only(text, &context, output.as_deref());
    };
    run_with(reach, read_only.mode(), (*format, output.as_deref()), &context, prepare, async |_| {
        Ok(text.clone())
    })
}

/// Runs the statements that `make` writes when it has looked at the data.
pub(super) fn run_made(
    flags: &ConnectionArgs,
    mode: OpenMode,
    has_header: bool,
    make: impl AsyncFnOnce(&Connection) -> Result<String, Failure>,
) -> ExitCode {
    run_with(flags, mode, (None, None), &Context::default(), |printer| printer.has_header = has_header, make)
}

fn run_with(
    flags: &ConnectionArgs,
    mode: OpenMode,
    (format, output): (Option<Format>, Option<&Path>),
    context: &Context,
    prepare: impl FnOnce(&mut Printer),
    make: impl AsyncFnOnce(&Connection) -> Result<String, Failure>,
) -> ExitCode {
    let target = match flags.target(&Settings::default()) {
        Ok(target) => target,
        Err(error) => return exit::fail(exit::USAGE, &error),
    };
    let style = Style { format, ..Style::default() };
    // The output is opened before the data: a file that cannot be written then fails at once.
    let mut printer = match Printer::new(style, output) {
        Ok(printer) => printer,
        Err(error) => return error.report(),
    };
    prepare(&mut printer);
    let (runtime, connection) = match connection::start_briefly(&target, mode) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    let result = runtime.block_on(async {
        let done = script::run(&connection, &mut printer, &make(&connection).await?, context).await;
        if done.as_ref().err().is_none_or(RunError::is_broken_pipe) {
            connection.expect_no_transaction()?;
        }
        done?;
        printer.finish()
    });
    let closed = runtime.block_on(connection.close());
    match (result, closed) {
        (Err(error), _) => error.report(),
        (Ok(()), Err(error)) => exit::fail(exit::FAILED, &error),
        (Ok(()), Ok(())) => ExitCode::from(exit::DONE),
    }
}
