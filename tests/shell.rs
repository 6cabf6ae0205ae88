//! The prompt as somebody at a terminal sees it, at a data directory and at a server.

#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test may panic")]

mod commands;
mod editing;
mod files;
mod home;
mod queries;
mod session;
mod terminal;
