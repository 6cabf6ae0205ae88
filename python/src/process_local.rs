//! Values that a child of a fork must leave alone.

use crate::error::Error;

/// A value that belongs to threads of the process that made it. In a child, using or dropping it could wait for ever.
pub(crate) struct ProcessLocal<T> {
    process: u32,
    value: Option<T>,
}

impl<T> ProcessLocal<T> {
    pub(crate) fn new(value: T) -> Self {
        Self { process: std::process::id(), value: Some(value) }
    }

    pub(crate) fn get(&self) -> Result<&T, Error> {
        self.value.as_ref().filter(|_| self.process == std::process::id()).ok_or_else(inherited)
    }

    pub(crate) fn get_mut(&mut self) -> Result<&mut T, Error> {
        self.value.as_mut().filter(|_| self.process == std::process::id()).ok_or_else(inherited)
    }
}

fn inherited() -> Error {
    Error::new("interface", "these rows belong to the process before the fork; run the query again")
}

impl<T> Drop for ProcessLocal<T> {
    fn drop(&mut self) {
        if self.process != std::process::id() {
            std::mem::forget(self.value.take());
        }
    }
}
