//! Detects the format of a file from its first bytes. Its extension decides only where these leave a doubt.

use std::io::Read;

use flate2::read::MultiGzDecoder;
use genomdb_genome::feature::FeatureFormat;

use crate::{
    FileType, FormatError, ReadOptions, Source, batches::STREAM_MARK, bgzf, byte_stream::Compression,
    error::printable, features, sequences::is_fastq, source::Input, tabular::Dialect, text, text::TextError,
};

/// The format of a file, as its content tells.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
#[display(rename_all = "UPPERCASE")]
pub enum Format {
    /// SAM text, plain, gzip or BGZF.
    Sam,
    /// BAM.
    Bam,
    /// CRAM.
    Cram,
    /// BED, GFF3 or another format of features, plain, gzip or BGZF.
    #[display("{}", _0.name())]
    Features(FeatureFormat),
    /// VCF text, plain, gzip or BGZF.
    Vcf,
    /// BCF.
    Bcf,
    /// FASTA, plain, gzip or BGZF.
    Fasta,
    /// FASTQ, plain, gzip or BGZF.
    Fastq,
    /// A tabular file whose columns a comma, a semicolon or a bar divides, plain, gzip or BGZF.
    Csv,
    /// A tabular file whose columns a tab divides, plain, gzip or BGZF.
    Tsv,
    /// A workbook of Excel.
    Xlsx,
    /// Parquet.
    #[display("Parquet")]
    Parquet,
    /// JSON lines, plain, gzip or BGZF.
    #[display("JSON lines")]
    Json,
    /// An Arrow file, which is also called Feather, or a stream of record batches.
    #[display("Arrow")]
    Arrow,
}

/// A BGZF block is at most 64 KiB; two are enough to see past an empty first one.
pub(crate) const PEEKED_BYTES: usize = 128 << 10;

/// Inflated bytes that the decision looks at: a file may begin with many comments.
const LOOKED_AT_BYTES: u64 = 1 << 20;

/// Inflated bytes that are enough for a file that begins with the mark of its format.
const MARK_BYTES: u64 = 64;

/// Inflated bytes within which the first chain of a chain file begins.
const CHAIN_BYTES: usize = 16 << 10;

const ZSTD_MARK: &[u8] = b"\x28\xb5\x2f\xfd";

/// The first bytes of other files, with the names of their formats.
const OTHERS: [(&[u8], &str); 20] = [
    (
        &crate::plink::MARK,
        "genotypes of PLINK, which must be loaded by their path, with the extension `.bed` and a .bim and .fam beside them; on a server, use COPY … FROM",
    ),
    (b"\x6c\x1b", "genotypes in another layout of PLINK; convert them with plink2 --make-bed"),
    (b"BAI\x01", "a BAI index"),
    (b"CSI\x01", "a CSI index"),
    (b"TBI\x01", "a tabix index"),
    (b"BCF\x04", "BCF of version 1"),
    (b"PK\x03\x04", "a ZIP archive"),
    (b"\xd0\xcf\x11\xe0", "an old or encrypted workbook; save it as XLSX or CSV"),
    (b"\x88\x8f\xfc\x26", "a big-endian bigWig"),
    (b"\x87\x89\xf2\xeb", "a big-endian bigBed"),
    (b"BZh", "bzip2"),
    (b"\xfd7zXZ\0", "xz"),
    (ZSTD_MARK, "zstd within other compression"),
    (b"\x89HDF", "HDF5"),
    (b".sff", "SFF"),
    (b"%PDF", "PDF"),
    (b"<", "markup, perhaps an error page"),
    (b"[{", "a JSON array; write each object on a line of its own, as `jq -c '.[]'` does"),
    (b"[\n", "a JSON array; write each object on a line of its own, as `jq -c '.[]'` does"),
    (b"\x1f\x8b", "gzip within gzip"),
];

/// Returns the format of a source.
///
/// # Errors
///
/// If it cannot be read, or is of no known format.
pub fn format_of(source: Source) -> Result<Format, FormatError> {
    detect(&mut Input::open(source)?).map(|(_, format)| format)
}

/// Returns the format in which a source is read with these options.
///
/// # Errors
///
/// As [`format_of`].
pub fn format_with(source: Source, options: &ReadOptions) -> Result<Format, FormatError> {
    detect_with(&mut Input::open(source)?, options).map(|(_, format)| format)
}

/// Looks at the first bytes of a source, which stay to be read.
pub(crate) fn detect(input: &mut Input) -> Result<(Compression, Format), FormatError> {
    detect_with(input, &ReadOptions::default())
}

pub(crate) fn detect_with(
    input: &mut Input,
    options: &ReadOptions,
) -> Result<(Compression, Format), FormatError> {
    let first = input.peek(PEEKED_BYTES)?;
    if let Some(format) = features::big::format_of(&first) {
        let requested = options.format.and_then(Format::features).filter(|requested| requested.is_bed());
        return Ok((Compression::None, Format::Features(requested.unwrap_or(format))));
    }
    let unknown = |found: String| FormatError::UnknownFormat { file: input.name.clone(), found };
    let extension = extension(&input.name);
    let known = |first: &[u8]| options.choose(known(first, &extension));
    let compression = compression_of(&first);
    if matches!(compression, Compression::None) {
        let format = known(&first).ok_or_else(|| unknown(describe(&first)))?;
        return Ok((Compression::None, format));
    }

    let mut inflated = Vec::new();
    // The peeked bytes end anywhere: an error after some bytes is no fault of the file.
    let (decoder, name): (Box<dyn Read>, _) = match compression {
        Compression::Zstd => (
            Box::new(zstd::Decoder::new(first.as_slice()).map_err(|error| unknown(error.to_string()))?),
            "zstd",
        ),
        _ => (Box::new(MultiGzDecoder::new(first.as_slice())), "gzip"),
    };
    let mut inflating = decoder.take(MARK_BYTES);
    let mut result = inflating.read_to_end(&mut inflated);
    if result.is_ok() && marked(&text::unmarked(&inflated)).is_none() {
        inflating.set_limit(LOOKED_AT_BYTES);
        result = inflating.read_to_end(&mut inflated);
    }
    match (known(&inflated), result) {
        (_, Err(error)) if inflated.is_empty() => Err(unknown(format!("damaged {name} ({error})"))),
        (Some(format @ (Format::Cram | Format::Xlsx | Format::Parquet | Format::Arrow)), _) => {
            Err(unknown(format!("{format} within {name}; decompress it first")))
        }
        (Some(format), _) => Ok((compression, format)),
        (None, _) => Err(unknown(format!("{} (within {name})", describe(&inflated)))),
    }
}

/// Returns some KiB of the text that begins with these bytes, which may be compressed.
pub(crate) fn first_text(first: &[u8]) -> Vec<u8> {
    let reader: Box<dyn Read> = match compression_of(first) {
        Compression::None => Box::new(first),
        Compression::Zstd => {
            zstd::Decoder::new(first).map_or(Box::new(std::io::empty()), |decoder| Box::new(decoder))
        }
        _ => Box::new(MultiGzDecoder::new(first)),
    };
    let mut inflated = Vec::new();
    // Damage is reported by the reader of the whole file.
    drop(reader.take(CHAIN_BYTES as u64).read_to_end(&mut inflated));
    text::unmarked(&inflated).into_owned()
}

pub(crate) fn compression_of(first: &[u8]) -> Compression {
    match first.starts_with(b"\x1f\x8b") {
        true if bgzf::is_bgzf(first) => Compression::Bgzf,
        true => Compression::Gzip,
        false if first.starts_with(ZSTD_MARK) => Compression::Zstd,
        false => Compression::None,
    }
}

/// Returns the format of a file that begins with its mark.
fn marked(first: &[u8]) -> Option<Format> {
    let marks = [
        (b"BAM\x01".as_slice(), Format::Bam),
        (b"CRAM", Format::Cram),
        (b"BCF\x02", Format::Bcf),
        (b"##fileformat=VCF", Format::Vcf),
        (b"PAR1", Format::Parquet),
        (b"ARROW1", Format::Arrow),
        (&STREAM_MARK, Format::Arrow),
    ];
    marks.into_iter().find(|(mark, _)| first.starts_with(mark)).map(|(_, format)| format)
}

/// Returns the extension of a file name in lower case, without that of its compression.
pub(crate) fn extension(name: &str) -> String {
    let name = name.to_lowercase();
    let name = [".gz", ".bgz", ".zst"].iter().find_map(|suffix| name.strip_suffix(suffix)).unwrap_or(&name);
    name.rsplit_once('.').map_or("", |(_, extension)| extension).to_owned()
}

/// Whether the extension of a file name is that of a format of features.
pub fn is_named_as_features(name: &str) -> bool {
    named_features(&extension(name)).is_some()
}

/// Returns the text format of features that a file extension names.
fn named_features(extension: &str) -> Option<FeatureFormat> {
    FileType::of_extension(extension).filter(|known| known.big.is_none())?.format.features()
}

fn known(first: &[u8], extension: &str) -> Option<Format> {
    let first = &*text::unmarked(first);
    if let Some(format) = marked(first) {
        return Some(format);
    }
    // The parts of a workbook have names such as `xl/workbook.xml`.
    if first.starts_with(b"PK\x03\x04") && memchr::memmem::find(first, b"xl/").is_some() {
        return Some(Format::Xlsx);
    }
    let of_extension = FileType::of_extension(extension).map(|known| known.format);
    if first.is_empty() && matches!(of_extension, Some(Format::Fasta | Format::Fastq)) {
        return of_extension;
    }
    let text = first.trim_ascii_start();
    if text.strip_prefix(b"{").is_some_and(|rest| rest.trim_ascii_start().starts_with(b"\"")) {
        return Some(Format::Json);
    }
    if text.starts_with(b">") {
        return Some(Format::Fasta);
    }
    let mut lines = first.split(|&byte| byte == b'\n');
    let line = lines.next()?;
    let cut_off = lines.next().is_none();
    let named = named_features(extension);
    if is_sam_header_line(line) && features::is_interval_list(first, named) {
        return Some(Format::Features(FeatureFormat::IntervalList));
    }
    if is_sam_header_line(line) || is_sam_record_start(line, cut_off) {
        return Some(Format::Sam);
    }
    if is_fastq(first) {
        return Some(Format::Fastq);
    }
    if features::chain::is_chain(first.get(..CHAIN_BYTES).unwrap_or(first)) {
        return Some(Format::Features(FeatureFormat::Bedpe));
    }
    let one_column =
        || Dialect::detect_one_column(first).filter(|_| matches!(extension, "csv" | "tsv" | "txt" | "list"));
    let table =
        || Dialect::detect(first).or_else(one_column).filter(|_| !is_other(first)).map(Dialect::format);
    features::format_of(first, named).map(Format::Features).or_else(table)
}

/// Tells whether a text is of a format that is known by its first bytes.
fn is_other(first: &[u8]) -> bool {
    // A VCF without its first line, or a damaged GFF3, must not pass as a tabular file.
    let definitions =
        [&b"##INFO=<"[..], b"##FORMAT=<", b"##contig=<", b"##FILTER=<", b"##fileformat", b"##gff-version"];
    first.starts_with(b"@")
        || first.starts_with(b"##")
            && definitions.iter().any(|line| memchr::memmem::find(first, line).is_some())
        || OTHERS.iter().any(|(magic, _)| first.starts_with(magic))
}

/// Tells whether a line begins with `@HD`, `@SQ`, `@RG`, `@PG` or `@CO`, and a tab, as no read of a FASTQ
/// file does.
fn is_sam_header_line(line: &[u8]) -> bool {
    match line {
        [b'@', a, b] | [b'@', a, b, b'\t' | b'\r', ..] => {
            [b"HD", b"SQ", b"RG", b"PG", b"CO"].contains(&&[*a, *b])
        }
        _ => false,
    }
}

/// Tells whether a line has the fields of a record; if it is cut off, QUAL may be missing.
fn is_sam_record_start(line: &[u8], cut_off: bool) -> bool {
    let number = |field: &[u8]| !field.is_empty() && field.iter().all(u8::is_ascii_digit);
    let fields: Vec<&[u8]> = line.split(|&byte| byte == b'\t').take(12).collect();
    match fields.as_slice() {
        // The strand of a BED12 whose names are numbers.
        [_, _, _, _, _, b"+" | b"-" | b".", ..] => false,
        // BLAST has counts in place of CIGAR and SEQ.
        [_, _, _, _, _, gaps, _, _, _, end, ..] if number(gaps) && number(end) => false,
        [_, flag, _, position, mapping_quality, _, _, mate_position, template_length, _, rest @ ..] => {
            let template_length = template_length.strip_prefix(b"-").unwrap_or(template_length);
            (cut_off || !rest.is_empty())
                && [flag, position, mapping_quality, mate_position].into_iter().all(|field| number(field))
                && number(template_length)
        }
        _ => false,
    }
}

fn describe(first: &[u8]) -> String {
    if first.is_empty() {
        return "the file is empty".to_owned();
    }
    if let Err(error @ (TextError::Unmarked | TextError::Utf32)) = text::decode(first) {
        return format!("found text, but {error}");
    }
    let first = &*text::unmarked(first);
    if let Some((_, what)) = OTHERS.iter().find(|(magic, _)| first.starts_with(magic)) {
        return format!("found {what}");
    }
    let line = first.split(|&byte| byte == b'\n').next().unwrap_or_default();
    let line = line.get(..40).unwrap_or(line);
    match first {
        [b'@', ..] if first.is_ascii() => {
            format!("found a malformed SAM header: `{}`", printable(line))
        }
        _ if line.iter().all(|&byte| byte == b'\t' || byte == b'\r' || byte >= b' ') => {
            format!("found text that starts with `{}`", printable(line))
        }
        _ => format!("found bytes that start with `{}`", printable(first.get(..8).unwrap_or(first))),
    }
}

#[cfg(test)]
mod tests {
    use expect_test::{Expect, expect};

    use super::*;

    fn check(bytes: &[u8], expected: Expect) {
        let reader = Box::new(std::io::Cursor::new(bytes.to_vec()));
        let mut input = Input::open(Source::Reader { name: "x".into(), reader }).unwrap();
        let found = match detect(&mut input) {
            Ok((compression, format)) => format!("{compression:?} {format}"),
            Err(error) => error.to_string(),
        };
        expected.assert_eq(&found);
        let mut all = Vec::new();
        input.read_to_end(&mut all).unwrap();
        assert_eq!(all, bytes, "peeking takes nothing away");
    }

    #[test]
    fn tells_by_content() {
        check(b"", expect!["x: unsupported format: the file is empty"]);
        check(b"BAM\x01\0\0\0\0\0\0\0\0", expect!["None BAM"]);
        check(b"CRAM\x03\x01", expect!["None CRAM"]);
        check(b"@HD\tVN:1.6\r\n", expect!["None SAM"]);
        check(b"@CO", expect!["None SAM"]);
        check(b"a\t4\t*\t0\t0\t*\t*\t0\t0\t*\t*", expect!["None SAM"]);
        check(b"a\t4\t*\t0\t0\t*\t*\t0\t0\tACGTACGTACGTACGTACGTACGT", expect!["None SAM"]);
        check(b"@read\nACGT\n+\nIIII\n", expect!["None FASTQ"]);
        check(b"\n@read 1\r\nACG", expect!["None FASTQ"]);
        check(
            b"@HD VN:1.6\n@SQ SN:1 LN:2\n",
            expect!["x: unsupported format: found a malformed SAM header: `@HD VN:1.6`"],
        );
        check(b"\n>chr1 a\tb\nACGT\n", expect!["None FASTA"]);
        check(b"chr1\t1\t2\n", expect!["None BED"]);
        check(b"chr1\t1\n", expect!["None TSV"]);
        check(b"chr1 1\n", expect![[r"x: unsupported format: found text that starts with `chr1 1`"]]);
        check(b"##fileformat=VCFv4.3\n", expect!["None VCF"]);
        check(b"BCF\x02\x02", expect!["None BCF"]);
        check(b" { \"a\": 1, \"b\": 2 }\n", expect!["None JSON lines"]);
        check(b"PK\x03\x04", expect!["x: unsupported format: found a ZIP archive"]);
        check(b"\x1f\x8b", expect!["x: unsupported format: damaged gzip (unexpected end of file)"]);
        check(b"\xef\xbb\xbf@HD\tVN:1.6\n", expect!["None SAM"]);
        check(b"\xfe\xff\0@\0H\0D\0\t", expect!["None SAM"]);
        check(
            b"@\0H\0D\0\t\0",
            expect![
                "x: unsupported format: found text, but it looks like UTF-16 without a byte-order mark; \
                 save the text as UTF-8"
            ],
        );
        check(b"\xff\xfec\0h\0r\0", expect!["x: unsupported format: found text that starts with `chr`"]);
        check(b"\0\0\0", expect![[r"x: unsupported format: found bytes that start with `\x00\x00\x00`"]]);
    }
}
