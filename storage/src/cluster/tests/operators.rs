//! The signals that operators and their clients get. The simulation has their accidents with disks.

use tonic::codegen::Service as _;

use super::*;
use crate::{
    block_on::block_on,
    rpc::{Reply, Request},
    testing::Fault,
};

fn unready(node: &ClusterNode) -> Option<String> {
    block_on(node.storage().admin().unwrap().check_ready()).err().map(|error| error.to_string())
}

#[test]
fn a_client_stays_in_its_cluster() {
    let mut cluster = Cluster::start();
    let addresses = [1, 2, 3].map(|number| cluster.node(number).address().to_string());
    let early = Storage::connect(&addresses[..1], Config::default()).unwrap();
    fill(&early, 0..3);
    cluster.nodes[0] = None;
    let other = ClusterNode::start(NodeConfig { listen: addresses[0].clone(), ..cluster.config(4) }).unwrap();
    read_all(&early, 3).unwrap();
    fill(&Storage::connect(&addresses[1..], Config::default()).unwrap(), 3..5);
    read_all(&cluster.node(2).storage(), 5).unwrap();
    read_all(&other.storage(), 0).unwrap();

    let (node, runtime) = (cluster.running(2), other.current.threads.handle());
    wait_for("the address to be withheld", || match runtime.block_on(node.respond(Request::Identify)) {
        Ok(Reply::Identity(identity)) => {
            identity.peers.iter().all(|peer| peer.node != NodeId(1)).then_some(())
        }
        _ => None,
    });
    let refusal = |from: &ClusterNode| {
        let mut channel = from.storage().admin().unwrap().channel(&addresses[0]);
        runtime.block_on(std::future::poll_fn(|context| channel.poll_ready(context))).unwrap();
        let response = runtime.block_on(channel.call(Default::default())).unwrap();
        tonic::Status::from_header_map(response.headers()).unwrap().message().to_owned()
    };
    assert_eq!(
        [&other, cluster.node(2)].map(refusal),
        ["unknown method", "another cluster has this address"]
    );
}

#[test]
fn a_node_is_ready_with_its_replicas_and_until_it_is_removed() {
    let mut cluster = Cluster::start();
    let listen = cluster.nodes[2].take().unwrap().address().to_string();
    // The driver gives no replica to a node that never reports.
    let config = NodeConfig { listen, node: Some(NodeId(3)), ..cluster.config(4) };
    let silent =
        ClusterNode::start(NodeConfig { report_every: Duration::from_hours(1), ..config.clone() }).unwrap();
    assert!(unready(&silent).unwrap().contains("waits for the replicas of 2 ranges"));
    drop(silent);
    let node = ClusterNode::start(config).unwrap();
    wait_for("readiness", || unready(&node).is_none().then_some(()));
    let own = Arc::clone(&node.current.running().unwrap().node);
    assert!(own.routes().unwrap().iter().filter(|route| route.nodes.contains(&NodeId(3))).count() == 2);
    let admin = cluster.admin();
    admin.drain(NodeId(3), true).unwrap();
    let reason = wait_for("the removal", || {
        let _not_drained_yet = admin.remove(NodeId(3), false);
        unready(&node)
    });
    assert!(reason.contains("was removed"), "{reason}");
}

#[test]
fn a_node_whose_log_has_stopped_writes_again() {
    let (directory, disk) = (tempfile::tempdir().unwrap(), SimulatedDisk::new());
    let mut config = NodeConfig::new(directory.path());
    config.storage = Config { segment_bytes: 256 << 10, disk: Arc::new(disk.clone()), ..Config::default() };
    let node = ClusterNode::start(config).unwrap();
    fill(&node.storage(), 0..3);
    let first = Arc::clone(&node.current.running().unwrap().node);
    // The reports of the node may take some of the failures.
    (0..8).for_each(|number| disk.inject(Fault::FailSync(number)));
    let group = first.group(RangeId::FIRST_USER).unwrap();
    let action = crate::action::Action::Verify;
    let proposal = crate::action::Proposal { version: 1, session: None, now: node.storage().now(), action };
    node.current.threads.handle().block_on(group.propose(proposal.encode())).unwrap_err();
    disk.heal();
    wait_for("a restart", || node.current.running().filter(|running| !Arc::ptr_eq(&running.node, &first)));
    fill(&node.storage(), 3..5);
    read_all(&node.storage(), 5).unwrap();
}

#[test]
fn the_port_is_free_once_the_node_has_stopped() {
    let (directory, address) = (tempfile::tempdir().unwrap(), reserved_address());
    let config = NodeConfig { listen: address.to_string(), ..NodeConfig::new(directory.path()) };
    let node = ClusterNode::start(config).unwrap();
    node.current.end().unwrap();
    // A server whose thread is descheduled closes its socket late.
    let socket = node.current.listener.lock().as_ref().unwrap().try_clone().unwrap();
    let server = (socket, node.current.servers.subscribe());
    std::thread::spawn(move || {
        std::thread::sleep(Duration::from_millis(300));
        drop(server);
    });
    node.stop().unwrap();
    std::net::TcpListener::bind(address).unwrap();
}

#[test]
fn a_watch_from_beyond_the_log_is_gone() {
    let directory = tempfile::tempdir().unwrap();
    let node = ClusterNode::start(NodeConfig::new(directory.path())).unwrap();
    let storage = node.storage();
    let mut positions = storage.block_on(storage.watch_from_now(KeyRange::all())).unwrap();
    positions[0].index += 100;
    let page = storage.block_on(storage.watch(positions, Duration::ZERO));
    assert!(matches!(page, Err(StorageError::Compacted { .. })), "{page:?}");
}
