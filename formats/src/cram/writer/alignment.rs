//! The differences of a mapped read to the reference (CRAM v3 § 10.6), and the tags MD and NM that a reader makes of them.

use std::io;

use genomdb_genome::alignment::{CigarKind, Record};

use super::{
    super::compression_header::{Array, Number},
    compression_header::substitution,
    number,
    reference::ReferenceWindow,
    series::Series,
};

/// The tags that a reader makes of the differences.
#[derive(Debug, Default)]
pub(super) struct DerivedTags {
    /// MD.
    pub(super) md: Vec<u8>,
    /// NM.
    pub(super) nm: u32,
    /// Whether every reader makes the same ones. Readers disagree where the read and the reference both have N, and
    /// where the alignment leaves the contig.
    pub(super) is_certain: bool,
    /// Matches since the last difference.
    matches: u64,
}

impl DerivedTags {
    fn clear(&mut self) {
        self.md.clear();
        (self.nm, self.matches) = (0, 0);
    }

    fn put_matches(&mut self) {
        let mut text = itoa::Buffer::new();
        self.md.extend_from_slice(text.format(self.matches).as_bytes());
        self.matches = 0;
    }
}

/// The walk along the alignment of a read.
pub(super) struct Walk<'a, 's> {
    pub(super) series: &'a mut Series,
    /// The bases of the contig, if they are known to readers.
    pub(super) reference: Option<&'a mut ReferenceWindow<'s>>,
    pub(super) made: &'a mut DerivedTags,
    /// The bases of the read, none if it has no SEQ.
    pub(super) read_bases: &'a [u8],
    /// 0-based, on the reference and on the read.
    pub(super) reference_position: u64,
    pub(super) read_position: usize,
    /// The position of the last difference, 1-based.
    pub(super) last_position: i32,
    pub(super) differences: i32,
}

impl Walk<'_, '_> {
    /// Writes the differences of a record.
    pub(super) fn put(&mut self, record: &Record<'_>) -> io::Result<()> {
        self.made.clear();
        self.made.is_certain = self.reference.as_ref().is_some_and(|reference| reference.is_true());
        if record.cigar.is_empty() {
            self.put_aligned(self.read_bases.len())?;
        }
        for operation in record.cigar.operations().filter(|operation| operation.length > 0) {
            let length = operation.length as usize;
            match operation.kind {
                CigarKind::Match | CigarKind::SequenceMatch | CigarKind::SequenceMismatch => {
                    self.put_aligned(length)?;
                }
                CigarKind::Insertion => self.put_inserted(length)?,
                CigarKind::Deletion => self.put_deleted(length)?,
                CigarKind::Skip => {
                    self.put_length(b'N', Number::Skip, length)?;
                    self.reference_position += length as u64;
                }
                CigarKind::SoftClip => self.put_read_bases(b'S', Array::SoftClip, length)?,
                CigarKind::HardClip => self.put_length(b'H', Number::HardClip, length)?,
                CigarKind::Pad => self.put_length(b'P', Number::Padding, length)?,
            }
        }
        self.made.put_matches();
        self.series.values(Number::FeatureCount).push(self.differences);
        Ok(())
    }

    /// Begins a difference at the current position of the read.
    fn begin(&mut self, code: u8) -> io::Result<()> {
        let position = number(self.read_position + 1, "a read")?;
        self.series.values(Number::FeatureCode).push_byte(code);
        self.series.values(Number::FeatureStep).push(position - self.last_position);
        self.last_position = position;
        self.differences += 1;
        Ok(())
    }

    fn put_length(&mut self, code: u8, series: Number, length: usize) -> io::Result<()> {
        self.begin(code)?;
        self.series.values(series).push(number(length, "an operation of the CIGAR")?);
        Ok(())
    }

    /// Writes an array of bases of the read, and moves on by them.
    fn put_read_bases(&mut self, code: u8, series: Array, length: usize) -> io::Result<()> {
        self.begin(code)?;
        let end = self.read_position + length;
        match self.read_bases.get(self.read_position..end) {
            Some(read_bases) => self.series.push_array(series, read_bases)?,
            // Without SEQ, the array tells only how long the operation is.
            None => self.series.push_array(series, &vec![b'N'; length])?,
        }
        self.read_position = end;
        Ok(())
    }

    fn put_inserted(&mut self, length: usize) -> io::Result<()> {
        self.made.nm = self.made.nm.saturating_add(length as u32);
        if length > 1 {
            return self.put_read_bases(b'I', Array::Insertion, length);
        }
        self.begin(b'i')?;
        let letter = self.read_bases.get(self.read_position).copied().unwrap_or(b'N');
        self.series.values(Number::Base).extend(&[letter]);
        self.read_position += 1;
        Ok(())
    }

    fn put_deleted(&mut self, length: usize) -> io::Result<()> {
        let end = self.reference_position + length as u64;
        match &mut self.reference {
            Some(reference) if end <= reference.end => {
                self.made.put_matches();
                self.made.md.push(b'^');
                self.made.md.extend_from_slice(reference.bases(self.reference_position..end)?);
            }
            _ => self.made.is_certain = false,
        }
        self.made.nm = self.made.nm.saturating_add(length as u32);
        self.reference_position = end;
        self.put_length(b'D', Number::Deletion, length)
    }

    /// Writes the bases that are on the reference and differ from it, or all where it is not known.
    fn put_aligned(&mut self, length: usize) -> io::Result<()> {
        let start = self.reference_position;
        self.reference_position += length as u64;
        if self.read_bases.is_empty() {
            self.read_position += length;
            return Ok(());
        }
        let end = self.read_position + length;
        if let Some(reference) = self.reference.take() {
            let inside = reference.end.saturating_sub(start).min(length as u64);
            let compared = match inside {
                0 => Ok(()),
                _ => reference.bases(start..start + inside).and_then(|bases| self.compare(bases)),
            };
            self.reference = Some(reference);
            compared?;
        }
        if self.read_position < end {
            self.made.is_certain = false;
            self.put_read_bases(b'b', Array::Bases, end - self.read_position)?;
        }
        Ok(())
    }

    /// Compares the next bases of the read with those of the reference.
    fn compare(&mut self, reference: &[u8]) -> io::Result<()> {
        let end = self.read_position + reference.len();
        let read_bases = self.read_bases;
        let read_bases = read_bases.get(self.read_position..end).unwrap_or_default();
        let mut at = 0;
        loop {
            let (read_bases, reference) = (read_bases.get(at..), reference.get(at..));
            let (read_bases, reference) = (read_bases.unwrap_or_default(), reference.unwrap_or_default());
            let same = common_prefix(read_bases, reference);
            self.made.is_certain &=
                memchr::memchr(b'N', read_bases.get(..same).unwrap_or_default()).is_none();
            self.made.matches += same as u64;
            self.read_position += same;
            let (Some(&base), Some(&expected)) = (read_bases.get(same), reference.get(same)) else { break };
            self.put_mismatch(base, expected)?;
            at += same + 1;
        }
        self.read_position = end;
        Ok(())
    }

    fn put_mismatch(&mut self, base: u8, expected: u8) -> io::Result<()> {
        self.made.put_matches();
        self.made.md.push(expected);
        self.made.nm += 1;
        let Some(code) = substitution(expected, base) else {
            return self.put_read_bases(b'b', Array::Bases, 1);
        };
        self.begin(b'X')?;
        self.series.values(Number::Substitution).push_byte(code);
        self.read_position += 1;
        Ok(())
    }
}

/// Returns how many bytes two strings have in common at their beginning.
fn common_prefix(left: &[u8], right: &[u8]) -> usize {
    let (left_words, right_words) = (left.as_chunks::<8>().0, right.as_chunks::<8>().0);
    for (number, (left, right)) in left_words.iter().zip(right_words).enumerate() {
        let difference = u64::from_le_bytes(*left) ^ u64::from_le_bytes(*right);
        if difference != 0 {
            return number * 8 + difference.trailing_zeros() as usize / 8;
        }
    }
    let start = left_words.len().min(right_words.len()) * 8;
    let rest = left.iter().zip(right).skip(start);
    start + rest.take_while(|(left, right)| left == right).count()
}
