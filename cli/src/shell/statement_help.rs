//! The help of `\h`, and the page `docs/reference/statements.md`, which `UPDATE_EXPECT=1` writes anew.

use genomdb_engine::grammar::suggest;

use super::statements::STATEMENTS;

/// Returns the text that `\h` prints.
///
/// # Errors
///
/// With a message, if there is no such statement.
pub(super) fn help(topic: &str) -> Result<String, String> {
    let topic = topic.trim_end_matches(';').split_whitespace().collect::<Vec<_>>().join(" ").to_uppercase();
    if topic.is_empty() {
        let names: Vec<&str> = STATEMENTS.iter().map(|statement| statement.name).collect();
        return Ok(format!("{}\n\\h STATEMENT shows the syntax of a statement", names.join(", ")));
    }
    let matching = STATEMENTS.iter().filter(|statement| statement.name.starts_with(&topic));
    let matching =
        Vec::from_iter(matching.map(|statement| format!("{}\n\n{}", statement.syntax, statement.purpose)));
    if !matching.is_empty() {
        return Ok(matching.join("\n\n"));
    }
    Err(match suggest(&topic, STATEMENTS.iter().map(|statement| statement.name)) {
        Some(near) => format!("there is no statement {topic}; did you mean {near}?"),
        None => format!("there is no statement {topic}; \\h lists them"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_equals_the_help() {
        let head = "# Statements\n\nThis page shows the syntax of each statement. `[ ]` marks an optional part, `{a | b}` marks a choice, and `…` marks a repetition. To see the syntax in the shell, type `\\h` and the name of a statement, as in `\\h INSERT`.\n";
        let sections = STATEMENTS.iter().map(|own| {
            format!(
                "\n## {}\n\n{} [Rules and examples]({}).\n\n```\n{}\n```\n",
                own.name, own.purpose, own.page, own.syntax
            )
        });
        expect_test::expect_file!["../../../docs/reference/statements.md"]
            .assert_eq(&String::from_iter([head.to_owned()].into_iter().chain(sections)));
    }

    #[test]
    fn statements_by_the_beginning_of_their_names() {
        assert!(help("").unwrap().contains("CREATE VIEW"));
        assert!(help("select").unwrap().starts_with("[WITH"));
        assert!(["CREATE TABLE", "CREATE GROUP"].iter().all(|own| help("create").unwrap().contains(own)));
        assert!(help(" kill  query;").unwrap().starts_with("KILL"));
        assert!(help("SELCT").unwrap_err().contains("did you mean SELECT?"));
        assert!(help("frobnicate").unwrap_err().contains("\\h lists them"));
    }
}
