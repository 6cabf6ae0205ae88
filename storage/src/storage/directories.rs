//! Telling the directories of a store's own nodes from copies of them.

use std::path::Path;

use super::Storage;
use crate::{cluster::PeersFile, data_directory::lock_text, node::NodeIdentity, range::NodeId};

impl Storage {
    /// Whether a data directory is that of one node among several.
    pub fn has_peers(&self, directory: &Path) -> bool {
        PeersFile::open(directory, NodeId(0), &self.config().disk)
            .is_ok_and(|peers| !peers.known().is_empty())
    }

    /// Whether a node of this store runs in a directory of this machine; false if it does not respond. Blocks.
    pub fn runs_in(&self, directory: &Path) -> bool {
        let disk = self.config().disk.as_ref();
        let Ok(Some(identity)) = NodeIdentity::read(directory, disk) else { return false };
        let versions = self.block_on(self.with_client(|client| async move {
            client.wait_for_connection(client.config.request_timeout).await?;
            Ok(client.versions(&[identity.node]).await)
        }));
        // A copy has the identity of its original, but another process has locked it.
        let version = versions.ok().and_then(|mut versions| versions.pop()?.1);
        version.is_some_and(|version| !version.lock.is_empty() && version.lock == lock_text(directory, disk))
    }
}
