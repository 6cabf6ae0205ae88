//! Sends queries to a GenomDB server over HTTP, and reads the results as Arrow record batches while they come.
//!
//! ```no_run
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), genomdb_client::Error> {
//! use futures_util::TryStreamExt as _;
//! use genomdb_client::{Client, Config, Request, StatementResult};
//!
//! let client = Client::new(&Config::new("http://127.0.0.1:7480"))?;
//! let request = Request::new("SELECT qname, pos FROM reads WHERE mapq >= $1 LIMIT 10").with_parameter(30);
//! match client.query(&request).await? {
//!     StatementResult::Rows(mut rows) => {
//!         while let Some(batch) = rows.try_next().await? {
//!             println!("{} rows of {:?}", batch.num_rows(), batch.schema().fields());
//!         }
//!     }
//!     StatementResult::Done(message) => println!("{message}"),
//! }
//! # Ok(())
//! # }
//! ```
//!
//! A result is whole or an error: one that is truncated, in whatever way, is never taken for a short one.
//! Dropping the rows ends the query on the server.

mod address;
mod client;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod config;
mod connection;
mod early_response;
mod error;
mod kv;
mod load;
mod login;
mod progress;
mod query_id;
mod request;
mod rows;
mod session;
mod trust;
mod warning;

pub use client::{Client, StatementResult};
pub use config::{Config, Token};
pub use error::{Error, Problem};
pub use kv::{KeyValues, Page, Side};
pub use load::{Load, LoadReport, Loaded};
pub use login::DeviceLogin;
pub use progress::{Phase, Progress, QueryStatus};
pub use query_id::QueryId;
pub use request::Request;
pub use rows::{Rows, Totals};
pub use warning::Warning;

#[allow(deprecated)]
pub use crate::compat::Answer;
