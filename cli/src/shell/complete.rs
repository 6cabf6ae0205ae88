//! The completion at Tab: names that can stand at the cursor.

mod command;

use std::{path::Path, sync::Arc};

use genomdb_engine::{
    completion::{self, Offer},
    output::Format,
};
use reedline::{Completer, CompletionResult, Span, Suggestion};

use self::command::{Piece, Wanted};
use super::{meta::COMMANDS, names::Names, statements::STATEMENTS};

/// Offers names at a prompt.
pub(super) struct NameCompleter {
    names: Arc<Names>,
}

impl NameCompleter {
    pub(super) const fn new(names: Arc<Names>) -> Self {
        Self { names }
    }
}

impl Completer for NameCompleter {
    fn complete(&mut self, text: &str, position: usize) -> CompletionResult {
        let before = text.get(..position).unwrap_or(text);
        let (begin, prefix, offered) = match command::last_piece(before) {
            Piece::Command(begin) => {
                let command::Context { begin, prefix, wanted } = command::context(before, begin);
                let offered = in_command(&self.names, wanted, &prefix);
                (begin, prefix, offered)
            }
            Piece::Statements(from) => {
                let completion::Context { begin, prefix, wanted } =
                    completion::context(text.get(from..).unwrap_or_default(), before.len() - from);
                let offered = wanted.iter().flat_map(|wanted| self.names.offers(wanted, &prefix)).collect();
                (from + begin, prefix, offered)
            }
        };
        CompletionResult::fresh(suggestions(Span::new(begin.min(position), position), &prefix, offered))
    }
}

/// Returns all names of a kind that a command takes.
fn in_command(names: &Names, wanted: Wanted, prefix: &str) -> Vec<Offer> {
    match wanted {
        Wanted::Tables => names.offers(&completion::Wanted::Tables, prefix),
        Wanted::Functions => names.offers(&completion::Wanted::Functions, prefix),
        Wanted::Words(words) => names.offers(&completion::Wanted::Words(words), prefix),
        Wanted::Files => files(prefix),
        Wanted::Commands => COMMANDS
            .iter()
            .map(|command| Offer::new(format!("\\{}", command.name), command.purpose))
            .collect(),
        Wanted::Formats => {
            Format::ALL.iter().map(|format| Offer::new(format.name(), format.description())).collect()
        }
        Wanted::Statements => {
            STATEMENTS.iter().map(|statement| Offer::new(statement.name.to_lowercase(), "")).collect()
        }
    }
}

/// Returns the files whose paths begin with `prefix`; folders end with `/`.
fn files(prefix: &str) -> Vec<Offer> {
    let (folder, _) = prefix.rsplit_once('/').map_or(("", prefix), |(folder, name)| (folder, name));
    let begin = if prefix.contains('/') { format!("{folder}/") } else { String::new() };
    let path = if begin.is_empty() { Path::new(".") } else { Path::new(&begin) };
    let Ok(entries) = std::fs::read_dir(path) else { return Vec::new() };
    let mut names: Vec<String> = entries
        .filter_map(|entry| {
            let entry = entry.ok()?;
            let name = entry.file_name().into_string().ok()?;
            let slash = if entry.path().is_dir() { "/" } else { "" };
            Some(format!("{begin}{name}{slash}"))
        })
        .collect();
    names.sort();
    names.into_iter().map(|name| Offer::new(name, "")).collect()
}

/// Returns the names that begin with the typed text, in the form that reedline takes.
fn suggestions(span: Span, prefix: &str, offered: Vec<Offer>) -> Vec<Suggestion> {
    completion::fitting(offered, prefix)
        .into_iter()
        .map(|Offer { name, about }| Suggestion {
            append_whitespace: !name.ends_with(['/', '(', ':']),
            description: Some(about).filter(|about| !about.is_empty()),
            span,
            value: name,
            ..Suggestion::default()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_begins_as_typed_is_offered_once() {
        let offered = vec![
            Offer::new("mapq", "UInt8"),
            Offer::new("pos", ""),
            Offer::new("mapq", ""),
            Offer::new("max(", ""),
        ];
        let names: Vec<_> = suggestions(Span::new(7, 9), "Ma", offered)
            .into_iter()
            .map(|suggestion| (suggestion.value, suggestion.span.start, suggestion.append_whitespace))
            .collect();
        assert_eq!(names, [("mapq".to_owned(), 7, true), ("max(".to_owned(), 7, false)]);
    }

    #[test]
    fn files_of_a_folder() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().to_str().unwrap();
        std::fs::create_dir(folder.path().join("inner")).unwrap();
        std::fs::write(folder.path().join("a b.gql"), "").unwrap();
        let names: Vec<_> = files(&format!("{path}/x")).into_iter().map(|offer| offer.name).collect();
        assert_eq!(names, [format!("{path}/a b.gql"), format!("{path}/inner/")]);
        assert!(files("/no/such/folder/").is_empty());
    }
}
