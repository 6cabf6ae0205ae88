//! Keeps two hosts from writing to one data directory on a shared file system.
//!
//! Where locks reach all hosts, `LOCK` does so. Where each host has locks of its own, the directory belongs to the host
//! that `HOST` names.

use std::{
    fs,
    io::{self, Write as _},
    path::Path,
    process::Command,
    sync::{Arc, LazyLock},
};

use crate::error::StorageError;

const CLAIM: &str = "HOST";

/// Returns the name of this host; empty if it is unknown.
pub fn host_name() -> &'static str {
    static NAME: LazyLock<String> = LazyLock::new(|| {
        let of_uname = || String::from_utf8(Command::new("uname").arg("-n").output().ok()?.stdout).ok();
        let name = fs::read_to_string("/proc/sys/kernel/hostname").ok().or_else(of_uname);
        name.unwrap_or_default().trim().to_owned()
    });
    &NAME
}

/// Whether a name is that of another host.
pub(super) fn is_other(host: &str) -> bool {
    !host.is_empty() && host != host_name()
}

/// Returns the error of a process that would write at the same time as another host.
pub(super) fn refusal(directory: &Path, cause: &str) -> StorageError {
    let reason = format!(
        "{cause}. Only one host writes to a data directory: run `genomdb serve` there and use --host, or `genomdb pack` \
         here and `genomdb adopt` there"
    );
    let source = Arc::new(io::Error::new(io::ErrorKind::ResourceBusy, reason));
    StorageError::Io { operation: "write to", path: directory.to_owned(), source }
}

/// Whether an error is a [`refusal`].
pub(crate) fn is_refusal(error: &StorageError) -> bool {
    matches!(error, StorageError::Io { source, .. } if source.kind() == io::ErrorKind::ResourceBusy)
}

/// Claims a directory for this host, if the locks of its file system do not reach the others.
pub(super) fn claim(directory: &Path) -> Result<(), StorageError> {
    let mounts = || fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    match directory.canonicalize().is_ok_and(|path| has_local_locks(&mounts(), &path)) {
        true => claim_for(directory, host_name()),
        false => Ok(()),
    }
}

fn claim_for(directory: &Path, host: &str) -> Result<(), StorageError> {
    let path = directory.join(CLAIM);
    let owner = match fs::File::create_new(&path) {
        Ok(mut file) => writeln!(file, "{host}").and_then(|()| file.sync_all()).map(|()| host.to_owned()),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => fs::read_to_string(&path),
        Err(error) => Err(error),
    };
    match owner.map_err(|error| StorageError::io("write", &path, error))?.trim() {
        owner if owner == host => Ok(()),
        owner => Err(refusal(
            directory,
            &format!(
                "it belongs to host `{owner}`, since the locks of its file system do not reach other hosts; delete its \
                 file {CLAIM} if that host no longer uses it"
            ),
        )),
    }
}

/// Whether a path is on a shared file system whose `flock` holds only within a host.
fn has_local_locks(mounts: &str, path: &Path) -> bool {
    let mounts = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        Some((fields.next()?.replace("\\040", " "), fields.next()?, fields.next()?))
    });
    let innermost =
        mounts.filter(|(point, ..)| path.starts_with(point)).max_by_key(|(point, ..)| point.len());
    innermost.is_some_and(|(_, kind, options)| {
        let has = |names: &[&str]| options.split(',').any(|option| names.contains(&option));
        match kind {
            "nfs" | "nfs4" => has(&["nolock", "local_lock=all", "local_lock=flock"]),
            "lustre" => has(&["localflock"]),
            "cifs" | "smb3" => has(&["nobrl"]),
            _ => ["gpfs", "beegfs", "fuse.sshfs"].contains(&kind),
        }
    })
}

#[cfg(all(test, not(simulation)))]
mod tests {
    use super::*;

    #[test]
    fn the_innermost_mount_decides_on_the_locks() {
        let mounts = "/dev/a / ext4 rw 0 0\ns:/x /my\\040lab nfs rw,local_lock=all 0 0\n\
                      s:/y /home nfs4 rw,local_lock=none 0 0\nfs1 /data gpfs rw 0 0\n/dev/b /data/local xfs rw 0 0\n";
        let paths = ["/my lab/db", "/data/db", "/home/db", "/data/local/db", "/database"];
        assert_eq!(
            paths.map(|path| has_local_locks(mounts, Path::new(path))),
            [true, true, false, false, false]
        );
    }

    #[test]
    fn the_first_host_keeps_the_directory() {
        let directory = tempfile::tempdir().unwrap();
        claim_for(directory.path(), "node1").and_then(|()| claim_for(directory.path(), "node1")).unwrap();
        let error = claim_for(directory.path(), "node2").unwrap_err();
        let StorageError::Io { source, .. } = &error else { panic!("{error}") };
        assert!(is_refusal(&error) && source.to_string().contains("host `node1`"), "{source}");
    }
}
