//! The directory in which a page is run, with the files that pages name.
//!
//! | file | what it is |
//! |---|---|
//! | `examples` | the directory of the repository |
//! | `NA12878.bam` | the 3,278 reads of the example |
//!
//! Where samtools is installed, [`PageDirectory::prepare`] adds more files for commands: see `prepare.sh`.

use std::{
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

use super::repository;

/// The directory of a page.
pub(crate) struct PageDirectory(TempDir);

impl PageDirectory {
    /// Makes a directory.
    pub(crate) fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        symlink(repository().join("examples"), directory.path().join("examples")).unwrap();
        let reads = repository().join("examples/data/NA12878.chr11_chr20.bam");
        std::fs::copy(reads, directory.path().join("NA12878.bam")).unwrap();
        Self(directory)
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    /// Returns the data directory that commands use where they name none.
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
