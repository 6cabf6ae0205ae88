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

use super::{OpenUrl, PackFolder, Target, cache::SegmentCache};

/// The unit in which packs are fetched and cached.
const SEGMENT_BYTES: u64 = 256 << 10;
/// The most requests of one read that are in flight.
const REQUESTS_MAX: usize = 8;
/// The most footers in memory.
const FOOTERS_MAX: usize = 256;

/// The open targets and the caches of one store.
#[derive(Debug, Default)]
pub(crate) struct Tiers {
    open_url: OnceLock<OpenUrl>,
    cache: OnceLock<SegmentCache>,
    targets: Mutex<HashMap<String, Arc<Target>>>,
    footers: Mutex<HashMap<u128, Arc<PackFooter>>>,
}

impl Tiers {
    /// Sets the way to object stores and the folder and the keys of the cache; the first call counts.
    pub(crate) fn configure(&self, open_url: OpenUrl, cache: Option<PathBuf>, keys: Option<&Keyring>) {
        self.open_url.get_or_init(|| open_url);
        if let Some(folder) = cache {
            self.cache.get_or_init(|| SegmentCache::new(folder, keys.cloned()));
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
    pub(crate) folder: PackFolder,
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
        let mut found = HashMap::new();
        for (pack, keys) in by_pack.into_values() {
            // A cached segment may be damaged.
            found.extend(self.of_pack(pack, &keys, true).or_else(|error| match error {
                StorageError::Corrupt { .. } => {
                    self.folder.target.check_key(&self.folder.name_of(pack))?;
                    self.of_pack(pack, &keys, false)
                }
                error => Err(error),
            })?);
        }
        Ok((0..keys.len()).map(|position| found.remove(&position)).collect())
    }
}

impl PackReader {
    fn of_pack(
        &self,
        pack: &PackSummary,
        keys: &[(usize, Key)],
        is_cached: bool,
    ) -> Result<Vec<(usize, Bytes)>, StorageError> {
        let damaged = |error| self.folder.target.damaged(&self.folder.name_of(pack), &error);
        let known = self.tiers.footers.lock().get(&pack.checksum).cloned();
        let footer = match known {
            Some(footer) => footer,
            None => {
                let range = pack.footer_range();
                let footer = pack.footer(&cut(&self.segments(pack, [&range], is_cached)?, &range));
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
        let segments = self.segments(pack, values.iter().map(|(_, value)| &value.range), is_cached)?;
        values
            .iter()
            .map(|(position, value)| {
                Ok((*position, value.check(cut(&segments, &value.range)).map_err(damaged)?))
            })
            .collect()
    }

    /// Returns the segments that hold ranges of a pack, by number. Adjacent ones are fetched in one request.
    fn segments<'r>(
        &self,
        pack: &PackSummary,
        ranges: impl IntoIterator<Item = &'r Range<u64>>,
        is_cached: bool,
    ) -> Result<HashMap<u64, Bytes>, StorageError> {
        let (cache, name) = (self.tiers.cache.get(), self.folder.name_of(pack));
        let file = |number: u64| format!("{:032x}-{number}", pack.checksum);
        let (mut segments, mut runs) = (HashMap::new(), Vec::<Range<u64>>::new());
        for number in ranges.into_iter().flat_map(numbers).collect::<BTreeSet<_>>() {
            match (cache.filter(|_| is_cached).and_then(|cache| cache.get(&file(number))), runs.last_mut()) {
                (Some(bytes), _) => drop(segments.insert(number, bytes)),
                (None, Some(run)) if run.end == number => run.end += 1,
                (None, _) => runs.push(number..number + 1),
            }
        }
        let fetch = |run: &Range<u64>| {
            self.folder
                .target
                .get_part(&name, run.start * SEGMENT_BYTES..pack.bytes.min(run.end * SEGMENT_BYTES))
        };
        for runs in runs.chunks(REQUESTS_MAX) {
            for (run, bytes) in runs.iter().zip(in_parallel(runs, fetch)) {
                let mut rest = bytes?;
                for number in run.clone() {
                    let segment = rest.split_to(rest.len().min(SEGMENT_BYTES as usize));
                    cache.inspect(|cache| cache.put(&file(number), &segment));
                    segments.insert(number, segment);
                }
            }
        }
        Ok(segments)
    }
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
