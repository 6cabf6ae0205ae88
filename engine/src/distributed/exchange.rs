//! The connections over which the library sends tasks and rows.

use std::sync::Arc;

use arrow::array::RecordBatch;
use async_trait::async_trait;
use datafusion::{
    common::{DataFusionError, Result, internal_datafusion_err},
    execution::TaskContext,
    physical_plan::metrics::ExecutionPlanMetricsSet,
};
use datafusion_distributed::{
    ChannelResolver, CoordinatorToWorkerMsg, ExecuteTaskRequest, GetWorkerInfoRequest, GetWorkerInfoResponse,
    MaybeEncoded, SetPlanRequest, WorkerChannel, WorkerToCoordinatorMsg,
    grpc::{BoxCloneSyncChannel, create_worker_client},
};
use futures::{StreamExt as _, TryStreamExt as _, stream::BoxStream};
use genomdb_executor::distributed::{WorkerSet, with_stage_number};
use genomdb_layout::key::TableId;
use tonic::{codegen::http::HeaderMap, transport::Channel};
use url::Url;

use super::{
    Peers,
    protocol::{Open, RUN_HEADER},
};
use crate::{Statement, error::remote::RemoteError};

/// Returns the workers of a run, as the executor needs it.
pub(crate) fn workers(open: &Open, peers: &Peers, statement: &Statement) -> WorkerSet {
    let nodes = open.team.iter().map(|member| (member.node, peers.channel(&member.address))).collect();
    let statement = statement.clone();
    let portable = move |error| {
        RemoteError::within(&error).unwrap_or_else(|| RemoteError::of(&statement.error(error))).portable()
    };
    WorkerSet {
        size: open.team.len(),
        own: open.own as usize,
        spans: open.tables.iter().map(|(table, spans)| (TableId(*table), spans.decoded())).collect(),
        channels: Arc::new(Connections { run: open.run, nodes }),
        portable: Arc::new(portable),
    }
}

struct Connections {
    run: u64,
    nodes: Vec<(u64, Channel)>,
}

#[async_trait]
impl ChannelResolver for Connections {
    async fn get_worker_client_for_url(&self, url: &Url) -> Result<Box<dyn WorkerChannel>> {
        let node = WorkerSet::index_of(url).and_then(|index| self.nodes.get(index)).cloned();
        let (node, channel) = node.ok_or_else(|| internal_datafusion_err!("{url} is not in the team"))?;
        Ok(Box::new(Connection {
            run: self.run,
            node,
            client: create_worker_client(BoxCloneSyncChannel::new(channel)),
        }))
    }
}

/// The library's client of one worker, with the run in each request and the node in each error.
struct Connection {
    run: u64,
    node: u64,
    client: Box<dyn WorkerChannel>,
}

impl Connection {
    /// Tasks make their own errors portable, so that any other is one of the node or of the way to it.
    fn blame(&self) -> impl Fn(DataFusionError) -> DataFusionError + Copy + use<> {
        let node = self.node;
        move |error| match error.find_root() {
            _ if RemoteError::within(&error).is_some() => error,
            DataFusionError::ResourcesExhausted(_) => error,
            DataFusionError::External(cause) if let Some(status) = cause.downcast_ref::<tonic::Status>() => {
                RemoteError::lost(node, &status.message()).portable()
            }
            cause => RemoteError::lost(node, cause).portable(),
        }
    }
}

#[async_trait]
impl WorkerChannel for Connection {
    async fn coordinator_channel(
        &mut self,
        mut headers: HeaderMap,
        mut request: SetPlanRequest,
        messages: BoxStream<'static, CoordinatorToWorkerMsg>,
        metrics: ExecutionPlanMetricsSet,
        context: &Arc<TaskContext>,
    ) -> Result<BoxStream<'static, Result<WorkerToCoordinatorMsg>>> {
        headers.insert(RUN_HEADER, self.run.into());
        if let MaybeEncoded::Decoded(stage) = request.plan {
            request.plan = MaybeEncoded::Decoded(with_stage_number(stage)?);
        }
        let blame = self.blame();
        let answers = self.client.coordinator_channel(headers, request, messages, metrics, context).await;
        Ok(answers.map_err(blame)?.map_err(blame).boxed())
    }

    async fn execute_task(
        &mut self,
        mut headers: HeaderMap,
        request: ExecuteTaskRequest,
        metrics: ExecutionPlanMetricsSet,
        context: &Arc<TaskContext>,
    ) -> Result<Vec<BoxStream<'static, Result<RecordBatch>>>> {
        headers.insert(RUN_HEADER, self.run.into());
        let blame = self.blame();
        let partitions = self.client.execute_task(headers, request, metrics, context).await.map_err(blame)?;
        Ok(partitions.into_iter().map(|rows| rows.map_err(blame).boxed()).collect())
    }

    async fn get_worker_info(&mut self, request: GetWorkerInfoRequest) -> Result<GetWorkerInfoResponse> {
        self.client.get_worker_info(request).await
    }
}
