//! Vacuum: a node clears its blob files, copies its state file and renews its log, so that no file holds deleted values.

use std::{collections::VecDeque, io, path::Path, sync::Arc, time::Duration};

use futures_util::future::{FutureExt as _, join_all, try_join_all};
use openraft::{AsyncRuntime as _, Instant as _};
use parking_lot::Mutex;

use super::{Node, WAKES_MAX};
use crate::{
    data_directory::keys,
    disk::Disk,
    error::StorageError,
    network::Lane,
    quarantine,
    range::{NodeId, RangeId},
    rpc::{Failure, NodeVacuum, ReadMode, Reply, Request, decode_result, decode_vacuums, encode_vacuums},
    runtime::{self, Instant, Runtime},
    state::{Effort, Rewrite},
};

/// The time between two checks whether a step has ended.
const POLL_EVERY: Duration = Duration::from_millis(25);
/// The most passes over the changed ranges while writes go on.
const PASSES_MAX: usize = 8;
/// The number of finished vacuums whose results are kept for their callers.
const RESULTS_MAX: usize = 32;

/// The vacuums of a node.
#[derive(Default)]
pub(super) struct Vacuums {
    /// Each ticket, with its result once it has ended.
    tickets: Mutex<VecDeque<(u64, Option<Vec<NodeVacuum>>)>>,
    /// Held while files are rewritten or space is reclaimed.
    pub(super) running: tokio::sync::Mutex<()>,
}

impl Node {
    /// Starts the vacuum of a new ticket; returns [`Reply::Done`] until it has ended, and then its results.
    pub(super) fn vacuum_of(&self, ticket: u64, everywhere: bool) -> Result<Reply, Failure> {
        let mut tickets = self.vacuums.tickets.lock();
        if let Some((_, results)) = tickets.iter().find(|(known, _)| *known == ticket) {
            return Ok(results.as_ref().map_or(Reply::Done, |results| Reply::Bytes(encode_vacuums(results))));
        }
        let node = self.this.upgrade().ok_or_else(|| Failure::Busy("the node is stopping".into()))?;
        while tickets.len() >= RESULTS_MAX && tickets.pop_front_if(|(_, results)| results.is_some()).is_some()
        {
        }
        tickets.push_back((ticket, None));
        drop(Runtime::spawn(async move {
            let others = if everywhere { node.other_nodes() } else { Vec::new() };
            let others = join_all(others.into_iter().map(|other| node.vacuum_on(other)));
            let (own, mut results) = futures_util::join!(node.vacuum(), others);
            results.push(NodeVacuum { node: node.id(), bytes: own.map_err(|error| error.to_string()) });
            results.sort_by_key(|result| result.node);
            if let Some((_, slot)) =
                node.vacuums.tickets.lock().iter_mut().find(|(known, _)| *known == ticket)
            {
                *slot = Some(results);
            }
        }));
        Ok(Reply::Done)
    }

    fn other_nodes(&self) -> Vec<NodeId> {
        let placement = self.placement.read().as_ref().and_then(std::sync::Weak::upgrade);
        placement.map(|placement| placement.other_nodes()).unwrap_or_default()
    }

    /// Has another node vacuum its files, and waits for as long as it responds.
    async fn vacuum_on(&self, node: NodeId) -> NodeVacuum {
        let request = Request::Vacuum { ticket: runtime::random(), everywhere: false }.encode();
        let retry = self.shared.config.attempt_timeout;
        let mut heard = Instant::now();
        let bytes = loop {
            let reply = self.transport().call(node, Lane::Client, request.clone(), retry).await;
            match reply.map(decode_result) {
                Ok(Ok(Ok(Reply::Done))) => heard = Instant::now(),
                Ok(Ok(Ok(Reply::Bytes(bytes)))) => {
                    let result = decode_vacuums(bytes).ok().and_then(|mut results| results.pop());
                    break result
                        .map_or_else(|| Err("its response is malformed".to_owned()), |result| result.bytes);
                }
                Ok(Ok(Err(Failure::Invalid(_)))) => break Err("it runs a version without VACUUM".to_owned()),
                Ok(_) if heard.elapsed() > retry => break Err("it is stopping".to_owned()),
                Err(error) if heard.elapsed() > retry => break Err(format!("it is unreachable: {error}")),
                Ok(_) | Err(_) => {}
            }
            if self.is_stopping() {
                break Err(format!("node {} stopped before it had the result", self.id()));
            }
            Runtime::sleep(POLL_EVERY).await;
        };
        NodeVacuum { node, bytes }
    }

    /// Vacuums this node; returns the bytes of its state and log before and after.
    async fn vacuum(self: &Arc<Self>) -> Result<(u64, u64), StorageError> {
        let _turn = self.vacuums.running.lock().await;
        self.check_running()?;
        let bytes = || Ok::<_, StorageError>(self.store().allocated_bytes()? + self.shared.log.bytes());
        let before = bytes()?;
        let ranges: Vec<RangeId> = self.ranges().into_keys().collect();
        for (number, ranges) in ranges.chunks(WAKES_MAX).enumerate() {
            if number > 0 {
                // The replicas that were woken stay awake for a while.
                Runtime::sleep(self.shared.config.raft.heartbeat_interval * 2).await;
            }
            try_join_all(ranges.iter().map(|range| self.catch_up(*range))).await?;
        }
        let (disk, directory) =
            (Arc::clone(&self.shared.config.disk), self.shared.health.directory().to_owned());
        runtime::blocking(move || {
            quarantine::remove_quarantined(&directory, disk.as_ref())?;
            clear_cache(&directory.join("cache"), disk.as_ref())
        })
        .await?;
        // Renewing the log is mostly waiting, so the state is copied meanwhile, unless the copy needs the log's space.
        let renewal = self.renew_log().shared();
        if self.check_room(self.store().view()?.state_data_bytes()?).is_err() {
            renewal.clone().await?;
        }
        // Deleted values go first, as their space may be needed.
        self.reclaim(Effort::Complete).await?;
        self.convert_all().await?;
        let (renewed, copy) = futures_util::join!(renewal, self.copy_state());
        self.replace_state(renewed.and(copy)?).await?;
        // Every file that is left has the current key, which completes a rotation of keys.
        keys::list_only_current(self.shared.health.directory(), self.shared.config.disk.as_ref())?;
        Ok((before, bytes()?))
    }

    pub(super) fn check_running(&self) -> Result<(), StorageError> {
        match self.shared.health.stopped(&self.shared.log) {
            Some(error) => Err(error),
            None if self.is_stopping() => Err(StorageError::Closed),
            None => Ok(()),
        }
    }

    /// Waits until a replica has applied all acknowledged writes, or is gone.
    async fn catch_up(&self, range: RangeId) -> Result<(), StorageError> {
        let (begun, timeout) = (Instant::now(), self.shared.config.request_timeout);
        while let Ok(group) = self.use_group(range).await {
            if let Ok(Ok(())) = Runtime::timeout(timeout, self.wait_for(&group, ReadMode::Follower)).await {
                group.discard_partial_snapshot();
                break;
            }
            self.check_running()?;
            if begun.elapsed() > timeout {
                let reason = format!("its replica of range {range} does not catch up with a leader").into();
                return Err(StorageError::Unavailable { reason });
            }
            Runtime::sleep(POLL_EVERY).await;
        }
        Ok(())
    }

    /// Begins a new log segment, and purges entries until all earlier segments are deleted.
    async fn renew_log(&self) -> Result<(), StorageError> {
        let log = &self.shared.log;
        let (begun, timeout) = (Instant::now(), self.shared.config.request_timeout);
        log.renew();
        log.retried().await;
        while let Some(groups) = log.unrenewed() {
            let durable = self.shared.applier.checkpoint().await;
            for group in groups.iter().filter_map(|range| self.group(*range).ok()) {
                group.shorten_log(true).await;
            }
            self.purge_sleepers(groups.clone()).await;
            log.retried().await;
            self.check_running()?;
            if begun.elapsed() > timeout {
                durable?;
                let reason = match groups.first() {
                    Some(range) => format!("its log keeps entries of range {range} that a follower lacks"),
                    None => "its log cannot begin a new segment".to_owned(),
                };
                return Err(StorageError::Unavailable { reason: reason.into() });
            }
            Runtime::sleep(POLL_EVERY).await;
        }
        let wal = self.shared.health.directory().join("wal");
        self.shared.config.disk.sync_dir(&wal).map_err(|error| StorageError::io("sync", wal, error))
    }

    /// Copies the state file, without its free pages, while writes go on.
    pub(super) async fn copy_state(self: &Arc<Self>) -> Result<Rewrite, StorageError> {
        let bytes = self.store().view()?.state_data_bytes()?;
        if self.check_room(bytes).is_err() {
            // Compaction in place needs no second file. It fails while others read.
            let _in_use = self.shared.applier.compact().await;
            self.check_room(bytes)?;
        }
        let node = Arc::clone(self);
        runtime::blocking(move || {
            let (store, disk) = (node.store(), Arc::clone(&node.shared.config.disk));
            let (mut rewrite, mut before) = (Rewrite::begin_beside(store, disk)?, u64::MAX);
            for _ in 0..PASSES_MAX {
                let view = store.view()?;
                let pending = rewrite.pending_bytes(&view)?;
                if pending == 0 || pending > before / 2 {
                    break;
                }
                rewrite.catch_up(&view, &|| node.check_copying())?;
                before = pending;
            }
            rewrite.sync().map(|()| rewrite)
        })
        .await
    }

    /// Completes a copy of the state file, and replaces the file with it.
    pub(super) async fn replace_state(self: &Arc<Self>, copy: Rewrite) -> Result<(), StorageError> {
        let node = Arc::clone(self);
        self.shared.applier.run(move |store| copy.replace(store, &|| node.check_copying())).await?;
        self.shared.applier.checkpoint().await.map(drop)
    }

    fn check_copying(&self) -> Result<(), StorageError> {
        self.check_running().and_then(|()| self.check_room(0))
    }

    /// Checks that a copy of `bytes` leaves the reserve of the disk free.
    pub(super) fn check_room(&self, bytes: u64) -> Result<(), StorageError> {
        let (health, reserve) = (&self.shared.health, self.shared.config.disk_reserve_bytes);
        let (available, needed) = (health.free_bytes(), bytes + bytes / 8 + reserve);
        match available >= needed {
            true => Ok(()),
            false => Err(StorageError::DiskFull { path: health.directory().to_owned(), available, needed }),
        }
    }
}

/// Removes the local copies of values that are stored elsewhere.
fn clear_cache(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    let names = disk.read_dir(directory);
    let removed = names.and_then(|names| {
        let removals = names
            .iter()
            .filter(|name| crate::is_cache_file(name))
            .map(|name| disk.remove(&directory.join(name)));
        removals
            .filter_map(Result::err)
            .find(|error| error.kind() != io::ErrorKind::NotFound)
            .map_or(Ok(()), Err)
    });
    match removed {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(StorageError::io("clear", directory, error))
        }
        _ => Ok(()),
    }
}
