//! Turns plans into streams of record batches: scans, the interval join, the session in which queries run.

#![cfg_attr(not(feature = "distributed"), allow(unused, reason = "only stages use the rest"))]

mod analysis;
mod cache;
mod columns;
mod compact;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
pub mod distributed;
mod error;
mod executor;
mod explain;
mod interval_join;
mod interval_operator;
mod key_codes;
mod planned;
mod prepared;
mod relations;
mod resources;
mod rules;
mod scan;
mod selection;
mod session;
mod store;

/// The version of Arrow in which results come.
pub use arrow;
pub use compact::without_unused_values;
pub use error::{ExecutorError, HexKey};
pub use executor::early_rows::Admit;
pub use executor::origin::Origin;
pub use executor::{Executor, ExplainRequest};
pub use interval_join::{IntervalJoinExec, IntervalJoinRule};
pub use planned::{Planned, Running};
pub use prepared::Prepared;
pub use relations::assumed_tags::AssumedTags;
pub use relations::files::{FilePart, FileParts, FileTable, Files, LinesOf, OpenLinked, Sequences};
pub use relations::system::{SYSTEM_DATASET, SystemTable};
pub use relations::temporary::{TemporaryTable, TemporaryTables};
pub use resources::memory::NodeBusy;
pub use resources::usage::{Usage, Used};
pub use rules::genome_order::GenomeOrderRule;
pub use scan::{SourcesRead, TableScanExec};
pub use session::host_function::HostFunction;
pub use session::query_options::{ByteCount, Distribution, Priority, QueryOptions, Timeout};
pub use session::setting_bounds::ignored_setting;
pub use session::{Config, GenomdbOptions, Setting, settings};
