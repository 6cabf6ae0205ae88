//! The completion at Tab: names that are valid at the cursor.

mod command;

use std::{path::Path, sync::Arc};

use genomdb_engine::{
    completion::{self, CompletionItem},
    output::ResultFormat,
};
use reedline::{Completer, CompletionResult, Span, Suggestion};

use self::command::{NameKind, Piece};
use super::{meta::COMMANDS, names::Names, statements::STATEMENTS};

/// Completes names at a prompt.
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
        let (begin, prefix, items) = match command::last_piece(before) {
            Piece::Command(begin) => {
                let command::Context { begin, prefix, kind } = command::context(before, begin);
                let items = in_command(&self.names, kind, &prefix);
                (begin, prefix, items)
            }
            Piece::Statements(from) => {
                let completion::Context { begin, prefix, wanted } =
                    completion::context(text.get(from..).unwrap_or_default(), before.len() - from);
                let items =
                    wanted.iter().flat_map(|wanted| self.names.completions(wanted, &prefix)).collect();
                (from + begin, prefix, items)
            }
        };
        CompletionResult::fresh(suggestions(Span::new(begin.min(position), position), &prefix, items))
    }
}

/// Returns all names of a kind that a command takes.
fn in_command(names: &Names, kind: NameKind, prefix: &str) -> Vec<CompletionItem> {
    match kind {
        NameKind::Tables => names.completions(&completion::Wanted::Tables, prefix),
        NameKind::Functions => names.completions(&completion::Wanted::Functions, prefix),
        NameKind::Words(words) => names.completions(&completion::Wanted::Words(words), prefix),
        NameKind::Files => files(prefix),
        NameKind::Commands => COMMANDS
            .iter()
            .map(|command| CompletionItem::new(format!("\\{}", command.name), command.purpose))
            .collect(),
        NameKind::Formats => ResultFormat::ALL
            .iter()
            .map(|format| CompletionItem::new(format.name(), format.description()))
            .collect(),
        NameKind::Statements => STATEMENTS
            .iter()
            .map(|statement| CompletionItem::new(statement.name.to_lowercase(), ""))
            .collect(),
    }
}

/// Returns the files whose paths begin with `prefix`; directories end with `/`.
fn files(prefix: &str) -> Vec<CompletionItem> {
    let (directory, _) = prefix.rsplit_once('/').map_or(("", prefix), |(directory, name)| (directory, name));
    let begin = if prefix.contains('/') { format!("{directory}/") } else { String::new() };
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
    names.into_iter().map(|name| CompletionItem::new(name, "")).collect()
}

/// Returns the names that begin with the typed text, in the form that reedline takes.
fn suggestions(span: Span, prefix: &str, items: Vec<CompletionItem>) -> Vec<Suggestion> {
    completion::fitting(items, prefix)
        .into_iter()
        .map(|CompletionItem { name, about }| Suggestion {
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
    fn each_name_with_the_prefix_is_suggested_once() {
        let items = vec![
            CompletionItem::new("mapq", "UInt8"),
            CompletionItem::new("pos", ""),
            CompletionItem::new("mapq", ""),
            CompletionItem::new("max(", ""),
        ];
        let names: Vec<_> = suggestions(Span::new(7, 9), "Ma", items)
            .into_iter()
            .map(|suggestion| (suggestion.value, suggestion.span.start, suggestion.append_whitespace))
            .collect();
        assert_eq!(names, [("mapq".to_owned(), 7, true), ("max(".to_owned(), 7, false)]);
    }

    #[test]
    fn files_of_a_directory() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().to_str().unwrap();
        std::fs::create_dir(directory.path().join("inner")).unwrap();
        std::fs::write(directory.path().join("a b.gql"), "").unwrap();
        let names: Vec<_> = files(&format!("{path}/x")).into_iter().map(|item| item.name).collect();
        assert_eq!(names, [format!("{path}/a b.gql"), format!("{path}/inner/")]);
        assert!(files("/no/such/folder/").is_empty());
    }
}
