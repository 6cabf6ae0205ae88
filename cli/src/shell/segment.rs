//! Cuts typed text into statements and commands that begin with `\`.

use genomdb_engine::{
    Statement,
    grammar::{TokenKind, tokens},
};

/// A piece of the typed text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Segment {
    /// Statements; the last may lack its `;`.
    Statements(String),
    /// A command from its `\` to the end of its line, and the unfinished statement before it, if the command
    /// takes one.
    Command {
        /// The command.
        text: String,
        /// The statement before it.
        statement: Option<String>,
    },
}

/// Commands that run, or edit, the statement before them.
const TAKE_STATEMENT: [&str; 5] = ["g", "gx", "watch", "e", "plot"];

/// Cuts a text. Blank lines replace the text before each piece, so that errors name the right line.
pub(super) fn segments(text: &str) -> Vec<Segment> {
    let mut segments = Vec::new();
    let mut rest = 0;
    // The text that has not been run, without its commands; it begins in this line.
    let (mut pending, mut line) = (String::new(), 0);
    while let Some(begin) = command_at(text, rest) {
        let end = text
            .get(begin..)
            .and_then(|line| line.find(['\n', '\r']))
            .map_or(text.len(), |line| begin + line);
        let command = text.get(begin..end).unwrap_or_default().trim_end();
        pending.push_str(text.get(rest..begin).unwrap_or_default());
        let finished: String = pending.drain(..ends(&pending).last().unwrap_or(0)).collect();
        push_statements(&mut segments, line, &finished);
        line += finished.matches('\n').count();
        let mut statement = None;
        if TAKE_STATEMENT.contains(&name(command)) && statements(&pending).next().is_some() {
            line += pending.matches('\n').count();
            statement = Some(std::mem::take(&mut pending).trim().to_owned());
        }
        segments.push(Segment::Command { text: command.to_owned(), statement });
        rest = end;
    }
    pending.push_str(text.get(rest..).unwrap_or_default());
    push_statements(&mut segments, line, &pending);
    segments
}

/// Returns whether Enter runs the text, instead of beginning another line of it.
pub(super) fn is_finished(text: &str) -> bool {
    let mut rest = 0;
    while let Some(begin) = command_at(text, rest) {
        match text.get(begin..).and_then(|line| line.find(['\n', '\r'])) {
            Some(line) => rest = begin + line,
            None => return true,
        }
    }
    Statement::is_complete(text.get(rest..).unwrap_or_default())
}

/// Returns the offset of the next command: a `\` outside of quotes and comments.
pub(super) fn command_at(text: &str, from: usize) -> Option<usize> {
    let rest = text.get(from..)?;
    // Most texts have no `\`, and need no tokens.
    if !rest.contains('\\') {
        return None;
    }
    if rest.trim_start().starts_with('\\') {
        return Some(text.len() - rest.trim_start().len());
    }
    let operators = tokens(rest).into_iter().filter(|token| token.kind == TokenKind::Operator);
    let mut offsets = operators.filter_map(|token| {
        let within = token.span.text(rest).find('\\')?;
        Some(from + token.span.range().start + within)
    });
    offsets.next()
}

/// Returns the name of a command, without its `\`.
pub(super) fn name(command: &str) -> &str {
    let name = command.strip_prefix('\\').unwrap_or(command);
    name.split(|character: char| character.is_whitespace() || character == ';').next().unwrap_or_default()
}

/// Returns the offset after each `;`.
fn ends(text: &str) -> impl Iterator<Item = usize> {
    let ends = tokens(text)
        .into_iter()
        .filter(|token| token.kind == TokenKind::Punctuation && token.span.text(text) == ";");
    ends.map(|token| token.span.range().end)
}

/// Returns the statements of a text without commands, each with its `;` if it has one.
pub(super) fn statements(text: &str) -> impl Iterator<Item = &str> {
    let all =
        ends(text).chain([text.len()]).scan(0, |start, end| text.get(std::mem::replace(start, end)..end));
    all.filter(|own| {
        tokens(own)
            .iter()
            .any(|token| !token.is_closed || token.kind != TokenKind::Comment && token.span.text(own) != ";")
    })
}

fn push_statements(segments: &mut Vec<Segment>, line: usize, statements: &str) {
    if !statements.trim().is_empty() {
        segments.push(Segment::Statements("\n".repeat(line) + statements));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expected: &[(&str, Option<&str>)]) {
        let got: Vec<_> = segments(text)
            .into_iter()
            .map(|segment| match segment {
                Segment::Statements(text) => (text, None),
                Segment::Command { text, statement } => (text, Some(statement.unwrap_or_default())),
            })
            .collect();
        let expected: Vec<_> =
            expected.iter().map(|(text, before)| ((*text).to_owned(), before.map(str::to_owned))).collect();
        assert_eq!(got, expected, "{text:?}");
    }

    #[test]
    fn statements_and_commands() {
        check("", &[]);
        check("SELECT 1; SELECT 2", &[("SELECT 1; SELECT 2", None)]);
        check("\\dt", &[("\\dt", Some(""))]);
        check("SELECT 1 \\gx", &[("\\gx", Some("SELECT 1"))]);
        check("SELECT 1; SELECT 2\\g x", &[("SELECT 1;", None), ("\\g x", Some("SELECT 2"))]);
        check("SELECT *\\gx\nSELECT 3;", &[("\\gx", Some("SELECT *")), ("\nSELECT 3;", None)]);
        check(
            "\\timing\nSELECT 1;\n\\x\nSELECT 2",
            &[("\\timing", Some("")), ("\nSELECT 1;", None), ("\\x", Some("")), ("\n\n\nSELECT 2", None)],
        );
        // A command that takes no statement leaves it for the text that follows.
        check("SELECT 1\n\\dt\n+ 1;", &[("\\dt", Some("")), ("SELECT 1\n\n+ 1;", None)]);
        check("\\echo it's\nSELECT ';\\d';", &[("\\echo it's", Some("")), ("\nSELECT ';\\d';", None)]);
        check("-- \\d\nSELECT E'\\n' /* \\d */;", &[("-- \\d\nSELECT E'\\n' /* \\d */;", None)]);
    }

    #[test]
    fn a_statement_waits_for_its_end_after_any_number_of_commands() {
        let [low, high] = ["\\set low 1", "\\set high 1"].map(|command| (command, Some("")));
        check(
            "DELETE FROM t\n\\set low 1\n\\set high 1\nWHERE n = 1;",
            &[low, high, ("DELETE FROM t\n\n\nWHERE n = 1;", None)],
        );
        check(
            "DELETE FROM t\n\\set low 1\nWHERE n = 1 \\g\nSELECT 1",
            &[low, ("\\g", Some("DELETE FROM t\n\nWHERE n = 1")), ("\n\n\nSELECT 1", None)],
        );
    }

    #[test]
    fn what_enter_runs() {
        for (text, expected) in [
            ("", true),
            ("SELECT 1", false),
            ("SELECT 1;", true),
            ("\\d", true),
            ("SELECT 1 \\g", true),
            ("SELECT '\\g", false),
            ("SELECT (1;", true),
            ("\\d\nSELECT 1", false),
            ("\\d\nSELECT 1;", true),
        ] {
            assert_eq!(is_finished(text), expected, "{text:?}");
        }
    }
}
