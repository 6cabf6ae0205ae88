//! A setting of mimalloc, the allocator of the programs. It is here because its interface is `unsafe`.

use libmimalloc_sys::{mi_option_get, mi_option_set, mi_option_t};

/// `mi_option_purge_delay` of `mimalloc.h`, which the bindings lack, and its default in milliseconds.
const PURGE_DELAY: mi_option_t = 15;
const DEFAULT_MS: std::ffi::c_long = 1000;

/// Lets mimalloc keep freed memory for ten seconds instead of one, unless `MIMALLOC_PURGE_DELAY` says otherwise; returns
/// whether it did. A scan soon needs that memory again, and would get it back in small pages.
pub fn keep_freed_memory() -> bool {
    // SAFETY: both functions take any option, and only read or write a number in a static table.
    unsafe {
        let is_default = mi_option_get(PURGE_DELAY) == DEFAULT_MS;
        if is_default {
            mi_option_set(PURGE_DELAY, 10 * DEFAULT_MS);
        }
        is_default
    }
}

#[cfg(test)]
mod tests {
    /// Fails if a new version of mimalloc numbers its options otherwise.
    #[test]
    fn the_option_is_identified_by_its_default() {
        assert_eq!([super::keep_freed_memory(), super::keep_freed_memory()], [true, false]);
    }
}
