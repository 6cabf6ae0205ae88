//! What the writers of a line for each row share.

use std::{io::Write, num::NonZero, sync::LazyLock, thread};

use arrow::array::{RecordBatch, StringArray};
use multiversion::multiversion;

use super::OutputError;

/// The fewest cells that are worth a thread.
const THREAD_CELLS_MIN: usize = 32 << 10;

/// The threads that format one batch. The query that produces the batches keeps the other half of the processors.
static THREADS: LazyLock<usize> =
    LazyLock::new(|| thread::available_parallelism().map_or(1, NonZero::get).div_ceil(2));

/// An output with buffers for its lines.
pub(super) struct Lines<W> {
    pub(super) output: W,
    /// One for each thread.
    buffers: Vec<Vec<u8>>,
}

impl<W: Write> Lines<W> {
    pub(super) fn new(output: W) -> Self {
        Self::on_threads(output, *THREADS)
    }

    fn on_threads(output: W, threads: usize) -> Self {
        Self { output, buffers: vec![Vec::new(); threads] }
    }

    /// Writes the lines that `format` appends for consecutive slices of a batch.
    pub(super) fn write(
        &mut self,
        batch: &RecordBatch,
        format: impl Fn(&RecordBatch, &mut Vec<u8>) -> Result<(), OutputError> + Sync,
    ) -> Result<(), OutputError> {
        let (rows, cells) = (batch.num_rows(), batch.num_rows() * batch.num_columns());
        let step = rows.div_ceil((cells / THREAD_CELLS_MIN).clamp(1, self.buffers.len())).max(1);
        let fill = |(from, buffer): (usize, &mut Vec<u8>)| {
            buffer.clear();
            format(&batch.slice(from, step.min(rows - from)), buffer)
        };
        thread::scope(|scope| {
            let mut parts = (0..rows).step_by(step).zip(&mut self.buffers);
            let own = parts.next();
            let others = Vec::from_iter(parts.map(|part| scope.spawn(|| fill(part))));
            own.map_or(Ok(()), fill)?;
            others
                .into_iter()
                .try_for_each(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
        })?;
        Ok(self
            .buffers
            .iter()
            .take(rows.div_ceil(step))
            .try_for_each(|buffer| self.output.write_all(buffer))?)
    }

    pub(super) fn finish(mut self) -> Result<(), OutputError> {
        Ok(self.output.flush()?)
    }
}

/// Whether a string of a column has such a byte. All are tested, many in one instruction, if the test has no branch.
#[multiversion(targets("x86_64+avx2"))]
pub(super) fn has_byte<F: Fn(u8) -> bool>(texts: &StringArray, is_wanted: F) -> bool {
    let (from, to) = (texts.offsets().first() as usize, texts.offsets().last() as usize);
    let bytes = texts.value_data().get(from..to).unwrap_or_default();
    bytes.iter().fold(0, |any, byte| any | u8::from(is_wanted(*byte))) != 0
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::{
        array::{AsArray as _, UInt8Array},
        datatypes::UInt8Type,
    };

    use super::*;

    #[test]
    fn the_parts_of_threads_are_written_in_order() {
        let (mut lines, mut expected) = (Lines::on_threads(Vec::new(), 3), Vec::new());
        for rows in [5 * THREAD_CELLS_MIN + 1, 0, 1, 2 * THREAD_CELLS_MIN + 1] {
            let bytes = UInt8Array::from_iter_values((0..rows).map(|row| (row % 251) as u8));
            expected.extend_from_slice(bytes.values());
            let batch = RecordBatch::try_from_iter([("byte", Arc::new(bytes) as _)]).unwrap();
            let copy = |part: &RecordBatch, out: &mut Vec<u8>| {
                out.extend_from_slice(part.column(0).as_primitive::<UInt8Type>().values());
                Ok(())
            };
            lines.write(&batch, copy).unwrap();
        }
        assert!(lines.output == expected);
    }
}
