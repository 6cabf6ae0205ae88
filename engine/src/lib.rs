//! Statements in, answers out: a [`Node`] holds a data folder or reaches a cluster, with its catalog, its queries
//! and its loads. Programs embed this crate; `server` puts HTTP and Flight SQL before it.
//!
//! The query path is [`query`], the load path [`load`].

// To find out whether a statement is `Send`, the compiler goes through all types of Raft.
#![recursion_limit = "256"]
#![cfg_attr(not(feature = "distributed"), allow(unused, reason = "only workers use the rest"))]

mod accounts;
mod admission;
mod answer;
pub mod backup;
mod bind;
mod blocking;
mod catalog;
mod cgroup;
mod command;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
pub mod completion;
mod config;
mod context;
mod data_directory;
mod distributed;
mod erasure;
mod error;
mod export;
mod files;
mod heavy;
mod identity;
mod ingest;
mod json_value;
pub mod kv;
pub mod load;
mod metrics;
pub mod milliseconds;
mod missing_directory;
mod node;
pub mod output;
mod owned_task;
mod principal;
pub mod publication;
mod queries;
pub mod query;
pub mod random;
mod script_text;
mod session;
mod shares;
mod stack;
mod statement;
mod system;
mod temporary;
mod token;
mod transaction;
mod upkeep;
mod value_indexes;

pub use accounts::{Account, AccountError, Accounts, REVOKED_WITHIN, login::LoginClaims};
pub use admission::{AdmissionConfig, Busy};
pub use answer::Answer;
/// The version of Arrow in which results come.
pub use arrow;
pub use cgroup::cgroup_memory_bytes;
pub use command::{is_of_records, told};
pub use config::Config;
pub use context::Context;
pub use data_directory::check_data_directory;
pub use distributed::{DistributionCounts, ENCRYPTED_SUFFIX, QuerySummary, VERSION};
pub use error::{ErrorClass, Existence, OpenError, QueryError, QueryErrorKind};
pub use export::ExportRequest;
pub use files::file_within;
pub use genomdb_executor::{ByteCount, Config as ExecutorConfig, HostFunction};
/// Words, spans and carets, for programs that show a text to its writer.
pub use genomdb_grammar as grammar;
pub use genomdb_loader::{CancelToken, LoadError, LoadOptions, LoadReport, Phase as LoadPhase, Progress};
pub use genomdb_planner::{Parameters, Warning, WarningCode, WarningLevels};
pub use genomdb_storage::{KeyError, Keyring, encrypt};
pub use identity::Identity;
pub use ingest::{IngestMode, IngestRequest};
pub use json_value::{json_parameters, sql_value};
pub use load::{LoadRequest, Observer, Silent};
pub use metrics::{Metrics, Ongoing, durations};
pub use node::Node;
pub use owned_task::OwnedTask;
pub use principal::{Principal, Role, UnknownRole};
pub use queries::{
    Interruption, NoQueryId, Outcome, Queries, QueryId, QueryState, Registration, RunningQuery, is_of,
};
pub use query::Prepared;
pub use script_text::script_text;
pub use session::Session;
pub use shares::{Pool, Share};
pub use statement::{Effect, SettingChange, Statement};
pub use temporary::MemoryTable;
pub use token::{NoChance, NoToken, Token};
