//! Maintenance of a store, and the scans that a copy of it needs.

use super::Storage;
use crate::{
    error::StorageError,
    kv::{Key, KeyRange, ScanLimit, ScanPage, Timestamp, check_range},
    rpc::NodeVacuum,
    state::Listing,
};

impl Storage {
    /// Moves everything written so far from the log to the state file, durably.
    ///
    /// Nobody needs to: checkpoints happen by themselves. One more speeds up the next opening after a crash.
    pub async fn checkpoint(&self) -> Result<(), StorageError> {
        self.with_client(|client| async move { client.node()?.shared.applier.checkpoint().await.map(drop) })
            .await
    }

    /// Gives space that deleted keys took back to the file system.
    ///
    /// Reads and writes wait meanwhile, which may be long.
    pub async fn compact(&self) -> Result<(), StorageError> {
        self.with_client(|client| async move { client.node()?.compact().await }).await
    }

    /// Has every node rewrite its state and log and remove its quarantined files, while reads and writes go on.
    /// Afterwards, a node without an error has no file with a value that was deleted before the call.
    ///
    /// # Errors
    ///
    /// If no node takes the request.
    pub async fn vacuum(&self) -> Result<Vec<NodeVacuum>, StorageError> {
        self.with_client(|client| async move { client.vacuum().await }).await
    }

    /// Lists the keys of a range whose values expire, in order, each with its time; that may be past.
    ///
    /// # Errors
    ///
    /// As [`Storage::scan`].
    pub async fn scan_expiries(
        &self,
        range: KeyRange,
        limit: ScanLimit,
    ) -> Result<ScanPage<(Key, Timestamp)>, StorageError> {
        let ScanPage { entries, next } = self.list(Listing::Expiries, range, limit).await?;
        Ok(ScanPage { entries: entries.into_iter().map(|(key, ms)| (key, Timestamp(ms))).collect(), next })
    }

    /// Lists the keys of a range that have a deque, in order, each with its length.
    ///
    /// # Errors
    ///
    /// As [`Storage::scan`].
    pub async fn scan_deques(
        &self,
        range: KeyRange,
        limit: ScanLimit,
    ) -> Result<ScanPage<(Key, u64)>, StorageError> {
        self.list(Listing::Deques, range, limit).await
    }

    async fn list(
        &self,
        listing: Listing,
        range: KeyRange,
        limit: ScanLimit,
    ) -> Result<ScanPage<(Key, u64)>, StorageError> {
        check_range(&range, self.config())?;
        let (mode, requested) = (self.freshness.into(), range.clone());
        let ScanPage { entries, next } =
            match self.read(move |reader| reader.list(listing, &requested, limit)).await? {
                Some(page) => page,
                None => {
                    self.with_client(|client| async move { client.list(listing, mode, range, limit).await })
                        .await?
                }
            };
        let number = |value: &[u8]| {
            value.try_into().map(u64::from_le_bytes).map_err(|_| StorageError::unexpected_reply())
        };
        let entries = entries.into_iter().map(|(key, value)| Ok((key, number(&value)?)));
        Ok(ScanPage { entries: entries.collect::<Result<_, StorageError>>()?, next })
    }

    /// Runs a future of this store on a thread that may block.
    pub fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        crate::block_on::block_on(future)
    }
}
