//! The warnings of a statement, in the words that the user sees.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use genomdb_engine::{
    QueryError, Statement, Warning, WarningLevels,
    grammar::{Span, render_labelled},
};

use super::Failure;

/// The warnings of a running statement so far; clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Warnings(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    messages: Vec<String>,
    levels: WarningLevels,
    /// The first warning about a value that the format of the result cannot hold.
    loss: Option<String>,
}

impl Warnings {
    /// Sets the warnings of a statement that runs in this process.
    pub(super) fn set_local(&self, warnings: &[Warning], statement: &Statement) {
        self.set(warnings.iter().map(|warning| {
            render(&warning.to_string(), warning.hint.as_deref(), warning.span, statement.script())
        }));
    }

    /// Sets the warnings of a server, which saw the statement without the rest of its script.
    pub(super) fn set_remote(&self, warnings: &[genomdb_client::Warning], statement: &Statement) {
        let in_script = |offset: u32| statement.span().start.saturating_add(offset);
        self.set(warnings.iter().map(
            |genomdb_client::Warning { code, message, hint, offset, end, .. }| {
                let span = offset
                    .zip(*end)
                    .map(|(start, end)| Span { start: in_script(start), end: in_script(end) });
                render(&format!("{message} [{code}]"), hint.as_deref(), span, statement.script())
            },
        ));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn set(&self, warnings: impl Iterator<Item = String>) {
        self.state().messages = warnings.collect();
    }

    pub(super) fn set_levels(&self, levels: WarningLevels) {
        self.state().levels = levels;
    }

    /// Adds a warning about the format of the result, or fails with it.
    pub(crate) fn add_loss(&self, loss: Warning) -> Result<(), Failure> {
        let mut state = self.state();
        if let Some(loss) =
            state.levels.apply(loss).map_err(|error| Failure::of_statement(&QueryError::from(error)))?
        {
            state.loss.get_or_insert_with(|| render(&loss.to_string(), loss.hint.as_deref(), None, ""));
        }
        Ok(())
    }

    pub(super) fn messages(&self) -> Vec<String> {
        let state = self.state();
        state.messages.iter().chain(&state.loss).cloned().collect()
    }

    /// Prints the warnings on standard error.
    pub(crate) fn print(&self) {
        self.messages().iter().for_each(|warning| eprintln!("{warning}"));
    }
}

fn render(message: &str, hint: Option<&str>, span: Option<Span>, script: &str) -> String {
    let text = match (span, hint) {
        (Some(span), hint) => render_labelled("warning", script, span, message, hint),
        (None, Some(hint)) => format!("warning: {message} ({hint})"),
        (None, None) => format!("warning: {message}"),
    };
    // Warnings quote names from files, which must not steer the terminal.
    text.trim_end().replace(|character: char| character.is_control() && character != '\n', "·")
}
