//! Returning the space of deleted values to the file system, and converting the state of an earlier release.
//!
//! `state/blobs/reclaim.rs` has the single steps. Their callers hold the lock of vacuums, as a copy of the state file
//! does not notice values that move.

use std::{sync::Arc, time::Duration};

use openraft::{AsyncRuntime as _, Instant as _};

use super::Node;
use crate::{
    data_directory::allow_blob_files,
    error::StorageError,
    runtime::{self, Instant, Runtime},
    state::{Effort, Method, STEP_BYTES, Survey},
};

/// The time between two turns in the background.
const EVERY: Duration = Duration::from_secs(1);
/// The time for which a node runs before it converts: a short command is not slowed down.
const CONVERT_AFTER: Duration = Duration::from_secs(30);
/// The steps of a conversion in one turn.
const CONVERT_STEPS: usize = 16;
/// The time between two checks whether older views have ended.
const POLL_EVERY: Duration = Duration::from_millis(5);
/// The longest wait for older views, such as a snapshot that is being sent.
const READERS_TIMEOUT: Duration = Duration::from_mins(10);

impl Node {
    /// Lets the node store large values in blob files, after which no earlier release opens its directory.
    pub(crate) fn enable_blob_files(&self) {
        let config = &self.shared.config;
        if self.store().blobs.file_bytes().is_none()
            // On a full disk the values stay in the state file, and a later call tries again.
            && allow_blob_files(self.shared.health.directory(), config.disk.as_ref()).is_ok()
        {
            self.store().blobs.enable(config.blob_file_bytes());
        }
    }

    /// Begins to reclaim space in the background; that ends with the node.
    pub(super) fn start_reclaiming(self: &Arc<Self>) {
        let (node, begun) = (Arc::downgrade(self), Instant::now());
        drop(Runtime::spawn(async move {
            while let Some(node) = Self::next_turn(&node, EVERY).await {
                if let Err(error) = node.reclaim_turn(begun.elapsed() >= CONVERT_AFTER).await {
                    tracing::debug!(%error, "space is reclaimed later");
                    node.store().blobs.note_deletions();
                }
            }
        }));
    }

    /// Does the work of one turn in the background.
    pub(super) async fn reclaim_turn(self: &Arc<Self>, may_convert: bool) -> Result<(), StorageError> {
        let Ok(_turn) = self.vacuums.running.try_lock() else { return Ok(()) };
        self.check_running()?;
        let store = self.store();
        if store.blobs.take_deletions() || self.shared.health.is_full() {
            self.reclaim(Effort::Background).await?;
        }
        if !may_convert || self.damage().is_some() {
            return Ok(());
        }
        if store.is_unconverted()? {
            // Until the state file is rewritten, each converted value takes its space twice; loads need some too.
            self.check_room(store.view()?.state_data_bytes()?.saturating_mul(2))?;
            self.convert(CONVERT_STEPS).await?;
            if !store.is_unconverted()? {
                tracing::info!("all large values have moved to blob files");
            }
            return Ok(());
        }
        let (free, all) = (self.shared.health.reusable_bytes(), store.pages().allocated_bytes()?);
        if free >= self.shared.config.blob_file_bytes() / 2 && free >= all - all / 8 {
            self.replace_state(self.copy_state().await?).await?;
        }
        Ok(())
    }

    /// Returns the space that can be had at once, for a write that the disk would refuse.
    pub(super) async fn make_room(&self) {
        const TIMEOUT: Duration = Duration::from_secs(2);
        let Some(node) = self.this.upgrade() else { return };
        let reclaimed = Runtime::spawn(async move {
            node.purge_logs().await;
            if let Ok(_turn) = Runtime::timeout(TIMEOUT, node.vacuums.running.lock()).await
                && node.check_running().is_ok()
            {
                let _still_full = node.reclaim(Effort::Quick).await;
            }
        });
        let _goes_on = Runtime::timeout(TIMEOUT, reclaimed).await;
    }

    /// Converts the next values; returns whether all are converted.
    async fn convert(&self, steps: usize) -> Result<bool, StorageError> {
        for _ in 0..steps {
            if !self.store().is_unconverted()? {
                return Ok(true);
            }
            self.check_running()?;
            self.check_room(STEP_BYTES.min(self.store().view()?.state_data_bytes()?))?;
            self.shared.applier.run(|store| store.convert_step()).await?;
        }
        // The next steps take the pages that these have freed, and a crash loses little.
        self.shared.applier.checkpoint().await.map(|_| false)
    }

    /// Converts all values, also on a disk that has no space for a second copy of them.
    pub(super) async fn convert_all(&self) -> Result<(), StorageError> {
        loop {
            let is_done = match self.convert(CONVERT_STEPS).await {
                Err(error) if error.is_full() => {
                    // Compaction in place needs no second file. It fails while others read.
                    let _in_use = self.shared.applier.compact().await;
                    self.convert(1).await?
                }
                converted => converted?,
            };
            if is_done {
                return Ok(());
            }
        }
    }

    /// Returns the space of deleted values, as far as an effort allows.
    pub(super) async fn reclaim(self: &Arc<Self>, effort: Effort) -> Result<(), StorageError> {
        let (store, is_full) = (Arc::clone(self.store()), self.shared.health.is_full());
        let choice = runtime::blocking(move || store.view()?.choose_files(effort, is_full)).await?;
        if let Some(number) = choice.file_to_end {
            self.shared.applier.run(move |store| store.end_blob_file(number)).await?;
        }
        for files in choice.rounds {
            let node = Arc::clone(self);
            let surveys =
                runtime::blocking(move || node.store().view()?.survey(&files, &|| node.proceed(effort)));
            let is_moved = |survey: &Survey| survey.method != Method::Erase && !survey.is_empty();
            let (moved, others): (Vec<_>, Vec<_>) = surveys.await?.into_iter().partition(is_moved);
            self.erase(others, effort).await?;
            for survey in moved {
                let survey = match self.check_room(survey.live_bytes()) {
                    Ok(()) => self.evacuate(survey, effort).await?,
                    Err(error) if survey.method == Method::Reencrypt => return Err(error),
                    Err(_) => survey,
                };
                self.erase(vec![survey], effort).await?;
            }
        }
        Ok(())
    }

    /// Returns the space of all deleted values, without a copy of the state file.
    pub(crate) async fn compact(self: &Arc<Self>) -> Result<(), StorageError> {
        let _turn = self.vacuums.running.lock().await;
        self.reclaim(Effort::Complete).await?;
        self.shared.applier.compact().await
    }

    /// Fails if the node stops, except for quick work, which is also part of stopping.
    fn proceed(&self, effort: Effort) -> Result<(), StorageError> {
        if effort == Effort::Quick { Ok(()) } else { self.check_running() }
    }

    /// Copies the live values of a file to the current one, and returns its survey without them.
    async fn evacuate(&self, mut survey: Survey, effort: Effort) -> Result<Survey, StorageError> {
        while !survey.is_empty() {
            self.proceed(effort)?;
            let store = Arc::clone(self.store());
            let moved;
            (moved, survey) =
                runtime::blocking(move || Ok((survey.read_step(&store.blobs)?, survey))).await?;
            self.shared.applier.run(move |store| store.move_values(&moved)).await?;
        }
        Ok(survey)
    }

    /// Erases the dead bytes of files, once neither a crash nor a reader can bring them back into use (BLOB-2).
    async fn erase(self: &Arc<Self>, surveys: Vec<Survey>, effort: Effort) -> Result<(), StorageError> {
        if surveys.is_empty() {
            return Ok(());
        }
        let (readers, begun) = (self.store().older_readers(), Instant::now());
        self.shared.applier.checkpoint().await?;
        while !readers.have_ended() {
            self.check_running()?;
            if begun.elapsed() > READERS_TIMEOUT {
                let reason = "a read that began before the deletion has not ended".into();
                return Err(StorageError::Unavailable { reason });
            }
            Runtime::sleep(POLL_EVERY).await;
        }
        let node = Arc::clone(self);
        let erase = move || node.store().erase(&surveys, &|| node.proceed(effort)).map(|()| surveys);
        let surveys = runtime::blocking(erase).await?;
        self.shared.applier.run(move |store| store.record_erasure(&surveys)).await
    }
}
