//! The settings of a session that GenomDB adds to those of DataFusion, and the bounds of these.

pub(crate) mod bounds;
pub(crate) mod query_options;

use datafusion::common::{
    config::{ConfigExtension, ConfigOptions, ExtensionOptions},
    extensions_options,
};

use crate::QueryOptions;

extensions_options! {
    /// Settings of GenomDB's own, as `SET genomdb.…` changes them.
    pub struct GenomdbOptions {
        /// Whether the scan applies filters, regions and overlaps. If false, every row is read first, and filtered
        /// afterwards.
        pub pushdown: bool, default = true
        /// Whether tables show two columns that exports use. `tags.BAM` has all tags of a read in BAM's encoding.
        /// `record` is the number of a variant or feature in its file.
        pub raw_tags: bool, default = false
        /// Whether a query without ORDER BY returns its rows in the order of their table, also after a join. Exports
        /// without coordinates use it.
        pub table_order: bool, default = false
    }
}

impl ConfigExtension for GenomdbOptions {
    const PREFIX: &'static str = "genomdb";
}

/// Whether filters and overlaps reach the scan.
pub(crate) fn pushdown(config: &ConfigOptions) -> bool {
    config.extensions.get::<GenomdbOptions>().is_none_or(|options| options.pushdown)
}

/// Whether tables have the columns from which files are written again.
pub(crate) fn has_raw_tags(config: &ConfigOptions) -> bool {
    config.extensions.get::<GenomdbOptions>().is_some_and(|options| options.raw_tags)
}

/// Whether results keep the order of the tables that supply their rows, even if that takes a sort.
pub(crate) fn keeps_table_order(config: &ConfigOptions) -> bool {
    config.extensions.get::<GenomdbOptions>().is_some_and(|options| options.table_order)
}

/// A setting: its name, its value and what it does.
pub type Setting = (String, Option<String>, String);

/// Every setting.
pub fn settings(options: &ConfigOptions) -> Vec<Setting> {
    let entries = |prefix: &'static str, extension: Option<&dyn ExtensionOptions>| {
        let entries = extension.map(ExtensionOptions::entries).unwrap_or_default().into_iter();
        entries.map(move |entry| {
            (format!("{prefix}.{}", entry.key), entry.value, entry.description.trim().to_owned())
        })
    };
    let genomdb = options.extensions.get::<GenomdbOptions>().map(|options| options as _);
    let query = options.extensions.get::<QueryOptions>().map(|options| options as _);
    let own = entries(QueryOptions::PREFIX, query).chain(entries(GenomdbOptions::PREFIX, genomdb));
    // DataFusion lists GenomDB's own settings as well, without their prefix.
    let rest = options.entries().into_iter().filter(|entry| entry.key.starts_with("datafusion."));
    own.chain(rest.map(|entry| (entry.key, entry.value, entry.description.to_owned()))).collect()
}
