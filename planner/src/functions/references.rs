//! The bases of references, as a function returns them; whoever has the store reads them.

use std::fmt;

use datafusion::{common::Result, logical_expr::Expr};

/// The name of the functions by which table functions read a reference.
pub(crate) const WITH_REFERENCE: &str = "with_reference";

/// The functions that read a reference. Those that a query can call name it by their first argument.
pub(crate) const READERS: [&str; 4] = [LEFT_ALIGNED, LEFT_ALIGNED_OR_SKIPPED, WITH_REFERENCE, "sequence"];

/// The references that a query may name.
pub trait References: fmt::Debug + Send + Sync {
    /// Returns the bases at a locus, as far as the sequence goes; blocks on the store.
    ///
    /// # Errors
    ///
    /// If there is no such reference or sequence, the locus is invalid, or the store fails.
    fn letters(&self, reference: &str, locus: ReferenceLocus<'_>) -> Result<String>;
}

/// A locus in a reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReferenceLocus<'a> {
    /// Region text.
    Region(&'a str),
    /// A sequence, and the bases from a start up to an end, counted from 0.
    Bases {
        /// The name of the sequence.
        chrom: &'a str,
        /// The first base.
        start: i64,
        /// The base after the last.
        end: i64,
    },
}

/// Tells whether an expression is the call of a function that reads a reference.
pub fn reads_reference(expr: &Expr) -> bool {
    // By name, since the executor wraps functions.
    matches!(expr, Expr::ScalarFunction(call) if READERS.contains(&call.name()))
}

/// Whether a call reads a reference that no plain name shows to be a stored one.
pub fn may_read_fasta(expr: &Expr) -> bool {
    let Expr::ScalarFunction(call) = expr else { return false };
    let name = call.args.first().and_then(|name| name.as_literal()?.try_as_str()?);
    reads_reference(expr)
        && (call.name() == WITH_REFERENCE || name.is_none_or(|name| name.contains(['/', '.'])))
}

/// The functions of `normalize`; no user sees their names.
pub(crate) const LEFT_ALIGNED: &str = "left_aligned";
pub(crate) const LEFT_ALIGNED_OR_SKIPPED: &str = "left_aligned_or_skipped";
