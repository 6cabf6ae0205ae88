//! The work that a node does on its blob files.

use std::time::Duration;

use super::*;
use crate::{
    data_directory::write_text,
    kv::{Key, Value},
    state::{Effort, View, is_blob_file},
};

const VALUE_BYTES: usize = 400 << 10;

async fn put_large(node: &Node, count: u8) {
    for number in 0..count {
        let mut batch = WriteBatch::new();
        batch.put(vec![number], vec![number; VALUE_BYTES]);
        node.group(RANGE).unwrap().propose(write(batch)).await.unwrap();
    }
}

fn has_large(view: &View, count: u8) -> bool {
    let keys = Vec::from_iter((0..count).map(|number| Key::from(vec![number])));
    let values = view.batch_get(Space::User, &keys, Timestamp(0)).unwrap().result;
    values.into_iter().eq((0..count).map(|number| Some(Value::from(vec![number; VALUE_BYTES]))))
}

fn count_blob_files(disk: &SimulatedDisk) -> usize {
    disk.files().iter().filter(|(path, _)| is_blob_file(path.file_name().unwrap().to_str().unwrap())).count()
}

/// BLOB-2.
#[tokio::test]
async fn deleted_values_stay_until_older_reads_have_ended() {
    let disk = SimulatedDisk::new();
    let node = alone(&disk).await;
    put_large(&node, 3).await;
    let (view, mut batch) = (node.store().view().unwrap(), WriteBatch::new());
    batch.delete_range(KeyRange::all());
    node.group(RANGE).unwrap().propose(write(batch)).await.unwrap();
    let turn = node.vacuums.running.lock().await;
    let mut reclaimed = std::pin::pin!(node.reclaim(Effort::Complete));
    assert!(tokio::time::timeout(Duration::from_millis(300), &mut reclaimed).await.is_err());
    assert!(has_large(&view, 3));
    drop(view);
    reclaimed.await.unwrap();
    assert_eq!(count_blob_files(&disk), 0);
    drop(turn);
    node.stop().await.unwrap();
}

#[tokio::test]
async fn an_earlier_directory_is_converted_and_shrunk_in_the_background() {
    let disk = SimulatedDisk::plain();
    start(&disk).await.stop().await.unwrap();
    write_text(Path::new("/data"), "FORMAT", "genomdb data folder, format 2\n", &disk).unwrap();
    let node = alone(&disk).await;
    put_large(&node, 100).await;
    node.reclaim_turn(true).await.unwrap();
    assert_eq!(count_blob_files(&disk), 0);
    node.enable_blob_files();
    let wait = Wait::new();
    while node.store().pages().allocated_bytes().unwrap() > 4 << 20 || count_blob_files(&disk) == 0 {
        node.reclaim_turn(true).await.unwrap();
        tokio::time::sleep(wait.next_pause("the state file stays large")).await;
    }
    assert!(has_large(&node.store().view().unwrap(), 100));
    node.stop().await.unwrap();
}
