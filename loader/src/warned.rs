//! A result with what its user should be told.

/// The result of work that succeeded, and its warnings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Warned<T> {
    /// The result.
    pub value: T,
    /// One line for each thing that the user would not expect.
    pub warnings: Vec<String>,
}

impl<T> Warned<T> {
    /// Returns a result with warnings.
    pub const fn new(value: T, warnings: Vec<String>) -> Self {
        Self { value, warnings }
    }

    /// Writes the warnings to the log, and returns the result.
    pub fn logged(self) -> T {
        self.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
        self.value
    }
}
