//! A `.bed` with its `.bim` and `.fam` as the text of a VCF.

use std::{
    collections::HashSet,
    fs::File,
    io::{self, BufRead as _, BufReader, Cursor, Read, Write as _},
    os::unix::fs::FileExt as _,
    path::Path,
    sync::Arc,
};

use super::{GENOTYPES, MARK};
use crate::FormatError;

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

    /// Returns the six columns of the next line that is not empty.
    fn next(&mut self) -> Result<Option<[&str; 6]>, FormatError> {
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
        columns
            .try_into()
            .map(Some)
            .map_err(|all: Vec<_>| self.wrong(format!("it has {} columns, not 6", all.len())))
    }

    fn wrong(&self, reason: String) -> FormatError {
        FormatError::Sheet { file: Arc::clone(&self.file), line: self.number, reason }
    }
}

/// Returns the names of the samples: their own IDs, after those of their families if these alone are not unique.
fn samples(mut fam: Lines) -> Result<Vec<String>, FormatError> {
    let mut ids = Vec::new();
    while let Some([family, sample, ..]) = fam.next()? {
        ids.push((family.to_owned(), sample.to_owned()));
    }
    let are_unique = ids.iter().map(|(_, sample)| sample).collect::<HashSet<_>>().len() == ids.len();
    Ok(ids
        .into_iter()
        .map(|(family, sample)| if are_unique { sample } else { format!("{family}_{sample}") })
        .collect())
}

/// Returns the header, and the number of variants.
fn header(mut bim: Lines, samples: &[String]) -> Result<(String, u64), FormatError> {
    let (mut text, mut contigs, mut variants) = ("##fileformat=VCFv4.3\n".to_owned(), HashSet::new(), 0);
    while let Some([contig, _, _, position, ..]) = bim.next()? {
        if position.parse::<u64>().is_err() {
            let reason = format!("`{position}` is not a position");
            return Err(bim.wrong(reason));
        }
        if !contigs.contains(contig) {
            text += &format!("##contig=<ID={contig}>\n");
            contigs.insert(contig.to_owned());
        }
        variants += 1;
    }
    text += "##INFO=<ID=PR,Number=0,Type=Flag,Description=\"REF is the second allele of a .bim, and may differ from the reference\">\n\
             ##FORMAT=<ID=GT,Number=1,Type=String,Description=\"Genotype\">\n\
             #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\t";
    Ok((text + &samples.join("\t") + "\n", variants))
}

/// Reads the text.
pub(crate) struct AsVcf<R> {
    bed: BufReader<R>,
    bim: Lines,
    samples: usize,
    codes: Vec<u8>,
    /// The four columns of each byte of codes.
    columns: Vec<[[u8; 4]; 4]>,
    text: Cursor<Vec<u8>>,
}

impl<R: Read> AsVcf<R> {
    /// Opens the files beside a `bed` of this `path` and `size`.
    pub(crate) fn open(bed: R, path: &Path, size: u64) -> Result<Self, FormatError> {
        let [bim, fam] = ["bim", "fam"].map(|extension| path.with_extension(extension));
        let samples = samples(Lines::open(&fam)?)?;
        let (header, variants) = header(Lines::open(&bim)?, &samples)?;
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
        Ok(Self { bed, bim, samples: samples.len(), codes: vec![0; width], columns, text })
    }

    /// Replaces the text by the next line, or by nothing at the end.
    fn advance(&mut self) -> io::Result<()> {
        self.text.set_position(0);
        let text = self.text.get_mut();
        text.clear();
        let Some([contig, id, _, position, alternative, reference]) =
            self.bim.next().map_err(io::Error::other)?
        else {
            return Ok(());
        };
        let known = |allele, unknown| if matches!(allele, "0" | ".") { unknown } else { allele };
        write!(
            text,
            "{contig}\t{position}\t{id}\t{}\t{}\t.\t.\tPR\tGT",
            known(reference, "N"),
            known(alternative, ".")
        )?;
        self.bed.read_exact(&mut self.codes)?;
        let end = text.len() + 4 * self.samples;
        for columns in self.codes.iter().filter_map(|byte| self.columns.get(usize::from(*byte))) {
            text.extend_from_slice(columns.as_flattened());
        }
        text.truncate(end);
        text.push(b'\n');
        Ok(())
    }
}

impl<R: Read> Read for AsVcf<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.text.fill_buf()?.is_empty() {
            self.advance()?;
        }
        self.text.read(buffer)
    }
}
