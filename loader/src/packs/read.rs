//! Reading single values from packs, through the caches.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    ops::Range,
    path::PathBuf,
    sync::{Arc, OnceLock},
    thread,
};

use bytes::Bytes;
use genomdb_layout::{
    key::Key,
    pack::{PackFooter, PackManifest, PackSummary},
};
use genomdb_storage::{Keyring, Storage, StorageError, ValueStore};
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};

use super::{OpenUrl, PackDirectory, Target, cache::SegmentCache};
use crate::is_url;

/// The unit in which packs are fetched and cached.
const SEGMENT_BYTES: u64 = 256 << 10;
/// The most requests of one read that are in flight.
const REQUESTS_MAX: usize = 8;
/// The bytes before the last footer of an attached source that are fetched with it: they hold the root of the index.
const INDEX_BYTES: u64 = 64 << 10;
/// The most footers in memory.
const FOOTERS_MAX: usize = 256;

/// The open targets and the caches of one store, or the caches of one attached location.
#[derive(Debug, Default)]
pub(crate) struct Tiers {
    open_url: OnceLock<OpenUrl>,
    cache: OnceLock<SegmentCache>,
    targets: Mutex<HashMap<String, Arc<Target>>>,
    footers: Mutex<HashMap<u128, Arc<PackFooter>>>,
    /// The address of the attached location.
    attached: Option<String>,
}

impl Tiers {
    /// Returns the caches of an attached location. Only a URL has one of segments, in a directory.
    pub(crate) fn for_location(address: &str, cache: Option<PathBuf>, keys: Option<&Keyring>) -> Arc<Self> {
        let own = Self { attached: Some(address.to_owned()), ..Self::default() };
        if let Some(directory) = cache.filter(|_| is_url(address)) {
            own.cache.get_or_init(|| SegmentCache::new(directory, keys.cloned()));
        }
        Arc::new(own)
    }

    /// Whether a read costs no round trip.
    pub(crate) fn is_local(&self) -> bool {
        self.attached.as_ref().is_some_and(|address| !is_url(address))
    }

    /// Returns the name of a segment in the cache. A stranger could forge the checksum of another location's pack.
    fn cache_file(&self, checksum: u128, number: u64) -> String {
        let of_location = self.attached.as_ref().and_then(|address| {
            let hash = Sha256::new().chain_update(address).chain_update(checksum.to_le_bytes()).finalize();
            hash.first_chunk().copied().map(u128::from_le_bytes)
        });
        format!("{:032x}-{number}", of_location.unwrap_or(checksum))
    }

    /// Returns what [`Tiers::keep_manifest`] has cached, if it is still there.
    pub(crate) fn cached_manifest(&self) -> Option<Bytes> {
        self.cache.get()?.get(&self.cache_file(0, u64::MAX))
    }

    pub(crate) fn keep_manifest(&self, bytes: &[u8]) {
        self.cache.get().inspect(|cache| cache.put(&self.cache_file(0, u64::MAX), bytes));
    }

    /// Sets the way to object stores and the directory and the keys of the cache; the first call counts.
    pub(crate) fn configure(&self, open_url: OpenUrl, cache: Option<PathBuf>, keys: Option<&Keyring>) {
        self.open_url.get_or_init(|| open_url);
        if let Some(directory) = cache {
            self.cache.get_or_init(|| SegmentCache::new(directory, keys.cloned()));
        }
    }

    pub(crate) fn target(&self, storage: &Storage, address: &str) -> Result<Arc<Target>, StorageError> {
        let mut targets = self.targets.lock();
        if let Some(target) = targets.get(address) {
            return Ok(Arc::clone(target));
        }
        let target = Target::open(address, self.open_url.get().copied())?.for_store(storage);
        targets.insert(address.to_owned(), Arc::clone(&target));
        Ok(target)
    }
}

/// The packs of one source as a store of values.
#[derive(Debug)]
pub(crate) struct PackReader {
    pub(crate) tiers: Arc<Tiers>,
    pub(crate) directory: PackDirectory,
    pub(crate) manifest: PackManifest,
}

impl ValueStore for PackReader {
    fn values(&self, keys: &[Bytes]) -> Result<Vec<Option<Bytes>>, StorageError> {
        let mut by_pack: BTreeMap<u128, (&PackSummary, Vec<_>)> = BTreeMap::new();
        for (position, key) in
            keys.iter().enumerate().filter_map(|(position, key)| Some((position, Key::from_bytes(key).ok()?)))
        {
            if let Some(pack) = self.manifest.pack_of(key) {
                by_pack.entry(pack.checksum).or_insert_with(|| (pack, Vec::new())).1.push((position, key));
            }
        }
        // A cached segment may be damaged.
        let read = |(pack, keys): &(&PackSummary, Vec<_>)| {
            self.read_pack(pack, keys, true).or_else(|error| match error {
                StorageError::Corrupt { .. } => {
                    self.directory.target.check_key(&self.directory.name_of(pack))?;
                    self.read_pack(pack, keys, false)
                }
                error => Err(error),
            })
        };
        let found = requested(&Vec::from_iter(by_pack.into_values()), self.tiers.is_local(), read)?;
        let mut found: HashMap<_, _> = found.into_iter().flatten().collect();
        Ok((0..keys.len()).map(|position| found.remove(&position)).collect())
    }
}

impl PackReader {
    fn read_pack(
        &self,
        pack: &PackSummary,
        keys: &[(usize, Key)],
        is_cached: bool,
    ) -> Result<Vec<(usize, Bytes)>, StorageError> {
        let damaged = |error| self.directory.target.damaged(&self.directory.name_of(pack), &error);
        let known = self.tiers.footers.lock().get(&pack.checksum).cloned();
        let footer = match known {
            Some(footer) => footer,
            None => {
                let (range, is_last) = (pack.footer_range(), self.manifest.0.last() == Some(pack));
                let has_index = is_last && self.tiers.attached.is_some() && self.tiers.cache.get().is_some();
                let index = has_index.then(|| range.start.saturating_sub(INDEX_BYTES)..range.start);
                let parts = self.parts(pack, &Vec::from_iter(index.iter().chain([&range])), is_cached)?;
                let footer = pack.footer(&parts.last().cloned().unwrap_or_default());
                let (footer, mut footers) = (Arc::new(footer.map_err(damaged)?), self.tiers.footers.lock());
                if footers.len() >= FOOTERS_MAX {
                    footers.clear();
                }
                footers.insert(pack.checksum, Arc::clone(&footer));
                footer
            }
        };
        let values: Vec<_> =
            keys.iter().filter_map(|(position, key)| Some((*position, footer.find(*key)?))).collect();
        let parts =
            self.parts(pack, &Vec::from_iter(values.iter().map(|(_, value)| &value.range)), is_cached)?;
        let values = values.iter().zip(parts);
        values.map(|((position, value), part)| Ok((*position, value.check(part).map_err(damaged)?))).collect()
    }

    /// Returns ranges of a pack; a truncated one gives fewer bytes.
    fn parts(
        &self,
        pack: &PackSummary,
        ranges: &[&Range<u64>],
        is_cached: bool,
    ) -> Result<Vec<Bytes>, StorageError> {
        if self.tiers.is_local() {
            let name = self.directory.name_of(pack);
            return ranges
                .iter()
                .map(|&range| self.directory.target.get_part(&name, range.clone()))
                .collect();
        }
        let segments = self.segments(pack, ranges.iter().copied(), is_cached)?;
        Ok(ranges.iter().map(|range| cut(&segments, range)).collect())
    }

    /// Returns the segments that hold ranges of a pack, by number. Adjacent ones are fetched in one request.
    fn segments<'r>(
        &self,
        pack: &PackSummary,
        ranges: impl IntoIterator<Item = &'r Range<u64>>,
        is_cached: bool,
    ) -> Result<HashMap<u64, Bytes>, StorageError> {
        let (cache, name) = (self.tiers.cache.get(), self.directory.name_of(pack));
        let file = |number: u64| self.tiers.cache_file(pack.checksum, number);
        let (mut segments, mut runs) = (HashMap::new(), Vec::<Range<u64>>::new());
        for number in ranges.into_iter().flat_map(numbers).collect::<BTreeSet<_>>() {
            match (cache.filter(|_| is_cached).and_then(|cache| cache.get(&file(number))), runs.last_mut()) {
                (Some(bytes), _) => drop(segments.insert(number, bytes)),
                (None, Some(run)) if run.end == number => run.end += 1,
                (None, _) => runs.push(number..number + 1),
            }
        }
        let fetch = |run: &Range<u64>| {
            self.directory
                .target
                .get_part(&name, run.start * SEGMENT_BYTES..pack.bytes.min(run.end * SEGMENT_BYTES))
        };
        for (run, mut rest) in runs.iter().zip(requested(&runs, false, fetch)?) {
            for number in run.clone() {
                let segment = rest.split_to(rest.len().min(SEGMENT_BYTES as usize));
                cache.inspect(|cache| cache.put(&file(number), &segment));
                segments.insert(number, segment);
            }
        }
        Ok(segments)
    }
}

/// Reads something for each item: in turn if that `is_local`, and otherwise several at a time.
pub(crate) fn requested<I: Sync, T: Send, E: Send>(
    items: &[I],
    is_local: bool,
    read: impl Fn(&I) -> Result<T, E> + Sync,
) -> Result<Vec<T>, E> {
    items
        .chunks(if is_local { 1 } else { REQUESTS_MAX })
        .flat_map(|items| in_parallel(items, &read))
        .collect()
}

fn in_parallel<I: Sync, T: Send>(items: &[I], run: impl Fn(&I) -> T + Sync) -> Vec<T> {
    let Some((first, others)) = items.split_first() else { return Vec::new() };
    thread::scope(|scope| {
        let others: Vec<_> = others.iter().map(|item| scope.spawn(|| run(item))).collect();
        let others = others
            .into_iter()
            .map(|other| other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        std::iter::once(run(first)).chain(others).collect()
    })
}

fn numbers(range: &Range<u64>) -> Range<u64> {
    range.start / SEGMENT_BYTES..range.end.div_ceil(SEGMENT_BYTES)
}

/// Returns the bytes of a range; fewer if a segment is short.
fn cut(segments: &HashMap<u64, Bytes>, range: &Range<u64>) -> Bytes {
    let part = |number: u64| {
        let segment = segments.get(&number)?;
        let within =
            |offset: u64| offset.saturating_sub(number * SEGMENT_BYTES).min(segment.len() as u64) as usize;
        segment.get(within(range.start)..within(range.end))
    };
    numbers(range).filter_map(part).collect::<Vec<_>>().concat().into()
}
