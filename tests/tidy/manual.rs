//! Rules about the manual: all of its pages are in the site and are tested, and its references are complete.

use super::tree::Tree;

const CONTENTS: &str = "docs/SUMMARY.md";
const SETTINGS: &str = "docs/reference/settings.md";

fn pages(tree: &Tree) -> impl Iterator<Item = (&str, &str)> {
    tree.with_extension(".md").filter(|(path, _)| path.starts_with("docs/") && *path != CONTENTS)
}

/// Finds pages that mdBook would leave out.
pub(crate) fn contents(tree: &Tree) -> Vec<String> {
    let contents = tree.text(CONTENTS).unwrap_or_default();
    let absent = pages(tree).filter(|(path, _)| !contents.contains(&path.replacen("docs/", "](", 1)));
    absent.map(|(path, _)| format!("{path}: is not in {CONTENTS}")).collect()
}

/// Finds pages with statements or commands that no test runs, and that no comment excuses.
pub(crate) fn examples(tree: &Tree) -> Vec<String> {
    let harnesses =
        ["tests/manual.rs", "tests/manual_commands.rs"].map(|path| tree.text(path).unwrap_or_default());
    let has_example = |text: &str| {
        let mut lines = text.lines().zip(text.lines().skip(1));
        lines.any(|(above, line)| ["```sh", "```sql"].contains(&line) && !above.starts_with("<!-- not run:"))
    };
    let is_run = |path: &str| harnesses.iter().any(|harness| harness.contains(&format!("\"{path}\"")));
    let untested = pages(tree).filter(|(path, text)| has_example(text) && !is_run(path));
    untested.map(|(path, _)| format!("{path}: no test runs its examples")).collect()
}

/// Finds links that are dead in the site: those out of `docs`, and those to a README, which mdBook renames.
pub(crate) fn site_links(tree: &Tree) -> Vec<String> {
    let leave = |(path, text): (&str, &str)| {
        let outside = format!("]({}", "../".repeat(path.matches('/').count()));
        let is_dead = text.contains(&outside) || text.contains("README.md)") || text.contains("README.md#");
        is_dead.then(|| format!("{path}: a link is dead in the site"))
    };
    pages(tree).filter_map(leave).collect()
}

/// Checks that the documents which a newcomer reads first stay short.
pub(crate) fn lengths(tree: &Tree) -> Vec<String> {
    let is_long = |(path, words_max): &(&str, usize)| {
        tree.text(path).is_some_and(|text| text.split_whitespace().count() > *words_max)
    };
    let long = [("README.md", 900), ("ARCHITECTURE.md", 2500)].into_iter().filter(is_long);
    long.map(|(path, words_max)| format!("{path}: has more than {words_max} words")).collect()
}

/// Finds environment variables of the programs that the reference of settings lacks.
pub(crate) fn variables(tree: &Tree) -> Vec<String> {
    let page = tree.text(SETTINGS).unwrap_or_default();
    let is_product =
        |path: &str| ["cli/src/", "engine/src/", "server/src/"].iter().any(|own| path.starts_with(own));
    let mut violations = Vec::new();
    for (path, text) in tree.with_extension(".rs").filter(|(path, _)| is_product(path)) {
        for name in text.split("\"GENOMDB_").skip(1).filter_map(|rest| Some(rest.split_once('"')?.0)) {
            // `GENOMDB_BUILD` is a variable of the compiler.
            if name != "BUILD" && !name.contains([' ', '=']) && !page.contains(&format!("`GENOMDB_{name}`")) {
                violations.push(format!("{path}: GENOMDB_{name} is not in {SETTINGS}"));
            }
        }
    }
    violations
}

/// Checks that the guide to Rust shows the program that is built and run.
pub(crate) fn program(tree: &Tree) -> Vec<String> {
    let (guide, example) = ("docs/guides/rust.md", "examples/src/bin/load_and_query.rs");
    let code = tree.text(example).and_then(|text| Some(text.split_once("\n\n")?.1));
    let is_shown = tree.text(guide).zip(code).is_some_and(|(page, code)| page.contains(code));
    Vec::from_iter((!is_shown).then(|| format!("{guide}: does not show {example}")))
}

mod broken {
    use super::*;
    use crate::check_breaks;

    #[test]
    fn a_manual_with_gaps() {
        let files = [
            (CONTENTS, "- [A](a.md)"),
            ("docs/a.md", "<!-- not run: why -->\n```sh\n```"),
            ("docs/b.md", "# B\n```sql\n```\n[r](../README.md)"),
            ("README.md", &"word ".repeat(901)),
            ("cli/src/a.rs", "variable(\"GENOMDB_NEW\")"),
        ];
        check_breaks(contents, &files, &["docs/b.md: is not in docs/SUMMARY.md"]);
        check_breaks(examples, &files, &["docs/b.md: no test runs its examples"]);
        check_breaks(site_links, &files, &["docs/b.md: a link is dead in the site"]);
        check_breaks(lengths, &files, &["README.md: has more than 900 words"]);
        check_breaks(variables, &files, &["cli/src/a.rs: GENOMDB_NEW is not in docs/reference/settings.md"]);
        check_breaks(
            program,
            &files,
            &["docs/guides/rust.md: does not show examples/src/bin/load_and_query.rs"],
        );
    }
}
