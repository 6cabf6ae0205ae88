//! Controls mimalloc, the allocator of the programs. This is here because its interface is `unsafe`.

use libmimalloc_sys::{
    mi_collect, mi_option_arena_purge_min_size, mi_option_get, mi_option_purge_delay, mi_option_set,
};

/// The default of `mi_option_purge_delay`, in milliseconds.
const DEFAULT_MS: std::ffi::c_long = 1000;

/// Lets mimalloc keep freed memory for ten seconds instead of one, unless `MIMALLOC_PURGE_DELAY` says otherwise; returns
/// whether it did. A scan soon needs that memory again, and would get it back in small pages.
pub fn keep_freed_memory() -> bool {
    // SAFETY: both functions take any option, and only read or write a number in a static table.
    unsafe {
        let is_default = mi_option_get(mi_option_purge_delay) == DEFAULT_MS;
        if is_default {
            mi_option_set(mi_option_purge_delay, 10 * DEFAULT_MS);
        }
        is_default
    }
}

/// Makes mimalloc return freed memory to the system now. It has no effect in a program with another allocator.
#[doc(hidden)]
pub fn release_freed_memory() {
    /// By default, only whole huge pages are returned, which leaves hundreds of megabytes between those in use.
    const LEAST_KIB: std::ffi::c_long = 64;
    // SAFETY: any thread may call these functions at any time, and they touch no memory that is in use.
    unsafe {
        mi_option_set(mi_option_arena_purge_min_size, LEAST_KIB);
        mi_collect(true);
    }
}

#[cfg(test)]
mod tests {
    /// Fails if a new version of mimalloc has another default.
    #[test]
    fn only_the_default_is_replaced() {
        assert_eq!([super::keep_freed_memory(), super::keep_freed_memory()], [true, false]);
    }
}
