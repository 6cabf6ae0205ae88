//! Recorded output of the commands of a page.
//!
//! ```text
//! $ first line of a command
//! > its other lines
//! what it prints, where … is anything
//! ```

use std::fmt::Write as _;

use super::{repository, session::Ran};

/// Stands for any text within a line, and on a line of its own for any lines.
const ANYTHING: &str = "…";

/// Compares what commands printed with what is recorded for their page.
#[track_caller]
pub(crate) fn check(page: &str, ran: &[(String, Ran)]) {
    let name = page.rsplit('/').next().unwrap().replace(".md", ".txt");
    let path = repository().join("tests/manual/results").join(name);
    let recorded = std::fs::read_to_string(&path).unwrap_or_default();
    let recorded = read(&recorded);
    let mut is_same = recorded.len() == ran.len();
    let (mut now, mut failed) = (String::new(), String::new());
    for (index, (command, Ran { code, printed })) in ran.iter().enumerate() {
        let expected = recorded.get(index).filter(|(recorded, _)| recorded == command);
        let expected = expected.or_else(|| recorded.iter().find(|(recorded, _)| recorded == command));
        let fits = expected.is_some_and(|(_, expected)| fits(expected, printed));
        is_same &= fits;
        if *code != 0 {
            writeln!(failed, "{command}\nends with code {code}:\n{printed}").unwrap();
        }
        writeln!(now, "{}", shown(command)).unwrap();
        match expected {
            Some((_, expected)) if fits => now.push_str(expected),
            _ => now.push_str(printed),
        }
        if !now.ends_with('\n') {
            now.push('\n');
        }
    }
    assert!(failed.is_empty(), "{page}: {failed}");
    if is_same {
        return;
    }
    if std::env::var_os("GENOMDB_WRITE_RESULTS").is_some() {
        return std::fs::write(&path, now).unwrap();
    }
    panic!("{page} and {} differ; GENOMDB_WRITE_RESULTS=1 writes what is so now:\n{now}", path.display());
}

/// Returns the commands of a record, each with its output.
fn read(text: &str) -> Vec<(String, String)> {
    let mut commands: Vec<(String, String)> = Vec::new();
    for line in text.lines() {
        if let Some(first) = line.strip_prefix("$ ") {
            commands.push((first.to_owned(), String::new()));
            continue;
        }
        let (command, printed) = commands.last_mut().expect("a record begins with a command");
        match line.strip_prefix("> ") {
            Some(next) if printed.is_empty() => command.extend(["\n", next]),
            _ => printed.extend([line, "\n"]),
        }
    }
    commands
}

fn shown(command: &str) -> String {
    format!("$ {}", command.replace('\n', "\n> "))
}

/// Returns whether a text fits the expected one.
fn fits(expected: &str, text: &str) -> bool {
    let (expected, text): (Vec<&str>, Vec<&str>) = (expected.lines().collect(), text.lines().collect());
    matches(
        &expected,
        &text,
        |expected, line| {
            let (expected, line): (Vec<char>, Vec<char>) =
                (expected.chars().collect(), line.chars().collect());
            matches(&expected, &line, |one, other| one == other, |one| one.to_string() == ANYTHING)
        },
        |expected| *expected == ANYTHING,
    )
}

/// Returns whether parts fit the expected ones, some of which stand for any number of parts.
fn matches<T>(
    expected: &[T],
    parts: &[T],
    is_same: impl Fn(&T, &T) -> bool,
    is_anything: impl Fn(&T) -> bool,
) -> bool {
    // For each beginning of the expected parts, whether it fits the parts so far.
    let mut reached = vec![false; expected.len() + 1];
    reached[0] = true;
    let pass = |reached: &mut Vec<bool>| {
        for (at, part) in expected.iter().enumerate() {
            reached[at + 1] |= reached[at] && is_anything(part);
        }
    };
    pass(&mut reached);
    for part in parts {
        let mut next = vec![false; expected.len() + 1];
        for (at, one) in expected.iter().enumerate().filter(|(at, _)| reached[*at]) {
            match is_anything(one) {
                true => next[at] = true,
                false => next[at + 1] |= is_same(one, part),
            }
        }
        pass(&mut next);
        reached = next;
    }
    reached[expected.len()]
}

#[test]
fn anything_is_a_part_of_a_line_or_lines() {
    for (expected, text, is_so) in [
        ("a\nb\n", "a\nb\n", true),
        ("a\nb\n", "a\n", false),
        ("a … s\n", "a 0.12 s\n", true),
        ("a … s\n", "a 0.12 ms!\n", false),
        ("a\n…\nd\n", "a\nb\nc\nd\n", true),
        ("a\n…\nd\n", "a\nd\n", true),
        ("a\n…\n", "b\n", false),
        ("", "", true),
        ("", "a\n", false),
    ] {
        assert_eq!(fits(expected, text), is_so, "{expected:?} {text:?}");
    }
    let text = "$ a \\\n>   b\nprinted\n$ c\n";
    let read = read(text);
    assert_eq!(read[0], ("a \\\n  b".to_owned(), "printed\n".to_owned()));
    assert_eq!(shown(&read[0].0), "$ a \\\n>   b");
}
