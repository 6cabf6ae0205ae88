//! The functions that plans apply to genotypes: they pack them, mask calls, and count samples.

pub(crate) mod count;
pub(crate) mod count_samples;
pub(crate) mod edit;
pub(crate) mod mask;
pub(crate) mod pack;
