//! A directory that several stores use at once, in this process and in others that are killed.

#![allow(clippy::unwrap_used, reason = "a test")]

use std::{
    io::{BufRead as _, BufReader},
    path::Path,
    process::{Child, Command, Stdio},
};

use genomdb_storage::{Config, KeyRange, ScanLimit, Storage, StorageError, WriteBatch};
use genomdb_test_support::only_test;

/// Name of the environment variable with the directory, set for the process that shares it.
const CHILD: &str = "GENOMDB_STORAGE_SHARED_FOLDER";

fn share(directory: &Path) -> Storage {
    Storage::share(directory, Config::default()).unwrap()
}

fn put(storage: &Storage, key: &str, value: &str) {
    let mut batch = WriteBatch::new();
    batch.put(key.to_owned(), value.to_owned());
    storage.write_blocking(batch).unwrap();
}

fn get(storage: &Storage, key: &str) -> Option<String> {
    let found = storage.batch_get_blocking(&[key.to_owned().into()]).unwrap().pop().unwrap();
    found.map(|value| String::from_utf8(value.to_vec()).unwrap())
}

#[test]
fn whoever_is_left_goes_on() {
    let directory = tempfile::tempdir().unwrap();
    let data = directory.path().join("data");
    let mut openings: Vec<Storage> = (0..4).map(|_| share(&data)).collect();
    assert!(matches!(openings[0].expect_directory(), Err(StorageError::NoFolder { .. })));
    assert_eq!(get(&openings[0], "a"), None);
    assert!(!data.try_exists().unwrap(), "a question makes nothing");
    put(&openings[1], "made", "1");
    while let Some(opening) = openings.pop() {
        put(&opening, &format!("key{}", openings.len()), "there");
        for other in &openings {
            assert_eq!(get(other, &format!("key{}", openings.len())).as_deref(), Some("there"));
        }
        opening.close_blocking().unwrap();
    }
    let alone = Storage::open(&data, Config::default()).unwrap();
    let page = alone.scan_keys_blocking(&KeyRange::all(), ScanLimit::default()).unwrap();
    assert_eq!(page.entries, ["key0", "key1", "key2", "key3", "made"]);
}

/// Not a test of its own: the process that the test below kills.
#[test]
#[ignore = "child process"]
fn child() {
    let Ok(directory) = std::env::var(CHILD) else { return };
    let storage = share(Path::new(&directory));
    put(&storage, "child", &std::process::id().to_string());
    println!("begun");
    loop {
        std::thread::park();
    }
}

fn start(directory: &Path) -> Child {
    let mut child = Command::new(std::env::current_exe().unwrap())
        .args(only_test(module_path!(), "child"))
        .env(CHILD, directory)
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.map_while(Result::ok).any(|line| line.contains("begun")));
    child
}

/// Each write is done once, also those that were on their way when the owner died.
#[test]
fn writes_count_once_while_owners_are_killed() {
    const WRITES: u32 = 300;
    let directory = tempfile::tempdir().unwrap();
    let data = directory.path();
    for _ in 0..3 {
        let mut owner = start(data);
        let client = share(data);
        let before = get(&client, "counter").map_or(0, |text| text.parse().unwrap());
        std::thread::scope(|scope| {
            let writing = scope.spawn(|| {
                for _ in 0..WRITES {
                    let mut batch = WriteBatch::new();
                    batch.add("counter", 1);
                    client.write_blocking(batch).unwrap();
                }
            });
            while get(&client, "counter").map_or(0, |text| text.parse::<u32>().unwrap()) < before + WRITES / 3
            {
            }
            owner.kill().unwrap();
            owner.wait().unwrap();
            writing.join().unwrap();
        });
        assert_eq!(get(&client, "counter"), Some((before + WRITES).to_string()));
        client.close_blocking().unwrap();
    }
}
