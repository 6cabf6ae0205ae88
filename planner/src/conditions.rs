//! Conditions as they are evaluated: with guards around the terms that can fail, and for each sample.

pub(crate) mod guard;
pub(crate) mod samples;
