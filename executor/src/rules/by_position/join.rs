//! A join of two large tables on overlaps, or on equal contigs and starts.
//!
//! One side, the *leading* one, is divided into runs of neighbouring blocks. Each run is joined alone, with the rows
//! that the other table has in its interval. A row of the other side may meet several runs, so the join must not show
//! such rows on their own.

use std::sync::Arc;

use datafusion::{
    common::{JoinSide, JoinType, NullEquality, Result},
    execution::TaskContext,
    physical_plan::{
        ExecutionPlanProperties as _, Partitioning, displayable,
        joins::{HashJoinExec, PartitionMode},
    },
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use genomdb_planner::BlockGet;

use super::{
    Plan, STARTS,
    table_rows::{InPartsExec, TableRows},
};
use crate::{
    IntervalJoinExec,
    columns::Origin,
    resources::Batches,
    rules::{needs, yielding::unpaced},
};

/// The rows of a run, in batches of the session's size, and the most blocks that it takes to reach them.
const RUN_BATCHES: usize = 32;
const RUN_BLOCKS_MAX: usize = 64;
/// With fewer runs for each core, an ordinary join is faster.
const RUNS_PER_CORE_MIN: usize = 4;

/// Prepares the join of one run for its execution.
type Prepare = Arc<dyn Fn(Plan) -> Result<Plan> + Send + Sync>;

/// Returns a plan whose joins take this shortcut. The join of each run passes through `prepare`.
pub(crate) fn apply(plan: Plan, context: &TaskContext, prepare: Prepare) -> Result<Plan> {
    let config = context.session_config();
    let (rows, runs) = (RUN_BATCHES * config.batch_size(), RUNS_PER_CORE_MIN * config.target_partitions());
    needs::transform(plan, |plan, needs| {
        let is_join = plan.is::<HashJoinExec>() || plan.is::<IntervalJoinExec>();
        let [left, right] = plan.children()[..] else { return Ok(None) };
        if !is_join || plan.fetch().is_some() || plan.output_ordering().is_some() {
            return Ok(None);
        }
        let side = |input: &Plan| TableRows::new(&unpaced(input)?, rows * runs);
        let (Some(left), Some(right)) = (side(left)?, side(right)?) else { return Ok(None) };
        let inputs = [left, right];
        let Some((join, leader)) = Join::new(plan, &inputs)? else { return Ok(None) };
        let (leading, other) = leader_first(leader, inputs.each_ref());
        // Neighbouring runs overlap by a block of each source.
        let blocks = 4 * leading.scan.source_count() + other.scan.source_count();
        if leading.scan.block_count() < blocks * runs {
            return Ok(None);
        }
        let partitions = plan.output_partitioning().partition_count();
        let runs = Runs { join, leader, size: (rows, blocks), partitions, prepare: Arc::clone(&prepare) };
        let name = format!("JoinByPositionExec: {}", displayable(plan.as_ref()).one_line());
        let partitioning = Partitioning::UnknownPartitioning(partitions);
        let operator =
            (name.trim_end().to_owned(), plan.properties().as_ref().clone().with_partitioning(partitioning));
        let run = move |inputs, partition, context| runs.clone().joined(inputs, partition, context);
        needs.partitioned_like(plan, InPartsExec::plan(operator, inputs, run)).map(Some)
    })
}

/// Exchanges the left and the right side if the right one leads. The same call restores them.
fn leader_first<T>(leader: JoinSide, [left, right]: [T; 2]) -> (T, T) {
    if leader == JoinSide::Left { (left, right) } else { (right, left) }
}

#[derive(Clone)]
enum Join {
    /// An interval join that collects the leading side.
    Overlap(Arc<IntervalJoinExec>),
    Equal(Arc<HashJoinExec>),
}

impl Join {
    /// Returns a join that can be divided, and its leading side.
    fn new(plan: &Plan, inputs: &[TableRows; 2]) -> Result<Option<(Self, JoinSide)>> {
        if let Some(join) = plan.downcast_ref::<IntervalJoinExec>() {
            let Some(own) = join.collecting_shown_side() else { return Ok(None) };
            let leader = own.kind.build;
            let (_, other) = leader_first(leader, inputs.each_ref());
            // The rows that pass a filter may be so few that the join as it was planned reads little.
            let is_selective = leader != join.kind.build && join.regions.is_some() && other.is_filtered()?;
            let [left, right] = inputs.each_ref().map(|input| input.over(input.scan.clone()));
            let is_narrowed = own.over((left?, right?))?.regions.is_some();
            return Ok((is_narrowed && !is_selective).then(|| (Self::Overlap(Arc::new(own)), leader)));
        }
        let Some(join) = plan.downcast_ref::<HashJoinExec>() else { return Ok(None) };
        let leader = match join.join_type() {
            JoinType::Full => return Ok(None),
            JoinType::Right | JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => {
                JoinSide::Right
            }
            _ => JoinSide::Left,
        };
        let is_equal = |origin: &Origin| {
            let mut keys =
                join.on().iter().map(|(left, right)| [inputs[0].origin(left), inputs[1].origin(right)]);
            keys.any(|both| both == [Some(origin); 2])
        };
        let is_by_position = is_equal(&Origin::Contig) && STARTS.iter().any(is_equal);
        if !is_by_position || join.null_aware || join.null_equality() != NullEquality::NullEqualsNothing {
            return Ok(None);
        }
        Ok(Some((Self::Equal(Arc::new(join.builder().build()?)), leader)))
    }
}

/// A join in runs, which its partitions take in turn.
#[derive(Clone)]
struct Runs {
    join: Join,
    leader: JoinSide,
    /// The rows and the blocks from which a run may end.
    size: (usize, usize),
    partitions: usize,
    prepare: Prepare,
}

impl Runs {
    fn joined(self, inputs: [TableRows; 2], partition: usize, context: Arc<TaskContext>) -> Batches {
        let (rows_min, blocks_min) = self.size;
        let is_full = move |blocks: &[BlockGet]| {
            let rows = || blocks.iter().map(|block| block.records as usize).sum::<usize>();
            blocks.len() >= blocks_min && (blocks.len() >= RUN_BLOCKS_MAX || rows() >= rows_min)
        };
        let blocks = leader_first(self.leader, inputs.each_ref()).0.scan.blocks_by_position(&context);
        let runs = stream::try_unfold(blocks.fuse(), move |mut blocks| async move {
            let mut run = Vec::new();
            while !is_full(&run)
                && let Some(block) = blocks.try_next().await?
            {
                run.push(block);
            }
            Ok((!run.is_empty()).then_some((run, blocks)))
        });
        let joined = runs.enumerate().map(move |(number, run): (usize, Result<_>)| {
            let run = run?;
            if number % self.partitions != partition {
                return Ok(stream::empty().boxed());
            }
            let join = (self.prepare)(self.of_run(run, &inputs)?)?;
            Ok::<Batches, datafusion::common::DataFusionError>(join.execute(0, Arc::clone(&context))?.boxed())
        });
        joined.try_flatten().boxed()
    }

    /// Returns the join of one run.
    fn of_run(&self, run: Vec<BlockGet>, inputs: &[TableRows; 2]) -> Result<Plan> {
        let (leading, other) = leader_first(self.leader, inputs.each_ref());
        let other = other.over(other.scan.of_regions(leading.scan.regions_of(&run)))?;
        let (left, right) = leader_first(self.leader, [leading.over(leading.scan.of_blocks(run))?, other]);
        Ok(match &self.join {
            Join::Overlap(join) => Arc::new(join.over((left, right))?),
            Join::Equal(join) => {
                let join = join.builder().reset_state().with_partition_mode(PartitionMode::Partitioned);
                Arc::new(join.with_new_children(vec![left, right])?.recompute_properties().build()?)
            }
        })
    }
}
