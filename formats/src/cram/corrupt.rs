//! Errors in the bytes of a container, before their location in the file is known.

use std::borrow::Cow;

use crate::Fault;

/// A reason without a location; the reader adds file and offset.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::From)]
#[from(&'static str, String)]
pub(super) struct Corrupt(pub(super) Cow<'static, str>);

/// An error in decoding a container.
#[derive(Debug, derive_more::From)]
pub(super) enum DecodeError {
    /// The container itself is wrong.
    #[from(Corrupt, &'static str)]
    Container(Corrupt),
    /// One record is wrong; `index` counts from 0 in the container.
    Record {
        /// Its number in the container, from 0.
        index: u64,
        /// QNAME, where it is known.
        name: Vec<u8>,
        /// The field and the reason.
        fault: Fault,
    },
    /// The reference is missing or another one.
    Reference(String),
}
