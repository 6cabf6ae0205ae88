//! Packed genotypes as the columns of a VCF.

use multiversion::multiversion;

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
        if (1..=3).contains(&self.planes().len()) {
            let (start, mut planes) = (out.len(), self.planes().map(|plane| plane.as_flattened()));
            let low = planes.next().unwrap_or_default();
            // The palette is repeated for the planes that are missing, so that any bits can stand in for them.
            let palette =
                std::array::from_fn(|code| columns.get(code % columns.len()).copied().unwrap_or_default());
            out.resize(start + 32 * low.len(), 0);
            let planes = [low, planes.next().unwrap_or(low), planes.next().unwrap_or(low)];
            expand(planes, palette.map(u32::from_le_bytes), out.get_mut(start..).unwrap_or_default());
            return out.truncate(start + 4 * self.samples);
        }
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

/// Writes the column of each sample, whose code is in three planes.
#[multiversion(targets("x86_64+avx2"))]
fn expand([low, middle, high]: [&[u8]; 3], palette: [u32; 8], out: &mut [u8]) {
    use std::hint::select_unpredictable as select;
    const BITS: [u32; 8] = [1, 2, 4, 8, 16, 32, 64, 128];
    let [a, b, c, d, e, f, g, h] = palette;
    for (((out, low), middle), high) in out.as_chunks_mut::<32>().0.iter_mut().zip(low).zip(middle).zip(high)
    {
        for (column, bit) in out.as_chunks_mut::<4>().0.iter_mut().zip(BITS) {
            let [low, middle, high] = [low, middle, high].map(|byte| u32::from(*byte) & bit != 0);
            let first = select(middle, select(low, d, c), select(low, b, a));
            let second = select(middle, select(low, h, g), select(low, f, e));
            *column = select(high, second, first).to_le_bytes();
        }
    }
}
