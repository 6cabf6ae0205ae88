//! Loads files of text, and compares what comes back.

use std::path::Path;

use crate::conformance::{
    alignments::same_text,
    corpus::{Case, exceptions, root, unpacked},
    variant_queries::TestNode,
    variants::load_file,
};

/// Checks that files are loaded with the right number of records and come back byte for byte, but for the exceptions.
pub(crate) fn come_back(cases: fn(&Path) -> Vec<Case>) {
    let Some(root) = root() else { return };
    let node = TestNode::new();
    let (refused, counted) = (exceptions("refused"), exceptions("counted otherwise"));
    let (otherwise, ends_otherwise) = (exceptions("printed otherwise"), exceptions("ends otherwise"));
    let (cases, mut wrong) = (cases(&root), Vec::new());
    for (number, case) in cases.iter().enumerate() {
        let (path, table) = (root.join(&case.path), format!("t{number}"));
        let is_refused = case.records.is_none() || refused.contains_key(case.path.as_str());
        let is_counted = !counted.contains_key(case.path.as_str());
        match load_file(node.database(), &path, &table, false) {
            Err(error) if !is_refused => wrong.push(error.to_string()),
            Err(_) => {}
            Ok(_) if is_refused => wrong.push(format!("{}: was loaded", case.path)),
            Ok(report) if is_counted && Some(report.records) != case.records => {
                wrong.push(format!("{}: {} records, not {:?}", case.path, report.records, case.records));
            }
            Ok(_) if otherwise.contains_key(case.path.as_str()) => {}
            Ok(_) => {
                let mut expected = unpacked(&path);
                if ends_otherwise.contains_key(case.path.as_str()) {
                    expected = [expected.trim_ascii_end(), b"\n"].concat();
                }
                if let Err(reason) = same_text(&node.exported(&table), &expected) {
                    wrong.push(format!("{}: {reason}", case.path));
                }
            }
        }
    }
    eprintln!("{} files", cases.len());
    assert!(wrong.is_empty(), "{} files are wrong:\n{}", wrong.len(), wrong.join("\n"));
}
