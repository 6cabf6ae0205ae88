//! Cells of a fixed size for short values. A column fills its cells in one tight loop, and a line is then a copy for each.

use genomdb_genome::decimal_word;

/// The text of a value and its separator; the last byte is their length, or [`LONG`].
pub(super) type Cell = [u8; 16];

/// A value that does not fit a cell, or needs quotes.
pub(super) const LONG: Cell = [u8::MAX; 16];

/// The numbers below 1,000: their digits in the low bytes, and the number of these in the highest.
#[expect(clippy::indexing_slicing, reason = "the compiler runs it")]
static SMALL: [u32; 1000] = {
    let (mut table, mut number) = ([0; 1000], 0);
    while number < 1000 {
        let (digits, count) = decimal_word(number as u64);
        table[number] = digits as u32 | (count as u32) << 24;
        number += 1;
    }
    table
};

const fn cell(text: u128, length: usize, separator: u8) -> Cell {
    (text | (separator as u128) << (8 * length) | (length as u128 + 1) << 120).to_le_bytes()
}

#[inline]
pub(super) fn of_integer(value: i64, separator: u8) -> Cell {
    const EIGHT: u64 = 100_000_000;
    if let Some(small) = SMALL.get(value as usize) {
        let length = u64::from(small >> 24);
        let text = u64::from(small & 0xff_ffff) | u64::from(separator) << (8 * length);
        return (u128::from(text) | u128::from(length + 1) << 120).to_le_bytes();
    }
    let (text, length) = match value.unsigned_abs() {
        size @ ..EIGHT => {
            let (digits, count) = decimal_word(size);
            (u128::from(digits), count)
        }
        size @ ..10_000_000_000_000 => {
            let ((high, count), (low, shown)) = (decimal_word(size / EIGHT), decimal_word(size % EIGHT));
            let low = low << (8 * (8 - shown)) | u64::from_le_bytes([b'0'; 8]);
            (u128::from(high) | u128::from(low) << (8 * count), count + 8)
        }
        _ => return LONG,
    };
    if value < 0 {
        cell(text << 8 | u128::from(b'-'), length + 1, separator)
    } else {
        cell(text, length, separator)
    }
}

/// Returns the cell of the first bytes of `bytes`.
#[inline]
pub(super) fn of_text(bytes: &[u8], length: usize, separator: u8) -> Cell {
    if length > 14 {
        return LONG;
    }
    let text = match bytes.first_chunk() {
        Some(word) => u128::from_le_bytes(*word),
        None => bytes.iter().rfold(0, |text, byte| text << 8 | u128::from(*byte)),
    };
    cell(text & ((1 << (8 * length)) - 1), length, separator)
}

/// Appends cells; `long` appends the value and the separator of each that is [`LONG`], given its index.
#[inline]
pub(super) fn put<E>(
    cells: &[Cell],
    out: &mut Vec<u8>,
    mut long: impl FnMut(usize, &mut Vec<u8>) -> Result<(), E>,
) -> Result<(), E> {
    const STAGED: usize = 4096;
    let (mut staged, mut end) = ([0; STAGED + 16], 0);
    for (index, cell @ [.., length]) in cells.iter().enumerate() {
        if *length == u8::MAX || end > STAGED {
            out.extend_from_slice(staged.get(..std::mem::take(&mut end)).unwrap_or_default());
            if *length == u8::MAX {
                long(index, out)?;
                continue;
            }
        }
        staged.get_mut(end..end + 16).into_iter().for_each(|place| place.copy_from_slice(cell));
        end += usize::from(*length);
    }
    out.extend_from_slice(staged.get(..end).unwrap_or_default());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_the_values_as_they_are_displayed() {
        let around = |power| [-1, 0, 1, 7].map(|step| 10_i64.pow(power) + step);
        let mut numbers: Vec<i64> = (0..19).flat_map(around).flat_map(|number| [number, -number]).collect();
        numbers.extend((0..3000).chain([i64::MIN, i64::MAX, 1_200_340_056_007]));
        let text = "chrUn_é_0123456789";
        let mut values =
            Vec::from_iter(numbers.iter().map(|number| (of_integer(*number, b','), number.to_string())));
        for (from, to) in (0..19).flat_map(|from| (from..20).map(move |to| (from, to))) {
            values.extend(
                text.get(from..to)
                    .map(|part| (of_text(&text.as_bytes()[from..], part.len(), b','), part.into())),
            );
        }
        let (cells, texts): (Vec<Cell>, Vec<String>) =
            values.into_iter().map(|(cell, text)| (cell, text + ",")).unzip();
        let mut out = Vec::new();
        let long = |index: usize, out: &mut Vec<u8>| {
            out.extend_from_slice(texts[index].as_bytes());
            if texts[index].len() > 14 { Ok(()) } else { Err(index) }
        };
        assert_eq!((put(&cells, &mut out, long), String::from_utf8(out).unwrap()), (Ok(()), texts.concat()));
    }
}
