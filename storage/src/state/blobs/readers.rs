//! The views that are open, by age: an old view may still read values that have since been deleted.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;

/// The open views of a state, in generations.
#[derive(Debug, Default)]
pub(in crate::state) struct Readers(Mutex<Generations>);

#[derive(Debug, Default)]
struct Generations {
    current: Arc<()>,
    older: Vec<Weak<()>>,
}

/// The membership of a view in its generation.
#[derive(Debug)]
pub(in crate::state) struct Reader {
    _generation: Arc<()>,
}

/// The views that were open at some moment.
#[derive(Debug)]
pub(crate) struct OlderReaders(Vec<Weak<()>>);

impl Readers {
    /// Counts a view, before its transaction begins.
    pub(in crate::state) fn enter(&self) -> Reader {
        Reader { _generation: Arc::clone(&self.0.lock().current) }
    }

    /// Begins a new generation, and returns the views of all earlier ones.
    pub(super) fn advance(&self) -> OlderReaders {
        let Generations { current, older } = &mut *self.0.lock();
        older.push(Arc::downgrade(&std::mem::take(current)));
        older.retain(|generation| generation.strong_count() > 0);
        OlderReaders(older.clone())
    }
}

impl OlderReaders {
    pub(crate) fn have_ended(&self) -> bool {
        self.0.iter().all(|generation| generation.strong_count() == 0)
    }
}
