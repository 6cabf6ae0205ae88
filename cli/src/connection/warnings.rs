//! The warnings of a statement, in the words that the user sees.

use std::sync::{Arc, Mutex, PoisonError};

use genomdb_engine::{
    Statement,
    grammar::{Span, render_labelled},
};

/// The warnings of a running statement so far; clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Warnings(Arc<Mutex<Vec<String>>>);

impl Warnings {
    /// Sets the warnings of a statement that runs in this process.
    pub(super) fn set_local(&self, warnings: &[genomdb_engine::Warning], statement: &Statement) {
        self.set(
            warnings.iter().map(|warning| {
                render(&warning.to_string(), warning.hint.as_deref(), warning.span, statement)
            }),
        );
    }

    /// Sets the warnings of a server, which saw the statement without the rest of its script.
    pub(super) fn set_remote(&self, warnings: &[genomdb_client::Warning], statement: &Statement) {
        let in_script = |offset: u32| statement.span().start.saturating_add(offset);
        self.set(warnings.iter().map(
            |genomdb_client::Warning { code, message, hint, offset, end, .. }| {
                let span = offset
                    .zip(*end)
                    .map(|(start, end)| Span { start: in_script(start), end: in_script(end) });
                render(&format!("{message} [{code}]"), hint.as_deref(), span, statement)
            },
        ));
    }

    fn set(&self, warnings: impl Iterator<Item = String>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = warnings.collect();
    }

    pub(super) fn texts(&self) -> Vec<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Prints the warnings on standard error.
    pub(crate) fn print(&self) {
        self.texts().iter().for_each(|warning| eprintln!("{warning}"));
    }
}

fn render(message: &str, hint: Option<&str>, span: Option<Span>, statement: &Statement) -> String {
    let text = match (span, hint) {
        (Some(span), hint) => render_labelled("warning", statement.script(), span, message, hint),
        (None, Some(hint)) => format!("warning: {message} ({hint})"),
        (None, None) => format!("warning: {message}"),
    };
    // Warnings quote names from files, which must not steer the terminal.
    text.trim_end().replace(|character: char| character.is_control() && character != '\n', "·")
}
