//! The first bytes of a file of another machine, which tell its format and its header: they are fetched once.

use std::{
    io,
    ops::Range,
    sync::{Arc, OnceLock},
    time::SystemTime,
};

use bytes::Bytes;

use super::{
    location::{Fetch, FileLocation, RemoteFile},
    remote::FIRST_BYTES,
};

/// A file that remembers its first bytes.
#[derive(Debug)]
struct CachedPrefix {
    file: Arc<dyn RemoteFile>,
    first: Arc<OnceLock<Bytes>>,
}

/// Returns the location of a file that will be read several times from its beginning.
pub(super) fn remembered(location: FileLocation) -> FileLocation {
    match location {
        FileLocation::Here(_) => location,
        FileLocation::There(file) => {
            FileLocation::There(Arc::new(CachedPrefix { file, first: Arc::default() }))
        }
    }
}

impl RemoteFile for CachedPrefix {
    fn address(&self) -> &str {
        self.file.address()
    }

    fn size(&self) -> u64 {
        self.file.size()
    }

    fn changed(&self) -> Option<SystemTime> {
        self.file.changed()
    }

    fn version(&self) -> Option<&str> {
        self.file.version()
    }

    fn fetch(&self, range: Range<u64>) -> Fetch {
        if range != (0..FIRST_BYTES.min(self.size())) {
            return self.file.fetch(range);
        }
        if let Some(first) = self.first.get().cloned() {
            return Box::new(|| Ok(first));
        }
        let (fetch, first) = (self.file.fetch(range), Arc::clone(&self.first));
        Box::new(move || fetch().map(|bytes| first.get_or_init(|| bytes).clone()))
    }

    fn beside(&self, name: &str) -> io::Result<Option<Arc<dyn RemoteFile>>> {
        self.file.beside(name)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    /// A file of zeros that counts its requests.
    #[derive(Debug, Default)]
    struct Counted(AtomicUsize);

    impl RemoteFile for Counted {
        fn address(&self) -> &str {
            "there"
        }

        fn size(&self) -> u64 {
            2 * FIRST_BYTES
        }

        fn changed(&self) -> Option<SystemTime> {
            None
        }

        fn fetch(&self, range: Range<u64>) -> Fetch {
            self.0.fetch_add(1, Ordering::Relaxed);
            Box::new(move || Ok(vec![0; (range.end - range.start) as usize].into()))
        }

        fn beside(&self, _: &str) -> io::Result<Option<Arc<dyn RemoteFile>>> {
            Ok(None)
        }
    }

    #[test]
    fn the_first_bytes_are_fetched_once() {
        let counted = Arc::new(Counted::default());
        let FileLocation::There(file) = remembered(FileLocation::There(Arc::clone(&counted) as _)) else {
            panic!()
        };
        for range in [0..FIRST_BYTES, 0..FIRST_BYTES, FIRST_BYTES..FIRST_BYTES + 5, 0..FIRST_BYTES] {
            assert_eq!(file.fetch(range.clone())().unwrap().len() as u64, range.end - range.start);
        }
        assert_eq!(counted.0.load(Ordering::Relaxed), 2);
    }
}
