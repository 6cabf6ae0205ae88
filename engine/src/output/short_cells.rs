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

/// Ends the text of a cell.
#[inline]
fn end(cell: &mut Cell, length: usize, separator: u8) {
    cell.get_mut(length).into_iter().for_each(|byte| *byte = separator);
    cell[15] = length as u8 + 1;
}

#[inline]
pub(super) fn set_integer(cell: &mut Cell, value: i64, separator: u8) {
    const EIGHT: u64 = 100_000_000;
    let mut put = |at: usize, digits: u64| {
        cell.get_mut(at..at + 8).into_iter().for_each(|place| place.copy_from_slice(&digits.to_le_bytes()))
    };
    if let Some(small) = SMALL.get(value as usize) {
        put(0, (*small).into());
        return end(cell, (small >> 24) as usize, separator);
    }
    let sign = usize::from(value < 0);
    put(0, b'-'.into());
    let length = match value.unsigned_abs() {
        size @ ..EIGHT => {
            let (digits, count) = decimal_word(size);
            put(sign, digits);
            count
        }
        size @ ..10_000_000_000_000 => {
            let ((high, count), (low, shown)) = (decimal_word(size / EIGHT), decimal_word(size % EIGHT));
            put(sign, high);
            put(sign + count, low << (8 * (8 - shown)) | u64::from_le_bytes([b'0'; 8]));
            count + 8
        }
        _ => return *cell = LONG,
    };
    end(cell, sign + length, separator);
}

/// Sets a cell to the first bytes of `bytes`.
#[inline]
pub(super) fn set_text(cell: &mut Cell, bytes: &[u8], length: usize, separator: u8) {
    if length > 14 {
        return *cell = LONG;
    }
    match bytes.first_chunk() {
        Some(whole) => *cell = *whole,
        None => cell.iter_mut().zip(bytes).for_each(|(own, byte)| *own = *byte),
    }
    end(cell, length, separator);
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
        let cell = |set: &dyn Fn(&mut Cell)| {
            let mut cell = [b'x'; 16];
            set(&mut cell);
            cell
        };
        let text = "chrUn_é_0123456789";
        let mut values = Vec::from_iter(
            numbers.iter().map(|number| (cell(&|cell| set_integer(cell, *number, b',')), number.to_string())),
        );
        for (from, to) in (0..19).flat_map(|from| (from..20).map(move |to| (from, to))) {
            values.extend(text.get(from..to).map(|part| {
                (cell(&|cell| set_text(cell, &text.as_bytes()[from..], part.len(), b',')), part.into())
            }));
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
