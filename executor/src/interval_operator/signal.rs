//! The values of a signal in regions, or in their bins.

use std::{ops::Range, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray as _, Float64Array, Int64Array, RecordBatch, UInt32Array},
    compute::take_arrays,
    datatypes::{Float64Type, SchemaRef},
};
use datafusion::{common::Result, execution::memory_pool::MemoryReservation};
use genomdb_planner::table_functions::COORDINATE_COLUMNS;

use super::{
    interval_columns::{IntervalColumns, text, value},
    sweep::{Finished, Sweep},
    targets::Targets,
};

const BATCH_ROWS: usize = 8192;

pub(super) struct Signal {
    layout: Layout,
    /// The bins of each region, from left to right.
    sums: Vec<Sums>,
    _memory: MemoryReservation,
}

#[derive(Clone)]
struct Layout {
    regions: Arc<Targets>,
    bins: Option<i64>,
    schema: SchemaRef,
}

#[derive(Clone, Copy)]
struct Sums {
    bases: i64,
    sum: f64,
    min: f64,
    max: f64,
}

impl Signal {
    pub(super) fn new(
        schema: SchemaRef,
        bins: Option<i64>,
        regions: &[RecordBatch],
        memory: MemoryReservation,
    ) -> Result<Self> {
        Self::from_layout(
            Layout { regions: Arc::new(Targets::new(regions, memory.new_empty())?), bins, schema },
            memory,
        )
    }

    fn from_layout(layout: Layout, memory: MemoryReservation) -> Result<Self> {
        let count = layout.regions.intervals.len() * layout.bins();
        memory.try_grow(count * size_of::<Sums>())?;
        let sums = vec![Sums { bases: 0, sum: 0.0, min: f64::INFINITY, max: f64::NEG_INFINITY }; count];
        Ok(Self { layout, sums, _memory: memory })
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let (coordinates, values) = (
            IntervalColumns::from_batch(batch)?,
            batch.column(COORDINATE_COLUMNS.len()).as_primitive::<Float64Type>(),
        );
        let (layout, bins) = (&self.layout, self.layout.bins());
        for (contig, rows) in coordinates.contigs().filter(|(contig, _)| contig.is_some()) {
            let mut search = layout.regions.lookup.on(contig);
            for row in rows {
                let Some(value) = value(values, row).filter(|value| !value.is_nan()) else { continue };
                let (start, end) = coordinates.interval(row);
                for region in search.find(start, end) {
                    let own = self.sums.get_mut(region * bins..(region + 1) * bins).unwrap_or_default();
                    for (bin, sums) in own.iter_mut().enumerate().skip(layout.first_bin(*region, start)) {
                        let (from, to) = layout.bin(*region, bin);
                        let bases = to.min(end) - from.max(start);
                        if end <= from {
                            break;
                        } else if bases > 0 {
                            let Sums { bases: known, sum, min, max } = *sums;
                            let sum = sum + value * bases as f64;
                            *sums =
                                Sums { bases: known + bases, sum, min: min.min(value), max: max.max(value) };
                        }
                    }
                }
            }
        }
        Ok(())
    }
}

impl Layout {
    fn bins(&self) -> usize {
        self.bins.unwrap_or(1) as usize
    }

    /// Returns the interval of a bin. In a region with fewer bases than bins, these share bases.
    fn bin(&self, region: usize, bin: usize) -> (i64, i64) {
        let (start, end) = self.regions.intervals.get(region).copied().unwrap_or_default();
        let Some(bins) = self.bins else { return (start, end) };
        let border = |bin: usize| {
            start + (i128::from(end.saturating_sub(start)) * bin as i128 / i128::from(bins)) as i64
        };
        (border(bin), border(bin + 1).max(end.min(border(bin) + 1)))
    }

    /// Returns a bin before which none reaches beyond a position.
    fn first_bin(&self, region: usize, position: i64) -> usize {
        let ((start, end), Some(bins)) =
            (self.regions.intervals.get(region).copied().unwrap_or_default(), self.bins)
        else {
            return 0;
        };
        let before = i128::from(position.saturating_sub(start).max(0));
        (before * i128::from(bins) / i128::from(end.saturating_sub(start).max(1))) as usize
    }

    fn rows(&self, regions: Range<usize>, sums: &[Sums]) -> Result<RecordBatch> {
        let (strands, bins) = (text(&self.regions.rows, COORDINATE_COLUMNS.len())?, self.bins());
        let rows = regions.flat_map(|region| {
            let is_reverse = value(&strands, region) == Some("-");
            (0..bins).map(move |number| (region, number, if is_reverse { bins - 1 - number } else { number }))
        });
        let rows = Vec::from_iter(rows);
        let sums =
            || rows.iter().map(|(region, _, bin)| sums.get(region * bins + bin).filter(|own| own.bases > 0));
        let mut columns: Vec<ArrayRef> = Vec::new();
        if self.bins.is_some() {
            let intervals = || rows.iter().map(|(region, _, bin)| self.bin(*region, *bin));
            columns.push(Arc::new(Int64Array::from_iter_values(
                rows.iter().map(|(_, number, _)| *number as i64 + 1),
            )));
            columns.push(Arc::new(Int64Array::from_iter_values(intervals().map(|(start, _)| start))));
            columns.push(Arc::new(Int64Array::from_iter_values(intervals().map(|(_, end)| end))));
        }
        columns
            .push(Arc::new(Int64Array::from_iter_values(sums().map(|own| own.map_or(0, |own| own.bases)))));
        let values: [fn(&Sums) -> f64; 4] =
            [|own| own.sum / own.bases as f64, |own| own.min, |own| own.max, |own| own.sum];
        columns.extend(
            values.map(|of| Arc::new(sums().map(|own| own.map(of)).collect::<Float64Array>()) as ArrayRef),
        );
        let regions = UInt32Array::from_iter_values(rows.iter().map(|(region, ..)| *region as u32));
        let shown =
            take_arrays(self.regions.shown(self.schema.fields().len() - columns.len()), &regions, None)?;
        Ok(RecordBatch::try_new(Arc::clone(&self.schema), [shown, columns].concat())?)
    }
}

impl Sweep for Signal {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        if let Some(batch) = rows {
            return self.add(&batch).map(|()| Box::new(std::iter::empty()) as Finished);
        }
        let (layout, sums) = (self.layout.clone(), std::mem::take(&mut self.sums));
        let (count, step) = (layout.regions.intervals.len(), BATCH_ROWS.div_ceil(layout.bins()));
        Ok(Box::new(
            (0..count).step_by(step).map(move |first| layout.rows(first..count.min(first + step), &sums)),
        ))
    }

    fn for_other_key(&self, memory: MemoryReservation) -> Result<Option<Box<dyn Sweep>>> {
        Ok(Some(Box::new(Self::from_layout(self.layout.clone(), memory)?)))
    }
}
