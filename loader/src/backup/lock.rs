//! Keeps a prune and a backup of one target apart: each writes a file, and then looks for one of the other kind.

use std::{
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::Duration,
};

use crate::{LoadError, Target, lease::random};

pub(super) const BACKUP: &str = "backup";
pub(super) const PRUNE: &str = "prune";

const RENEW_EVERY: Duration = Duration::from_secs(10);
/// The age at which a lock counts as that of a dead process.
const LIFETIME: Duration = Duration::from_secs(60);

/// Runs a function while no process of the other kind works on the target.
pub(super) fn holding<T>(
    target: &Target,
    kind: &str,
    run: impl FnOnce() -> Result<T, LoadError>,
) -> Result<T, LoadError> {
    let name = format!("locks/{kind}-{:016x}", random());
    target.put(&name, "")?;
    let (stop, stopped) = mpsc::channel::<()>();
    let result = thread::scope(|scope| {
        let name = &name;
        scope.spawn(move || {
            while stopped.recv_timeout(RENEW_EVERY) == Err(RecvTimeoutError::Timeout) {
                // A target that fails here also fails the work itself.
                let _failed = target.put(name, "");
            }
        });
        let _stop = stop;
        check_others(target, kind, name).and_then(|()| run())
    });
    // A lock that stays expires.
    let _failed = target.delete(&name);
    result
}

fn check_others(target: &Target, kind: &str, own: &str) -> Result<(), LoadError> {
    let locks = target.list("locks")?;
    // Only the clock of the target counts.
    let Some(now) = locks.iter().find(|lock| lock.name == own).map(|lock| lock.modified) else {
        return Ok(());
    };
    let other = if kind == BACKUP { PRUNE } else { BACKUP };
    for lock in &locks {
        if now.duration_since(lock.modified).is_ok_and(|age| age > LIFETIME) {
            target.delete(&lock.name)?;
        } else if lock.name.starts_with(&format!("locks/{other}-")) {
            return Err(LoadError::refused(format!(
                "a {other} of {} is running, or was killed within the last minute; try again later",
                target.address()
            )));
        }
    }
    Ok(())
}
