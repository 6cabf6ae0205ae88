//! Batches in order become blocks, and blocks become writes; each stage on threads of its own.
//!
//! ```text
//! caller: next batch, cut ─cuts→ N encoders ─blocks→ collector: in order ─writes→ writers → storage
//!            ↑─────────────────────permits──────────────────┘
//! ```
//!
//! A permit is one block between its cut and its write batch, so that the memory is bounded whatever stage
//! is slow. The first stage that fails says why; the others find their channels closed, and stop.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        mpsc::{self, Receiver, Sender, SyncSender},
    },
    thread,
};

use genomdb_layout::block::{BlockConfig, EncodedBlock};
use genomdb_storage::WriteBatch;
use parking_lot::Mutex;

use crate::{
    CancelToken, Config,
    load::{
        collect::{Collector, Written},
        cut::{Cut, Cutter},
        encode::encode,
        kind::Encoder,
        target::Target,
    },
    sort::{
        batch::{Batch, Pool},
        records::Sortable,
    },
    write::{Failure, Stop, journaled::JournaledWriter, receive, sending, write_batches},
};

/// Batches in order of position, until `None`.
pub(crate) type NextBatch<'a, H> = dyn FnMut() -> Result<Option<Batch<H>>, Stop> + 'a;

/// Writes the blocks of all batches, and then their index; every write is durable on return.
///
/// Blocks that were written before a stop stay, and the journal names them.
pub(crate) fn write_blocks<E: Encoder>(
    next: &mut NextBatch<'_, E::Head>,
    target: &Target,
    config: &Config,
    pool: &Pool<E::Head>,
    cancel: &CancelToken,
) -> Result<Written, Stop> {
    let failure = &Failure::default();
    let permit_count = 3 * config.threads.max(1);
    let (permit, permits) = mpsc::sync_channel(permit_count);
    let (cut, cuts) = mpsc::sync_channel(permit_count);
    let (block, blocks) = mpsc::channel();
    let (write, writes) = mpsc::sync_channel(1);
    for _ in 0..permit_count {
        // The channel is never full: it holds all permits.
        let _room = permit.send(());
    }
    let written = thread::scope(move |scope| {
        let cuts = Arc::new(Mutex::new(cuts));
        for _ in 0..config.threads.max(1) {
            let (cuts, block) = (cuts.clone(), block.clone());
            scope.spawn(move || encode_cuts::<E>(&cuts, &block, config.block, target, pool, failure));
        }
        // From here on only the threads hold the ends of the channels: when they leave, the channels close.
        drop((cuts, block));
        let writes = Arc::new(Mutex::new(writes));
        for _ in 0..config.writes_in_flight.max(1) {
            let writes = writes.clone();
            scope.spawn(move || write_batches(&writes, &target.database, failure));
        }
        drop(writes);
        let collector = scope.spawn(move || collect(&blocks, &permit, &write, target, config, failure));
        cut_batches(next, cut, permits, config.block, failure, cancel);
        collector.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    });
    match failure.take() {
        Some(stop) => Err(stop),
        None => Ok(written),
    }
}

/// The first stage, on the caller's thread.
fn cut_batches<H: Sortable>(
    next: &mut NextBatch<'_, H>,
    cuts: SyncSender<Cut<H>>,
    permits: Receiver<()>,
    config: BlockConfig,
    failure: &Failure,
    cancel: &CancelToken,
) {
    let mut cutter = Cutter::new(config);
    let send = |cut| {
        // A closed channel means that another stage has failed, and said so.
        let _sent = permits.recv().is_ok() && cuts.send(cut).is_ok();
    };
    loop {
        if failure.is_set() {
            return;
        }
        match cancel.check().map_err(Stop::from).and_then(|()| next()) {
            Ok(Some(batch)) => cutter.push(&Arc::new(batch), send),
            Ok(None) => break,
            Err(stop) => return failure.set(stop),
        }
    }
    cutter.finish().into_iter().for_each(send);
}

fn encode_cuts<E: Encoder>(
    cuts: &Mutex<Receiver<Cut<E::Head>>>,
    blocks: &Sender<Option<EncodedBlock>>,
    config: BlockConfig,
    target: &Target,
    pool: &Pool<E::Head>,
    failure: &Failure,
) {
    let mut encoder = E::new(&target.form(config));
    while let Some(cut) = receive(cuts, failure) {
        match encode(&mut encoder, &cut, &target.file) {
            Ok(block) => {
                if blocks.send(Some(block)).is_err() {
                    return;
                }
            }
            Err(error) => {
                failure.set(error.into());
                // Wakes the collector, which would wait for this block while everyone waits for its permits.
                let _sent = blocks.send(None);
                return;
            }
        }
        cut.slices.into_iter().for_each(|(batch, _)| pool.put(batch));
    }
}

/// Brings the blocks back into order and packs them into writes.
fn collect(
    blocks: &Receiver<Option<EncodedBlock>>,
    permits: &SyncSender<()>,
    writes: &SyncSender<WriteBatch>,
    target: &Target,
    config: &Config,
    failure: &Failure,
) -> Written {
    let send = sending(writes);
    let writer = JournaledWriter::new((target.table, target.source), config.write_bytes, &send, failure);
    let Ok(writer) =
        writer.archiving(&target.database, target.follows_rule).map_err(|error| failure.set(error.into()))
    else {
        return Written::default();
    };
    let mut collector =
        Collector::new((target.table, target.source), target.layout, writer.within(target.quota.clone()));
    let mut early = BTreeMap::new();
    let mut next = 0;
    while let Ok(Some(block)) = blocks.recv() {
        early.insert(block.entry.number, block);
        while let Some(block) = early.remove(&next) {
            next += 1;
            collector.push(block);
            // The cutter may be done and gone.
            let _returned = permits.try_send(());
        }
        if failure.is_set() {
            break;
        }
    }
    // After a failure the index would have a part of the blocks: it is not written.
    if failure.is_set() { Written::default() } else { collector.finish(target.stored_entry()) }
}
