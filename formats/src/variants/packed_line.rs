//! Lines whose only FORMAT field is GT, with [packed genotypes](Calls) in place of the columns of their samples.
//!
//! They travel from a block to a writer or a loader of this process. The packed bytes follow `GT` between two marks, as
//! characters, so that the line is still a string. No valid line with samples looks like that: it has more than nine columns.

use genomdb_genome::variant::Calls;

#[expect(deprecated)]
pub use crate::compat::Letters;

const MARK: u8 = 0x1f;
/// With fewer samples, their columns are shorter than the packed form.
pub const SAMPLES_MIN: usize = 32;

/// Appends packed genotypes to a line that ends with `GT`.
///
/// A character has six bits. The low ones of all bytes come first. Each further character has the high bits of three bytes, one
/// from each third, so that both directions are simple loops.
pub fn put(packed: &[u8], out: &mut Vec<u8>) {
    out.push(MARK);
    out.extend(packed.iter().map(|byte| b'@' | byte & 63));
    let (start, third) = (out.len(), packed.len().div_ceil(3));
    out.resize(start + third, b'@');
    for (bytes, shift) in packed.chunks(third.max(1)).zip([0, 2, 4]) {
        let characters = out.get_mut(start..).unwrap_or_default().iter_mut();
        characters.zip(bytes).for_each(|(character, byte)| *character |= byte >> 6 << shift);
    }
    out.push(MARK);
}

/// Divides a packed line of a file with so many `samples` after its FORMAT; `None` for any other line.
#[inline]
pub fn split(line: &[u8], samples: usize) -> Option<(&[u8], PackedGenotypes<'_>)> {
    let text = line.strip_suffix(&[MARK]).filter(|_| samples > 0)?;
    let (site, rest) = text.split_at_checked(genomdb_kernels::positions(text, *b"\t").nth(7)? + 3)?;
    let characters = rest
        .strip_prefix(&[MARK])
        .filter(|rest| site.ends_with(b"GT") && memchr::memchr(b'\t', rest).is_none())?;
    Some((site, PackedGenotypes(characters)))
}

/// Returns a line with the columns of its `samples`, which for a packed one is in the `buffer`.
pub fn unpacked<'a>(line: &'a [u8], samples: usize, buffer: &'a mut Vec<u8>) -> &'a [u8] {
    let Some((site, characters)) = split(line, samples) else { return line };
    site.clone_into(buffer);
    Calls::of(&characters.bytes()).put_columns(buffer);
    buffer
}

/// The genotypes of a packed line.
#[derive(Clone, Copy, Debug)]
pub struct PackedGenotypes<'a>(&'a [u8]);

impl PackedGenotypes<'_> {
    /// Returns them for [`Calls::of`].
    pub fn bytes(self) -> Vec<u8> {
        let (low, high) = self.0.split_at(self.0.len() * 3 / 4);
        let mut packed = Vec::from_iter(low.iter().map(|character| character & 63));
        for (bytes, shift) in packed.chunks_mut(high.len().max(1)).zip([0, 2, 4]) {
            bytes.iter_mut().zip(high).for_each(|(byte, character)| *byte |= character >> shift << 6);
        }
        packed
    }
}

#[cfg(test)]
mod tests {
    use genomdb_genome::variant::CallsBuilder;

    use super::*;

    #[test]
    fn bytes_of_any_length_become_characters() {
        for length in 0..300_usize {
            let (bytes, mut line) =
                (Vec::from_iter((0..length).map(|index| (index * 77 + 200) as u8)), Vec::new());
            put(&bytes, &mut line);
            let characters = &line[1..line.len() - 1];
            assert!(characters.iter().all(|character| (b'@'..0x80).contains(character)));
            assert_eq!(PackedGenotypes(characters).bytes(), bytes);
        }
    }

    #[test]
    fn only_packed_lines_are_unpacked() {
        let (site, mut builder, mut bytes) =
            (b"1\t5\t.\tA\tC\t.\t.\t.\tGT", CallsBuilder::default(), Vec::new());
        builder.set_all(b"0|1\t.\t0/0/12");
        builder.finish(3, &mut bytes);
        let mut line = site.to_vec();
        put(&bytes, &mut line);
        assert_eq!(unpacked(&line, 3, &mut Vec::new()), [&site[..], b"\t0|1\t.\t0/0/12"].concat());
        assert!(split(&line, 0).is_none());
        assert!(split(&[&line[..], b"\tGT\x1f@@\x1f"].concat(), 1).is_none());
    }
}
