//! Limits on the length and the depth of parsed text.

use std::num::NonZeroUsize;
use std::sync::Once;

use crate::error::{ParseError, ParseErrorKind};
use crate::span::Span;

/// Limits on parsed text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The most bytes of one statement.
    ///
    /// Default: 1 MiB. Bounds: 1..=64 MiB. Rows belong in files, not in statements.
    pub text_bytes_max: usize,
    /// The most levels of parentheses, brackets, CASE and operators within each other.
    ///
    /// Default: 96. Bounds: 1..=128: walking a tree by recursion must fit the stack of a thread.
    pub depth_max: usize,
    /// The most operands of a chain of operators, members of a set operation, or tables of a FROM. Chains of
    /// AND and of OR have no such limit.
    ///
    /// Default: 1,000. The stages after the parser recurse over such chains.
    pub chain_max: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { text_bytes_max: 1 << 20, depth_max: 96, chain_max: 1000 }
    }
}

/// The steps that pest may take in one parse. A normal statement of the greatest length takes about a hundred
/// a byte; the limit guards against a mistake in the grammar. pest has one limit for the process.
const PEST_CALLS_MAX: NonZeroUsize = NonZeroUsize::MIN.saturating_add(400_000_000);

impl Limits {
    /// Refuses a text that is too long.
    pub(crate) fn check_length(&self, text: &str) -> Result<(), ParseError> {
        if text.len() <= self.text_bytes_max {
            return Ok(());
        }
        let kind = ParseErrorKind::TooLong { bytes: text.len(), bytes_max: self.text_bytes_max };
        Err(ParseError::new(kind, text, Span::new(0, 0)))
    }

    /// Sets pest's bound on steps, once.
    pub(crate) fn guard_pest() {
        static GUARD: Once = Once::new();
        GUARD.call_once(|| pest::set_call_limit(Some(PEST_CALLS_MAX)));
    }
}
