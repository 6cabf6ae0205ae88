//! Statements in, results out: a [`Node`] holds a data directory or reaches a cluster, with its catalog, its queries
//! and its loads. Programs embed this crate; `server` puts HTTP and Flight SQL before it.
//!
//! The query path is [`query`], the load path [`load`].

// To find out whether a statement is `Send`, the compiler goes through all types of Raft.
#![recursion_limit = "256"]
#![cfg_attr(not(feature = "distributed"), allow(unused, reason = "only workers use the rest"))]

mod accounts;
pub mod backup;
mod catalog;
mod command;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod context;
mod distributed;
mod erasure;
mod error;
mod files;
mod identity;
pub mod kv;
pub mod load;
mod node;
pub mod output;
pub mod publication;
mod queries;
pub mod query;
mod runtime;
mod session;
mod statement;
mod temporary;

pub use accounts::{
    Account, AccountError, Accounts, REVOKED_WITHIN,
    login::{GroupsClaim, LoginClaims},
};
/// The version of Arrow in which results come.
pub use arrow;
pub use command::{is_record_format, replayed_command_tag};
#[expect(deprecated)]
pub use compat::{Answer, NoChance, NoQueryId, NoToken, is_of, is_of_records, load::LoadOptions, told};
pub use context::Context;
pub use distributed::{DistributionCounts, ENCRYPTED_SUFFIX, QuerySummary, VERSION};
pub use error::{Busy, ErrorClass, Existence, Interruption, OpenError, QueryError, QueryErrorKind};
pub use files::file_within;
#[doc(hidden)]
pub use genomdb_executor::SYSTEM_DATASET;
#[doc(hidden)]
pub use genomdb_executor::duration;
pub use genomdb_executor::{ByteCount, Config as ExecutorConfig, HostFunction};
#[doc(hidden)]
pub use genomdb_genome::{Locus, contig_spellings};
/// Words, spans and carets, for programs that show a text to its writer.
pub use genomdb_grammar as grammar;
pub use genomdb_loader::{CancelToken, FileLoad, LoadError, LoadReport, Phase as LoadPhase, Progress};
pub use genomdb_planner::{Parameters, Warning, WarningCode, WarningLevels};
pub use genomdb_storage::{KeyError, Keyring, encrypt};
pub use identity::Identity;
pub use identity::principal::{Principal, Role, UnknownRole};
pub use identity::shares::{Pool, Share};
pub use identity::token::{ParseTokenError, RngError, Token};
pub use load::ingest::{IngestMode, IngestRequest};
pub use load::{LoadRequest, Observer, Silent};
pub use node::Node;
pub use node::config::Config;
pub use node::data_directory::check_data_directory;
pub use output::result::StatementResult;
pub use queries::admission::AdmissionConfig;
pub use queries::metrics::{Metrics, Ongoing, durations};
pub use queries::{
    Outcome, ParseQueryIdError, Queries, QueryId, QueryState, Registration, RunningQuery, is_visible_to,
};
pub use query::Prepared;
pub use runtime::cgroup::cgroup_memory_bytes;
pub use runtime::machine::usable_memory_bytes;
pub use runtime::owned_task::OwnedTask;
pub use runtime::{milliseconds, random};
pub use session::Session;
pub use statement::completion;
pub use statement::export::ExportRequest;
pub use statement::json_value::{json_parameters, sql_value};
pub use statement::script_text::script_text;
pub use statement::{Effect, SettingChange, Statement};
pub use temporary::MemoryTable;
