//! Several processes at one data directory: the one that has it open answers the others, and may end at any
//! time.

#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test may panic")]

mod crowd;
mod directory;
mod hand_over;
mod read_only;
mod readers;
mod results;
#[expect(dead_code, reason = "made for the tests of the prompt")]
#[path = "shell/terminal.rs"]
mod terminal;
