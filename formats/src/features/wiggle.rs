//! Wiggle: values along a contig, whose positions a declaration before them gives.

use crate::{Fault, error::printable};

/// The positions of the values after a declaration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Steps {
    pub(super) contig: Vec<u8>,
    /// The 0-based start of the next value; `None` if each line has its own.
    next: Option<i64>,
    /// The bases from one value to the next.
    step: i64,
    /// The bases of each value.
    span: i64,
}

/// Tells whether a line declares the positions of those after it.
pub(super) fn is_declaration(line: &[u8]) -> bool {
    line.starts_with(b"fixedStep") || line.starts_with(b"variableStep")
}

/// Returns the contig that a declaration names.
pub(super) fn contig(declaration: &[u8]) -> &[u8] {
    field(declaration, b"chrom=").unwrap_or_default()
}

fn field<'a>(declaration: &'a [u8], key: &[u8]) -> Option<&'a [u8]> {
    declaration.split(u8::is_ascii_whitespace).find_map(|word| word.strip_prefix(key))
}

/// Reads a whole number from 1 on.
fn whole(name: &'static str, field: &[u8]) -> Result<i64, Fault> {
    let number = std::str::from_utf8(field).ok().and_then(|field| field.parse().ok());
    let number = number.filter(|number| (1..=i64::from(u32::MAX)).contains(number));
    number.ok_or_else(|| Fault::new(name, format!("`{}` is not a positive integer", printable(field))))
}

impl Steps {
    /// Reads a declaration, as `fixedStep chrom=chr1 start=11 step=10 span=5`.
    pub(super) fn declared(line: &[u8]) -> Result<Self, Fault> {
        let contig = contig(line).to_vec();
        if contig.is_empty() {
            return Err(Fault::new("chrom", "the declaration has none"));
        }
        let number = |name, key: &[u8]| field(line, key).map_or(Ok(1), |field| whole(name, field));
        let (step, span) = (number("step", b"step=")?, number("span", b"span=")?);
        let next = match line.starts_with(b"fixedStep") {
            true => Some(number("start", b"start=")? - 1),
            false => None,
        };
        Ok(Self { contig, next, step, span })
    }

    /// Returns start and end of the next value.
    pub(super) fn locus(&mut self, line: &[u8]) -> Result<(i64, i64), Fault> {
        if self.contig.is_empty() {
            return Err(Fault::new("chrom", "no declaration appears before the value"));
        }
        let mut fields = line.split(u8::is_ascii_whitespace).filter(|field| !field.is_empty());
        let start = match &mut self.next {
            Some(next) => std::mem::replace(next, *next + self.step),
            None => whole("start", fields.next().unwrap_or_default())? - 1,
        };
        let value = fields.next().unwrap_or_default();
        let is_number = std::str::from_utf8(value).is_ok_and(|value| value.parse::<f64>().is_ok());
        if !is_number || fields.next().is_some() {
            return Err(Fault::new("score", format!("`{}` is not a valid value", printable(line))));
        }
        Ok((start, start + self.span))
    }
}
