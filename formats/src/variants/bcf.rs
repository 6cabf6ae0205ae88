//! BCF 2 (VCF 4.3 § 6): records in binary, written as the lines of a VCF in the way of `bcftools view`.

mod text;

use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use genomdb_genome::put_integer;
use genomdb_genome::variant::Section;

use self::text::{put_diploid, put_genotype, put_numbers, put_text, put_values};
use super::header::HeaderReader;
use crate::{FormatError, byte_stream::ByteStream, rejected::readable, warning::Warnings};

/// The names that records refer to by numbers.
pub(super) struct Records {
    contigs: HashMap<usize, String>,
    /// The names of filters and of fields.
    strings: HashMap<usize, String>,
    samples: usize,
    /// The fields that the lines leave out.
    unread: HashSet<(Section, usize)>,
    /// Whether the lines have the columns of the samples.
    pub(super) has_calls: bool,
    has_first_phase: bool,
}

/// Bytes of a record that are still to be read.
struct Cursor<'a>(&'a [u8]);

/// The type of values, and their count.
#[derive(Clone, Copy)]
struct Typed {
    kind: Kind,
    count: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    None,
    Integer(usize),
    Float,
    Text,
}

/// One number of a vector.
enum Number {
    Missing,
    End,
    Integer(i64),
    Float(f32),
}

/// A record is truncated, or says what is impossible.
struct Damaged;

impl Kind {
    const fn width(self) -> usize {
        match self {
            Self::None => 0,
            Self::Integer(width) => width,
            Self::Float => 4,
            Self::Text => 1,
        }
    }
}

impl<'a> Cursor<'a> {
    fn take(&mut self, length: usize) -> Result<&'a [u8], Damaged> {
        let (taken, rest) = self.0.split_at_checked(length).ok_or(Damaged)?;
        self.0 = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Damaged> {
        let (taken, rest) = self.0.split_first_chunk().ok_or(Damaged)?;
        self.0 = rest;
        Ok(*taken)
    }

    fn u32(&mut self) -> Result<usize, Damaged> {
        Ok(u32::from_le_bytes(self.array()?) as usize)
    }

    /// Reads a type, and the count of its values.
    fn typed(&mut self) -> Result<Typed, Damaged> {
        let [byte] = self.array()?;
        let kind = match byte & 15 {
            0 => Kind::None,
            1 => Kind::Integer(1),
            2 => Kind::Integer(2),
            3 => Kind::Integer(4),
            5 => Kind::Float,
            7 => Kind::Text,
            _ => return Err(Damaged),
        };
        let count = match byte >> 4 {
            15 => self.index()?,
            count => usize::from(count),
        };
        Ok(Typed { kind, count })
    }

    /// Reads a typed number that is not negative.
    fn index(&mut self) -> Result<usize, Damaged> {
        let Typed { kind: Kind::Integer(width), count: 1 } = self.typed()? else { return Err(Damaged) };
        match number(Kind::Integer(width), self.take(width)?) {
            Number::Integer(number) => usize::try_from(number).map_err(|_| Damaged),
            _ => Err(Damaged),
        }
    }

    /// Reads values of a type.
    fn values(&mut self, typed: Typed) -> Result<&'a [u8], Damaged> {
        self.take(typed.count.checked_mul(typed.kind.width()).ok_or(Damaged)?)
    }
}

/// Reads one number; the smallest numbers of each width stand for a missing value and for the end of a vector.
#[inline(always)]
fn number(kind: Kind, bytes: &[u8]) -> Number {
    let (value, min) = match *bytes {
        [a] => (i64::from(a.cast_signed()), i64::from(i8::MIN)),
        [a, b] => (i64::from(i16::from_le_bytes([a, b])), i64::from(i16::MIN)),
        [a, b, c, d] if kind == Kind::Float => {
            return match u32::from_le_bytes([a, b, c, d]) {
                0x7f80_0001 => Number::Missing,
                0x7f80_0002 => Number::End,
                bits => Number::Float(f32::from_bits(bits)),
            };
        }
        [a, b, c, d] => (i64::from(i32::from_le_bytes([a, b, c, d])), i64::from(i32::MIN)),
        _ => return Number::End,
    };
    match value - min {
        0 => Number::Missing,
        1 => Number::End,
        _ => Number::Integer(value),
    }
}

impl Records {
    /// Reads the header.
    pub(super) fn open(
        bytes: &mut ByteStream,
        header: &mut HeaderReader,
        warnings: &mut Warnings,
    ) -> Result<Self, FormatError> {
        let file = Arc::clone(bytes.file());
        let error =
            |reason: &str| FormatError::Header { file: Arc::clone(&file), line: None, reason: reason.into() };
        let length = match *bytes.take(9)? {
            [b'B', b'C', b'F', 2, _, a, b, c, d] => u32::from_le_bytes([a, b, c, d]) as usize,
            _ => return Err(error("it is not a valid BCF of version 2")),
        };
        let text = bytes.take(length)?;
        if text.len() < length {
            return Err(FormatError::Truncated { file, reason: "the header is truncated".into() });
        }
        let text = text.split(|&byte| byte == 0).next().unwrap_or_default().to_vec();
        let mut records = Self {
            contigs: HashMap::default(),
            strings: HashMap::default(),
            samples: 0,
            unread: HashSet::default(),
            has_calls: true,
            has_first_phase: has_first_phase(&text),
        };
        records.strings.insert(0, "PASS".to_owned());
        let mut lines = text.split(|&byte| byte == b'\n').filter(|line| !line.is_empty());
        loop {
            let line = lines.next().map(|line| line.strip_suffix(b"\r").unwrap_or(line));
            let (line, number) = line.map_or((None, None), |line| {
                let (line, number) = without_number(line);
                (Some(line), number)
            });
            if let Some(line) = &line {
                records.add(line, number);
            }
            if header.read(line.as_deref(), &file, warnings)? {
                records.samples = header.header.samples.len();
                return Ok(records);
            }
        }
    }

    /// Adds the name that a line of the header defines, by the number that it gives, or by the next one.
    fn add(&mut self, line: &[u8], number: Option<usize>) {
        let line = readable(line);
        let Some((kind, definition)) = line.split_once("=<") else { return };
        let names = match kind {
            "##contig" => &mut self.contigs,
            "##FILTER" | "##INFO" | "##FORMAT" => &mut self.strings,
            _ => return,
        };
        let Some(id) = defined_name(definition) else { return };
        if number.is_some() || !names.values().any(|known| known == id) {
            let next = names.len();
            names.insert(number.unwrap_or(next), id.to_owned());
        }
    }

    /// Reads a record, and writes it as a line into `line`; returns false at the end of the file.
    pub(super) fn read(
        &self,
        bytes: &mut ByteStream,
        number: u64,
        line: &mut Vec<u8>,
    ) -> Result<bool, FormatError> {
        let file = Arc::clone(bytes.file());
        let truncated = || {
            let reason = format!("record {number} is truncated");
            FormatError::Truncated { file: Arc::clone(&file), reason }
        };
        let (shared, calls) = match *bytes.take(8)? {
            [] => return Ok(false),
            [a, b, c, d, e, f, g, h] => {
                (u32::from_le_bytes([a, b, c, d]) as usize, u32::from_le_bytes([e, f, g, h]) as usize)
            }
            _ => return Err(truncated()),
        };
        let length = shared.saturating_add(calls);
        let record = bytes.take(length)?;
        if record.len() < length {
            return Err(truncated());
        }
        line.clear();
        let (shared, calls) = record.split_at(shared);
        self.put(&mut Cursor(shared), &mut Cursor(calls), line).map(|()| true).map_err(|Damaged| {
            let reason = format!("record {number} is damaged");
            FormatError::Container { file, place: "BCF data", offset: None, reason }
        })
    }

    /// Leaves out the fields that are not read, unless they tell the end of a variant.
    pub(super) fn read_only(&mut self, is_read: impl Fn(Section, &str) -> bool) {
        let is_read = |section, id: &str| {
            is_read(section, id)
                || matches!((section, id), (Section::Info, "END" | "SVLEN") | (Section::Format, "LEN"))
        };
        for section in [Section::Info, Section::Format] {
            self.unread.extend(
                self.strings
                    .iter()
                    .filter(|(_, id)| !is_read(section, id))
                    .map(|(number, _)| (section, *number)),
            );
        }
        self.has_calls = self.strings.values().any(|id| is_read(Section::Format, id));
    }

    fn string(&self, number: usize) -> Result<&[u8], Damaged> {
        self.strings.get(&number).map(String::as_bytes).ok_or(Damaged)
    }

    fn put(
        &self,
        shared: &mut Cursor<'_>,
        calls: &mut Cursor<'_>,
        line: &mut Vec<u8>,
    ) -> Result<(), Damaged> {
        let contig = shared.u32()?;
        let position = i32::from_le_bytes(shared.array()?);
        let _length = shared.u32()?;
        let quality = shared.array::<4>()?;
        let (info_and_alleles, samples_and_format) = (shared.u32()?, shared.u32()?);
        let (info_count, allele_count) = (info_and_alleles & 0xffff, info_and_alleles >> 16);
        let (sample_count, format_count) = (samples_and_format & 0xff_ffff, samples_and_format >> 24);
        line.extend_from_slice(self.contigs.get(&contig).ok_or(Damaged)?.as_bytes());
        line.push(b'\t');
        put_integer(i64::from(position) + 1, line);
        line.push(b'\t');
        let id = shared.typed()?;
        put_text(shared.values(id)?, line);
        for allele in 0..allele_count {
            line.push(if allele < 2 { b'\t' } else { b',' });
            let typed = shared.typed()?;
            put_text(shared.values(typed)?, line);
        }
        if allele_count < 2 {
            line.extend_from_slice(if allele_count == 0 { b"\t.\t." } else { b"\t." });
        }
        line.push(b'\t');
        put_numbers(Kind::Float, &quality, line);
        line.push(b'\t');
        let filters = shared.typed()?;
        let numbers = shared.values(filters)?;
        for (index, bytes) in numbers.chunks_exact(filters.kind.width().max(1)).enumerate() {
            if index > 0 {
                line.push(b';');
            }
            let Number::Integer(filter) = number(filters.kind, bytes) else { return Err(Damaged) };
            line.extend_from_slice(self.string(usize::try_from(filter).map_err(|_| Damaged)?)?);
        }
        if numbers.is_empty() {
            line.push(b'.');
        }
        line.push(b'\t');
        let start = line.len();
        for _ in 0..info_count {
            let (key, typed) = (shared.index()?, shared.typed()?);
            let values = shared.values(typed)?;
            if self.unread.contains(&(Section::Info, key)) {
                continue;
            }
            line.extend((line.len() > start).then_some(b';'));
            line.extend_from_slice(self.string(key)?);
            if typed.count > 0 {
                line.push(b'=');
                put_values(typed, values, line);
            }
        }
        if line.len() == start {
            line.push(b'.');
        }
        if sample_count != self.samples {
            return Err(Damaged);
        }
        self.put_calls(calls, format_count, line)
    }

    fn put_calls(&self, calls: &mut Cursor<'_>, count: usize, line: &mut Vec<u8>) -> Result<(), Damaged> {
        if self.samples == 0 || !self.has_calls {
            return Ok(());
        }
        let mut fields = Vec::with_capacity(count);
        line.push(b'\t');
        for _ in 0..count {
            let (key, typed) = (calls.index()?, calls.typed()?);
            let width = typed.count.checked_mul(typed.kind.width()).ok_or(Damaged)?;
            let values = calls.take(width.checked_mul(self.samples).ok_or(Damaged)?)?;
            if !self.unread.contains(&(Section::Format, key)) {
                let id = self.string(key)?;
                line.extend((!fields.is_empty()).then_some(b':'));
                line.extend_from_slice(id);
                fields.push((id == b"GT", typed, width, values));
            }
        }
        if let [(true, Typed { kind: Kind::Integer(1), count: 2 }, _, values)] = fields[..]
            && put_diploid(values.as_chunks().0, self.has_first_phase, line)
        {
            return Ok(());
        }
        if count == 0 {
            line.push(b'.');
        }
        for sample in 0..self.samples {
            line.push(b'\t');
            for (index, (is_genotype, typed, width, values)) in fields.iter().enumerate() {
                if index > 0 {
                    line.push(b':');
                }
                let values = values.get(sample * width..(sample + 1) * width).ok_or(Damaged)?;
                if *is_genotype && typed.kind != Kind::Text {
                    put_genotype(*typed, values, self.has_first_phase, line);
                } else {
                    put_values(*typed, values, line);
                }
            }
            if fields.is_empty() {
                line.push(b'.');
            }
        }
        Ok(())
    }
}

/// Whether a header is of a version in which the first allele of a genotype has a phase.
pub(super) fn has_first_phase(header: &[u8]) -> bool {
    matches!(header.strip_prefix(b"##fileformat=VCFv4."), Some([b'4'..=b'9', ..]))
}

/// Takes `,IDX=5` out of a line of a header, which numbers the names for BCF alone.
pub(super) fn without_number(line: &[u8]) -> (Vec<u8>, Option<usize>) {
    const KEY: &[u8] = b",IDX=";
    let Some(at) = memchr::memmem::rfind(line, KEY) else { return (line.to_vec(), None) };
    let (before, rest) = line.split_at(at);
    let digits = rest.get(KEY.len()..).unwrap_or_default();
    let (digits, rest) = digits.split_at(digits.iter().take_while(|byte| byte.is_ascii_digit()).count());
    match std::str::from_utf8(digits).ok().and_then(|digits| digits.parse().ok()) {
        Some(number) => ([before, rest].concat(), Some(number)),
        None => (line.to_vec(), None),
    }
}

/// Returns the name to which a line of the header gives a number, of what appears after its `<`. htslib leaves out a line
/// with a part that is no key with its value, as in `<ID=1,A>`.
pub(super) fn defined_name(definition: &str) -> Option<&str> {
    let definition = definition.trim_end();
    let definition = definition.strip_suffix('>').unwrap_or(definition);
    let mut parts = definition.split(',').take_while(|part| !part.contains('"'));
    if parts.any(|part| !part.contains('=')) {
        return None;
    }
    definition.split(',').find_map(|part| part.trim().strip_prefix("ID="))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_have_the_numbers_that_a_header_gives() {
        let (line, number) = without_number(b"##INFO=<ID=DP,Description=\"x\",IDX=12>");
        assert_eq!((line.as_slice(), number), (b"##INFO=<ID=DP,Description=\"x\">".as_slice(), Some(12)));
        assert_eq!(without_number(b"##x=<ID=a>"), (b"##x=<ID=a>".to_vec(), None));
    }
}
