//! A database beside its files, and random queries of both.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use arrow::util::display::{ArrayFormatter, FormatOptions};
use futures::TryStreamExt;
use genomdb_engine::{
    CancelToken, Config, LoadRequest, Node, Observer, Principal, QueryError, Session, Silent, Statement,
    StatementResult,
};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};

pub(super) const SEED: u64 = 20_261_222;

/// A data directory, and beside it the files that were loaded.
pub(super) struct Lab {
    pub(super) folder: tempfile::TempDir,
    pub(super) node: Node,
    pub(super) session: Session,
}

impl Lab {
    pub(super) fn new() -> Self {
        Self::allowing(|_| Vec::new())
    }

    /// `allowed` returns the directories and URLs that the clients of a server may read.
    pub(super) fn allowing(allowed: impl FnOnce(&Path) -> Vec<PathBuf>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let config = Config { load_folders: allowed(folder.path()), ..Config::default() };
        let node = Node::open(&folder.path().join("data"), &config).unwrap();
        let session = node.session(Principal::local());
        Self { folder, node, session }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(super) async fn load(&self, path: &Path, table: &str) {
        let observer: Arc<dyn Observer> = Arc::new(Silent);
        let request =
            LoadRequest { path: Some(path.to_owned()), table: table.to_owned(), ..LoadRequest::default() };
        self.node.load(&request, &observer, &CancelToken::new()).await.unwrap();
    }

    pub(super) async fn try_ask(&self, text: &str) -> Result<Vec<String>, QueryError> {
        let observer: Arc<dyn Observer> = Arc::new(Silent);
        let statement = Statement::parse(text).unwrap();
        let StatementResult::Rows(rows) = self.node.query(&self.session, &statement, &observer).await? else {
            return Ok(Vec::new());
        };
        let batches: Vec<_> = rows.try_collect().await?;
        let options = FormatOptions::default().with_null("NULL");
        let mut lines = Vec::new();
        for batch in &batches {
            let columns = batch.columns().iter();
            let columns: Vec<_> =
                columns.map(|column| ArrayFormatter::try_new(column, &options).unwrap()).collect();
            let line = |row| {
                columns.iter().map(|column| column.value(row).to_string()).collect::<Vec<_>>().join("|")
            };
            lines.extend((0..batch.num_rows()).map(line));
        }
        Ok(lines)
    }

    pub(super) async fn ask(&self, text: &str) -> Vec<String> {
        let answer = self.try_ask(text).await;
        answer.unwrap_or_else(|error| panic!("{text}\n{}", error.render()))
    }

    /// Writes a table as a file, and returns its path.
    pub(super) async fn write(&self, what: &str, name: &str) -> String {
        let path = self.path(name).to_str().unwrap().to_owned();
        self.ask(&format!("COPY {what} TO '{path}'")).await;
        path
    }

    /// Runs random queries of a table and of files with the same rows. Those that are `sorted` give them in the same
    /// order.
    pub(super) async fn compare(&self, table: &str, files: &[(String, bool)], about: &About<'_>) {
        let mut random = StdRng::seed_from_u64(genomdb_test_support::seed());
        let (mut rows, questions) = (0, genomdb_test_support::sized(15, 60));
        for _ in 0..questions {
            let question = about.question(&mut random);
            let expected = self.ask(&question.replace("FROM t", &format!("FROM {table} t"))).await;
            rows += expected.len();
            for (file, is_sorted) in files {
                let asked = question.replace("FROM t", &format!("FROM '{file}' t"));
                let mut found = self.ask(&asked).await;
                let mut expected = expected.clone();
                if !is_sorted {
                    found.sort();
                    expected.sort();
                }
                assert!(found == expected, "{asked}\n{found:?}\ninstead of\n{expected:?}");
            }
        }
        assert!(rows > questions, "the questions have few answers");
    }
}

/// Returns the example of the repository.
pub(super) fn example() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/data/NA12878.chr11_chr20.bam")
}

/// The queries that can be asked of a kind of records.
pub(super) struct About<'a> {
    pub(super) columns: &'a [&'a str],
    pub(super) filters: &'a [&'a str],
    pub(super) totals: &'a [&'a str],
    /// Contigs, each with the first and the last place of its records.
    pub(super) contigs: &'a [(&'a str, u64, u64)],
}

impl About<'_> {
    pub(super) fn question(&self, random: &mut StdRng) -> String {
        let mut filters: Vec<String> = Vec::new();
        if random.random_bool(0.7) {
            let (contig, first, last) = self.contigs.choose(random).unwrap();
            let start = random.random_range(*first..*last);
            let length = 1 << random.random_range(0..20);
            filters.push(match random.random_range(0..8) {
                0 => format!("interval INTERSECTS '{contig}'"),
                1 => format!("chrom = '{contig}' AND start < {start}"),
                2 => format!("interval WITHIN '{contig}:{start}-{}'", start + 100 * length),
                _ => format!("interval INTERSECTS '{contig}:{start}-{}'", start + length),
            });
        }
        if random.random_bool(0.6) {
            filters.push((*self.filters.choose(random).unwrap()).to_owned());
        }
        let filters = match filters.as_slice() {
            [] => String::new(),
            filters => format!(" WHERE {}", filters.join(" AND ")),
        };
        if random.random_bool(0.3) {
            return format!("SELECT {} FROM t{filters}", self.totals.choose(random).unwrap());
        }
        // Aliases tell apart a column that is chosen twice.
        let columns = (0..random.random_range(1..=3))
            .map(|place| format!("{} AS c{place}", self.columns.choose(random).unwrap()));
        let columns: Vec<String> = columns.collect();
        format!("SELECT {} FROM t{filters}", columns.join(", "))
    }
}
