//! Values that fill whole pages of the state and never change: what damage hits, and merges have to carry.

use std::path::Path;

use super::world::World;
use crate::{
    disk::Disk as _,
    kv::{Key, Value, WriteBatch},
    range::Space,
    rpc::ReadMode,
    testing::SimulatedDisk,
};

/// Keys between those of the callers.
pub(super) const KEYS: [&str; 6] = ["a!", "d!", "h!", "j!", "p!", "x!"];

fn value(key: &str) -> Value {
    key.repeat(1500).into()
}

pub(super) async fn write(world: &World) -> Result<(), String> {
    for key in KEYS {
        let mut batch = WriteBatch::new();
        batch.put(key, value(key));
        world.operator.write(Space::User, batch).await.map_err(|error| error.to_string())?;
    }
    Ok(())
}

pub(super) async fn check(world: &World) -> Result<(), String> {
    let read =
        world.operator.batch_get(Space::User, ReadMode::Linearizable, KEYS.map(Key::from).into()).await;
    let is_whole = read.map_err(|error| error.to_string())? == KEYS.map(|key| Some(value(key)));
    if is_whole { Ok(()) } else { Err("a value that never changed is gone".to_owned()) }
}

/// Flips a bit in each copy of the value of a key that a state file has.
pub(super) fn damage(disk: &SimulatedDisk, key: &str) {
    let path = Path::new("/data/state/0.redb");
    let Ok(file) = disk.open(path, false) else { return };
    let mut bytes = vec![0; file.len().unwrap_or(0) as usize];
    if file.read_exact_at(&mut bytes, 0).is_ok() {
        let value = value(key);
        for (offset, _) in (0..).zip(bytes.windows(value.len())).filter(|(_, window)| *window == value) {
            disk.flip(path, offset + 999, 4);
        }
    }
}
