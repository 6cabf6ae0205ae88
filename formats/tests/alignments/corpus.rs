//! Every SAM and BAM of the shared corpus, against what htslib and samtools say of it.

use genomdb_formats::{FormatError, Source};
use genomdb_test_support::has_program;

use crate::{Case, corpus, corpus_root, read, read_strictly, samtools_view};

/// Files in a `failed` directory that obey the specification, each with the reason.
const FAILED_BUT_RIGHT: [(&str, &str); 1] =
    [("hts-specs/test/sam/failed/hdr.HD3.sam", "the same bytes as passed/hdr.HD6.sam: `GO:none` is legal")];

/// Files that htslib accepts and we refuse, each with the reason.
const ACCEPTED_BUT_REFUSED: [(&str, &str); 1] = [(
    "hts-specs/test/sam/failed/rnext.fail9.sam",
    "a record names a mate's contig that the header lacks: samtools warns and takes it away, we refuse to lose it",
)];

/// Files that htslib refuses and we read, each with the reason.
const REFUSED_BUT_READ: [(&str, &str); 1] =
    [("hts-specs/test/sam/failed/rnext.fail5.sam", "it ends in a blank line")];

/// Files of which we print something else than samtools, each with the reason.
const PRINTED_OTHERWISE: [(&str, &str); 2] = [
    ("hts-specs/test/sam/failed/qname.fail4.sam", "a read without a name is `*`, not an empty field"),
    ("htslib/test/xx#u.sam", "U is T, as in samtools 1.24; samtools 1.16 prints N"),
];

fn is_listed(list: &[(&str, &str)], path: &str) -> bool {
    list.iter().any(|&(listed, _)| listed == path)
}

#[test]
fn what_htslib_accepts_is_read_as_samtools_prints_it() {
    let Some((root, cases)) = corpus() else { return };
    let mut wrong = Vec::new();
    let has_samtools = has_program("samtools");
    for case in cases.iter().filter(|case| case.accepted) {
        let path = root.join(&case.path);
        match read(Source::Path(path.clone())) {
            Ok(_) if is_listed(&ACCEPTED_BUT_REFUSED, &case.path) => {
                wrong.push(format!("{}: was read, take it off the list", case.path));
            }
            Err(_) if is_listed(&ACCEPTED_BUT_REFUSED, &case.path) => {}
            Err(error) => wrong.push(format!("{}: {error}", case.path)),
            Ok((count, _)) if case.records != Some(count) => {
                wrong.push(format!("{}: {count} records, not {:?}", case.path, case.records));
            }
            Ok((_, text)) => {
                let is_other = is_listed(&PRINTED_OTHERWISE, &case.path);
                if has_samtools && !is_other {
                    let expected = samtools_view(&path);
                    if let Some(difference) = first_difference(&text, &expected) {
                        wrong.push(format!("{}: {difference}", case.path));
                    }
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{} files are wrong:\n{}", wrong.len(), wrong.join("\n"));
}

pub(crate) fn first_difference(ours: &[u8], theirs: &[u8]) -> Option<String> {
    if ours == theirs {
        return None;
    }
    let line = |text: &[u8], number| {
        let line = text.split(|&byte| byte == b'\n').nth(number).unwrap_or_default();
        line[..line.len().min(300)].escape_ascii().to_string()
    };
    let number = ours.split(|&b| b == b'\n').zip(theirs.split(|&b| b == b'\n')).position(|(a, b)| a != b);
    let number = number.unwrap_or(ours.split(|&b| b == b'\n').count());
    Some(format!("line {}:\n  ours   {}\n  theirs {}", number + 1, line(ours, number), line(theirs, number)))
}

#[test]
fn what_is_wrong_is_refused() {
    let Some((root, cases)) = corpus() else { return };
    let mut wrong = Vec::new();
    let mut check = |path: &str, found: Result<(usize, Vec<u8>), FormatError>, is_read: bool| match found {
        Ok(_) if !is_read => wrong.push(format!("{path}: was read")),
        Err(error) if is_read => wrong.push(format!("{path}: take it off the list ({error})")),
        Ok(_) => {}
        Err(error) => {
            let message = error.to_string();
            assert!(!message.contains('\n') && message.starts_with(error.file()), "{message}");
            eprintln!("{}", message.rsplit('/').next().unwrap());
        }
    };
    for Case { path, accepted, .. } in &cases {
        let source = || Source::Path(root.join(path));
        if !accepted {
            check(path, read(source()), is_listed(&REFUSED_BUT_READ, path));
        }
        if path.contains("/failed/") {
            check(path, read_strictly(source()), is_listed(&FAILED_BUT_RIGHT, path));
        }
    }
    assert!(wrong.is_empty(), "{} files are wrong:\n{}", wrong.len(), wrong.join("\n"));
}

/// A strict reader reads all files that the specification's own tests call right.
#[test]
fn what_is_right_is_read_strictly() {
    let Some((root, cases)) = corpus() else { return };
    let right = cases.iter().filter(|case| case.accepted && case.path.contains("/passed/"));
    let refused = right.filter_map(|case| {
        let error = read_strictly(Source::Path(root.join(&case.path))).err()?;
        Some(error.to_string())
    });
    let refused: Vec<_> = refused.collect();
    assert!(refused.is_empty(), "{}", refused.join("\n"));
}

#[test]
fn other_files_are_distinguished() {
    let Some(root) = corpus_root() else { return };
    let oracle = std::fs::read_to_string(root.join("ORACLE.tsv")).unwrap();
    let mut checked = 0;
    for line in oracle.lines().skip(1) {
        let fields: Vec<&str> = line.split('\t').collect();
        if ["sam", "bam", "cram"].contains(&fields[1]) {
            continue;
        }
        checked += 1;
        match read(Source::Path(root.join(fields[0]))) {
            Err(FormatError::UnknownFormat { .. }) => {}
            Err(FormatError::Io { .. }) if !root.join(fields[0]).is_file() => {}
            other => panic!("{}: {:?}", fields[0], other.map(|(count, _)| count)),
        }
    }
    eprintln!("{checked} files of other formats");
}
