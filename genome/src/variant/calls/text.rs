//! Packed genotypes as the columns of a VCF.

use super::Calls;

/// The number of usual genotypes that are appended at once.
const RUN: usize = 64;

impl Calls<'_> {
    /// Appends the genotype of each sample, after a tab.
    pub fn put_columns(&self, out: &mut Vec<u8>) {
        let diploid = self.genotypes().map(|(text, count)| match *text {
            [first, separator, second] => Some([b'\t', first, separator, second]),
            _ => (count == 0).then_some([0; 4]),
        });
        let columns = diploid.collect::<Option<Vec<_>>>().unwrap_or_default();
        let Some(usual) = columns.first() else {
            let (strings, mut codes): (Vec<_>, _) =
                (Self::palette_genotypes(self.palette).collect(), vec![0; self.samples]);
            self.each(|sample, code| codes.get_mut(sample).into_iter().for_each(|known| *known = code));
            for code in codes {
                out.push(b'\t');
                out.extend_from_slice(strings.get(code).copied().unwrap_or_default());
            }
            return;
        };
        let (start, run) = (out.len(), [*usual; RUN]);
        for first in (0..self.samples).step_by(RUN) {
            out.extend_from_slice(run.get(..self.samples - first).unwrap_or(&run).as_flattened());
        }
        let (written, _) = out.get_mut(start..).unwrap_or_default().as_chunks_mut::<4>();
        self.each(|sample, code| {
            if let Some((written, column)) = written.get_mut(sample).zip(columns.get(code)) {
                *written = *column;
            }
        });
    }
}
