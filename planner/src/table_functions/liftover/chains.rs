//! The chains of a chain file, and the intervals that they map.

use std::collections::HashMap;

use arrow::{
    array::{AsArray as _, RecordBatch},
    compute::cast as cast_array,
    datatypes::{DataType, Int64Type},
};
use genomdb_genome::alias_key;

/// Bases that a chain aligns without a gap.
struct Block {
    start: i64,
    end: i64,
    /// The largest end of this block and those before it.
    max_end: i64,
    /// The index of its chain.
    chain: usize,
    /// The start in the other assembly, on the forward strand.
    target_start: i64,
}

/// The blocks of each contig in the order of their starts, and the contig and the direction of each chain.
#[derive(Default)]
pub(super) struct Chains {
    blocks: HashMap<String, Vec<Block>>,
    targets: Vec<(String, bool)>,
}

/// The bases of an interval that one chain maps.
#[derive(Clone, Copy)]
pub(super) struct Mapped {
    pub(super) chain: usize,
    pub(super) bases: i64,
    pub(super) start: i64,
    pub(super) end: i64,
}

impl Chains {
    /// Reads pairs of intervals of the same length, named for their chains; `None` for other rows.
    pub(super) fn read(rows: &RecordBatch) -> Option<Self> {
        let of = |name, data_type| cast_array(rows.column_by_name(name)?, data_type).ok();
        let [contigs, names] = [of("chrom", &DataType::Utf8)?, of("name", &DataType::Utf8)?];
        let [starts, ends] = [of("start", &DataType::Int64)?, of("end", &DataType::Int64)?];
        let (mut chains, mut numbers) = (Self::default(), HashMap::new());
        for (row, attributes) in rows.column_by_name("attributes")?.as_map_opt()?.iter().enumerate() {
            let attributes = attributes?;
            let [keys, values] =
                [0, 1].map(|index| cast_array(attributes.column(index), &DataType::Utf8).ok());
            let (keys, values) = (keys?, values?);
            let value = |key| {
                Some(
                    values
                        .as_string::<i32>()
                        .value(keys.as_string::<i32>().iter().position(|own| own == Some(key))?),
                )
            };
            let [start, end] = [&starts, &ends].map(|column| column.as_primitive::<Int64Type>().value(row));
            let (target_start, target_end): (i64, i64) =
                (value("start2")?.parse().ok()?, value("end2")?.parse().ok()?);
            if target_end.checked_sub(target_start)? != end.checked_sub(start)? {
                return None;
            }
            let target = (value("chrom2")?.to_owned(), value("strand2")? == "-");
            let chain =
                *numbers.entry((names.as_string::<i32>().value(row), target.clone())).or_insert_with(|| {
                    chains.targets.push(target);
                    chains.targets.len() - 1
                });
            let blocks =
                chains.blocks.entry(alias_key(contigs.as_string::<i32>().value(row)).to_owned()).or_default();
            blocks.push(Block { start, end, max_end: end, chain, target_start });
        }
        for blocks in chains.blocks.values_mut() {
            blocks.sort_unstable_by_key(|block| block.start);
            blocks.iter_mut().fold(0, |max_end, block| {
                block.max_end = block.end.max(max_end);
                block.max_end
            });
        }
        Some(chains)
    }

    pub(super) fn is_reversed(&self, chain: usize) -> bool {
        self.targets.get(chain).is_some_and(|(_, is_reversed)| *is_reversed)
    }

    /// Returns the contig to which a chain leads.
    pub(super) fn contig(&self, chain: usize) -> &str {
        self.targets.get(chain).map_or("", |(contig, _)| contig)
    }

    /// Returns the bases of an interval that one chain maps, if it maps any.
    pub(super) fn by(&self, chain: usize, contig: &str, interval: (i64, i64)) -> Option<Mapped> {
        self.by_all(contig, interval).into_iter().find(|mapped| mapped.chain == chain)
    }

    fn by_all(&self, contig: &str, (start, end): (i64, i64)) -> Vec<Mapped> {
        let blocks = self.blocks.get(alias_key(contig)).map_or(&[][..], Vec::as_slice);
        let before = blocks.iter().take(blocks.partition_point(|block| block.start < end)).rev();
        let mut found: Vec<Mapped> = Vec::new();
        for block in before.take_while(|block| block.max_end > start).filter(|block| block.end > start) {
            let (first, last) = (start.max(block.start), end.min(block.end));
            let offset = if self.is_reversed(block.chain) { block.end - last } else { first - block.start };
            let (start, bases) = (block.target_start + offset, last - first);
            match found.iter_mut().find(|mapped| mapped.chain == block.chain) {
                Some(own) => {
                    (own.start, own.end, own.bases) =
                        (own.start.min(start), own.end.max(start + bases), own.bases + bases)
                }
                None => found.push(Mapped { chain: block.chain, bases, start, end: start + bases }),
            }
        }
        found
    }

    /// Maps one interval, or returns the reason why it cannot be. An empty one goes with the base after it.
    pub(super) fn lift(
        &self,
        contig: &str,
        (start, own_end): (i64, i64),
        min_match: f64,
    ) -> Result<Mapped, &'static str> {
        let end = own_end.max(start.saturating_add(1));
        let mut found = self.by_all(contig, (start, end));
        let chains = found.len();
        found.retain(|mapped| mapped.bases as f64 >= min_match * (end as f64 - start as f64));
        match (found.pop(), found.is_empty(), chains) {
            (Some(only), true, _) if own_end > start => Ok(only),
            (Some(only), true, _) if self.is_reversed(only.chain) => Ok(Mapped { start: only.end, ..only }),
            (Some(only), true, _) => Ok(Mapped { end: only.start, ..only }),
            (Some(_), false, _) => Err("duplicated"),
            (None, _, 0) => Err("deleted"),
            (None, _, 1) => Err("partially deleted"),
            (None, ..) => Err("split"),
        }
    }
}
