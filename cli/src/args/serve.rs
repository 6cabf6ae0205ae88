//! The command line of `genomdb serve`. Settings may also come from the environment or a file, see
//! [`crate::command::serve::settings`].

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use serde::Deserialize;

/// The addresses, directories and certificates of `genomdb serve`.
#[derive(Args, Clone, Debug, Default)]
pub struct Serve {
    /// The data directory; a directory made by `genomdb load` becomes node 1 of a cluster. `:memory:` runs a
    /// single node whose data ends with it. [default: ./genomdb-data]
    #[arg(long, value_name = "DIR", env = "GENOMDB_DATA")]
    pub data: Option<PathBuf>,
    /// The id of this node. A directory keeps its id; by default, a new cluster begins with node 1, and a
    /// joining node gets the next id. The id of a removed node is never reused.
    #[arg(long, value_name = "N", env = "GENOMDB_NODE_ID")]
    pub node_id: Option<u64>,
    /// Address to listen on for other nodes and for `--connect`; port 0 takes a free port. [default:
    /// 127.0.0.1:7400]
    #[arg(long, value_name = "HOST:PORT", env = "GENOMDB_LISTEN")]
    pub listen: Option<String>,
    /// Address at which other nodes reach this node, if it differs from `--listen`.
    #[arg(long, value_name = "HOST:PORT", env = "GENOMDB_ADVERTISE")]
    pub advertise: Option<String>,
    /// Address to listen on for HTTP, with queries at /v1/query; `off` turns HTTP off. [default: the host of
    /// --listen, with its port plus 80: 127.0.0.1:7480]
    #[arg(long, value_name = "HOST:PORT|off", env = "GENOMDB_HTTP")]
    pub http: Option<String>,
    /// PEM file with the certificate for HTTP, followed by its chain; turns on encryption. The node reads the
    /// certificate and the key again at SIGHUP.
    #[arg(long, value_name = "FILE", env = "GENOMDB_TLS_CERT")]
    pub tls_cert: Option<PathBuf>,
    /// PEM file with the private key of the certificate.
    #[arg(long, value_name = "FILE", env = "GENOMDB_TLS_KEY")]
    pub tls_key: Option<PathBuf>,
    /// Whether HTTP requests need a token; `genomdb token create` creates tokens. [default: off on loopback,
    /// on elsewhere]
    #[arg(long, value_name = "on|off", env = "GENOMDB_AUTH")]
    pub auth: Option<Switch>,
    /// Addresses of nodes of the cluster to join. Without any, the node creates a cluster, unless its
    /// directory belongs to one.
    #[arg(
        long,
        value_name = "HOST:PORT",
        env = "GENOMDB_JOIN",
        value_delimiter = ',',
        value_parser = super::node_address
    )]
    pub join: Vec<String>,
    /// Location of the node, such as `zone=a`; the replicas of a range are spread over different zones.
    #[arg(long = "label", value_name = "KEY=VALUE", env = "GENOMDB_LABELS", value_delimiter = ',')]
    pub labels: Vec<String>,
    /// Number of replicas of each range, if this node creates a cluster: 1, 3, 5, 7 or 9. [default: 3]
    #[arg(long, value_name = "N", env = "GENOMDB_REPLICAS")]
    pub replicas: Option<usize>,
    /// Directory with the certificate of this node, for mutual TLS with other nodes and their clients;
    /// `genomdb cluster certs` creates it, and SIGHUP reloads it.
    #[arg(long, value_name = "DIR", env = "GENOMDB_CLUSTER_TLS")]
    pub cluster_tls: Option<PathBuf>,
    /// Also accept and make connections without TLS, while a running cluster moves to it.
    #[arg(long, value_name = "BOOL", env = "GENOMDB_CLUSTER_TLS_OPTIONAL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub cluster_tls_optional: Option<bool>,
    /// Listen on addresses that other machines can reach, even without encryption or without tokens.
    #[arg(
        long,
        value_name = "BOOL",
        env = "GENOMDB_INSECURE",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "true"
    )]
    pub insecure: Option<bool>,
    /// A directory, or a URL such as s3://bucket/runs, that queries may read. Admins may also load its files (POST
    /// /v1/load). May be given several times. [default: none]
    #[arg(long, value_name = "DIR", env = "GENOMDB_ALLOW_LOAD_FROM", value_delimiter = ',')]
    pub allow_load_from: Vec<PathBuf>,
    /// Sites whose web pages may send requests to this node, each with its scheme and host; may be given
    /// several times. [default: none]
    #[arg(long, value_name = "ORIGIN", env = "GENOMDB_ALLOW_ORIGIN", value_delimiter = ',')]
    pub allow_origin: Vec<String>,
    /// Acknowledge writes to keys up to this time before their fsync, such as 100ms: a power cut loses the writes
    /// of that time. Only for a single node. [default: off]
    #[arg(long, value_name = "TIME", env = "GENOMDB_RELAXED_DURABILITY")]
    pub relaxed_durability: Option<String>,
    /// YAML file with the same settings; flags override the environment, and the environment overrides the
    /// file.
    #[arg(long, value_name = "FILE", env = "GENOMDB_CONFIG")]
    pub config: Option<PathBuf>,
}

/// All arguments of `genomdb serve`.
#[derive(Args, Debug, Default)]
pub(crate) struct ServeArgs {
    #[command(flatten)]
    pub(crate) serve: Serve,
    /// Join as a node that gets all data and serves reads, but never votes, and so delays no write; `genomdb cluster
    /// promote` makes it a voting node.
    #[arg(long, value_name = "BOOL", env = "GENOMDB_READ_REPLICA", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) read_replica: Option<bool>,
    /// Require tokens, --cluster-tls and an encryption key. A token without a user gets no rights, and new files are
    /// private.
    #[arg(long, value_name = "BOOL", env = "GENOMDB_PRODUCTION", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) production: Option<bool>,
}

/// The values of `--auth`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Switch {
    /// Requests need a token.
    On,
    /// Requests need no token.
    Off,
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  genomdb serve --data a                                     creates a cluster, or resumes from a directory
  genomdb serve --data b --listen 127.0.0.1:7401 --join 127.0.0.1:7400
  genomdb serve --config /etc/genomdb.yaml
  genomdb serve --listen 0.0.0.0:7400 --advertise node1:7400 --cluster-tls genomdb-certs/node1
  genomdb serve --http 0.0.0.0:7480 --tls-cert cert.pem --tls-key key.pem    docs/guides/security.md
  curl -d 'SHOW TABLES' 'http://127.0.0.1:7480/v1/query?format=table'    sends a query

The file of --config has the names of the flags, and limits of the store:
  data: /var/lib/genomdb
  node_id: 2
  listen: 127.0.0.1:7401
  http: 127.0.0.1:7481
  tls: {cert: cert.pem, key: key.pem}
  join: [127.0.0.1:7400]
  labels: {zone: b}
  storage: {cache_bytes: 1073741824}
  queries: {heavy_max: 8, queue_timeout_s: 30}
  settings: {query.timeout: 10min, query.max_memory: 2GiB}
  users: {alice: {query.priority: high}}
Instead of `join`, all nodes may have the same `members: [node1:7400, node2:7400, node3:7400]`.

On SIGINT or SIGTERM, the node transfers leadership, writes a checkpoint and exits with code 0; a second
signal ends it at once.
GENOMDB_LOG sets the level of the log on standard error: error, warn, info (default), debug, trace, off.
Exit codes: 0 stopped, 1 failed, 2 wrong settings, 3 the directory cannot be opened or the cluster not joined.";
