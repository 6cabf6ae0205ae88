//! `gql`: statements from `-c`, from files, from standard input, or from a prompt.

mod arguments;
mod complete;
mod execute;
mod external_editor;
mod foreign_commands;
mod highlight;
mod inputs;
mod meta;
mod names;
mod options;
mod plot;
mod prompt;
mod segment;
mod settings_file;
mod statement_help;
mod statements;
mod type_ahead;
mod variables;

use std::{ffi::OsString, process::ExitCode, sync::Arc, time::Duration};

use tokio::runtime::Runtime;

use self::{
    execute::{Mode, Shell, Stop},
    prompt::PromptStyle,
    settings_file::SettingsFile,
};
#[expect(deprecated)]
pub use crate::compat::run_shell as run;
use crate::{
    args::GqlArgs,
    connection::{self, Connection},
    exit,
    printer::{OutputStyle, ResultPrinter, RunError},
    script::Context,
};

/// The time that a server has to respond before the prompt appears.
const READY_WITHIN: Duration = Duration::from_millis(50);

/// Runs `gql` with a command line, in whose order `-c` and `-f` run.
pub fn run_command_line(arguments: Vec<OsString>) -> ExitCode {
    execute(&GqlArgs::from_command_line(arguments)).unwrap_or_else(|code| code)
}

pub(crate) fn execute(arguments: &GqlArgs) -> Result<ExitCode, ExitCode> {
    let usage = |reason: String| {
        eprintln!("error: {reason}");
        ExitCode::from(exit::USAGE)
    };
    let file = SettingsFile::read(arguments.config.as_deref()).map_err(usage)?;
    let style = file.style().map_err(usage)?;
    let timeout = file.timeout().map_err(usage)?;
    let target = arguments.connection.target(&file.connection()).map_err(exit::failing(exit::USAGE))?;
    let scripts = inputs::read(arguments).map_err(usage)?;
    let mode = if scripts.is_some() { Mode::Script { bail: arguments.bail } } else { Mode::Prompt };
    let style = OutputStyle {
        format: arguments.format,
        format_usual: style.format,
        has_pager: style.has_pager && mode == Mode::Prompt,
        quiet: arguments.quiet,
        ..style
    };
    let mut context = Context::from(&arguments.statement);
    context.timeout = context.timeout.or(timeout);
    let mut printer =
        ResultPrinter::new(style, arguments.output.as_deref()).map_err(|error| error.report())?;
    if let Some([text]) = scripts.as_deref() {
        printer.expect_only(text, arguments.output.as_deref());
    }
    printer.has_header = !arguments.header.no_header;
    printer.keep_last();
    let (runtime, connection) = connection::start(&target, arguments.read_only.mode())?;
    let connection = Arc::new(connection);
    let mut shell = Shell::new(&runtime, Arc::clone(&connection), target.to_string(), printer, context, mode);
    shell.timing = mode == Mode::Prompt && file.timing.unwrap_or(true);
    let code = match scripts {
        Some(scripts) => run_scripts(&mut shell, &scripts),
        None => {
            let has_color = !arguments.no_color && wants_color() && file.color.unwrap_or(true);
            check_server(&runtime, &connection)?;
            let code = prompt::run(&mut shell, PromptStyle { has_color, edit_mode: file.edit_mode });
            connection
                .expect_no_transaction()
                .map_or_else(|failure| RunError::from(failure).report(), |()| code)
        }
    };
    let finished = shell.printer.finish();
    drop(shell);
    match (finished, runtime.block_on(connection.close())) {
        (Err(error), _) if !error.is_broken_pipe() => Ok(error.report()),
        (_, Err(error)) => Ok(exit::fail(exit::FAILED, &error)),
        (_, Ok(())) => Ok(code),
    }
}

fn run_scripts(shell: &mut Shell<'_>, scripts: &[String]) -> ExitCode {
    let whole = inputs::expect_whole_statements(scripts).map_err(Stop::from);
    let ended = match whole.and_then(|()| scripts.iter().try_for_each(|text| shell.run(text))) {
        Ok(()) | Err(Stop::Quit) => shell.connection.expect_no_transaction().map_err(RunError::from),
        Err(Stop::Failed(error)) => Err(error),
    };
    let Err(error) = ended else { return ExitCode::from(shell.code()) };
    // Without the last result, the file would pass for a complete one.
    shell.printer.give_up();
    error.report()
}

/// Returns whether colours are wanted: `NO_COLOR` turns them off, see <https://no-color.org>.
fn wants_color() -> bool {
    std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// Fails if no server can be reached; one that is slower than [`READY_WITHIN`] passes.
fn check_server(runtime: &Runtime, connection: &Connection) -> Result<(), ExitCode> {
    let Some(client) = connection.client() else { return Ok(()) };
    let ready = async { tokio::time::timeout(READY_WITHIN, client.ready()).await };
    match runtime.block_on(ready) {
        Ok(Err(error)) if error.is_unreachable() => Err(exit::fail(exit::UNREACHABLE, &error)),
        _ => Ok(()),
    }
}
