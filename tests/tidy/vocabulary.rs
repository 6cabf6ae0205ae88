//! The names of types, modules and files use the terms of the field, which a newcomer can search for.

use super::tree::Tree;

/// Words that no name has, each with the terms that replace it.
const PRIVATE_WORDS: &[(&str, &str)] = &[
    ("answer answered answering", "result or response"),
    ("ask asked asking question", "query or request"),
    ("aside", "rejected or quarantined"),
    ("behind", "after"),
    ("beside", "sidecar"),
    ("chance", "randomness"),
    ("distant", "remote"),
    ("door entrance", "connection or socket"),
    ("ending", "file extension"),
    ("figure", "metric"),
    ("folder", "directory"),
    ("guest holder onlooker", "client or owner"),
    ("house", "limiter"),
    ("letter", "base or character"),
    ("partner", "match"),
    ("patience", "timeout or retry policy"),
    ("place", "position, index, span, location or permit"),
    ("said told", "requested, response or message"),
    ("sheet", "tabular"),
    ("slip", "warning"),
    ("standing", "lineage"),
    ("stretch", "chunk or interval"),
    ("team", "workers"),
    ("texts", "strings"),
    ("wish", "options or request"),
];

/// Released names that cannot have an alias, and terms of the field.
const EXCEPTIONS: &[&str] = &[];

const DECLARATIONS: [&str; 6] = ["struct", "enum", "trait", "type", "mod", "interface"];

/// Divides a name in camel or snake case into its words.
fn words(name: &str) -> Vec<String> {
    let spaced = name.chars().flat_map(|own| own.is_uppercase().then_some(' ').into_iter().chain([own]));
    String::from_iter(spaced)
        .to_lowercase()
        .split(|own: char| !own.is_alphabetic())
        .map(str::to_owned)
        .collect()
}

/// Returns the terms that replace a private word of a name.
fn replacement(name: &str) -> Option<&'static str> {
    let words = if EXCEPTIONS.contains(&name) { Vec::new() } else { words(name) };
    let is_used = |private: &str| {
        words.iter().filter_map(|word| word.strip_prefix(private)).any(|rest| ["", "s", "es"].contains(&rest))
    };
    PRIVATE_WORDS.iter().find(|(private, _)| private.split(' ').any(is_used)).map(|(_, terms)| *terms)
}

/// Returns the name that a line declares, if it is that of a type or a module.
fn declared(line: &str) -> Option<&str> {
    let mut words = line.split_whitespace().skip_while(|word| word.starts_with("pub") || *word == "export");
    words.next().filter(|keyword| DECLARATIONS.contains(keyword))?;
    words.next()?.split(|own: char| !own.is_alphanumeric() && own != '_').next()
}

/// Finds types, modules and source files with a private word, outside `compat` and the programs of releases.
pub(crate) fn names(tree: &Tree) -> Vec<String> {
    let sources = [".rs", ".ts", ".tsx"].into_iter().flat_map(|extension| tree.with_extension(extension));
    let is_frozen =
        |path: &str| ["/src/compat", "tests/released/", ".generated."].iter().any(|part| path.contains(part));
    let mut violations = Vec::new();
    for (path, text) in sources.filter(|(path, _)| !is_frozen(path)) {
        for name in path.split(['/', '.']).chain(text.lines().filter_map(declared)) {
            violations.extend(replacement(name).map(|terms| format!("{path}: `{name}` should say {terms}")));
        }
    }
    violations
}

#[test]
fn a_private_word_breaks_the_rule() {
    crate::check_breaks(
        names,
        &[
            ("a/src/compat.rs", "pub type Slip = Warning;"),
            (
                "a/src/folders/open.rs",
                "pub(crate) struct KeyPlaces<T>;\nenum Placement {}\nmod set_aside;\n// type Wish",
            ),
        ],
        &[
            "a/src/folders/open.rs: `folders` should say directory",
            "a/src/folders/open.rs: `KeyPlaces` should say position, index, span, location or permit",
            "a/src/folders/open.rs: `set_aside` should say rejected or quarantined",
        ],
    );
}
