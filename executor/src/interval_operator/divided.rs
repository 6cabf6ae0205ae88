//! Counts, cohorts, coverage and depth as several tasks compute them.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray as _, Int64Array, RecordBatch, StringArray, UInt64Array},
    datatypes::{Int64Type, Schema},
};
use datafusion::{
    common::{Result, internal_err},
    physical_expr::{PhysicalExpr, expressions::Column},
    physical_plan::ExecutionPlan as _,
};
use genomdb_layout::block::Field;
use genomdb_planner::table_functions::{Analysis, DepthOptions, Division, Kernel, Operation, PLACE_COLUMNS};

use super::{IntervalExec, coverage, depth_pieces, places::Places};
use crate::{
    columns::Origin,
    distributed::{Pieces, Plan, Share, Stages, StepExec, coalesced},
    scan::{DynamicRegions, TableScanExec, narrowed_below, scan_below},
};

impl IntervalExec {
    /// Returns the operator as a stage with its gathered result, given a task's share of the rows in any order, and the
    /// second table.
    pub(crate) fn divided(
        &self,
        stages: &Stages,
        share: Option<Plan>,
        second: Option<&Plan>,
    ) -> Result<Option<Plan>> {
        match (self.descriptor.division, &self.descriptor.kernel, share) {
            (Division::Summed, _, Some(share)) => {
                let counts = stages.gather(Arc::new(self.over(vec![share], &self.schema())))?;
                Ok(Some(summed(self.descriptor.name, coalesced(counts))))
            }
            (Division::ByRegion, Kernel::Operation(operation), _) => match (operation, second) {
                (Operation::Genotypes(Analysis::Cohort(options)), _) if !options.has_blocks => {
                    self.cohort(stages)
                }
                (Operation::Depth(options), _) => self.depth(stages, options),
                (Operation::Coverage { depth, thresholds }, Some(targets)) => {
                    self.coverage(stages, (depth, thresholds.len()), targets)
                }
                _ => Ok(None),
            },
            _ => Ok(None),
        }
    }

    fn over(&self, inputs: Vec<Plan>, schema: &Arc<Schema>) -> Self {
        Self { needs_sort: false, ..Self::new(self.descriptor.clone(), inputs, Arc::clone(schema)) }
    }

    /// Returns the first table with another scan, if its rows cover what the scan's index says they do.
    fn with_scan(
        &self,
        stages: &Stages,
        options: &DepthOptions,
        change: impl Fn(&TableScanExec, &Pieces) -> TableScanExec,
    ) -> Result<Option<(Plan, Pieces)>> {
        let rows = self.inputs.first().filter(|_| !self.needs_sort);
        let Some((rows, pieces)) = rows.and_then(|rows| Some((rows, stages.pieces(scan_below(rows)?)?)))
        else {
            return Ok(None);
        };
        let end = Origin::Stored(Field::End);
        let last = if options.has_cigar { (4, &Origin::Stored(Field::Cigar)) } else { (3, &end) };
        let expected = [&Origin::Contig, &Origin::Stored(Field::Start), &end, last.1];
        let column = |expr: &Arc<dyn PhysicalExpr>| expr.downcast_ref::<Column>().map(Column::index);
        let narrow = |scan: &TableScanExec, origins: [&Origin; 4]| {
            (origins == expected).then(|| change(scan, &pieces))
        };
        Ok(narrowed_below(rows, [1, 2, 3, last.0], column, &narrow)?.map(|rows| (rows, pieces.clone())))
    }

    /// Each task merges the sites that start in its pieces of the genome.
    fn cohort(&self, stages: &Stages) -> Result<Option<Plan>> {
        let share = |scan: &TableScanExec, pieces: &Pieces| scan.with_share(Share::Pieces(pieces.clone()));
        let Some((rows, pieces)) = self.with_scan(stages, &DepthOptions::default(), share)? else {
            return Ok(None);
        };
        let (schema, width) = (self.schema(), self.schema().fields().len());
        let own = Arc::new(Self { pieces: Some(pieces.clone()), ..self.over(vec![rows], &schema) });
        let (chrom, start) = (schema.index_of("chrom")?, schema.index_of("start")?);
        let keyed = StepExec::plan(
            format!("OwnRowsExec: {pieces}"),
            (own, StepExec::with_key(&schema, width)),
            move |batch| {
                let own = batch
                    .map(|batch| pieces.own_rows(&batch, batch.column(chrom), batch.column(start)))
                    .transpose()?;
                Ok(own.map(|(rows, keys)| rows.columns().iter().cloned().chain([keys]).collect()))
            },
        );
        stages.merge_without_key(keyed, &schema, width).map(Some)
    }

    /// Each task counts the depth in its pieces of the genome.
    fn depth(&self, stages: &Stages, options: &DepthOptions) -> Result<Option<Plan>> {
        let share = |scan: &TableScanExec, pieces: &Pieces| scan.with_share(Share::Pieces(pieces.clone()));
        let Some((rows, pieces)) = self.with_scan(stages, options, share)? else { return Ok(None) };
        let contigs: Vec<_> =
            options.within.iter().flat_map(|all| all.iter()).map(|(name, ..)| pieces.contig(name)).collect();
        if contigs.contains(&None) || !contigs.is_sorted() {
            return Ok(None);
        }
        let own = depth_pieces::clipped(Arc::new(self.over(vec![rows], &self.schema())), pieces);
        Ok(Some(depth_pieces::stitched(stages.merge(own, self.schema().fields().len())?, self.schema())))
    }

    /// Each task takes the targets that start in its pieces, and reads what lies under them.
    fn coverage(
        &self,
        stages: &Stages,
        (options, thresholds): (&DepthOptions, usize),
        targets: &Plan,
    ) -> Result<Option<Plan>> {
        let regions = DynamicRegions::default();
        let under = |scan: &TableScanExec, _: &Pieces| scan.with_dynamic_regions(regions.clone());
        let (Some((rows, pieces)), Some(targets)) =
            (self.with_scan(stages, options, under)?, stages.broadcast(targets)?)
        else {
            return Ok(None);
        };
        // A shorter gap would skip few blocks, and only blocks that lie within a stretch need no test of each row.
        let (schema, gap) = (self.schema(), 2 * pieces.block_bases());
        // The number of a target is one more of its columns, and restores the order of the targets.
        let key = schema.fields().len() - coverage::ADDED_COLUMNS - thresholds;
        let (keyed, mut next) = (StepExec::with_key(&targets.schema(), PLACE_COLUMNS.len() + key), 0);
        let (description, numbered) = (format!("OwnRowsExec: {pieces}"), Arc::clone(&keyed));
        let targets = StepExec::plan(description, (targets, keyed), move |batch| {
            let Some(batch) = batch else { return Ok(None) };
            let (first, mut columns) = (next, batch.columns().to_vec());
            next += batch.num_rows() as u64;
            columns.insert(PLACE_COLUMNS.len() + key, Arc::new(UInt64Array::from_iter_values(first..next)));
            let batch = RecordBatch::try_new(Arc::clone(&numbered), columns)?;
            Ok(Some(pieces.own_rows(&batch, batch.column(1), batch.column(2))?.0.columns().to_vec()))
        });
        let own = Self {
            regions: Some((regions, gap)),
            ..self.over(vec![rows, targets], &StepExec::with_key(&schema, key))
        };
        stages.merge_without_key(Arc::new(own), &schema, key).map(Some)
    }
}

/// Returns, by contig, the stretches that a row overlaps if it counts for one of the targets; those within `gap` bases
/// of each other are joined.
pub(super) fn stretches(targets: &[RecordBatch], gap: i64) -> Result<HashMap<String, Vec<(i64, i64)>>> {
    let mut contigs: HashMap<String, Vec<(i64, i64)>> = HashMap::new();
    for places in targets.iter().map(Places::of) {
        let places = places?;
        for (contig, rows) in places.contigs().filter_map(|(contig, rows)| Some((contig?, rows))) {
            let around = rows
                .map(|row| places.interval(row))
                .map(|(start, end)| (start.saturating_sub(1), end.saturating_add(1)));
            contigs.entry(contig.to_owned()).or_default().extend(around);
        }
    }
    for stretches in contigs.values_mut() {
        super::join_stretches(stretches, gap);
    }
    Ok(contigs)
}

/// Adds up the counts of the rows that begin with the same string.
fn summed(name: &str, counts: Plan) -> Plan {
    let (schema, mut sums) = (counts.schema(), Vec::<(String, Vec<i64>)>::new());
    let width = schema.fields().len() - 1;
    StepExec::plan(format!("{name}SumExec"), (counts, schema), move |batch| {
        let Some(batch) = batch else {
            let keys = Arc::new(StringArray::from_iter_values(sums.iter().map(|(key, _)| key))) as ArrayRef;
            let column = |index| {
                Arc::new(Int64Array::from_iter(sums.iter().map(|(_, row)| row.get(index).copied())))
                    as ArrayRef
            };
            return Ok(Some([keys].into_iter().chain((0..width).map(column)).collect()));
        };
        let [keys, counts @ ..] = batch.columns() else { return internal_err!("counts have a key") };
        for (row, key) in keys.as_string::<i32>().iter().flatten().enumerate() {
            let counts = counts.iter().map(|column| column.as_primitive::<Int64Type>().value(row));
            match sums.iter_mut().find(|(known, _)| known == key) {
                Some((_, sums)) => sums.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count),
                None => sums.push((key.to_owned(), counts.collect())),
            }
        }
        Ok(None)
    })
}
