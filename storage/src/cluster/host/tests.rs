//! Requests to a placement driver that is replaced before it responds.

#![cfg(not(simulation))]

use std::{collections::BTreeMap, path::Path, pin::pin};

use futures_util::future::poll_immediate;

use super::*;
use crate::{
    cluster::peers::PeersFile,
    config::Config,
    data_directory::DataDirectory,
    network::NoTransport,
    node::{NodeIdentity, Opened},
    placement::Join,
    range::NodeId,
    rpc::encode_join,
    testing::SimulatedDisk,
};

#[tokio::test]
async fn what_a_driver_did_not_write_down_is_not_acknowledged_by_the_next() {
    let disk = SimulatedDisk::new();
    let directory = DataDirectory::open(Path::new("/data"), &disk).unwrap();
    let config = Config { cache_bytes: 1 << 20, disk: Arc::new(disk), ..Config::default() };
    let who = NodeIdentity { node: NodeId(1), cluster: 9, incarnation: 1 };
    let opened = Opened::open(directory, config.clone(), who, true).unwrap();
    let node = Node::start(opened, Arc::new(NoTransport)).await.unwrap();
    node.lead_alone().await.unwrap();
    let client = Client::new(Some(Arc::clone(&node)), Arc::new(NoTransport), Vec::new(), config);
    let (labels, state) = (BTreeMap::new(), NodeState::Active);
    let record = NodeRecord { id: NodeId(1), address: "one:1".into(), labels, state, incarnation: 1 };
    let disk = Arc::clone(&node.shared.config.disk);
    let peers = PeersFile::open(Path::new("/data"), NodeId(1), &disk).unwrap();
    let (peers, address) = (Arc::new(peers), record.address.clone());
    let neighbours = Neighbours { peers, transport: Arc::new(NoTransport), address, seeds: Vec::new() };
    let host = Host::new(&node, Arc::new(client), record, Settings::default(), Arc::new(neighbours));
    // The first call writes the registry.
    host.load(&node, 1).await.unwrap();
    host.load(&node, 1).await.unwrap();
    let join = Join { node: None, address: "two:2".into(), labels: BTreeMap::new(), incarnation: 1 };
    let mut joined = pin!(Host::respond(&host, Request::Join(encode_join(&join))));
    assert_eq!(poll_immediate(&mut joined).await, None);

    host.load(&node, 1).await.unwrap();
    host.save().await;
    let number = |running: &mut Running| Ok((running.driver.saved_number(), running.driver.nodes().count()));
    assert_eq!(host.with(&node, number), Ok((1, 1)), "as many changes, and no node 2");
    let reply = joined.await;
    assert!(matches!(reply, Err(Failure::Busy(_))), "{reply:?}");
    node.stop().await.unwrap();
}
