//! The errors of planning: mistakes in a parsed query, and damaged bytes of the index.

use datafusion::common::DataFusionError;
use genomdb_grammar::Span;

/// A query cannot be planned.
#[derive(Debug, thiserror::Error)]
pub enum PlanError {
    /// No table of that name.
    #[error("unknown table `{name}`{}", did_you_mean(suggestion.as_deref()))]
    UnknownTable {
        /// The name as the query writes it.
        name: String,
        /// The nearest name, if one is near.
        suggestion: Option<String>,
    },
    /// A region names a contig that no table of the query has: never zero rows in silence.
    #[error("unknown contig `{contig}` in region `{region}` of table `{table}`{}", did_you_mean(suggestion.as_deref()))]
    UnknownContig {
        /// The contig.
        contig: String,
        /// The region's text.
        region: String,
        /// The table.
        table: String,
        /// The nearest name, if one is near.
        suggestion: Option<String>,
    },
    /// A function is called with other arguments than it takes.
    #[error("`{function}` does not take {given}; it is called as {usage}")]
    WrongArguments {
        /// The function.
        function: String,
        /// The arguments of the call: types in parentheses, or their number.
        given: String,
        /// The calls that the function takes, with types.
        usage: String,
    },
    /// No function or macro of that name.
    #[error("unknown function `{name}`; {hint}")]
    UnknownFunction {
        /// The name.
        name: String,
        /// A similar name, or what to write instead.
        hint: String,
    },
    /// A text is no region, or can be read as two.
    #[error("{source}")]
    Region {
        /// The text.
        region: String,
        /// The mistake in the region text.
        source: genomdb_genome::ParseRegionError,
    },
    /// A part of a statement that cannot be meant so.
    #[error("{message}")]
    Mistake {
        /// The message.
        message: String,
        /// The span in the text.
        at: Span,
        /// A hint for the user.
        hint: Option<String>,
    },
    /// Stored bytes are damaged.
    #[error(transparent)]
    Layout(#[from] genomdb_layout::LayoutError),
}

impl PlanError {
    pub(crate) fn mistake(at: Span, message: String) -> Self {
        Self::Mistake { message, at, hint: None }
    }
}

fn did_you_mean(suggestion: Option<&str>) -> String {
    suggestion.map_or_else(String::new, |name| format!("; did you mean `{name}`?"))
}

impl From<PlanError> for DataFusionError {
    fn from(error: PlanError) -> Self {
        Self::External(Box::new(error))
    }
}
