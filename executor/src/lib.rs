//! Turns plans into streams of record batches: scans, the interval join, the session in which queries run.

#![cfg_attr(not(feature = "distributed"), allow(unused, reason = "only stages use the rest"))]

mod analysis;
mod bounded_functions;
mod cache;
mod column_cache;
mod columns;
mod compact;
mod contig_names;
mod dataset;
pub mod distributed;
mod early_rows;
mod error;
mod executor;
mod explain;
mod files;
mod genome_order;
mod header_table;
mod host_function;
mod index_cache;
mod information_schema;
mod interval_join;
mod interval_operator;
mod join_names;
mod large_limit;
mod memory;
mod nulls_first;
mod origin;
mod planned;
mod prepared;
mod projection_pushdown;
mod query_options;
mod reactor;
mod references;
mod samples;
mod scan;
mod selection;
mod session;
mod setting_bounds;
mod shared_view;
mod snapshot;
mod spill;
mod store;
mod system;
mod table;
mod temporary;
mod usage;
mod yielding;

/// The version of Arrow in which results come.
pub use arrow;
pub use error::{ExecutorError, HexKey};
pub use executor::{Executor, ExplainRequest};
pub use files::{FilePart, FileParts, FileTable, Files, LinesOf, Sequences};
pub use genome_order::GenomeOrderRule;
pub use host_function::HostFunction;
pub use interval_join::{IntervalJoinExec, IntervalJoinRule};
pub use memory::NodeBusy;
pub use origin::Origin;
pub use planned::{Planned, Running};
pub use prepared::Prepared;
pub use query_options::{ByteCount, Distribution, Priority, QueryOptions, Timeout};
pub use scan::TableScanExec;
pub use session::{Config, GenomdbOptions, Setting, settings};
pub use system::{SYSTEM_DATASET, SystemTable};
pub use temporary::{TemporaryTable, TemporaryTables};
pub use usage::{Usage, Used};
