//! The records that have begun on a contig, and may reach over later positions.

use std::collections::BTreeMap;

use genomdb_genome::variant::RecordKind;

use super::{parts::Record, spans::Spans};

#[derive(Clone, Default)]
pub(super) struct OpenRecords {
    /// For each source, the blocks that have begun; the last one counts.
    pub(super) covers: Vec<Vec<Cover>>,
    /// The blocks of single samples, by their source and the index of the sample among its calls.
    pub(super) of_samples: BTreeMap<(usize, usize), Cover>,
    pub(super) spans: Spans,
    /// The first position that is in no row yet, if blocks are rows.
    pub(super) unwritten: i64,
}

/// A record that calls the reference, with the numbers of its genotypes once a site has needed them.
#[derive(Clone)]
pub(super) struct Cover {
    pub(super) record: Record,
    pub(super) end: i64,
    pub(super) numbers: Vec<u32>,
}

impl OpenRecords {
    /// Goes on to a position, and takes all records that start there.
    pub(super) fn advance(&mut self, start: i64, records: &[Record]) {
        self.spans.advance(start, records);
        for record in records.iter().filter(|record| record.head.has_lengths) {
            for (index, length) in record.lengths().enumerate().filter_map(|(index, own)| Some((index, own?)))
            {
                let cover =
                    Cover { record: record.clone(), end: start.saturating_add(length), numbers: Vec::new() };
                self.of_samples.insert((record.head.source, index), cover);
            }
        }
        for record in
            records.iter().filter(|own| own.head.kind != RecordKind::Variant && !own.head.has_lengths)
        {
            let end = if record.head.kind == RecordKind::Block { record.head.end } else { start + 1 };
            self.covers.resize_with(self.covers.len().max(record.head.source + 1), Vec::new);
            if let Some(covers) = self.covers.get_mut(record.head.source) {
                covers.retain(|cover| cover.end > end);
                covers.push(Cover { record: record.clone(), end, numbers: Vec::new() });
            }
        }
        self.unwritten = start + i64::from(records.iter().any(|record| record.head.is_selected));
    }

    /// Returns the block of each source, or of each of its samples, that has one over a position.
    pub(super) fn covers_at(&self, position: i64) -> impl Iterator<Item = &Cover> + Clone {
        let of_sources =
            self.covers.iter().filter_map(move |covers| covers.iter().rfind(|cover| cover.end > position));
        of_sources.chain(self.of_samples.values().filter(move |cover| cover.end > position))
    }
}
