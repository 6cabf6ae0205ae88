//! VCF and BCF: a file that htslib accepts is loaded, counted, and comes back: a VCF as it was, a BCF as
//! `bcftools view` prints it.

use std::{collections::HashMap, path::Path, process::Command};

use genomdb_formats::Source;
use genomdb_loader::{CancelToken, Config, Database, FileLoad, LoadError, LoadReport};
use genomdb_storage::Storage;
use genomdb_test_support::has_program;

use crate::conformance::{
    corpus::{exceptions, root, variants},
    exported_variants::ExportedVariants,
    exports::printed,
    variant_queries::TestNode,
};

pub(crate) fn load_file(
    database: &Database,
    path: &Path,
    table: &str,
    strict: bool,
) -> Result<LoadReport, LoadError> {
    let request =
        FileLoad { dataset: "main".to_owned(), table: table.to_owned(), strict, ..FileLoad::default() };
    let (source, cancel) = (Source::Path(path.to_owned()), CancelToken::new());
    genomdb_loader::load_file(database, source, request, Config::default(), &|_| {}, &cancel)
        .map(|(report, _)| report)
}

/// Returns the text that a file must give again: what bcftools prints of a BCF, the lines of a VCF.
fn expected(path: &Path, has_bcftools: bool) -> Option<Vec<u8>> {
    let first = std::fs::read(path).unwrap();
    if first.starts_with(b"##") {
        return std::str::from_utf8(&first).is_ok().then_some(first);
    }
    let is_vcf = path.to_string_lossy().contains(".vcf");
    // bcftools writes the values of a packed VCF anew.
    (has_bcftools && !is_vcf)
        .then(|| printed(Command::new("bcftools").args(["view", "--no-version"]).arg(path)).unwrap())
}

#[test]
fn what_htslib_accepts_is_loaded_and_comes_back() {
    let Some(root) = root() else { return };
    let directory = tempfile::tempdir().unwrap();
    let node = TestNode::new();
    let (refused, otherwise) = (exceptions("refused"), exceptions("printed otherwise"));
    let (mut wrong, mut compared) = (Vec::new(), 0);
    let (cases, has_bcftools) = (variants(&root), has_program("bcftools"));
    let (mut exported, unexported) =
        (ExportedVariants::new(directory.path()), exceptions("not exported as BCF"));
    let accepted: Vec<_> = cases.iter().filter(|case| case.records.is_some()).collect();
    for (number, case) in accepted.iter().enumerate() {
        let (path, table) = (root.join(&case.path), format!("t{number}"));
        let is_refused = refused.contains_key(case.path.as_str());
        match load_file(node.database(), &path, &table, false) {
            Err(error) if !is_refused => wrong.push(format!("{}: {error}", case.path)),
            Err(_) => {}
            Ok(_) if is_refused => wrong.push(format!("{}: was loaded, take it off the list", case.path)),
            Ok(report) if Some(report.records) != case.records => {
                wrong.push(format!("{}: {} records, not {:?}", case.path, report.records, case.records));
            }
            Ok(_) => {
                if has_bcftools {
                    let has_bcf = !unexported.contains_key(case.path.as_str());
                    let reason = exported.add(node.database(), &table, &path, has_bcf).err();
                    wrong.extend(reason.map(|reason| format!("{}: {reason}", case.path)));
                }
                let expected =
                    expected(&path, has_bcftools).filter(|_| !otherwise.contains_key(case.path.as_str()));
                let Some(expected) = expected else { continue };
                compared += 1;
                if let Err(reason) = super::alignments::same_text(&node.exported(&table), &expected) {
                    wrong.push(format!("{}: {reason}", case.path));
                }
            }
        }
    }
    if has_bcftools {
        wrong.extend(exported.faults());
    }
    eprintln!("{} files, {compared} compared", accepted.len());
    assert!(wrong.is_empty(), "{} files are wrong:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn a_strict_load_refuses_what_is_wrong() {
    let Some(root) = root() else { return };
    let directory = tempfile::tempdir().unwrap();
    let database = Database::unchecked(
        Storage::open(directory.path().join("data"), genomdb_storage::Config::default()).unwrap(),
    );
    let (loaded, refused) = (exceptions("loaded"), exceptions("refused strictly"));
    let mut wrong = Vec::new();
    let cases = variants(&root);
    let cases = cases.iter().filter(|case| case.is_failed() || case.path.contains("/passed/"));
    for (number, case) in cases.enumerate() {
        let is_listed = |list: &HashMap<&str, &str>| list.contains_key(case.path.as_str());
        let is_right = if case.is_failed() { is_listed(&loaded) } else { !is_listed(&refused) };
        let text = std::fs::read_to_string(root.join(&case.path)).unwrap_or_default();
        let cause = text.lines().find_map(|line| line.strip_prefix("##CauseOfFailure=")).unwrap_or_default();
        match load_file(&database, &root.join(&case.path), &format!("t{number}"), true) {
            Ok(_) if !is_right => wrong.push(format!("{} was loaded: {cause}", case.path)),
            Err(error) if is_right => wrong.push(error.to_string()),
            _ => {}
        }
    }
    assert!(wrong.is_empty(), "{} files are wrong:\n{}", wrong.len(), wrong.join("\n"));
}
