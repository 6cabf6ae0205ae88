//! The reference of settings is what the programs say. `UPDATE_EXPECT=1` writes its generated parts anew.

use std::{fmt::Write as _, fs, process::Command};

use super::repository;

const PAGE: &str = "docs/reference/settings.md";
const END: &str = "<!-- end of generated part -->";

fn genomdb(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_genomdb")).env_clear().args(arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn of_queries() -> String {
    let mut table = "| setting | default | meaning |\n|---|---|---|\n".to_owned();
    let listed = genomdb(&["query", "--no-header", "SHOW ALL VERBOSE"]);
    for line in listed.lines().filter(|line| !line.starts_with("datafusion.")) {
        let [name, value, meaning] = Vec::from_iter(line.split('\t'))[..] else { panic!("{line}") };
        let value = if name == "query.max_memory" { "2GiB, or less in a cgroup" } else { value };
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
    let path = repository().join(PAGE);
    let page = fs::read_to_string(&path).unwrap();
    let mut written = String::new();
    let mut tables = [of_queries(), of_a_server()].into_iter();
    for part in page.split_inclusive(END) {
        match part.split_once("<!-- generated -->") {
            Some((before, _)) => {
                write!(written, "{before}<!-- generated -->\n\n{}\n{END}", tables.next().unwrap()).unwrap()
            }
            None => written.push_str(part),
        }
    }
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        return fs::write(path, written).unwrap();
    }
    assert_eq!(page, written, "UPDATE_EXPECT=1 writes {PAGE} anew");
}
