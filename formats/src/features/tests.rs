//! Features come out of a file as they went in, whatever the format.

use std::io::Cursor;

use genomdb_genome::feature::FeatureFormat;

use super::*;
use crate::{FormatWarning, OnBadRecord};

fn source(text: &[u8]) -> Source {
    Source::Reader { name: "x".into(), reader: Box::new(Cursor::new(text.to_vec())) }
}

/// Reads a file: its format, its lines with their positions, and its warnings.
fn read(text: &[u8], tolerance: Tolerance) -> Result<(Survey, Lines, FeatureReader), String> {
    let options = OpenOptions::default();
    let survey = Survey::of(source(text), &options).map_err(|error| error.to_string())?;
    let mut reader = FeatureReader::open(source(text), &options, tolerance, survey.clone()).unwrap();
    let mut lines = Lines::default();
    // Batches of one line each.
    while reader.read_batch(&mut lines, 1).map_err(|error| error.to_string())? {}
    Ok((survey, lines, reader))
}

/// Writes the features of a file again.
fn again(text: &str) -> (FeatureFormat, String, usize) {
    let (survey, lines, _) = read(text.as_bytes(), Tolerance::default()).unwrap();
    let header = &survey.header.text;
    let (before, after) = header.split_at(header.iter().position(|byte| *byte == 0).unwrap_or(header.len()));
    let (mut out, mut odd) = (before.to_vec(), 0);
    for line in lines.iter() {
        let strings = columns(survey.format, &line);
        odd += usize::from(!strings.line.is_empty());
        let contig = line.contig.and_then(|id| survey.header.contigs.get(id));
        let contig = contig.map_or("", |contig| &*contig.name);
        put_line(survey.format, contig.as_bytes(), (line.start, line.end), &strings, &mut out);
        out.push(b'\n');
    }
    out.extend_from_slice(after.get(1..).unwrap_or_default());
    (survey.format, String::from_utf8(out).unwrap(), odd)
}

#[test]
fn a_file_comes_back_as_it_was() {
    use FeatureFormat::{Bed, BedGraph, Bedpe, Gff3, Gtf, NarrowPeak, Wiggle};
    for (format, odd, text) in [
        (Bed, 0, "chr1\t5\t9\nchr2\t0\t0\n"),
        (Bed, 0, "track name=x\n#c\nchr1\t5\t9\tn\t960\t+\t5\t9\t0\t1\t4\t0\n"),
        (Bed, 3, "chr1\t5\t9\t\t1\nchr1\t05\t9\nchr1\t5\t9\tn\t\n"),
        (Bed, 1, "chr1 5 9 name\n"),
        (Bed, 1, "chr1\t8e02\t900\n"),
        (Bed, 1, "chr1\t5\t9\n# between\n\nchr1\t6\t9\n# behind\n"),
        (Bed, 1, "chré\t5\t9\n"),
        (FeatureFormat::BedMethyl, 0, "chr1\t5\t6\tm\t4\t+\t5\t6\t255,0,0\t4 75.00 3 1 0 0 0 0 0\n"),
        (BedGraph, 0, "chr1\t0\t10\t0.50\nchr1\t10\t20\t1e3\n"),
        (NarrowPeak, 0, "chr1\t1\t2\tp\t0\t.\t5.1\t2\t-1\t3\n"),
        (Bedpe, 0, "chr1\t1\t9\tchr2\t5\t7\tpair\t1\t+\t-\nchr1\t1\t9\tchr2\t5\t7\n"),
        (Bedpe, 1, ".\t-1\t-1\tchr2\t5\t7\tpair\n"),
        (Wiggle, 1, "track type=wiggle_0\nfixedStep chrom=chr1 start=11 step=10 span=5\n1\n2.5\n1e-05\n"),
        (
            Wiggle,
            4,
            "variableStep chrom=chr1\n#c\n5 1\n9 2\n\nfixedStep chrom=chr2\n3\nvariableStep chrom=chr1 span=2\n5\t1\n",
        ),
        (Gff3, 0, "##gff-version 3\nchr1\tx\tgene\t1\t9\t.\t+\t.\tID=a;Note=b%2C\n"),
        (Gff3, 0, "chr1\tx\tgene\t1\t9\t0.1\t?\t0\tID=1\n##FASTA\n>chr1\nACGT\n"),
        (Gtf, 0, "#!genome GRCh38\nchr1\tx\tCDS\t1\t9\t.\t-\t2\tgene_id \"g\"; level 2;\n"),
    ] {
        assert_eq!(again(text), (format, text.to_owned(), odd));
    }
}

#[test]
fn blanks_around_a_score_and_a_strand_mean_nothing() {
    for text in ["chr1\t5\t9\tn \t7 \t+ \n", "chr1\tx\tgene\t6\t9\t 7\t+ \t.\tID=a; \n"] {
        let (survey, lines, reader) = read(text.as_bytes(), Tolerance::default()).unwrap();
        let line = lines.get(0);
        let strings = columns(survey.format, &line);
        assert_eq!((strings.score, strings.strand, reader.warnings().len()), (&b"7"[..], &b"+"[..], 0));
        assert_eq!(again(text).1, text);
    }
}

#[test]
fn positions_and_contigs_are_read() {
    let text = b"##gff-version 3\n##sequence-region chr2 1 99\nchr2\t.\tx\t1\t9\t.\t+\t.\t.\nchr10\t.\tx\t3\t3\t.\t+\t.\t.\nchr2\t.\tx\t4\t9\t.\t+\t.\t.\n";
    let (survey, lines, _) = read(text, Tolerance::default()).unwrap();
    let contigs: Vec<_> = survey.header.contigs.iter().map(|contig| (&*contig.name, contig.length)).collect();
    assert_eq!(contigs, [("chr2", Some(99)), ("chr10", None)]);
    let loci: Vec<_> = lines.iter().map(|line| (line.contig.unwrap().0, line.start, line.end)).collect();
    assert_eq!(loci, [(0, 0, 9), (1, 2, 3), (0, 3, 9)]);
}

#[test]
fn mistakes_name_line_and_column() {
    for (text, expected) in [
        ("chr1\t5\t9\nchr1\t5\tx\n", "x: record 2: end: `x` is not a valid position"),
        ("chr1\t5\t9\nchr1\t5\n", "x: record 2: end: it is missing"),
        ("chr1\t5\t9\nchr1\t-1\t4\n", "x: record 2: start: -1 is less than 0"),
        ("chr1\t5\t9\nchr1\t9\t5\n", "x: record 2: end: the feature ends at 5, before its start at 9"),
        ("c\t.\tx\t1\t9\t.\t+\t.\t\nc\t.\tx\t0\t9\t.\t+\t.\t\n", "x: record 2: start: 0 is less than 1"),
        ("chr1\t5\t9\n\t5\t9\n", "x: record 2: chrom: it is empty"),
    ] {
        assert_eq!(
            read(text.as_bytes(), Tolerance::default()).map(drop).unwrap_err(),
            format!("{expected} (line 2)")
        );
        let skip = Tolerance { on_bad_record: OnBadRecord::Skip, strict: false };
        let (_, lines, mut reader) = read(text.as_bytes(), skip).unwrap();
        assert_eq!((lines.len(), reader.take_rejected().len()), (1, 1), "{text}");
    }
    let (_, _, reader) = read(b"chr1 5 9\nchr1 6 9\n", Tolerance::default()).unwrap();
    assert_eq!(
        reader.warnings()[0].to_string(),
        "record 1: columns: spaces separate them, not tabs (and once more)"
    );
    let (_, _, reader) = read(b"chr1\t5\t9\tcaf\xe9\n", Tolerance::default()).unwrap();
    assert_eq!(
        reader.warnings()[0].to_string(),
        "record 1: text: it is not UTF-8, and `\u{fffd}` replaces the invalid bytes"
    );
    let strict = Tolerance { strict: true, ..Tolerance::default() };
    assert!(read(b"chr1 5 9\n", strict).is_err());
    let (_, lines, reader) = read(b"chr1\t8e+02\t900\tn\thigh\n", Tolerance::default()).unwrap();
    assert_eq!(lines.get(0).start, 800);
    let warnings: Vec<_> = reader.warnings().iter().map(FormatWarning::to_string).collect();
    assert_eq!(
        warnings,
        [
            "record 1: start: `8e+02` has an exponent",
            "record 1: score: `high` is not a valid number, and read as NULL"
        ]
    );
}

#[test]
fn a_declaration_positions_the_values_after_it() {
    let text = "fixedStep chrom=chr1 start=11 step=10 span=5\n1\n2\nvariableStep chrom=chr2\n7 1\n";
    let (survey, lines, _) = read(text.as_bytes(), Tolerance::default()).unwrap();
    assert_eq!(survey.header.contigs.iter().count(), 2);
    let loci: Vec<_> = lines.iter().map(|line| (line.contig.unwrap().0, line.start, line.end)).collect();
    assert_eq!(loci, [(0, 10, 15), (0, 20, 25), (1, 6, 7)]);
    for (text, expected) in [
        ("fixedStep start=1\n1\n", "the declaration has none"),
        ("fixedStep chrom=1 step=0\n1\n", "`0` is not a positive integer"),
        ("variableStep chrom=1\n1\n", "is not a valid value"),
    ] {
        let error = read(text.as_bytes(), Tolerance::default()).map(drop).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_damaged_bigwig_is_an_error() {
    let bytes = include_bytes!("../../../tests/sql/data/signal.bw");
    let records = |bytes: &[u8]| read(bytes, Tolerance::default()).map(|(_, lines, _)| lines.len());
    assert_eq!(records(bytes), Ok(6));
    // The last bytes only repeat the magic number.
    for length in 0..bytes.len() - 4 {
        assert!(records(&bytes[..length]).is_err(), "{length}");
    }
    // The root of the index of blocks becomes an inner node that is its own child.
    let root = u64::from_le_bytes(*bytes[24..].first_chunk().unwrap()) + 48;
    let (mut cyclic, at) = (bytes.to_vec(), root as usize);
    cyclic[at..at + 4].copy_from_slice(&[0, 0, 1, 0]);
    cyclic[at + 20..at + 28].copy_from_slice(&root.to_le_bytes());
    assert_eq!(records(&cyclic), Err("x: bigWig or bigBed: its parts overlap".to_owned()));
}
