//! Detects changes of source files, by polling their modification times.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// The extensions of files that a build reads.
const EXTENSIONS: &[&str] =
    &["rs", "toml", "lock", "pest", "proto", "md", "ts", "tsx", "css", "html", "json"];
/// The directories that builds and tests write.
const GENERATED: &[&str] = &["target", "node_modules", "dist", "test-results"];

type Snapshot = BTreeMap<PathBuf, SystemTime>;

/// Watches one file, or the sources in a directory.
pub(super) struct Watch {
    root: PathBuf,
    reported: Snapshot,
    latest: Snapshot,
}

impl Watch {
    pub(super) fn new(root: PathBuf) -> Self {
        let latest = snapshot(&root);
        Self { root, reported: latest.clone(), latest }
    }

    /// Returns true once for each change, when two calls in a row have seen it: a file may be half written.
    pub(super) fn has_changed(&mut self) -> bool {
        let previous = std::mem::replace(&mut self.latest, snapshot(&self.root));
        let has_changed = previous == self.latest && previous != self.reported;
        if has_changed {
            self.reported = previous;
        }
        has_changed
    }
}

/// Returns the modification time of a file, if it exists.
pub(super) fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).ok()?.modified().ok()
}

fn snapshot(root: &Path) -> Snapshot {
    let (mut files, mut pending) = (Snapshot::new(), vec![root.to_owned()]);
    while let Some(path) = pending.pop() {
        match fs::read_dir(&path) {
            Ok(entries) => pending.extend(entries.flatten().filter(is_source).map(|entry| entry.path())),
            Err(_) => files.extend(modified(&path).map(|time| (path, time))),
        }
    }
    files
}

fn is_source(entry: &fs::DirEntry) -> bool {
    let name = entry.file_name();
    let name = name.to_string_lossy();
    let is_read = match entry.file_type().is_ok_and(|kind| kind.is_dir()) {
        true => !GENERATED.contains(&&*name),
        false => name.rsplit_once('.').is_some_and(|(_, extension)| EXTENSIONS.contains(&extension)),
    };
    is_read && !name.starts_with('.')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_sources_is_reported_once() {
        let root = tempfile::tempdir().unwrap();
        let mut watch = Watch::new(root.path().to_owned());
        let mut polls = || [(); 3].map(|()| watch.has_changed());
        for (name, is_source) in
            [("a/b.rs", true), ("target/b.rs", false), ("a/.#b.rs", false), ("a.log", false)]
        {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            let file = fs::File::create(&path).unwrap();
            assert_eq!(polls(), [false, is_source, false], "{name} is created");
            file.set_modified(SystemTime::UNIX_EPOCH).unwrap();
            assert_eq!(polls(), [false, is_source, false], "{name} is modified");
            fs::remove_file(path).unwrap();
            assert_eq!(polls(), [false, is_source, false], "{name} is deleted");
        }
    }
}
