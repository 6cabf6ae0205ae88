//! Five nodes with three replicas in this process, which reach each other by gRPC and divide every query that they can.

use std::{path::Path, sync::Arc, time::Duration};

use genomdb_engine::{Config, Node, Observer, Principal, Silent, Statement, StatementResult};
use genomdb_layout::catalog::LeaseEntry;
use genomdb_storage::{ClusterNode, NodeConfig, NodeId, Timestamp, WriteBatch};
use genomdb_test_support::{PATIENCE, Wait};

pub(crate) struct FiveNodes {
    /// The first one coordinates.
    nodes: Vec<Arc<Node>>,
    members: Vec<ClusterNode>,
}

/// Returns the configuration with which even small tables have many blocks.
pub(crate) fn small_blocks() -> Config {
    let mut config = Config::default();
    (config.loader.block.records_max, config.loader.chunk_bytes) = (40, 256);
    config
}

impl FiveNodes {
    /// Starts the nodes; their ranges are so small that they split and move while the queries run.
    pub(crate) fn start(directory: &Path) -> Self {
        let (mut nodes, mut members) = (Vec::new(), Vec::<ClusterNode>::new());
        let mut config = small_blocks();
        config.settings.insert("query.distributed".to_owned(), "always".to_owned());
        for id in 1..=5 {
            let folder = directory.join(format!("node{id}"));
            let mut member = NodeConfig::new(&folder);
            (member.node, member.report_every) = (Some(NodeId(id)), Duration::from_millis(250));
            member.join.extend(members.first().map(|first| first.address().to_string()));
            // On a busy machine, a leader may not hear its followers for longer than a request is usually repeated.
            member.storage.request_timeout = PATIENCE;
            member.placement.range_bytes_max = 128 << 10;
            (member.placement.moves_per_minute_max, member.placement.disk_used_percent_max) = (600, 99);
            let member = ClusterNode::start(member).unwrap();
            let node = Arc::new(Node::within(&member, &folder, &config).unwrap());
            node.work_for(&member);
            nodes.push(node);
            members.push(member);
        }
        let (cluster, wait) = (Self { nodes, members }, Wait::new());
        let admin = cluster.node().storage().admin().unwrap();
        while admin.survey().is_ok_and(|status| status.under_replicated > 0) {
            wait.pause("the ranges get no replicas");
        }
        cluster
    }

    pub(crate) fn node(&self) -> &Arc<Node> {
        self.nodes.first().unwrap()
    }

    /// Returns how many queries have run in several stages.
    pub(crate) fn divided(&self) -> u64 {
        self.node().distribution_counts().coordinated
    }

    /// Drops all views, tables and datasets.
    pub(crate) async fn clear(&self) {
        let (node, observer) = (self.node(), Arc::new(Silent) as Arc<dyn Observer>);
        let (catalog, session) = (node.catalog().await.unwrap(), node.session(Principal::local()));
        let quoted = |name: &str| format!("\"{}\"", name.replace('"', "\"\""));
        let drop = |kind, dataset: &str, name: &str| {
            format!("DROP {kind} IF EXISTS {}.{} CASCADE", quoted(dataset), quoted(name))
        };
        let views = catalog.views.iter().map(|view| drop("VIEW", &view.dataset, &view.name));
        let tables = catalog.tables.iter().rev().map(|table| drop("TABLE", &table.dataset, &table.name));
        let datasets = catalog
            .datasets
            .iter()
            .filter(|name| *name != "main")
            .map(|name| format!("DROP DATASET {}", quoted(name)));
        for text in views.chain(tables).chain(datasets).collect::<Vec<_>>() {
            let done = node.query(&session, &Statement::parse(&text).unwrap(), &observer).await;
            assert!(matches!(done, Ok(StatementResult::Done(_))), "{text}: {:?}", done.err());
        }
    }
}

impl Drop for FiveNodes {
    fn drop(&mut self) {
        for member in &self.members {
            let _stopped = member.stop();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn vacuum_waits_for_a_node_that_erases_the_same_source() {
    let directory = tempfile::tempdir().unwrap();
    let member = ClusterNode::start(NodeConfig::new(directory.path())).unwrap();
    let node = Arc::new(Node::within(&member, directory.path(), &Config::default()).unwrap());
    let (session, observer) = (node.session(Principal::local()), Arc::new(Silent) as Arc<dyn Observer>);
    let run =
        async |text: &str| node.query(&session, &Statement::parse(text).unwrap(), &observer).await.map(drop);
    run("CREATE TABLE t AS SELECT 1 AS n").await.unwrap();
    let table = Arc::clone(node.catalog().await.unwrap().tables.first().unwrap());
    run("DROP TABLE t").await.unwrap();
    let key = LeaseEntry::key(table.id, table.sources.first().unwrap().id).to_bytes();
    let (mut lease, end) = (WriteBatch::new(), Timestamp(node.storage().now().0 + 2000));
    lease.put_until(key, LeaseEntry { holder: 1, makes: None }.to_bytes(), end);
    tokio::task::block_in_place(|| node.storage().write_blocking(lease)).unwrap();
    run("VACUUM").await.unwrap();
}
