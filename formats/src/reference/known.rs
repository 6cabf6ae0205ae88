//! Sequences that are in no file: a program that reads files may have references of its own.

use std::{fmt, ops::Range, path::Path, sync::Arc};

/// The sequences of a program, found by their MD5.
pub trait KnownSequences: fmt::Debug + Send + Sync {
    /// Returns the sequence with an MD5, in lower-case hexadecimal digits.
    fn find(&self, md5: &str) -> Option<Arc<dyn KnownSequence>>;

    /// Whether the FASTA that a header names (`UR`) may be opened. With `None`, it may unless the CRAM comes from a
    /// [`Source::Reader`](crate::Source::Reader).
    fn may_open(&self, _path: &Path) -> Option<bool> {
        None
    }
}

/// A sequence of a program.
pub trait KnownSequence: fmt::Debug + Send + Sync {
    /// Returns the number of bases.
    fn length(&self) -> u64;

    /// Returns some bases, counted from 0.
    ///
    /// # Errors
    ///
    /// A reason, if they cannot be read.
    fn letters(&self, range: Range<u64>) -> Result<String, String>;
}
