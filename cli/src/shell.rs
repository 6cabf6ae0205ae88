//! `gql`: statements from `-c`, from files, from standard input, or from a prompt.

mod arguments;
mod complete;
mod execute;
mod external_editor;
mod highlight;
mod meta;
mod names;
mod options;
mod plain_words;
mod plot;
mod prompt;
mod segment;
mod settings_file;
mod statement_help;
mod type_ahead;
mod variables;

use std::{io::IsTerminal as _, process::ExitCode, sync::Arc, time::Duration};

use tokio::runtime::Runtime;

use self::{
    execute::{Mode, Shell, Stop},
    prompt::Looks,
    settings_file::SettingsFile,
};
use crate::{
    args::Gql,
    connection::{self, Connection},
    exit,
    printer::{Printer, Style},
    script::{self, Context},
};

/// The time that a server has to answer before the prompt appears.
const READY_WITHIN: Duration = Duration::from_millis(50);

/// Runs `gql`.
pub fn run(arguments: &Gql) -> ExitCode {
    match prepared(arguments) {
        Ok(code) | Err(code) => code,
    }
}

fn prepared(arguments: &Gql) -> Result<ExitCode, ExitCode> {
    let usage = |reason: String| {
        eprintln!("error: {reason}");
        ExitCode::from(exit::USAGE)
    };
    let file = SettingsFile::read(arguments.config.as_deref()).map_err(usage)?;
    let style = file.style().map_err(usage)?;
    let timeout = file.timeout().map_err(usage)?;
    let place = arguments.reach.place(&file.place()).map_err(exit::failing(exit::USAGE))?;
    let texts = texts(arguments)?;
    let mode = if texts.is_some() { Mode::Script { bail: arguments.bail } } else { Mode::Prompt };
    let style = Style {
        format: arguments.format,
        format_usual: style.format,
        has_pager: style.has_pager && mode == Mode::Prompt,
        quiet: arguments.quiet,
        ..style
    };
    let mut context = Context::from(&arguments.asking);
    context.timeout = context.timeout.or(timeout);
    let mut printer = Printer::new(style, arguments.output.as_deref()).map_err(|error| error.report())?;
    if let Some([text]) = texts.as_deref() {
        printer.expect_only(text, &context, arguments.output.as_deref());
    }
    printer.keep_last();
    let (runtime, connection) = connection::open(&place)?;
    let connection = Arc::new(connection);
    let mut shell = Shell::new(&runtime, Arc::clone(&connection), place.to_string(), printer, context, mode);
    shell.timing = mode == Mode::Prompt && file.timing.unwrap_or(true);
    let code = match texts {
        Some(texts) => run_texts(&mut shell, &texts),
        None => {
            let has_color = !arguments.no_color && wants_color() && file.color.unwrap_or(true);
            answers(&runtime, &connection)?;
            prompt::run(&mut shell, Looks { has_color, edit_mode: file.edit_mode })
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

/// Collects the statements that were given without a prompt; `None` means that the user wants one.
fn texts(arguments: &Gql) -> Result<Option<Vec<String>>, ExitCode> {
    let mut texts = arguments.command.clone();
    for path in &arguments.file {
        let text = script::read(path).map_err(|error| {
            eprintln!("error: cannot read {}: {error}", path.display());
            ExitCode::from(exit::USAGE)
        })?;
        texts.push(text);
    }
    if texts.is_empty() && !std::io::stdin().is_terminal() {
        let text = script::read_stdin().map_err(|error| {
            eprintln!("error: cannot read standard input: {error}");
            ExitCode::from(exit::USAGE)
        })?;
        texts.push(text);
    }
    Ok(if texts.is_empty() { None } else { Some(texts) })
}

fn run_texts(shell: &mut Shell<'_>, texts: &[String]) -> ExitCode {
    for text in texts {
        match shell.run(text) {
            Ok(()) => {}
            Err(Stop::Quit) => break,
            Err(Stop::Failed(error)) => {
                // Without the last result, the file would pass for a complete one.
                shell.printer.give_up();
                return error.report();
            }
        }
    }
    ExitCode::from(shell.code())
}

/// Returns whether colours are wanted: `NO_COLOR` turns them off, see <https://no-color.org>.
fn wants_color() -> bool {
    std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// Fails if no server can be reached; one that is slower than [`READY_WITHIN`] passes.
fn answers(runtime: &Runtime, connection: &Connection) -> Result<(), ExitCode> {
    let Some(client) = connection.client() else { return Ok(()) };
    let ready = async { tokio::time::timeout(READY_WITHIN, client.ready()).await };
    match runtime.block_on(ready) {
        Ok(Err(error)) if error.is_unreachable() => Err(exit::fail(exit::UNREACHABLE, &error)),
        _ => Ok(()),
    }
}
