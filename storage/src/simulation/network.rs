//! The network: requests take random times, and the nemesis may delay or lose them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use openraft::{AsyncRuntime as _, Instant as _};
use parking_lot::Mutex;
use rand::{RngExt as _, SeedableRng as _, rngs::SmallRng};
use tokio::sync::oneshot;
use xxhash_rust::xxh3::xxh3_64;

use super::trace::{Trace, now};
use crate::{
    network::{CallError, Greeting, Handler, Identity, Lane, Transport},
    range::NodeId,
    rpc::Peer,
    runtime::{Instant, Runtime},
};

/// The id of a sender: the number of a node, or a larger number outside of the cluster.
pub(super) type EndpointId = u64;

/// The first id outside of the cluster.
pub(super) const OUTSIDE: EndpointId = 1000;

/// The network of a run.
pub(super) struct SimulatedNetwork {
    state: Mutex<State>,
    trace: Arc<Trace>,
    duplicates: f64,
}

/// The number of a node's start, its identity, and the handler that responds for it.
type Served = (u64, Arc<Identity>, Arc<dyn Handler>);

struct State {
    random: SmallRng,
    served: BTreeMap<NodeId, Served>,
    /// The machines that have each other's addresses.
    swapped: BTreeMap<NodeId, NodeId>,
    /// The life of each node that may send.
    lives: BTreeMap<EndpointId, u64>,
    rules: Rules,
    calls: u64,
}

/// The faults of the network.
#[derive(Clone, Debug)]
pub(super) struct Rules {
    /// Connections that let no message through, each in one direction.
    pub(super) cut: BTreeSet<(EndpointId, EndpointId)>,
    /// Longest time that a message takes.
    pub(super) delay_max: Duration,
    /// Probability that a message is lost.
    pub(super) loss: f64,
    /// Time until which the messages of a node wait.
    pub(super) held: BTreeMap<EndpointId, Duration>,
}

impl Default for Rules {
    fn default() -> Self {
        Self { cut: BTreeSet::new(), delay_max: Duration::from_millis(4), loss: 0.0, held: BTreeMap::new() }
    }
}

/// The fate of a request, drawn when it is sent.
struct Plan {
    number: u64,
    delay: Duration,
    /// Time that the response takes; `None` if it is lost.
    back: Option<Duration>,
    /// Time that a second copy of the request takes; its response is dropped.
    copy: Option<Duration>,
    lost: bool,
    /// Whether a dead node is noticed at once.
    notices: bool,
}

impl SimulatedNetwork {
    pub(super) fn new(seed: u64, duplicates: f64, trace: Arc<Trace>) -> Arc<Self> {
        let state = State {
            random: SmallRng::seed_from_u64(seed ^ 0x6e65_7477),
            served: BTreeMap::new(),
            swapped: BTreeMap::new(),
            lives: BTreeMap::new(),
            rules: Rules::default(),
            calls: 0,
        };
        Arc::new(Self { state: Mutex::new(state), trace, duplicates })
    }

    /// Returns the endpoint with this id, in one of its lives.
    pub(super) fn endpoint(
        self: &Arc<Self>,
        endpoint: EndpointId,
        life: u64,
        identity: Arc<Identity>,
    ) -> Arc<Endpoint> {
        Arc::new(Endpoint { network: Arc::clone(self), endpoint, life, identity, known: Mutex::default() })
    }

    /// Lets this life of a node serve requests.
    pub(super) fn serve(&self, node: NodeId, life: u64, identity: Arc<Identity>, handler: Arc<dyn Handler>) {
        self.state.lock().served.insert(node, (life, identity, handler));
    }

    /// Lets this life of a node send requests.
    pub(super) fn open(&self, node: NodeId, life: u64) {
        self.state.lock().lives.insert(node.0, life);
    }

    /// Ends the life of a node.
    pub(super) fn close(&self, node: NodeId) {
        let mut state = self.state.lock();
        state.lives.remove(&node.0);
        let served = state.served.remove(&node);
        drop(state);
        // The handler may have the last handles of the node, which must not be dropped under the lock.
        drop(served);
    }

    /// Swaps the addresses of two machines, or swaps them back.
    pub(super) fn swap_addresses(&self, a: NodeId, b: NodeId) {
        let swapped = [(a, self.swapped(b)), (b, self.swapped(a))];
        self.state.lock().swapped.extend(swapped);
    }

    fn swapped(&self, machine: NodeId) -> NodeId {
        self.state.lock().swapped.get(&machine).copied().unwrap_or(machine)
    }

    /// Returns the present address of a machine.
    pub(super) fn address(&self, machine: NodeId) -> String {
        address_of(self.swapped(machine))
    }

    /// Changes the rules.
    pub(super) fn change(&self, change: impl FnOnce(&mut Rules)) {
        change(&mut self.state.lock().rules);
    }

    /// Returns whether this life of an endpoint goes on.
    fn lives(&self, endpoint: EndpointId, life: u64) -> bool {
        endpoint >= OUTSIDE || self.state.lock().lives.get(&endpoint) == Some(&life)
    }

    fn is_cut(&self, from: EndpointId, to: EndpointId) -> bool {
        self.state.lock().rules.cut.contains(&(from, to))
    }

    fn plan(&self, from: EndpointId, to: EndpointId, lane: Lane) -> Plan {
        let mut state = self.state.lock();
        let State { random, rules, calls, .. } = &mut *state;
        *calls += 1;
        let held =
            |endpoint| rules.held.get(&endpoint).map_or(Duration::ZERO, |until| until.saturating_sub(now()));
        let held = held(from).max(held(to));
        let max = u64::try_from(rules.delay_max.as_micros()).unwrap_or(u64::MAX).max(2);
        let mut delay = || Duration::from_micros(random.random_range(max / 10..=max));
        let (there, back) = (held + delay(), delay());
        let late = delay() * 40;
        let lost = rules.loss > 0.0 && random.random_bool(rules.loss);
        let back_lost = rules.loss > 0.0 && random.random_bool(rules.loss);
        let copied = lane == Lane::Client && self.duplicates > 0.0 && random.random_bool(self.duplicates);
        let notices = random.random_bool(0.7);
        Plan {
            number: *calls,
            delay: there,
            back: (!back_lost).then_some(back),
            copy: copied.then_some(late),
            lost,
            notices,
        }
    }

    /// Delivers a request to the handler that serves the node when it arrives. Returns the response, if there
    /// is one and the node lives to send it.
    async fn deliver(&self, call: Call) -> Delivered {
        let Call { from, caller, to, expected, lane, request, number } = call;
        if self.is_cut(from, to.0) {
            return Delivered::Lost;
        }
        let served = self.state.lock().served.get(&to).cloned();
        let Some((life, identity, handler)) = served else { return Delivered::Nobody };
        let greeting = Greeting::ours(&identity, lane);
        if let Err(reason) = greeting.check(&caller).and_then(|()| greeting.check_node(expected)) {
            return Delivered::Refused(reason);
        }
        self.trace.event(format_args!("#{number} arrives at {to}"));
        let response = handler.handle(lane, request).await;
        drop(handler);
        if !self.lives(to.0, life) {
            return Delivered::Died;
        }
        Delivered::Responded(response)
    }
}

/// A request on its way to the machine `to`.
#[derive(Clone)]
struct Call {
    from: EndpointId,
    caller: Arc<Identity>,
    to: NodeId,
    /// The node that the caller expects there.
    expected: Option<NodeId>,
    lane: Lane,
    request: Bytes,
    number: u64,
}

enum Delivered {
    Refused(String),
    Responded(Bytes),
    Lost,
    Nobody,
    Died,
}

/// The transport of one endpoint.
pub(super) struct Endpoint {
    network: Arc<SimulatedNetwork>,
    endpoint: EndpointId,
    life: u64,
    identity: Arc<Identity>,
    known: Mutex<BTreeMap<NodeId, String>>,
}

/// The first address of a machine.
pub(super) fn address_of(node: NodeId) -> String {
    format!("n{}:1", node.0)
}

fn node_at(address: &str) -> Option<NodeId> {
    address.strip_prefix('n')?.strip_suffix(":1")?.parse().ok().map(NodeId)
}

type ResponseFuture = BoxFuture<'static, Result<Bytes, CallError>>;

impl Endpoint {
    fn send(
        &self,
        address: String,
        expected: Option<NodeId>,
        lane: Lane,
        request: Bytes,
        timeout: Duration,
    ) -> ResponseFuture {
        let (network, from) = (Arc::clone(&self.network), self.endpoint);
        let to = network.swapped(node_at(&address).unwrap_or_default());
        if !network.lives(from, self.life) {
            return Box::pin(std::future::ready(Err(CallError::Stopped { maybe_sent: false })));
        }
        let plan = network.plan(from, to.0, lane);
        let number = plan.number;
        let digest = xxh3_64(&request);
        network.trace.event(format_args!("#{number} {from} → {to} {lane:?} {digest:016x}"));
        let (sender, receiver) = oneshot::channel();
        let call = Call { from, caller: Arc::clone(&self.identity), to, expected, lane, request, number };
        if let Some(late) = plan.copy {
            let (network, call) = (Arc::clone(&network), call.clone());
            drop(Runtime::spawn(async move {
                Runtime::sleep(late).await;
                let _nobody_takes_it = network.deliver(call).await;
            }));
        }
        let life = self.life;
        drop(Runtime::spawn(async move {
            if plan.lost || network.is_cut(from, to.0) {
                return;
            }
            Runtime::sleep(plan.delay).await;
            let unreachable = |maybe_sent| CallError::Unreachable {
                address: address_of(to),
                reason: "it is gone".to_owned(),
                maybe_sent,
            };
            let (result, back) = match network.deliver(call).await {
                Delivered::Refused(reason) => {
                    (Err(CallError::Refused { address: address_of(to), reason }), plan.delay)
                }
                Delivered::Lost => return,
                Delivered::Nobody if plan.notices => (Err(unreachable(false)), Duration::ZERO),
                Delivered::Died if plan.notices => (Err(unreachable(true)), Duration::ZERO),
                Delivered::Nobody | Delivered::Died => return,
                Delivered::Responded(response) => match plan.back {
                    Some(back) => (Ok(response), back),
                    None => return,
                },
            };
            Runtime::sleep(back).await;
            if network.is_cut(to.0, from) || !network.lives(from, life) {
                return;
            }
            if let Ok(response) = &result {
                network.trace.event(format_args!("#{number} is answered {:016x}", xxh3_64(response)));
            }
            // The caller may have given up.
            let _gone = sender.send(result);
        }));
        let deadline = Instant::now() + timeout;
        Box::pin(async move {
            match Runtime::timeout_at(deadline, receiver).await {
                Ok(Ok(result)) => result,
                Ok(Err(_)) | Err(_) => {
                    // A loss is not reported: the caller waits until its deadline.
                    Runtime::sleep_until(deadline).await;
                    Err(CallError::TimedOut { address, timeout, maybe_sent: true })
                }
            }
        })
    }
}

impl Transport for Endpoint {
    fn call(&self, to: NodeId, lane: Lane, request: Bytes, timeout: Duration) -> ResponseFuture {
        let Some(address) = self.known.lock().get(&to).cloned() else {
            return Box::pin(std::future::ready(Err(CallError::UnknownNode(to))));
        };
        self.send(address, Some(to), lane, request, timeout)
    }

    fn call_address(&self, address: &str, lane: Lane, request: Bytes, timeout: Duration) -> ResponseFuture {
        self.send(address.to_owned(), None, lane, request, timeout)
    }

    fn identity(&self) -> Option<&Identity> {
        Some(&self.identity)
    }

    fn peers(&self) -> Vec<Peer> {
        let known = self.known.lock();
        known.iter().map(|(node, address)| Peer { node: *node, address: address.clone() }).collect()
    }

    fn learn(&self, peers: &[Peer]) {
        let mut known = self.known.lock();
        for peer in peers {
            known.insert(peer.node, peer.address.clone());
        }
    }
}
