//! Parses a SAM line to a record; where the specification leaves room, as htslib does.

use std::collections::HashMap;

use genomdb_genome::{
    ContigId,
    alignment::{Cigar, CigarKind, Record, Records, tag},
};

use super::{number, optional_field, salvage};
use crate::{
    Header,
    error::{Fault, printable},
    long_cigar, rules,
    warning::Warnings,
};

/// The mandatory fields of a line.
const FIELDS: [&str; 11] =
    ["QNAME", "FLAG", "RNAME", "POS", "MAPQ", "CIGAR", "RNEXT", "PNEXT", "TLEN", "SEQ", "QUAL"];

/// Values that htslib reads where a field is empty; CIGAR and QUAL must be there.
const READ_IF_EMPTY: [&[u8]; 11] = [b"*", b"0", b"*", b"0", b"0", b"", b"*", b"0", b"0", b"*", b""];

/// FLAG of a read that is not mapped.
const UNMAPPED: u16 = 0x4;

/// Marks the code of a character that stands for no base.
const NO_BASE: u8 = 0x80;

/// The 4-bit code of each letter, in either case; letters that BAM does not know are `N`, `U` among them.
///
/// Characters that are no letter are marked, and have the code that htslib gives them: N, or a base for 0 to 3.
#[expect(clippy::indexing_slicing, reason = "evaluated by the compiler")]
const BASE_CODES: [u8; 256] = {
    let mut codes = [NO_BASE | 15; 256];
    let mut digit = 0;
    while digit < 4 {
        codes[b'0' as usize + digit] = NO_BASE | 1 << digit;
        digit += 1;
    }
    let mut letter = 0;
    while letter < 26 {
        codes[b'A' as usize + letter] = 15;
        codes[b'a' as usize + letter] = 15;
        letter += 1;
    }
    let known = b"=ACMGRSVTWYHKDBN";
    let mut code = 0;
    while code < 16 {
        codes[known[code] as usize] = code as u8;
        codes[known[code].to_ascii_lowercase() as usize] = code as u8;
        code += 1;
    }
    // BAM has no U.
    (codes[b'U' as usize], codes[b'u' as usize]) = (8, 8);
    // A base that is not known.
    codes[b'.' as usize] = 15;
    codes
};

/// The numeric fields of a record, with 0-based positions.
pub(crate) struct Numbers {
    pub(crate) flag: u16,
    pub(crate) start: i64,
    pub(crate) mapping_quality: u8,
    pub(crate) mate_start: i64,
    pub(crate) template_length: i64,
}

/// Parses lines to records; holds the buffers for one line.
#[derive(Default)]
pub(crate) struct Parser {
    cigar: Vec<u8>,
    bases: Vec<u8>,
    scores: Vec<u8>,
    tags: Vec<u8>,
    other_tags: Vec<u8>,
    /// The contig name that was looked up last: most lines name it again.
    last_name: Vec<u8>,
    last_contig: Option<ContigId>,
    /// The contigs by their other names; made for the first record that needs them.
    other_names: Option<HashMap<Vec<u8>, ContigId>>,
}

impl Parser {
    /// Reads a line and appends its record.
    pub(crate) fn push(
        &mut self,
        line: &[u8],
        header: &Header,
        records: &mut Records,
        warnings: &mut Warnings,
    ) -> Result<(), Fault> {
        let mut rest = line;
        let mut fields: [&[u8]; 11] = [&[]; 11];
        for (number, (field, name)) in fields.iter_mut().zip(FIELDS).enumerate() {
            let length = memchr::memchr(b'\t', rest);
            if length.is_none() && number < FIELDS.len() - 1 {
                let next = FIELDS.get(number + 1).copied().unwrap_or(name);
                return Err(Fault::new(next, format!("the line ends after {} of 11 fields", number + 1)));
            }
            let end = length.unwrap_or(rest.len());
            (*field, rest) = (rest.get(..end).unwrap_or_default(), rest.get(end..).unwrap_or_default());
            rest = if number < FIELDS.len() - 1 { rest.get(1..).unwrap_or_default() } else { rest };
            if field.is_empty() {
                let empty = || Fault::new(name, "is empty");
                *field = READ_IF_EMPTY.get(number).copied().unwrap_or_default();
                if field.is_empty() {
                    return Err(empty());
                }
                warnings.forgive("an empty field", empty)?;
            }
        }
        self.push_fields(fields, rest, header, records, warnings)
    }

    fn push_fields(
        &mut self,
        [name, flag, contig, position, mapq, cigar, mate, mate_position, tlen, bases, scores]: [&[u8]; 11],
        tags: &[u8],
        header: &Header,
        records: &mut Records,
        warnings: &mut Warnings,
    ) -> Result<(), Fault> {
        let flag = parse_flag(flag, warnings)?;
        let contig = self.contig("RNAME", contig, header, warnings)?;
        let start = parse_position("POS", position)?;
        let (flag, contig) = unmapped_if_unplaced(flag, contig, start, cigar != b"*", warnings);
        parse_cigar(cigar, &mut self.cigar)?;
        let mate_contig = if mate == b"=" { contig } else { self.contig("RNEXT", mate, header, warnings)? };
        let mate_start = parse_position("PNEXT", mate_position)?;
        let has_position = mate_start >= 0 || mate_contig.is_none();
        if !has_position {
            warnings.note("a mate without a position", || {
                "PNEXT: it is 0 for a mate on a contig, which counts as none".to_owned()
            });
        }
        let mate_contig = mate_contig.filter(|_| has_position);
        let base_count = self.parse_bases(bases, warnings)?;
        self.parse_scores(scores, base_count)?;
        self.parse_tags(tags, warnings)?;
        let mut record = Record {
            flag,
            contig,
            start,
            mapping_quality: parse_mapping_quality(mapq, warnings)?,
            mate_contig,
            mate_start,
            template_length: number::signed(tlen).ok_or_else(|| not("TLEN", tlen, "a number"))?,
            name: if name == b"*" { &[] } else { name },
            cigar: Cigar::from_bytes(&self.cigar),
            base_count,
            bases: &self.bases,
            quality_scores: &self.scores,
            tags: &self.tags,
        };
        if let Some(long) = long_cigar::find(&record) {
            long.drop_tag(record.tags, &mut self.other_tags);
            record.cigar = long.cigar;
            record.tags = &self.other_tags;
        }
        rules::check(&record, &header.contigs, warnings)?;
        records.push(&record);
        Ok(())
    }

    /// Appends the record of a row: its numbers, its other fields as SAM has them, and its tags as BAM has them.
    pub(crate) fn push_values(
        &mut self,
        Numbers { flag, start, mapping_quality, mate_start, template_length }: Numbers,
        [name, contig, cigar, mate, bases, scores]: [&[u8]; 6],
        tags: &[u8],
        header: &Header,
        records: &mut Records,
    ) -> Result<(), Fault> {
        let warnings = &mut Warnings::new(false);
        let contig = self.contig("RNAME", contig, header, warnings)?;
        let mate_contig = if mate == b"=" { contig } else { self.contig("RNEXT", mate, header, warnings)? };
        parse_cigar(cigar, &mut self.cigar)?;
        let base_count = self.parse_bases(bases, warnings)?;
        self.parse_scores(scores, base_count)?;
        let record = Record {
            flag,
            contig,
            start,
            mapping_quality,
            mate_contig,
            mate_start,
            template_length,
            name: if name == b"*" { &[] } else { name },
            cigar: Cigar::from_bytes(&self.cigar),
            base_count,
            bases: &self.bases,
            quality_scores: &self.scores,
            tags,
        };
        rules::check(&record, &header.contigs, warnings)?;
        records.push(&record);
        Ok(())
    }

    /// Appends the record of a row whose `long` fields have been checked before, but for any `new_tags`.
    #[inline]
    pub(crate) fn push_checked(
        &mut self,
        Numbers { flag, start, mapping_quality, mate_start, template_length }: Numbers,
        [contig, mate]: [&[u8]; 2],
        (long, new_tags): (Record<'_>, Option<&[u8]>),
        header: &Header,
        records: &mut Records,
    ) -> Result<(), Fault> {
        let warnings = &mut Warnings::new(false);
        let contig = self.contig("RNAME", contig, header, warnings)?;
        let mate_contig = if mate == b"=" { contig } else { self.contig("RNEXT", mate, header, warnings)? };
        let record =
            Record { flag, contig, start, mapping_quality, mate_contig, mate_start, template_length, ..long };
        let unchecked =
            Record { name: &[], quality_scores: &[], tags: new_tags.unwrap_or_default(), ..record };
        rules::check(&unchecked, &header.contigs, warnings)?;
        records.push(&Record { tags: new_tags.unwrap_or(long.tags), ..record });
        Ok(())
    }

    fn contig(
        &mut self,
        field: &'static str,
        name: &[u8],
        header: &Header,
        warnings: &mut Warnings,
    ) -> Result<Option<ContigId>, Fault> {
        if name == b"*" {
            return Ok(None);
        }
        if self.last_contig.is_none() || self.last_name != name {
            let id = std::str::from_utf8(name).ok().and_then(|name| header.contigs.id(name));
            if id.is_none() {
                return self.contig_by_other_name(field, name, header, warnings).map(Some);
            }
            self.last_contig = id;
            self.last_name.clear();
            self.last_name.extend_from_slice(name);
        }
        Ok(self.last_contig)
    }

    #[cold]
    fn contig_by_other_name(
        &mut self,
        field: &'static str,
        name: &[u8],
        header: &Header,
        warnings: &mut Warnings,
    ) -> Result<ContigId, Fault> {
        let names = self.other_names.get_or_insert_with(|| header.other_names());
        let Some(&id) = names.get(name) else {
            let reason = format!("the header has no contig `{}`", printable(name));
            return Err(Fault::new(field, reason));
        };
        warnings.forgive("another name of a contig", || {
            let contig = header.contigs.get(id).map_or("", |contig| &contig.name);
            Fault::new(field, format!("`{}` is an alias (AN) of `{contig}`", printable(name)))
        })?;
        Ok(id)
    }

    fn parse_bases(&mut self, text: &[u8], warnings: &mut Warnings) -> Result<u32, Fault> {
        self.bases.clear();
        if text == b"*" {
            return Ok(0);
        }
        let count = u32::try_from(text.len()).map_err(|_| not("SEQ", text, "short enough"))?;
        let code = |letter: u8| BASE_CODES.get(usize::from(letter)).copied().unwrap_or(NO_BASE);
        let (pairs, last) = text.as_chunks::<2>();
        // No code has its high bits set, so that one look at their union is enough.
        let mut seen = 0;
        self.bases.extend(pairs.iter().map(|&[a, b]| {
            seen |= code(a) | code(b);
            code(a) << 4 | code(b)
        }));
        for &letter in last {
            seen |= code(letter);
            self.bases.push(code(letter) << 4);
        }
        if seen > 15 {
            self.parse_odd_bases(text, warnings)?;
        }
        Ok(count)
    }

    /// Reads bases again of which some are no letters.
    #[cold]
    fn parse_odd_bases(&mut self, text: &[u8], warnings: &mut Warnings) -> Result<(), Fault> {
        let code = |letter: u8| BASE_CODES.get(usize::from(letter)).copied().unwrap_or(NO_BASE) & 15;
        warnings.forgive("SEQ", || {
            let is_odd = |letter: &&u8| !letter.is_ascii_alphabetic() && !b"=.".contains(letter);
            let letter = text.iter().find(is_odd).copied().unwrap_or(b' ');
            let base = if code(letter) == 15 { "N" } else { "a base" };
            Fault::new("SEQ", format!("`{}` is not a base; read as {base}", printable(&[letter])))
        })?;
        self.bases.clear();
        let pairs = text.chunks(2);
        self.bases.extend(pairs.map(|pair| match *pair {
            [a, b] => code(a) << 4 | code(b),
            [a, ..] => code(a) << 4,
            [] => 0,
        }));
        Ok(())
    }

    fn parse_scores(&mut self, text: &[u8], base_count: u32) -> Result<(), Fault> {
        self.scores.clear();
        if text == b"*" {
            return Ok(());
        }
        if text.len() != base_count as usize {
            let reason = format!("has {} scores, SEQ has {base_count} bases", text.len());
            return Err(Fault::new("QUAL", reason));
        }
        // As in htslib; scores above 93 break a rule that is checked for all formats.
        self.scores.extend(text.iter().map(|byte| byte.wrapping_sub(b'!')));
        if !self.scores.is_ascii()
            && let Some(&byte) = text.iter().find(|byte| !(b'!'..b'!' + 128).contains(byte))
        {
            return Err(Fault::new("QUAL", format!("`{}` is not a score", printable(&[byte]))));
        }
        Ok(())
    }

    fn parse_tags(&mut self, mut text: &[u8], warnings: &mut Warnings) -> Result<(), Fault> {
        self.tags.clear();
        while let Some((_tab, rest)) = text.split_first() {
            let end = memchr::memchr(b'\t', rest).unwrap_or(rest.len());
            let (field, rest) = rest.split_at_checked(end).unwrap_or_default();
            let before = self.tags.len();
            if let Err(fault) = optional_field::parse(field, &mut self.tags) {
                self.tags.truncate(before);
                if text.iter().all(|&byte| byte == b'\t') {
                    return warnings.forgive("a tab at the end", || {
                        Fault::new("optional fields", "the line ends in a tab")
                    });
                }
                self.salvage_tag(field, fault, warnings)?;
            }
            text = rest;
        }
        Ok(())
    }

    /// Reads an optional field that is refused by the specification and not by htslib.
    #[cold]
    fn salvage_tag(&mut self, field: &[u8], fault: Fault, warnings: &mut Warnings) -> Result<(), Fault> {
        let before = self.tags.len();
        if warnings.is_strict() || salvage::optional_field(field, &mut self.tags).is_none() {
            return Err(fault);
        }
        let read = self.tags.get(before..).unwrap_or_default();
        warnings.forgive("a value of an optional field", || {
            let mut written = Vec::new();
            let tag = tag::tags(read).find_map(Result::ok);
            // Memory does not fail.
            let _written = tag.map(|tag| optional_field::write(&tag, &mut written));
            let is_verbatim = written == field;
            let Fault { field, reason } = fault;
            let read =
                if is_verbatim { String::new() } else { format!("; read as `{}`", printable(&written)) };
            Fault { field, reason: format!("{reason}{read}") }
        })
    }
}

/// Marks a read without a position as unmapped, as htslib does, and notes the change.
fn unmapped_if_unplaced(
    flag: u16,
    contig: Option<ContigId>,
    start: i64,
    has_cigar: bool,
    warnings: &mut Warnings,
) -> (u16, Option<ContigId>) {
    if start < 0 && contig.is_some() {
        warnings.note("a read on a contig without a position", || {
            "POS: it is 0 for a read on a contig, which counts as unmapped and on none".to_owned()
        });
        return (flag | UNMAPPED, None);
    }
    if (contig.is_none() || !has_cigar) && flag & UNMAPPED == 0 {
        warnings.note("a mapped read without a position", || {
            let missing = if contig.is_none() { "RNAME" } else { "CIGAR" };
            format!("{missing}: it is `*` for a mapped read, which counts as unmapped")
        });
        return (flag | UNMAPPED, contig);
    }
    (flag, contig)
}

/// The fault of an empty line.
pub(super) fn empty_line() -> Fault {
    Fault::new("QNAME", "the line is empty")
}

fn not(field: &str, text: &[u8], what: &str) -> Fault {
    Fault::new(field, format!("`{}` is not {what}", printable(text)))
}

fn parse_unsigned(field: &str, text: &[u8], max: u64) -> Result<u64, Fault> {
    number::unsigned(text, max).ok_or_else(|| not(field, text, &format!("a number from 0 to {max}")))
}

fn parse_flag(text: &[u8], warnings: &mut Warnings) -> Result<u16, Fault> {
    let has_zeros = text.len() > 1 && text.starts_with(b"0");
    let number = number::unsigned(text, u16::MAX.into()).filter(|_| !has_zeros);
    if let Some(number) = number.and_then(|number| u16::try_from(number).ok()) {
        return Ok(number);
    }
    let what = if has_zeros { "a decimal number without leading zeros" } else { "a number from 0 to 65535" };
    read_otherwise("FLAG", text, what, salvage::flag(text), warnings)
}

fn parse_mapping_quality(text: &[u8], warnings: &mut Warnings) -> Result<u8, Fault> {
    match number::unsigned(text, u8::MAX.into()).and_then(|number| u8::try_from(number).ok()) {
        Some(number) => Ok(number),
        None => {
            let read = salvage::mapping_quality(text);
            read_otherwise("MAPQ", text, "a number from 0 to 255", read, warnings)
        }
    }
}

/// Returns the value that htslib reads from a text against the specification, and counts a warning.
#[cold]
fn read_otherwise<T: Copy + std::fmt::Display>(
    field: &'static str,
    text: &[u8],
    what: &str,
    read: Option<T>,
    warnings: &mut Warnings,
) -> Result<T, Fault> {
    let Some(read) = read.filter(|_| !warnings.is_strict()) else { return Err(not(field, text, what)) };
    warnings.forgive(field, || {
        let Fault { field, reason } = not(field, text, what);
        Fault { field, reason: format!("{reason}; read as {read}") }
    })?;
    Ok(read)
}

/// Returns the 0-based position, -1 for 0.
fn parse_position(field: &str, text: &[u8]) -> Result<i64, Fault> {
    let number = parse_unsigned(field, text, i64::MAX as u64)?;
    i64::try_from(number).map(|number| number - 1).map_err(|_| not(field, text, "a position"))
}

fn parse_cigar(text: &[u8], cigar: &mut Vec<u8>) -> Result<(), Fault> {
    const LENGTH_MAX: u64 = (1 << 28) - 1;
    cigar.clear();
    if text == b"*" {
        return Ok(());
    }
    let mut length: Option<u64> = None;
    for &byte in text {
        if byte.is_ascii_digit() {
            let grown = length.unwrap_or(0) * 10 + u64::from(byte - b'0');
            if grown > LENGTH_MAX {
                return Err(not("CIGAR", text, "made of operations shorter than 2^28"));
            }
            length = Some(grown);
            continue;
        }
        let code = CigarKind::ALL.iter().position(|kind| kind.letter() == char::from(byte));
        let (Some(code), Some(bases)) = (code, length.take()) else {
            return Err(not("CIGAR", text, "made of lengths and operations (MIDNSHP=X)"));
        };
        let word = u32::try_from(bases << 4).unwrap_or_default() | u32::try_from(code).unwrap_or_default();
        cigar.extend_from_slice(&word.to_le_bytes());
    }
    match length {
        Some(_) => Err(not("CIGAR", text, "made of lengths and operations (MIDNSHP=X)")),
        None => Ok(()),
    }
}
