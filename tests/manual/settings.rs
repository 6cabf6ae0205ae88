//! The reference of settings is what the programs say. `UPDATE_EXPECT=1` writes its generated parts anew.

use std::fmt::Write as _;

use genomdb_test_support::check_generated_parts;

use super::genomdb;

fn of_queries() -> String {
    let mut table = "| setting | default | meaning |\n|---|---|---|\n".to_owned();
    let listed = genomdb(&["query", "--no-header", "SHOW ALL VERBOSE"]);
    for line in listed.lines().filter(|line| !line.starts_with("datafusion.")) {
        let [name, value, meaning] = Vec::from_iter(line.split('\t'))[..] else { panic!("{line}") };
        let value = if name == "query.max_memory" {
            "a quarter of the memory, or 2GiB on a server ([details](../guides/install.md#memory-limits))"
        } else {
            value
        };
        writeln!(table, "| `{name}` | {value} | {meaning} |").unwrap();
    }
    table
}

fn of_a_server() -> String {
    let mut table = "| flag | variable | meaning |\n|---|---|---|\n".to_owned();
    let help = genomdb(&["serve", "--help"]);
    for option in help.split("\n      --").skip(1) {
        let (flag, rest) = option.split_once('\n').unwrap();
        let (meaning, variable) = rest.split_once("[env: ").unwrap();
        let variable = variable.split(['=', ']']).next().unwrap();
        let meaning =
            Vec::from_iter(meaning.split("Possible values:").next().unwrap().split_whitespace()).join(" ");
        writeln!(table, "| `--{}` | `{variable}` | {meaning} |", flag.replace('|', "\\|")).unwrap();
    }
    table
}

#[test]
fn the_page_is_what_the_programs_say() {
    check_generated_parts("docs/reference/settings.md", [of_queries(), of_a_server()]);
}
