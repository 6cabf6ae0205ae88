//! One line of a VCF: its place, its texts, and the same line again.

use std::{borrow::Cow, io::Write as _};

use genomdb_genome::{
    Line,
    variant::{NO_VALUE, TEXTS as VARIANT_TEXTS, is_breakend, spans_bases},
};
use memchr::{memchr, memmem};

use super::header::Version;
use crate::{Fault, error::printable, slip::Slips};

/// The place of a variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct VariantPlace<'a> {
    pub(super) contig: &'a [u8],
    pub(super) start: i64,
    pub(super) end: i64,
}

/// The fixed columns of a line, and the rest of it.
struct Columns<'a> {
    fixed: [&'a [u8]; 8],
    /// FORMAT and the samples.
    calls: Option<&'a [u8]>,
}

impl<'a> Columns<'a> {
    /// Divides a line; `None` if it has fewer than eight columns.
    fn of(line: &'a [u8]) -> Option<Self> {
        let (mut fixed, mut rest) = ([b"".as_slice(); 8], Some(line));
        for column in &mut fixed {
            let text = rest?;
            (*column, rest) = split(text, b'\t');
        }
        Some(Self { fixed, calls: rest })
    }
}

/// Leaves out the blanks that some editors leave at the end of a line.
fn without_blanks(mut line: &[u8]) -> &[u8] {
    while let Some(rest) = line.strip_suffix(b" ") {
        line = rest;
    }
    line
}

/// Divides a text at the first `byte`, if it has one.
fn split(text: &[u8], byte: u8) -> (&[u8], Option<&[u8]>) {
    match memchr::memchr(byte, text).and_then(|place| text.split_at_checked(place)) {
        Some((before, rest)) => (before, rest.get(1..)),
        None => (text, None),
    }
}

/// Reads the place of a line of a file with so many samples.
pub(super) fn place<'a>(
    line: &'a [u8],
    (version, samples): (Version, usize),
    slips: &mut Slips,
) -> Result<VariantPlace<'a>, Fault> {
    let Some(Columns { fixed: [contig, pos, _, reference, alternate, _, _, info], calls }) =
        Columns::of(line)
    else {
        return Err(Fault::new("columns", "there are fewer than eight, with tabs between them"));
    };
    if contig.is_empty() || contig.starts_with(b"#") {
        return Err(Fault::new("CHROM", format!("`{}` is not a valid contig", printable(contig))));
    }
    let found = calls.map_or(0, |calls| memchr::memchr_iter(b'\t', calls).count());
    if found != samples {
        return Err(Fault::new("columns", format!("there are {found} samples, and {samples} in the header")));
    }
    if std::str::from_utf8(line).is_err() {
        let foreign = || Fault::new("text", "it is not UTF-8, and `\u{fffd}` replaces the invalid bytes");
        slips.forgive("text that is not UTF-8", foreign)?;
    }
    if line.ends_with(b" ") {
        let blanks = || Fault::new("text", "the line has trailing whitespace");
        slips.forgive("blanks at the end of a line", blanks)?;
    }
    let pos = integer(pos).filter(|pos| *pos >= 0);
    let pos = pos.ok_or_else(|| Fault::new("POS", "it is not a valid position"))?;
    if reference.is_empty() {
        return Err(Fault::new("REF", "it is empty"));
    }
    let start = pos - 1;
    let mut end = start + reference.len() as i64;
    let is_extent = || !alternate.split(|&byte| byte == b',').all(is_breakend);
    if let Some(found) = value(info, b"END").filter(|found| *found != b"." && is_extent()) {
        match integer(found).filter(|found| *found >= pos) {
            Some(found) => end = end.max(found),
            None => slips.forgive("END", || {
                let found = printable(found);
                Fault::new(
                    "END",
                    format!("`{found}` is not a position after POS, so the length is taken from REF"),
                )
            })?,
        }
    }
    // VCF 4.5 § 1.4: the lengths of deletions and the like come from SVLEN, those of reference blocks from LEN.
    if version >= Version(4)
        && let Some(lengths) = value(info, b"SVLEN")
    {
        for (allele, length) in alternate.split(|&byte| byte == b',').zip(lengths.split(|&byte| byte == b','))
        {
            let length = integer(length).filter(|_| spans_bases(allele)).and_then(i64::checked_abs);
            end = end.max(length.map_or(end, |length| pos.saturating_add(length)));
        }
    }
    if version >= Version(5)
        && let Some(calls) = calls
    {
        end = end.max(start.saturating_add(longest_block(calls)));
    }
    Ok(VariantPlace { contig, start, end })
}

/// Returns the start and the end of a line of a file with this version and so many samples.
pub(crate) fn interval_of(line: &[u8], file: (Version, usize)) -> Result<(i64, i64), Fault> {
    place(line, file, &mut Slips::new(false)).map(|place| (place.start, place.end))
}

/// Returns a line up to its FORMAT.
pub(super) fn without_calls(line: &[u8]) -> &[u8] {
    line.split_at(memchr::memchr_iter(b'\t', line).nth(8).unwrap_or(line.len())).0
}

/// Returns the value of END in the column INFO.
pub(crate) fn info_end(info: &[u8]) -> Option<i64> {
    integer(value(info, b"END")?)
}

/// Returns the largest LEN of all samples, 0 without one.
fn longest_block(calls: &[u8]) -> i64 {
    let (format, samples) = split(calls, b'\t');
    let Some(place) = format.split(|&byte| byte == b':').position(|id| id == b"LEN") else { return 0 };
    let samples = samples.unwrap_or_default().split(|&byte| byte == b'\t');
    let lengths = samples.filter_map(|call| integer(call.split(|&byte| byte == b':').nth(place)?));
    lengths.max().unwrap_or(0)
}

fn integer(text: &[u8]) -> Option<i64> {
    std::str::from_utf8(text).ok()?.parse().ok()
}

/// Returns the value of a key of INFO.
fn value<'a>(info: &'a [u8], key: &[u8]) -> Option<&'a [u8]> {
    let at = memchr::memmem::find_iter(info, key).find(|&at| {
        let starts = at == 0 || info.get(at - 1) == Some(&b';');
        starts && info.get(at + key.len()) == Some(&b'=')
    })?;
    Some(split(info.get(at + key.len() + 1..)?, b';').0)
}

/// The texts of a variant beside its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VariantTexts<'a> {
    /// ID, REF, ALT, QUAL, FILTER.
    fixed: [&'a [u8]; 5],
    info: &'a [u8],
    /// The keys of INFO in their order, as `AC=;DB`: `=` marks those with a value.
    keys: Cow<'a, [u8]>,
    format: &'a [u8],
    calls: &'a [u8],
    /// The whole line, if the other texts would not give the same bytes again.
    line: &'a [u8],
}

/// Returns the texts of a line that a reader let pass.
pub fn texts<'a>(line: &Line<'a>) -> VariantTexts<'a> {
    let (text, trimmed) = (line.text, without_blanks(line.text));
    let Some(Columns { fixed: [contig, pos, id, reference, alternate, quality, filter, info], calls }) =
        Columns::of(trimmed)
    else {
        // No reader lets such a line pass.
        return VariantTexts {
            fixed: [&[]; 5],
            info: &[],
            keys: Cow::Borrowed(&[]),
            format: &[],
            calls: &[],
            line: text,
        };
    };
    let (format, samples) = calls.map_or((b"".as_slice(), None), |calls| split(calls, b'\t'));
    let (keys, has_plain_info) = keys(info);
    let is_canonical = matches!(pos, [b'0'] | [b'1'..=b'9', ..]);
    let is_plain = text.len() == trimmed.len()
        && has_plain_info
        && is_canonical
        && std::str::from_utf8(pos).is_ok_and(|pos| pos.parse() == Ok(line.start + 1))
        && contig.iter().all(u8::is_ascii_graphic)
        && [id, reference, alternate, quality, filter].iter().all(|text| !text.is_empty())
        && calls.is_none_or(|_| !format.is_empty())
        && has_plain_calls(format, samples)
        && std::str::from_utf8(text).is_ok();
    VariantTexts {
        fixed: [id, reference, alternate, quality, filter],
        info,
        keys,
        format,
        calls: samples.unwrap_or_default(),
        line: if is_plain { &[] } else { text },
    }
}

/// A bit for each name so far, which spares most lines the comparison of their names.
#[derive(Default)]
struct Seen([u64; 8]);

impl Seen {
    /// Adds a name; returns whether it may have come before.
    fn may_have(&mut self, name: &[u8]) -> bool {
        let hash =
            name.iter().fold(0_u32, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x9e37_79b1)) >> 23;
        let bit = 1 << (hash % 64);
        self.0.get_mut(hash as usize / 64).is_none_or(|word| std::mem::replace(word, *word | bit) & bit != 0)
    }
}

/// Returns the keys of INFO, and whether they and their values give the same text again.
fn keys(info: &[u8]) -> (Cow<'_, [u8]>, bool) {
    if info == b"." {
        return (info.into(), true);
    }
    let mut keys = Vec::with_capacity(info.len() / 2);
    let mut is_plain = true;
    let mut seen = Seen::default();
    for field in info.split(|&byte| byte == b';') {
        let (key, value) = split(field, b'=');
        if !keys.is_empty() {
            keys.push(b';');
        }
        // Many files end INFO with a semicolon, which the keys keep.
        if field.is_empty() && !keys.is_empty() {
            continue;
        }
        is_plain &=
            !key.is_empty() && key != b"." && value != Some(b"".as_slice()) && value != Some(NO_VALUE);
        is_plain = is_plain
            && !(seen.may_have(key)
                && keys.split(|byte| matches!(byte, b';' | b'=')).any(|known| known == key));
        keys.extend_from_slice(key);
        keys.extend(value.map(|_| b'='));
    }
    (keys.into(), is_plain)
}

/// Tells whether the fields of all calls give the same text again.
fn has_plain_calls(format: &[u8], samples: Option<&[u8]>) -> bool {
    let (ids, mut seen) = (|| format.split(|&byte| byte == b':'), Seen::default());
    let (most, mut is_plain) = (ids().count(), format.is_empty() || ids().all(|id| !id.is_empty()));
    if ids().any(|id| seen.may_have(id)) {
        let mut ids = Vec::from_iter(ids());
        ids.sort_unstable();
        ids.dedup();
        is_plain &= ids.len() == most;
    }
    let Some(samples) = samples else { return is_plain };
    if most == 1 && memchr(b':', samples).is_none() {
        let is_empty = |call: Option<&u8>| call.is_none_or(|byte| *byte == b'\t');
        return !is_empty(samples.first())
            && !is_empty(samples.last())
            && memmem::find(samples, b"\t\t").is_none();
    }
    // The colons of the call so far, and the byte before, for which a tab stands at the beginning of a call.
    let (mut colons, mut before) = (0, b'\t');
    for &byte in samples {
        if byte == b'\t' {
            is_plain &= !matches!(before, b'\t' | b':') && colons < most;
            colons = 0;
        }
        colons += usize::from(byte == b':');
        before = byte;
    }
    is_plain && !matches!(before, b'\t' | b':') && colons < most
}

impl<'a> VariantTexts<'a> {
    /// Returns the fixed texts in the order in which they are stored: ID, REF, ALT, QUAL, FILTER, the keys of INFO,
    /// FORMAT, and the whole line if the others would not give the same bytes again.
    pub fn all(&self) -> [&[u8]; VARIANT_TEXTS] {
        let [id, reference, alternate, quality, filter] = self.fixed;
        [id, reference, alternate, quality, filter, &self.keys, self.format, self.line]
    }

    /// Iterates over the fields of INFO; [`NO_VALUE`] stands for a value that a key does not have.
    pub fn info(&self) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
        let info = if self.info == b"." { &[] } else { self.info };
        let fields = info.split(|&byte| byte == b';').filter(|field| !field.is_empty());
        fields.map(|field| {
            let (key, value) = split(field, b'=');
            (key, value.unwrap_or(NO_VALUE))
        })
    }

    /// Returns FORMAT.
    pub fn format(&self) -> &'a [u8] {
        self.format
    }

    /// Iterates over the fields that FORMAT names.
    pub fn format_ids(&self) -> impl Iterator<Item = &'a [u8]> {
        self.format.split(|&byte| byte == b':').filter(|id| !id.is_empty())
    }

    /// Returns the columns of the samples, with tabs between them.
    pub fn calls(&self) -> &'a [u8] {
        self.calls
    }

    /// Calls `take` with each sample's number, the place of a field in FORMAT, and its value.
    pub fn each_call(&self, mut take: impl FnMut(usize, usize, &'a [u8])) {
        if self.calls.is_empty() {
            return;
        }
        let calls = self.calls.split(|&byte| byte == b'\t').enumerate();
        let ids = || self.format.split(|&byte| byte == b':');
        if ids().any(<[u8]>::is_empty) {
            // A value without a name belongs to no field.
            for (sample, call) in calls {
                let named = ids().zip(call.split(|&byte| byte == b':')).filter(|(id, _)| !id.is_empty());
                named.enumerate().for_each(|(field, (_, value))| take(sample, field, value));
            }
            return;
        }
        if memchr(b':', self.calls).is_none() {
            return calls.for_each(|(sample, call)| take(sample, 0, call));
        }
        for (sample, call) in calls {
            for (field, value) in call.split(|&byte| byte == b':').enumerate() {
                take(sample, field, value);
            }
        }
    }
}

/// Writes a variant as its file had it, without the end of the line.
///
/// `texts` are those of [`VariantTexts::all`]; `info` returns the value of a field, `call` that of a sample's field,
/// empty if there is none.
pub fn put_line<V: AsRef<[u8]>>(
    contig: &[u8],
    start: i64,
    texts: &[&[u8]; VARIANT_TEXTS],
    info: impl Fn(&[u8]) -> Vec<u8>,
    (samples, call): (usize, impl Fn(usize, &[u8]) -> V),
    out: &mut Vec<u8>,
) {
    let [id, reference, alternate, quality, filter, keys, format, line] = texts;
    if !line.is_empty() {
        return out.extend_from_slice(line);
    }
    out.extend_from_slice(contig);
    // Writing to a vector cannot fail.
    let _ = write!(out, "\t{}", start + 1);
    for text in [id, reference, alternate, quality, filter] {
        out.push(b'\t');
        out.extend_from_slice(text);
    }
    out.push(b'\t');
    for (place, key) in keys.split(|&byte| byte == b';').enumerate() {
        if place > 0 {
            out.push(b';');
        }
        out.extend_from_slice(key);
        if let Some(key) = key.strip_suffix(b"=") {
            out.extend_from_slice(&info(key));
        }
    }
    if format.is_empty() {
        return;
    }
    out.push(b'\t');
    out.extend_from_slice(format);
    for sample in 0..samples {
        out.push(b'\t');
        let mut end = out.len();
        for (place, id) in format.split(|&byte| byte == b':').enumerate() {
            if place > 0 {
                out.push(b':');
            }
            let value = call(sample, id);
            let value = value.as_ref();
            out.extend_from_slice(value);
            // Fields that are left out at the end have no colon either.
            end = if value.is_empty() { end } else { out.len() };
        }
        out.truncate(end);
    }
}
