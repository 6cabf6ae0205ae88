//! The settings of a node: flags win over the environment, and the environment over the file.

mod http;
mod queries;

use std::{
    collections::BTreeMap,
    net::{SocketAddr, ToSocketAddrs},
    path::{Path, PathBuf},
    time::Duration,
};

use genomdb_engine::Config;
use genomdb_formats::text::{decode_commented, hash_comments};
use genomdb_server::{
    cluster::{NodeConfig, NodeId, READ_REPLICA},
    http::{NoOrigin, OidcSettings, OutOfBounds},
};
use serde::Deserialize;

pub use self::http::Http;
pub(super) use self::queries::half_of_memory;
use self::{
    http::{HttpLimits, TlsFiles},
    queries::{Queries, SessionSettings},
};
use crate::args::serve::{Serve, ServeArgs, Switch};

const DATA: &str = "./genomdb-data";
const LISTEN: &str = "127.0.0.1:7400";
/// The longest file that is read: settings are short, and the path may name anything.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// An error in the settings.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// The file cannot be read.
    #[error("cannot read `{}`", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: std::io::Error,
    },
    /// The file is no YAML, or has an unknown field or a wrong value.
    #[error("`{}`: {source}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The error of the parser, with line and field.
        source: serde_norway::Error,
    },
    /// A label is not `KEY=VALUE`.
    #[error("label `{0}` is not KEY=VALUE, such as zone=a")]
    Label(String),
    /// The list of members is invalid.
    #[error("`members`: {0}")]
    Members(String),
    /// The number of the node is 0.
    #[error("node ids begin with 1")]
    NodeZero,
    /// The address cannot be resolved.
    #[error("cannot listen at `{address}`")]
    Address {
        /// The address as given.
        address: String,
        /// The error of the system.
        #[source]
        source: std::io::Error,
    },
    /// Other machines could reach an address that lacks encryption or authentication.
    #[error(
        "`{address}` is not a loopback address, and {why}; to listen there anyway, in a network that you \
         trust, confirm with --insecure (insecure: true, GENOMDB_INSECURE=true)"
    )]
    Unprotected {
        /// The address as given.
        address: String,
        /// The missing protection, and its consequence.
        why: &'static str,
    },
    /// A certificate is of no use without its key, and a key without its certificate.
    #[error("{given} also needs {missing}")]
    HalfTls {
        /// The file that was given.
        given: &'static str,
        /// The file that is missing.
        missing: &'static str,
    },
    /// A limit of HTTP is out of bounds.
    #[error("http_limits: {0}")]
    HttpLimit(#[from] OutOfBounds),
    /// `--allow-origin` names no origin.
    #[error("--allow-origin: {0}")]
    Origin(#[from] NoOrigin),
    /// The address means every address of the machine, to which no other node can connect.
    #[error("`{address}` means every address of this machine; --advertise says which one others can reach")]
    Unadvertised {
        /// The address as given.
        address: String,
    },
    /// A setting of the placement is out of bounds.
    #[error("`{field}` is out of bounds: {bounds}")]
    Bounds {
        /// The setting, with its value.
        field: String,
        /// The bounds, in words.
        bounds: &'static str,
    },
}

/// The settings of `genomdb serve`.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The node.
    pub node: NodeConfig,
    /// The HTTP server; `None` if it is off.
    pub http: Option<Http>,
    /// The configuration of queries over HTTP.
    pub server: Config,
    /// The directory with the certificate for other nodes, and whether they may go without one.
    pub cluster_tls: Option<(PathBuf, bool)>,
    /// The time by which the fsync of a write to keys may follow its acknowledgement.
    pub relaxed_durability: Option<Duration>,
}

/// The settings that [`Settings`] cannot get without breaking programs.
pub(crate) struct FurtherSettings {
    /// The addresses that the file lists.
    pub(super) members: Vec<String>,
    pub(super) oidc: Option<OidcSettings>,
    pub(super) is_production: bool,
}

/// The fields of the file.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct File {
    data: Option<PathBuf>,
    node_id: Option<u64>,
    listen: Option<String>,
    http: Option<String>,
    http_limits: HttpLimits,
    tls: TlsFiles,
    auth: Option<Switch>,
    oidc: Option<OidcSettings>,
    production: bool,
    advertise: Option<String>,
    join: Vec<String>,
    members: Vec<String>,
    labels: BTreeMap<String, String>,
    replicas: Option<usize>,
    read_replica: bool,
    cluster_tls: Option<PathBuf>,
    cluster_tls_optional: Option<bool>,
    insecure: Option<bool>,
    allow_load_from: Vec<PathBuf>,
    allow_origin: Vec<String>,
    relaxed_durability: Option<String>,
    storage: StorageLimits,
    placement: PlacementLimits,
    queries: Queries,
    settings: SessionSettings,
    users: BTreeMap<String, SessionSettings>,
}

/// Limits of the store; their bounds are those of `genomdb_storage::Config`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct StorageLimits {
    cache_bytes: Option<u64>,
    write_bytes_in_flight_max: Option<u64>,
    segment_bytes: Option<u64>,
    checkpoint_bytes: Option<u64>,
    disk_reserve_bytes: Option<u64>,
    heartbeat_interval_ms: Option<u64>,
    election_timeout_ms: Option<u64>,
}

/// The placement of ranges, if this node founds the cluster.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct PlacementLimits {
    domains: Option<Vec<String>>,
    range_bytes_max: Option<u64>,
    suspect_after_s: Option<u64>,
    down_after_s: Option<u64>,
    disk_used_percent_max: Option<u64>,
}

impl Settings {
    /// Merges flags and environment, which clap has joined, with the file.
    ///
    /// # Errors
    ///
    /// If one of them is wrong; the message names it.
    pub(crate) fn from_arguments(arguments: &ServeArgs) -> Result<(Self, FurtherSettings), SettingsError> {
        let ServeArgs { serve, read_replica, production } = arguments;
        let path = serve.config.as_deref().filter(|path| !path.as_os_str().is_empty());
        let mut file = path.map_or_else(|| Ok(File::default()), read)?;
        if read_replica.unwrap_or(file.read_replica) {
            file.labels.insert(READ_REPLICA.to_owned(), "true".to_owned());
        }
        let members = super::super::present(&file.members);
        for member in &members {
            crate::args::node_address(member).map_err(SettingsError::Members)?;
        }
        let (oidc, is_production) = (file.oidc.take(), production.unwrap_or(file.production));
        file.auth = file.auth.or((is_production || oidc.is_some()).then_some(Switch::On));
        let settings = merge(serve, file)?;
        if !members.is_empty() && !settings.node.join.is_empty() {
            return Err(SettingsError::Members("cannot be combined with --join".to_owned()));
        }
        Ok((settings, FurtherSettings { members, oidc, is_production }))
    }
}

fn read(path: &Path) -> Result<File, SettingsError> {
    let unreadable = |source| SettingsError::Unreadable { path: path.to_owned(), source };
    let length = std::fs::metadata(path).map_err(unreadable)?.len();
    if length > FILE_BYTES_MAX {
        return Err(unreadable(std::io::Error::other(format!(
            "a configuration file of {length} bytes is too large"
        ))));
    }
    let bytes = std::fs::read(path).map_err(unreadable)?;
    let text = decode_commented(&bytes, hash_comments).map_err(|error| unreadable(error.into()))?;
    // A file in which everything is commented out sets nothing.
    let parsed: Result<Option<File>, _> = serde_norway::from_str(&text);
    parsed
        .map(Option::unwrap_or_default)
        .map_err(|source| SettingsError::File { path: path.to_owned(), source })
}

fn merge(arguments: &Serve, mut file: File) -> Result<Settings, SettingsError> {
    let non_empty = |text: &Option<String>| text.clone().filter(|text| !text.trim().is_empty());
    let directory = arguments.data.clone().filter(|path| !path.as_os_str().is_empty()).or(file.data.take());
    let mut node = NodeConfig::new(directory.unwrap_or_else(|| DATA.into()));
    node.listen = non_empty(&arguments.listen).or(file.listen.take()).unwrap_or_else(|| LISTEN.to_owned());
    node.advertise = non_empty(&arguments.advertise).or(file.advertise.take());
    let insecure = arguments.insecure.or(file.insecure).unwrap_or(false);
    let is_optional = arguments.cluster_tls_optional.or(file.cluster_tls_optional).unwrap_or(false);
    let cluster_tls =
        arguments.cluster_tls.clone().filter(|path| !path.as_os_str().is_empty()).or(file.cluster_tls.take());
    if is_optional && cluster_tls.is_none() {
        return Err(SettingsError::HalfTls { given: "--cluster-tls-optional", missing: "--cluster-tls" });
    }
    let listens = check_address(&node, insecure || (cluster_tls.is_some() && !is_optional))?;
    let http = http::settings(arguments, &file, listens, insecure)?;
    node.node = arguments.node_id.or(file.node_id).map(NodeId);
    if node.node == Some(NodeId(0)) {
        return Err(SettingsError::NodeZero);
    }
    let join = super::super::present(&arguments.join);
    node.join = if join.is_empty() { super::super::present(&file.join) } else { join };
    node.labels = file.labels;
    for label in super::super::present(&arguments.labels) {
        let pair = label.split_once('=').filter(|(key, _)| !key.is_empty());
        let (key, value) = pair.ok_or_else(|| SettingsError::Label(label.clone()))?;
        node.labels.insert(key.to_owned(), value.to_owned());
    }
    let mut server = queries::config(&file.queries, file.settings, file.users);
    node.storage.cache_bytes = server.storage.cache_bytes;
    file.storage.apply(&mut node);
    node.placement.replicas = arguments.replicas.or(file.replicas).unwrap_or(node.placement.replicas);
    file.placement.apply(&mut node);
    check_placement(&node)?;
    let directories = arguments.allow_load_from.iter().filter(|directory| !directory.as_os_str().is_empty());
    server.load_folders = directories.cloned().collect();
    if server.load_folders.is_empty() {
        server.load_folders = file.allow_load_from;
    }
    let window = |text: String| {
        let field = format!("relaxed_durability: {text}");
        crate::args::parse_duration(&text)
            .map_err(|_| SettingsError::Bounds { field, bounds: "a time such as 100ms" })
    };
    let relaxed_durability =
        non_empty(&arguments.relaxed_durability).or(file.relaxed_durability).map(window).transpose()?;
    let cluster_tls = cluster_tls.map(|directory| (directory, is_optional));
    Ok(Settings { node, http, server, cluster_tls, relaxed_durability })
}

/// Checks the address for nodes: beyond loopback it needs TLS or `--insecure`, and one that means every address needs
/// `advertise`.
fn check_address(node: &NodeConfig, may_be_public: bool) -> Result<SocketAddr, SettingsError> {
    let address = &node.listen;
    let resolved = resolve(address)?;
    if !are_loopback(&resolved) && !may_be_public {
        let why = "without --cluster-tls, nodes use no encryption and no authentication: whoever reaches it can read \
                   and delete everything";
        return Err(SettingsError::Unprotected { address: address.clone(), why });
    }
    if resolved.iter().any(|resolved| resolved.ip().is_unspecified()) && node.advertise.is_none() {
        return Err(SettingsError::Unadvertised { address: address.clone() });
    }
    first(&resolved, address)
}

/// Resolves an address.
fn resolve(address: &str) -> Result<Vec<SocketAddr>, SettingsError> {
    match address.to_socket_addrs() {
        Ok(resolved) => Ok(resolved.collect()),
        Err(source) => Err(SettingsError::Address { address: address.to_owned(), source }),
    }
}

/// Returns whether only this machine can reach the addresses.
fn are_loopback(addresses: &[SocketAddr]) -> bool {
    addresses.iter().all(|address| address.ip().is_loopback())
}

fn first(resolved: &[SocketAddr], address: &str) -> Result<SocketAddr, SettingsError> {
    let source = std::io::ErrorKind::AddrNotAvailable;
    let none = || SettingsError::Address { address: address.to_owned(), source: source.into() };
    resolved.first().copied().ok_or_else(none)
}

fn check_placement(node: &NodeConfig) -> Result<(), SettingsError> {
    let replicas = node.placement.replicas;
    if !matches!(replicas, 1 | 3 | 5 | 7 | 9) {
        let bounds = "1, 3, 5, 7 or 9 replicas; an even number survives no more failures than one fewer";
        return Err(SettingsError::Bounds { field: format!("replicas: {replicas}"), bounds });
    }
    node.placement.check().map_err(|error| SettingsError::Bounds {
        field: format!("placement: {error}"),
        bounds: "see docs/guides/cluster.md",
    })
}

impl StorageLimits {
    fn apply(self, node: &mut NodeConfig) {
        let storage = &mut node.storage;
        let fields = [
            (self.cache_bytes, &mut storage.cache_bytes),
            (self.write_bytes_in_flight_max, &mut storage.write_bytes_in_flight_max),
            (self.segment_bytes, &mut storage.segment_bytes),
            (self.checkpoint_bytes, &mut storage.checkpoint_bytes),
            (self.disk_reserve_bytes, &mut storage.disk_reserve_bytes),
        ];
        for (value, field) in fields {
            *field = value.unwrap_or(*field);
        }
        let raft = &mut storage.raft;
        let times = [
            (self.heartbeat_interval_ms, &mut raft.heartbeat_interval),
            (self.election_timeout_ms, &mut raft.election_timeout),
        ];
        for (value, field) in times {
            *field = value.map_or(*field, Duration::from_millis);
        }
    }
}

impl PlacementLimits {
    fn apply(self, node: &mut NodeConfig) {
        let placement = &mut node.placement;
        if let Some(domains) = self.domains {
            placement.domains = domains;
        }
        placement.range_bytes_max = self.range_bytes_max.unwrap_or(placement.range_bytes_max);
        placement.disk_used_percent_max =
            self.disk_used_percent_max.unwrap_or(placement.disk_used_percent_max);
        placement.suspect_after = self.suspect_after_s.map_or(placement.suspect_after, Duration::from_secs);
        placement.down_after = self.down_after_s.map_or(placement.down_after, Duration::from_secs);
    }
}
