//! The test that `docs/reference/commands.md` lists the commands and options that the programs have.

use std::fmt::Write as _;

use clap::{Arg, Command, CommandFactory as _, builder::StyledStr};
use genomdb_test_support::check_generated_parts;

use super::{GenomdbArgs, GqlArgs};

/// Returns help text as a sentence on one line of Markdown.
fn sentence(help: Option<&StyledStr>) -> String {
    let text = Vec::from_iter(help.map(ToString::to_string).unwrap_or_default().split_whitespace()).join(" ");
    let end = if text.is_empty() || text.ends_with(['.', ']']) { "" } else { "." };
    format!("{}{end}", text.replace('|', "\\|"))
}

fn row(argument: &Arg) -> String {
    let short = argument.get_short().map(|short| format!("`-{short}`, ")).unwrap_or_default();
    let short = if argument.get_long().is_some() { short.as_str() } else { "" };
    let mut description = sentence(argument.get_long_help().or_else(|| argument.get_help()));
    if argument.get_action().takes_values() {
        let values = argument.get_possible_values();
        let values = values.iter().filter(|value| !value.is_hide_set()).map(|value| value.get_name());
        let values = Vec::from_iter(values).join("`, `");
        if !values.is_empty() && !argument.is_hide_possible_values_set() {
            write!(description, " The values are `{values}`.").unwrap();
        }
        if let [default] = argument.get_default_values() {
            write!(description, " The default is `{}`.", default.display()).unwrap();
        }
    }
    if let Some(variable) = argument.get_env() {
        write!(description, " [env: {}]", variable.display()).unwrap();
    }
    format!("| {short}`{}` | {description} |\n", argument.to_string().replace('|', "\\|"))
}

/// Writes the section of a command and those of its subcommands. `inherited` are the global options above it.
fn write_section(page: &mut String, command: &Command, inherited: &[&Arg]) {
    let name = command.get_bin_name().unwrap_or_else(|| command.get_name());
    let level = "#".repeat(name.split(' ').count().max(2));
    let about = sentence(command.get_long_about().or_else(|| command.get_about()));
    let usage = command.clone().render_usage().to_string().replace("Usage: ", "").replace("\n       ", "\n");
    write!(page, "{level} {name}\n\n{about}\n\n```\n{usage}\n```\n\n").unwrap();
    let is_own = |argument: &&Arg| {
        let is_inherited = inherited.iter().any(|global| global.get_id() == argument.get_id());
        !is_inherited && !argument.is_hide_set() && !["help", "version"].contains(&argument.get_id().as_str())
    };
    let own = Vec::from_iter(command.get_arguments().filter(is_own));
    if !own.is_empty() {
        let rows = String::from_iter(own.iter().map(|argument| row(argument)));
        write!(page, "| argument | description |\n|---|---|\n{rows}\n").unwrap();
    }
    if let Some(examples) = command.get_after_help() {
        write!(page, "```\n{examples}\n```\n\n").unwrap();
    }
    let globals = Vec::from_iter(command.get_arguments().filter(|argument| argument.is_global_set()));
    for subcommand in subcommands(command) {
        write_section(page, subcommand, &globals);
    }
}

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|own| own.get_name() != "help" && !own.is_hide_set())
}

#[test]
fn the_page_lists_every_command_and_option() {
    let (mut genomdb, mut gql) = (GenomdbArgs::command(), GqlArgs::command());
    genomdb.build();
    gql.build();
    let mut index = "| command | description |\n|---|---|\n".to_owned();
    for command in [&gql].into_iter().chain(subcommands(&genomdb)) {
        let name = command.get_bin_name().unwrap_or_else(|| command.get_name());
        writeln!(index, "| [`{name}`](#{}) | {} |", name.replace(' ', "-"), sentence(command.get_about()))
            .unwrap();
    }
    let mut sections = String::new();
    write_section(&mut sections, &gql, &[]);
    write_section(&mut sections, &genomdb, &[]);
    check_generated_parts("docs/reference/commands.md", [index, sections]);
}
