//! The memory that the temporary objects of all clients of a server share.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use genomdb_executor::{ByteCount, Config};

use crate::{ErrorClass, QueryError};

#[derive(Clone, Debug)]
pub(crate) struct Budget {
    taken: Arc<AtomicU64>,
    bytes_max: u64,
}

/// Bytes that go back to their budget when this is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    budget: Budget,
    bytes: u64,
}

impl Budget {
    /// The memory of one query, but no more than a quarter of that of all.
    pub(crate) fn new(config: &Config) -> Self {
        let share = Some(config.memory_bytes_max / 4).filter(|bytes| *bytes > 0).unwrap_or(usize::MAX);
        Self { taken: Arc::default(), bytes_max: config.query_memory_bytes_max.min(share) as u64 }
    }

    /// Reserves bytes; those of `replaced` count as free.
    pub(super) fn reserve(
        &self,
        bytes: u64,
        replaced: Option<&Reservation>,
    ) -> Result<Reservation, QueryError> {
        let (taken, freed) =
            (self.taken.fetch_add(bytes, Ordering::Relaxed), replaced.map_or(0, |old| old.bytes));
        let reservation = Reservation { budget: self.clone(), bytes };
        if bytes <= freed || taken + bytes - freed <= self.bytes_max {
            return Ok(reservation);
        }
        let message = format!(
            "the temporary tables of all sessions would take more than {}; a table without TEMP is stored on disk",
            ByteCount(self.bytes_max)
        );
        Err(QueryError::of_class(ErrorClass::Resources, message))
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.taken.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
