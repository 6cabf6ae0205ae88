//! Joins two streams of any size on equal keys.
//!
//! If neither fits into memory, both are divided into files by their keys. If that does not help, because the rows have
//! few keys, one side is taken in chunks, and the other is read again for each.

use std::sync::Arc;

use datafusion::{
    common::{
        JoinType, NullEquality, Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    execution::TaskContext,
    physical_plan::{
        ExecutionPlan as _, SpillManager,
        joins::{HashJoinExec, HashJoinExecBuilder, PartitionMode},
        metrics::{ExecutionPlanMetricsSet, MetricsSet},
        stream::RecordBatchReceiverStreamBuilder,
    },
};
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _, future::BoxFuture, stream};
use parking_lot::Mutex;

use super::{
    Plan, Reading, repeats,
    sides::{self, Share, Side},
};
use crate::{
    resources::{Batches, begun::Begun, spill},
    rules::{
        buckets::{self, Bucket, DIVISIONS_MAX, Division},
        yielding::in_slices,
    },
};

#[derive(Debug, Default)]
pub(super) struct Metrics {
    files: ExecutionPlanMetricsSet,
    /// Those of the hash joins that have begun.
    joins: Mutex<MetricsSet>,
}

impl Metrics {
    pub(super) fn all(&self) -> MetricsSet {
        let mut all = self.files.clone_inner();
        self.joins.lock().iter().for_each(|metric| all.push(Arc::clone(metric)));
        all
    }
}

/// The work of one partition.
#[derive(Clone)]
pub(super) struct Partition {
    join: Arc<HashJoinExec>,
    pub(super) context: Arc<TaskContext>,
    metrics: Arc<Metrics>,
    /// The number of pairs of files that are joined at a time.
    cores: usize,
    /// How often the rows have been divided.
    divisions: u64,
}

/// The files of the left and the right side that are joined with each other.
struct Pair {
    files: [Vec<Bucket>; 2],
    /// Whether a further division may make the sides smaller.
    is_divisible: bool,
}

/// Exchanges the left and the right side, unless the left one is to come first. The same call restores them.
fn with_first<T>(first: Side, [left, right]: [T; 2]) -> [T; 2] {
    if first == Side::Left { [left, right] } else { [right, left] }
}

impl Partition {
    pub(super) fn new(join: HashJoinExec, context: Arc<TaskContext>, metrics: Arc<Metrics>) -> Self {
        Self { join: Arc::new(join), context, metrics, cores: 1, divisions: 0 }
    }

    /// Returns the same work for a partition that stands for all.
    pub(super) fn on_all_cores(self) -> Self {
        Self { cores: self.context.session_config().target_partitions(), ..self }
    }

    /// Returns the same work without the join's limit of rows.
    pub(super) fn without_fetch(&self) -> Result<Self> {
        self.with_join(self.join.builder().with_fetch(None))
    }

    fn with_join(&self, join: HashJoinExecBuilder) -> Result<Self> {
        Ok(Self { join: Arc::new(join.build()?), ..self.clone() })
    }

    pub(super) fn without_repeats(&self, [left, right]: [Batches; 2]) -> [Batches; 2] {
        [(Side::Left, left), (Side::Right, right)]
            .map(|(side, rows)| repeats::dropped(&self.join, side, rows, &self.context))
    }

    /// Joins the rows of the left and the right side.
    pub(super) fn joined(self, sides: [Batches; 2], reading: Reading) -> BoxFuture<'static, Result<Batches>> {
        async move {
            let (smaller, sides) =
                sides::measure(self.without_repeats(sides), reading, &self.context).await?;
            // DataFusion has no such join that marks the rows of its right side.
            let can_swap = !(self.join.null_aware && *self.join.join_type() == JoinType::LeftMark);
            match smaller {
                Some(side) if side == Side::Left || can_swap => self.hash_join(sides, side),
                None if self.divisions < DIVISIONS_MAX => self.divided(sides).await,
                _ => self.in_chunks(sides).await,
            }
        }
        .boxed()
    }

    /// Joins with one side in memory.
    pub(super) fn hash_join(&self, sides: [Batches; 2], held: Side) -> Result<Batches> {
        let [build, probe] = with_first(held, sides);
        let probe = if self.join.filter().is_some() { in_slices(probe) } else { probe };
        let [left, right] = with_first(held, [build, probe]);
        let inputs = vec![
            Begun::plan(left, self.join.left().schema())?,
            Begun::plan(right, self.join.right().schema())?,
        ];
        let mode = if self.join.null_aware { PartitionMode::CollectLeft } else { PartitionMode::Partitioned };
        let join = self.join.builder().reset_state().with_partition_mode(mode);
        let join = join.with_new_children(inputs)?.recompute_properties().build()?;
        let plan = if held == Side::Right { join.swap_inputs(mode)? } else { Arc::new(join) };
        let rows = plan.execute(0, Arc::clone(&self.context))?;
        plan.apply(|node| {
            let own = node.metrics().filter(|_| node.is::<HashJoinExec>()).unwrap_or_default();
            own.iter().for_each(|metric| self.metrics.joins.lock().push(Arc::clone(metric)));
            Ok(TreeNodeRecursion::Continue)
        })?;
        Ok(rows.boxed())
    }

    fn files(&self, side: &Plan) -> SpillManager {
        spill::files(side.schema(), &self.metrics.files, &self.context)
    }

    /// Returns a side whose rows the join treats one by one, whatever other rows that side has.
    fn outer_side(&self) -> Side {
        use JoinType::{Right, RightAnti, RightMark, RightSemi};
        match self.join.join_type() {
            Right | RightSemi | RightAnti | RightMark => Side::Right,
            _ => Side::Left,
        }
    }

    /// Writes both sides to files, and joins one pair of these after the other.
    async fn divided(self, [left, right]: [Batches; 2]) -> Result<Batches> {
        let (left_keys, right_keys): (Vec<_>, Vec<_>) = self.join.on().iter().cloned().unzip();
        let sets_nulls_apart =
            self.join.null_aware || self.join.null_equality() == NullEquality::NullEqualsNothing;
        let by = |keys| Division { keys, seed: self.divisions, sets_nulls_apart };
        let left = buckets::divide(left, by(&left_keys), self.files(self.join.left()), &self.context).await?;
        let right =
            buckets::divide(right, by(&right_keys), self.files(self.join.right()), &self.context).await?;
        let pairs = Arc::new(Mutex::new(self.pairs([left, right], sets_nulls_apart).into_iter()));
        let of_core = || {
            let (own, pairs) = (self.clone(), Arc::clone(&pairs));
            let pairs = stream::iter(std::iter::from_fn(move || pairs.lock().next()));
            pairs.then(move |pair| own.clone().of_pair(pair)).try_flatten().boxed()
        };
        if self.cores == 1 {
            return Ok(of_core());
        }
        let mut all = RecordBatchReceiverStreamBuilder::new(self.join.schema(), self.cores);
        for _ in 0..self.cores {
            let (mut rows, sender) = (of_core(), all.tx());
            all.spawn(async move {
                while let Some(batch) = rows.next().await
                    && sender.send(batch).await.is_ok()
                {}
                Ok(())
            });
        }
        Ok(all.build().boxed())
    }

    /// Pairs the buckets of both sides. With `has_nulls_apart`, the last ones have the rows with a NULL key.
    fn pairs(&self, buckets: [Vec<Bucket>; 2], has_nulls_apart: bool) -> Vec<Pair> {
        let first = self.outer_side();
        let pair = |files, is_divisible| Pair { files: with_first(first, files), is_divisible };
        let [mut outer, mut inner] = with_first(first, buckets);
        let [outer_nulls, inner_nulls] =
            [&mut outer, &mut inner].map(|side| Vec::from_iter(side.pop_if(|_| has_nulls_apart)));
        // For NOT IN, a NULL on either side may make the result of any row unknown. Otherwise it has no match.
        let (mut pairs, for_all) = match self.join.null_aware {
            true => (vec![pair([outer_nulls, [&inner_nulls[..], &inner].concat()], false)], inner_nulls),
            false => (vec![pair([outer_nulls, vec![]], false), pair([vec![], inner_nulls], false)], vec![]),
        };
        let equal = outer.into_iter().zip(inner);
        pairs
            .extend(equal.map(|(outer, inner)| pair([vec![outer], [&[inner], &for_all[..]].concat()], true)));
        pairs
    }

    fn of_pair(self, Pair { files, is_divisible }: Pair) -> BoxFuture<'static, Result<Batches>> {
        let divisions = if is_divisible { self.divisions + 1 } else { DIVISIONS_MAX };
        let sides = files.map(|files| stream::iter(files).flat_map(Bucket::into_rows).boxed());
        Self { divisions, cores: 1, ..self }.joined(sides, Reading::Both)
    }

    /// Joins sides whose keys do not divide them.
    async fn in_chunks(self, [left, right]: [Batches; 2]) -> Result<Batches> {
        let left = Bucket::of(left, self.files(self.join.left())).await?;
        let files = [left, Bucket::of(right, self.files(self.join.right())).await?];
        if *self.join.join_type() != JoinType::Full {
            return Ok(self.chunks(files));
        }
        let of_left = self.with_join(self.join.builder().with_type(JoinType::Left))?.chunks(files.clone());
        let unmatched = self.join.builder().with_type(JoinType::RightAnti).with_projection(None);
        let unmatched = [stream::empty().boxed(), self.with_join(unmatched)?.chunks(files)];
        let schema = self.join.schema();
        let of_left = of_left.map(move |batch| Ok(batch?.with_schema(Arc::clone(&schema))?));
        Ok(of_left.chain(self.hash_join(unmatched, Side::Left)?).boxed())
    }

    /// Joins one chunk of the outer side after the other with all of the other side.
    fn chunks(self, files: [Bucket; 2]) -> Batches {
        let held = self.outer_side();
        let [outer, inner] = with_first(held, files);
        let chunks = stream::try_unfold(Some(outer.into_rows()), move |rest| {
            let (own, inner) = (self.clone(), inner.clone());
            async move {
                let Some(rest) = rest else { return Result::<_>::Ok(None) };
                let chunk = sides::read_some(rest, &own.context, Share::Partition).await?;
                let (has_more, (chunk, rest)) = (chunk.is_full, chunk.into_parts());
                let rows = own.hash_join(with_first(held, [chunk, inner.into_rows()]), held)?;
                Ok(Some((rows, has_more.then_some(rest))))
            }
        });
        chunks.try_flatten().boxed()
    }
}
