//! The command line of DuckDB's and SQLite's shells, in the words of `gql`.

use std::ffi::OsString;

/// The flags that choose a format.
const FORMATS: [(&str, &str); 7] = [
    ("-box", "table"),
    ("-csv", "csv"),
    ("-json", "json"),
    ("-jsonlines", "ndjson"),
    ("-line", "vertical"),
    ("-markdown", "markdown"),
    ("-table", "table"),
];

/// The other flags, with ours.
const SWITCHES: [(&str, &str); 2] = [("-noheader", "--no-header"), ("-readonly", "--read-only")];

/// Rewrites flags such as `-csv`, and a directory before all other arguments.
pub(super) fn translated(arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut arguments = arguments.into_iter();
    let (mut own, mut is_first) = (Vec::from_iter(arguments.next()), true);
    for argument in arguments {
        if let Some((_, format)) =
            FORMATS.iter().find(|(flag, _)| argument == **flag || argument == *format!("-{flag}"))
        {
            own.extend(["--format", format].map(OsString::from));
            continue;
        }
        if let Some((_, flag)) = SWITCHES.iter().find(|(flag, _)| argument == **flag) {
            own.push(flag.into());
            continue;
        }
        // A word that names nothing stays an error: it may be a statement that lacks `-c`.
        if std::mem::take(&mut is_first) && std::path::Path::new(&argument).is_dir() {
            own.push("--data".into());
        }
        own.push(argument);
    }
    own
}
