//! Sequences: every field as it appears in the file, and the text written again.

use std::io::Cursor;

use proptest::prelude::*;

use super::{text::put_sequence, *};

/// Reads a file: its sequences, and their warnings.
fn read(text: &[u8], strict: bool) -> Result<(Vec<Sequence>, Vec<String>), String> {
    let source = Source::Reader { name: "x".into(), reader: Box::new(Cursor::new(text.to_vec())) };
    let tolerance = Tolerance { strict, ..Tolerance::default() };
    let reader = SequenceReader::open(source, &OpenOptions::default(), tolerance);
    let mut reader = reader.map_err(|error| error.to_string())?;
    let mut sequences = Vec::new();
    while reader.next().map_err(|error| error.to_string())? {
        sequences.push(reader.sequence.clone());
    }
    Ok((sequences, reader.warnings().iter().map(ToString::to_string).collect()))
}

fn written(sequences: &[Sequence]) -> String {
    let mut out = Vec::new();
    sequences.iter().for_each(|own| {
        put_sequence(
            [
                Some(&own.name),
                own.description.as_deref(),
                Some(&own.bases),
                own.qualities.as_deref(),
                own.lines.as_deref(),
            ],
            &mut out,
        )
    });
    String::from_utf8(out).unwrap()
}

#[test]
fn a_sequence_has_its_name_its_bases_and_its_lines() {
    let text = ">chr1 first one\nACGTNN\nacgtRY\nAC\n>2\nAC*-\n>empty\n>odd\t x\nAC\nACGT\n\nA\n";
    let (sequences, messages) = read(text.as_bytes(), true).unwrap();
    let shown = sequences.iter().map(|sequence| {
        let Sequence { name, description, bases, lines, .. } = sequence;
        (name.as_str(), description.as_deref(), bases.as_str(), lines.as_deref())
    });
    let expected = [
        ("chr1", Some("first one"), "ACGTNNacgtRYAC", Some("6")),
        ("2", None, "AC*-", None),
        ("empty", None, "", None),
        ("odd", Some("\t x"), "ACACGTA", Some("2x1,4x1,0x1,1x1")),
    ];
    assert_eq!(shown.collect::<Vec<_>>(), expected);
    assert_eq!((written(&sequences).as_str(), messages.len()), (text, 0));
}

#[test]
fn reads_have_a_quality_for_each_base() {
    let text = "@r1/1 1:N:0\nACGT\n+r1/1 1:N:0\n@+II\n@r2\nACGT\nAC\n+\n@III\nII\n@r3\n\n+\n\n@r4\nN\n+\n!\n";
    let (sequences, messages) = read(text.as_bytes(), true).unwrap();
    let qualities = sequences.iter().map(|read| (read.qualities.as_deref().unwrap(), read.lines.as_deref()));
    let expected = [("@+II", Some("+")), ("@IIIII", Some("4")), ("", None), ("!", None)];
    assert_eq!(qualities.collect::<Vec<_>>(), expected);
    assert_eq!((written(&sequences).as_str(), messages.len()), (text, 0));
}

#[test]
fn warnings_are_counted_and_a_strict_reader_refuses_them() {
    for (text, expected, messages) in [
        (&b"> a\nAC GT \n"[..], ">a\nACGT\n", "record 1: name: leading whitespace is ignored"),
        (
            b">a M\xfcller\nAC\n",
            ">a Müller\nAC\n",
            "record 1: name: it is not UTF-8, and read as Windows-1252",
        ),
        (b"@a\nAC\n+b\nII\n", "@a\nAC\n+\nII\n", "record 1: +: `b` differs from the name, and is ignored"),
        (
            b"@a\nAC\n+\nII\n\n@b\nA\n+\nI",
            "@a\nAC\n+\nII\n@b\nA\n+\nI\n",
            "record 2: name: a blank line appears before it",
        ),
        (
            b"@a\nACG\nT\n+\nII\nII\n",
            "@a\nACG\nT\n+\nIII\nI\n",
            "record 1: qualities: their lines are wrapped",
        ),
    ] {
        let (sequences, found) = read(text, false).unwrap();
        assert_eq!(written(&sequences), expected);
        assert!(found[0].starts_with(messages), "{found:?}");
        assert!(read(text, true).is_err());
    }
}

#[test]
fn what_is_no_sequence_is_an_error() {
    for (text, expected) in [
        (&b">a\nAC\n>b\nA\x01C\n"[..], "x: record 2: sequence: `\\x01` is not allowed there"),
        (b"@a\nACGT\n+\nIII\n@b\nA\n+\nI\n", "x: record 1 (read `a`): qualities: 3 for 4 bases"),
        (b"@a\nAC\n+\nIII\n", "x: record 1 (read `a`): qualities: 3 for 2 bases"),
        (b"@a\nAC\n+\nII\nb\nA\n+\nI\n", "x: record 2: name: its line begins with `b`, not with `@`"),
        (b"@a\nAC\n+\nII\n@b\nACG\n", "x: truncated: the file ends within record 2, `b`"),
        (b"@a\nAC\n@b\nA\n+\nI\n", "x: record 1 (read `a`): sequence: `@` is not allowed there"),
        (b"@a\nAC\n+\n", "x: truncated: the file ends within record 1, `a`"),
    ] {
        assert_eq!(read(text, false).unwrap_err(), expected);
    }
}

proptest! {
    #[test]
    fn any_sequences_come_back(
        reads in any::<bool>(),
        records in prop::collection::vec(
            ("[!-~]{1,5}", prop::option::of("[ -~]{0,9}"), prop::collection::vec("[A-Za-z*]{1,7}", 1..5), any::<bool>()),
            1..9,
        ),
    ) {
        let mut text = String::new();
        for (name, description, lines, repeats) in records {
            let header = format!("{name}{}", description.map(|text| format!(" {text}")).unwrap_or_default());
            let bases = lines.join("\n");
            text += &if reads {
                let qualities = bases.replace(|letter| letter != '\n', "I");
                format!("@{header}\n{bases}\n+{}\n{qualities}\n", if repeats { &header } else { "" })
            } else {
                format!(">{header}\n{bases}\n")
            };
        }
        let (sequences, _) = read(text.as_bytes(), true).map_err(TestCaseError::fail)?;
        prop_assert_eq!(written(&sequences), text);
    }
}

#[test]
fn what_cannot_be_read_is_rejected_with_its_lines() {
    let text = b"@a\nACGT\n+\nII\n@b\nAC\n+\nII\n@c x\nA\x01C\n+\n@II\n@d\nA\n+\nI\n@e\nAC\n+\n";
    let source = Source::Reader { name: "x".into(), reader: Box::new(Cursor::new(text.to_vec())) };
    let tolerance = Tolerance { on_bad_record: OnBadRecord::Skip, ..Tolerance::default() };
    let mut reader = SequenceReader::open(source, &OpenOptions::default(), tolerance).unwrap();
    let mut names = Vec::new();
    while reader.next().unwrap() {
        names.push(reader.sequence.name.clone());
    }
    assert_eq!(names, ["b", "d"]);
    let rejected = reader.take_rejected();
    let shown = rejected.iter().map(|record| (record.record, record.reason.as_str(), record.text.as_deref()));
    let expected = [
        (1, "qualities: 2 for 4 bases", Some("@a\nACGT\n+\nII")),
        (3, "sequence: `\\x01` is not allowed there", Some("@c x\nA\\x01C\n+\n@II")),
        (5, "truncated: the file ends within record 5, `e`", None),
    ];
    assert_eq!(shown.collect::<Vec<_>>(), expected);
}
