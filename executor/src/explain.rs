//! The strings that EXPLAIN prints of a scan, and of the memory of a query.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, StringArray};
use datafusion::{
    execution::{SendableRecordBatchStream, memory_pool::human_readable_size},
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::StreamExt as _;
use genomdb_genome::{ContigId, Contigs, Interval, Region, RegionSet};

use crate::resources::memory::QueryMemory;

/// The most regions that are printed; further ones are counted.
const REGIONS_MAX: usize = 8;

/// Writes regions in bracket notation.
pub(crate) fn regions(regions: &RegionSet, contigs: &Contigs) -> String {
    let name =
        |contig: ContigId| contigs.get(contig).map(|contig| contig.name.to_string()).unwrap_or_default();
    let text =
        |contig: ContigId, interval: Interval| Region::Placed { contig: name(contig), interval }.to_string();
    let all: Vec<_> = regions
        .contigs()
        .flat_map(|(contig, list)| list.iter().map(move |&interval| (contig, interval)))
        .collect();
    let count = all.len();
    let mut texts: Vec<String> =
        all.into_iter().take(REGIONS_MAX).map(|(contig, interval)| text(contig, interval)).collect();
    if regions.unplaced {
        texts.push(Region::Unplaced.to_string());
    }
    if count > REGIONS_MAX {
        texts.push(format!("… {} more", count - REGIONS_MAX));
    }
    texts.join(", ")
}

/// Adds a row to the explanation of a query that has run: the most memory that the operators of each kind held.
pub(crate) fn with_memory(
    explanation: SendableRecordBatchStream,
    memory: Arc<QueryMemory>,
) -> SendableRecordBatchStream {
    let schema = explanation.schema();
    let row = {
        let schema = Arc::clone(&schema);
        async move {
            let peaks = memory.peaks().into_iter();
            let lines: Vec<String> = peaks
                .map(|(operator, bytes)| format!("{operator}: {}", human_readable_size(bytes)))
                .collect();
            let texts = ["Memory at its highest".to_owned(), lines.join("\n")];
            let columns = texts.map(|text| Arc::new(StringArray::from(vec![text])) as ArrayRef);
            Ok(RecordBatch::try_new(schema, columns.to_vec())?)
        }
    };
    let rows = explanation.chain(futures::stream::once(row));
    Box::pin(RecordBatchStreamAdapter::new(schema, rows))
}
