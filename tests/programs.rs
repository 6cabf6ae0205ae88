//! Tests of the programs `genomdb` and `gql`, and of the statements in the manual.

mod commands;
mod manual;
mod shell;
