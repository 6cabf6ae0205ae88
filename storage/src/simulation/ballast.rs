//! Values that never change, in the state file and in blob files: damage hits them, merges carry them, and their
//! rewriting leaves space to reclaim. One more value is deleted, and a vacuum has to erase it.

use std::{path::PathBuf, time::Duration};

use openraft::AsyncRuntime as _;

use super::world::World;
use crate::{
    disk::Disk as _,
    kv::{Key, Value, WriteBatch},
    range::Space,
    rpc::ReadMode,
    runtime::Runtime,
    state::is_blob_file,
    testing::SimulatedDisk,
};

/// Keys between those of the callers.
pub(super) const KEYS: [&str; 8] = ["a!", "a!!", "d!", "h!", "h!!", "j!", "p!", "x!"];
const DELETED: &str = "e!";

/// Returns a value that stays in the state file for a key of three bytes, and a large one for any other.
fn value(key: &str) -> Value {
    key.repeat(if key.len() == 3 { 330 } else { 1500 }).into()
}

pub(super) async fn put(world: &World, key: &'static str) -> Result<(), String> {
    let mut batch = WriteBatch::new();
    batch.put(key, value(key));
    world.operator.write(Space::User, batch).await.map_err(|error| error.to_string())
}

pub(super) async fn write(world: &World) -> Result<(), String> {
    for key in [DELETED].into_iter().chain(KEYS) {
        put(world, key).await?;
    }
    Ok(())
}

pub(super) async fn check(world: &World) -> Result<(), String> {
    let read =
        world.operator.batch_get(Space::User, ReadMode::Linearizable, KEYS.map(Key::from).into()).await;
    let is_whole = read.map_err(|error| error.to_string())? == KEYS.map(|key| Some(value(key)));
    if is_whole { Ok(()) } else { Err("a value that never changed is gone".to_owned()) }
}

/// Deletes a value, and searches for it on each node that reports a finished vacuum.
pub(super) async fn erase(world: &World) -> Result<(), String> {
    const TRIES: usize = 10;
    let mut batch = WriteBatch::new();
    batch.delete(DELETED);
    world.operator.write(Space::User, batch).await.map_err(|error| error.to_string())?;
    let mut results = Vec::new();
    for _ in 0..TRIES {
        results = world.operator.vacuum().await.map_err(|error| error.to_string())?;
        if results.iter().all(|result| result.bytes.is_ok()) {
            let is_vacuumed = |id| results.iter().any(|result| Some(result.node) == id);
            let machines = world.machines.iter().filter(|machine| is_vacuumed(machine.id()));
            let found: Vec<_> = machines.flat_map(|machine| copies(&machine.disk(), DELETED)).collect();
            return if found.is_empty() { Ok(()) } else { Err(format!("a deleted value is in {found:?}")) };
        }
        Runtime::sleep(Duration::from_secs(1)).await;
    }
    Err(format!("no vacuum succeeds: {results:?}"))
}

/// Returns the files and offsets at which a disk has the value of a key.
fn copies(disk: &SimulatedDisk, key: &str) -> Vec<(PathBuf, u64)> {
    let (value, mut found) = (value(key), Vec::new());
    for (path, length) in disk.files() {
        let mut bytes = vec![0; length as usize];
        if disk.open(&path, false).and_then(|file| file.read_exact_at(&mut bytes, 0)).is_ok() {
            let mut offset = 0;
            while let Some(rest) = bytes.get(offset..).filter(|rest| !rest.is_empty()) {
                let is_copy = rest.first() == value.first() && rest.starts_with(&value);
                found.extend(is_copy.then(|| (path.clone(), offset as u64)));
                offset += if is_copy { value.len() } else { 1 };
            }
        }
    }
    found
}

/// Flips a bit in each copy of the value of a key that the state has. With encryption, flips one in each blob file.
pub(super) fn damage(disk: &SimulatedDisk, key: &str) {
    let mut targets = copies(disk, key);
    if disk.keys().is_some() {
        let is_blob =
            |path: &PathBuf| path.file_name().and_then(|name| name.to_str()).is_some_and(is_blob_file);
        targets.extend(
            disk.files()
                .into_iter()
                .filter(|(path, _)| is_blob(path))
                .map(|(path, length)| (path, length / 2)),
        );
    }
    for (path, offset) in targets.iter().filter(|(path, _)| path.starts_with("/data/state")) {
        disk.flip(path, offset + 499, 4);
    }
}
