//! The requests of an operator to a cluster.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::{ClusterConnection, connect};
use crate::{
    block_on::block_on,
    config::Config,
    error::StorageError,
    fields::Reason,
    kv::Key,
    network::ClusterTls,
    placement::{Lag, PlacementError, Settings, Status},
    range::{NodeId, RangeId},
    rpc::{self, Reply, Request, decode_lags, decode_status},
};

/// The time that the placement driver may take to respond.
const TIMEOUT: Duration = Duration::from_secs(10);

/// A connection for operators. All its calls block.
#[derive(Clone, Debug)]
pub struct Admin(ClusterConnection);

/// The state of a replica, as one number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaChecksum {
    /// The node that has the replica.
    pub node: NodeId,
    /// xxh3 over everything that the range holds, as of the same entry on each replica; `None` if unknown.
    pub checksum: Option<u64>,
}

impl Admin {
    /// Returns a connection to the cluster that has a node at one of `addresses` ("host:port").
    pub fn connect(addresses: &[String]) -> Result<Self, StorageError> {
        Self::connect_with(addresses, None)
    }

    /// As [`Admin::connect`], with the certificates that the nodes require.
    pub fn connect_with(addresses: &[String], tls: Option<ClusterTls>) -> Result<Self, StorageError> {
        Ok(Self(connect(addresses, &Config::default(), tls)?))
    }

    /// Returns the operators' handle of a process that has a connection already.
    pub(crate) const fn new(connection: ClusterConnection) -> Self {
        Self(connection)
    }

    fn request(&self, admin: rpc::Admin) -> Result<Reply, StorageError> {
        let (client, timers) = self.0.client()?;
        block_on(timers.run(client.call_placement(Request::Admin(admin), TIMEOUT)))?
    }

    fn execute(&self, admin: rpc::Admin) -> Result<(), StorageError> {
        self.request(admin).map(drop)
    }

    fn read<T>(&self, admin: rpc::Admin, decode: fn(Bytes) -> Result<T, Reason>) -> Result<T, StorageError> {
        match self.request(admin)? {
            Reply::Bytes(bytes) => decode(bytes).map_err(|reason| StorageError::Refused {
                reason: format!("the cluster's response is malformed: {reason}").into(),
            }),
            _ => Err(StorageError::unexpected_reply()),
        }
    }

    /// Returns the status of the cluster.
    pub fn status(&self) -> Result<Status, StorageError> {
        self.read(rpc::Admin::Status, decode_status)
    }

    /// Returns the status once the placement driver has begun the tasks that are due.
    pub fn survey(&self) -> Result<Status, StorageError> {
        match self.read(rpc::Admin::Survey, decode_status) {
            // The driver is of an older version.
            Err(StorageError::Refused { .. }) => self.status(),
            surveyed => surveyed,
        }
    }

    /// Queries nodes for the versions of their programs; a node that does not respond is left out.
    pub fn versions(&self, nodes: &[NodeId]) -> Result<BTreeMap<NodeId, String>, StorageError> {
        let (client, timers) = self.0.client()?;
        let versions = block_on(timers.run(client.versions(nodes)))?.into_iter();
        Ok(versions.filter_map(|(node, version)| Some((node, version?.text))).collect())
    }

    /// Returns whether a node may run release 0.1.0 without a build id, which reads no newer stored format.
    pub fn may_have_old_node(&self) -> Result<bool, StorageError> {
        let (client, timers) = self.0.client()?;
        block_on(timers.run(client.may_have_old_node()))
    }

    /// Returns whether every node responds that it reads layout 15 of tables.
    pub fn all_read_layout_15(&self) -> Result<bool, StorageError> {
        Ok(self.shared_layout()? >= 15)
    }

    /// Returns the newest layout of tables that every node reports to read; 0 if one is silent or reports none.
    #[doc(hidden)]
    pub fn shared_layout(&self) -> Result<u16, StorageError> {
        let (client, timers) = self.0.client()?;
        block_on(timers.run(client.least_of_versions(|version| version.layout)))
    }

    /// Returns a channel to the [extension](super::ClusterNode::extend) of the node at an address. It connects when it is
    /// used, and does not block.
    pub fn channel(&self, address: &str) -> tonic::transport::Channel {
        self.0.channel(address)
    }

    /// Checks that the node of this process, if there is one, can write and has its replicas. Does not block.
    pub fn check_ready(&self) -> BoxFuture<'_, Result<(), StorageError>> {
        Box::pin(self.0.check_ready())
    }

    /// Returns the replicas that lag behind their leaders.
    pub fn lags(&self) -> Result<Vec<Lag>, StorageError> {
        self.read(rpc::Admin::Lags, decode_lags)
    }

    /// Returns the settings of placement.
    pub fn settings(&self) -> Result<Settings, StorageError> {
        self.read(rpc::Admin::Settings(None), Settings::decode)
    }

    /// Replaces the settings of placement; the ranges follow them in the background.
    pub fn set_settings(&self, settings: &Settings) -> Result<(), StorageError> {
        if let Some((field, bounds)) = settings.violation() {
            let reason = format!("{}: it must be {bounds}", PlacementError::Setting { field });
            return Err(StorageError::Refused { reason: reason.into() });
        }
        self.execute(rpc::Admin::Settings(Some(settings.encode())))
    }

    /// Takes leaders and replicas off a node, or uses it again.
    pub fn drain(&self, node: NodeId, on: bool) -> Result<(), StorageError> {
        self.execute(rpc::Admin::Drain { node, on })
    }

    /// Ends the membership of a node that holds nothing, or, with `force`, of one that is gone.
    pub fn remove(&self, node: NodeId, force: bool) -> Result<(), StorageError> {
        self.execute(rpc::Admin::Remove { node, force })
    }

    /// Makes a [read replica](crate::placement::READ_REPLICA) a node that may vote.
    pub fn promote(&self, node: NodeId) -> Result<(), StorageError> {
        self.execute(rpc::Admin::Promote { node })
    }

    /// Cuts a range in two, at a key or in the middle.
    pub fn split(&self, range: RangeId, at: Option<Key>) -> Result<(), StorageError> {
        self.execute(rpc::Admin::Split { range, at })
    }

    /// Merges a range of at most 16 MiB into the one before it.
    pub fn merge(&self, range: RangeId) -> Result<(), StorageError> {
        self.execute(rpc::Admin::Merge { range })
    }

    /// Lets another voter lead a range.
    pub fn transfer_leader(&self, range: RangeId, to: NodeId) -> Result<(), StorageError> {
        self.execute(rpc::Admin::TransferLeader { range, to })
    }

    /// Compares the replicas of a range: each computes a checksum as of the same entry of its log.
    pub fn check(&self, range: RangeId) -> Result<Vec<ReplicaChecksum>, StorageError> {
        let (client, timers) = self.0.client()?;
        block_on(timers.run(client.check(range)))?
    }
}
