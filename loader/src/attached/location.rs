//! The present version of a publication or of another data directory, with its sources mounted.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use genomdb_layout::{catalog::Catalog, pack::Publication};
use genomdb_storage::StorageError;

use super::{directory::Directory, files};
use crate::{
    LoadError, OpenUrl, Target, TieredStorage,
    catalog::attachments::Location,
    clock::now_ms,
    is_url, mounts,
    packs::{
        PackDirectory, Tiers, is_absent,
        markers::{MANIFEST, PACKS},
    },
    redacted,
};

/// The time for which the manifest of a URL is used without asking again.
const FRESH_MS: u64 = 10_000;

#[derive(Debug)]
struct Published {
    address: String,
    open_url: Option<OpenUrl>,
    target: Arc<Target>,
    tiers: Arc<Tiers>,
    /// The last manifest, the time of its request, and its catalog with mounted sources.
    seen: Option<(Bytes, u64, Arc<Catalog>)>,
}

pub(super) fn open(
    own: &TieredStorage,
    address: &str,
    config: Option<&(OpenUrl, Option<PathBuf>)>,
) -> Result<Box<dyn Location>, LoadError> {
    if is_data_directory(address) {
        return Ok(Box::new(Directory::open(own, address)?));
    }
    let (open_url, cache) = (config.map(|(open, _)| *open), config.and_then(|(_, cache)| cache.clone()));
    let (target, tiers) =
        (files::target(address, open_url), Tiers::for_location(address, cache, own.config().disk.keys()));
    Ok(Box::new(Published { address: address.to_owned(), open_url, target, tiers, seen: None }))
}

fn is_data_directory(address: &str) -> bool {
    !is_url(address) && Path::new(address).join("FORMAT").is_file()
}

impl Location for Published {
    fn is_replaced(&self) -> bool {
        is_data_directory(&self.address)
    }

    fn read(&mut self, own: &TieredStorage, refreshes: bool) -> Result<Arc<Catalog>, LoadError> {
        let (now, may_be_old) = (now_ms(), !refreshes && is_url(&self.address));
        let is_fresh =
            |time_ms: u64| may_be_old && now.checked_sub(time_ms).is_some_and(|age| age < FRESH_MS);
        if let Some((.., catalog)) = self.seen.as_ref().filter(|(_, time_ms, _)| is_fresh(*time_ms)) {
            return Ok(Arc::clone(catalog));
        }
        let cached = self.tiers.cached_manifest().and_then(|cached| {
            let (time_ms, bytes) = cached.split_first_chunk()?;
            Some((cached.slice_ref(bytes), u64::from_le_bytes(*time_ms)))
        });
        // The cache may be damaged.
        if let Some((bytes, time_ms)) = cached.filter(|(_, time_ms)| is_fresh(*time_ms))
            && let Ok(catalog) = self.take(own, bytes, time_ms)
        {
            return Ok(catalog);
        }
        let bytes = self.target.get_raw(MANIFEST, Some(0..Publication::BYTES_MAX)).map_err(|error| match is_absent(&error) {
            true => LoadError::refused(format!(
                "{} is neither a publication nor a data directory; `genomdb publish` writes a publication",
                redacted(&self.address)
            )),
            false => error.into(),
        })?;
        let catalog = self.take(own, bytes.clone(), now)?;
        self.tiers.keep_manifest(&[&now.to_le_bytes()[..], &bytes].concat());
        Ok(catalog)
    }
}

impl Published {
    /// Returns the catalog of a manifest, and mounts its sources unless it is the last one.
    fn take(
        &mut self,
        own: &TieredStorage,
        bytes: Bytes,
        time_ms: u64,
    ) -> Result<Arc<Catalog>, StorageError> {
        let catalog = match self.seen.as_ref().filter(|(known, ..)| *known == bytes) {
            Some((.., catalog)) => Arc::clone(catalog),
            None => {
                let publication =
                    Publication::from_bytes(&bytes).map_err(|error| self.target.damaged(MANIFEST, &error))?;
                // The publisher may have replaced a damaged pack that is open.
                if self.tiers.is_local() {
                    self.target = files::target(&self.address, self.open_url);
                }
                let directory = PackDirectory { target: Arc::clone(&self.target), path: PACKS.to_owned() };
                Arc::new(mounts::mount_packs(
                    &own.mounts,
                    &self.address,
                    &publication,
                    (&self.tiers, &directory),
                ))
            }
        };
        self.seen = Some((bytes, time_ms, Arc::clone(&catalog)));
        Ok(catalog)
    }
}
