//! A compressed BED of rows with any columns, with the index that tabix reads.

use std::io::{self, Write};

use datafusion::logical_expr::{LogicalPlan, LogicalPlanBuilder};
use genomdb_formats::{Format, LineFile, LineWriter, SidecarFile, UsedNames};
use genomdb_genome::{ContigId, feature::FeatureFormat};
use genomdb_planner::table_functions::coordinate_order;
use indexmap::IndexSet;

use crate::QueryError;

/// Sorts the rows of a query by their coordinates.
pub(super) fn sorted(query: LogicalPlan) -> Result<LogicalPlan, QueryError> {
    let Some(order) = coordinate_order(&query) else { return Ok(query) };
    Ok(LogicalPlanBuilder::from(query).sort(order)?.build()?)
}

/// Takes whole lines of BED, and indexes them on their way into a file.
pub(super) struct IndexedBed<W> {
    lines: LineWriter<W>,
    contigs: IndexSet<String>,
}

impl<W: Write> IndexedBed<W> {
    pub(super) fn new(output: W) -> io::Result<Self> {
        let file = LineFile {
            format: Format::Features(FeatureFormat::Bed).indexed(),
            header: b"",
            contigs: None,
            listed: &[],
            used: UsedNames::default(),
            samples: None,
            has_program: false,
            has_index: true,
        };
        Ok(Self { lines: LineWriter::new(output, file)?, contigs: IndexSet::new() })
    }

    pub(super) fn finish(self) -> io::Result<Option<SidecarFile>> {
        self.lines.finish(b"")
    }
}

impl<W: Write> Write for IndexedBed<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for line in str::from_utf8(bytes).map_err(io::Error::other)?.split_terminator('\n') {
            let mut fields = line.split('\t');
            let (name, mut position) = (fields.next().unwrap_or_default(), || fields.next()?.parse().ok());
            let id = self
                .contigs
                .get_index_of(name)
                .unwrap_or_else(|| self.contigs.insert_full(name.to_owned()).0);
            let locus =
                position().zip(position()).map(|(start, end)| (ContigId(id as u32), name, start, end));
            self.lines.write(line.as_bytes(), locus)?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
