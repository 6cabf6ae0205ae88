//! The folder in which a page is run, with the files that pages name.
//!
//! | file | what it is |
//! |---|---|
//! | `examples` | the folder of the repository |
//! | `NA12878.bam` | the 3,278 reads of the example |
//!
//! Where samtools is installed, [`Folder::prepare`] adds more files for commands: see `prepare.sh`.

use std::{
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

use super::repository;

/// The folder of a page.
pub(crate) struct Folder(TempDir);

impl Folder {
    /// Makes a folder.
    pub(crate) fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        symlink(repository().join("examples"), folder.path().join("examples")).unwrap();
        let reads = repository().join("examples/data/NA12878.chr11_chr20.bam");
        std::fs::copy(reads, folder.path().join("NA12878.bam")).unwrap();
        Self(folder)
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    /// Returns the data folder that commands use where they name none.
    pub(crate) fn data(&self) -> PathBuf {
        self.path().join("genomdb-data")
    }

    /// Creates the files that commands name.
    pub(crate) fn prepare(&self) {
        let script = repository().join("tests/manual/prepare.sh");
        let output = Command::new("bash").arg(script).current_dir(self.path()).output().unwrap();
        assert!(output.status.success(), "prepare.sh: {}", String::from_utf8_lossy(&output.stderr));
    }
}
