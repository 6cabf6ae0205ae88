//! One line of a VCF: its position, its columns, and the same line again.

use std::borrow::Cow;

use genomdb_genome::{
    Line,
    variant::{NO_VALUE, STRING_COLUMNS, is_breakend, spans_bases},
};
use memchr::{memchr, memmem};

use super::header::Version;
use crate::{Fault, error::printable, warning::Warnings};

/// The position of a variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct VariantLocus<'a> {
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
    fn parse(line: &'a [u8]) -> Option<Self> {
        let (mut fixed, mut columns, mut end) = ([b"".as_slice(); 8], genomdb_kernels::split(line, b'\t'), 0);
        for column in &mut fixed {
            *column = columns.next()?;
            end += column.len() + 1;
        }
        Some(Self { fixed, calls: line.get(end..) })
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
#[inline]
fn split(text: &[u8], byte: u8) -> (&[u8], Option<&[u8]>) {
    match genomdb_kernels::find(text, byte).and_then(|index| text.split_at_checked(index)) {
        Some((before, rest)) => (before, rest.get(1..)),
        None => (text, None),
    }
}

/// Reads the position of a line of a file with so many samples.
pub(super) fn locus<'a>(
    line: &'a [u8],
    (version, samples): (Version, usize),
    warnings: &mut Warnings,
) -> Result<VariantLocus<'a>, Fault> {
    let Some(Columns { fixed: [contig, pos, _, reference, alternate, _, _, info], calls }) =
        Columns::parse(line)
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
    if !is_utf8(line) {
        let foreign = || Fault::new("text", "it is not UTF-8, and `\u{fffd}` replaces the invalid bytes");
        warnings.forgive("text that is not UTF-8", foreign)?;
    }
    if line.ends_with(b" ") {
        let blanks = || Fault::new("text", "the line has trailing whitespace");
        warnings.forgive("blanks at the end of a line", blanks)?;
    }
    let pos = integer(pos).filter(|pos| *pos >= 0);
    let pos = pos.ok_or_else(|| Fault::new("POS", "it is not a valid position"))?;
    if reference.is_empty() {
        return Err(Fault::new("REF", "it is empty"));
    }
    let start = pos - 1;
    let mut end = start + reference.len() as i64;
    let is_extent = || !alternate.split(|&byte| byte == b',').all(is_breakend);
    let stated_end = value(info, b"END").filter(|found| *found != b".");
    if let Some(found) = stated_end.filter(|_| is_extent()) {
        match integer(found).filter(|found| *found >= pos) {
            Some(found) => end = end.max(found),
            None => warnings.forgive("END", || {
                let found = printable(found);
                Fault::new(
                    "END",
                    format!("`{found}` is not a position after POS, so the length is taken from REF"),
                )
            })?,
        }
    }
    // VCF 4.5 § 1.4: the lengths of deletions and the like come from SVLEN, those of reference blocks from LEN.
    // In older versions, END has precedence.
    if (version >= Version(4) || stated_end.is_none() && alternate.contains(&b'<'))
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
    Ok(VariantLocus { contig, start, end })
}

/// Returns the start and the end of a line of a file with this version and so many samples.
pub(crate) fn interval_of(line: &[u8], file: (Version, usize)) -> Result<(i64, i64), Fault> {
    let (line, file) =
        super::packed_line::split(line, file.1).map_or((line, file), |(site, _)| (site, (file.0, 0)));
    locus(line, file, &mut Warnings::new(false)).map(|index| (index.start, index.end))
}

/// Returns a line up to its FORMAT.
pub(super) fn without_calls(line: &[u8]) -> &[u8] {
    line.split_at(genomdb_kernels::positions(line, *b"\t").nth(8).unwrap_or(line.len())).0
}

/// Returns the value of END in the column INFO.
pub(crate) fn info_end(info: &[u8]) -> Option<i64> {
    integer(value(info, b"END")?)
}

/// Returns the largest LEN of all samples, 0 without one.
fn longest_block(calls: &[u8]) -> i64 {
    let (format, samples) = split(calls, b'\t');
    let Some(index) = format.split(|&byte| byte == b':').position(|id| id == b"LEN") else { return 0 };
    let samples = samples.unwrap_or_default().split(|&byte| byte == b'\t');
    let lengths = samples.filter_map(|call| integer(call.split(|&byte| byte == b':').nth(index)?));
    lengths.max().unwrap_or(0)
}

fn integer(text: &[u8]) -> Option<i64> {
    std::str::from_utf8(text).ok()?.parse().ok()
}

#[multiversion::multiversion(targets("x86_64+avx2"))]
fn is_utf8(text: &[u8]) -> bool {
    text.iter().fold(0, |any, byte| any | byte).is_ascii() || std::str::from_utf8(text).is_ok()
}

/// Returns the value of a key of INFO.
fn value<'a>(info: &'a [u8], key: &[u8]) -> Option<&'a [u8]> {
    let at = genomdb_kernels::positions(info, [*key.first()?]).find(|&at| {
        let starts = at == 0 || info.get(at - 1) == Some(&b';');
        starts && info.get(at..at + key.len()) == Some(key) && info.get(at + key.len()) == Some(&b'=')
    })?;
    Some(split(info.get(at + key.len() + 1..)?, b';').0)
}

/// The columns of a variant other than its position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VcfColumns<'a> {
    /// ID, REF, ALT, QUAL, FILTER.
    fixed: [&'a [u8]; 5],
    info: &'a [u8],
    /// The keys of INFO in their order, as `AC=;DB`: `=` marks those with a value.
    keys: Cow<'a, [u8]>,
    format: &'a [u8],
    calls: &'a [u8],
    /// The whole line, if the other columns would not give the same bytes again.
    line: &'a [u8],
}

/// Returns the columns of a line that a reader let pass.
pub fn columns<'a>(line: &Line<'a>) -> VcfColumns<'a> {
    divided(line, true)
}

/// Returns the columns for one query, in less time: they always have the whole line, and never the keys of INFO.
pub fn values<'a>(line: &Line<'a>) -> VcfColumns<'a> {
    divided(line, false)
}

fn divided<'a>(line: &Line<'a>, is_stored: bool) -> VcfColumns<'a> {
    let (text, trimmed) = (line.text, without_blanks(line.text));
    let Some(Columns { fixed: [contig, pos, id, reference, alternate, quality, filter, info], calls }) =
        Columns::parse(trimmed)
    else {
        // No reader lets such a line pass.
        return VcfColumns {
            fixed: [&[]; 5],
            info: &[],
            keys: Cow::Borrowed(&[]),
            format: &[],
            calls: &[],
            line: text,
        };
    };
    let (format, samples) = calls.map_or((b"".as_slice(), None), |calls| split(calls, b'\t'));
    let (keys, has_plain_info) = if is_stored { keys(info) } else { Default::default() };
    let is_canonical = matches!(pos, [b'0'] | [b'1'..=b'9', ..]);
    let is_plain = text.len() == trimmed.len()
        && has_plain_info
        && is_canonical
        && std::str::from_utf8(pos).is_ok_and(|pos| pos.parse() == Ok(line.start + 1))
        && contig.iter().all(u8::is_ascii_graphic)
        && [id, reference, alternate, quality, filter].iter().all(|text| !text.is_empty())
        && calls.is_none_or(|_| !format.is_empty())
        && has_plain_calls(format, samples)
        && is_utf8(text);
    VcfColumns {
        fixed: [id, reference, alternate, quality, filter],
        info,
        keys,
        format,
        calls: samples.unwrap_or_default(),
        line: if is_plain { &[] } else { text },
    }
}

/// The hashes of the names so far, which spare most lines the comparison of their names.
struct Seen([u16; 512]);

impl Seen {
    const NONE: Self = Self([0; 512]);

    /// Adds a name; returns whether it may have come before.
    #[inline]
    fn may_have(&mut self, name: &[u8]) -> bool {
        let hash = std::hash::BuildHasher::hash_one(&foldhash::fast::FixedState::default(), name);
        let own = (hash >> 32) as u16 | 1;
        let slot = self.0.iter_mut().skip(hash as usize % 480).find(|slot| **slot == 0 || **slot == own);
        slot.is_none_or(|slot| std::mem::replace(slot, own) != 0)
    }
}

/// Iterates over the entries of INFO, each with its value if it has `=`.
#[inline]
fn entries(info: &[u8]) -> impl Iterator<Item = (&[u8], Option<&[u8]>)> {
    let (mut separators, mut start) = (genomdb_kernels::positions(info, *b";="), 0);
    std::iter::from_fn(
        #[inline(always)]
        move || {
            let first = separators.next().unwrap_or(info.len());
            let mut end = first;
            while info.get(end) == Some(&b'=') {
                end = separators.next().unwrap_or(info.len());
            }
            Some((info.get(std::mem::replace(&mut start, end + 1)..first)?, info.get(first + 1..end)))
        },
    )
}

/// Returns the keys of INFO, and whether they and their values give the same text again.
fn keys(info: &[u8]) -> (Cow<'_, [u8]>, bool) {
    if info == b"." {
        return (info.into(), true);
    }
    let mut keys = Vec::with_capacity(info.len() + 4);
    let mut is_plain = true;
    let mut seen = Seen::NONE;
    for (key, value) in entries(info) {
        if !keys.is_empty() {
            keys.push(b';');
        }
        // Many files end INFO with a semicolon, which the keys keep.
        if key.is_empty() && value.is_none() && !keys.is_empty() {
            continue;
        }
        is_plain &=
            !key.is_empty() && key != b"." && value != Some(b"".as_slice()) && value != Some(NO_VALUE);
        is_plain = is_plain
            && !(seen.may_have(key)
                && keys.split(|byte| matches!(byte, b';' | b'=')).any(|known| known == key));
        genomdb_kernels::append(key, &mut keys);
        keys.extend(value.map(|_| b'='));
    }
    (keys.into(), is_plain)
}

/// Tells whether the fields of all calls give the same text again.
fn has_plain_calls(format: &[u8], samples: Option<&[u8]>) -> bool {
    let (ids, mut seen) = (|| format.split(|&byte| byte == b':'), Seen::NONE);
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
    // The colons of the call so far, and the start of its last field.
    let (mut colons, mut start) = (0, 0);
    for end in genomdb_kernels::positions(samples, *b"\t:") {
        let is_colon = samples.get(end) == Some(&b':');
        is_plain &= is_colon | ((start < end) & (colons < most));
        (colons, start) = ((colons + 1) * usize::from(is_colon), end + 1);
    }
    is_plain && start < samples.len() && colons < most
}

impl<'a> VcfColumns<'a> {
    /// Returns the fixed columns in the order in which they are stored: ID, REF, ALT, QUAL, FILTER, the keys of INFO,
    /// FORMAT, and the whole line if the others would not give the same bytes again.
    pub fn all(&self) -> [&[u8]; STRING_COLUMNS] {
        let [id, reference, alternate, quality, filter] = self.fixed;
        [id, reference, alternate, quality, filter, &self.keys, self.format, self.line]
    }

    /// Iterates over the fields of INFO; [`NO_VALUE`] stands for a value that a key does not have.
    #[inline]
    pub fn info(&self) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
        let info = if self.info == b"." { &[] } else { self.info };
        entries(info)
            .filter(|(key, value)| !key.is_empty() || value.is_some())
            .map(|(key, value)| (key, value.unwrap_or(NO_VALUE)))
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

    /// Calls `take` with each sample's number, the position of a field in FORMAT, and its value.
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
        each_value(self.calls, take);
    }
}

/// Writes a variant as its file had it, without the end of the line.
///
/// `strings` are those of [`VcfColumns::all`]; `info` returns the value of a field, `call` that of a sample's field,
/// empty if there is none.
pub fn put_line<V: AsRef<[u8]>>(
    contig: &[u8],
    start: i64,
    strings: &[&[u8]; STRING_COLUMNS],
    info: impl Fn(&[u8]) -> Vec<u8>,
    (samples, call): (usize, impl Fn(usize, &[u8]) -> V),
    out: &mut Vec<u8>,
) {
    let [.., keys, format, line] = strings;
    let put_info = |out: &mut Vec<u8>| {
        for (index, key) in keys.split(|&byte| byte == b';').enumerate() {
            out.extend((index > 0).then_some(b';'));
            out.extend_from_slice(key);
            out.extend(key.strip_suffix(b"=").map(&info).unwrap_or_default());
        }
    };
    put_site(contig, start, strings, put_info, out);
    if !line.is_empty() || format.is_empty() {
        return;
    }
    for sample in 0..samples {
        out.push(b'\t');
        let mut end = out.len();
        for (index, id) in format.split(|&byte| byte == b':').enumerate() {
            if index > 0 {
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

/// Writes a variant up to its FORMAT, or its whole line if the `strings` have that.
pub fn put_site(
    contig: &[u8],
    start: i64,
    strings: &[&[u8]; STRING_COLUMNS],
    put_info: impl FnOnce(&mut Vec<u8>),
    out: &mut Vec<u8>,
) {
    let [fixed @ .., _, format, line] = strings;
    if !line.is_empty() {
        return out.extend_from_slice(line);
    }
    genomdb_kernels::append(contig, out);
    out.push(b'\t');
    genomdb_genome::put_integer(start + 1, out);
    for text in fixed {
        out.push(b'\t');
        genomdb_kernels::append(text, out);
    }
    out.push(b'\t');
    put_info(out);
    if !format.is_empty() {
        out.push(b'\t');
        genomdb_kernels::append(format, out);
    }
}

/// Calls `take` with each value in the columns of samples, after the indexes of its sample and its field.
#[inline]
pub(super) fn each_value<'a>(calls: &'a [u8], mut take: impl FnMut(usize, usize, &'a [u8])) {
    let (mut ends, mut sample, mut field, mut start) = (genomdb_kernels::positions(calls, *b"\t:"), 0, 0, 0);
    while let Some(value) = calls.get(start..ends.next().unwrap_or(calls.len())) {
        take(sample, field, value);
        start += value.len() + 1;
        (sample, field) =
            if calls.get(start - 1) == Some(&b':') { (sample, field + 1) } else { (sample + 1, 0) };
    }
}
