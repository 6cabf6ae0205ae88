//! Files are read again by bigtools.

use std::io::Cursor;

use bigtools::{BigBedRead, BigWigRead};
use genomdb_genome::Contig;

use super::*;

/// Writes lines on the contigs `b` and `a`, of a million bases, and `unknown`.
fn written(format: BigFormat, lines: &[impl AsRef<str>]) -> io::Result<Cursor<Vec<u8>>> {
    let lengths = [("b", Some(1_000_000)), ("a", Some(1_000_000)), ("unknown", None)];
    let contigs = Contigs::new(lengths.map(|(name, length)| Contig { name: name.into(), length, md5: None }));
    let (contigs, directory, mut out) = (contigs.unwrap(), tempfile::tempdir()?, Vec::new());
    let file =
        BigFile { format, lines: (FeatureFormat::Bed, &[]), contigs: &contigs, directory: directory.path() };
    let mut writer = BigWriter::new(&mut out, file)?;
    for text in lines {
        let text = text.as_ref().replace(' ', "\t");
        let fields: Vec<_> = text.split('\t').collect();
        let (start, end) = (fields[1].parse().unwrap(), fields[2].parse().unwrap());
        writer.write(&Line { contig: contigs.id(fields[0]), start, end, text: text.as_bytes() })?;
    }
    writer.finish()?;
    Ok(Cursor::new(out))
}

#[test]
fn a_region_finds_a_long_feature_that_begins_before_short_ones() {
    // More blocks than one node of the index holds.
    let short = (1..270_000).map(|start| format!("b {start} {} short", start + 1));
    let lines: Vec<_> =
        ["b 0 900000 long".to_owned()].into_iter().chain(short).chain(["a 5 6 last".to_owned()]).collect();
    let mut file = BigBedRead::open(written(BigFormat::Bed, &lines).unwrap()).unwrap();
    for (contig, start, expected) in [("b", 800_000, "long"), ("a", 0, "last")] {
        let found = file.get_interval(contig, start, start + 10).unwrap();
        assert_eq!(found.map(|entry| entry.unwrap().rest).collect::<Vec<_>>(), [expected]);
    }
}

#[test]
fn only_columns_that_are_bed_are_declared_as_such() {
    for (rest, expected) in [
        ("", (3, 3)),
        (" x 0.5 +", (6, 4)),
        (" x 0 + 3.5 7 9 2", (10, 6)),
        (" x 0 + 10 20 255,0,0 1 10, 0, more", (13, 12)),
    ] {
        let file = BigBedRead::open(written(BigFormat::Bed, &[format!("a 10 20{rest}")]).unwrap()).unwrap();
        let header = &file.info().header;
        assert_eq!((header.field_count, header.defined_field_count), expected, "{rest}");
    }
}

#[test]
fn values_are_read_again() {
    let mut file =
        BigWigRead::open(written(BigFormat::Wig, &["b 0 5 0.1", "b 5 9 -3", "a 7 8 1e9"]).unwrap()).unwrap();
    let found = file.get_interval("b", 0, 100).unwrap().map(Result::unwrap);
    assert_eq!(
        found.map(|found| (found.start, found.end, found.value)).collect::<Vec<_>>(),
        [(0, 5, 0.1), (5, 9, -3.0)]
    );
}

#[test]
fn summaries_count_each_base_once_and_no_gap() {
    let values: Vec<_> =
        (0..400).map(|number| format!("b {} {} 3", number * 2000, number * 2000 + 10)).collect();
    let mut file = BigWigRead::open(written(BigFormat::Wig, &values).unwrap()).unwrap();
    let windows: Vec<_> = file.info().zoom_headers.iter().map(|level| level.reduction_level).collect();
    assert_eq!(windows, [6400, 25_600, 102_400, 409_600, 1_638_400]);
    for window in windows {
        let found =
            file.get_zoom_interval("b", 0, 1_000_000, window).unwrap().map(|found| found.unwrap().summary);
        assert_eq!(
            found.fold((0, 0.0), |all, own| (all.0 + own.bases_covered, all.1 + own.sum)),
            (4000, 12_000.0)
        );
    }
    let features = ["b 0 10", "b 2 4", "b 3 3", "b 5 20", "b 30 31", "a 1 2"];
    let all = BigBedRead::open(written(BigFormat::Bed, &features).unwrap()).unwrap().get_summary().unwrap();
    assert_eq!((all.bases_covered, all.sum, all.max_val, all.total_items), (22, 29.0, 2.0, 6));
}

#[test]
fn what_the_format_cannot_hold_is_named() {
    let cases: [(BigFormat, &[&str], &str); 8] = [
        (BigFormat::Wig, &["a 0 5 1", "a 4 9 1"], "record 2: start: a:4-9 overlaps"),
        (BigFormat::Wig, &["a 0 5 ."], "record 1: score: it is NULL"),
        (BigFormat::Wig, &["a 0 5 1e300"], "not a finite 32-bit number"),
        (BigFormat::Wig, &["a 5 5 1"], "the interval at 5 is empty"),
        (BigFormat::Bed, &["a 0 1000001"], "beyond contig `a` of 1000000 bases"),
        (BigFormat::Bed, &["unknown 0 1"], "the length of contig `unknown`"),
        (BigFormat::Bed, &["a 0 1 x", "a 1 2"], "the record has 3 columns, and the first one 4"),
        (BigFormat::Bed, &["a 0 1", "b 1 2"], "b:1-2 is out of order"),
    ];
    for (format, lines, expected) in cases {
        let error = written(format, lines).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
