//! The nodes that run the tasks of a query.

use std::{collections::BTreeMap, sync::Arc};

use datafusion::common::{DataFusionError, Result, internal_datafusion_err};
use datafusion_distributed::ChannelResolver;
use genomdb_layout::key::TableId;
use url::Url;

use crate::{TableScanExec, scan::spans::Spans};

/// The nodes that run the tasks of a query; task `i` of each stage runs on the node at index `i`.
#[derive(Clone, derive_more::Debug)]
#[debug("WorkerSet {{ size: {size:?}, own: {own:?}, .. }}")]
pub struct WorkerSet {
    /// The number of nodes.
    pub size: usize,
    /// The index of this node; any index on a coordinator.
    pub own: usize,
    /// The division of each table that the query reads.
    pub spans: BTreeMap<TableId, Arc<Spans>>,
    /// The connections to the nodes, by the URLs that [`WorkerSet::index_of`] reads.
    pub channels: Arc<dyn ChannelResolver + Send + Sync>,
    /// Converts an error of a task into one that keeps its meaning as text.
    pub portable: Arc<dyn Fn(DataFusionError) -> DataFusionError + Send + Sync>,
}

impl WorkerSet {
    /// Returns the index of the node that a URL stands for.
    pub fn index_of(url: &Url) -> Option<usize> {
        url.host_str()?.parse().ok()
    }

    /// Returns the division of the table of a scan; a file has none.
    pub(super) fn spans_of(&self, scan: &TableScanExec) -> Option<Arc<Spans>> {
        self.spans.get(&scan.table().id).filter(|_| scan.is_in_catalog()).cloned()
    }

    pub(crate) fn url(index: usize) -> Result<Url> {
        Url::parse(&format!("node://{index}")).map_err(|error| internal_datafusion_err!("{error}"))
    }
}
