//! The licences of the Rust crates that the programs contain.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    fs,
    path::{Path, PathBuf},
};

use serde::Deserialize;

use crate::TaskError;

pub(super) const FILE: &str = "THIRD-PARTY-NOTICES";
const HEADING: &str = "\
    The web UI contains the licences of its own packages: its page names that file in <link rel=\"license\">.\n\n\
    GenomDB contains these Rust crates. Their sources are at https://crates.io.\n\n";
/// The beginnings of the names of the files with a crate's terms.
const PREFIXES: [&str; 6] = ["license", "licence", "copying", "copyright", "notice", "unlicense"];

#[derive(Deserialize)]
struct Metadata {
    packages: Vec<Package>,
}

#[derive(Deserialize)]
struct Package {
    name: String,
    version: String,
    license: Option<String>,
    /// `None` for the crates of this repository.
    source: Option<String>,
    manifest_path: PathBuf,
}

/// Lists the crates with their licences, and then each distinct text with the crates that have it.
pub(super) fn text(root: &Path) -> Result<String, TaskError> {
    let packages = "--package genomdb-cli --package genomdb-python";
    let cargo =
        |arguments: &str| crate::output_of(crate::cargo().args(arguments.split(' ')).current_dir(root));
    let tree = cargo(&format!("tree --locked {packages} --edges normal,no-proc-macro --prefix none"))?;
    let used = BTreeSet::from_iter(tree.lines().map(|line| line.trim_end_matches(" (*)")));
    let metadata = cargo("metadata --locked --format-version 1 --filter-platform host-tuple")?;
    let metadata: Metadata = serde_json::from_str(&metadata)
        .map_err(|error| TaskError::Input(format!("cargo metadata: {error}")))?;
    let mut notices = HEADING.to_owned();
    let mut users = BTreeMap::<String, BTreeSet<&str>>::new();
    for Package { name, version, license, source, manifest_path } in &metadata.packages {
        if source.is_none() || !used.contains(format!("{name} v{version}").as_str()) {
            continue;
        }
        let _infallible =
            writeln!(notices, "{name} {version}: {}", license.as_deref().unwrap_or("see below"));
        for terms in terms(manifest_path.parent().unwrap_or(root), 2)? {
            users.entry(terms).or_default().insert(name);
        }
    }
    for (terms, names) in users {
        let _infallible = write!(notices, "\n==== {} ====\n\n{terms}\n", Vec::from_iter(names).join(", "));
    }
    Ok(notices)
}

/// Reads the licence files down to a depth: a crate may hold a C library with its own.
fn terms(directory: &Path, depth: u8) -> Result<Vec<String>, TaskError> {
    let mut texts = Vec::new();
    for entry in fs::read_dir(directory).map_err(TaskError::file(directory))? {
        let path = entry.map_err(TaskError::file(directory))?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
        if path.is_dir() {
            texts.extend(
                depth.checked_sub(1).map(|depth| terms(&path, depth)).transpose()?.unwrap_or_default(),
            );
        } else if PREFIXES.iter().any(|prefix| name.starts_with(prefix)) && !name.ends_with(".rs") {
            let bytes = fs::read(&path).map_err(TaskError::file(&path))?;
            texts.push(String::from_utf8_lossy(&bytes).replace('\r', "").trim().to_owned());
        }
    }
    Ok(texts)
}
