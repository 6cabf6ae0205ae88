//! Small files that a coordinator sends to its workers with a query. A worker opens no other file.

use std::{collections::HashMap, io, ops::Range, sync::Arc, time::SystemTime};

use bytes::Bytes;
use genomdb_loader::{Fetch, FileLocation, RemoteFile};

use super::{DataFiles, FileCall};

/// The most bytes of the files of one query.
pub(crate) const BYTES_MAX: u64 = 8 << 20;

impl DataFiles {
    /// Reads the files of some tables, by their addresses; `None` unless each is one file, and all are small. Blocks.
    pub(crate) fn to_send(&self, tables: &[String]) -> Option<HashMap<String, Bytes>> {
        let mut left = BYTES_MAX;
        let read = |table: &String| {
            let address = FileCall::of_table(table).address;
            let [file] = <[FileLocation; 1]>::try_from(self.find(&address).ok()?).ok()?;
            // The name is that of the source, and a link or a pattern may give it another.
            left = left
                .checked_sub(file.size())
                .filter(|_| file.address().rsplit('/').next() == address.rsplit('/').next())?;
            let bytes = match file {
                FileLocation::Here(path) => path.is_file().then(|| std::fs::read(path))?.map(Bytes::from),
                FileLocation::There(file) => file.fetch(0..file.size())(),
            };
            Some((address, bytes.ok()?))
        };
        tables.iter().map(read).collect()
    }

    /// Returns only the files that were sent.
    pub(crate) fn of_sent(&self, files: &HashMap<String, Bytes>) -> Self {
        let place = |(address, bytes): (&String, &Bytes)| {
            FileLocation::There(Arc::new(SentFile(address.clone(), bytes.clone())))
        };
        Self { sent: files.iter().map(place).collect(), ..self.within(&[]) }
    }
}

/// An address, and the bytes there.
#[derive(derive_more::Debug)]
#[debug("SentFile")]
struct SentFile(String, Bytes);

impl RemoteFile for SentFile {
    fn address(&self) -> &str {
        &self.0
    }

    fn size(&self) -> u64 {
        self.1.len() as u64
    }

    fn changed(&self) -> Option<SystemTime> {
        None
    }

    fn fetch(&self, range: Range<u64>) -> Fetch {
        let end = range.end.min(self.size());
        let bytes = self.1.slice(range.start.min(end) as usize..end as usize);
        Box::new(|| Ok(bytes))
    }

    fn beside(&self, _: &str) -> io::Result<Option<Arc<dyn RemoteFile>>> {
        Ok(None)
    }
}
