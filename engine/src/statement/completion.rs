//! Completion in the shell and in the web UI: the names that can appear at a cursor.
//!
//! Names come from statements such as `SHOW TABLES`. The caller runs these, on a node or through a server.

mod context;

use std::collections::BTreeSet;

use arrow::{
    array::{AsArray as _, RecordBatch},
    compute::cast,
    datatypes::DataType,
};
use genomdb_grammar::KEYWORDS;
use genomdb_planner::TableName;

pub use self::context::{Context, NameKind, context};
#[expect(deprecated)]
pub use crate::compat::{Offer, Wanted};

/// The most names that are offered at once.
const ITEMS_MAX: usize = 10_000;

/// A name with its description.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompletionItem {
    /// The text that takes the place of the typed one.
    pub name: String,
    /// A type, a length or a purpose; may be empty.
    pub about: String,
}

impl CompletionItem {
    /// Creates an offer.
    pub fn new(name: impl Into<String>, about: impl Into<String>) -> Self {
        Self { name: name.into(), about: about.into() }
    }
}

impl NameKind {
    /// Returns the statements that list the names of this kind.
    pub fn statements(&self) -> Vec<String> {
        let each = |begin: &str, tables: &[String]| {
            let distinct: BTreeSet<_> = tables.iter().collect();
            distinct.into_iter().map(|table| format!("{begin} {table}")).collect()
        };
        match self {
            Self::Tables => vec!["SHOW TABLES".to_owned()],
            Self::Columns(tables) | Self::Fields(_, tables) => each("DESCRIBE", tables),
            Self::Attributes(tables) => {
                let keys = |table| {
                    format!(
                        "SELECT DISTINCT unnest(map_keys(attributes)) AS key, '' AS about FROM (FROM {table} LIMIT 5000) ORDER BY 1"
                    )
                };
                tables.iter().map(keys).collect()
            }
            Self::Functions => vec!["SHOW FUNCTIONS".to_owned()],
            Self::Contigs(tables) if tables.is_empty() => vec!["SHOW CONTIGS".to_owned()],
            Self::Contigs(tables) => each("SHOW CONTIGS FROM", tables),
            Self::Settings => vec!["SHOW ALL".to_owned()],
            Self::Keywords | Self::Words(_) => Vec::new(),
        }
    }

    /// Returns all names of this kind, given the `rows` of its statements. Keywords take the case of `prefix`.
    pub fn items(&self, rows: &[RecordBatch], prefix: &str) -> Vec<CompletionItem> {
        let pairs = |name, about| strings(rows, name).into_iter().zip(strings(rows, about));
        let listed =
            |name, about| pairs(name, about).map(|(name, about)| CompletionItem { name, about }).collect();
        match self {
            Self::Tables => {
                let names =
                    pairs("dataset", "name").map(|(dataset, name)| TableName { dataset, name }.written());
                names.zip(strings(rows, "kind")).map(|(name, about)| CompletionItem { name, about }).collect()
            }
            Self::Columns(_) => listed("column", "type"),
            Self::Fields(column, _) => {
                let own = |(name, about): (String, String)| {
                    Some(CompletionItem::new(name.strip_prefix(column)?.strip_prefix('.')?, about))
                };
                pairs("column", "type").filter_map(own).collect()
            }
            Self::Attributes(_) => listed("key", "about"),
            // Only GQL's own functions have an example. The hundreds of others would hide columns such as `mapq`.
            Self::Functions => pairs("function", "purpose")
                .zip(strings(rows, "example"))
                .filter(|(_, example)| !example.is_empty())
                .map(|((usage, purpose), _)| {
                    let name = usage.split('(').next().unwrap_or_default();
                    CompletionItem::new(format!("{name}("), format!("{usage}: {purpose}"))
                })
                .collect(),
            Self::Contigs(_) => listed("contig", "length"),
            Self::Settings => listed("setting", "description"),
            Self::Keywords => {
                let is_lower = prefix.starts_with(char::is_lowercase);
                let cased = |word: &str| if is_lower { word.to_lowercase() } else { word.to_owned() };
                KEYWORDS.iter().map(|word| CompletionItem::new(cased(word), "")).collect()
            }
            Self::Words(words) => words.iter().map(|word| CompletionItem::new(*word, "")).collect(),
        }
    }
}

/// Returns the offers that begin with the typed text, each name once. Case and an opening quote do not matter.
pub fn fitting(items: impl IntoIterator<Item = CompletionItem>, prefix: &str) -> Vec<CompletionItem> {
    let plain = |name: &str| name.trim_start_matches('"').to_lowercase();
    let (typed, mut seen) = (plain(prefix), BTreeSet::new());
    let fits =
        |offer: &CompletionItem| plain(&offer.name).starts_with(&typed) && seen.insert(offer.name.clone());
    items.into_iter().filter(fits).take(ITEMS_MAX).collect()
}

/// Returns the values of a column as strings; NULL is an empty one.
fn strings(rows: &[RecordBatch], column: &str) -> Vec<String> {
    let mut strings = Vec::new();
    for values in rows.iter().filter_map(|batch| cast(batch.column_by_name(column)?, &DataType::Utf8).ok()) {
        strings.extend(values.as_string::<i32>().iter().map(|text| text.unwrap_or_default().to_owned()));
    }
    strings
}
