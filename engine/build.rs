//! Computes the build id: a hash of all that decides how a query is planned and how its rows are hashed.

use std::{
    env, fs,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    path::Path,
};

const CRATES: [&str; 9] =
    ["engine", "executor", "formats", "genome", "grammar", "layout", "loader", "planner", "storage"];

fn add(path: &Path, hasher: &mut DefaultHasher) {
    let Ok(entries) = fs::read_dir(path) else { return fs::read(path).unwrap_or_default().hash(hasher) };
    let mut paths: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    paths.retain(|path| {
        path.is_dir() || path.extension().is_some_and(|extension| extension == "rs" || extension == "pest")
    });
    paths.sort();
    paths.iter().for_each(|path| add(path, hasher));
}

fn main() {
    let mut hasher = DefaultHasher::new();
    env::var("CARGO_CFG_TARGET_ARCH").unwrap_or_default().hash(&mut hasher);
    let paths = CRATES.iter().map(|name| format!("../{name}/src")).chain(["../Cargo.lock".to_owned()]);
    for path in paths.filter(|path| Path::new(path).try_exists().unwrap_or(false)) {
        println!("cargo::rerun-if-changed={path}");
        add(Path::new(&path), &mut hasher);
    }
    println!("cargo::rustc-env=GENOMDB_BUILD={:012x}", hasher.finish() >> 16);
}
