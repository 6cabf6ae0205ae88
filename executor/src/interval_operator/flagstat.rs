//! Reads counted by their flags, as `samtools flagstat` counts them.

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, AsArray, Int64Array, RecordBatch, StringArray},
    compute::cast,
    datatypes::{DataType, SchemaRef, UInt8Type, UInt16Type},
};
use datafusion::common::{HashMap, Result, internal_err};

use super::{
    flags::{
        DUPLICATE, FAILED, MATE_UNMAPPED, PAIRED, PROPER_PAIR, READ_1, READ_2, SECONDARY, SUPPLEMENTARY,
        UNMAPPED,
    },
    sweep::{Finished, Sweep},
};

/// The least MAPQ of the last line.
const SURE: u8 = 5;

/// Reads with one value of FLAG.
#[derive(Clone, Copy, Default)]
struct Reads {
    all: i64,
    /// Those whose mates are on another contig, and the ones among them with a good MAPQ.
    elsewhere: i64,
    elsewhere_sure: i64,
}

/// A line: its name, and the reads that it counts, by their FLAG.
type Line = (&'static str, fn(usize, Reads) -> i64);

const fn has(flag: usize, flags: usize) -> bool {
    flag & flags == flags
}

/// Whether a read is the one alignment that counts for its bases.
const fn is_primary(flag: usize) -> bool {
    flag & (SECONDARY | SUPPLEMENTARY) == 0
}

/// Counts primary reads of pairs whose FLAG has all of the `set` bits and none of the `unset` ones.
const fn paired(flag: usize, reads: i64, set: usize, unset: usize) -> i64 {
    if is_primary(flag) && has(flag, PAIRED | set) && flag & unset == 0 { reads } else { 0 }
}

const fn when(holds: bool, reads: i64) -> i64 {
    if holds { reads } else { 0 }
}

const LINES: &[Line] = &[
    ("total", |_, reads| reads.all),
    ("primary", |flag, reads| when(is_primary(flag), reads.all)),
    ("secondary", |flag, reads| when(has(flag, SECONDARY), reads.all)),
    ("supplementary", |flag, reads| when(!has(flag, SECONDARY) && has(flag, SUPPLEMENTARY), reads.all)),
    ("duplicates", |flag, reads| when(has(flag, DUPLICATE), reads.all)),
    ("primary duplicates", |flag, reads| when(is_primary(flag) && has(flag, DUPLICATE), reads.all)),
    ("mapped", |flag, reads| when(!has(flag, UNMAPPED), reads.all)),
    ("primary mapped", |flag, reads| when(is_primary(flag) && !has(flag, UNMAPPED), reads.all)),
    ("paired in sequencing", |flag, reads| paired(flag, reads.all, 0, 0)),
    ("read1", |flag, reads| paired(flag, reads.all, READ_1, 0)),
    ("read2", |flag, reads| paired(flag, reads.all, READ_2, 0)),
    ("properly paired", |flag, reads| paired(flag, reads.all, PROPER_PAIR, UNMAPPED)),
    ("with itself and mate mapped", |flag, reads| paired(flag, reads.all, 0, UNMAPPED | MATE_UNMAPPED)),
    ("singletons", |flag, reads| paired(flag, reads.all, MATE_UNMAPPED, UNMAPPED)),
    ("with mate mapped to a different chr", |flag, reads| {
        paired(flag, reads.elsewhere, 0, UNMAPPED | MATE_UNMAPPED)
    }),
    ("with mate mapped to a different chr (mapQ>=5)", |flag, reads| {
        paired(flag, reads.elsewhere_sure, 0, UNMAPPED | MATE_UNMAPPED)
    }),
];

pub(super) struct Flagstat {
    schema: SchemaRef,
    /// The reads by their FLAG.
    reads: HashMap<u16, Reads>,
}

impl Flagstat {
    pub(super) fn new(schema: SchemaRef) -> Self {
        Self { schema, reads: HashMap::new() }
    }

    /// Sums up the lines of the reads that passed the quality control, or that failed it.
    fn counts(&self, failed: bool) -> ArrayRef {
        let reads = || {
            self.reads
                .iter()
                .map(|(flag, reads)| (usize::from(*flag), reads))
                .filter(|(flag, _)| has(*flag, FAILED) == failed)
        };
        let sum = |(_, count): &Line| reads().map(|(flag, reads)| count(flag, *reads)).sum::<i64>();
        Arc::new(LINES.iter().map(sum).collect::<Int64Array>())
    }
}

impl Sweep for Flagstat {
    fn take(&mut self, batch: Option<RecordBatch>) -> Result<Finished> {
        let Some(batch) = batch else {
            let names = StringArray::from_iter_values(LINES.iter().map(|(name, _)| name));
            let columns = vec![Arc::new(names) as ArrayRef, self.counts(false), self.counts(true)];
            let batch = RecordBatch::try_new(Arc::clone(&self.schema), columns)?;
            return Ok(Box::new(std::iter::once(Ok(batch))));
        };
        let [flags, mapqs, elsewhere, ..] = batch.columns() else {
            return internal_err!("reads have no flags");
        };
        let (flags, mapqs) = (cast(flags, &DataType::UInt16)?, cast(mapqs, &DataType::UInt8)?);
        let (flags, mapqs) = (flags.as_primitive::<UInt16Type>(), mapqs.as_primitive::<UInt8Type>());
        for flag in flags.values() {
            self.reads.entry(*flag).or_default().all += 1;
        }
        let elsewhere = elsewhere.as_boolean();
        let is_known = |row: &usize| elsewhere.is_valid(*row);
        for row in elsewhere.values().set_indices().filter(is_known) {
            let flag = flags.values().get(row).unwrap_or(&0);
            let is_sure = mapqs.values().get(row).is_some_and(|mapq| *mapq >= SURE);
            if let Some(reads) = self.reads.get_mut(flag) {
                reads.elsewhere += 1;
                reads.elsewhere_sure += i64::from(is_sure);
            }
        }
        Ok(Box::new(std::iter::empty()))
    }
}
