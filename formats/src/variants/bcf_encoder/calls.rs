//! One FORMAT field of a record, from the strings of its calls or from their stored values.

use std::io;

use genomdb_genome::variant::{Calls, ValueKind};

use super::{
    END, END_OF_FLOATS, Field, MISSING, NO_FLOAT, floats, integer, integers, put_integers, put_type,
    put_vectors,
};

/// Takes the values of all samples in one field, in one of three forms.
pub struct BcfField<'a> {
    pub(super) id: &'a [u8],
    pub(super) kind: ValueKind,
    pub(super) has_first_phase: bool,
    pub(super) out: &'a mut Vec<u8>,
}

impl BcfField<'_> {
    /// Writes the text of each call; `None` for one that ends before this field.
    ///
    /// # Errors
    ///
    /// If a value is not of the type that the header gives the field.
    pub fn put_strings(self, values: &[Option<&[u8]>]) -> io::Result<()> {
        let (field, out) = (Field("FORMAT", self.id), self.out);
        match self.kind {
            _ if self.id == b"GT" => {
                put_integers(values, |call, out| genotype(call, self.has_first_phase, out), out)
            }
            ValueKind::Integer | ValueKind::Flag => {
                put_integers(values, |call, out| integers(field, call, out), out)
            }
            ValueKind::Float => put_calls_of_floats(field, values, out),
            ValueKind::Text => {
                let width = values.iter().flatten().map(|value| value.len()).max().unwrap_or(1).max(1);
                put_type(7, width, out);
                for value in values {
                    let value = value.unwrap_or(b".");
                    out.extend_from_slice(value);
                    out.resize(out.len() + width - value.len(), 0);
                }
                Ok(())
            }
        }
    }

    /// Writes a list for each call of a field that [takes integers](super::BcfEncoder::takes_integers). They come in
    /// parts: numbers, in which [`i32::MIN`] is missing, and the bounds of some lists in them.
    pub fn put_lists<'n>(self, parts: impl Iterator<Item = (&'n [i32], &'n [usize])> + Clone) {
        let (mut calls, mut width) = (0, 1);
        for (_, bounds) in parts.clone() {
            calls += bounds.len().saturating_sub(1);
            width = bounds.array_windows().fold(width, |width, [start, end]| width.max(end - start));
        }
        let mut all = Vec::with_capacity(calls * width);
        for (numbers, bounds) in parts {
            if let [first, .., last] = *bounds
                && last - first == (bounds.len() - 1) * width
            {
                all.extend_from_slice(numbers.get(first..last).unwrap_or_default());
                continue;
            }
            for &[start, end] in bounds.array_windows() {
                let full = all.len() + width;
                all.extend(numbers.get(start..end).filter(|list| !list.is_empty()).unwrap_or(&[MISSING]));
                all.resize(full, END);
            }
        }
        put_vectors(&all, width, self.out);
    }

    /// Writes packed genotypes.
    ///
    /// # Errors
    ///
    /// If an allele is no number.
    pub fn put_genotypes(self, calls: Calls<'_>) -> io::Result<()> {
        let of_codes = calls.genotypes().map(|(text, count)| {
            let mut alleles = Vec::new();
            if count > 0 { genotype(text, self.has_first_phase, &mut alleles) } else { Ok(()) }
                .map(|()| alleles)
        });
        let mut of_codes = of_codes.collect::<io::Result<Vec<_>>>()?;
        let width = of_codes.iter().map(Vec::len).max().unwrap_or(0);
        of_codes.iter_mut().for_each(|alleles| alleles.resize(width, END));
        let mut all = of_codes.first().map(|usual| usual.repeat(calls.samples())).unwrap_or_default();
        calls.each(|sample, code| {
            let alleles = of_codes.get(code).into_iter().flatten();
            all.iter_mut().skip(sample * width).zip(alleles).for_each(|(own, allele)| *own = *allele);
        });
        put_vectors(&all, width, self.out);
        Ok(())
    }
}

/// Reads the alleles of a genotype: each becomes twice its number plus one, and odd if it is phased.
fn genotype(text: &[u8], has_first_phase: bool, alleles: &mut Vec<i32>) -> io::Result<()> {
    if let [first @ b'0'..=b'9', separator @ (b'|' | b'/'), second @ b'0'..=b'9'] = *text {
        let allele = |digit: u8, has_phase: bool| {
            i32::from((digit - b'0' + 1) << 1 | u8::from(has_phase && separator == b'|'))
        };
        alleles.extend_from_slice(&[allele(first, has_first_phase), allele(second, true)]);
        return Ok(());
    }
    let text = if text.is_empty() { b"." } else { text };
    // VCF 4.4 § 1.6.2: without an indicator, the first allele is phased unless another one is not.
    let (mut is_phased, text) = match text {
        [indicator @ (b'|' | b'/'), rest @ ..] if !rest.is_empty() => (*indicator == b'|', rest),
        _ => (has_first_phase && text != b"." && !text.contains(&b'/'), text),
    };
    for allele in text.split_inclusive(|byte| matches!(byte, b'|' | b'/')) {
        let (allele, separator) = match allele {
            [allele @ .., separator @ (b'|' | b'/')] => (allele, Some(*separator)),
            allele => (allele, None),
        };
        let number = if allele == b"." || allele.is_empty() { 0 } else { integer("GT", allele)? + 1 };
        alleles.push(number << 1 | i32::from(is_phased));
        is_phased = separator == Some(b'|');
    }
    Ok(())
}

fn put_calls_of_floats(field: Field<'_>, calls: &[Option<&[u8]>], out: &mut Vec<u8>) -> io::Result<()> {
    let read = |call: &Option<&[u8]>| call.map_or_else(|| Ok(vec![NO_FLOAT]), |call| floats(field, call));
    let calls = calls.iter().map(read).collect::<io::Result<Vec<_>>>()?;
    let count = calls.iter().map(Vec::len).max().unwrap_or_default();
    put_type(5, count, out);
    for call in calls {
        let filled = call.into_iter().chain(std::iter::repeat(END_OF_FLOATS)).take(count);
        filled.for_each(|number| out.extend(number.to_le_bytes()));
    }
    Ok(())
}
