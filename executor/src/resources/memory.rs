//! The memory of one query, divided between operators that can spill and those that cannot, and the memory of
//! all queries of a node.

use std::{
    collections::{BTreeMap, HashSet},
    num::NonZeroUsize,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use datafusion::{
    common::{DataFusionError, Result, resources_err},
    execution::memory_pool::{MemoryConsumer, MemoryLimit, MemoryPool, MemoryReservation},
};
use parking_lot::Mutex;

use super::freed_memory::FreedMemory;
use crate::ByteCount;

/// The memory of all queries of a node.
///
/// When memory is short, each query gets [`LEAST_BYTES`], which is enough for sorts, windows and groups to
/// finish.
#[derive(Debug)]
pub(crate) struct NodeMemory {
    /// The limit; `None` for as much as there is.
    bytes_max: Option<NonZeroUsize>,
    held: AtomicUsize,
    freed: FreedMemory,
}

/// Memory that a query gets whatever the others hold.
const LEAST_BYTES: usize = 128 << 20;

/// Memory that an operator gets under any limit, for an empty hash table or a small batch. No spill would free it.
const OPERATOR_BYTES_MIN: usize = 1 << 20;

/// DataFusion's name for the part of a sort that collects rows, and spills them.
const SORTER: &str = "ExternalSorter";
/// DataFusion's name for the part of a sort that merges the collected rows, and later the spilled runs.
pub(crate) const MERGE: &str = "ExternalSorterMerge";

impl NodeMemory {
    /// Grants `bytes` in all; 0 is no limit.
    pub(crate) fn new(bytes: usize) -> Self {
        Self { bytes_max: NonZeroUsize::new(bytes), held: AtomicUsize::new(0), freed: FreedMemory::default() }
    }

    pub(crate) fn held(&self) -> usize {
        self.held.load(Ordering::Relaxed)
    }

    fn is_short(&self, more: usize) -> bool {
        let held = || self.held.load(Ordering::Relaxed);
        self.bytes_max.is_some_and(|bytes_max| held().saturating_add(more) > bytes_max.get())
    }

    /// Grants `bytes` to a query that has a `limit`.
    fn grow(&self, bytes: usize, limit: usize) {
        self.held.fetch_add(bytes, Ordering::Relaxed);
        self.freed.after_change(bytes, limit);
    }

    fn shrink(&self, bytes: usize, limit: usize) {
        self.held.fetch_sub(bytes, Ordering::Relaxed);
        self.freed.after_change(bytes, limit);
    }
}

/// The queries of a node hold all memory that they may have together.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{operator} needs {more} MiB more, and the queries of this node hold their {all} MiB; retry when the \
     node is less busy"
)]
pub struct NodeBusy {
    operator: String,
    more: usize,
    all: usize,
}

/// The memory of one query.
///
/// Operators that spill share three eighths of it. The rest is for sorting and merging their rows, which
/// takes more than that again, and for all other operators. A small part is granted even beyond the limit, so
/// that no operator fails for want of it.
#[derive(Debug, derive_more::Display)]
#[display("{}", self.name())]
pub(crate) struct QueryMemory {
    /// The limit; `None` for as much as there is.
    bytes_max: Option<NonZeroUsize>,
    held: Mutex<Held>,
    node: Arc<NodeMemory>,
}

#[derive(Debug, Default)]
struct Held {
    /// The number of operators that can spill.
    spillers: usize,
    /// The number of streams that are being sorted.
    sorts: usize,
    /// Bytes of the operators that can spill.
    spillable: usize,
    /// Bytes of all other operators.
    fixed: usize,
    /// The ids of the operators that have been refused memory, and so have spilled.
    spilled: HashSet<usize>,
    /// The bytes of each kind of operator, now and at their highest.
    kinds: BTreeMap<String, (usize, usize)>,
}

impl Held {
    fn all(&self) -> usize {
        self.spillable.saturating_add(self.fixed)
    }

    /// Notes that an operator holds other bytes than before.
    fn change(&mut self, consumer: &MemoryConsumer, change: impl Fn(usize) -> usize) {
        let bytes = if consumer.can_spill() { &mut self.spillable } else { &mut self.fixed };
        *bytes = change(*bytes);
        let kind = kind(consumer.name());
        let (now, most) = match self.kinds.get_mut(kind) {
            Some(known) => known,
            None => self.kinds.entry(kind.to_owned()).or_default(),
        };
        *now = change(*now);
        *most = (*most).max(*now);
    }

    /// An even share of what operators that can spill may have of `bytes_max`.
    fn share(&self, bytes_max: usize) -> usize {
        spillers_max(bytes_max) / self.spillers.max(1)
    }

    /// Whether an operator that holds `own` bytes may have `more`.
    fn may_have(&self, consumer: &MemoryConsumer, own: usize, more: usize, bytes_max: usize) -> bool {
        /// A small part is one in this many.
        const SMALL: usize = 16;
        /// The first rows of an operator may take one part in this many.
        const FIRST: usize = 4;
        /// An aggregate may ask for this much after an empty batch, and fails if it must spill without groups.
        const EMPTY_BATCH_BYTES: usize = 1024;
        let may_be_empty = own == 0 || more <= EMPTY_BATCH_BYTES || self.spilled.contains(&consumer.id());
        if (may_be_empty || !consumer.can_spill()) && own.saturating_add(more) <= OPERATOR_BYTES_MIN {
            return true;
        }
        // An operator without rows has nothing to spill, and scans may hold more than the limit for a while.
        if consumer.can_spill() && own == 0 && more <= bytes_max / FIRST {
            return true;
        }
        let (own, all) = (own.saturating_add(more), self.all().saturating_add(more));
        let (share, fits) = (self.share(bytes_max), own <= bytes_max / SMALL || all <= bytes_max);
        // The merge of a sort is sure of two such shares, and needs a little more than its sorter held.
        let sort_share = share.max(spillers_max(bytes_max) / self.sorts.max(1));
        if kind(consumer.name()) == SORTER && own > sort_share / 2 * 3 {
            false
        } else if consumer.can_spill() {
            // An operator that holds more than an even share of scarce memory is refused, and spills.
            let room = bytes_max.saturating_sub(self.fixed).min(spillers_max(bytes_max));
            self.spillable.saturating_add(more) <= room || (own <= share && fits)
        } else if kind(consumer.name()) == MERGE {
            // Sorts merge as many of their runs at a time as they get memory for, and some get it late.
            own <= sort_share * 2 || all <= bytes_max
        } else {
            fits
        }
    }

    /// Whether an operator may have `more` although the queries of the node hold all of their memory.
    fn may_have_still(&self, consumer: &MemoryConsumer, own: usize, more: usize, least: usize) -> bool {
        /// The most bytes that a merge gets late, for rows that are longer than the first ones.
        const LATE_BYTES: usize = 1 << 20;
        let is_needed = if consumer.can_spill() {
            // An operator without rows has nothing to spill.
            own == 0 || own.saturating_add(more) <= self.share(least)
        } else {
            // The merge of sorted streams has a few rows of each, and cannot do with fewer.
            let name = consumer.name();
            name.starts_with("SortPreservingMerge") || (kind(name) == MERGE && more <= LATE_BYTES)
        };
        is_needed || self.may_have(consumer, own, more, least)
    }
}

impl QueryMemory {
    /// Grants `bytes` in all, 0 for no limit, of the memory of a node.
    pub(crate) fn new(bytes: ByteCount, node: Arc<NodeMemory>) -> Self {
        let bytes_max = usize::try_from(bytes.0).unwrap_or(0);
        Self { bytes_max: NonZeroUsize::new(bytes_max), held: Mutex::default(), node }
    }

    /// Returns the most bytes that the operators of each kind held together, by their names.
    pub(crate) fn peaks(&self) -> Vec<(String, usize)> {
        let held = self.held.lock();
        held.kinds
            .iter()
            .map(|(kind, (_, most))| (kind.clone(), *most))
            .filter(|(_, most)| *most > 0)
            .collect()
    }
}

/// Returns the name of an operator without the number of its stream: `ExternalSorter` of `ExternalSorter[1]`.
fn kind(name: &str) -> &str {
    name.split('[').next().unwrap_or(name)
}

impl MemoryPool for QueryMemory {
    fn name(&self) -> &str {
        "query memory"
    }

    fn register(&self, consumer: &MemoryConsumer) {
        let mut held = self.held.lock();
        held.spillers += usize::from(consumer.can_spill());
        held.sorts += usize::from(kind(consumer.name()) == MERGE);
    }

    fn unregister(&self, consumer: &MemoryConsumer) {
        let mut held = self.held.lock();
        held.spillers -= usize::from(consumer.can_spill());
        held.sorts -= usize::from(kind(consumer.name()) == MERGE);
        held.spilled.remove(&consumer.id());
    }

    fn grow(&self, reservation: &MemoryReservation, additional: usize) {
        self.held.lock().change(reservation.consumer(), |bytes| bytes.saturating_add(additional));
        self.node.grow(additional, limit_bytes(self));
    }

    fn shrink(&self, reservation: &MemoryReservation, shrink: usize) {
        self.held.lock().change(reservation.consumer(), |bytes| bytes.saturating_sub(shrink));
        self.node.shrink(shrink, limit_bytes(self));
    }

    fn try_grow(&self, reservation: &MemoryReservation, additional: usize) -> Result<()> {
        let consumer = reservation.consumer();
        let mut held = self.held.lock();
        let may_have = |bytes_max| held.may_have(consumer, reservation.size(), additional, bytes_max);
        let own_max = self.bytes_max.map(NonZeroUsize::get);
        if own_max.is_none_or(may_have) {
            let least = LEAST_BYTES.min(own_max.unwrap_or(usize::MAX));
            if self.node.is_short(additional)
                && !held.may_have_still(consumer, reservation.size(), additional, least)
            {
                let operator = consumer.name().to_owned();
                let all = mebibytes(self.node.held.load(Ordering::Relaxed));
                let busy = NodeBusy { operator, more: mebibytes(additional), all };
                // An operator that can spill does so at this error.
                return Err(match consumer.can_spill() {
                    true => DataFusionError::ResourcesExhausted(busy.to_string()),
                    false => DataFusionError::External(Box::new(busy)),
                });
            }
        } else if let Some(bytes_max) = own_max {
            held.spilled.insert(consumer.id());
            let (max, name) = (ByteCount(bytes_max as u64), kind(consumer.name()));
            let (all, more) = (mebibytes(held.all()), mebibytes(additional));
            return resources_err!(
                "{name} needs {more} MiB more, but the query holds {all} MiB and its limit is {max}; `SET query.max_memory = '…'` gives it more"
            );
        }
        held.change(consumer, |bytes| bytes.saturating_add(additional));
        drop(held);
        self.node.grow(additional, limit_bytes(self));
        Ok(())
    }

    fn reserved(&self) -> usize {
        self.held.lock().all()
    }

    fn memory_limit(&self) -> MemoryLimit {
        // Operators size their buffers by this limit, and no query gets more than its node has.
        let least = self.bytes_max.into_iter().chain(self.node.bytes_max).min();
        least.map_or(MemoryLimit::Infinite, |bytes| MemoryLimit::Finite(bytes.get()))
    }
}

/// Returns the limit of a pool in bytes; `usize::MAX` if it has none.
pub(crate) fn limit_bytes(pool: &dyn MemoryPool) -> usize {
    match pool.memory_limit() {
        MemoryLimit::Finite(bytes) => bytes,
        _ => usize::MAX,
    }
}

/// Returns the bytes that operators which can spill may have together.
const fn spillers_max(bytes_max: usize) -> usize {
    bytes_max / 8 * 3
}

const fn mebibytes(bytes: usize) -> usize {
    bytes.div_ceil(1 << 20)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    fn pool(bytes: u64, node: &Arc<NodeMemory>) -> Arc<dyn MemoryPool> {
        Arc::new(QueryMemory::new(ByteCount(bytes), Arc::clone(node)))
    }

    /// One query that holds all does not keep others from what they need.
    #[test]
    fn queries_share_the_memory_of_a_node() {
        let node = Arc::new(NodeMemory::new(1000 * MIB));
        let pools = [2048, 2048, 0].map(|mebibytes| pool(mebibytes << 20, &node));
        let joins = pools.each_ref().map(|pool| MemoryConsumer::new("HashJoinInput").register(pool));
        joins[0].try_grow(990 * MIB).unwrap();
        for other in &joins[1..] {
            other.try_grow(120 * MIB).unwrap();
            let refused = other.try_grow(20 * MIB).unwrap_err();
            let DataFusionError::External(busy) = &refused else { panic!("{refused}") };
            assert!(busy.downcast_ref::<NodeBusy>().is_some(), "{busy}");
        }
        let sorter = MemoryConsumer::new("sorter").with_can_spill(true).register(&pools[1]);
        sorter.try_grow(MIB).unwrap();
        let refused = sorter.try_grow(60 * MIB).unwrap_err();
        assert!(matches!(refused, DataFusionError::ResourcesExhausted(_)), "{refused}");
        joins[0].free();
        joins[1].try_grow(500 * MIB).unwrap();
        drop((joins, sorter));
        assert_eq!(node.held.load(Ordering::Relaxed), 0);
    }

    /// Sorts end even if their query got much while there was memory.
    #[test]
    fn sorts_finish_when_the_node_has_no_memory_left() {
        let pool = pool(2048 << 20, &Arc::new(NodeMemory::new(500 * MIB)));
        let merge = MemoryConsumer::new("ExternalSorterMerge[0]").register(&pool);
        merge.try_grow(490 * MIB).unwrap();
        assert!(merge.try_grow(11 * MIB).is_err());
        merge.try_grow(MIB).unwrap();
        let sorter = MemoryConsumer::new("ExternalSorter[1]").with_can_spill(true).register(&pool);
        for _ in 0..2 {
            sorter.try_grow(40 * MIB).unwrap();
            assert!(sorter.try_grow(40 * MIB).is_err());
            sorter.free();
        }
        sorter.try_grow(60 * MIB).unwrap();
        let streams = MemoryConsumer::new("SortPreservingMergeExec[0]").register(&pool);
        (0..9).for_each(|_| streams.try_grow(4 * MIB).unwrap());
    }

    #[test]
    fn sorters_leave_room_for_what_cannot_spill() {
        let pool = pool(1600 << 20, &Arc::new(NodeMemory::new(0)));
        let spiller = |name: &str| MemoryConsumer::new(name).with_can_spill(true).register(&pool);
        let (first, second) = (spiller("first"), spiller("second"));
        first.try_grow(600 * MIB).unwrap();
        // The first holds more than its share, and spills; the second gets its own.
        assert!(first.try_grow(MIB).is_err());
        second.try_grow(300 * MIB).unwrap();
        assert!(second.try_grow(MIB).is_err());
        let [merge, _other] = [MERGE; 2].map(|name| MemoryConsumer::new(name).register(&pool));
        merge.try_grow(700 * MIB).unwrap();
        assert!(merge.try_grow(MIB).is_err());
        let join = MemoryConsumer::new("HashJoinInput").register(&pool);
        join.try_grow(100 * MIB).unwrap();
        let refused = join.try_grow(MIB).unwrap_err().to_string();
        assert!(refused.contains("HashJoinInput needs 1 MiB more"), "{refused}");
        assert_eq!(pool.reserved(), 1700 * MIB);
        merge.free();
        join.try_grow(600 * MIB).unwrap();
        assert!(second.try_grow(MIB).is_err());
    }

    /// One stream runs ahead of the others, and another then takes all free memory for its spilled runs.
    #[test]
    fn a_sort_can_merge_the_rows_that_it_has_collected() {
        for streams in [2, 3, 16] {
            let pool = pool(32_000 << 20, &Arc::new(NodeMemory::new(0)));
            let register = |name: &str, can_spill| -> Vec<_> {
                let consumers = (0..streams).map(|stream| MemoryConsumer::new(format!("{name}[{stream}]")));
                consumers.map(|consumer| consumer.with_can_spill(can_spill).register(&pool)).collect()
            };
            let _inputs = register("RepartitionExec", true);
            let (sorters, merges) = (register(SORTER, true), register(MERGE, false));
            while sorters[0].try_grow(10 * MIB).is_ok() {}
            let collected = sorters[0].free();
            assert!(collected >= spillers_max(32_000 * MIB) / streams);
            while merges[1].try_grow(10 * MIB).is_ok() {}
            merges[0].try_grow(collected + collected / 4).unwrap();
        }
    }

    /// A sorter that has spilled all of its rows gets room for the next ones, whatever scans hold.
    #[test]
    fn a_sorter_without_rows_begins() {
        let pool = pool(128 << 20, &Arc::new(NodeMemory::new(0)));
        let scan = MemoryConsumer::new("scan of reads").register(&pool);
        scan.grow(134 * MIB);
        let sorter = MemoryConsumer::new("ExternalSorter[0]").with_can_spill(true).register(&pool);
        for _ in 0..2 {
            sorter.try_grow(9 * MIB).unwrap();
            assert!(sorter.try_grow(9 * MIB).is_err());
            sorter.free();
        }
        assert!(sorter.try_grow(90 * MIB).is_err());
    }

    /// The scan of one side of a join waits with its rows, while an aggregate of the other merges its files.
    #[test]
    fn an_operator_that_spills_gets_a_small_part_whatever_scans_hold() {
        let pool = pool(1600 << 20, &Arc::new(NodeMemory::new(0)));
        let scan = MemoryConsumer::new("scan").register(&pool);
        scan.grow(2000 * MIB);
        let groups = MemoryConsumer::new("groups").with_can_spill(true).register(&pool);
        (0..10).for_each(|_| groups.try_grow(10 * MIB).unwrap());
        assert!(groups.try_grow(MIB).is_err());
    }

    #[test]
    fn a_tiny_limit_makes_an_operator_spill_and_not_fail() {
        let pool = pool(1000, &Arc::new(NodeMemory::new(0)));
        let groups = MemoryConsumer::new("groups").with_can_spill(true).register(&pool);
        groups.try_grow(5000).unwrap();
        assert!(groups.try_resize(9000).is_err());
        groups.try_resize(6000).unwrap();
        assert!(groups.try_resize(MIB + 1).is_err());
        let fixed = MemoryConsumer::new("fixed").register(&pool);
        fixed.try_grow(MIB).unwrap();
        assert!(fixed.try_grow(1).is_err());
    }

    #[test]
    fn no_limit_is_none() {
        let pool = pool(0, &Arc::new(NodeMemory::new(0)));
        let sorter = MemoryConsumer::new("sorter").with_can_spill(true).register(&pool);
        sorter.try_grow(usize::MAX / 2).unwrap();
        assert!(matches!(pool.memory_limit(), MemoryLimit::Infinite));
    }
}
