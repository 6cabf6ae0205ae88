//! The paths that a Rust file names, in `use` trees and in its code.

/// A path, with the name that a `use … as` gives it.
pub(crate) struct Path<'t> {
    pub(crate) segments: Vec<&'t str>,
    pub(crate) alias: Option<&'t str>,
}

impl<'t> Path<'t> {
    /// Returns the name under which a `use` imports the path.
    pub(crate) fn name(&self) -> &'t str {
        self.alias.or(self.segments.last().copied()).unwrap_or_default()
    }
}

/// Returns the text of a file without its comments, and without the module of tests at its end.
pub(crate) fn product_code(text: &str) -> String {
    let end = text.find("\nmod tests {").unwrap_or(text.len());
    let lines = text[..end].lines().filter(|line| !line.trim_start().starts_with("//"));
    Vec::from_iter(lines).join("\n")
}

/// Returns all paths of more than one segment.
pub(crate) fn paths(code: &str) -> Vec<Path<'_>> {
    let (mut all, mut rest) = (Vec::new(), code);
    while let Some(start) = rest.find(is_word) {
        rest = read_tree(&rest[start..], &[], &mut all);
    }
    all.retain(|path| path.segments.len() > 1);
    all
}

fn is_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

fn split_word(text: &str) -> (&str, &str) {
    text.split_at(text.find(|character| !is_word(character)).unwrap_or(text.len()))
}

/// Reads `a::b`, `a::b as c` or `a::{…}`; returns the text after it.
fn read_tree<'t>(text: &'t str, prefix: &[&'t str], all: &mut Vec<Path<'t>>) -> &'t str {
    if let Some(mut rest) = text.strip_prefix('{') {
        loop {
            rest = rest.trim_start_matches([' ', '\n', ',', '*']);
            if !rest.starts_with(is_word) {
                return rest.strip_prefix('}').unwrap_or(rest);
            }
            rest = read_tree(rest, prefix, all);
        }
    }
    let (word, rest) = split_word(text);
    let is_segment = !word.is_empty() && word != "self";
    let segments = [prefix, is_segment.then_some(word).as_slice()].concat();
    if let Some(rest) = rest.strip_prefix("::") {
        return read_tree(rest, &segments, all);
    }
    let renamed = rest.strip_prefix(" as ").filter(|_| !prefix.is_empty()).map(split_word);
    all.push(Path { segments, alias: renamed.map(|(alias, _)| alias) });
    renamed.map_or(rest, |(_, rest)| rest)
}
