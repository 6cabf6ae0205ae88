//! Asks one node to have all nodes vacuum their files, and waits for the results.

use std::time::Duration;

use openraft::AsyncRuntime as _;

use super::Client;
use crate::{
    error::StorageError,
    range::Space,
    rpc::{Failure, NodeVacuum, Reply, Request, decode_vacuums},
    runtime::{self, Runtime},
};

const POLL_EVERY: Duration = Duration::from_millis(25);

impl Client {
    pub(crate) async fn vacuum(&self) -> Result<Vec<NodeVacuum>, StorageError> {
        let request = Request::Vacuum { ticket: runtime::random(), everywhere: true };
        let mut retry = self.retry();
        let mut coordinator = self.local.as_ref().map(|local| local.id());
        loop {
            let node = match coordinator {
                Some(node) => node,
                None => {
                    let nodes = self.locate(Space::User, b"", &mut retry).await?.nodes;
                    let turn = usize::try_from(self.next_turn()).unwrap_or(0);
                    nodes.get(turn % nodes.len().max(1)).copied().ok_or_else(|| retry.expired())?
                }
            };
            let reason = match self.send(node, request.clone(), self.config.attempt_timeout).await {
                Ok(Ok(Reply::Bytes(bytes))) => {
                    return decode_vacuums(bytes).map_err(|_| StorageError::unexpected_reply());
                }
                Ok(Ok(_)) => {
                    (coordinator, retry) = (Some(node), self.retry());
                    Runtime::sleep(POLL_EVERY).await;
                    continue;
                }
                Ok(Err(Failure::Invalid(_))) => format!("node {node} runs a version without VACUUM"),
                Ok(Err(_)) => format!("node {node} is stopping"),
                Err(error) => error.to_string(),
            };
            coordinator = None;
            retry.wait(reason).await?;
        }
    }
}
