//! The memory that the temporary objects of the clients of a server share.

use genomdb_executor::{ByteCount, Config};

use crate::{ErrorClass, Identity, Pool, QueryError, Share};

/// The part of the pool that one user may have.
#[derive(Debug)]
pub(crate) struct Budget(Share);

impl Budget {
    /// A user has the memory of one query, but no more than a quarter of that of all queries; all users have twice that.
    pub(crate) fn pool(config: &Config) -> Pool {
        let share = Some(config.memory_bytes_max / 4).filter(|bytes| *bytes > 0).unwrap_or(usize::MAX);
        Pool::new(config.query_memory_bytes_max.min(share) as u64, 2)
    }

    pub(crate) fn of(pool: &Pool, user: &Identity) -> Self {
        Self(pool.share_of(user))
    }

    /// Reserves bytes; those of `replaced` count as free.
    pub(super) fn reserve(&self, bytes: u64, replaced: Option<&Share>) -> Result<Share, QueryError> {
        let mut share = self.0.another();
        if share.grow_in_place_of(bytes, replaced.map_or(0, Share::amount)) {
            return Ok(share);
        }
        let message = format!(
            "the temporary tables of all sessions would take more than {} for a user, or twice that for all; a table \
             without TEMP is stored on disk",
            ByteCount(share.pool().each_max())
        );
        Err(QueryError::of_class(ErrorClass::Resources, message))
    }
}
