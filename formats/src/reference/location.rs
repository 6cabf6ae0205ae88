//! The files that a header names for the sequences of its contigs (SAM v1 § 1.3, `UR`).

use std::{collections::HashMap, path::PathBuf};

/// The location that a header names for a sequence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Location {
    /// A file of this machine.
    File(PathBuf),
    /// A location that is not searched, with the reason.
    Elsewhere(String),
}

/// Finds `UR` of each contig by its name.
pub(super) fn locations(header: &[u8]) -> HashMap<Vec<u8>, Location> {
    let mut locations = HashMap::new();
    for line in header.split(|&byte| byte == b'\n') {
        let Some(fields) = line.strip_prefix(b"@SQ\t") else { continue };
        let fields = || fields.split(|&byte| byte == b'\t').map(<[u8]>::trim_ascii_end);
        let value = |key: &[u8]| fields().find_map(|field| field.strip_prefix(key));
        if let (Some(name), Some(location)) = (value(b"SN:"), value(b"UR:")) {
            let location = parse(&String::from_utf8_lossy(location));
            locations.entry(name.to_vec()).or_insert(location);
        }
    }
    locations
}

/// Parses a path, or a URL of the scheme `file`.
fn parse(text: &str) -> Location {
    let path = text.strip_prefix("file:").map(|path| path.strip_prefix("//localhost").unwrap_or(path));
    if path.is_none() && text.contains("://") {
        return Location::Elsewhere(format!(
            "`{text}` (UR of the header) is not fetched, because only local files are read"
        ));
    }
    Location::File(path.map_or_else(|| text.to_owned(), unescape).into())
}

/// Replaces `%20` and its like by the characters that they stand for, as Picard writes blanks in a URL.
fn unescape(url: &str) -> String {
    let mut bytes = Vec::with_capacity(url.len());
    let mut rest = url.as_bytes();
    while let Some((&first, after)) = rest.split_first() {
        let digits = after.get(..2).and_then(|digits| std::str::from_utf8(digits).ok());
        let code = digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()).filter(|_| first == b'%');
        bytes.push(code.unwrap_or(first));
        rest = if code.is_some() { after.get(2..).unwrap_or_default() } else { after };
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_by_path_and_by_url() {
        let header =
            b"@HD\tVN:1.6\n@SQ\tSN:a\tLN:1\tUR:/x/a b.fa \r\n@SQ\tUR:file:///x/a%20b.fa\tSN:b\tLN:1\n\
            @SQ\tSN:c\tLN:1\n@SQ\tSN:d\tLN:1\tUR:ftp://h/r.fa\n@SQ\tSN:e\tLN:1\tUR:file:/x/100%.fa\n\
            @CO\t@SQ\tSN:c\tUR:/y";
        let found = locations(header);
        let file = |path: &str| Some(Location::File(path.into()));
        for (name, expected) in
            [("a", file("/x/a b.fa")), ("b", file("/x/a b.fa")), ("c", None), ("e", file("/x/100%.fa"))]
        {
            assert_eq!(found.get(name.as_bytes()).cloned(), expected, "{name}");
        }
        assert!(
            matches!(&found[&b"d"[..]], Location::Elsewhere(reason) if reason.contains("`ftp://h/r.fa`"))
        );
    }
}
