//! A directory that one process has alone: a cluster of one node, whose Raft starts with the first write.

use std::{path::Path, sync::Arc};

use futures_util::{
    FutureExt as _,
    future::{BoxFuture, Shared},
};
use openraft::AsyncRuntime as _;
use parking_lot::Mutex;

use super::{
    Stats,
    reader::{Reader, State},
};
use crate::{
    block_on::block_on,
    client::{Client, sweep},
    clock::Clock,
    config::Config,
    data_directory::DataDirectory,
    error::StorageError,
    log::Log,
    network::NoTransport,
    node::{Node, NodeIdentity, Opened},
    range::{NodeId, RangeId, Space},
    runtime::{self, InRuntime, Runtime, Threads, Timers},
    state::Store,
};

/// A directory of this process.
#[derive(derive_more::Debug)]
#[debug("Embedded")]
pub(super) struct Embedded {
    store: Arc<Store>,
    log: Log,
    clock: Arc<dyn Clock>,
    stage: Mutex<Stage>,
}

/// The stage of an embedded directory; until it is closed, the stage holds the lock of the directory.
enum Stage {
    Opened(Box<Opened>),
    /// The first write begins the start, and any that waits for it continues it: a write may be given up.
    Started(Shared<BoxFuture<'static, Arc<Running>>>),
    Closed,
}

struct Running {
    node: Arc<Node>,
    client: Arc<Client>,
    threads: Threads,
    /// The error for which nothing can be written, if only a part of the node started.
    started: Result<(), StorageError>,
}

impl Embedded {
    pub(super) fn open(directory: &Path, config: Config) -> Result<Self, StorageError> {
        let held = DataDirectory::open(directory, config.disk.as_ref())?;
        let (embedded, _) = Self::within(held, config)?;
        Ok(embedded)
    }

    /// Opens a directory whose lock this process has; returns whether a crash had left entries in the log, which
    /// are applied and not durable in the state.
    pub(super) fn within(held: DataDirectory, config: Config) -> Result<(Self, bool), StorageError> {
        let directory = held.path().to_owned();
        let incarnation = config.clock.wall().0;
        let new = NodeIdentity { node: NodeId(1), cluster: runtime::random(), incarnation };
        let clock = Arc::clone(&config.clock);
        let opened = Opened::open(held, config, new, true)?;
        if !opened.is_alone()? {
            return Err(StorageError::Member { path: directory, node: opened.identity.node });
        }
        let is_replayed = opened.replay()?;
        let embedded = Self {
            store: Arc::clone(&opened.store),
            log: opened.log.clone(),
            clock,
            stage: Mutex::new(Stage::Opened(Box::new(opened))),
        };
        Ok((embedded, is_replayed))
    }

    /// Makes applied entries durable in the state, where others can read them.
    pub(super) fn checkpoint(&self) -> Result<(), StorageError> {
        self.store.checkpoint().map(drop)
    }

    /// Returns the node, which is started if it does not run.
    pub(super) async fn node(&self) -> Result<Arc<Node>, StorageError> {
        let running = self.running()?.await;
        running.started.clone()?;
        Ok(Arc::clone(&running.node))
    }

    pub(super) fn reader(&self) -> Reader {
        Reader { state: State::Held(Arc::clone(&self.store)), clock: Arc::clone(&self.clock) }
    }

    /// Returns the client of the node, which is started if it does not run.
    pub(super) async fn client(&self) -> Result<(Arc<Client>, Timers), StorageError> {
        let running = self.running()?.await;
        running.started.clone()?;
        if running.node.is_stopping() {
            return Err(StorageError::Closed);
        }
        Ok((Arc::clone(&running.client), running.threads.timers()))
    }

    fn running(&self) -> Result<Shared<BoxFuture<'static, Arc<Running>>>, StorageError> {
        let mut stage = self.stage.lock();
        let threads = match &*stage {
            // Without threads the directory stays at this stage.
            Stage::Opened(_) => Threads::start("storage")?,
            Stage::Started(running) => return Ok(running.clone()),
            Stage::Closed => return Err(StorageError::Closed),
        };
        let Stage::Opened(opened) = std::mem::replace(&mut *stage, Stage::Closed) else {
            return Err(StorageError::Closed);
        };
        let running = start(*opened, threads).boxed().shared();
        *stage = Stage::Started(running.clone());
        Ok(running)
    }

    pub(super) fn stats(&self) -> Result<Stats, StorageError> {
        let view = self.store.view()?;
        let first = view.group(RangeId::FIRST_USER)?;
        Ok(Stats {
            keys: view.keys(Space::User)?,
            state_bytes: self.store.allocated_bytes()?,
            log_bytes: self.log.bytes(),
            applied_index: first.map_or(0, |group| group.applied.index),
        })
    }

    pub(super) fn close(&self) -> Result<(), StorageError> {
        // Held to the end: when a second call to close returns, the directory is released.
        let mut stage = self.stage.lock();
        match std::mem::replace(&mut *stage, Stage::Closed) {
            Stage::Opened(opened) => {
                opened.close();
                Ok(())
            }
            Stage::Started(running) => {
                // The write that began to start the node may have been given up.
                let running = block_on(running);
                let stopped = block_on(InRuntime::new(running.threads.handle(), running.node.stop()));
                running.threads.stop();
                stopped
            }
            Stage::Closed => Ok(()),
        }
    }
}

/// Starts the node of a directory.
async fn start(opened: Opened, threads: Threads) -> Arc<Running> {
    let (config, transport) = (opened.config.clone(), Arc::new(NoTransport));
    let (node, log_worker, applier) = opened.into_node(transport.clone());
    let client = Arc::new(Client::new(Some(Arc::clone(&node)), transport, Vec::new(), config));
    node.enable_blob_files();
    let start = async {
        node.run(log_worker, applier).await?;
        // If the node does not lead yet, later requests give the reason.
        let _not_yet = node.lead_alone().await;
        drop(Runtime::spawn(sweep(Arc::downgrade(&client))));
        Ok(())
    };
    let started = InRuntime::new(threads.handle(), start).await;
    Arc::new(Running { node, client, threads, started })
}
