//! The text of a VCF as a `.bed` with its `.bim` and `.fam`.

use std::{
    collections::HashMap,
    io::{self, Write},
};

use genomdb_genome::variant::Calls;
use genomdb_genome::{notes::Note, variant::GenotypeClass};

use super::{MARK, family::UNKNOWN};
use crate::rejected::readable;

/// Converts the text of a VCF, in pieces of any length.
///
/// Phase and all fields but GT are lost. A haploid call becomes homozygous, and one with a missing allele missing.
#[derive(Debug, Default)]
pub struct PlinkEncoder {
    /// The beginning of the next line.
    line: Vec<u8>,
    /// The bytes of the `.bed` that are still to come of an [encoded](PlinkEncoder::encode) variant.
    codes_left: usize,
    codes: Vec<u8>,
    /// The line of the `.bim`.
    variant: Vec<u8>,
    samples: usize,
    /// The line of the `.fam` that each sample was loaded with.
    families: HashMap<Vec<u8>, String>,
}

/// The first byte of an encoded variant, with which no line of a VCF begins.
const ENCODED: u8 = b'\t';

fn refused(reason: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, reason)
}

impl PlinkEncoder {
    /// Writes the lines that end in `text` to the `.bed`, `.bim` and `.fam`.
    ///
    /// # Errors
    ///
    /// If an output fails, or PLINK cannot hold a sample's name, a variant or a call.
    pub fn put(&mut self, text: &[u8], mut files: [&mut dyn Write; 3]) -> io::Result<()> {
        let mut line = std::mem::take(&mut self.line);
        let mut rest = text;
        loop {
            let codes = rest.split_off(..self.codes_left.min(rest.len())).unwrap_or_default();
            files[0].write_all(codes)?;
            self.codes_left -= codes.len();
            let Some(part) = memchr::memchr(b'\n', rest).and_then(|end| rest.split_off(..=end)) else {
                break;
            };
            let whole = if line.is_empty() {
                part
            } else {
                line.extend_from_slice(part);
                &line[..]
            };
            if let [ENCODED, variant @ ..] = whole {
                files[1].write_all(variant)?;
                self.codes_left = self.samples.div_ceil(4);
            } else {
                self.put_line(whole.trim_ascii_end(), &mut files)?;
            }
            line.clear();
        }
        line.extend_from_slice(rest);
        self.line = line;
        Ok(())
    }

    /// Appends a variant in a form that [`PlinkEncoder::put`] only has to copy, so that other threads can do the work.
    /// `site` is its line up to FORMAT, and `genotypes` are packed. Returns false if PLINK cannot hold it.
    pub fn encode(&mut self, site: &[u8], genotypes: &[u8], out: &mut Vec<u8>) -> bool {
        let is_held = self.set_variant(site).and_then(|_| put_packed(genotypes, &mut self.codes)).is_ok();
        if is_held {
            out.push(ENCODED);
            out.extend_from_slice(&self.variant);
            out.extend_from_slice(&self.codes);
        }
        is_held
    }

    /// Makes the line of the `.bim`, and returns FORMAT; or names what PLINK cannot hold.
    fn set_variant<'a>(&mut self, line: &'a [u8]) -> Result<&'a [u8], String> {
        let mut columns = genomdb_kernels::split(line, b'\t');
        let [contig, position, id, reference, alternative, _, _, info, format] =
            std::array::from_fn(|_| columns.next().unwrap_or(b"."));
        if alternative.contains(&b',') {
            return Err(
                "several ALT alleles; use split_multiallelic(…), or WHERE cardinality(alt) = 1".into()
            );
        } else if [contig, id, reference, alternative].iter().any(|text| text.contains(&b' ')) {
            return Err("a space in a name".into());
        }
        let distance = info.split(|byte| *byte == b';').find_map(|field| field.strip_prefix(b"CM="));
        let distance = distance.filter(|text| String::from_utf8_lossy(text).parse::<f64>().is_ok());
        self.variant.clear();
        for column in [contig, id, distance.unwrap_or(b"0"), position, alternative, reference] {
            genomdb_kernels::append(column, &mut self.variant);
            self.variant.push(b'\t');
        }
        self.variant.last_mut().into_iter().for_each(|last| *last = b'\n');
        Ok(format)
    }

    fn put_line(&mut self, line: &[u8], [bed, bim, fam]: &mut [&mut dyn Write; 3]) -> io::Result<()> {
        let mut columns = genomdb_kernels::split(line, b'\t').skip(9);
        if line.starts_with(b"#CHROM\t") {
            for name in columns {
                if name.iter().any(u8::is_ascii_whitespace) {
                    return Err(refused(format!(
                        "PLINK cannot hold the space in sample `{}`; rename it",
                        readable(name)
                    )));
                }
                let unknown = || format!("0\t{}\t{}", String::from_utf8_lossy(name), UNKNOWN.join("\t"));
                writeln!(fam, "{}", self.families.remove(name).unwrap_or_else(unknown))?;
                self.samples += 1;
            }
            return if self.samples == 0 {
                Err(refused("PLINK needs samples".to_owned()))
            } else {
                bed.write_all(&MARK)
            };
        } else if line.is_empty() || line.starts_with(b"#") {
            if let Some([name, columns @ ..]) = Note::Family.of(line).as_deref() {
                self.families.entry(name.as_bytes().to_vec()).or_insert_with(|| columns.join("\t"));
            }
            return Ok(());
        }
        let cannot = |what: &str| {
            let locus = Vec::from_iter(line.split(|byte| *byte == b'\t').take(2).map(readable)).join(":");
            refused(format!("{locus}: PLINK cannot hold {what}"))
        };
        let packed = crate::packed_line::split(line, self.samples);
        let format = self.set_variant(packed.map_or(line, |(site, _)| site)).map_err(|what| cannot(&what))?;
        bim.write_all(&self.variant)?;
        let index = format.split(|byte| *byte == b':').position(|field| field == b"GT");
        if let Some((_, genotypes)) = packed {
            put_packed(&genotypes.bytes(), &mut self.codes).map_err(|what| cannot(&what))?;
            return bed.write_all(&self.codes);
        }
        self.codes.clear();
        self.codes.resize(self.samples.div_ceil(4), 0);
        let calls = line
            .splitn(10, |byte| *byte == b'\t')
            .nth(9)
            .filter(|calls| index == Some(0) && calls.len() + 1 == 4 * self.samples);
        if calls
            .is_some_and(|calls| put_diploid(line.split_at(line.len() - calls.len() - 1).1, &mut self.codes))
        {
            return bed.write_all(&self.codes);
        }
        for sample in 0..self.samples {
            let genotype = columns
                .next()
                .zip(index)
                .and_then(|(call, index)| call.split(|byte| *byte == b':').nth(index));
            let code = code(genotype.unwrap_or(b".")).map_err(|what| cannot(&what))?;
            self.codes.get_mut(sample / 4).into_iter().for_each(|byte| *byte |= code << (sample % 4 * 2));
        }
        bed.write_all(&self.codes)
    }
}

/// Sets the codes of all samples at once, if each has a tab and a genotype of two alleles that are 0, 1 or missing.
fn put_diploid(columns: &[u8], codes: &mut [u8]) -> bool {
    const OTHER: u8 = 4;
    let code = |column: &[u8; 4]| {
        let word = u32::from_le_bytes(*column);
        let [tab, first, separator, second] = [0, 8, 16, 24].map(|shift| word >> shift & 0xff);
        let is = |byte: u32, letter: u8| byte == u32::from(letter);
        let is_allele = |byte| is(byte | 1, b'1') | is(byte, b'.');
        let is_diploid = is(tab, b'\t')
            & is_allele(first)
            & is_allele(second)
            & (is(separator, b'/') | is(separator, b'|'));
        let called = (!(first & second) & 1) << 1 | !(first | second) & 1;
        (if is(first, b'.') | is(second, b'.') { 1 } else { called as u8 })
            | if is_diploid { 0 } else { OTHER }
    };
    let mut all: Vec<u8> = columns.as_chunks().0.iter().map(code).collect();
    if all.iter().fold(0, |any, code| any | code) >= OTHER {
        return false;
    }
    all.resize(4 * codes.len(), 0);
    for (byte, four) in codes.iter_mut().zip(all.as_chunks().0) {
        let four = u32::from_le_bytes(*four);
        *byte = (four | four >> 6 | four >> 12 | four >> 18) as u8;
    }
    true
}

/// Returns the code of a genotype, or names it if it has none.
fn code(genotype: &[u8]) -> Result<u8, String> {
    if genotype.len() > 4 && genotype.iter().any(u8::is_ascii_digit) {
        return Err(format!("the genotype {}", readable(genotype)));
    }
    Ok(match GenotypeClass::of(genotype) {
        GenotypeClass::HomAlt | GenotypeClass::HaploidAlt => 0,
        GenotypeClass::Missing => 1,
        GenotypeClass::Het => 2,
        GenotypeClass::HomRef | GenotypeClass::HaploidRef => 3,
    })
}

/// Replaces `codes` by those of packed genotypes.
fn put_packed(packed: &[u8], codes: &mut Vec<u8>) -> Result<(), String> {
    let calls = Calls::of(packed);
    let of_genotypes =
        calls.genotypes().map(|(genotype, count)| if count > 0 { code(genotype) } else { Ok(0) });
    let of_genotypes = of_genotypes.collect::<Result<Vec<_>, _>>()?;
    let mut planes = calls.planes();
    codes.clear();
    if let (&[a, b, c, d], Some(low), Some(high)) = (&of_genotypes[..], planes.next(), planes.next()) {
        put_planes([a, b, c, d], [low, high], codes);
    } else {
        let usual = of_genotypes.first().copied().unwrap_or_default();
        codes.resize(calls.samples().div_ceil(4), usual * 0x55);
        calls.each(|sample, index| {
            if let Some((byte, own)) = codes.get_mut(sample / 4).zip(of_genotypes.get(index)) {
                *byte ^= (own ^ usual) << (sample % 4 * 2);
            }
        });
    }
    codes.truncate(calls.samples().div_ceil(4));
    codes.last_mut().into_iter().for_each(|last| *last &= 0xff >> (calls.samples().wrapping_neg() % 4 * 2));
    Ok(())
}

/// Appends the codes of the samples in two planes, given the code of each of their four genotypes.
#[multiversion::multiversion(targets("x86_64+avx2"))]
fn put_planes(of_genotypes: [u8; 4], planes: [&[[u8; 8]]; 2], codes: &mut Vec<u8>) {
    const ONES: u32 = 0x5555_5555;
    let [a, b, c, d] = of_genotypes.map(|code| u32::from(code) * ONES);
    // Gives each of 16 samples its bit twice.
    let doubled = |bits: &[u8; 2]| {
        let bits = u32::from(u16::from_le_bytes(*bits));
        let bits = (bits | bits << 8) & 0x00ff_00ff;
        let bits = (bits | bits << 4) & 0x0f0f_0f0f;
        let bits = (bits | bits << 2) & 0x3333_3333;
        let bits = (bits | bits << 1) & ONES;
        bits | bits << 1
    };
    let [low, high] = planes.map(|plane| plane.as_flattened().as_chunks::<2>().0);
    codes.resize(4 * low.len(), 0);
    for ((codes, low), high) in codes.as_chunks_mut().0.iter_mut().zip(low).zip(high) {
        let (low, high) = (doubled(low), doubled(high));
        *codes = (!high & (!low & a | low & b) | high & (!low & c | low & d)).to_le_bytes();
    }
}
