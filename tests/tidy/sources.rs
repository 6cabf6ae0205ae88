//! Rules about source files: their length, their first line, their names.

use super::tree::Tree;

/// The most lines of a source file.
const LINES_MAX: usize = 500;
/// Names that tell nothing about the contents of a file.
const EMPTY_NAMES: &[&str] = &["mod", "utils", "util", "common", "helpers", "helper", "misc", "manager"];

/// Finds source files that are too long to read.
pub(crate) fn length(tree: &Tree) -> Vec<String> {
    let sources = [".rs", ".ts", ".tsx", ".css", ".py"]
        .into_iter()
        .flat_map(|extension| tree.with_extension(extension));
    let written = sources.filter(|(path, _)| !path.contains(".generated."));
    let lengths = written.map(|(path, text)| (path, text.lines().count()));
    let long = lengths.filter(|(_, lines)| *lines > LINES_MAX);
    long.map(|(path, lines)| format!("{path}: {lines} lines, more than {LINES_MAX}")).collect()
}

/// Finds source files that do not open with a description of themselves.
pub(crate) fn opening(tree: &Tree) -> Vec<String> {
    let silent = tree.with_extension(".rs").filter(|(path, text)| {
        let first = text.lines().next().unwrap_or_default();
        !path.ends_with("build.rs") && !first.starts_with("//! ")
    });
    silent.map(|(path, _)| format!("{path}: does not open with `//!`")).collect()
}

/// Finds files whose name tells no concept.
pub(crate) fn names(tree: &Tree) -> Vec<String> {
    let stem =
        |path: &str| path.rsplit('/').next().and_then(|name| name.strip_suffix(".rs")).map(str::to_owned);
    let named = tree.with_extension(".rs").filter_map(|(path, _)| Some((path, stem(path)?)));
    let empty = named.filter(|(_, stem)| EMPTY_NAMES.contains(&stem.as_str()));
    empty.map(|(path, stem)| format!("{path}: `{stem}` says nothing about what is in it")).collect()
}

mod broken {
    use super::*;
    use crate::check_breaks;

    #[test]
    fn a_file_too_long() {
        let long = "//! x\n".repeat(LINES_MAX + 1);
        let enough = "//! x\n".repeat(LINES_MAX);
        check_breaks(
            length,
            &[("genome/src/a.rs", &long), ("genome/src/b.rs", &enough)],
            &["genome/src/a.rs: 501 lines, more than 500"],
        );
    }

    #[test]
    fn a_file_that_does_not_say_what_it_is() {
        check_breaks(
            opening,
            &[
                ("a/src/lib.rs", "use std::fs;\n"),
                ("a/build.rs", "fn main() {}"),
                ("a/src/b.rs", "//! A b.\n"),
            ],
            &["a/src/lib.rs: does not open with `//!`"],
        );
    }

    #[test]
    fn a_name_that_says_nothing() {
        check_breaks(
            names,
            &[("a/src/region/mod.rs", ""), ("a/src/utils.rs", ""), ("a/src/model.rs", "")],
            &[
                "a/src/region/mod.rs: `mod` says nothing about what is in it",
                "a/src/utils.rs: `utils` says nothing about what is in it",
            ],
        );
    }
}
