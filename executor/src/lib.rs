//! Turns plans into streams of record batches: scans, the interval join, the session in which queries run.

#![cfg_attr(not(feature = "distributed"), allow(unused, reason = "only stages use the rest"))]

mod cache;
mod columns;
mod compact;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod dataset;
pub mod distributed;
#[doc(hidden)]
pub mod duration;
mod error;
mod executor;
mod interval_join;
mod interval_operator;
mod key_codes;
mod quantiles;
mod relations;
mod resources;
mod rules;
mod scan;
mod session;
mod settings;
mod sort;
#[cfg(feature = "distributed")]
mod stages;

/// The version of Arrow in which results come.
pub use arrow;
pub use compact::without_unused_values;
pub use dataset::files::{FilePart, FileParts, FileTable, LinesOf, OpenLinked};
pub use error::{ExecutorError, HexKey};
pub use executor::early_rows::Admit;
pub use executor::origin::Origin;
pub use executor::planned::{Planned, Running};
pub use executor::prepared::Prepared;
pub use executor::{Executor, ExplainRequest};
pub use interval_join::{IntervalJoinExec, IntervalJoinRule};
pub use relations::assumed_tags::AssumedTags;
pub use relations::files::{Files, Sequences};
pub use relations::system::{SYSTEM_DATASET, SystemTable};
pub use relations::temporary::{TemporaryTable, TemporaryTables};
pub use resources::memory::NodeBusy;
pub use resources::phase::{Phase, WorkCounts};
pub use resources::sources_read::SourcesRead;
pub use resources::usage::{Usage, Used};
pub use rules::genome_order::GenomeOrderRule;
pub use scan::TableScanExec;
pub use session::Config;
pub use session::host_function::HostFunction;
pub use settings::bounds::ignored_setting;
pub use settings::query_options::{ByteCount, Distribution, Priority, QueryOptions, Timeout};
pub use settings::{GenomdbOptions, Setting, settings};
