//! The page in a real browser: runs `page/tests` against the `genomdb` of this build.
//!
//! The tests run where `npm ci` has been run in `page/`, and Chromium and samtools are installed, as in `.ci/run`.

use std::{path::Path, process::Command};

#[test]
fn the_page_works_in_a_browser() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../page");
    let browser = std::env::var("GENOMDB_BROWSER").unwrap_or_else(|_| "chromium".to_owned());
    let is_missing = |program: &str| Command::new(program).arg("--version").output().is_err();
    let lacks_packages = !page.join("node_modules/@playwright").is_dir();
    if lacks_packages
        || option_env!("GENOMDB_PAGE") == Some("off")
        || ["npm", "samtools", &browser].into_iter().any(is_missing)
    {
        println!("skipped: the tests of the page need `npm ci` in page/, samtools, and {browser}");
        return;
    }
    let mut tests = Command::new("npm");
    tests.args(["test", "--silent"]).current_dir(page).env("GENOMDB_PROGRAM", env!("CARGO_BIN_EXE_genomdb"));
    assert!(tests.status().unwrap().success(), "pictures of the failures are in page/test-results");
}
