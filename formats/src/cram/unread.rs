//! Finds the data series of a container that a query does not need, so that their blocks stay compressed.

use super::{
    compression_header::{Array, CompressionHeader, Number},
    encoding::{ArrayEncoding, Encoding, Slot},
};
use crate::LongFields;

impl CompressionHeader {
    /// Replaces the encodings that only unwanted fields need. Series in the core block are still read, and so are all if
    /// a needed one shares a block with one that is not.
    pub(super) fn narrow(&mut self, wanted: LongFields, wants_cigars: bool) {
        // The CIGAR of a long read may be in a tag, beside a placeholder with the length of SEQ.
        let has_long_cigar = self.tag_lists.iter().flatten().any(|tag| tag.key.starts_with(b"CG"));
        if wanted == LongFields::ALL || has_long_cigar {
            return;
        }
        let narrowed = self.with_only(wanted);
        let without_cigars = (!wants_cigars && !narrowed.reads_bases()).then(|| narrowed.without_cigars());
        let all = self.slots_read();
        let uses = |slots: &[Slot], slot: &Slot| {
            slots.partition_point(|own| own <= slot) - slots.partition_point(|own| own < slot)
        };
        for mut narrowed in without_cigars.flatten().into_iter().chain([narrowed]) {
            let read = narrowed.slots_read();
            if read.iter().all(|slot| uses(&read, slot) == uses(&all, slot)) {
                narrowed.unread = all.iter().filter(|slot| uses(&read, slot) == 0).copied().collect();
                return *self = narrowed;
            }
        }
    }

    fn with_only(&self, wanted: LongFields) -> Self {
        let mut narrowed = Self { wanted, ..self.clone() };
        let mut numbers = Vec::from_iter((!wanted.bases).then_some(Number::Quality));
        let mut arrays = Vec::from_iter((!wanted.bases).then_some(Array::Qualities));
        arrays.extend((!wanted.name).then_some(Array::Names));
        if !narrowed.reads_bases() {
            numbers.push(Number::Base);
            // Their lengths are part of the CIGAR.
            for series in [Array::Bases, Array::Insertion, Array::SoftClip] {
                if let Some(ArrayEncoding::Length { values: values @ Encoding::External(_), .. }) =
                    narrowed.series.array_mut(series)
                {
                    *values = Encoding::Unread;
                }
            }
        }
        for series in numbers {
            if let Some(encoding @ Encoding::External(_)) = narrowed.series.number_mut(series) {
                *encoding = Encoding::Unread;
            }
        }
        for series in arrays {
            if let Some(encoding) =
                narrowed.series.array_mut(series).filter(|encoding| !encoding.reads_core())
            {
                *encoding = ArrayEncoding::Single(Encoding::Unread);
            }
        }
        if !wanted.tags {
            narrowed.tag_lists.iter_mut().for_each(|tags| tags.retain(|tag| tag.encoding.reads_core()));
        }
        narrowed
    }

    /// Returns the header without the series that describe a read's bases; `None` if one of them is in the core block.
    fn without_cigars(&self) -> Option<Self> {
        use Number::{
            Base, Deletion, FeatureCode, FeatureCount, FeatureStep, HardClip, Length, Padding, Quality, Skip,
            Substitution,
        };
        let mut narrowed = Self { reads_cigars: false, ..self.clone() };
        let numbers = [
            Length,
            FeatureCount,
            FeatureCode,
            FeatureStep,
            Substitution,
            Deletion,
            Base,
            Skip,
            Padding,
            HardClip,
            Quality,
        ];
        for series in numbers {
            if let Some(encoding) = narrowed.series.number_mut(series) {
                *encoding = (!encoding.reads_core()).then_some(Encoding::Unread)?;
            }
        }
        for series in [Array::Insertion, Array::SoftClip, Array::Bases, Array::Qualities] {
            if let Some(encoding) = narrowed.series.array_mut(series) {
                *encoding = (!encoding.reads_core()).then_some(ArrayEncoding::Single(Encoding::Unread))?;
            }
        }
        Some(narrowed)
    }

    /// Whether the bases of reads are put together: MD and NM are made along with them.
    pub(super) const fn reads_bases(&self) -> bool {
        self.wanted.bases || self.wanted.tags
    }

    /// Whether no series that is read has its values in the external block with this id.
    pub(super) fn is_unread(&self, content_id: i32) -> bool {
        self.slots.find(content_id).is_some_and(|slot| self.unread.binary_search(&slot).is_ok())
    }

    /// Returns the external blocks, ascending, each as often as an encoding names it.
    fn slots_read(&self) -> Vec<Slot> {
        let tags = self.tag_lists.iter().flatten().map(|tag| &*tag.encoding);
        let of_arrays =
            self.series.arrays.iter().flatten().chain(tags).flat_map(ArrayEncoding::slots).flatten();
        let mut slots: Vec<Slot> =
            self.series.numbers.iter().flatten().filter_map(Encoding::slot).chain(of_arrays).collect();
        slots.sort_unstable();
        slots
    }
}

impl Encoding {
    const fn slot(&self) -> Option<Slot> {
        if let Self::External(slot) = self { Some(*slot) } else { None }
    }

    fn reads_core(&self) -> bool {
        match self {
            Self::External(_) | Self::Unread => false,
            Self::Huffman(huffman) => !huffman.is_constant(),
            Self::Beta { .. } | Self::Gamma { .. } | Self::Subexponential { .. } => true,
        }
    }
}

impl ArrayEncoding {
    const fn slots(&self) -> [Option<Slot>; 2] {
        match self {
            Self::Length { lengths, values } => [lengths.slot(), values.slot()],
            Self::Stop { slot, .. } => [Some(*slot), None],
            Self::Single(encoding) => [encoding.slot(), None],
        }
    }

    fn reads_core(&self) -> bool {
        match self {
            Self::Length { lengths, values } => lengths.reads_core() || values.reads_core(),
            Self::Stop { .. } => false,
            Self::Single(encoding) => encoding.reads_core(),
        }
    }
}
