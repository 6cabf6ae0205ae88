//! The positions of the library's fragments: any of them by its number, without drawing those before it.
//!
//! Random access lets one simulation come out sorted, streamed in bounded memory, or shuffled, with the same
//! records. Fragments fall into *strata*: segments of the genome that hold 64 each. Within its stratum a
//! fragment is anywhere, so that depth varies as in a real library over a read's length.

use super::{
    genome::{Genome, stream},
    random::Random,
    variants::HAPLOTYPES,
};

/// The fragments in a stratum.
pub(crate) const STRATUM_FRAGMENTS: u64 = 64;
/// The bases that must follow a fragment's start: its length and what deletions may add.
const ROOM_BASES: usize = 1_000;

/// The fate of a fragment, with the position of its other end where that is elsewhere.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    /// Both ends map as they should.
    Proper,
    /// A copy of the fragment before, made by the polymerase chain reaction.
    Duplicate,
    /// The second end maps nowhere and is placed with its mate.
    MateUnmapped,
    /// Neither end maps.
    Unplaced,
    /// The second end maps to another position of the genome.
    Discordant(Site),
    /// The first read runs from here to another position: a supplementary alignment.
    Split(Site),
    /// The first read has a second, equally good position.
    Secondary(Site),
}

/// A base of the reference: the contig's number and a 0-based position.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Site {
    pub(crate) contig: usize,
    pub(crate) position: usize,
}

/// A fragment: its position, its length and its fate.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Fragment {
    pub(crate) fate: Fate,
    pub(crate) site: Site,
    /// Bases from the fragment's first to its last.
    pub(crate) length: usize,
    pub(crate) haplotype: u8,
    /// Whether read 1 is the right end, on the reverse strand.
    pub(crate) first_is_right: bool,
}

/// All fragments of a simulation.
#[derive(Debug)]
pub(crate) struct Fragments {
    seed: u64,
    count: u64,
    segments: Vec<Segment>,
    startable: u64,
}

/// A segment without N: `startable` bases from `site` on where a fragment may start.
#[derive(Debug)]
struct Segment {
    before: u64,
    site: Site,
    startable: u64,
}

impl Fragments {
    /// Spreads `count` fragments over the segments of the genome that are long enough and without N.
    pub(crate) fn spread(genome: &Genome, count: u64, seed: u64) -> Option<Self> {
        let mut segments = Vec::new();
        let mut startable = 0;
        for (contig, sequence) in genome.contigs.iter().enumerate() {
            let mut position = 0;
            for bases in sequence.bases.split(|base| !b"ACGT".contains(base)) {
                if let Some(room) = bases.len().checked_sub(ROOM_BASES).filter(|room| *room > 0) {
                    let site = Site { contig, position };
                    segments.push(Segment { before: startable, site, startable: room as u64 });
                    startable += room as u64;
                }
                position += bases.len() + 1;
            }
        }
        (startable > 0).then_some(Self { seed, count, segments, startable })
    }

    /// Returns the number of fragments.
    pub(crate) fn count(&self) -> u64 {
        self.count
    }

    /// Returns the first position at which a fragment of this stratum or a later one may start.
    pub(crate) fn stratum_start(&self, stratum: u64) -> Site {
        self.site(self.coordinate(stratum as f64))
    }

    /// Returns the fragment of this number.
    pub(crate) fn get(&self, number: u64) -> Fragment {
        let fragment = self.draw(number);
        if fragment.fate != Fate::Duplicate {
            return fragment;
        }
        // The original is the fragment before, if that is of the same stratum and lies where it should.
        let original = number.checked_sub(1).map(|before| self.draw(before));
        match original
            .filter(|original| original.fate == Fate::Proper && !number.is_multiple_of(STRATUM_FRAGMENTS))
        {
            Some(original) => Fragment { fate: Fate::Duplicate, ..original },
            None => Fragment { fate: Fate::Proper, ..fragment },
        }
    }

    fn draw(&self, number: u64) -> Fragment {
        let mut random = Random::new(self.seed, stream::GEOMETRY, number);
        let within = (number / STRATUM_FRAGMENTS) as f64 + random.unit();
        let site = self.site(self.coordinate(within));
        let length = random.normal(420.0, 95.0).clamp(160.0, 900.0) as usize;
        let haplotype = random.below(HAPLOTYPES) as u8;
        let first_is_right = random.bits() & 1 == 1;
        let draw = random.below(1_000_000);
        let other = self.site(random.below(self.startable));
        let fate = match draw {
            0..60_000 => Fate::Duplicate,
            60_000..65_000 => Fate::MateUnmapped,
            65_000..73_000 => Fate::Unplaced,
            73_000..79_000 => Fate::Discordant(other),
            79_000..83_000 => Fate::Split(other),
            83_000..85_000 => Fate::Secondary(other),
            _ => Fate::Proper,
        };
        Fragment { fate, site, length, haplotype, first_is_right }
    }

    /// Converts a count of strata to one of startable bases, through all segments.
    fn coordinate(&self, stratum: f64) -> u64 {
        let strata = self.count.div_ceil(STRATUM_FRAGMENTS).max(1) as f64;
        ((stratum / strata * self.startable as f64) as u64).min(self.startable - 1)
    }

    fn site(&self, coordinate: u64) -> Site {
        let next = self.segments.partition_point(|segment| segment.before <= coordinate);
        let segment = next.checked_sub(1).and_then(|at| self.segments.get(at));
        segment.map_or(Site { contig: 0, position: 0 }, |segment| {
            debug_assert!(coordinate - segment.before < segment.startable);
            let position = segment.site.position + (coordinate - segment.before) as usize;
            Site { contig: segment.site.contig, position }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::simulate::genome::Contig;

    #[test]
    fn fragments_keep_clear_of_n_and_of_the_ends() {
        let mut bases = vec![b'A'; 5_000];
        bases[2_000..2_500].fill(b'N');
        let short = Contig { name: "short".to_owned(), bases: vec![b'C'; 500] };
        let genome = Genome { contigs: vec![short, Contig { name: "c".to_owned(), bases }] };
        let fragments = Fragments::spread(&genome, 1_000, 5).unwrap();
        for number in 0..1_000 {
            let fragment = fragments.get(number);
            let Site { contig, position } = fragment.site;
            assert_eq!(contig, 1);
            assert!((0..1_000).contains(&position) || (2_500..4_000).contains(&position), "{position}");
            assert!(fragments.stratum_start(number / STRATUM_FRAGMENTS) <= fragment.site);
            assert!(fragment.site <= fragments.stratum_start(number / STRATUM_FRAGMENTS + 1));
        }
    }
}
