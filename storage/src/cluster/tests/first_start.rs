//! A node that is killed while it starts for the first time.

use super::*;
use crate::{cluster::peers::PeersFile, disk::Disk, node::NodeIdentity, testing::Fault};

#[test]
fn a_node_that_was_killed_when_it_had_joined_finds_its_cluster() {
    let mut cluster =
        Cluster { directory: tempfile::tempdir().unwrap(), disks: Vec::new(), nodes: Vec::new(), keys: None };
    let founder = ClusterNode::start(cluster.config(1)).unwrap();
    cluster.nodes.push(Some(founder));
    let (node, path) = (NodeId(2), cluster.path(2));
    let (mut named, mut nameless) = (0, None);
    let config = |disk: &SimulatedDisk| {
        let mut config = cluster.config(2);
        // The cluster takes the node for the same one each time.
        (config.node, config.advertise) = (Some(node), Some("127.0.0.1:9".into()));
        (config.storage.disk, config.storage.segment_bytes) = (Arc::new(disk.clone()), 256 << 10);
        config
    };
    for operations in 0.. {
        let disk = SimulatedDisk::new();
        disk.inject(Fault::Crash(operations));
        if ClusterNode::start(config(&disk)).is_ok() {
            break;
        }
        let killed = disk.after_kill();
        let disk: Arc<dyn Disk> = Arc::new(killed.clone());
        let known = PeersFile::open(&path, node, &disk).unwrap().known();
        if NodeIdentity::read(&path, disk.as_ref()).unwrap().is_some() {
            named += 1;
            assert_eq!(known.len(), 1, "killed after {operations} operations");
        } else if known.len() == 1 {
            nameless = Some(killed);
        }
    }
    assert!(named > 0);
    // Without the address of another node, it still founds no cluster of its own.
    let again = NodeConfig { join: Vec::new(), ..config(&nameless.unwrap()) };
    assert_eq!(ClusterNode::start(again).unwrap().cluster(), cluster.node(1).cluster());
}
