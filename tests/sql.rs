//! The language as users see it: each `.slt` file beside this one runs in a data directory of its own, whose table
//! `reads` has the 3,278 reads of the example.
//!
//! A row is written as `--format table` prints it, with one blank between values. Each warning follows as a row
//! with its code and cause. `UPDATE_EXPECT=1` rewrites the results.
//! The form of the files is that of <https://sqlite.org/sqllogictest>.

mod distributed;
mod dropped;
mod lints;

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use futures::TryStreamExt as _;
use genomdb_engine::{
    CancelToken, Config, Context, LoadRequest, Node, Observer, Principal, QueryError, Session, Silent,
    Statement, StatementResult, output::ResultFormat,
};
use sqllogictest::{
    DB, DBOutput, DefaultColumnType, Runner, default_column_validator, default_normalizer, default_validator,
};

/// A session on the data directory of one file.
struct Connection {
    node: Arc<Node>,
    session: Session,
}

/// An error as users read it, on one line.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Refusal(String);

/// Not `AsyncDB`, for the compile time: see `docs/internals/decisions/020-build-times.md`.
impl DB for Connection {
    type Error = Refusal;
    type ColumnType = DefaultColumnType;

    fn run(&mut self, text: &str) -> Result<DBOutput<DefaultColumnType>, Refusal> {
        tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(self.output(text)))
    }

    fn engine_name(&self) -> &str {
        "GenomDB"
    }
}

impl Connection {
    async fn output(&self, text: &str) -> Result<DBOutput<DefaultColumnType>, Refusal> {
        let refusal = |error: QueryError| {
            let hint = error.hint().map(|hint| format!("; {hint}")).unwrap_or_default();
            Refusal(format!("{error}{hint}"))
        };
        let statement = Statement::parse(text).map_err(refusal)?;
        let registration =
            self.node.queries().begin(Arc::clone(statement.script()), self.session.principal());
        let query = Arc::clone(registration.query());
        let rows = match Context::new(&self.node, &self.session, &statement, registration)
            .run()
            .await
            .map_err(refusal)?
        {
            StatementResult::Done(_) => return Ok(DBOutput::StatementComplete(0)),
            StatementResult::Rows(rows) => rows,
        };
        let mut printed = Vec::new();
        let mut table = ResultFormat::Table.writer(rows.schema(), &mut printed).unwrap();
        let types = vec![DefaultColumnType::Any; rows.schema().fields().len()];
        let batches: Vec<_> = rows.try_collect().await.map_err(|error| Refusal(error.to_string()))?;
        batches.iter().for_each(|batch| table.write(batch).unwrap());
        table.finish().unwrap();
        let printed = String::from_utf8(printed).unwrap();
        let lines: Vec<_> = printed.lines().skip_while(|line| !line.starts_with('─')).skip(1).collect();
        let rows = lines.split_last().map(|(_, rows)| rows).unwrap_or_default();
        let warnings = query.warnings().into_iter().map(|warning| {
            let cause = warning.span.map(|span| format!(": {}", span.text(text))).unwrap_or_default();
            format!("warning {}{cause}", warning.code.name())
        });
        let rows = rows.iter().map(|row| (*row).to_owned()).chain(warnings);
        let rows = rows.map(|row| vec![default_normalizer(&row)]).collect();
        Ok(DBOutput::Rows { types, rows })
    }
}

fn observer() -> Arc<dyn Observer> {
    Arc::new(Silent)
}

/// Opens a new data directory with the table `reads`.
async fn open(directory: &Path) -> Arc<Node> {
    let node = Node::open(directory, &Config::default()).unwrap();
    load_reads(&node).await;
    Arc::new(node)
}

async fn load_reads(node: &Node) {
    let reads = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/data/NA12878.chr11_chr20.bam");
    let request = LoadRequest { path: Some(reads), table: "reads".to_owned(), ..LoadRequest::default() };
    node.load(&request, &observer(), &CancelToken::new()).await.unwrap();
}

/// Runs a file; returns its first wrong record.
async fn run(file: &Path) -> Result<(), String> {
    let directory = tempfile::tempdir().unwrap();
    let node = open(directory.path()).await;
    let mut runner = Runner::new(|| {
        let node = Arc::clone(&node);
        async move { Ok(Connection { session: node.session(Principal::local()), node }) }
    });
    if std::env::var_os("UPDATE_EXPECT").is_none() {
        return runner.run_file_async(file).await.map_err(|error| error.to_string());
    }
    let updated =
        runner.update_test_file(file, " ", default_validator, default_normalizer, default_column_validator);
    updated.await.map_err(|error| error.to_string())
}

/// Returns the files with statements.
fn files() -> Vec<PathBuf> {
    let entries = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("sql")).unwrap();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    files.retain(|path| path.extension().is_some_and(|extension| extension == "slt"));
    files.sort();
    assert!(!files.is_empty());
    files
}

macro_rules! files {
    ($($name:ident)*) => {
        mod file {
            $(#[tokio::test(flavor = "multi_thread")]
            async fn $name() {
                let path = concat!(env!("CARGO_MANIFEST_DIR"), "/sql/", stringify!($name), ".slt");
                super::run(path.as_ref()).await.unwrap_or_else(|wrong| panic!("{wrong}"));
            })*
        }

        #[test]
        fn every_file_is_a_test() {
            let listed = [$(stringify!($name)),*];
            assert_eq!(Vec::from_iter(files().iter().map(|path| path.file_stem().unwrap())), listed);
        }
    };
}

// `views` tests VIEW-1.
files! {
    arithmetic arrays changes cohorts column_types comparisons contigs everyday formats indexes intervals macros
    names operators order patterns queries relations rewrites samples sets sources stars statements
    subqueries table_order upserts using variants views warnings whole_numbers windows
}
