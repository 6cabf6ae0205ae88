//! The web UI in a real browser: runs `page/tests` against the `genomdb` of this build.
//!
//! The tests run where `npm ci` has been run in `page/`, and Chromium and samtools are installed, as in `.ci/run`.

use std::{path::Path, process::Command};

use genomdb_test_support::{Missing, has_program, skip};

#[test]
fn the_page_works_in_a_browser() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../page");
    let browser = std::env::var("GENOMDB_BROWSER").unwrap_or_else(|_| "chromium".to_owned());
    if !page.join("node_modules/@playwright").is_dir() || option_env!("GENOMDB_PAGE") == Some("off") {
        skip(Missing::Oracle, "the web UI tests need `npm ci` in page/, and a build with the web UI");
        return;
    }
    if !["npm", "samtools", browser.as_str()].into_iter().all(has_program) {
        return;
    }
    let mut tests = Command::new("npm");
    tests.args(["test", "--silent"]).current_dir(page).env("GENOMDB_PROGRAM", env!("CARGO_BIN_EXE_genomdb"));
    assert!(tests.status().unwrap().success(), "pictures of the failures are in page/test-results");
}
