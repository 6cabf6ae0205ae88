//! The gRPC methods with which nodes ask each other about queries, beside those of `datafusion-distributed`.

use std::{collections::HashMap, io::Cursor, sync::Arc, time::Duration};

use arrow::ipc::{reader::StreamReader, writer::StreamWriter};
use datafusion::error::Result;
use genomdb_executor::{Usage, Used, WorkCounts, distributed};
use genomdb_grammar::Span as TextSpan;
use genomdb_planner::{Parameters, Warning, WarningCode};
use prost::Message;
use tonic::{Status, client::Grpc, transport::Channel};

use super::QuerySummary;

/// Takes an [`Open`], and reports [`Progress`] until the request ends. A second message announces the first row.
pub(crate) const OPEN: &str = "/genomdb.Queries/Open";
/// Takes a [`Request`], and returns the running queries as a [`Listing`].
pub(crate) const LIST: &str = "/genomdb.Queries/List";
/// Takes a [`Request`], and returns whether the query was stopped.
pub(crate) const CANCEL: &str = "/genomdb.Queries/Cancel";
/// Takes an [`ArchiveProbe`], and returns an [`ArchiveVerdict`].
pub(crate) const ARCHIVE: &str = "/genomdb.Queries/Archive";
/// The header that names the run to which a request of `datafusion-distributed` belongs.
pub(crate) const RUN_HEADER: &str = "x-genomdb-run";

/// The time between two reports of a worker.
pub(crate) const REPORT_EVERY: Duration = Duration::from_millis(200);
/// The silence after which a worker counts as lost.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(5);
/// The largest message: the division of a table has some bytes for each range.
pub(crate) const MESSAGE_BYTES_MAX: usize = 256 << 20;

/// Returns a client that is ready for one call.
pub(crate) async fn client(channel: Channel) -> Result<Grpc<Channel>, Status> {
    let mut client = Grpc::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
    client.ready().await.map_err(|error| Status::from_error(error.into()))?;
    Ok(client)
}

/// A query, with all that a worker needs to plan it as its coordinator did.
#[derive(Clone, Message)]
pub(crate) struct Open {
    /// Stays the first field in every version.
    #[prost(string, tag = "1")]
    pub(crate) version: String,
    /// A random number for this attempt at the query.
    #[prost(uint64, tag = "2")]
    pub(crate) run: u64,
    #[prost(string, tag = "3")]
    pub(crate) script: String,
    /// The offset of the statement in the script.
    #[prost(uint64, tag = "4")]
    pub(crate) offset: u64,
    /// An Arrow stream; empty without parameters.
    #[prost(bytes = "vec", tag = "5")]
    pub(crate) parameters: Vec<u8>,
    #[prost(map = "string, string", tag = "6")]
    pub(crate) settings: HashMap<String, String>,
    #[prost(uint64, tag = "7")]
    pub(crate) catalog_version: u64,
    /// Nanoseconds since 1970.
    #[prost(uint64, tag = "8")]
    pub(crate) time: u64,
    #[prost(uint32, tag = "9")]
    pub(crate) seed: u32,
    #[prost(message, repeated, tag = "10")]
    pub(crate) team: Vec<Member>,
    /// The receiver's index among the workers.
    #[prost(uint32, tag = "11")]
    pub(crate) own: u32,
    #[prost(map = "uint32, message", tag = "12")]
    pub(crate) tables: HashMap<u32, Spans>,
    #[prost(uint64, tag = "13")]
    pub(crate) fingerprint: u64,
    /// The user, if it has only the rights of its grants.
    #[prost(string, optional, tag = "14")]
    pub(crate) restricted_user: Option<String>,
    /// The headers that name the coordinator's span.
    #[prost(map = "string, string", tag = "15")]
    pub(crate) trace: HashMap<String, String>,
    /// The files that the query reads, by their addresses.
    #[prost(map = "string, bytes", tag = "16")]
    pub(crate) files: HashMap<String, bytes::Bytes>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Member {
    #[prost(uint64, tag = "1")]
    pub(crate) node: u64,
    #[prost(string, tag = "2")]
    pub(crate) address: String,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Spans {
    #[prost(message, repeated, tag = "1")]
    spans: Vec<Span>,
}

#[derive(Clone, PartialEq, Message)]
struct Span {
    #[prost(uint32, tag = "1")]
    major: u32,
    #[prost(uint64, tag = "2")]
    minor: u64,
    #[prost(uint32, repeated, tag = "3")]
    slots: Vec<u32>,
}

impl From<distributed::Spans> for Spans {
    fn from(spans: distributed::Spans) -> Self {
        let span = |distributed::Span { from: (major, minor), slots }| Span { major, minor, slots };
        Self { spans: spans.0.into_iter().map(span).collect() }
    }
}

impl Spans {
    pub(crate) fn decoded(&self) -> Arc<distributed::Spans> {
        let span =
            |span: &Span| distributed::Span { from: (span.major, span.minor), slots: span.slots.clone() };
        Arc::new(distributed::Spans(self.spans.iter().map(span).collect()))
    }
}

pub(crate) fn encode_parameters(parameters: &Parameters) -> Result<Vec<u8>> {
    let Some(first) = parameters.batches().first() else { return Ok(Vec::new()) };
    let mut writer = StreamWriter::try_new(Vec::new(), first.schema_ref())?;
    parameters.batches().iter().try_for_each(|batch| writer.write(batch))?;
    Ok(writer.into_inner()?)
}

pub(crate) fn decode_parameters(bytes: &[u8]) -> Result<Parameters> {
    if bytes.is_empty() {
        return Ok(Parameters::default());
    }
    Ok(Parameters::new(StreamReader::try_new(Cursor::new(bytes), None)?.collect::<Result<_, _>>()?))
}

/// The state of a worker's part of a query.
#[derive(Clone, Message)]
pub(crate) struct Progress {
    /// Whether the query is planned, so that tasks may be sent.
    #[prost(bool, tag = "1")]
    pub(crate) is_ready: bool,
    /// Whether this report is the response to the end of the request.
    #[prost(bool, tag = "2")]
    pub(crate) is_last: bool,
    #[prost(uint64, repeated, tag = "3")]
    used: Vec<u64>,
    #[prost(message, repeated, tag = "4")]
    warnings: Vec<Finding>,
    /// In the response to the announcement of the first row: whether no task has failed at a large value.
    #[prost(bool, optional, tag = "5")]
    pub(crate) goes_on: Option<bool>,
    #[prost(uint64, repeated, tag = "6")]
    work: Vec<u64>,
}

#[derive(Clone, Message)]
struct Finding {
    #[prost(string, tag = "1")]
    code: String,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(string, optional, tag = "3")]
    hint: Option<String>,
    /// Start and end, or nothing.
    #[prost(uint64, repeated, tag = "4")]
    span: Vec<u64>,
    #[prost(uint64, optional, tag = "5")]
    count: Option<u64>,
}

impl Progress {
    pub(crate) fn new(usage: &Usage) -> Self {
        let finding = |warning: Warning| Finding {
            code: warning.code.name().to_owned(),
            span: warning.span.iter().flat_map(|span| [span.start as u64, span.end as u64]).collect(),
            message: warning.message,
            hint: warning.hint,
            count: warning.count,
        };
        let Used { blocks_read, blocks_planned, blocks_known, bytes_read, rows_read, memory, .. } =
            usage.now();
        let used = vec![blocks_read, blocks_planned, blocks_known, bytes_read, rows_read, memory];
        let WorkCounts { rows_planned, rows_read, spill_bytes_written, spill_bytes_read } = usage.work();
        let work = vec![rows_planned, rows_read, spill_bytes_written, spill_bytes_read];
        let warnings = usage.warnings().to_vec().into_iter().map(finding).collect();
        Self { used, work, warnings, ..Self::default() }
    }

    pub(crate) fn work(&self) -> WorkCounts {
        let [rows_planned, rows_read, spill_bytes_written, spill_bytes_read] =
            self.work.as_slice().try_into().unwrap_or_default();
        WorkCounts { rows_planned, rows_read, spill_bytes_written, spill_bytes_read }
    }

    pub(crate) fn used(&self) -> Used {
        let [blocks_read, blocks_planned, blocks_known, bytes_read, rows_read, memory] =
            self.used.as_slice().try_into().unwrap_or_default();
        Used { blocks_read, blocks_planned, blocks_known, bytes_read, rows_read, memory, memory_peak: memory }
    }

    pub(crate) fn warnings(&self) -> impl Iterator<Item = Warning> {
        self.warnings.iter().filter_map(|finding| {
            let (code, _) = WarningCode::ALL.iter().find(|(_, name)| *name == finding.code)?;
            let mut warning = Warning::new(*code, &finding.message);
            warning.hint.clone_from(&finding.hint);
            warning.count = finding.count;
            if let [start, end] = finding.span[..] {
                warning.span = Some(TextSpan::new(start as usize, end as usize));
            }
            Some(warning)
        })
    }
}

/// A user's request about the queries of a node.
#[derive(Clone, Message)]
pub(crate) struct Request {
    #[prost(string, tag = "1")]
    pub(crate) user: String,
    #[prost(bool, tag = "2")]
    pub(crate) is_admin: bool,
    /// The query to stop.
    #[prost(uint64, tag = "3")]
    pub(crate) query: u64,
}

/// An archive that a process is about to write.
#[derive(Clone, Message)]
pub(crate) struct ArchiveProbe {
    #[prost(string, tag = "1")]
    pub(crate) target: String,
    /// The id of the key of its packs.
    #[prost(uint64, optional, tag = "2")]
    pub(crate) key: Option<u64>,
    /// Whether the cluster has no other node.
    #[prost(bool, tag = "3")]
    pub(crate) is_alone: bool,
}

#[derive(Clone, Message)]
pub(crate) struct ArchiveVerdict {
    /// Whether the directory of the node is encrypted.
    #[prost(bool, tag = "1")]
    pub(crate) is_encrypted: bool,
    /// The reason why the node could not read the archive; empty if it could.
    #[prost(string, tag = "2")]
    pub(crate) fault: String,
}

#[derive(Clone, Message)]
pub(crate) struct Listing {
    #[prost(message, repeated, tag = "1")]
    pub(crate) queries: Vec<QuerySummary>,
}
