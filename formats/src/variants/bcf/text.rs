//! The typed values of BCF as the text of VCF.

use genomdb_genome::put_integer;

use super::{Kind, Number, Typed, number};
use crate::variants::float::put_float;

/// Writes a text, a dot for an empty one.
pub(super) fn put_text(text: &[u8], out: &mut Vec<u8>) {
    let text = text.split(|&byte| byte == 0).next().unwrap_or_default();
    out.extend_from_slice(if text.is_empty() || text == b"\x07" { b"." } else { text });
}

pub(super) fn put_values(typed: Typed, values: &[u8], out: &mut Vec<u8>) {
    match typed.kind {
        Kind::Text => put_text(values, out),
        kind => put_numbers(kind, values, out),
    }
}

/// Writes numbers with commas between them, a dot for none.
pub(super) fn put_numbers(kind: Kind, values: &[u8], out: &mut Vec<u8>) {
    match kind.width() {
        4 => put_of_width::<4>(kind, values, out),
        2 => put_of_width::<2>(kind, values, out),
        _ => put_of_width::<1>(kind, values, out),
    }
}

#[inline(always)]
fn put_of_width<const WIDTH: usize>(kind: Kind, values: &[u8], out: &mut Vec<u8>) {
    let start = out.len();
    for bytes in values.as_chunks::<WIDTH>().0 {
        let number = number(kind, bytes);
        if matches!(number, Number::End) {
            break;
        }
        if out.len() > start {
            out.push(b',');
        }
        match number {
            Number::Integer(number) => put_integer(number, out),
            Number::Float(number) => put_float(number, out),
            Number::Missing | Number::End => out.push(b'.'),
        }
    }
    if out.len() == start {
        out.push(b'.');
    }
}

/// Writes the genotypes of all samples at once, each after a tab, if each takes three characters.
#[multiversion::multiversion(targets("x86_64+avx2"))]
pub(super) fn put_diploid(calls: &[[u8; 2]], has_first_phase: bool, out: &mut Vec<u8>) -> bool {
    // Whole words without branches become vector instructions.
    let alleles = |call: &[u8; 2]| (u16::from_le_bytes(*call) & 0xff, u16::from_le_bytes(*call) >> 8);
    let are_short = calls.iter().map(alleles).fold(0, |any, (first, second)| {
        any | ((first + 234) | (second + 234)) >> 8
            | (first ^ second) & (first & 1 | u16::from(has_first_phase))
    }) == 0;
    let letter = |allele: u16| u16::from(b'.') + (allele >> 1) + u16::from(allele >= 2);
    let start = out.len();
    out.resize(start + 4 * calls.len() * usize::from(are_short), 0);
    for (column, (first, second)) in
        out.split_at_mut(start).1.as_chunks_mut().0.iter_mut().zip(calls.iter().map(alleles))
    {
        let separator = u16::from(b'/') + (second & 1) * u16::from(b'|' - b'/');
        *column = (u32::from(letter(first) << 8 | u16::from(b'\t'))
            | u32::from(letter(second) << 8 | separator) << 16)
            .to_le_bytes();
    }
    are_short
}

/// Writes the alleles of a genotype: each number is the allele plus one, twice, and odd if it is phased.
pub(super) fn put_genotype(typed: Typed, values: &[u8], has_first_phase: bool, out: &mut Vec<u8>) {
    // Two alleles below 10, of which the first needs no indicator.
    if let (Kind::Integer(1), &[first @ 0..22, second @ 0..22]) = (typed.kind, values)
        && first & 1 == second & u8::from(has_first_phase)
    {
        let letter = |allele: u8| if allele < 2 { b'.' } else { b'0' + (allele >> 1) - 1 };
        return out.extend_from_slice(&[
            letter(first),
            if second & 1 == 1 { b'|' } else { b'/' },
            letter(second),
        ]);
    }
    let alleles =
        values.chunks_exact(typed.kind.width().max(1)).map_while(|bytes| match number(typed.kind, bytes) {
            Number::Integer(allele) => Some(allele),
            Number::End => None,
            _ => Some(0),
        });
    // VCF 4.4 § 1.6.2: without an indicator, the first allele is phased unless another one is not. Writers of older
    // versions never set its phase.
    let mut others = alleles.clone();
    let (first, is_lone) = (others.next(), others.clone().next().is_none());
    match (first, others.all(|allele| allele & 1 == 1)) {
        (Some(first), false) if first & 1 == 1 => out.push(b'|'),
        (Some(first), true) if first & 1 == 0 && has_first_phase && !(is_lone && first == 0) => {
            out.push(b'/')
        }
        _ => {}
    }
    let start = out.len();
    for allele in alleles {
        if out.len() > start {
            out.push(if allele & 1 == 1 { b'|' } else { b'/' });
        }
        if allele >> 1 == 0 {
            out.push(b'.');
        } else {
            put_integer((allele >> 1) - 1, out);
        }
    }
    if out.len() == start {
        out.push(b'.');
    }
}
