//! What the writers of a line for each row share.

use std::io::Write;

use arrow::array::StringArray;

use super::OutputError;

/// Lines are written out at so many bytes, while these are still in the processor's cache.
const WRITTEN_FROM: usize = 128 << 10;

/// An output with a buffer for its lines.
pub(super) struct Lines<W> {
    output: W,
    buffer: Vec<u8>,
}

impl<W: Write> Lines<W> {
    pub(super) const fn new(output: W) -> Self {
        Self { output, buffer: Vec::new() }
    }

    /// Writes so many lines, each of which `put` appends without its line feed.
    #[inline]
    pub(super) fn write(
        &mut self,
        count: usize,
        mut put: impl FnMut(usize, &mut Vec<u8>) -> Result<(), OutputError>,
    ) -> Result<(), OutputError> {
        self.buffer.clear();
        for row in 0..count {
            put(row, &mut self.buffer)?;
            self.buffer.push(b'\n');
            if self.buffer.len() >= WRITTEN_FROM || row + 1 == count {
                self.output.write_all(&self.buffer)?;
                self.buffer.clear();
            }
        }
        Ok(())
    }

    pub(super) fn finish(mut self) -> Result<(), OutputError> {
        Ok(self.output.flush()?)
    }
}

/// Whether a string of a column has such a byte. All are tested, many in one instruction.
pub(super) fn has_byte(texts: &StringArray, is_wanted: impl Fn(u8) -> bool) -> bool {
    let (from, to) = (texts.offsets().first() as usize, texts.offsets().last() as usize);
    texts
        .value_data()
        .get(from..to)
        .unwrap_or_default()
        .iter()
        .fold(false, |any, byte| any | is_wanted(*byte))
}
