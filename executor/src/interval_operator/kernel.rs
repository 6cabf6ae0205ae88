//! Starts the kernel of each [`Computation`]. The match has no wildcard, so a missing kernel is a compile error.

use std::sync::Arc;

use arrow::{datatypes::SchemaRef, record_batch::RecordBatch};
use datafusion::{
    common::{Result, internal_err},
    execution::memory_pool::MemoryReservation,
};
use genomdb_planner::{
    Warnings,
    table_functions::{Computation, OperatorSpec},
};

use super::{
    Begun, Sweep,
    analysis::{
        SampleClasses, by_sample::BySample, by_variant::ByVariant, join::Join, kinship::Kinship,
        linkage::Linkage, sample_qc::SampleQc, score::Score, trios::Trios,
    },
    cluster::Cluster,
    cover::Cover,
    coverage::Coverage,
    depth::Depth,
    disjoin::Disjoin,
    flagstat::Flagstat,
    merge::Merge,
    nearest::Nearest,
    pileup::Pileup,
    read_counts::{Exons, GeneDetails, ReadCounts},
    read_stats::{ReadCounters, ReadStats},
    signal::Signal,
    subtract::Subtract,
    support::Support,
    tally::Tally,
    tile::Tile,
    transcripts::Transcripts,
};

/// The inputs of a kernel other than the rows of its first table.
pub(super) struct Input<'a> {
    /// The rows of the second table.
    pub(super) second: &'a [RecordBatch],
    pub(super) classes: Option<Arc<SampleClasses>>,
    pub(super) exons: Option<Arc<Exons>>,
    pub(super) threads: usize,
}

/// Starts a kernel. Neighbours are indexed off the reactor.
pub(super) async fn begin(
    spec: &OperatorSpec,
    schema: SchemaRef,
    input: Input<'_>,
    (memory, warnings): (MemoryReservation, &Warnings),
) -> Result<Begun> {
    if let Computation::Nearest(options) = &spec.computation {
        return Ok(Begun::Each(Arc::new(Nearest::new(schema, options.clone(), input.second, memory).await?)));
    }
    start(spec, schema, input, (memory, warnings))
}

/// Starts a kernel that waits for nothing.
pub(super) fn start(
    spec: &OperatorSpec,
    schema: SchemaRef,
    Input { second, classes, exons, threads }: Input<'_>,
    (memory, warnings): (MemoryReservation, &Warnings),
) -> Result<Begun> {
    let warnings = warnings.clone();
    Ok(match spec.computation.clone() {
        Computation::Merge { distance, by_strand } => swept(Merge::new(schema, distance, by_strand)),
        Computation::Cluster { distance, by_strand } => swept(Cluster::new(schema, distance, by_strand)),
        Computation::Subtract { by_strand } => swept(Subtract::new(schema, by_strand, second, memory)?),
        Computation::Disjoin => swept(Disjoin::new(schema)),
        Computation::Cover { min, max, mode } => swept(Cover::new(schema, (min, max), mode)),
        Computation::Depth(options) => swept(Depth::new(schema, options)),
        Computation::Coverage { depth, thresholds } => {
            swept(Coverage::new(schema, depth, &thresholds, second, memory)?)
        }
        Computation::Tile { size, step } => Begun::Each(Arc::new(Tile::new(schema, size, step))),
        Computation::Pileup { quality_min, within } => Begun::Pileup(Pileup { schema, quality_min, within }),
        Computation::Flagstat => swept(Flagstat::new(schema)),
        Computation::CountReads(options) => {
            swept(Tally::new(ReadCounts::new(options, exons), spec, schema, memory)?)
        }
        Computation::ReadCounters(section) => {
            swept(Tally::new(ReadCounters::new(section), spec, schema, memory)?)
        }
        Computation::ReadStats(section) => swept(ReadStats::new(schema, section, memory)),
        Computation::Signal { bins } => swept(Signal::new(schema, bins, second, memory)?),
        Computation::Support { quality_min } => {
            swept(Support::new(schema, quality_min, second, (memory, &warnings))?)
        }
        Computation::Transcripts => swept(Transcripts::new(schema, memory, warnings)),
        Computation::CountBySample { condition, is_by_genotype } => {
            swept(BySample::new(schema, condition, is_by_genotype, memory))
        }
        Computation::CountByVariant { .. } => swept(ByVariant::new(schema, classes)),
        Computation::SampleQc => swept(SampleQc::new(schema, memory)),
        Computation::Trios(test, trios) => {
            swept(Trios::new(schema, (test, trios), Arc::clone(&spec.karyotype), warnings))
        }
        Computation::Score(options) => {
            Begun::Staged(Box::new(Score::new(schema, (options, second), threads, (memory, warnings))?))
        }
        Computation::Kinship { samples, min } => {
            let min = min.map(f64::from_bits);
            Begun::Staged(Box::new(Kinship::new(schema, &samples, min, (memory, warnings))))
        }
        Computation::Linkage { window, min } => {
            Begun::Staged(Box::new(Linkage::new(schema, window, f64::from_bits(min), (memory, warnings))))
        }
        Computation::JoinAlleles(options) => Begun::Staged(Box::new(Join::new(schema, &options, warnings)?)),
        Computation::GeneDetails(options) => swept(GeneDetails::new(schema, options, memory)),
        // `begin` starts the first, and `IntervalExec::execute` the others.
        Computation::Nearest(_) | Computation::Cohort { .. } | Computation::ReadPairs => {
            return internal_err!("no kernel computes {}", spec.name);
        }
    })
}

fn swept(sweep: impl Sweep + 'static) -> Begun {
    Begun::Sweep(Box::new(sweep))
}
