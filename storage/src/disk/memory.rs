//! A disk in memory, for a node without a directory.

use std::{
    collections::BTreeMap,
    io::{self, IoSlice},
    ops::Range,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use parking_lot::{Mutex, RwLock};

use super::{Disk, DiskFile};

const BLOCK_BYTES: u64 = 16 << 10;

/// Sparse files in memory, for one store; they end with this value.
#[derive(Debug)]
pub struct MemoryDisk {
    capacity: u64,
    free: Arc<AtomicU64>,
    files: Mutex<BTreeMap<PathBuf, Arc<MemoryFile>>>,
}

impl MemoryDisk {
    /// Returns an empty disk that is full at `capacity` bytes.
    pub fn new(capacity: u64) -> Self {
        Self { capacity, free: Arc::new(capacity.into()), files: Mutex::default() }
    }
}

impl Disk for MemoryDisk {
    fn is_volatile(&self) -> bool {
        true
    }

    fn create_dir(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn open(&self, path: &Path, create: bool) -> io::Result<Arc<dyn DiskFile>> {
        let mut files = self.files.lock();
        if !create && !files.contains_key(path) {
            return Err(io::ErrorKind::NotFound.into());
        }
        let empty = || Arc::new(MemoryFile { free: Arc::clone(&self.free), content: RwLock::default() });
        Ok(Arc::clone(files.entry(path.to_owned()).or_insert_with(empty)) as Arc<dyn DiskFile>)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>> {
        let name = |file: &PathBuf| Some(file.strip_prefix(path).ok()?.iter().next()?.to_str()?.to_owned());
        let mut names = Vec::from_iter(self.files.lock().keys().filter_map(name));
        names.dedup();
        Ok(names)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut files = self.files.lock();
        let file = files.remove(from).ok_or(io::ErrorKind::NotFound)?;
        files.insert(to.to_owned(), file);
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        Ok(self.files.lock().remove(path).map(drop).ok_or(io::ErrorKind::NotFound)?)
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn total_bytes(&self, _: &Path) -> io::Result<u64> {
        Ok(self.capacity)
    }

    fn free_bytes(&self, _: &Path) -> io::Result<u64> {
        Ok(self.free.load(Ordering::Relaxed))
    }
}

#[derive(derive_more::Debug)]
#[debug("MemoryFile")]
struct MemoryFile {
    free: Arc<AtomicU64>,
    content: RwLock<Content>,
}

#[derive(Default)]
struct Content {
    length: u64,
    /// A missing block reads as zeros.
    blocks: BTreeMap<u64, Vec<u8>>,
}

/// Divides bytes of a file at the blocks: the number of each block, the bytes in it, and the same in a buffer.
fn parts(offset: u64, length: usize) -> impl Iterator<Item = (u64, Range<usize>, Range<usize>)> {
    let end = offset + length as u64;
    (offset / BLOCK_BYTES..end.div_ceil(BLOCK_BYTES)).map(move |number| {
        let first = number * BLOCK_BYTES;
        let from = |base| (first.max(offset) - base) as usize..(end.min(first + BLOCK_BYTES) - base) as usize;
        (number, from(first), from(offset))
    })
}

impl MemoryFile {
    /// Gives these bytes their blocks, all or none.
    fn reserve(&self, content: &mut Content, bytes: Range<u64>) -> io::Result<()> {
        let numbers = bytes.start / BLOCK_BYTES..bytes.end.div_ceil(BLOCK_BYTES);
        let missing = Vec::from_iter(numbers.filter(|number| !content.blocks.contains_key(number)));
        let take = |free: u64| free.checked_sub(missing.len() as u64 * BLOCK_BYTES);
        let taken = self.free.try_update(Ordering::Relaxed, Ordering::Relaxed, take);
        taken.map_err(|_| io::ErrorKind::StorageFull)?;
        content.blocks.extend(missing.into_iter().map(|number| (number, vec![0; BLOCK_BYTES as usize])));
        content.length = content.length.max(bytes.end);
        Ok(())
    }
}

#[expect(clippy::indexing_slicing, reason = "`parts` stays within a block and the buffer")]
impl DiskFile for MemoryFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.content.read().length)
    }

    fn allocated_bytes(&self) -> io::Result<u64> {
        Ok(self.content.read().blocks.len() as u64 * BLOCK_BYTES)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        let mut content = self.content.write();
        let cut = content.blocks.split_off(&length.div_ceil(BLOCK_BYTES));
        self.free.fetch_add(cut.len() as u64 * BLOCK_BYTES, Ordering::Relaxed);
        if let Some(last) = content.blocks.get_mut(&(length / BLOCK_BYTES)) {
            last[(length % BLOCK_BYTES) as usize..].fill(0);
        }
        content.length = length;
        Ok(())
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        self.reserve(&mut self.content.write(), 0..length)
    }

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let content = self.content.read();
        if buffer.len() as u64 > content.length.saturating_sub(offset) {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        for (number, inside, outside) in parts(offset, buffer.len()) {
            match content.blocks.get(&number) {
                Some(block) => buffer[outside].copy_from_slice(&block[inside]),
                None => buffer[outside].fill(0),
            }
        }
        Ok(())
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        let mut content = self.content.write();
        self.reserve(&mut content, offset..offset + bytes.len() as u64)?;
        for (number, inside, outside) in parts(offset, bytes.len()) {
            content.blocks.entry(number).or_default()[inside].copy_from_slice(&bytes[outside]);
        }
        Ok(())
    }

    fn write_vectored_at(&self, slices: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        let write = |at, slice: &IoSlice<'_>| self.write_all_at(slice, at).map(|()| at + slice.len() as u64);
        slices.iter().try_fold(offset, write).map(drop)
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn try_lock(&self) -> io::Result<bool> {
        Ok(true)
    }
}

impl Drop for MemoryFile {
    fn drop(&mut self) {
        let _infallible = self.set_len(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::LocalDisk;

    #[test]
    fn a_file_behaves_like_a_real_one_until_the_disk_is_full() {
        let (directory, disk) = (tempfile::tempdir().unwrap(), MemoryDisk::new(1 << 20));
        let path = directory.path().join("file");
        let files = [disk.open(&path, true).unwrap(), LocalDisk.open(&path, true).unwrap()];
        for step in 1..200_u64 {
            let (offset, bytes) = (step * step * 4_099 % 90_000, vec![step as u8; step as usize % 7 * 6_000]);
            let [ours, real] = files.each_ref().map(|file| {
                if step % 3 == 0 { file.set_len(offset) } else { file.write_all_at(&bytes, offset) }.unwrap();
                let mut all = vec![9; file.len().unwrap() as usize];
                file.read_exact_at(&mut all, 1).unwrap_err();
                file.read_exact_at(&mut all, 0).map(|()| all).unwrap()
            });
            assert!(ours == real, "step {step}");
        }
        assert_eq!(files[0].allocate(2 << 20).unwrap_err().kind(), io::ErrorKind::StorageFull);
        drop((files, disk.remove(&path)));
        assert_eq!(disk.free_bytes(&path).unwrap(), 1 << 20);
    }
}
