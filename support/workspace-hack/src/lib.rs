//! Makes `cargo test -p …` reuse the DataFusion that the workspace has built.
//!
//! Cargo resolves features for the selected packages only, and one different feature below DataFusion compiles
//! all of it again. Every package that links DataFusion has this crate as a dev-dependency, and its manifest
//! enables the union of those features. `tests/tidy` names any that is missing.
