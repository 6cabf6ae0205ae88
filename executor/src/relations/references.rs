//! Reads bases of references for the function `sequence`: only the pieces that hold them.

use std::sync::Arc;

use datafusion::common::{Result, plan_err};
use genomdb_genome::{ContigId, Interval, Region, RegionSet};
use genomdb_layout::{
    block::{Field, RowRanges},
    catalog::TableKind,
};
use genomdb_planner::{BlockGet, Pruning, ReferenceLocus, References, Relation};
use parking_lot::Mutex;

use super::{
    files::{Files, Sequences},
    snapshot::Snapshot,
};
use crate::{
    columns::View,
    dataset::Dataset,
    error::ExecutorError,
    resources::reactor::off_the_reactor,
    scan::selection::{BlockCursor, Selection},
};

/// The references of a snapshot.
#[derive(derive_more::Debug)]
#[debug("SnapshotReferences")]
pub(crate) struct SnapshotReferences {
    snapshot: Arc<Snapshot>,
    files: Arc<dyn Files>,
    /// The file that was opened last, by its address.
    file: Mutex<Option<(String, Arc<dyn Sequences>)>>,
    /// The piece that was read last: neighbours are often requested one after the other.
    last: Mutex<Option<Piece>>,
}

/// Bases of a reference that are in one block.
struct Piece {
    dataset: Arc<Dataset>,
    contig: ContigId,
    start: u64,
    bases: Arc<str>,
}

impl References for SnapshotReferences {
    fn letters(&self, reference: &str, locus: ReferenceLocus<'_>) -> Result<String> {
        if self.is_file(reference) {
            let file = off_the_reactor(|| self.open(reference))?;
            let region = |text: &str| {
                let region = Region::read(text, |name| file.named(name));
                region.or_else(|error| plan_err!("invalid region `{text}` for '{reference}': {error}"))
            };
            let Some((contig, range)) = interval(locus, region)? else { return Ok(String::new()) };
            return off_the_reactor(|| file.letters(&contig, range));
        }
        let dataset = self.dataset(reference)?;
        match interval(locus, |text| dataset.contigs.region(text))? {
            Some((contig, range)) => self.read(&dataset, dataset.contigs.id(&contig)?, range),
            None => Ok(String::new()),
        }
    }
}

/// Returns the sequence and the interval of a locus; `None` if it is empty.
fn interval(
    locus: ReferenceLocus<'_>,
    region: impl FnOnce(&str) -> Result<Region>,
) -> Result<Option<(String, Interval)>> {
    match locus {
        ReferenceLocus::Region(text) => match region(text)? {
            Region::Placed { contig, interval } => Ok(Some((contig, interval))),
            Region::Unplaced => plan_err!("`*` is not a region of a reference"),
        },
        ReferenceLocus::Bases { chrom, start, end } => {
            let bounds = u64::try_from(start).ok().zip(u64::try_from(end).ok());
            let Some((start, end)) = bounds.filter(|(start, end)| start <= end) else {
                return plan_err!("invalid sequence interval: {start} to {end}");
            };
            if start == end {
                return Ok(None);
            }
            let interval = Interval::new(start, end).or_else(|error| plan_err!("{error}"))?;
            Ok(Some((chrom.to_owned(), interval)))
        }
    }
}

impl SnapshotReferences {
    pub(crate) fn new(snapshot: Arc<Snapshot>, files: Arc<dyn Files>) -> Self {
        Self { snapshot, files, file: Mutex::new(None), last: Mutex::new(None) }
    }

    /// Tells whether a name is the address of a file, and not that of a reference.
    fn is_file(&self, name: &str) -> bool {
        name.contains(['/', '.']) && Relation::reference(self.snapshot.catalog(), name).is_none()
    }

    fn open(&self, address: &str) -> Result<Arc<dyn Sequences>> {
        let mut last = self.file.lock();
        if let Some((_, file)) = last.as_ref().filter(|(known, _)| known == address) {
            return Ok(Arc::clone(file));
        }
        let file = self.files.sequences(address)?;
        *last = Some((address.to_owned(), Arc::clone(&file)));
        Ok(file)
    }

    /// Finds a reference by its name.
    fn dataset(&self, name: &str) -> Result<Arc<Dataset>> {
        match Relation::reference(self.snapshot.catalog(), name) {
            Some(table) if table.kind == TableKind::Sequences => {
                Ok(self.snapshot.dataset(table, View::Records))
            }
            Some(table) => plan_err!(
                "`{name}` is a table of {}, not a reference: CREATE REFERENCE name FROM 'file.fa' creates \
                 one",
                table.kind.name()
            ),
            None => {
                plan_err!("unknown reference `{name}`: CREATE REFERENCE {name} FROM 'file.fa' creates one")
            }
        }
    }

    /// Reads the bases of a sequence in an interval, as far as it goes.
    fn read(&self, dataset: &Arc<Dataset>, contig: ContigId, wanted: Interval) -> Result<String> {
        let mut found = String::new();
        let mut last = self.last.lock();
        let mut next = wanted.start();
        if let Some(piece) = &*last
            && Arc::ptr_eq(&piece.dataset, dataset)
            && piece.contig == contig
        {
            next = piece.put(next, wanted.end(), &mut found);
        }
        if next >= wanted.end() {
            return Ok(found);
        }
        let Ok(rest) = Interval::new(next, wanted.end()) else { return Ok(found) };
        off_the_reactor(|| {
            let regions = Some(RegionSet::from_iter([(contig, rest)]));
            let selection = Selection::new(Arc::clone(dataset), Pruning { regions, ..Pruning::default() });
            let (mut cursor, mut blocks) =
                (BlockCursor::in_coordinate_order(selection).caching(), Vec::new());
            while let Some(more) = cursor.next_blocks()? {
                blocks.extend(more);
            }
            for block in blocks {
                let bases = bases(dataset, &block)?;
                // A block of a reference begins with its first base.
                let start = u64::try_from(block.start).unwrap_or_default();
                let piece = Piece { dataset: Arc::clone(dataset), contig, start, bases };
                next = piece.put(next, wanted.end(), &mut found);
                *last = Some(piece);
            }
            Ok(found)
        })
    }
}

impl Piece {
    /// Appends the bases from `next` up to `end` that the piece has; returns the position after them.
    fn put(&self, next: u64, end: u64, out: &mut String) -> u64 {
        let offset =
            |position: u64| usize::try_from(position.saturating_sub(self.start)).unwrap_or(usize::MAX);
        let own_end = self.start + self.bases.len() as u64;
        if next < self.start || own_end <= next {
            return next;
        }
        let end = end.min(own_end);
        out.push_str(self.bases.get(offset(next)..offset(end)).unwrap_or_default());
        end
    }
}

/// Reads the bases of a block.
fn bases(dataset: &Dataset, block: &BlockGet) -> Result<Arc<str>, ExecutorError> {
    let letters = dataset.read_block(block, [Field::Value(0)], |reader| {
        reader.masked_bases(0, &RowRanges::all(reader.rows()))
    })?;
    Ok(letters.iter().flatten().flatten().collect::<String>().into())
}
