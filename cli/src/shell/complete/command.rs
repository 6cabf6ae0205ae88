//! Finds out which names are valid at the cursor in a command that begins with `\`.

use crate::shell::segment;

/// A kind of names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NameKind {
    Tables,
    Functions,
    Files,
    Commands,
    Formats,
    /// Statements that `\h` explains.
    Statements,
    Words(&'static [&'static str]),
}

/// The name at the cursor, and the kind of names that are valid there.
pub(super) struct Context {
    /// The offset at which the name begins.
    pub(super) begin: usize,
    /// The part of the name before the cursor.
    pub(super) prefix: String,
    pub(super) kind: NameKind,
}

/// The piece of the typed text that has the cursor, with the offset at which it begins.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Piece {
    Command(usize),
    Statements(usize),
}

/// Returns the last piece of the text before the cursor.
pub(super) fn last_piece(before: &str) -> Piece {
    let mut from = 0;
    while let Some(begin) = segment::command_at(before, from) {
        match before.get(begin..).and_then(|line| line.find('\n')) {
            Some(line) => from = begin + line,
            None => return Piece::Command(begin),
        }
    }
    Piece::Statements(from)
}

/// Finds out what is valid at the end of `before`, in the command that has its `\` at `begin`.
pub(super) fn context(before: &str, begin: usize) -> Context {
    let line = before.get(begin..).unwrap_or_default();
    let name = segment::name(line);
    if !line.contains(char::is_whitespace) {
        return Context { begin, prefix: line.to_owned(), kind: NameKind::Commands };
    }
    let word = line.rfind(char::is_whitespace).map_or(0, |blank| blank + 1);
    let prefix = line.get(word..).unwrap_or_default();
    let quoted = prefix.strip_prefix('\'');
    let earlier: Vec<&str> = line.get(..word).unwrap_or_default().split_whitespace().skip(1).collect();
    let kind = match (name, earlier.as_slice()) {
        ("i" | "include" | "o" | "e" | "edit" | "g" | "gx", []) => NameKind::Files,
        ("d" | "dt", []) => NameKind::Tables,
        ("df", []) => NameKind::Functions,
        ("format", []) => NameKind::Formats,
        ("x", []) => NameKind::Words(&["on", "off", "auto"]),
        ("timing", []) => NameKind::Words(&["on", "off"]),
        ("h" | "help", []) => NameKind::Statements,
        ("pset", []) => NameKind::Words(&["expanded", "format", "maxrows", "maxwidth", "pager", "timing"]),
        ("pset", ["format"]) => NameKind::Formats,
        ("pset", [_]) => NameKind::Words(&["on", "off", "auto"]),
        ("plot", []) => NameKind::Words(&["histogram", "bars", "track"]),
        ("plot", _) => NameKind::Files,
        ("copy", []) => NameKind::Tables,
        ("copy", [.., last]) if last.eq_ignore_ascii_case("to") || last.eq_ignore_ascii_case("from") => {
            NameKind::Files
        }
        ("copy", [.., direction, _]) if direction.eq_ignore_ascii_case("to") => NameKind::Formats,
        ("copy", _) => NameKind::Words(&["to", "from"]),
        _ => NameKind::Words(&[]),
    };
    let begin = begin + word + usize::from(quoted.is_some());
    Context { begin, prefix: quoted.unwrap_or(prefix).to_owned(), kind }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(before: &str, prefix: &str, kind: NameKind) {
        let Piece::Command(begin) = last_piece(before) else { panic!("no command: {before}") };
        let context = context(before, begin);
        assert_eq!((context.prefix.as_str(), context.kind), (prefix, kind), "{before}");
        assert_eq!(context.begin, before.len() - prefix.len(), "{before}");
    }

    #[test]
    fn a_command_ends_with_its_line() {
        assert_eq!(last_piece("\\timing\nsel"), Piece::Statements(7));
    }

    #[test]
    fn commands_and_what_follows_them() {
        check("\\", "\\", NameKind::Commands);
        check("\\ti", "\\ti", NameKind::Commands);
        check("SELECT 1 \\g", "\\g", NameKind::Commands);
        check("\\i ab/c", "ab/c", NameKind::Files);
        check("\\o 'a", "a", NameKind::Files);
        check("\\d r", "r", NameKind::Tables);
        check("\\copy reads to x", "x", NameKind::Files);
        check("\\copy reads to x p", "p", NameKind::Formats);
        check("\\copy reads ", "", NameKind::Words(&["to", "from"]));
        check("\\format c", "c", NameKind::Formats);
        check("\\h cr", "cr", NameKind::Statements);
    }
}
