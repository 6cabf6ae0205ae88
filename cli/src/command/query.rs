//! `genomdb query`: statements in, results out.

use std::{path::Path, process::ExitCode};

use genomdb_engine::output::ResultFormat;

#[expect(deprecated)]
pub use crate::compat::run_query as run;
use crate::{
    args::QueryArgs,
    connection::{self, Connection, ConnectionArgs, Failure, OpenMode, Settings},
    exit,
    printer::{OutputStyle, ResultPrinter, RunError},
    script::{self, Context},
};

/// Runs `genomdb query`.
pub(crate) fn execute(arguments: &QueryArgs) -> ExitCode {
    let QueryArgs { text, format, output, statement, connection, header, read_only } = arguments;
    let context = Context::from(statement);
    let prepare = |printer: &mut ResultPrinter| {
        printer.has_header = !header.no_header;
        printer.expect_only(text, output.as_deref());
    };
    run_with(connection, read_only.mode(), (*format, output.as_deref()), &context, prepare, async |_| {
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
    (format, output): (Option<ResultFormat>, Option<&Path>),
    context: &Context,
    prepare: impl FnOnce(&mut ResultPrinter),
    make: impl AsyncFnOnce(&Connection) -> Result<String, Failure>,
) -> ExitCode {
    let target = match flags.target(&Settings::default()) {
        Ok(target) => target,
        Err(error) => return exit::fail(exit::USAGE, &error),
    };
    let style = OutputStyle { format, ..OutputStyle::default() };
    // The output is opened before the data: a file that cannot be written then fails at once.
    let mut printer = match ResultPrinter::new(style, output) {
        Ok(printer) => printer,
        Err(error) => return error.report(),
    };
    prepare(&mut printer);
    let (runtime, connection) = match connection::start_briefly(&target, mode) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    let result = runtime.block_on(async {
        let done = script::execute(&connection, &mut printer, &make(&connection).await?, context).await;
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
