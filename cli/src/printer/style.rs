//! The style of results, as flags, settings and commands choose it.

use genomdb_engine::output::ResultFormat;

/// Whether rows are written one value a line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Expanded {
    /// Never.
    #[default]
    Off,
    /// Always.
    On,
    /// If rows are wider than the screen.
    Auto,
}

/// The style of results.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct OutputStyle {
    /// The requested format: it wins over the extension of a file. `None` is `format_usual`, or else a
    /// table on a terminal, and TSV elsewhere.
    pub format: Option<ResultFormat>,
    /// The format if neither `format` nor a file's name gives one.
    pub format_usual: Option<ResultFormat>,
    /// Whether tables are written one value a line.
    pub expanded: Expanded,
    /// Rows of a table that a terminal shows; `None` shows all.
    pub rows_max: Option<usize>,
    /// The widest table on a terminal; `None` is the width of the terminal.
    pub width_max: Option<usize>,
    /// Whether output taller than the screen goes through a pager.
    pub has_pager: bool,
    /// Whether nothing but results and errors is printed.
    pub quiet: bool,
}

impl Default for OutputStyle {
    fn default() -> Self {
        Self {
            format: None,
            format_usual: None,
            expanded: Expanded::Off,
            rows_max: Some(40),
            width_max: None,
            has_pager: false,
            quiet: false,
        }
    }
}
