//! The database under test: a data directory, or three nodes in this process.

use std::{
    cell::Cell,
    path::Path,
    sync::{Arc, Barrier, LazyLock},
    thread,
    time::Duration,
};

use arrow::{array::AsArray as _, compute::cast, datatypes::DataType, util::display::array_value_to_string};
use bytes::Bytes;
use futures::TryStreamExt as _;
use genomdb_engine::{
    CancelToken, Config, Context, Identity, IngestMode, IngestRequest, Keyring, Node, Principal,
    REVOKED_WITHIN, Session, Statement, StatementResult, backup::Watch,
};
use genomdb_layout::{access::AuditEntry, key::client_key};
use genomdb_storage::{ClusterNode, KeyRange, NodeConfig, NodeId, ScanLimit};
use tokio::runtime::{Handle, Runtime};

use crate::model::{
    Outcome,
    state::{Kind, State, Table},
};

static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().unwrap());
static NEVER: LazyLock<CancelToken> = LazyLock::new(CancelToken::new);

pub(crate) fn block_on<T>(work: impl Future<Output = T>) -> T {
    RUNTIME.block_on(work)
}

pub(crate) fn runtime() -> &'static Handle {
    RUNTIME.handle()
}

pub(crate) fn unwatched() -> Watch<'static> {
    Watch { progress: &|_, _| {}, cancel: &NEVER }
}

#[derive(Default)]
pub(crate) struct Database {
    nodes: Vec<Arc<Node>>,
    members: Vec<ClusterNode>,
    /// The number of requests so far, which go to each node in turn.
    requests: Cell<usize>,
    /// The session that gets all statements, and its node.
    pub(crate) session: Option<(Arc<Node>, Session)>,
}

/// The answer to a statement.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) rows: Vec<String>,
    pub(crate) warnings: Vec<String>,
}

fn reply(node: &Node, session: &Session, text: &str) -> Result<Reply, String> {
    let answer = async {
        let (statement, mut rows) = (Statement::parse(text)?, Vec::new());
        let registration = node.queries().begin_for(text.into(), &session.identity());
        let query = Arc::clone(registration.query());
        let (batches, mut warnings) =
            match Context::new(node, session, &statement, registration).run().await? {
                StatementResult::Rows(batches) => (batches.try_collect().await?, Vec::new()),
                StatementResult::Done(message) => {
                    (Vec::new(), message.lines().skip(1).map(str::to_owned).collect())
                }
            };
        for batch in batches {
            if text.contains("TO STDOUT") {
                let pieces = cast(batch.column(0), &DataType::Utf8)?;
                rows.extend(pieces.as_string::<i32>().iter().flatten().map(str::to_owned));
                continue;
            }
            let line = |row| {
                Vec::from_iter(
                    batch.columns().iter().map(|column| array_value_to_string(column, row).unwrap()),
                )
                .join(",")
            };
            rows.extend((0..batch.num_rows()).map(line));
        }
        warnings.extend(query.warnings().into_iter().map(|own| own.message));
        Outcome::Ok(Reply { rows, warnings })
    };
    RUNTIME.block_on(answer).map_err(|error| format!("{text}: {error}"))
}

/// Returns a configuration with which even small sources have several blocks, and the log several segments.
fn config(keys: Option<Keyring>) -> Config {
    let mut config = Config::default();
    (config.loader.block.records_max, config.loader.chunk_bytes, config.loader.threads) = (4, 128, 1);
    (config.storage.segment_bytes, config.storage.disk_reserve_bytes) = (128 << 10, 1 << 20);
    if let Some(keys) = keys {
        config.storage = config.storage.with_encryption(keys);
    }
    config
}

impl Database {
    pub(crate) fn open(directory: &Path, keys: Option<Keyring>) -> Outcome<Self> {
        let _entered = RUNTIME.enter();
        let node = Arc::new(Node::open(directory, &config(keys))?);
        // The test writes the log when it reads it.
        drop(node.start_audit());
        Ok(Self { nodes: vec![node], members: Vec::new(), requests: Cell::default(), session: None })
    }

    pub(crate) fn three_nodes(directory: &Path) -> Outcome<Self> {
        let (mut database, _entered) = (Self::default(), RUNTIME.enter());
        for id in 1..=3 {
            let folder = directory.join(format!("node{id}"));
            let mut member = NodeConfig::new(&folder);
            (member.node, member.report_every) = (Some(NodeId(id)), Duration::from_millis(250));
            member.storage = config(None).storage;
            member.join.extend(database.members.first().map(|first| first.address().to_string()));
            (member.placement.moves_per_minute_max, member.placement.disk_used_percent_max) = (600, 99);
            let member = ClusterNode::start(member)?;
            let node = Arc::new(Node::within(&member, &folder, &config(None))?);
            node.work_for(&member);
            drop(node.start_audit());
            database.nodes.push(node);
            database.members.push(member);
        }
        Ok(database)
    }

    pub(crate) fn close(&mut self) -> Outcome {
        self.nodes.drain(..).try_for_each(|node| RUNTIME.block_on(node.close()))?;
        self.members.clear();
        Ok(())
    }

    pub(crate) fn node(&self) -> &Arc<Node> {
        if let Some((node, _)) = &self.session {
            return node;
        }
        let number = self.requests.replace(self.requests.get() + 1);
        self.nodes.get(number % self.nodes.len()).unwrap()
    }

    fn session(&self, node: &Node) -> Session {
        self.session
            .as_ref()
            .map_or_else(|| node.session(Principal::local()), |(_, session)| session.for_one_statement())
    }

    /// Runs a statement; returns its rows, with commas between their values.
    pub(crate) fn run(&self, text: &str) -> Outcome<Vec<String>> {
        self.run_as(None, text)
    }

    /// As [`Self::run`], for a client. The rows of an export are pieces of its file.
    pub(crate) fn run_as(&self, sender: Option<&Identity>, text: &str) -> Outcome<Vec<String>> {
        Ok(self.reply(sender, text)?.rows)
    }

    pub(crate) fn reply(&self, sender: Option<&Identity>, text: &str) -> Outcome<Reply> {
        let node = self.node();
        let session = sender.map_or_else(|| self.session(node), |sender| node.session_of(sender));
        Ok(reply(node, &session, text)?)
    }

    /// Appends the rows of a query as a client does, whose columns may have another order and other types.
    pub(crate) fn append(&self, table: &str, query: &str) -> Outcome {
        let (node, statement) = (self.node(), Statement::parse(query)?);
        let session = self.session(node);
        block_on(async {
            let registration = node.queries().begin_for(query.into(), &session.identity());
            let StatementResult::Rows(rows) =
                Context::new(node, &session, &statement, registration).run().await?
            else {
                return Err("the query has no rows".into());
            };
            let request =
                IngestRequest { dataset: String::new(), table: table.to_owned(), mode: IngestMode::Append };
            Ok(node.ingest_converted(&session, request, rows, &CancelToken::new()).await.map(drop)?)
        })
    }

    /// Runs two statements at the same time, each in a session of its own.
    pub(crate) fn run_both(&self, texts: [&str; 2]) -> Outcome<[Reply; 2]> {
        let start = &Barrier::new(2);
        let [first, second] = thread::scope(|scope| {
            let threads = texts.map(|text| (self.node(), text)).map(|(node, text)| {
                scope.spawn(move || {
                    let session = node.session(Principal::local());
                    start.wait();
                    reply(node, &session, text)
                })
            });
            threads.map(|thread| thread.join().unwrap())
        });
        Ok([first?, second?])
    }

    pub(crate) fn put(&self, value: &str) -> Outcome {
        Ok(RUNTIME.block_on(self.node().storage().put(client_key(b"key"), value.to_owned()))?)
    }

    pub(crate) fn now_ms(&self) -> u64 {
        self.nodes.iter().map(|node| node.storage().now().0).min().unwrap()
    }

    fn flush_audit(&self) -> Outcome {
        Ok(self.nodes.iter().try_for_each(|node| block_on(node.flush_audit()))?)
    }

    /// Returns the entries that the audit log has got from a time on.
    pub(crate) fn audit_since(&self, time_ms: u64) -> Outcome<Vec<AuditEntry>> {
        self.flush_audit()?;
        let batches: Vec<_> = block_on(self.node().read_audit(time_ms, false).try_collect())?;
        Ok(batches.into_iter().flat_map(|(_, records)| records).map(|record| record.entry).collect())
    }

    /// Waits for as long as another node may accept a revoked token.
    pub(crate) fn wait_for_revocations(&self) {
        if self.nodes.len() > 1 {
            thread::sleep(REVOKED_WITHIN);
        }
    }

    /// Returns all keys and their values.
    pub(crate) fn stored(&self) -> Outcome<Vec<(Bytes, Bytes)>> {
        self.flush_audit()?;
        let (mut all, mut next) = (Vec::new(), Some(KeyRange::prefix(Vec::new())));
        while let Some(keys) = next {
            let page = self.node().storage().scan_blocking(&keys, ScanLimit::default())?;
            all.extend(page.entries);
            next = page.next;
        }
        Ok(all)
    }

    pub(crate) fn expect(&self, query: &str, expected: impl IntoIterator<Item = String>) -> Outcome {
        let (mut found, mut expected) = (self.run(query)?, Vec::from_iter(expected));
        found.sort();
        expected.sort();
        if found == expected {
            Ok(())
        } else {
            Err(format!("{query} gives {found:?}, not {expected:?}").into())
        }
    }

    /// Compares all that the database has with the model.
    pub(crate) fn check(&self, state: &State) -> Outcome {
        let node = self.node();
        let catalog = RUNTIME.block_on(node.catalog_in(&self.session(node)))?;
        let stored = catalog.tables.iter().filter(|table| table.dataset == "main");
        let mut names = Vec::from_iter(stored.map(|table| &table.name));
        names.extend(catalog.lifecycle.snapshots.iter().map(|snapshot| &snapshot.name));
        names.sort();
        if !names.iter().copied().eq(state.snapshots.keys().chain(state.tables.keys())) {
            return Err(format!("the snapshots and tables are {names:?}").into());
        }
        for (name, table) in &state.tables {
            self.expect(&table.query(name), table.rows().map(|row| table.line(row)))?;
            if catalog.value_indexes().any(|(indexed, _)| indexed.name == *name) {
                self.check_index(name, table)?;
            }
        }
        for (snapshot, tables) in &state.snapshots {
            for (name, table) in tables {
                let query = format!("{} AS OF SNAPSHOT {snapshot}", table.query(name));
                self.expect(&query, table.rows().map(|row| table.line(row)))?;
            }
        }
        if let Some(shift) = state.shift {
            self.expect("FROM shifted", [shift.to_string()])?;
        }
        let value = RUNTIME.block_on(self.node().storage().get(client_key(b"key")))?;
        if value.as_deref() == state.value.as_deref().map(str::as_bytes) {
            Ok(())
        } else {
            Err(format!("the key has {value:?}").into())
        }
    }

    /// Looks the first row of each source up.
    pub(crate) fn check_index(&self, name: &str, table: &Table) -> Outcome {
        let rows = Vec::from_iter(table.sources.iter().filter_map(|source| source.rows.first()));
        if rows.is_empty() || [Kind::Variants, Kind::Calls].contains(&table.kind) {
            return Ok(());
        }
        let names = Vec::from_iter(rows.iter().map(|row| format!("'{}'", row.name()))).join(", ");
        let query = format!("{} WHERE {} IN ({names})", table.query(name), table.name_column);
        self.expect(&query, rows.iter().map(|row| table.line(row)))
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        // Only a sequence that has failed leaves it open.
        let _reported = self.close();
    }
}
