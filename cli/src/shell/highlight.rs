//! Colours for the words of a statement by their kind, and for the pair of brackets at the cursor.

use genomdb_engine::grammar::{Token, TokenKind, tokens};
use reedline::{Color, Highlighter, StyledText};

use super::segment;

/// Colours the line at the prompt.
pub(super) struct GqlHighlighter;

impl Highlighter for GqlHighlighter {
    fn highlight(&self, line: &str, cursor: usize) -> StyledText {
        let mut styled = StyledText::new();
        for (text, token_style) in pieces(line, cursor) {
            let style = match token_style {
                TokenStyle::Plain => Color::Default.normal(),
                TokenStyle::Keyword => Color::Blue.bold(),
                TokenStyle::String => Color::Green.normal(),
                TokenStyle::Number => Color::Cyan.normal(),
                TokenStyle::Parameter => Color::Magenta.normal(),
                TokenStyle::Comment => Color::DarkGray.italic(),
                TokenStyle::Command => Color::Yellow.normal(),
                TokenStyle::Bracket => Color::Default.bold().underline(),
                TokenStyle::Unclosed => Color::Red.normal(),
            };
            styled.push((style, text.to_owned()));
        }
        styled
    }
}

/// The style of a piece of text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TokenStyle {
    Plain,
    Keyword,
    String,
    Number,
    Parameter,
    Comment,
    Command,
    /// One of the two brackets at the cursor.
    Bracket,
    /// A quote that is never closed.
    Unclosed,
}

/// Cuts the text into pieces, each of one look.
fn pieces(text: &str, cursor: usize) -> Vec<(&str, TokenStyle)> {
    let end = segment::command_at(text, 0).unwrap_or(text.len());
    let (statement, command) = text.split_at(end);
    let tokens = tokens(statement);
    let brackets = brackets(statement, &tokens, cursor);
    let mut pieces = Vec::new();
    let mut at = 0;
    for token in &tokens {
        let range = token.span.range();
        pieces.push((statement.get(at..range.start).unwrap_or_default(), TokenStyle::Plain));
        let token_style = match token.kind {
            _ if !token.is_closed && token.kind != TokenKind::Comment => TokenStyle::Unclosed,
            TokenKind::Keyword => TokenStyle::Keyword,
            TokenKind::String => TokenStyle::String,
            TokenKind::Number => TokenStyle::Number,
            TokenKind::Parameter => TokenStyle::Parameter,
            TokenKind::Comment => TokenStyle::Comment,
            TokenKind::Punctuation if brackets.contains(&range.start) => TokenStyle::Bracket,
            TokenKind::Identifier
            | TokenKind::QuotedIdentifier
            | TokenKind::Operator
            | TokenKind::Punctuation => TokenStyle::Plain,
        };
        pieces.push((statement.get(range.clone()).unwrap_or_default(), token_style));
        at = range.end;
    }
    pieces.push((statement.get(at..).unwrap_or_default(), TokenStyle::Plain));
    pieces.push((command, TokenStyle::Command));
    pieces.retain(|(piece, _)| !piece.is_empty());
    pieces
}

/// Returns the offsets of the bracket at the cursor, or just before it, and of its match.
fn brackets(text: &str, tokens: &[Token], cursor: usize) -> Vec<usize> {
    let mut open: Vec<(usize, &str)> = Vec::new();
    for token in tokens.iter().filter(|token| token.kind == TokenKind::Punctuation) {
        let offset = token.span.range().start;
        let closes = match token.span.text(text) {
            bracket @ ("(" | "[" | "{") => {
                open.push((offset, bracket));
                continue;
            }
            ")" => "(",
            "]" => "[",
            "}" => "{",
            _ => continue,
        };
        let touches = |offset: usize| cursor == offset || cursor == offset + 1;
        match open.pop() {
            Some((opened, bracket)) if bracket == closes => {
                if touches(opened) || touches(offset) {
                    return vec![opened, offset];
                }
            }
            // Brackets of different kinds are no pair, but an error in the statement.
            _ => return Vec::new(),
        }
    }
    Vec::new()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_styled_by_kind() {
        use TokenStyle::*;
        let styles = |text: &'static str, cursor| {
            let pieces = pieces(text, cursor);
            assert_eq!(pieces.iter().map(|(piece, _)| *piece).collect::<Vec<_>>().concat(), text);
            pieces.into_iter().filter(|(piece, _)| !piece.trim().is_empty()).collect::<Vec<_>>()
        };
        assert_eq!(
            styles("SELECT max(1), 'a' -- b", 0),
            [
                ("SELECT", Keyword),
                ("max", Plain),
                ("(", Plain),
                ("1", Number),
                (")", Plain),
                (",", Plain),
                ("'a'", String),
                ("-- b", Comment),
            ]
        );
        assert_eq!(
            styles("f([1])", 6),
            [("f", Plain), ("(", Bracket), ("[", Plain), ("1", Number), ("]", Plain), (")", Bracket)]
        );
        assert_eq!(styles("f(]", 2), [("f", Plain), ("(", Plain), ("]", Plain)]);
        assert_eq!(styles("$1 'a", 0), [("$1", Parameter), ("'a", Unclosed)]);
        assert_eq!(styles("a \\gx", 0), [("a", Plain), ("\\gx", Command)]);
    }
}
