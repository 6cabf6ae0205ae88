//! Keeps a prune and a backup of one target apart, and two publishers: each writes a file, and then looks for another.

use std::{
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::Duration,
};

use crate::{
    LoadError, ObjectInfo, Target,
    packs::{HEADER_BYTES, hexadecimal},
    random::random,
};

pub(super) const BACKUP: &str = "backup";
pub(super) const PRUNE: &str = "prune";
pub(super) const PUBLISH: &str = "publish";

const RENEW_EVERY: Duration = Duration::from_secs(10);
/// The age at which a lock counts as that of a dead process.
const LIFETIME: Duration = Duration::from_secs(60);

/// The content of a lock that has ended, and could not be deleted.
const RELEASED: &str = "\n";

/// Runs a function while no process that would disturb it works on the target.
pub(super) fn holding<T>(
    target: &Target,
    kind: &str,
    run: impl FnOnce() -> Result<T, LoadError>,
) -> Result<T, LoadError> {
    let name = format!("locks/{kind}-{:016x}", random());
    target.put_raw(&name, "")?;
    let (stop, stopped) = mpsc::channel::<()>();
    let result = thread::scope(|scope| {
        let name = &name;
        scope.spawn(move || {
            while stopped.recv_timeout(RENEW_EVERY) == Err(RecvTimeoutError::Timeout) {
                // A target that fails here also fails the work itself.
                let _failed = target.put_raw(name, "");
            }
        });
        let _stop = stop;
        check_others(target, kind, name).and_then(|()| run())
    });
    // A lock that stays expires.
    let _failed = target.delete(std::slice::from_ref(&name)).or_else(|_| target.put_raw(&name, RELEASED));
    result
}

fn check_others(target: &Target, kind: &str, own: &str) -> Result<(), LoadError> {
    let mut locks = target.list("locks")?;
    locks.retain(|lock| [BACKUP, PRUNE, PUBLISH].iter().any(|kind| is_lock(lock, kind)));
    // Only the clock of the target counts.
    let Some(now) = locks.iter().find(|lock| lock.name == own).map(|lock| lock.modified) else {
        return Ok(());
    };
    let other = match kind {
        BACKUP => PRUNE,
        PRUNE => BACKUP,
        same => same,
    };
    let (ended, held): (Vec<_>, Vec<_>) = locks.into_iter().partition(|lock| {
        lock.bytes == RELEASED.len() as u64
            || now.duration_since(lock.modified).is_ok_and(|age| age > LIFETIME)
    });
    // Backups need no right to delete.
    let _denied = target.delete(&ended.into_iter().map(|lock| lock.name).collect::<Vec<_>>());
    if held.iter().any(|lock| lock.name != own && is_lock(lock, other)) {
        return Err(LoadError::refused(format!(
            "a {other} of {} is running, or was killed within the last minute; try again later",
            target.address()
        )));
    }
    Ok(())
}

/// Earlier releases encrypted the empty file, which gave it a header.
fn is_lock(file: &ObjectInfo, kind: &str) -> bool {
    let number = file.name.strip_prefix(&format!("locks/{kind}-"));
    file.bytes <= HEADER_BYTES && number.is_some_and(|number| hexadecimal(number, 16).is_some())
}
