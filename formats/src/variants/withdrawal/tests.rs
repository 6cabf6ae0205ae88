//! Samples leave the lines of a VCF, packed or not, without a trace.

use proptest::prelude::*;

use super::*;

fn without_b(lines: &[&str], keeps_alleles: bool) -> Vec<String> {
    let mut withdrawal =
        Withdrawal::new(&["A", "B", "C"].map(str::to_owned), &["B".to_owned()], keeps_alleles);
    let mut out = Vec::new();
    lines.iter().for_each(|line| withdrawal.put(line.replace(' ', "\t").as_bytes(), &mut out));
    String::from_utf8(out).unwrap().replace('\t', " ").lines().map(str::to_owned).collect()
}

#[test]
fn nothing_tells_of_the_sample() {
    let definitions =
        ["##INFO=<ID=AC,Number=A>", "##INFO=<ID=AF,Number=A>", "##FORMAT=<ID=AD,Number=R,B>", "##source=BWA"];
    let lines = [
        "##command=call:A.bam,B.bam",
        "#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT A B C",
        "1 5 . A C,T 9 . AC=1,2;AN=6;AF=0.167,0.333;CSQ=C|x,T|y;DB GT:AD 0|2:1,0,3 0/1:4,5,6 2/0:.",
        "1 6 . A C 9 . AF=0.01 GT 0/1 1/1 0/0",
        "1 7 . A C,<NON_REF> 9 . . GT 0/0 0/1 ./.",
        "1 8 . A C 9 . . GT 0/0 0/0 0/0",
    ];
    let expected = [
        "#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT A C",
        "1 5 . A T 9 . AC=2;AN=4;AF=0.5;CSQ=T|y;DB GT:AD 0|1:1,3 1/0:.",
        "1 6 . A C 9 . AF=0.01 GT 0/1 0/0",
        "1 8 . A C 9 . . GT 0/0 0/0",
    ];
    assert_eq!(without_b(&[&definitions[..], &lines].concat(), false), [definitions, expected].concat());
    let of_more = ["1 9 . A C 9 . AC=500;AN=1000;AF=0.5 GT 0/1 1/1 0/0"];
    assert_eq!(without_b(&of_more, false), ["1 9 . A C 9 . AC=1;AN=4;AF=0.5 GT 0/1 0/0"]);
    assert_eq!(without_b(&lines[4..5], true), ["1 7 . A C,<NON_REF> 9 . . GT 0/0 ./."]);
}

#[test]
fn ids_and_values_of_info_do_not_tell_of_the_sample() {
    let names = ["mother", "child"].map(str::to_owned);
    let (mut withdrawal, mut out) = (Withdrawal::new(&names, &names[1..], false), Vec::new());
    for line in [
        "1 5 rs1;rs2 A C,T 9 . denovo=mother,child;child GT 0/2 0/1",
        "1 6 6_A_GG,T A GG,T 9 . x=child2 GT 0/2 0/1",
    ] {
        withdrawal.put(line.replace(' ', "\t").as_bytes(), &mut out);
    }
    let expected = "1 5 rs2 A T 9 . denovo=mother,.;child GT 0/1\n1 6 . A T 9 . x=child2 GT 0/1\n";
    assert_eq!(String::from_utf8(out).unwrap().replace('\t', " "), expected);
}

proptest! {
    #[test]
    fn a_packed_line_loses_what_its_text_loses(
        calls in (1..80_u32).prop_flat_map(|weight| {
            let others = prop::sample::select(&["0/1", "1|1", "./.", "0/2", "2", "0/3/1", "."]);
            prop::collection::vec((prop_oneof![weight => Just("0/0"), 1 => others], prop::bool::weighted(0.3)), 2..200)
        }),
        keeps_alleles: bool,
    ) {
        let all = Vec::from_iter((0..calls.len()).map(|sample| format!("s{sample}")));
        let gone = all.iter().zip(&calls).skip(1).filter(|(_, (_, is_gone))| *is_gone);
        let gone = Vec::from_iter(gone.map(|(name, _)| name.clone()));
        let site = b"1\t5\ta;b;c\tA\tC,G,T\t9\t.\tAC=1,2,3;AN=6;AF=0.1,0.2,0.3;X=s10,s11\tGT";
        let columns = Vec::from_iter(calls.iter().map(|(call, _)| *call)).join("\t");
        let (mut builder, mut bytes, mut packed) = (CallsBuilder::default(), Vec::new(), site.to_vec());
        builder.set_all(columns.as_bytes());
        builder.finish(all.len(), &mut bytes);
        packed_line::put(&bytes, &mut packed);
        let [(packed, removed), (text, expected)] = [packed, [site, &b"\t"[..], columns.as_bytes()].concat()].map(|line| {
            let (mut withdrawal, mut out) = (Withdrawal::new(&all, &gone, keeps_alleles), Vec::new());
            withdrawal.put(&line, &mut out);
            out.pop();
            (out, withdrawal.removed_alleles)
        });
        let kept = all.len() - gone.len();
        let unpacked = packed_line::unpacked(&packed, kept, &mut Vec::new()).to_vec();
        prop_assert_eq!((String::from_utf8(unpacked), removed), (String::from_utf8(text), expected));
        let genotypes = packed_line::split(&packed, kept).map(|(_, genotypes)| genotypes.bytes()).unwrap_or_default();
        prop_assert!(Calls::of(&genotypes).genotypes().all(|(text, count)| count > 0 || text.is_empty()));
    }
}
