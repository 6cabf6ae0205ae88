//! DataFusion's published tests, run by DataFusion as they are, and through GQL.
//!
//! The `.slt` files come with the crate `datafusion-sqllogictest`, which Cargo's registry has once something asks for
//! it; where it is missing, the test is skipped. One session runs each file: DataFusion runs every statement,
//! and GQL runs each query again, on the same tables. GQL must give DataFusion's results, but for the
//! queries of `reasons.tsv`. `docs/reference/sql-coverage.md` has the numbers; `UPDATE_EXPECT=1` writes it anew.
//!
//! `SLT=window` runs only files whose path has that piece, also tells what DataFusion cannot run here, and leaves
//! the page alone.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::print_stdout,
    reason = "helpers of a test"
)]

mod cells;
mod data;
mod database;
mod page;
mod run;
mod trees;

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use datafusion::common::runtime::SpawnedTask;
use futures::StreamExt;
use genomdb_test_support::{Missing, skip};

use run::{Outcome, run};

const FILES: &str = "datafusion-sqllogictest-55.2.0";
/// The fewest equal results of a full run, which has over 11,000: a share alone also holds for no queries.
const SAME_MIN: usize = 10_000;

/// Returns the directory of sources that Cargo fetched, and the files by their names; says so if it has none.
fn published_files() -> Option<(PathBuf, BTreeMap<String, PathBuf>)> {
    let home = std::env::var_os("CARGO_HOME")
        .map(PathBuf::from)
        .or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(".cargo")))
        .unwrap_or_default();
    let registries = fs::read_dir(home.join("registry/src")).into_iter().flatten();
    let mut crates = registries.filter_map(|entry| Some(entry.ok()?.path()));
    let Some(crates) = crates.find(|path| path.join(FILES).is_dir()) else {
        let hint = "`cargo info datafusion-sqllogictest@55.2.0` fetches it";
        skip(Missing::Oracle, &format!("Cargo has no {FILES} ({hint})"));
        return None;
    };
    let folder = crates.join(FILES).join("test_files");
    let mut paths = Vec::new();
    slt_files(&folder, &mut paths);
    let name = |path: &PathBuf| path.strip_prefix(&folder).unwrap().to_string_lossy().into_owned();
    let files = paths.iter().map(|path| (name(path), path.clone())).collect();
    Some((crates, files))
}

fn slt_files(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            slt_files(&path, found);
        } else if path.to_string_lossy().contains(".slt") {
            found.push(path);
        }
    }
}

#[test]
fn gql_gives_the_results_of_datafusion() {
    let Some((crates, files)) = published_files() else { return };
    let only = std::env::var("SLT").unwrap_or_default();
    let is_run =
        |name: &str| name.ends_with(".slt") && name.contains(&only) && page::left_out(name).is_none();
    let files = files.into_iter().filter(|(name, _)| is_run(name));
    // The longest come first, so that none is alone at the end.
    let mut files: Vec<_> = files.collect();
    files.sort_by_key(|(_, path)| Reverse(fs::metadata(path).unwrap().len()));
    let _root = data::enter(&crates, FILES);
    // The planner's recursion needs much stack in a build without optimisation.
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(std::thread::available_parallelism().map_or(2, usize::from))
        .thread_stack_size(64 << 20)
        .enable_all()
        .build()
        .unwrap();
    let outcomes: BTreeMap<String, Outcome> = runtime.block_on(async {
        let runs = futures::stream::iter(files).map(|(name, path)| async move {
            let outcome = SpawnedTask::spawn(async move { run(&path).await }).await.unwrap();
            (name, outcome)
        });
        runs.buffer_unordered(4).collect().await
    });
    let mut wrong = 0;
    for (name, outcome) in &outcomes {
        if !only.is_empty() {
            outcome
                .unanswered
                .iter()
                .for_each(|error| println!("{name}: not answered by DataFusion: {error}"));
        }
        for (line, sql, error) in
            outcome.different.iter().filter(|(_, sql, _)| page::reason(name, sql).is_none())
        {
            println!("{name}:{line}\n{sql}\n{error}\n");
            wrong += 1;
        }
    }
    assert!(wrong == 0, "{wrong} queries have another answer, without a reason");
    let count = |count: fn(&Outcome) -> usize| outcomes.values().map(count).sum::<usize>();
    // A plan is not a result: each cast that GQL adds changes one.
    let results = |outcome: &Outcome| {
        outcome.different.iter().filter(|(_, sql, _)| !sql.to_uppercase().starts_with("EXPLAIN")).count()
    };
    let (same, different) = (count(|outcome| outcome.same), count(results));
    let same_min = if only.is_empty() { SAME_MIN } else { 1 };
    assert!(same >= same_min, "only {same} queries have the same result, expected at least {same_min}");
    assert!(different * 100 <= same + different, "GQL answers less than 99 % as DataFusion does");
    // The page is not compared: a few results depend on which stream is the first, and are counted or not.
    if only.is_empty() && std::env::var_os("UPDATE_EXPECT").is_some() {
        let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/sql-coverage.md");
        fs::write(page, page::page(&outcomes)).unwrap();
    }
}
