//! References: pieces with positions, digests as samtools and refget compute them, and the text as it was.

use std::{collections::HashMap, io::Cursor};

use genomdb_genome::Lines;

use super::*;

/// The contig, the start and the bases of each piece.
type Pieces = Vec<(u32, i64, String)>;

fn read(text: &str, strict: bool) -> Result<(Header, Pieces), FormatError> {
    let source = |_| Source::Reader { name: "x.fa".into(), reader: Box::new(Cursor::new(text.to_owned())) };
    let tolerance = Tolerance { strict, ..Tolerance::default() };
    let mut reader = AssemblyReader::open(source, &OpenOptions::default(), tolerance, &Aliases::default())?;
    let (mut pieces, mut lines) = (Vec::new(), Lines::default());
    while reader.read_batch(&mut lines, 1 << 16)? {}
    for index in 0..lines.len() {
        let line = lines.get(index);
        assert_eq!(line.end - line.start, line.text.len() as i64);
        let bases = String::from_utf8(line.text.to_vec()).unwrap();
        pieces.push((line.contig.unwrap().0, line.start, bases));
    }
    Ok((reader.header().clone(), pieces))
}

#[test]
fn sequences_are_cut_and_come_back() {
    let long = "ACGTn".repeat(PIECE_BASES / 5 * 2 + 3);
    let wrapped = |width: usize| {
        long.as_bytes().chunks(width).map(|line| format!("{}\n", str::from_utf8(line).unwrap())).collect()
    };
    for bases in [format!("{long}\n"), wrapped(60), wrapped(PIECE_BASES)] {
        let text = format!(">chr1 the first\n{bases}>empty\n>2\tx y\nacgt\nAC\n");
        let (header, pieces) = read(&text, true).unwrap();
        let mut by_name: HashMap<String, String> = HashMap::new();
        for (contig, start, bases) in &pieces {
            let whole = by_name.entry(header.contigs.get(ContigId(*contig)).unwrap().name.to_string());
            let whole = whole.or_default();
            assert_eq!(whole.len() as i64, *start);
            whole.push_str(bases);
        }
        assert_eq!(by_name["chr1"], long);
        assert_eq!(pieces.len(), 4);
        let mut again = Vec::new();
        let bases = |name: &str, range: Range<u64>| {
            Ok::<_, io::Error>(by_name[name][range.start as usize..range.end as usize].to_owned())
        };
        write_assembly(&header.text, bases, &mut again).unwrap();
        assert_eq!(String::from_utf8(again).unwrap(), text);
    }
}

#[test]
fn a_long_line_is_read_in_parts() {
    let long = "ACGTn".repeat(1 << 20);
    for ending in ["\n", "\r\n"] {
        let text = format!(">a\n{long}\nAC\n>b\n{long}\n");
        let saved = text.replace('\n', ending);
        let source = |_| Source::Reader { name: "x.fa".into(), reader: Box::new(Cursor::new(saved.clone())) };
        let options = (OpenOptions::default(), Tolerance { strict: true, ..Tolerance::default() });
        let mut reader = AssemblyReader::open(source, &options.0, options.1, &Aliases::default()).unwrap();
        let (mut lines, mut sequences) = (Lines::default(), [String::new(), String::new()]);
        while reader.read_batch(&mut lines, 1 << 16).unwrap() {
            assert!(reader.codec.bases.len() < 1 << 20, "{} bases are in memory", reader.codec.bases.len());
        }
        for line in lines.iter() {
            sequences[line.contig.unwrap().0 as usize] += str::from_utf8(line.text).unwrap();
        }
        let bases = |name: &str, range: Range<u64>| {
            assert!(range.end - range.start < long.len() as u64);
            Ok::<_, io::Error>(
                sequences[usize::from(name == "b")][range.start as usize..range.end as usize].to_owned(),
            )
        };
        let mut again = Vec::new();
        write_assembly(&reader.header().text, bases, &mut again).unwrap();
        assert!(again == text.as_bytes());
    }
}

#[test]
fn digests_are_those_of_others() {
    let (header, _) = read(">chrM\nac\ngt\n", false).unwrap();
    // From the refget specification: the digest of ACGT.
    let expected = ">chrM\n@SQ\tSN:chrM\tLN:4\tM5:f1f8f4bf413b16ad135722aa4591043e\
        \tsq:SQ.aKF498dAxcJAqme6QYQ7EZ07-fiw8Kw2\tAN:MT\tli:2\n";
    assert_eq!(String::from_utf8(header.text).unwrap(), expected);
}

#[test]
fn what_is_no_reference_is_refused() {
    let message = |text: &str| read(text, false).map(drop).unwrap_err().to_string();
    assert!(message(">a\nAC\n>a\nGT\n").contains("`a`"), "{}", message(">a\nAC\n>a\nGT\n"));
    assert!(message("@r\nACGT\n+\nIIII\n").contains("not FASTA"));
    assert!(message(">a\nAC\x07GT\n").contains("is not allowed there"));
}
