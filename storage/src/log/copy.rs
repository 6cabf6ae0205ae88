//! A copy of the log's live content, with the keys of another disk.

use std::{collections::BTreeMap, io, path::PathBuf, sync::Arc};

use super::{
    Log, LogOptions, LogState,
    memory::Request,
    open::Tail,
    writer::{WriteError, Writer},
};
use crate::{disk::Disk, error::StorageError};

impl Log {
    /// Writes the votes and the live entries of all groups durably into one segment in an empty directory. The log's
    /// worker must not run.
    pub(crate) fn copy_to(&self, directory: PathBuf, disk: Arc<dyn Disk>) -> Result<(), StorageError> {
        let options = LogOptions { directory: directory.clone(), disk, ..self.options().clone() };
        let failed = |error| match error {
            WriteError::Full(_) => StorageError::io("write", &directory, io::ErrorKind::StorageFull.into()),
            WriteError::Failed(error) => error,
        };
        // HEAL-3: other nodes know where this log ended.
        let end = self.end();
        let tail = Tail { next_segment: end.segment + 1, previous_end: end.offset, spares: Vec::new() };
        let mut writer = Writer::new(options, tail, BTreeMap::new());
        writer.begin_unbounded().map_err(failed)?;
        let mut write = |request: Request| writer.write([request].iter(), false).map_err(failed);
        for range in self.groups() {
            let group = self.group(range, None);
            let LogState { purged, vote, committed, .. } = group.state();
            write(Request::Born { range, floor: purged })?;
            vote.map_or(Ok(()), |vote| write(Request::Vote { range, vote, done: Box::new(drop) }))?;
            let mut from = 0;
            loop {
                let entries = group.entries(from, u64::MAX, self.options().batch_bytes_max)?;
                let Some(last) = entries.last() else { break };
                from = last.id.index + 1;
                write(Request::Append { range, sequence: 0, entries, done: Box::new(drop) })?;
            }
            committed.map_or(Ok(()), |id| write(Request::Committed { range, id }))?;
        }
        writer.sync()?;
        writer.mark_durable();
        Ok(())
    }
}
