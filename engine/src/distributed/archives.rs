//! Asks the nodes whether they could read the archive that a process is about to write.

use std::time::Duration;

use futures::future::join_all;
use genomdb_storage::{Keyring, Storage, StorageError};
use tonic::{Code, codegen::http::uri::PathAndQuery, transport::Channel};
use tonic_prost::ProstCodec;

use super::protocol::{self, ARCHIVE, ArchiveProbe, ArchiveVerdict};
use crate::files::Request;

/// Ends the version that a node reports, if its directory is encrypted.
pub const ENCRYPTED_SUFFIX: &str = ", encrypted";
/// The longest wait for a node, which waits for the target.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// Refuses an archive that a running node could not read, or that would be the plain text of an encrypted one. Blocks.
pub(crate) fn check_nodes(storage: &Storage, target: &str) -> Result<(), StorageError> {
    let Some(admin) = storage.admin() else { return Ok(()) };
    let (nodes, key) = (admin.status()?.nodes, storage.config().disk.keys().map(Keyring::current));
    let probe =
        ArchiveProbe { target: target.to_owned(), key: key.map(|key| key.0), is_alone: nodes.len() == 1 };
    let versions = admin.versions(&Vec::from_iter(nodes.iter().map(|node| node.id)))?;
    let probes = nodes.iter().filter_map(|node| {
        let (_, version) = versions.iter().find(|(id, _)| **id == node.id)?;
        let (id, is_encrypted) = (node.id, version.ends_with(ENCRYPTED_SUFFIX));
        let verdict = probe_node(admin.channel(&node.address), probe.clone());
        // A node of an earlier release tells only its version.
        let fault = if key.is_some() && !is_encrypted { "it has no key" } else { "" };
        Some(async move {
            (id, verdict.await.unwrap_or_else(|| ArchiveVerdict { is_encrypted, fault: fault.to_owned() }))
        })
    });
    let verdicts = Request::begin(join_all(Vec::from_iter(probes))).and_then(Request::wait);
    let refused = |reason: String| StorageError::Refused { reason: reason.into() };
    for (id, ArchiveVerdict { is_encrypted, fault }) in
        verdicts.map_err(|error| refused(error.to_string()))?
    {
        if is_encrypted && key.is_none() {
            return Err(refused(format!(
                "node {id} is encrypted, so an archive needs a key: give --encryption-key-file"
            )));
        }
        if !fault.is_empty() {
            return Err(refused(format!("node {id} could not read this archive: {fault}")));
        }
    }
    Ok(())
}

/// Returns `None` if the node does not have the method.
async fn probe_node(channel: Channel, probe: ArchiveProbe) -> Option<ArchiveVerdict> {
    let call = async {
        let mut client = protocol::client(channel).await?;
        client
            .unary(tonic::Request::new(probe), PathAndQuery::from_static(ARCHIVE), ProstCodec::default())
            .await
    };
    let fault = match tokio::time::timeout(RESPONSE_TIMEOUT, call).await {
        Ok(Ok(verdict)) => return Some(verdict.into_inner()),
        Ok(Err(status))
            if matches!(status.code(), Code::Unimplemented | Code::NotFound | Code::Unavailable) =>
        {
            return None;
        }
        Ok(Err(status)) => status.message().to_owned(),
        Err(_) => "the target does not respond".to_owned(),
    };
    Some(ArchiveVerdict { is_encrypted: false, fault })
}
