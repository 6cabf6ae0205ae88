//! A `.bed` with its `.bim` and `.fam` as the text of a VCF.

use std::{
    collections::{HashMap, HashSet},
    fs::File,
    io::{self, BufRead as _, BufReader, Cursor, Read, Write as _},
    os::unix::fs::FileExt as _,
    path::Path,
    sync::Arc,
};

use genomdb_genome::{Karyotype, notes::Note, variant::CallsBuilder};

use super::{GENOTYPES, MARK, family::UNKNOWN};
use crate::{FormatError, packed_line};

/// Whether a regular file is a `.bed` of PLINK.
pub(crate) fn is_bed(path: &Path, file: &File) -> bool {
    let mut first = [0; MARK.len()];
    path.extension().is_some_and(|extension| extension == "bed")
        && file.read_exact_at(&mut first, 0).is_ok_and(|()| first == MARK)
}

/// The lines of a `.bim` or `.fam`.
struct Lines {
    file: Arc<str>,
    text: BufReader<File>,
    line: String,
    number: u64,
}

impl Lines {
    fn open(path: &Path) -> Result<Self, FormatError> {
        let file: Arc<str> = path.to_string_lossy().into();
        let text = File::open(path).map_err(|source| FormatError::Io { file: Arc::clone(&file), source })?;
        Ok(Self { file, text: BufReader::new(text), line: String::new(), number: 0 })
    }

    /// Returns the columns of the next line that is not empty, which are at least five.
    fn next(&mut self) -> Result<Option<Vec<&str>>, FormatError> {
        /// More than two alleles of a structural variant, written out.
        const LINE_BYTES_MAX: u64 = 256 << 20;
        loop {
            self.line.clear();
            self.number += 1;
            match self.text.by_ref().take(LINE_BYTES_MAX).read_line(&mut self.line) {
                Err(error) => return Err(self.wrong(error.to_string())),
                Ok(0) => return Ok(None),
                Ok(_) if self.line.trim().is_empty() => {}
                Ok(_) => break,
            }
        }
        let columns: Vec<&str> = self.line.trim_start_matches('\u{feff}').split_ascii_whitespace().collect();
        match columns.len() {
            count @ ..5 => Err(self.wrong(format!("it has {count} columns, not 6"))),
            _ => Ok(Some(columns)),
        }
    }

    /// Returns the contig, the ID, the centimorgans, the position and the two alleles of the next variant.
    fn variant(&mut self) -> Result<Option<[&str; 6]>, FormatError> {
        Ok(self.next()?.and_then(|mut columns| {
            if columns.len() == 5 {
                columns.insert(2, "0");
            }
            columns.first_chunk().copied()
        }))
    }

    fn wrong(&self, reason: String) -> FormatError {
        FormatError::Sheet { file: Arc::clone(&self.file), line: self.number, reason }
    }
}

/// Returns the names of the samples: their own IDs, after those of their families if these alone are not unique.
/// Also returns the notes with their other columns.
fn samples(mut fam: Lines) -> Result<(Vec<String>, String), FormatError> {
    let mut lines = Vec::new();
    while let Some(columns) = fam.next()? {
        lines.push(columns.join("\t"));
    }
    let are_unique =
        lines.iter().map(|line| line.split('\t').nth(1)).collect::<HashSet<_>>().len() == lines.len();
    let (mut names, mut notes) = (Vec::new(), String::new());
    for line in &lines {
        let [family, sample, ref rest @ ..] = Vec::from_iter(line.split('\t'))[..] else { continue };
        let name = if are_unique { sample.to_owned() } else { format!("{family}_{sample}") };
        notes.extend(
            (family != "0" || rest != UNKNOWN || !are_unique).then(|| Note::Family.line(&[&name, line])),
        );
        names.push(name);
    }
    Ok((names, notes))
}

/// Whether the last positions of numbered contigs show that 23 is the human X, and no autosome of another species.
fn is_human(ends: &HashMap<String, u64>) -> bool {
    let end = |name: &str| ends.get(name).copied();
    let is_numbered = ends.keys().all(|name| name.parse().is_ok_and(|number: u32| number <= 26));
    let has_short_last =
        end("26").is_some_and(|end| end <= 16_571) && end("23").is_some_and(|end| end > 1_000_000);
    let has_long_x = end("23").is_some_and(|end| (100_000_000..156_100_000).contains(&end))
        && end("22") < Some(51_400_000);
    is_numbered && (has_short_last || has_long_x)
}

/// Returns the header, and the number of variants.
fn header(mut bim: Lines, samples: &[String], notes: &str) -> Result<(String, u64), FormatError> {
    let (mut text, mut ends) = ("##fileformat=VCFv4.3\n".to_owned(), HashMap::<String, u64>::new());
    let (mut variants, mut excluded, mut has_distances) = (0, 0, false);
    while let Some([contig, _, distance, position, ..]) = bim.variant()? {
        let parsed = position.parse::<i64>().map_err(|_| format!("`{position}` is not a position"));
        has_distances |= is_distance(distance);
        match (parsed.map(|_| position.parse::<u64>()), ends.get_mut(contig)) {
            (Err(reason), _) => return Err(bim.wrong(reason)),
            (Ok(Err(_)), _) => excluded += 1,
            (Ok(Ok(position)), Some(end)) => *end = position.max(*end),
            (Ok(Ok(position)), None) => {
                text += &format!("##contig=<ID={contig}>\n");
                ends.insert(contig.to_owned(), position);
            }
        }
        variants += 1;
    }
    text.extend(is_human(&ends).then(|| format!("{}XY X=23 Y=24 MT=26\n", Karyotype::HEADER_KEY)));
    text.extend((excluded > 0).then(|| Note::Excluded.line(&[&excluded.to_string()])));
    text.extend(
        has_distances
            .then_some("##INFO=<ID=CM,Number=1,Type=Float,Description=\"Position in centimorgans\">\n"),
    );
    text += notes;
    text += "##INFO=<ID=PR,Number=0,Type=Flag,Description=\"REF is the second allele of a .bim, and may differ from the reference\">\n\
             ##FORMAT=<ID=GT,Number=1,Type=String,Description=\"Genotype\">\n\
             #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\t";
    Ok((text + &samples.join("\t") + "\n", variants))
}

fn is_distance(centimorgans: &str) -> bool {
    centimorgans.parse().is_ok_and(|value: f64| value != 0.0)
}

/// Reads the text.
pub(crate) struct AsVcf<R> {
    bed: BufReader<R>,
    bim: Lines,
    samples: usize,
    codes: Vec<u8>,
    /// The four columns of each byte of codes.
    columns: Vec<[[u8; 4]; 4]>,
    /// Present if the lines are packed; with the packed genotypes of the last one.
    packer: Option<(CallsBuilder, Vec<u8>)>,
    text: Cursor<Vec<u8>>,
}

impl<R: Read> AsVcf<R> {
    /// Opens the files beside a `bed` of this `path` and `size`. If it `may_pack`, the text has [packed lines](packed_line).
    pub(crate) fn open(bed: R, path: &Path, size: u64, may_pack: bool) -> Result<Self, FormatError> {
        let [bim, fam] = ["bim", "fam"].map(|extension| path.with_extension(extension));
        let (samples, notes) = samples(Lines::open(&fam)?)?;
        let (header, variants) = header(Lines::open(&bim)?, &samples, &notes)?;
        let (file, width): (Arc<str>, _) = (path.to_string_lossy().into(), samples.len().div_ceil(4));
        let expected = variants.saturating_mul(width as u64).saturating_add(MARK.len() as u64);
        if size != expected || samples.is_empty() {
            let reason = format!(
                "it has {size} bytes, but the {variants} variants of the .bim and the {} samples of the .fam need {expected}",
                samples.len()
            );
            return Err(FormatError::Container { file, place: "genotypes", offset: None, reason });
        }
        let mut bed = BufReader::with_capacity(1 << 20, bed);
        bed.read_exact(&mut [0; MARK.len()]).map_err(|source| FormatError::Io { file, source })?;
        let column = |code: usize| GENOTYPES.get(code & 3).map_or([0; 4], |&[a, b, c]| [b'\t', a, b, c]);
        let columns = (0..256).map(|byte| [0, 2, 4, 6].map(|shift| column(byte >> shift))).collect();
        let (bim, text) = (Lines::open(&bim)?, Cursor::new(header.into_bytes()));
        let packer = (may_pack && samples.len() >= packed_line::SAMPLES_MIN).then(Default::default);
        Ok(Self { bed, bim, samples: samples.len(), codes: vec![0; width], columns, packer, text })
    }

    /// Replaces the text by the next line, or by nothing for an excluded variant; returns false at the end.
    fn advance(&mut self) -> io::Result<bool> {
        self.text.set_position(0);
        let text = self.text.get_mut();
        text.clear();
        let Some([contig, id, distance, position, alternative, reference]) =
            self.bim.variant().map_err(io::Error::other)?
        else {
            return Ok(false);
        };
        self.bed.read_exact(&mut self.codes)?;
        if position.starts_with('-') {
            return Ok(true);
        }
        let (key, distance) = if is_distance(distance) { (";CM=", distance) } else { ("", "") };
        let known = |allele, unknown| if matches!(allele, "0" | ".") { unknown } else { allele };
        write!(
            text,
            "{contig}\t{position}\t{id}\t{}\t{}\t.\t.\tPR{key}{distance}\tGT",
            known(reference, "N"),
            known(alternative, ".")
        )?;
        if let Some((builder, packed)) = &mut self.packer {
            packed.clear();
            builder.finish_two_bits(
                GENOTYPES.each_ref().map(|text| &text[..]),
                &self.codes,
                self.samples,
                packed,
            );
            packed_line::put(packed, text);
        } else {
            let end = text.len() + 4 * self.samples;
            for columns in self.codes.iter().filter_map(|byte| self.columns.get(usize::from(*byte))) {
                text.extend_from_slice(columns.as_flattened());
            }
            text.truncate(end);
        }
        text.push(b'\n');
        Ok(true)
    }
}

impl<R: Read> Read for AsVcf<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.text.fill_buf()?.is_empty() && self.advance()? {}
        self.text.read(buffer)
    }
}
