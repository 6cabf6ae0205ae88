//! Reading a directory in which this process may change nothing, while others write to it.

use std::{path::PathBuf, sync::Arc, thread, time::Duration};

use parking_lot::Mutex;

use crate::{
    config::Config,
    data_directory::{LockOwner, socket},
    error::StorageError,
    node::Opened,
    state::{Store, View},
};

/// The time for which a reader tries to be quicker than the writers.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(5);

/// A directory that is read as it was when its state was last made durable: within a second of now.
#[derive(Debug)]
pub(super) struct ReadOnlyClient {
    directory: PathBuf,
    config: Config,
    /// The state as of the last look.
    seen: Mutex<Option<Arc<Store>>>,
}

impl ReadOnlyClient {
    /// Looks at a directory for the first time.
    pub(super) fn open(directory: PathBuf, config: Config) -> Result<Self, StorageError> {
        let read_only = Self { directory, config, seen: Mutex::new(None) };
        read_only.read(|_| Ok(()))?;
        Ok(read_only)
    }

    /// Reads a moment of the state. Blocks, and reads again if the directory was changed meanwhile.
    pub(super) fn read<T>(&self, read: impl Fn(&View) -> Result<T, StorageError>) -> Result<T, StorageError> {
        let clock = &self.config.clock;
        let deadline = clock.now() + READ_TIMEOUT;
        loop {
            let is_late = clock.now() >= deadline;
            let done = match self.store(is_late) {
                Ok(store) => match store.view().and_then(|view| read(&view)) {
                    Err(_) if store.pages().is_outdated() => None,
                    done => Some(done),
                },
                // The directory may have changed while it was opened: half was read before, and half after it.
                Err(error)
                    if error.is_outdated()
                        || error.is_damage()
                        || matches!(error, StorageError::InUse { .. }) =>
                {
                    is_late.then_some(Err(error))
                }
                Err(error) => Some(Err(error)),
            };
            match done {
                Some(done) => return done,
                None if is_late => return Err(self.in_use()),
                None => thread::sleep(PAUSE),
            }
        }
    }

    /// Returns the present state; `at_last` takes it also from an owner that has no socket.
    fn store(&self, at_last: bool) -> Result<Arc<Store>, StorageError> {
        let mut seen = self.seen.lock();
        if let Some(store) = seen.as_ref().filter(|store| !store.pages().is_outdated()) {
            return Ok(Arc::clone(store));
        }
        *seen = None;
        let was_open = socket::is_open(&self.directory);
        let (store, is_free) = Opened::look(&self.directory, &self.config)?;
        // An owner that lets nobody in yet may still have to apply the log of a crash.
        let is_whole = was_open && socket::is_open(&self.directory) && !store.pages().is_outdated();
        if !is_free && !is_whole && !at_last {
            return Err(self.in_use());
        }
        Ok(Arc::clone(seen.insert(store)))
    }

    fn in_use(&self) -> StorageError {
        let LockOwner { pid, since, program, .. } = LockOwner::from_directory(&self.directory);
        StorageError::InUse { path: self.directory.clone(), pid, program, since }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;
    use crate::{
        kv::{Key, Value, WriteBatch},
        range::Space,
        storage::Storage,
    };

    const KEYS: u32 = 40;

    fn batch(number: u32) -> WriteBatch {
        let mut batch = WriteBatch::new();
        for key in 0..KEYS {
            let rest = vec![key as u8; (number as usize * 37 + key as usize) % 9000];
            batch.put(format!("key{key:03}"), [&number.to_le_bytes()[..], &rest].concat());
        }
        batch
    }

    /// Returns the number that all keys have, if the state has them; those of one batch are of one moment.
    fn read(read_only: &ReadOnlyClient) -> Option<u32> {
        let keys: Vec<Key> = (0..KEYS).map(|key| format!("key{key:03}").into()).collect();
        let now = read_only.config.clock.wall();
        let found = read_only.read(|view| view.batch_get(Space::User, &keys, now)).unwrap().result;
        let number = |value: &Option<Value>| Some(u32::from_le_bytes(*value.as_ref()?.first_chunk()?));
        let numbers: Vec<_> = found.iter().map(number).collect();
        assert!(numbers.iter().all(|number| *number == numbers[0]), "of several moments: {numbers:?}");
        numbers[0]
    }

    /// STATE-3: concurrently with a writer that makes a checkpoint after every few writes, each read is of one moment.
    #[test]
    fn what_is_read_during_writes_is_of_one_moment() {
        check_concurrent_reads(Config::default());
        check_concurrent_reads(
            Config::default().with_encryption(crate::Keyring::parse(&"a".repeat(64)).unwrap()),
        );
    }

    fn check_concurrent_reads(config: Config) {
        const LAST: u32 = 300;
        let directory = tempfile::tempdir().unwrap();
        let config = Config { checkpoint_bytes: 1 << 20, cache_bytes: 1 << 20, ..config };
        let storage = Storage::share(directory.path(), config.clone()).unwrap();
        storage.write_blocking(batch(0)).unwrap();
        let began = Instant::now();
        thread::scope(|scope| {
            let writer =
                scope.spawn(|| (1..=LAST).for_each(|number| storage.write_blocking(batch(number)).unwrap()));
            let open = || ReadOnlyClient::open(directory.path().to_owned(), config.clone()).unwrap();
            let mut read_only = open();
            let (mut last, mut changes) = (0, 0);
            while last < LAST {
                // The file may change while it is opened, too.
                read_only = if last % 2 == 0 { open() } else { read_only };
                let number = read(&read_only).unwrap_or(0);
                assert!(last <= number, "{number} after {last}");
                changes += u32::from(last != number);
                last = number;
                assert!(began.elapsed() < genomdb_test_support::PATIENCE, "{last} is the last that is seen");
            }
            assert!(changes > 3, "{changes}");
            writer.join().unwrap();
        });
    }

    #[test]
    fn what_a_crash_left_in_the_log_is_read_and_stays_there() {
        let directory = tempfile::tempdir().unwrap();
        let (data, copy) = (directory.path().join("data"), directory.path().join("copy"));
        let config = Config { checkpoint_interval: Duration::from_secs(3600), ..Config::default() };
        let storage = Storage::share(&data, config.clone()).unwrap();
        storage.write_blocking(batch(7)).unwrap();
        // Copies the files as they are when the process dies at this moment.
        for part in ["", "wal", "state", "incoming"] {
            std::fs::create_dir(copy.join(part)).unwrap();
            for file in std::fs::read_dir(data.join(part)).unwrap().map(Result::unwrap) {
                if file.file_type().unwrap().is_file() {
                    std::fs::copy(file.path(), copy.join(part).join(file.file_name())).unwrap();
                }
            }
        }
        for _ in 0..2 {
            let read_only = ReadOnlyClient::open(copy.clone(), config.clone()).unwrap();
            assert_eq!(read(&read_only), Some(7));
        }
    }
}
