//! A page of the manual, and the blocks of code in it.

use std::process::{Command, Stdio};

use super::repository;

/// The comment above a block that cannot run here.
const NOT_RUN: &str = "<!-- not run:";

/// The blocks of a page, in their order.
pub(crate) struct Page {
    name: String,
    blocks: Vec<Block>,
}

/// A block of code.
pub(crate) struct Block {
    /// The word after the opening fence.
    pub(crate) language: String,
    pub(crate) text: String,
    is_run: bool,
}

impl Page {
    pub(crate) fn read(name: &str) -> Self {
        let text = std::fs::read_to_string(repository().join(name)).unwrap();
        let mut blocks: Vec<Block> = Vec::new();
        let (mut open, mut is_run) = (false, true);
        for line in text.lines() {
            match (open, line.strip_prefix("```")) {
                (false, Some(language)) => {
                    blocks.push(Block { language: language.to_owned(), text: String::new(), is_run });
                    (open, is_run) = (true, true);
                }
                (true, Some(_)) => open = false,
                (true, None) => blocks.last_mut().unwrap().text.extend([line, "\n"]),
                (false, None) if !line.is_empty() => is_run = !line.starts_with(NOT_RUN),
                (false, None) => {}
            }
        }
        assert!(!open, "{name}: a block is never closed");
        Self { name: name.to_owned(), blocks }
    }

    /// Returns the blocks of a language that can run.
    pub(crate) fn blocks(&self, language: &str) -> impl Iterator<Item = &Block> {
        self.blocks.iter().filter(move |block| block.is_run && block.language == language)
    }

    /// Returns the commands of the page's `sh` blocks, each with all of its lines.
    pub(crate) fn commands(&self) -> Vec<String> {
        let mut commands = Vec::new();
        for block in self.blocks("sh") {
            let mut command = String::new();
            for line in block.text.lines() {
                let is_between = line.trim().is_empty() || line.starts_with('#');
                if command.is_empty() && is_between {
                    continue;
                }
                command.extend([line, "\n"]);
                if is_whole(&command) {
                    commands.push(std::mem::take(&mut command).trim_end().to_owned());
                }
            }
            assert!(command.is_empty(), "{}: a command has no end: {command}", self.name);
        }
        commands
    }
}

/// Returns whether bash would run a command, instead of requesting another line.
fn is_whole(command: &str) -> bool {
    if command.trim_end().ends_with('\\') {
        return false;
    }
    let mut bash = Command::new("bash");
    let read = bash.args(["-n", "-c", command]).stdin(Stdio::null()).output().unwrap();
    // bash only warns of a here-document without its last line.
    read.status.success() && read.stderr.is_empty()
}

#[test]
fn commands_over_several_lines() {
    let whole = ["a 'b\nc'\n", "a \\\n  b\n", "a <<'X'\nb;\nX\n", "(a\n b) |\n c\n", "a && b\n"];
    for command in whole {
        assert!(is_whole(command), "{command}");
        let lines: Vec<&str> = command.lines().collect();
        for count in 1..lines.len() {
            assert!(!is_whole(&format!("{}\n", lines[..count].join("\n"))), "{command}: {count} lines");
        }
    }
}
