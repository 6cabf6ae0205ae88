//! Bound values for clients that ignore the new handle of a prepared statement, as `flightsql-dbapi` does.

use std::{collections::VecDeque, sync::Arc};

use bytes::Bytes;
use parking_lot::Mutex;

use super::{Caller, handle::Handle};

/// The most values of a user that wait for their run, and the longest of them; all users have four times as many. A
/// run without its values is an error.
const BINDINGS_MAX: usize = 1024;
const BYTES_MAX: usize = 64 << 10;

#[derive(Clone, Default)]
pub(super) struct Bindings(Arc<Mutex<VecDeque<Binding>>>);

struct Binding {
    statement: u64,
    user: u64,
    values: Bytes,
}

impl Bindings {
    /// Keeps the values of a handle in place of its earlier ones.
    pub(super) fn put(&self, caller: &Caller, handle: &Handle) {
        self.take(caller, handle);
        if handle.statement != 0 && handle.parameters.len() <= BYTES_MAX {
            let mut all = self.0.lock();
            let own = || {
                all.iter()
                    .enumerate()
                    .filter(|(_, own)| own.user == caller.sender.id())
                    .map(|(index, _)| index)
            };
            let oldest = own().nth(BINDINGS_MAX - 1).unwrap_or(4 * BINDINGS_MAX - 1);
            all.remove(oldest);
            all.push_front(Binding {
                statement: handle.statement,
                user: caller.sender.id(),
                values: handle.parameters.clone(),
            });
        }
    }

    /// Returns the values of a prepared statement, once.
    pub(super) fn take(&self, caller: &Caller, handle: &Handle) -> Option<Bytes> {
        let mut all = self.0.lock();
        let index =
            all.iter().position(|own| own.statement == handle.statement && own.user == caller.sender.id())?;
        all.remove(index).map(|own| own.values)
    }
}
