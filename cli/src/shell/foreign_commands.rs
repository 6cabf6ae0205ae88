//! `exit`, `help` and `.tables`, as other shells have them. No statement begins with these words.

use super::segment::is_finished;

/// The commands of DuckDB and SQLite that have a counterpart.
const DOT_COMMANDS: [(&str, &str); 9] = [
    (".exit", "q"),
    (".help", "?"),
    (".mode", "format"),
    (".output", "o"),
    (".quit", "q"),
    (".read", "i"),
    (".schema", "d"),
    (".tables", "dt"),
    (".timer", "timing"),
];

/// Returns a text with `\` commands in place of the dot commands between its statements.
pub(super) fn without_dot_commands(text: &str) -> String {
    let (mut own, mut finished) = (String::new(), 0);
    for line in text.split_inclusive(['\n', '\r']) {
        let is_between = || is_finished(own.get(finished..).unwrap_or_default());
        match line.starts_with('.').then(|| command(line)).flatten().filter(|_| is_between()) {
            Some(command) => {
                own.extend([command.as_str(), if line.ends_with('\r') { "\r" } else { "\n" }]);
                finished = own.len();
            }
            None => own.push_str(line),
        }
    }
    own
}

/// Returns the `\` command for a line such as `exit;`.
pub(super) fn command(line: &str) -> Option<String> {
    let line = line.trim().trim_end_matches(';').trim_end();
    let (word, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    match (word.to_ascii_lowercase().as_str(), rest.trim()) {
        ("exit" | "quit", "") => Some("\\q".to_owned()),
        ("help", "") => Some("\\?".to_owned()),
        ("help", topic) if !topic.contains('\n') => Some(format!("\\h {topic}")),
        (word, rest) => {
            DOT_COMMANDS.iter().find(|(dot, _)| *dot == word).map(|(_, own)| format!("\\{own} {rest}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_lines_and_nothing_else() {
        let check = |line: &str, expected: Option<&str>| {
            assert_eq!(command(line).as_deref(), expected, "{line}");
        };
        check("exit", Some("\\q"));
        check(" QUIT ; ", Some("\\q"));
        check("help;", Some("\\?"));
        check("help create view", Some("\\h create view"));
        check("exit now", None);
        check("exits", None);
        check("SELECT 1 AS help;", None);
        check("", None);
        let script = ".mode csv\nSELECT t\n.tables, '\n.tables\n' FROM t;\n.tables";
        assert_eq!(
            without_dot_commands(script),
            "\\format csv\nSELECT t\n.tables, '\n.tables\n' FROM t;\n\\dt \n"
        );
    }
}
