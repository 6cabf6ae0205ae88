//! Table functions as several tasks compute them.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, Int64Array, RecordBatch, UInt64Array},
    compute::{concat_batches, partition, take},
    datatypes::{Int64Type, Schema},
};
use datafusion::{common::Result, physical_expr::expressions::Column, physical_plan::ExecutionPlan as _};
use genomdb_layout::block::Field;
use genomdb_planner::table_functions::{Computation, DepthOptions, Division};

use super::{
    Plan, Stages, coalesced, depth_pieces,
    keyed::{Keyed, projected},
    step::StepExec,
};
use crate::{
    columns::Origin,
    interval_operator::{IntervalExec, analysis::kinship, by_key},
    scan::{
        DynamicRegions, TableScanExec, narrowed_below, pieces::Pieces, plain_column, scan_below, spans::Share,
    },
};

impl IntervalExec {
    /// Returns the operator as a stage with its gathered result, given a task's share of the rows in any order, and the
    /// second table.
    pub(super) fn divided(
        &self,
        stages: &Stages,
        share: Option<Plan>,
        second: Option<&Plan>,
    ) -> Result<Option<Plan>> {
        match (&self.spec.computation, share, second) {
            (_, Some(share), _) if self.spec.division == Division::Summed => {
                let counts = Arc::new(self.over(vec![share], &self.schema()));
                let key = self.spec.is_by_key.then(|| self.schema().fields().len() - 1);
                let counts = match key {
                    Some(key) => stages.merge(counts, &[key])?,
                    None => coalesced(stages.gather(counts)?),
                };
                Ok(Some(summed(self.spec.name, counts, key)))
            }
            (Computation::Kinship { samples, min }, Some(share), _) => {
                let counts =
                    stages.merge(Arc::new(self.over(vec![share], &kinship::partial::schema())), &[0])?;
                let mut sums = kinship::partial::Sums::new(self.schema(), samples, min.map(f64::from_bits));
                Ok(Some(StepExec::plan("KinshipSumExec", (counts, self.schema()), move |batch| {
                    sums.take(batch.as_ref()).map(Some)
                })))
            }
            (Computation::Depth(options), ..) if !self.spec.is_by_key => self.depth(stages, options),
            (computation, _, Some(targets)) if self.spec.division == Division::ByTarget => {
                let has_cigar = match computation {
                    Computation::Coverage { depth, .. } => depth.has_cigar,
                    other => matches!(other, Computation::Support { .. }),
                };
                self.by_target(stages, &DepthOptions { has_cigar, ..DepthOptions::default() }, targets)
            }
            _ => Ok(None),
        }
    }

    /// Returns a task's share of the result, if each row is computed by one task; `first` is its share of the first table.
    pub(super) fn keyed(&self, stages: &Stages, first: Option<&Keyed>) -> Result<Option<Keyed>> {
        let ([rows], false) = (&self.inputs[..], self.needs_sort) else {
            return Ok(None);
        };
        let (margin, position, has_cigar) = match (&self.spec.computation, first) {
            (Computation::Trios(..), Some(first)) => {
                let key = first.key() - self.spec.own_columns[0];
                return Keyed::with_key_at(
                    Arc::new(
                        self.over(vec![Arc::clone(&first.plan)], &StepExec::with_key(&self.schema(), key)),
                    ),
                    key,
                )
                .map(Some);
            }
            (Computation::Merge { .. } | Computation::Cover { .. } | Computation::Disjoin, _) => {
                return self.by_contig(stages, rows);
            }
            (Computation::Depth(options), _) if self.spec.is_by_key && !options.zeros => {
                return self.by_contig(stages, rows);
            }
            (Computation::Cohort { options, .. }, _) if !options.has_blocks => (0, "start", false),
            (Computation::Linkage { window, .. }, _) => (window.saturating_add(1), "pos2", false),
            // An insertion counts at the base before it.
            (Computation::Pileup { .. }, _) => (1, "start", true),
            _ => return Ok(None),
        };
        let options = DepthOptions { has_cigar, ..DepthOptions::default() };
        let found = self.with_scan(stages, (&options, margin), own_pieces)?;
        found.map(|(rows, pieces)| self.in_pieces(rows, position, pieces)).transpose()
    }

    /// Each task takes whole contigs, for results whose rows may be of any length.
    fn by_contig(&self, stages: &Stages, rows: &Plan) -> Result<Option<Keyed>> {
        let Some(contigs) = scan_below(rows).and_then(|scan| stages.contigs(scan)) else { return Ok(None) };
        let share = |scan: &TableScanExec, origins: [&Origin; 1]| {
            (origins == [&Origin::Contig]).then(|| own_pieces(scan, &contigs))
        };
        let rows = narrowed_below(rows, [1], plain_column, &share)?;
        rows.map(|rows| self.in_pieces(rows, "start", contigs)).transpose()
    }

    fn in_pieces(&self, rows: Plan, position: &str, pieces: Pieces) -> Result<Keyed> {
        let mut own = self.over(vec![rows], &self.schema());
        own.pieces = Some(pieces.clone());
        Keyed::own_rows(Arc::new(own), position, pieces)
    }

    /// Returns the keys of all rows, as every task receives them.
    fn all_keys(&self, stages: &Stages, options: &DepthOptions) -> Result<Option<Plan>> {
        let share = |scan: &TableScanExec, _: &Pieces| stages.blocks(scan).unwrap_or_else(|| scan.clone());
        let Some((rows, _)) = self.with_scan(stages, (options, 0), share)? else { return Ok(None) };
        let keys = projected(
            rows,
            std::iter::once(Arc::new(Column::new("__key", self.spec.own_columns[0] - 1)) as _),
        )?;
        let (schema, mut known) = (keys.schema(), Default::default());
        let keys = StepExec::plan("DistinctKeysExec", (keys, schema), move |batch| {
            batch.map(|batch| Ok(vec![by_key::new_keys(batch.column(0), &mut known)?])).transpose()
        });
        stages.broadcast(&stages.gather(keys)?)
    }

    fn over(&self, inputs: Vec<Plan>, schema: &Arc<Schema>) -> Self {
        let mut operator = Self::new(self.spec.clone(), inputs, Arc::clone(schema));
        operator.needs_sort = false;
        operator
    }

    /// Returns the first table with another scan, if its rows cover what the scan's index says they do.
    fn with_scan(
        &self,
        stages: &Stages,
        (options, margin): (&DepthOptions, i64),
        change: impl Fn(&TableScanExec, &Pieces) -> TableScanExec,
    ) -> Result<Option<(Plan, Pieces)>> {
        let rows = self.inputs.first().filter(|_| !self.needs_sort);
        let Some((rows, pieces)) =
            rows.and_then(|rows| Some((rows, stages.pieces(scan_below(rows)?, margin)?)))
        else {
            return Ok(None);
        };
        let end = Origin::Stored(Field::End);
        let last = if options.has_cigar { (4, &Origin::Stored(Field::Cigar)) } else { (3, &end) };
        let expected = [&Origin::Contig, &Origin::Stored(Field::Start), &end, last.1];
        let narrow = |scan: &TableScanExec, origins: [&Origin; 4]| {
            (origins == expected).then(|| change(scan, &pieces))
        };
        Ok(narrowed_below(rows, [1, 2, 3, last.0], plain_column, &narrow)?.map(|rows| (rows, pieces.clone())))
    }

    /// Each task counts the depth in its pieces of the genome.
    fn depth(&self, stages: &Stages, options: &DepthOptions) -> Result<Option<Plan>> {
        let Some((rows, pieces)) = self.with_scan(stages, (options, 0), own_pieces)? else { return Ok(None) };
        let contigs: Vec<_> =
            options.within.iter().flat_map(|all| all.iter()).map(|(name, ..)| pieces.contig(name)).collect();
        if contigs.contains(&None) || !contigs.is_sorted() {
            return Ok(None);
        }
        let own = depth_pieces::clipped(Arc::new(self.over(vec![rows], &self.schema())), pieces);
        Ok(Some(depth_pieces::stitched(stages.merge(own, &[self.schema().fields().len()])?, self.schema())))
    }

    /// Each task takes the targets that start in its pieces, and reads what overlaps them.
    fn by_target(&self, stages: &Stages, options: &DepthOptions, targets: &Plan) -> Result<Option<Plan>> {
        let regions = DynamicRegions::default();
        let under = |scan: &TableScanExec, _: &Pieces| scan.within(regions.clone());
        let (Some((rows, pieces)), Some(targets)) =
            (self.with_scan(stages, (options, 0), under)?, stages.broadcast(targets)?)
        else {
            return Ok(None);
        };
        // A shorter gap would skip few blocks, and only blocks that are within an interval need no test of each row.
        let (schema, gap) = (self.schema(), 2 * pieces.block_bases());
        // The number of a target is one more of its columns, and restores the order of the targets.
        let key = schema.fields().len() - self.spec.computed_columns() - usize::from(self.spec.is_by_key);
        let number = self.spec.own_columns[1] + key;
        let (keyed, mut next) = (StepExec::with_key(&targets.schema(), number), 0);
        let (description, numbered) = (format!("OwnRowsExec: {pieces}"), Arc::clone(&keyed));
        let targets = StepExec::plan(description, (targets, keyed), move |batch| {
            let Some(batch) = batch else { return Ok(None) };
            let (first, mut columns) = (next, batch.columns().to_vec());
            next += batch.num_rows() as u64;
            columns.insert(number, Arc::new(UInt64Array::from_iter_values(first..next)));
            let batch = RecordBatch::try_new(Arc::clone(&numbered), columns)?;
            Ok(Some(pieces.own_rows(&batch, batch.column(1), batch.column(2))?.0.columns().to_vec()))
        });
        // A key gets a row for each target, also in a task that has none of its reads.
        let all_keys = match self.inputs.get(2).map(|keys| stages.broadcast(keys)).transpose()? {
            Some(None) => return Ok(None),
            None if self.spec.needs_all_keys() => self.all_keys(stages, options)?,
            given => given.flatten(),
        };
        let order =
            Vec::from_iter(self.spec.is_by_key.then(|| schema.fields().len()).into_iter().chain([key]));
        let inputs = [rows, targets].into_iter().chain(all_keys).collect();
        let mut own = self.over(inputs, &StepExec::with_key(&schema, key));
        own.regions = Some((regions, gap));
        stages.merge_without_key(Arc::new(own), &order).map(Some)
    }
}

/// Adds up the counts of the rows that begin with the same string; with a `key`, among the adjacent rows that have the same.
fn summed(name: &str, counts: Plan, key: Option<usize>) -> Plan {
    let (schema, mut waiting) = (counts.schema(), RecordBatch::new_empty(counts.schema()));
    StepExec::plan(format!("{name}SumExec"), (counts, schema), move |batch| {
        let all = concat_batches(&waiting.schema(), [&waiting].into_iter().chain(&batch))?;
        let keys = key.map_or_else(
            || arrow::array::new_null_array(&arrow::datatypes::DataType::Int8, all.num_rows()),
            |key| Arc::clone(all.column(key)),
        );
        let mut groups = partition(&[keys])?.ranges();
        let last = groups.pop_if(|_| batch.is_some()).unwrap_or_default();
        waiting = all.slice(last.start, last.len());
        let mut alike = Vec::<Vec<usize>>::new();
        for group in groups {
            let (names, before) = (all.column(0).as_string::<i32>(), alike.len());
            for row in group {
                match alike
                    .iter_mut()
                    .skip(before)
                    .find(|rows| rows.first().map(|first| names.value(*first)) == Some(names.value(row)))
                {
                    Some(rows) => rows.push(row),
                    None => alike.push(vec![row]),
                }
            }
        }
        let firsts = UInt64Array::from_iter(alike.iter().map(|rows| Some(*rows.first()? as u64)));
        let columns = all.columns().iter().enumerate().map(|(index, column)| {
            match column.as_primitive_opt::<Int64Type>().filter(|_| Some(index) != key) {
                Some(counts) => Ok(Arc::new(Int64Array::from_iter_values(
                    alike.iter().map(|rows| rows.iter().map(|row| counts.value(*row)).sum()),
                )) as ArrayRef),
                None => take(column, &firsts, None),
            }
        });
        Ok(Some(columns.collect::<Result<_, _>>()?))
    })
}

/// Returns the scan of this task's pieces.
fn own_pieces(scan: &TableScanExec, pieces: &Pieces) -> TableScanExec {
    scan.with_share(Share::Pieces(pieces.clone()))
}
