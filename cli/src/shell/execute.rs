//! Runs a text: statements one after the other, and commands between them.

mod commands;
mod copy;
mod keys;
mod listing;
mod watch;

use std::{sync::Arc, time::Instant};

use genomdb_engine::Statement;
use tokio::runtime::Runtime;

use super::{
    names::Names,
    segment::{self, Segment},
    variables::Variables,
};
use crate::{
    connection::{Connection, Failure, QueryRequest},
    exit,
    printer::{ResultPrinter, RunError},
    script::{self, Context},
};

/// The greatest depth of files that include each other.
const INCLUDE_DEPTH_MAX: usize = 16;

/// The source of the text that is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// A prompt.
    Prompt,
    /// A file, a pipe or a flag; stops at the first error if `bail`.
    Script {
        /// Stop at the first error.
        bail: bool,
    },
}

/// The reason for which a text is not run further.
#[derive(Debug)]
pub(super) enum Stop {
    /// The user wants to leave.
    Quit,
    /// Something failed.
    Failed(RunError),
}

impl<E: Into<RunError>> From<E> for Stop {
    fn from(error: E) -> Self {
        Self::Failed(error.into())
    }
}

/// The state that statements and commands work on.
pub(super) struct Shell<'r> {
    pub(super) runtime: &'r Runtime,
    pub(super) connection: Arc<Connection>,
    /// The location of the data, in words.
    pub(super) target: String,
    pub(super) printer: ResultPrinter,
    pub(super) context: Context,
    pub(super) timing: bool,
    pub(super) names: Arc<Names>,
    pub(super) mode: Mode,
    /// The text that the next prompt begins with, as if it were typed.
    pub(super) prefill: Option<String>,
    variables: Variables,
    /// The last statement.
    last: Option<String>,
    depth: usize,
    /// The exit code of the first error of a script that goes on.
    failed: Option<u8>,
    /// Whether the reader of a script's output has left; that is an error only if more is to run.
    is_output_closed: bool,
}

impl<'r> Shell<'r> {
    pub(super) fn new(
        runtime: &'r Runtime,
        connection: Arc<Connection>,
        target: String,
        printer: ResultPrinter,
        context: Context,
        mode: Mode,
    ) -> Self {
        let names = Arc::new(Names::new(Arc::clone(&connection), runtime.handle().clone()));
        Self {
            runtime,
            connection,
            target,
            printer,
            context,
            timing: mode == Mode::Prompt,
            names,
            mode,
            prefill: None,
            variables: Variables::default(),
            last: None,
            depth: 0,
            failed: None,
            is_output_closed: false,
        }
    }

    /// Returns the exit code of a script that came to its end.
    pub(super) fn code(&self) -> u8 {
        self.failed.unwrap_or(exit::DONE)
    }

    /// Runs a text.
    pub(super) fn run(&mut self, text: &str) -> Result<(), Stop> {
        for segment in segment::segments(&super::foreign_commands::without_dot_commands(text)) {
            let done = match segment {
                Segment::Statements(text) if self.is_unfinished(&text) => {
                    self.prefill = Some(text.trim().to_owned());
                    Ok(())
                }
                Segment::Statements(text) => self.run_script(&text),
                Segment::Command { text, statement } => self.run_command(&text, statement),
            };
            // The part of the script that did not run may have had changes.
            if self.mode != Mode::Prompt && matches!(done, Err(Stop::Failed(_))) {
                self.connection.abort_transaction();
            }
            self.pass(done)?;
        }
        Ok(())
    }

    /// Reports an error if the script goes on after it. The code of the first one becomes that of the script.
    fn pass(&mut self, done: Result<(), Stop>) -> Result<(), Stop> {
        if matches!(done, Err(Stop::Failed(_))) {
            self.printer.note_failure();
        }
        match (done, self.mode) {
            (Err(Stop::Failed(error)), Mode::Script { .. }) if error.is_broken_pipe() => {
                self.is_output_closed = true;
                Ok(())
            }
            (Err(Stop::Failed(error)), Mode::Script { bail: false })
                if !self.is_output_closed && !matches!(error, RunError::Interrupted) =>
            {
                let _code = error.report();
                self.failed.get_or_insert(error.code());
                Ok(())
            }
            (done, _) => done,
        }
    }

    /// Returns whether a statement at the prompt lacks its `;`, so that the user can go on with it.
    fn is_unfinished(&self, text: &str) -> bool {
        self.mode == Mode::Prompt && self.depth == 0 && !Statement::is_complete(text)
    }

    /// Runs the statements that the user wrote; without `bail`, also those after one that failed.
    fn run_script(&mut self, text: &str) -> Result<(), Stop> {
        let text = self.variables.fill(text);
        for request in script::requests(&text, &self.context)? {
            let done = self.run_written(request, &text);
            self.pass(done)?;
        }
        Ok(())
    }

    /// Runs the statements that a command takes, up to the first that fails.
    fn run_statements(&mut self, text: &str) -> Result<(), Stop> {
        let text = self.variables.fill(text);
        let requests = script::requests(&text, &self.context)?;
        requests.into_iter().try_for_each(|request| self.run_written(request, &text))
    }

    fn expect_output(&self) -> Result<(), Failure> {
        if self.is_output_closed { Err(Failure::closed_output()) } else { Ok(()) }
    }

    fn run_written(&mut self, request: QueryRequest, text: &str) -> Result<(), Stop> {
        self.expect_output()?;
        let changes = request.statement.writes();
        self.last = Some(request.statement.span().text(text).to_owned());
        self.run_request(request)?;
        if changes {
            self.names.forget();
        }
        Ok(())
    }

    fn run_request(&mut self, request: QueryRequest) -> Result<(), Stop> {
        let began = Instant::now();
        let (connection, printer) = (&self.connection, &mut self.printer);
        self.runtime.block_on(async { printer.execute(connection, request).await })?;
        if self.timing && !self.printer.style.quiet {
            eprintln!("{:.1} ms", began.elapsed().as_secs_f64() * 1_000.0);
        }
        Ok(())
    }

    /// Runs a statement that a command stands for.
    fn run_own(&mut self, text: &str) -> Result<(), Stop> {
        let statement = Statement::parse(text).map_err(|error| Failure::of_statement(&error))?;
        self.run_request(QueryRequest::new(statement))
    }

    /// Returns the statement before a command, or the last one that was run.
    fn statement_for(&self, statement: Option<String>) -> Result<String, Failure> {
        let last = || self.last.clone();
        statement.or_else(last).ok_or_else(|| Failure::new("there is no statement yet"))
    }
}
