//! Variants come out of a file as they went in.

use std::io::Cursor;

use super::*;
use crate::OnBadRecord;

const HEAD: &str = "##fileformat=VCFv4.5\n##contig=<ID=1,length=1000>\n##contig=<ID=2>\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO";

fn source(text: &str) -> Source {
    Source::Reader { name: "x".into(), reader: Box::new(Cursor::new(text.as_bytes().to_vec())) }
}

fn read(
    text: &str,
    tolerance: Tolerance,
    contigs: Option<Contigs>,
) -> Result<(VariantReader, Lines), String> {
    let opened = VariantReader::open(source(text), &OpenOptions::default(), tolerance, contigs);
    let mut reader = opened.map_err(|error| error.to_string())?;
    let mut lines = Lines::default();
    while reader.read_batch(&mut lines, 1).map_err(|error| error.to_string())? {}
    Ok((reader, lines))
}

/// Reads one variant, and writes it again; returns its position and whether its line had to be kept as a whole.
fn again(columns: &str, samples: &str) -> (i64, i64, bool) {
    let text = format!("{HEAD}{samples}\n{columns}\n");
    let (reader, lines) = read(&text, Tolerance::default(), None).unwrap();
    let line = lines.get(0);
    let strings = line::columns(&line);
    let info: Vec<_> = strings.info().collect();
    let of_info = |id: &[u8]| info.iter().find(|(key, _)| *key == id).map(|(_, value)| value.to_vec());
    let ids: Vec<_> = strings.format_ids().collect();
    let mut calls = Vec::new();
    strings.each_call(|sample, field, value| calls.push((sample, ids.get(field).copied(), value.to_vec())));
    let call = |sample: usize, id: &[u8]| {
        let found = calls.iter().find(|(of, field, _)| (*of, *field) == (sample, Some(id)));
        found.map(|(_, _, value)| value.clone()).unwrap_or_default()
    };
    let mut out = Vec::new();
    let contig = reader.header().contigs.get(line.contig.unwrap()).unwrap().name.clone();
    let of_info = |id: &[u8]| of_info(id).unwrap_or_default();
    let samples = (reader.header().samples.len(), call);
    put_line(contig.as_bytes(), line.start, &strings.all(), of_info, samples, &mut out);
    assert_eq!(String::from_utf8(out).unwrap(), columns);
    (line.start, line.end, !strings.all()[7].is_empty())
}

#[test]
fn a_line_comes_back_as_it_was() {
    for (columns, samples, locus) in [
        ("1\t10\t.\tAC\tA,<*>\t29.5\tPASS\tDP=3;DB;AF=0.5,.", "", (9, 11, false)),
        ("1\t10\trs1;rs2\tA\t.\t.\tq10;s50\t.", "", (9, 10, false)),
        ("1\t10\t.\tA\tG\t.\t.\tDP=3\tGT:DP:AD\t0|1:3:1,2\t./.\t.:.:.", "\tFORMAT\ta\tb\tc", (9, 10, false)),
        ("1\t10\t.\tA\tG\t.\t.\tDP=3\tGT:DP:AD\t0|1::1,2\t1\t0", "\tFORMAT\ta\tb\tc", (9, 10, false)),
        ("1\t0\t.\tN\t]2:5]N\t.\t.\t.", "", (-1, 0, false)),
        ("1\t10\t.\tA\tG\t.\t.\tDP=1;;DB;", "", (9, 10, false)),
        // The length of a variant.
        ("1\t10\t.\tA\t<DEL>\t.\t.\tXEND=90;END=20", "", (9, 20, false)),
        ("1\t10\t.\tA\t<DEL>\t.\t.\tSVLEN=-20", "", (9, 30, false)),
        ("1\t10\t.\tA\t<INS>\t.\t.\tSVLEN=20", "", (9, 10, false)),
        ("1\t10\t.\tA\t<*>\t.\t.\t.\tGT:LEN\t0/0:40\t0/0", "\tFORMAT\ta\tb", (9, 49, false)),
        ("1\t10\t.\tACG\tA\t.\t.\tEND=4", "", (9, 12, false)),
        // Lines that their fields would not give back.
        ("1\t010\t.\tA\tG\t.\t.\t.", "", (9, 10, true)),
        ("1\t10\t.\tA\tG\t.\t.\tDP=1;DP=2", "", (9, 10, true)),
        ("1\t10\t.\tA\tG\t.\t.\t;DP=1", "", (9, 10, true)),
        ("1\t10\t.\tA\tG\t.\t.\tDP=", "", (9, 10, true)),
        ("1\t10\t.\tA\tG\t.\t.\t.\tGT\t0/1\t0/1  ", "\tFORMAT\ta\tb ", (9, 10, true)),
        ("1\t10\t\tA\tG\t.\t.\t", "", (9, 10, true)),
        ("1\t10\t.\tA\tG\t.\t.\t.\tGT:DP\t0/1:\t0/1", "\tFORMAT\ta\tb", (9, 10, true)),
        ("1\t10\t.\tA\tG\t.\t.\t.\tGT\t0/1:7\t0/1", "\tFORMAT\ta\tb", (9, 10, true)),
        ("1\t10\t.\tA\tG\t.\t.\t.\tGT:GT\t0/1:1\t0/1", "\tFORMAT\ta\tb", (9, 10, true)),
    ] {
        assert_eq!(again(columns, samples), locus, "{columns}");
    }
}

#[test]
fn what_is_no_variant_is_an_error() {
    let check = |text: String, expected: &str| {
        let error = read(&text, Tolerance::default(), None).map(|_| ()).unwrap_err();
        assert_eq!(error.trim_end_matches(" (line 5)"), expected);
    };
    let line = |line: &str| format!("{HEAD}\n{line}\n");
    check(line("1\t10\t.\tA"), "x: record 1: columns: there are fewer than eight, with tabs between them");
    check(line("1\tx\t.\tA\tG\t.\t.\t."), "x: record 1: POS: it is not a valid position");
    check(line("1\t1\t.\t\tG\t.\t.\t."), "x: record 1: REF: it is empty");
    check(
        line("1\t1\t.\tA\tG\t.\t.\t.\tGT\t0"),
        "x: record 1: columns: there are 1 samples, and 0 in the header",
    );
    check(
        "##fileformat=VCFv4.2\n".to_owned(),
        "x: header line 2: the line with the names of the columns, `#CHROM`, is missing",
    );
    let skip = Tolerance { on_bad_record: OnBadRecord::Skip, ..Tolerance::default() };
    let text = format!("{HEAD}\n1\tx\n1\t5\t.\tA\tG\t.\t.\t.\n");
    let (mut reader, lines) = read(&text, skip, None).unwrap();
    assert_eq!((lines.len(), reader.take_rejected().len()), (1, 1));
}

#[test]
fn contigs_that_the_header_lacks_are_found() {
    let text = format!("{HEAD}\n1\t5\t.\tA\tG\t.\t.\t.\nX\t5\t.\tA\tG\t.\t.\t.\n");
    let error = read(&text, Tolerance::default(), None).map(|_| ()).unwrap_err();
    assert_eq!(error, "x: record 2: contig `X` is not in the header");
    let contigs = variant_contigs(source(&text), &OpenOptions::default()).unwrap();
    let (reader, lines) = read(&text, Tolerance::default(), Some(contigs.clone())).unwrap();
    assert_eq!((lines.len(), reader.header().contigs.len()), (2, 3));
    assert_eq!(
        reader.warnings()[0].to_string(),
        "header: it lacks `##contig` for 1 contigs that variants name"
    );
}

#[test]
fn a_strict_reader_knows_the_rules() {
    let head = "##fileformat=VCFv4.3\n##INFO=<ID=N,Number=A,Type=Integer,Description=\"n\">\n##contig=<ID=1>\n\
        #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\ta\n";
    let strict = Tolerance { strict: true, ..Tolerance::default() };
    let check = |line: &str, expected: Result<(), &str>| {
        let found = read(&format!("{head}{line}\n"), strict, None).map(|_| ());
        assert_eq!(found, expected.map_err(|reason| format!("x: record 1: {reason} (line 5)")), "{line}");
    };
    check("1\t5\ta;b\tA\tG,<DEL>\t.\tPASS\tN=1,2;END=9;DB\tGT:PL:X\t0/2:1,2,3,4,5,6:z", Ok(()));
    check("1\t5\t.\tA\tG[1:9[,.G,*\t1e3\tq;r\t.\tDP\t.", Ok(()));
    check("1\t5\t.\tR\tG\t.\t.\t.\tGT\t0", Err("REF: `R` has other characters than ACGTN"));
    check("1\t5\t.\tA\t[1:9[\t.\t.\t.\tGT\t0", Err("ALT: `[1:9[` is not a valid allele"));
    check("1\t5\t.\tA\tG\t.\t.\tN=1,2\tGT\t0", Err("INFO: `N=1,2` does not fit the definition of N"));
    check("1\t5\t.\tA\tG\t.\t.\tDP=x\tGT\t0", Err("INFO: `DP=x` does not fit the definition of DP"));
    check("1\t5\t.\tA\tG\t.\t.\t.\tGT\t0/2", Err("GT: `0/2` is not a valid genotype of these alleles"));
    check("1\t5\t.\tA\tG\t.\t.\t.\tGT:PL\t0:1,2,3", Err("PL: `1,2,3` does not fit its definition"));
    let text = format!("{head}1\t5\t.\tA\tG\t.\t.\t.\tGT\t0");
    assert_eq!(
        read(&text, strict, None).map(|_| ()).unwrap_err(),
        "x: truncated: the last line does not end"
    );
}
