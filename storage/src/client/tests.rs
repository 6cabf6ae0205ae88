//! A client whose responses are late, lost or of another range. It calls its node by a function, so that a
//! test decides which requests arrive, and how often.

#![cfg(not(simulation))]

use std::{path::Path, sync::Weak};

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::{call::Attempt, *};
use crate::{
    action::{Action, Proposal, Refusal, Response},
    data_directory::DataDirectory,
    kv::{Key, KeyRange, Timestamp, Transaction, WriteBatch},
    network::{CallError, MockTransport, NoTransport},
    node::{NodeIdentity, Opened},
    range::{RangeDescriptor, RangeId, Space},
    rpc::{Failure, Query, ReadMode, Reply, Request, Route, encode_events, encode_result},
    state::Events,
    testing::SimulatedDisk,
};

const FIRST: RangeId = RangeId::FIRST_USER;
const CHILD: RangeId = RangeId(7);
const SHORT: Duration = Duration::from_millis(100);

type CallResult = Result<Result<Reply, Failure>, CallError>;

/// A client that knows these ranges, and calls a function, which may know the client.
fn client<F>(config: Config, ranges: &[RangeDescriptor], reply: impl FnOnce(Weak<Client>) -> F) -> Arc<Client>
where
    F: Fn(Request, Duration) -> BoxFuture<'static, CallResult> + Send + Sync + 'static,
{
    let client = Arc::new_cyclic(|client| {
        let reply = reply(client.clone());
        let network = MockTransport(move |_, _, request, timeout| {
            let replied = reply(Request::decode(request).unwrap(), timeout);
            Box::pin(async { replied.await.map(|reply| encode_result(&reply)) }) as BoxFuture<'static, _>
        });
        Client::new(None, Arc::new(network), Vec::new(), config)
    });
    for descriptor in ranges.iter().cloned() {
        client.routes.write().learn(Route { descriptor, nodes: vec![NodeId(1)], leader: Some(NodeId(1)) });
    }
    client
}

fn range(id: RangeId, keys: KeyRange, version: u64) -> RangeDescriptor {
    RangeDescriptor { id, space: Space::User, keys, version }
}

/// The only range, before and after it was split at "m".
fn whole() -> [RangeDescriptor; 1] {
    [range(FIRST, KeyRange::all(), 1)]
}

fn halves() -> [RangeDescriptor; 2] {
    let (first, rest) = KeyRange::all().cut(Some(&"m".into()));
    [range(FIRST, first, 2), range(CHILD, rest.unwrap(), 2)]
}

fn batch(key: &'static str, value: impl Into<Bytes>) -> WriteBatch {
    let mut batch = WriteBatch::new();
    batch.put(key, value);
    batch
}

/// A node that is alone.
async fn node() -> Arc<Node> {
    let disk = SimulatedDisk::new();
    let directory = DataDirectory::open(Path::new("/data"), &disk).unwrap();
    let config = Config { cache_bytes: 1 << 20, disk: Arc::new(disk), ..Config::default() };
    let who = NodeIdentity { node: NodeId(1), cluster: 9, incarnation: 1 };
    let opened = Opened::open(directory, config, who, true).unwrap();
    let node = Node::start(opened, Arc::new(NoTransport)).await.unwrap();
    node.lead_alone().await.unwrap();
    node
}

async fn propose(node: &Node, range: RangeId, version: u64, action: Action) -> Response {
    let proposal = Proposal { version, session: None, now: Timestamp(0), action }.encode();
    loop {
        match node.propose(range, proposal.clone()).await {
            Ok((_, response)) => return response,
            // The node is about to lead.
            Err(Failure::NotLeader { .. }) => Runtime::sleep(Duration::from_millis(1)).await,
            Err(failure) => panic!("{failure:?}"),
        }
    }
}

async fn split(node: &Node) {
    let response = propose(node, FIRST, 1, Action::Split { at: "m".into(), child: CHILD }).await;
    assert!(matches!(response, Response::Split { .. }), "{response:?}");
    while !node.group(CHILD).is_ok_and(|child| child.leads()) {
        Runtime::sleep(Duration::from_millis(1)).await;
    }
}

/// A transaction in two ranges. The key in the second one is locked at the first attempt, and a copy of that
/// request comes when all is over. By then another request has its session, if it was given back.
#[tokio::test]
async fn a_late_copy_of_a_prepare_does_nothing() {
    let node = node().await;
    split(&node).await;
    let (id, primary) = (TransactionId(1), Key::from("b"));
    let decide = Action::Decide { id, primary: primary.clone(), commit: false };
    propose(&node, FIRST, 2, decide).await;
    let part = Transaction { conditions: Vec::new(), batch: batch("z", "of another") };
    let prepare = Action::Prepare { id, primary, deadline: Timestamp(u64::MAX), part };
    assert_eq!(propose(&node, CHILD, 2, prepare).await, Response::Done(Vec::new()));

    let copy = Arc::new(Mutex::new(None));
    let client = client(Config::default(), &halves(), |client| {
        let (node, copy) = (Arc::clone(&node), Arc::clone(&copy));
        move |request, _| {
            match &request {
                Request::Propose { range: CHILD, .. } => {
                    copy.lock().get_or_insert_with(|| request.clone());
                }
                Request::Read { query: Query::Decision { .. }, .. } => {
                    client.upgrade().unwrap().sessions.0.lock().clear();
                }
                _ => {}
            }
            let node = Arc::clone(&node);
            Box::pin(async move { Ok(node.respond(request).await) })
        }
    });
    let mut transaction = Transaction::default();
    transaction.batch.add("a", 1).add("z", 5);
    let done = client.transact(Space::User, transaction).await.unwrap();
    assert!(matches!(done, Transacted::Committed(_)), "{done:?}");

    let copy = copy.lock().take().unwrap();
    node.respond(copy).await.unwrap();
    let read = client.batch_get(Space::User, ReadMode::Linearizable, vec!["z".into()]).await.unwrap();
    assert_eq!(read, [Some("5".into())]);
    node.stop().await.unwrap();
}

/// A request that may still be on its way is never reported as not done, whatever came later.
#[tokio::test]
async fn what_may_still_be_done_is_unknown_after_a_lock_too() {
    let config = Config { request_timeout: SHORT, ..Config::default() };
    let client = client(config, &whole(), |_| {
        let first = std::sync::atomic::AtomicBool::new(true);
        move |request, timeout| {
            let reply = match request {
                Request::Propose { .. } if first.swap(false, Ordering::Relaxed) => {
                    Err(CallError::TimedOut { address: String::new(), timeout, maybe_sent: true })
                }
                Request::Propose { .. } => {
                    let (id, deadline) = (TransactionId(1), Timestamp(u64::MAX));
                    let refusal = Refusal::Locked { key: "a".into(), id, primary: "a".into(), deadline };
                    Ok(Ok(Reply::Response { index: 9, response: Response::Refused(refusal).encode() }))
                }
                _ => Ok(Ok(Reply::Decision(None))),
            };
            Box::pin(std::future::ready(reply))
        }
    });
    let written = client.write(Space::User, batch("a", "1")).await;
    assert!(matches!(written, Err(StorageError::Unknown { .. })), "{written:?}");
}

/// Returns a client that sends all requests to one node.
fn client_of(node: &Arc<Node>, ranges: &[RangeDescriptor]) -> Arc<Client> {
    client(Config::default(), ranges, |_| {
        let node = Arc::clone(node);
        move |request, _| {
            let node = Arc::clone(&node);
            Box::pin(async move { Ok(node.respond(request).await) })
        }
    })
}

/// The sender of a transaction died after the decision, before it notified the other range.
#[tokio::test]
async fn a_stale_read_sees_what_was_decided_elsewhere() {
    let node = node().await;
    split(&node).await;
    let (id, primary) = (TransactionId(1), Key::from("b"));
    for (range, key) in [(FIRST, "b"), (CHILD, "z")] {
        let part = Transaction { conditions: Vec::new(), batch: batch(key, "new") };
        let prepare = Action::Prepare { id, primary: primary.clone(), deadline: Timestamp(u64::MAX), part };
        assert_eq!(propose(&node, range, 2, prepare).await, Response::Done(Vec::new()));
    }
    propose(&node, FIRST, 2, Action::Decide { id, primary, commit: true }).await;
    let stale = ReadMode::Stale(Duration::from_secs(60));
    let read = client_of(&node, &halves()).batch_get(Space::User, stale, vec!["z".into()]).await.unwrap();
    assert_eq!(read, [Some("new".into())]);
    node.stop().await.unwrap();
}

#[tokio::test]
async fn watching_begins_with_the_ranges_as_they_are() {
    let node = node().await;
    split(&node).await;
    let client = client_of(&node, &whole());
    let positions = client.watch_from_now(&KeyRange::all()).await.unwrap();
    client.write(Space::User, batch("z", "1")).await.unwrap();
    let page = client.watch(positions, Duration::ZERO).await.unwrap();
    assert_eq!(page.events, [WatchEvent::Put { key: "z".into(), value: Some("1".into()) }]);
    assert_eq!(page.positions.len(), 2);
    node.stop().await.unwrap();
}

/// A watch without changes waits as long as requested, and does not fail, though a node responds only after
/// the time that it was given.
#[tokio::test]
async fn nothing_happens_for_as_long_as_it_may() {
    for ranges in [&whole()[..], &halves()] {
        let config = Config { request_timeout: SHORT, attempt_timeout: SHORT, ..Config::default() };
        let client = client(config, ranges, |_| {
            |request, timeout| {
                let Request::Watch { after, wait, .. } = request else { panic!("{request:?}") };
                Box::pin(async move {
                    if wait >= timeout {
                        return Err(CallError::TimedOut {
                            address: String::new(),
                            timeout,
                            maybe_sent: true,
                        });
                    }
                    Runtime::sleep(wait).await;
                    let events = Events { events: Vec::new(), through: after };
                    Ok(Ok(Reply::Bytes(encode_events(&events))))
                })
            }
        });
        let position =
            |range: &RangeDescriptor| Position { range: range.id, keys: range.keys.clone(), index: 9 };
        let positions: Vec<Position> = ranges.iter().map(position).collect();
        let begun = Instant::now();
        let page = client.watch(positions.clone(), SHORT * 2).await.unwrap();
        assert_eq!(page, WatchPage { events: Vec::new(), positions });
        assert!(begun.elapsed() >= SHORT * 2);
    }
}

#[tokio::test]
async fn what_is_too_large_is_refused_at_once() {
    let node = node().await;
    let client = client(Config::default(), &whole(), |_| {
        let node = Arc::clone(&node);
        move |request, _| {
            let node = Arc::clone(&node);
            let too_large =
                |what, maybe_sent| CallError::TooLarge { what, bytes: 9, bytes_max: 8, maybe_sent };
            Box::pin(async move {
                match &request {
                    Request::Read { .. } => Err(too_large("response", true)),
                    Request::Propose { proposal, .. } if proposal.len() < 1000 => {
                        Err(too_large("request", false))
                    }
                    _ => Ok(node.respond(request).await),
                }
            })
        }
    });
    let message = "more than the 8 bytes of a message";
    let written = client.write(Space::User, batch("a", "1")).await.unwrap_err();
    assert!(written.to_string().contains(message), "{written}");
    let read = client.batch_get(Space::User, ReadMode::Linearizable, vec!["a".into()]).await.unwrap_err();
    assert!(read.to_string().contains(message), "{read}");
    // The write is larger than this node could send to others, which the client does not know.
    let written = client.write(Space::User, batch("a", vec![0; 90 << 20])).await.unwrap_err();
    assert!(written.to_string().contains("node 1 takes"), "{written}");
    node.stop().await.unwrap();
}

/// Two replicas, of which the client's process has one; the other one responds that it is busy.
#[tokio::test]
async fn only_a_read_that_was_turned_away_sends_reads_to_the_others() {
    let node = node().await;
    let other = MockTransport(|_, _, _, _| {
        let busy: Result<Reply, Failure> = Err(Failure::Busy("the other".to_owned()));
        Box::pin(std::future::ready(Ok(encode_result(&busy)))) as BoxFuture<'static, _>
    });
    let client = Client::new(Some(Arc::clone(&node)), Arc::new(other), Vec::new(), Config::default());
    let here =
        |range| Route { descriptor: range, nodes: vec![NodeId(1), NodeId(2)], leader: Some(NodeId(2)) };
    let read = |range: &RangeDescriptor| {
        let (range, version) = (range.id, range.version);
        let mode = ReadMode::Stale(Duration::from_secs(60));
        Request::Read { range, version, mode, query: Query::Values(vec!["a".into()]) }
    };
    let [known] = whole();
    let unknown = range(CHILD, KeyRange::all(), 1);
    let nearby = async || client.attempt(&here(known.clone()), read(&known), SHORT * 100).await;

    let write = Request::Propose { range: CHILD, proposal: Bytes::new() };
    let led = Route { leader: Some(NodeId(1)), ..here(unknown.clone()) };
    assert!(matches!(client.attempt(&led, write, SHORT).await, Attempt::Moved(_)));
    assert!(matches!(nearby().await, Attempt::Replied(_)));
    assert!(matches!(client.attempt(&here(unknown.clone()), read(&unknown), SHORT).await, Attempt::Moved(_)));
    assert!(matches!(nearby().await, Attempt::Again(reason) if reason == "the other"));
    node.stop().await.unwrap();
}

/// A node that stops has no replicas any more, and the next process to open its directory has them again.
#[tokio::test]
async fn a_client_finds_its_range_again_after_a_stopping_node_denied_it() {
    let (stopped, next) = (node().await, node().await);
    stopped.stop().await.unwrap();
    let client = client(Config::default(), &[], |_| {
        let (stopped, next) = (Mutex::new(Some(stopped)), Arc::clone(&next));
        move |request, _| {
            let node = stopped.lock().take().unwrap_or_else(|| Arc::clone(&next));
            Box::pin(async move { Ok(node.respond(request).await) })
        }
    });
    client.suppose_all_at(NodeId(1));
    client.write(Space::User, batch("a", "1")).await.unwrap();
    let read = client.batch_get(Space::User, ReadMode::Linearizable, vec!["a".into()]).await.unwrap();
    assert!(matches!(read[..], [Some(_)]));
    next.stop().await.unwrap();
}
