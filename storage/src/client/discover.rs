//! Finding the nodes of a range: from the node of this process, from the registry, from any node.

use std::{collections::BTreeSet, sync::Weak, time::Duration};

use openraft::AsyncRuntime as _;

use super::{
    Client, RetryPolicy,
    call::{Attempt, decode},
    routes::Routes,
};
use crate::{
    clock::Clock as _,
    error::StorageError,
    kv::{KeyRange, ScanLimit},
    network::Lane,
    placement,
    range::{NodeId, RangeDescriptor, RangeId, Space},
    rpc::{Hello, Identity, Peer, Query, ReadMode, Reply, Request, Route, Welcome},
    runtime::Runtime,
};

/// The time after which a client requests the nodes again: those that it knows may all be replaced some day.
const ACQUAINT_EVERY: Duration = Duration::from_secs(5);
/// The time that one node may take to name itself.
const IDENTIFY_TIMEOUT: Duration = Duration::from_secs(1);

impl Client {
    /// Guesses that one node has all keys, in one range, now and whenever a lookup fails; its response corrects that.
    pub(crate) fn suppose_all_at(&self, node: NodeId) {
        self.fallback.get_or_init(|| node);
        let (id, space, keys) = (RangeId::FIRST_USER, Space::User, KeyRange::all());
        let descriptor = RangeDescriptor { id, space, keys, version: 0 };
        let mut routes = Routes::default();
        routes.learn(Route { descriptor, nodes: vec![node], leader: Some(node) });
        *self.routes.write() = routes;
    }

    /// Calls the placement driver until it responds.
    pub(crate) async fn call_placement(
        &self,
        request: Request,
        timeout: Duration,
    ) -> Result<Reply, StorageError> {
        let mut retry = RetryPolicy::new(timeout);
        loop {
            let route = self.locate(Space::Placement, b"", &mut retry).await?;
            let reason = match self.attempt(&route, request.clone(), retry.left()).await {
                Attempt::Replied(reply) => return Ok(reply),
                Attempt::Failed(error) => return Err(error),
                Attempt::Again(reason) => {
                    self.doubt_placement();
                    reason
                }
                Attempt::Moved(reason) | Attempt::Split(reason) | Attempt::Unknown(reason) => {
                    self.routes.write().forget(RangeId::PLACEMENT);
                    reason
                }
            };
            retry.wait(reason).await?;
        }
    }

    /// Forgets the nodes of the placement driver, unless the one that was called has named the leader.
    fn doubt_placement(&self) {
        let mut routes = self.routes.write();
        if routes.find(Space::Placement, b"").is_some_and(|route| route.leader.is_none()) {
            routes.forget(RangeId::PLACEMENT);
        }
    }

    /// Learns the route of `key`; the error gives the reason.
    pub(super) async fn discover(&self, space: Space, key: &[u8], left: Duration) -> Result<(), String> {
        self.learn_local()?;
        if self.routes.read().find(space, key).is_some() {
            return Ok(());
        }
        if self.routes.read().find(Space::Placement, b"").is_none() {
            self.find_placement(left).await?;
        }
        if space == Space::Placement {
            return Ok(());
        }
        self.read_registry(left).await?;
        match self.routes.read().find(space, key) {
            Some(_) => Ok(()),
            None => Err("no range is known that has the key".into()),
        }
    }

    /// Learns the routes that the node of this process knows.
    pub(super) fn learn_local(&self) -> Result<(), String> {
        let Some(local) = &self.local else { return Ok(()) };
        let routes = match local.routes() {
            Ok(routes) => routes,
            Err(failure) if local.is_single() => return Err(format!("{failure:?}")),
            // A damaged node queries the others: its repair needs the placement driver.
            Err(_) => return Ok(()),
        };
        let mut known = self.routes.write();
        // A node that left the placement driver's range may remember a membership of long ago.
        let current =
            |route: &Route| route.descriptor.space == Space::User || route.leader == Some(local.id());
        routes.into_iter().filter(current).for_each(|route| known.learn(route));
        Ok(())
    }

    /// Requests the nodes of the cluster again and again, for as long as there is a client.
    pub(crate) async fn stay_acquainted(client: Weak<Self>) {
        loop {
            Runtime::sleep(ACQUAINT_EVERY).await;
            let Some(client) = client.upgrade() else { return };
            drop(client.identities(IDENTIFY_TIMEOUT).await);
        }
    }

    /// Looks up the ranges of a space anew; keeps the known ones if there is no response.
    pub(super) async fn refresh(&self, space: Space, left: Duration) {
        let found = match space {
            Space::Placement => self.find_placement(left).await,
            Space::User if self.routes.read().find(Space::Placement, b"").is_some() => {
                self.read_registry(left).await
            }
            Space::User => match self.find_placement(left).await {
                Ok(()) => self.read_registry(left).await,
                Err(reason) => Err(reason),
            },
        };
        if let Err(reason) = found {
            tracing::debug!(reason, "the range map is not known better");
        }
    }

    /// Queries nodes, one after the other, for the nodes of the placement driver's range.
    async fn find_placement(&self, left: Duration) -> Result<(), String> {
        let mut reason = "no node is known to ask".to_owned();
        for identity in self.identities(left).await.into_iter().rev() {
            match identity {
                Ok(identity) => {
                    let mut nodes: BTreeSet<NodeId> = identity.placement_nodes.iter().copied().collect();
                    nodes.extend(identity.placement_leader);
                    if nodes.is_empty() {
                        reason = format!("node {} does not know the placement driver", identity.node);
                        continue;
                    }
                    let descriptor = RangeDescriptor {
                        id: RangeId::PLACEMENT,
                        space: Space::Placement,
                        keys: KeyRange::all(),
                        version: 1,
                    };
                    let (nodes, leader) = (nodes.into_iter().collect(), identity.placement_leader);
                    self.routes.write().learn(Route { descriptor, nodes, leader });
                    return Ok(());
                }
                Err(error) => reason = error,
            }
        }
        Err(reason)
    }

    /// Waits until a node responds at all.
    pub(crate) async fn wait_for_connection(&self, within: Duration) -> Result<(), StorageError> {
        let mut retry = RetryPolicy::new(within);
        loop {
            let mut reason = "there is no address to ask".to_owned();
            for reply in self.identities(retry.left()).await {
                match reply {
                    Ok(_) => return Ok(()),
                    Err(refused) => reason = refused,
                }
            }
            retry.wait(reason).await?;
        }
    }

    /// Queries nodes for their identity until one knows the placement driver.
    async fn identities(&self, left: Duration) -> Vec<Result<Identity, String>> {
        let timeout = left.min(IDENTIFY_TIMEOUT);
        if let Err(reason) = self.choose_cluster(timeout).await {
            return vec![Err(reason)];
        }
        let mut replies = Vec::new();
        let peers = self.transport.peers();
        let turn = usize::try_from(self.next_turn()).unwrap_or(0);
        let known = peers.len() + self.seeds.len();
        for number in (0..known).map(|number| (number + turn) % known) {
            let call = |request: Request| match peers.get(number) {
                Some(peer) => self.transport.call(peer.node, Lane::Client, request.encode(), timeout),
                None => {
                    let seed = self.seeds.get(number - peers.len()).map_or("", String::as_str);
                    self.transport.call_address(seed, Lane::Client, request.encode(), timeout)
                }
            };
            let identity = match call(Request::Identify).await.map(decode) {
                Ok(Ok(Reply::Identity(identity))) if let Err(reason) = self.bind(identity.cluster) => {
                    Err(reason)
                }
                Ok(Ok(Reply::Identity(identity))) => {
                    self.learn_addresses(&peers, &identity);
                    if self.local.is_none() {
                        let sent_at = self.clock.now();
                        let time = call(Request::Hello(Hello::default())).await;
                        // A node of an older version does not report the time.
                        if let Ok(Ok(Reply::Bytes(bytes))) = time.map(decode)
                            && let Ok(welcome) = Welcome::decode(bytes)
                        {
                            self.clock.learn(identity.node, welcome.time, &welcome.times, sent_at);
                        }
                    }
                    Ok(identity)
                }
                Ok(other) => Err(format!("an unexpected response: {other:?}")),
                Err(error) => Err(error.to_string()),
            };
            let found = identity.as_ref().is_ok_and(|identity| !identity.placement_nodes.is_empty());
            replies.push(identity);
            if found {
                break;
            }
        }
        replies
    }

    /// Learns the addresses of nodes from one of them.
    ///
    /// A node hears addresses from the placement driver too, and after a move others may still have the old
    /// one: a node that it knows is believed only about itself.
    fn learn_addresses(&self, known: &[Peer], identity: &Identity) {
        let is_new = |peer: &&Peer| {
            self.local.is_none()
                || peer.node == identity.node
                || known.iter().all(|known| known.node != peer.node)
        };
        // A node that has not started yet would wait for itself.
        let own = self.transport.identity().map(|identity| identity.node());
        let peers: Vec<Peer> =
            identity.peers.iter().filter(is_new).filter(|peer| Some(peer.node) != own).cloned().collect();
        self.transport.learn(&peers);
    }

    /// Reads the range map from the registry.
    async fn read_registry(&self, left: Duration) -> Result<(), String> {
        let route = self.routes.read().find(Space::Placement, b"").cloned();
        let route = route.ok_or("the placement driver is not known")?;
        let keys = placement::range_keys();
        let mut next = Some(keys);
        while let Some(keys) = next.take() {
            let request = Request::Read {
                range: route.descriptor.id,
                version: route.descriptor.version,
                mode: ReadMode::Linearizable,
                query: Query::Scan(keys, ScanLimit::default()),
            };
            let reply = self.attempt(&route, request, left).await;
            let page = match reply {
                Attempt::Replied(Reply::Page { page, .. }) => page,
                Attempt::Again(reason) => {
                    self.doubt_placement();
                    return Err(reason);
                }
                Attempt::Moved(reason) | Attempt::Split(reason) | Attempt::Unknown(reason) => {
                    self.routes.write().forget(RangeId::PLACEMENT);
                    return Err(reason);
                }
                Attempt::Failed(error) => return Err(error.to_string()),
                Attempt::Replied(_) => return Err("an unexpected response".into()),
            };
            let mut known = self.routes.write();
            for (key, value) in page.entries {
                if let Some(record) = placement::decode_range_record(&key, value) {
                    let nodes = record.voters.iter().copied().collect();
                    known.learn(Route { descriptor: record.descriptor, nodes, leader: record.leader });
                }
            }
            next = page.next;
        }
        Ok(())
    }
}
