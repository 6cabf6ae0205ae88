//! Queries that nobody waits for any more: whenever they are dropped, nothing of them is left.

use std::{path::Path, time::Instant};

use genomdb_engine::Principal;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use sqllogictest::{DefaultColumnType, Record, parse_file};

use crate::sql::{Connection, files, open};

/// So little that sorts, groups and joins of the example spill.
const MEMORY: &str = "SET query.max_memory = '2MiB'";

#[tokio::test(flavor = "multi_thread")]
async fn a_query_that_is_dropped_at_any_moment_leaves_nothing() {
    let seed = genomdb_test_support::seed();
    let mut chance = StdRng::seed_from_u64(seed);
    // Other seeds take other files.
    let step = genomdb_test_support::sized(3, 1);
    for file in files().into_iter().skip(seed as usize % step).step_by(step) {
        let directory = tempfile::tempdir().unwrap();
        let node = open(directory.path()).await;
        let connection = Connection { session: node.session(Principal::local()), node };
        for statement in [MEMORY, "SELECT count(*) FROM reads"] {
            connection.output(statement).await.unwrap();
        }
        let before = tasks();
        for record in parse_file::<DefaultColumnType>(&file).unwrap() {
            let text = match record {
                // Other seeds take other queries.
                Record::Query { sql, .. } if chance.random_ratio(1, 5) => sql,
                Record::Statement { sql, .. } => {
                    // Some are refused, as their file says.
                    let _ = connection.output(&sql).await;
                    continue;
                }
                _ => continue,
            };
            let began = Instant::now();
            let _ = connection.output(&text).await;
            let moment = began.elapsed().mul_f64(chance.random());
            let _ = tokio::time::timeout(moment, connection.output(&text)).await;
            let left = || {
                let running = connection.node.queries().list().len();
                (tasks().saturating_sub(before), running, open_files(directory.path()))
            };
            let wait = genomdb_test_support::Wait::new();
            while left() != (0, 0, 0) {
                let state =
                    format!("after {moment:?}, {:?} tasks, queries and files are left of {text}", left());
                tokio::time::sleep(wait.next_pause(state)).await;
            }
        }
        // No query keeps the directory from others, or holds rows that are dropped.
        connection.output("DROP TABLE reads CASCADE").await.unwrap();
        connection.node.close().await.unwrap();
    }
}

fn tasks() -> usize {
    tokio::runtime::Handle::current().metrics().num_alive_tasks()
}

/// Counts the open files of a directory that have no name any more, as those of queries that spill.
fn open_files(directory: &Path) -> usize {
    let open = std::fs::read_dir("/proc/self/fd").into_iter().flatten();
    let paths = open.filter_map(|entry| std::fs::read_link(entry.ok()?.path()).ok());
    paths.filter(|path| path.starts_with(directory) && path.to_string_lossy().ends_with(" (deleted)")).count()
}
