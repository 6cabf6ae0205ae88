//! The last release, built from the history of the repository into `target/released`.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

use crate::{
    TaskError,
    verify::{step, target_directory},
};

/// The commit of the last release.
const COMMIT: &str = "7b6e6176";

/// Returns the directory that keeps the build products of the release, and creates it.
pub(crate) fn directory(root: &Path) -> Result<PathBuf, TaskError> {
    let directory = target_directory(root).join("released").join(COMMIT);
    fs::create_dir_all(&directory).map_err(TaskError::file(&directory))?;
    Ok(directory)
}

/// Unpacks the sources of the release.
pub(crate) fn sources(root: &Path) -> Result<TempDir, TaskError> {
    let directory = directory(root)?;
    let sources = TempDir::with_prefix_in("sources", &directory).map_err(TaskError::file(&directory))?;
    let archive = sources.path().join("sources.tar");
    step(
        "git archive",
        Command::new("git").args(["archive", COMMIT, "--output"]).arg(&archive).current_dir(root),
    )?;
    let unpacked = fs::File::open(&archive).and_then(|file| tar::Archive::new(file).unpack(&sources));
    unpacked.map_err(TaskError::file(&archive))?;
    Ok(sources)
}

/// Builds `genomdb` of the release, once; returns its path.
pub(crate) fn program(root: &Path) -> Result<PathBuf, TaskError> {
    let program = directory(root)?.join("genomdb");
    if !program.is_file() {
        let (sources, mut build) = (sources(root)?, crate::cargo());
        build.args(["build", "--locked", "--bin", "genomdb", "--target-dir", "target"]).current_dir(&sources);
        step("the build of the release", build.envs([("GENOMDB_PAGE", "off"), ("CARGO_INCREMENTAL", "0")]))?;
        fs::rename(sources.path().join("target/debug/genomdb"), &program)
            .map_err(TaskError::file(&program))?;
    }
    Ok(program)
}
