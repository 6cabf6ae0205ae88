//! Pages of the manual with parts that are generated from the code.

use std::{env, fs, path::Path};

const BEGIN: &str = "<!-- generated -->";
const END: &str = "<!-- end of generated part -->";

/// Checks that the generated parts of a page are `parts`, in their order. With `UPDATE_EXPECT=1`, writes them instead.
///
/// `page` is a path from the root of the repository.
///
/// # Panics
///
/// If the page has other parts, or cannot be read or written.
#[track_caller]
pub fn check_generated_parts(page: &str, parts: impl IntoIterator<Item = String>) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(page);
    let found = fs::read_to_string(&path).expect("the page is readable");
    let mut parts = parts.into_iter();
    let with_part = |section: &str| match section.split_once(BEGIN) {
        Some((before, _)) => {
            let part = parts.next().expect("the code has a part for each mark of the page");
            format!("{before}{BEGIN}\n\n{}\n\n{END}", part.trim())
        }
        None => section.to_owned(),
    };
    let expected = String::from_iter(found.split_inclusive(END).map(with_part));
    assert!(parts.next().is_none(), "{page} lacks a generated part");
    if env::var_os("UPDATE_EXPECT").is_some() {
        return fs::write(path, expected).expect("the page is writable");
    }
    let difference = found.lines().zip(expected.lines()).find(|(found, expected)| found != expected);
    assert!(found == expected, "{page} differs from the code; UPDATE_EXPECT=1 updates it: {difference:#?}");
}
