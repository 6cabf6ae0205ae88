//! A disk of a few megabytes: a file system in memory, where the system lets us mount one.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use crate::{Missing, skip};

/// A small disk; unmounted when dropped.
#[derive(Debug)]
pub struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Mounts a disk on an existing directory, and calls [`skip`] if that is not permitted.
    #[must_use]
    pub fn mount(directory: &Path, mebibytes: u32) -> Option<Self> {
        let options = format!("size={mebibytes}m");
        let mounted =
            run(Command::new("mount").args(["-t", "tmpfs", "-o", &options, "tmpfs"]).arg(directory));
        if !mounted {
            skip(Missing::Resource, "mounting a small disk is not permitted");
        }
        mounted.then(|| Self(directory.to_owned()))
    }

    /// Changes the size of the disk.
    ///
    /// # Panics
    ///
    /// If its files need more.
    pub fn resize(&self, mebibytes: u32) {
        let options = format!("remount,size={mebibytes}m");
        assert!(run(Command::new("mount").args(["-o", &options]).arg(&self.0)), "{options}");
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        run(Command::new("umount").arg(&self.0));
    }
}

fn run(command: &mut Command) -> bool {
    command.output().is_ok_and(|output| output.status.success())
}
