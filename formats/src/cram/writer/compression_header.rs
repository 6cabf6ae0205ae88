//! The settings of a container and the encodings of its series (CRAM v3 § 8.4).

use std::io;

use super::{
    block::{put_itf8, put_length},
    series::Series,
    tags::Tags,
};

/// The code of each base that stands for another one of the reference: the bases in the order of ACGTN, without the
/// reference's own.
const SUBSTITUTIONS: [u8; 5] = [0x1b; 5];

/// Returns the code of a base where the reference has another one, if there is a code for both.
pub(super) fn substitution(reference: u8, base: u8) -> Option<u8> {
    let index = |base| b"ACGTN".iter().position(|&known| known == base);
    // Whatever is none of the five counts as N.
    let (row, base) = (index(reference).unwrap_or(4), index(base)?);
    match base.cmp(&row) {
        std::cmp::Ordering::Less => Some(base as u8),
        std::cmp::Ordering::Equal => None,
        std::cmp::Ordering::Greater => Some(base as u8 - 1),
    }
}

/// The settings that the records of a container share.
#[derive(Clone, Copy, Debug)]
pub(super) struct Settings {
    pub(super) starts_are_deltas: bool,
    pub(super) needs_reference: bool,
}

/// Returns the compression header of a container.
pub(super) fn compression_header(settings: Settings, series: &Series, tags: &Tags) -> io::Result<Vec<u8>> {
    let lists = tags.lists();
    let mut list_bytes = Vec::new();
    put_length(lists.len(), &mut list_bytes)?;
    list_bytes.extend(lists);
    let flag = |flag: bool| vec![u8::from(flag)];
    let preservation = [
        (*b"RN", flag(true)),
        (*b"AP", flag(settings.starts_are_deltas)),
        (*b"RR", flag(settings.needs_reference)),
        (*b"SM", SUBSTITUTIONS.to_vec()),
        (*b"TD", list_bytes),
    ];
    let mut out = Vec::new();
    put_map(preservation.into_iter().map(|(key, value)| (key.to_vec(), value)), &mut out)?;
    put_map(series.encodings()?.into_iter().map(|(key, value)| (key.to_vec(), value)), &mut out)?;
    let of_tags = tags.encodings()?.into_iter().map(|([a, b, kind], value)| {
        let mut key = Vec::new();
        put_itf8(i32::from_be_bytes([0, a, b, kind]), &mut key);
        (key, value)
    });
    put_map(of_tags, &mut out)?;
    Ok(out)
}

/// Appends a map: its size in bytes, the number of its entries, and the entries.
fn put_map(entries: impl ExactSizeIterator<Item = (Vec<u8>, Vec<u8>)>, out: &mut Vec<u8>) -> io::Result<()> {
    let mut bytes = Vec::new();
    put_length(entries.len(), &mut bytes)?;
    entries.for_each(|(key, value)| bytes.extend([key, value].concat()));
    put_length(bytes.len(), out)?;
    out.append(&mut bytes);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cram::compression_header::Substitutions;

    #[test]
    fn a_reader_takes_a_code_for_the_same_base() {
        let read = Substitutions::parse(SUBSTITUTIONS);
        for reference in *b"ACGTNRY" {
            for base in *b"ACGTNK=" {
                let found = substitution(reference, base).and_then(|code| read.base(reference, code));
                let same = if b"ACGT".contains(&reference) { reference } else { b'N' };
                let has_code = b"ACGTN".contains(&base) && base != same;
                assert_eq!(
                    found,
                    has_code.then_some(base),
                    "{} for {}",
                    char::from(base),
                    char::from(reference)
                );
            }
        }
    }
}
