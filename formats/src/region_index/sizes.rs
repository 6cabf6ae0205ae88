//! Checks the counts of a BAI, TBI or CSI against its bytes, before noodles allocates memory for them.

/// Returns `None` unless the inflated index has all that it counts, and its bins hold positions of 63 bits; false if
/// it is a CSI whose auxiliary data is not a tabix header, after which noodles would read other counts.
pub(super) fn check(bytes: &[u8]) -> Option<bool> {
    let mut is_readable = true;
    let (magic, rest) = bytes.split_first_chunk::<4>()?;
    let (mut input, is_csi) = (Counts(rest), magic == b"CSI\x01");
    if is_csi {
        let (window_bits, levels) = (input.count()?, input.count()?);
        (levels <= 10 && window_bits + 3 * levels <= 62).then_some(())?;
        let length = input.count()?;
        let mut auxiliary = Counts(input.0.get(..length)?);
        is_readable = length == 0 || auxiliary.skip_tabix_header().is_some() && auxiliary.0.is_empty();
        input.skip(length)?;
    } else if magic != b"BAI\x01" && magic != b"TBI\x01" {
        return None;
    }
    let contigs = input.count()?;
    if magic == b"TBI\x01" {
        input.skip_tabix_header()?;
    }
    for _ in 0..contigs {
        for _ in 0..input.count()? {
            // The number of the bin, in a CSI its first offset, then its chunks.
            input.skip(if is_csi { 12 } else { 4 })?;
            input.skip_counted(16)?;
        }
        if !is_csi {
            input.skip_counted(8)?;
        }
    }
    Some(is_readable)
}

struct Counts<'a>(&'a [u8]);

impl Counts<'_> {
    fn skip(&mut self, bytes: usize) -> Option<()> {
        self.0 = self.0.get(bytes..)?;
        Some(())
    }

    fn count(&mut self) -> Option<usize> {
        let count = i32::from_le_bytes(*self.0.first_chunk()?);
        self.skip(4)?;
        count.try_into().ok()
    }

    /// Skips the columns, then the names.
    fn skip_tabix_header(&mut self) -> Option<()> {
        self.skip(24)?;
        self.skip_counted(1)
    }

    /// Skips a count, and that many items.
    fn skip_counted(&mut self, item_bytes: usize) -> Option<()> {
        let count = self.count()?;
        self.skip(count.checked_mul(item_bytes)?)
    }
}
