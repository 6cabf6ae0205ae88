//! Stack for recursion over trees of the sizes that `plan_size.rs` allows, whatever thread the caller has.

/// The stack that planning or running the deepest query may take. Only the pages that it uses take memory.
pub const LARGE_STACK_BYTES: usize = 256 << 20;

/// Runs one level of a recursion, on a new piece of stack where the present one is nearly used up.
pub(crate) fn with_stack<T>(level: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(512 << 10, 4 << 20, level)
}

/// Runs work on a deep query. DataFusion clones, compares, prints and drops its trees by unchecked recursion.
pub fn with_large_stack<T>(work: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(LARGE_STACK_BYTES / 2, LARGE_STACK_BYTES, work)
}
