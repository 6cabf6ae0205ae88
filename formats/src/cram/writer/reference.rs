//! The reference sequences that reads are compared with.

use std::{
    io,
    ops::Range,
    path::Path,
    sync::{Arc, OnceLock},
};

use super::{CramOptions, consensus::Consensus, other};
use crate::{
    Header,
    reference::{CHUNK_BASES, Proof, References, SearchPath, Sequence},
};

/// The sequences of the contigs, each looked for once.
pub(super) struct ContigReferences {
    references: References,
    /// The lengths of the contigs as the header states them.
    lengths: Vec<Option<u64>>,
    found: Vec<OnceLock<Option<Arc<Sequence>>>>,
}

impl ContigReferences {
    /// Prepares the search in the locations that the options name, and nowhere else.
    pub(super) fn open(header: &Header, options: &CramOptions) -> Result<Self, String> {
        let references =
            References::open(options.reference.as_deref(), header, SearchPath::default(), false)?;
        let found = header.contigs.iter().map(|_| OnceLock::new()).collect();
        let lengths = header.contigs.iter().map(|contig| contig.length).collect();
        Ok(Self { references: references.with_known(options.known.clone()), lengths, found })
    }

    /// Returns the text of the header with `M5` for each contig that has a reference (CRAM 3 § 11).
    ///
    /// Fails if the FASTA has none of the contigs.
    pub(super) fn with_digests(&self, header: &Header, fasta: &Path) -> Result<Vec<u8>, String> {
        let mut text = Vec::with_capacity(header.text.len());
        for line in header.text.split_inclusive(|byte| *byte == b'\n') {
            let (content, end) = line.split_at(line.trim_ascii_end().len());
            let name = content.strip_prefix(b"@SQ\t").and_then(|fields| {
                std::str::from_utf8(fields).ok()?.split('\t').find_map(|field| field.strip_prefix("SN:"))
            });
            let id = name.and_then(|name| header.contigs.id(name));
            let id = id.filter(|id| header.contigs.get(*id).is_some_and(|contig| contig.md5.is_none()));
            text.extend_from_slice(content);
            if let Some(sequence) = id.and_then(|id| self.find(i32::try_from(id.0).ok()?)) {
                text.extend(format!("\tM5:{}", hex::encode(sequence.md5()?)).bytes());
            }
            text.extend_from_slice(end);
        }
        let mut contigs = (0..).take(self.found.len());
        match self.found.is_empty() || contigs.any(|contig| self.find(contig).is_some()) {
            true => Ok(text),
            false => Err(format!("the reference {} has none of the contigs of the header", fasta.display())),
        }
    }

    /// Returns the number of bases of a contig, after which readers see no reference.
    fn length(&self, contig: i32) -> u64 {
        let length = usize::try_from(contig).ok().and_then(|contig| self.lengths.get(contig));
        length.copied().flatten().unwrap_or(u64::MAX)
    }

    /// Returns the bases of a contig to compare reads with: those of its reference, or those of a slice's own.
    pub(super) fn window<'s>(&self, contig: i32, own: Option<&'s Consensus>) -> Option<ReferenceWindow<'s>> {
        let (source, end) = match own {
            Some(own) => (Source::Slice(own), self.length(contig).min(own.start + own.bases.len() as u64)),
            None => {
                let sequence = self.find(contig)?;
                let end = sequence.length();
                (Source::Contig { sequence, chunk: None }, end)
            }
        };
        Some(ReferenceWindow { contig, end, source, joined: Vec::new() })
    }

    /// Returns the sequence of a contig, if there is one.
    pub(super) fn find(&self, contig: i32) -> Option<Arc<Sequence>> {
        let found = self.found.get(usize::try_from(contig).ok()?)?;
        found.get_or_init(|| self.references.find(contig, &Proof::Whole).ok()).clone()
    }
}

/// The bases of one contig that readers know.
pub(super) struct ReferenceWindow<'s> {
    pub(super) contig: i32,
    /// The position after the last base.
    pub(super) end: u64,
    source: Source<'s>,
    /// Bases that are in several chunks.
    joined: Vec<u8>,
}

enum Source<'s> {
    /// The whole contig, of which the chunk used last is at hand.
    Contig { sequence: Arc<Sequence>, chunk: Option<(u64, Arc<[u8]>)> },
    /// The part that a slice brings with it.
    Slice(&'s Consensus),
}

impl ReferenceWindow<'_> {
    /// Tells whether it is the true sequence, from which MD and NM follow.
    pub(super) const fn is_true(&self) -> bool {
        matches!(self.source, Source::Contig { .. })
    }

    /// Returns the bases of a range of positions, counted from 0, that ends where they do or before.
    pub(super) fn bases(&mut self, range: Range<u64>) -> io::Result<&[u8]> {
        let shorter = || other("the reference is shorter than its index says");
        let (sequence, chunk) = match &mut self.source {
            Source::Contig { sequence, chunk } => (sequence, chunk),
            Source::Slice(own) => {
                let index = |position: u64| position.checked_sub(own.start).map(|index| index as usize);
                let bases = index(range.start).zip(index(range.end));
                return bases.and_then(|(start, end)| own.bases.get(start..end)).ok_or_else(shorter);
            }
        };
        self.joined.clear();
        let mut position = range.start;
        loop {
            let number = position / CHUNK_BASES;
            let end = range.end.min((number + 1) * CHUNK_BASES);
            let start = (position % CHUNK_BASES) as usize;
            if chunk.as_ref().is_none_or(|(last, _)| *last != number) {
                *chunk = Some((number, sequence.chunk(number).map_err(io::Error::other)?));
            }
            let bases =
                chunk.as_ref().and_then(|(_, chunk)| chunk.get(start..start + (end - position) as usize));
            let bases = bases.ok_or_else(shorter)?;
            self.joined.extend_from_slice(bases);
            position = end;
            if position >= range.end {
                return Ok(&self.joined);
            }
        }
    }
}
