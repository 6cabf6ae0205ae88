//! Lines of a VCF as BCF 2.2 (VCF 4.3 § 6), before it is compressed.

mod calls;

use std::{
    collections::{BTreeSet, HashSet},
    fmt::Display,
    io,
    sync::Arc,
};

use foldhash::HashMap;
use genomdb_genome::variant::{Section, ValueKind};

pub use self::calls::BcfField;
use super::{
    bcf::{defined_name, has_first_phase, without_number},
    header::HeaderReader,
};
use crate::warning::Warnings;

/// The bits that stand for a missing number with decimals, and for the end of a vector that is shorter than others.
const NO_FLOAT: u32 = 0x7f80_0001;
const END_OF_FLOATS: u32 = 0x7f80_0002;
/// The columns before the calls.
const FIXED: usize = 9;

/// The names that the lines of a file use.
#[derive(Clone, Debug, Default)]
pub struct UsedNames {
    /// Those of filters.
    pub filters: BTreeSet<String>,
    /// Those of the fields of INFO.
    pub info: BTreeSet<String>,
    /// Those of the fields of FORMAT.
    pub format: BTreeSet<String>,
}

/// Writes lines as records. A clone, which is cheap, writes records of the same file.
#[derive(Clone)]
pub struct BcfEncoder {
    names: Arc<Names>,
    shared: Vec<u8>,
    calls: Vec<u8>,
}

/// The header of a file, and what it defines.
struct Names {
    header: Vec<u8>,
    contigs: HashMap<Vec<u8>, usize>,
    /// The numbers of filters and fields.
    strings: HashMap<Vec<u8>, usize>,
    /// The types of the fields of INFO, and of those of FORMAT.
    kinds: [HashMap<Vec<u8>, ValueKind>; 2],
    samples: usize,
    /// Whether the first allele of a genotype has a phase.
    has_first_phase: bool,
}

/// The integers that stand for the same, in 32 bits.
const MISSING: i32 = i32::MIN;
const END: i32 = i32::MIN + 1;

/// An INFO or FORMAT field, in messages.
#[derive(Clone, Copy, derive_more::Display)]
#[display("{}/{}", self.0, String::from_utf8_lossy(self.1))]
struct Field<'a>(&'static str, &'a [u8]);

fn wrong(what: impl Display, text: &[u8], reason: &str) -> io::Error {
    let text = String::from_utf8_lossy(text);
    io::Error::new(io::ErrorKind::InvalidData, format!("{what}: `{text}` {reason}"))
}

impl Names {
    /// Gives the name that a line of the header defines the next number; returns the kind of the line, and the name.
    fn define(&mut self, line: &[u8]) -> Option<(String, String)> {
        let text = String::from_utf8_lossy(line);
        let (kind, definition) = text.strip_prefix("##")?.split_once("=<")?;
        let known = match kind {
            "contig" => &mut self.contigs,
            "FILTER" | "INFO" | "FORMAT" => &mut self.strings,
            _ => return None,
        };
        let id = defined_name(definition)?;
        let next = known.len();
        known.entry(id.as_bytes().to_vec()).or_insert(next);
        Some((kind.to_owned(), id.to_owned()))
    }

    fn kind(&self, section: Section, id: &[u8]) -> ValueKind {
        let [info, format] = &self.kinds;
        if section == Section::Info { info } else { format }.get(id).copied().unwrap_or(ValueKind::Text)
    }

    fn number(&self, what: &str, name: &[u8]) -> io::Result<i32> {
        let number = self.strings.get(name).map(|number| *number as i32);
        number.ok_or_else(|| wrong(what, name, "has no line in the header, which BCF needs"))
    }

    /// Appends a field of INFO.
    fn put_info(&self, field: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
        let (id, value) = split(field, b'=');
        put_numbers(&[self.number("INFO", id)?], out);
        match (self.kind(Section::Info, id), value) {
            (_, None) => out.push(0),
            (ValueKind::Integer, Some(value)) => {
                put_integers(&[Some(value)], |text, out| integers(Field("INFO", id), text, out), out)?;
            }
            (ValueKind::Float, Some(value)) => {
                let values = floats(Field("INFO", id), value)?;
                put_type(5, values.len(), out);
                out.extend(values.into_iter().flat_map(u32::to_le_bytes));
            }
            // htslib keeps the value of a flag that has one.
            (ValueKind::Text | ValueKind::Flag, Some(value)) => put_text(value, out),
        }
        Ok(())
    }
}

impl BcfEncoder {
    /// Reads the header of the lines. BCF numbers names by their lines in the header: those of `contigs` and `used` that
    /// have none get one.
    ///
    /// # Errors
    ///
    /// If the text is no header of a VCF.
    pub fn new<'a>(
        text: &[u8],
        contigs: impl Iterator<Item = &'a str>,
        used: &'a UsedNames,
    ) -> io::Result<Self> {
        let mut own = Names {
            header: Vec::new(),
            contigs: HashMap::default(),
            strings: HashMap::from_iter([(b"PASS".to_vec(), 0)]),
            kinds: Default::default(),
            samples: 0,
            has_first_phase: has_first_phase(text),
        };
        let mut defined = HashSet::new();
        let (mut reader, file) = (HeaderReader::default(), "the header".into());
        for line in text.split(|&byte| byte == b'\n').filter(|line| !line.is_empty()) {
            let (line, _) = without_number(line);
            defined.extend(own.define(&line));
            reader.read(Some(&line), &file, &mut Warnings::new(false)).map_err(io::Error::other)?;
        }
        let mut out = reader.header.text;
        let names = out.iter().rposition(|&byte| byte == b'\n').and_then(|end| out.get(..end));
        let names =
            names.and_then(|text| text.iter().rposition(|&byte| byte == b'\n')).map_or(0, |end| end + 1);
        let columns = out.split_off(names.min(out.len()));
        const REST: &str = "Number=1,Type=String,Description=\"The file does not define it\"";
        let contigs = contigs.map(|name| ("contig", name, String::new()));
        let names = |kind, names: &'a BTreeSet<String>, rest: &'static str| {
            names.iter().map(move |name| (kind, name.as_str(), format!(",{rest}")))
        };
        let filters = names("FILTER", &used.filters, REST.trim_start_matches("Number=1,Type=String,"));
        let fields = names("INFO", &used.info, REST).chain(names("FORMAT", &used.format, REST));
        for (kind, name, rest) in contigs.chain(filters).chain(fields) {
            if !defined.contains(&(kind.to_owned(), name.to_owned())) && name != "PASS" {
                let line = format!("##{kind}=<ID={name}{rest}>\n");
                own.define(line.trim_end().as_bytes());
                out.extend_from_slice(line.as_bytes());
            }
        }
        out.extend(columns);
        out.push(0);
        own.samples = reader.header.samples.len();
        own.kinds = [Section::Info, Section::Format].map(|section| {
            let fields = reader.header.fields.iter().filter(|field| field.section == section);
            fields.map(|field| (field.id.clone().into_bytes(), field.shape.kind)).collect()
        });
        own.header = out;
        Ok(Self { names: Arc::new(own), shared: Vec::new(), calls: Vec::new() })
    }

    /// Returns the names of the contigs in the order of their numbers.
    pub fn contigs(&self) -> Vec<String> {
        let mut contigs: Vec<_> = self.names.contigs.iter().map(|(name, number)| (*number, name)).collect();
        contigs.sort_unstable();
        contigs.into_iter().map(|(_, name)| String::from_utf8_lossy(name).into_owned()).collect()
    }

    /// Returns the bytes before the first record.
    ///
    /// # Errors
    ///
    /// If the header is longer than BCF allows.
    pub fn header(&self) -> io::Result<Vec<u8>> {
        let length = u32::try_from(self.names.header.len()).map_err(io::Error::other)?;
        Ok([b"BCF\x02\x02".as_slice(), &length.to_le_bytes(), &self.names.header].concat())
    }

    /// Appends a line, which covers `length` bases, as a record.
    ///
    /// # Errors
    ///
    /// If the header does not define a name of the line, or a value is not of the type that it says.
    pub fn put(&mut self, line: &[u8], length: i64, out: &mut Vec<u8>) -> io::Result<()> {
        let mut columns = line.splitn(FIXED + 1, |&byte| byte == b'\t').skip(FIXED - 1);
        let fields = columns.next().map_or(0, |format| format.split(|&byte| byte == b':').count());
        let (samples, calls) = (self.names.samples, by_field(columns.next(), fields, self.names.samples));
        self.put_with(line, length, out, |index, field| {
            field.put_strings(calls.get(index * samples..(index + 1) * samples).unwrap_or_default())
        })
    }

    /// As [`BcfEncoder::put`], for a line that may end with FORMAT: `put` writes each field of that, given its index.
    ///
    /// # Errors
    ///
    /// As [`BcfEncoder::put`].
    pub fn put_with(
        &mut self,
        line: &[u8],
        length: i64,
        out: &mut Vec<u8>,
        mut put: impl FnMut(usize, BcfField<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        self.encode(line, length, out, &mut put).map_err(|error| {
            let site: Vec<_> =
                line.split(|&byte| byte == b'\t').take(2).map(String::from_utf8_lossy).collect();
            io::Error::new(error.kind(), format!("{}: {error}", site.join(":")))
        })
    }

    /// Whether a field of FORMAT is written as integers.
    pub fn takes_integers(&self, id: &str) -> bool {
        id != "GT" && self.names.kind(Section::Format, id.as_bytes()) == ValueKind::Integer
    }

    fn encode(
        &mut self,
        line: &[u8],
        length: i64,
        out: &mut Vec<u8>,
        put: &mut dyn FnMut(usize, BcfField<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        let (names, columns) =
            (&*self.names, Vec::from_iter(genomdb_kernels::split(line, b'\t').take(FIXED)));
        let column = |at: usize| columns.get(at).copied().unwrap_or(b".");
        let contig = names.contigs.get(column(0)).copied();
        let contig = contig.ok_or_else(|| wrong("CHROM", column(0), "has no line in the header"))?;
        let position = integer("POS", column(1))?;
        let alternatives = column(4);
        let alleles = std::iter::once(column(3));
        let alleles: Vec<&[u8]> = match alternatives {
            b"." => alleles.collect(),
            _ => alleles.chain(alternatives.split(|&byte| byte == b',')).collect(),
        };
        let info: Vec<&[u8]> = match column(7) {
            b"." => Vec::new(),
            info => info.split(|&byte| byte == b';').filter(|field| !field.is_empty()).collect(),
        };
        let format: Vec<&[u8]> = match column(FIXED - 1) {
            b"." => Vec::new(),
            format if names.samples > 0 => format.split(|&byte| byte == b':').collect(),
            _ => Vec::new(),
        };
        let shared = &mut self.shared;
        shared.clear();
        shared.extend((contig as i32).to_le_bytes());
        shared.extend((position - 1).to_le_bytes());
        shared.extend(i32::try_from(length).unwrap_or(i32::MAX).to_le_bytes());
        shared.extend(float("QUAL", column(5))?.to_le_bytes());
        shared.extend((info.len() as u32 | (alleles.len() as u32) << 16).to_le_bytes());
        shared.extend((names.samples as u32 | (format.len() as u32) << 24).to_le_bytes());
        put_text(if column(2) == b"." { b"" } else { column(2) }, shared);
        alleles.iter().for_each(|allele| put_text(allele, shared));
        let filters: Vec<&[u8]> = match column(6) {
            b"." => Vec::new(),
            filters => filters.split(|&byte| byte == b';').collect(),
        };
        let filters = filters.into_iter().map(|name| names.number("FILTER", name));
        put_numbers(&filters.collect::<io::Result<Vec<_>>>()?, shared);
        info.into_iter().try_for_each(|field| names.put_info(field, shared))?;
        self.calls.clear();
        for (index, id) in format.into_iter().enumerate() {
            put_numbers(&[names.number("FORMAT", id)?], &mut self.calls);
            let (kind, has_first_phase) = (names.kind(Section::Format, id), names.has_first_phase);
            put(index, BcfField { id, kind, has_first_phase, out: &mut self.calls })?;
        }
        out.extend((self.shared.len() as u32).to_le_bytes());
        out.extend((self.calls.len() as u32).to_le_bytes());
        out.extend_from_slice(&self.shared);
        out.extend_from_slice(&self.calls);
        Ok(())
    }
}

/// Splits a text at the first such byte.
fn split(text: &[u8], byte: u8) -> (&[u8], Option<&[u8]>) {
    match memchr::memchr(byte, text) {
        Some(index) => (text.get(..index).unwrap_or_default(), text.get(index + 1..)),
        None => (text, None),
    }
}

/// Returns the values in the columns of so many samples, field by field.
fn by_field(calls: Option<&[u8]>, fields: usize, samples: usize) -> Vec<Option<&[u8]>> {
    let mut values = vec![None; fields * samples];
    calls.into_iter().for_each(|calls| {
        super::line::each_value(calls, |sample, field, value| {
            values
                .get_mut(field * samples + sample)
                .filter(|_| sample < samples)
                .into_iter()
                .for_each(|own| *own = Some(value));
        })
    });
    values
}

/// Reads a whole number that BCF can hold: the smallest ones of 32 bits have other meanings.
fn integer(what: impl Display, text: &[u8]) -> io::Result<i32> {
    if matches!(text.len(), 1..10) && text.iter().all(u8::is_ascii_digit) {
        return Ok(text.iter().fold(0, |number, digit| 10 * number + i32::from(digit - b'0')));
    }
    let number = std::str::from_utf8(text.trim_ascii()).ok().and_then(|text| text.parse::<i32>().ok());
    let number = number.filter(|number| *number >= i32::MIN + 8);
    number.ok_or_else(|| wrong(what, text, "is not a 32-bit integer"))
}

#[inline]
fn integers(what: Field<'_>, mut text: &[u8], out: &mut Vec<i32>) -> io::Result<()> {
    loop {
        let (mut number, mut rest) = (0_i32, text);
        while let [digit @ b'0'..=b'9', tail @ ..] = rest {
            (number, rest) = (number.wrapping_mul(10).wrapping_add((digit - b'0').into()), tail);
        }
        match (text.len() - rest.len(), rest) {
            (1..10, []) => {
                out.push(number);
                return Ok(());
            }
            (1..10, [b',', tail @ ..]) => {
                out.push(number);
                text = tail;
            }
            _ => break,
        }
    }
    for text in text.split(|&byte| byte == b',') {
        out.push(if matches!(text, b"." | b"") { MISSING } else { integer(what, text)? });
    }
    Ok(())
}

/// Reads a number as its bits.
fn float(what: impl Display, text: &[u8]) -> io::Result<u32> {
    if matches!(text, b"." | b"") {
        return Ok(NO_FLOAT);
    }
    let number = std::str::from_utf8(text.trim_ascii()).ok().and_then(|text| text.parse::<f32>().ok());
    number.map(f32::to_bits).ok_or_else(|| wrong(what, text, "is not a valid number"))
}

fn floats(what: Field<'_>, text: &[u8]) -> io::Result<Vec<u32>> {
    text.split(|&byte| byte == b',').map(|text| float(what, text)).collect()
}

/// Appends a type and the count of values.
fn put_type(kind: u8, count: usize, out: &mut Vec<u8>) {
    match u8::try_from(count).ok().filter(|count| *count < 15) {
        Some(count) => out.push(count << 4 | kind),
        None => {
            out.push(0xf0 | kind);
            put_numbers(&[i32::try_from(count).unwrap_or(i32::MAX)], out);
        }
    }
}

fn put_text(text: &[u8], out: &mut Vec<u8>) {
    put_type(7, text.len(), out);
    out.extend_from_slice(text);
}

/// Appends numbers with their type; none at all have the type of nothing.
fn put_numbers(numbers: &[i32], out: &mut Vec<u8>) {
    if numbers.is_empty() { out.push(0) } else { put_vectors(numbers, numbers.len(), out) }
}

/// Appends vectors of `count` numbers each, in the narrowest type, whose eight smallest numbers have other meanings.
fn put_vectors(numbers: &[i32], count: usize, out: &mut Vec<u8>) {
    let values = numbers.iter().map(|number| if *number > END { *number } else { 0 });
    let (least, largest) =
        values.fold((0, 0), |(least, largest), number| (number.min(least), number.max(largest)));
    let narrowed =
        |min: i32| numbers.iter().map(move |number| if *number > END { *number } else { min + (number & 1) });
    let fits = |min: i32| min + 8 <= least && largest < -min;
    if fits(i8::MIN.into()) {
        put_type(1, count, out);
        out.extend(narrowed(i8::MIN.into()).map(|number| number as u8));
    } else if fits(i16::MIN.into()) {
        put_type(2, count, out);
        out.extend_from_slice(
            Vec::from_iter(narrowed(i16::MIN.into()).map(|number| (number as i16).to_le_bytes()))
                .as_flattened(),
        );
    } else {
        put_type(3, count, out);
        out.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
    }
}

/// Appends the numbers of all samples, as many for each.
fn put_integers(
    calls: &[Option<&[u8]>],
    read: impl Fn(&[u8], &mut Vec<i32>) -> io::Result<()>,
    out: &mut Vec<u8>,
) -> io::Result<()> {
    let (mut numbers, mut count) = (Vec::with_capacity(3 * calls.len()), 0);
    for call in calls {
        let before = numbers.len();
        match call {
            Some(call) => read(call, &mut numbers)?,
            None => numbers.push(MISSING),
        }
        let own = numbers.len() - before;
        if own > count && before > 0 {
            let (earlier, last) = numbers.split_at(before);
            let filled = earlier
                .chunks(count)
                .flat_map(|vector| vector.iter().chain(std::iter::repeat_n(&END, own - count)));
            numbers = filled.chain(last).copied().collect();
        }
        (own..count).for_each(|_| numbers.push(END));
        count = count.max(own);
    }
    put_vectors(&numbers, count, out);
    Ok(())
}

#[cfg(test)]
mod tests;
