//! The rules of the house as tests: dependencies between crates, the form of files, the promises of
//! documents.
//!
//! Each rule is a function from a tree of files to the list of its violations. Beside each rule a small tree
//! breaks it on purpose, so that no rule passes because it looks at nothing.

mod features;
mod imports;
mod invariants;
mod manifests;
mod manual;
mod paths;
mod prose;
mod sources;
mod tree;
mod vocabulary;

use tree::Tree;

/// Fails with every violation listed, one a line.
#[track_caller]
fn check(rule: fn(&Tree) -> Vec<String>) {
    let violations = rule(&Tree::of_this_repository());
    assert!(violations.is_empty(), "\n  {}\n", violations.join("\n  "));
}

/// Checks that a tree of these files breaks the rule, with these messages.
#[track_caller]
fn check_breaks(rule: fn(&Tree) -> Vec<String>, files: &[(&str, &str)], expected: &[&str]) {
    assert_eq!(rule(&Tree::made_of(files)), expected);
}

#[test]
fn crates_use_only_what_the_table_ticks() {
    check(manifests::edges);
}

#[test]
fn dependencies_are_known_where_they_belong() {
    check(manifests::owned_dependencies);
}

#[test]
fn versions_stand_in_one_place() {
    check(manifests::versions);
}

#[test]
fn every_crate_obeys_the_lints() {
    check(manifests::lints);
}

#[test]
fn files_are_short() {
    check(sources::length);
}

#[test]
fn files_say_what_they_are() {
    check(sources::opening);
}

#[test]
fn modules_are_named_for_what_they_hold() {
    check(sources::names);
}

#[test]
fn modules_use_only_earlier_ones() {
    check(imports::order);
}

#[test]
fn the_product_does_not_use_compat() {
    check(imports::compat);
}

#[test]
fn names_have_no_private_word() {
    check(vocabulary::names);
}

#[test]
fn nothing_is_left_for_later() {
    check(prose::unfinished);
}

#[test]
fn nothing_names_the_place_it_was_made() {
    check(prose::workplace);
}

#[test]
fn links_and_paths_lead_somewhere() {
    check(prose::links);
}

#[test]
fn decisions_are_numbered() {
    check(prose::decisions);
}

#[test]
fn the_gate_ends_with_the_command_of_the_readme() {
    check(prose::gate);
}

#[test]
fn invariants_are_listed_asserted_and_tested() {
    check(invariants::cited);
}

#[test]
fn every_page_is_in_the_contents() {
    check(manual::contents);
}

#[test]
fn every_page_with_examples_is_run() {
    check(manual::examples);
}

#[test]
fn no_link_is_dead_in_the_site() {
    check(manual::site_links);
}

#[test]
fn the_readme_and_the_map_are_short() {
    check(manual::lengths);
}

#[test]
fn every_variable_is_in_the_reference() {
    check(manual::variables);
}

#[test]
fn the_embedded_program_is_the_example() {
    check(manual::program);
}
