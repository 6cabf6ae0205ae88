//! Sending entries: of every permitted size, and with the time that their bytes take.

use futures_util::future::BoxFuture;

use super::*;
use crate::{
    action::{Action, Proposal, TransactionId},
    block_on::block_on,
    config::Config,
    kv::{Timestamp, Transaction, check_limits},
    log_id::LogId,
    network::{MockTransport, NetworkOptions},
    raft::types::{Command, RaftEntry, RaftLeaderId, RaftPayload, to_raft_log_id},
};

fn append(proposal: Option<Bytes>) -> AppendEntriesRequest<TypeConfig> {
    let vote = RaftVote { leader_id: RaftLeaderId { term: 1, voted_for: 1 }, committed: true };
    let last = Some(to_raft_log_id(LogId { term: 1, index: 5 }));
    let entry = |bytes| RaftEntry {
        log_id: to_raft_log_id(LogId { term: 1, index: 6 }),
        payload: RaftPayload::Normal(Command(bytes)),
    };
    let entries = proposal.into_iter().map(entry).collect();
    AppendEntriesRequest { vote, prev_log_id: last, leader_commit: last, entries }
}

#[test]
fn whatever_batch_is_permitted_fits_a_message() {
    const VALUE: &[u8] = &[b'.'; 95];
    let config = Config::default();
    let mut part = Transaction::default();
    for _ in 0..630_000 {
        part.batch.put("a key", VALUE);
    }
    check_limits(&part, &config).unwrap();
    let (id, primary, deadline) = (TransactionId(1), "a key".into(), Timestamp(1));
    let action = Action::Prepare { id, primary, deadline, part };
    let proposal = Proposal { version: 1, session: None, now: Timestamp(1), action }.encode();
    assert!(proposal.len() as u64 <= config.proposal_bytes_max());
    let request = RaftRequest::Append { confirmed: None, request: append(Some(proposal)) };
    let bytes = request.encode(RangeId(2)).len();
    assert!(bytes > config.batch_bytes_max as usize, "{bytes}");
    assert!(bytes <= NetworkOptions::from_config(&config).message_bytes_max, "{bytes}");
}

#[test]
fn long_entries_have_the_time_that_they_take_and_hold_up_no_heartbeat() {
    const HEARTBEAT: Duration = Duration::from_millis(500);
    // Lane and timeout of each request; every request succeeds.
    let sent = Arc::new(Mutex::new(Vec::new()));
    let noted = Arc::clone(&sent);
    let transport = MockTransport(move |_, lane, _, timeout| {
        noted.lock().push((lane, timeout));
        let reply = RaftReply::Append(AppendEntriesResponse::Success).encode();
        Box::pin(std::future::ready(Ok(reply))) as BoxFuture<'static, _>
    });
    let mut network = Network {
        fence: Arc::default(),
        range: RangeId(2),
        transport: Arc::new(transport),
        confirmed: Arc::default(),
        receivers: Receivers::default(),
        append_timeout: HEARTBEAT,
    };
    let mut send = async |bytes: Option<usize>| {
        let mut connection = network.new_client(2, &EmptyNode {}).await;
        let option = RPCOption::new(Duration::from_millis(1499));
        let request = append(bytes.map(|bytes| vec![0; bytes].into()));
        connection.append_entries(request, option).await.unwrap();
        sent.lock().pop().unwrap()
    };
    assert_eq!(block_on(send(None)), (Lane::Raft, HEARTBEAT));
    let (lane, timeout) = block_on(send(Some(100_000)));
    assert!(lane == Lane::Raft && timeout >= HEARTBEAT + Duration::from_millis(100), "{timeout:?}");
    // The longest value, at 8 Mbit/s.
    let (lane, timeout) = block_on(send(Some(8 << 20)));
    assert!(lane == Lane::Snapshot && timeout >= HEARTBEAT + Duration::from_secs(8), "{timeout:?}");
}
