//! Packed genotypes against the plain list of them.

use proptest::prelude::*;

use super::*;

const GENOTYPES: [&str; 14] =
    ["0|0", "0|1", "1|0", "1|1", "./.", "0/0", "0", "1", ".", "", "2|10", "0/1/1", "|0|1", "0|01"];

/// Genotypes of which one is usual, with few or many others of few or many kinds.
fn genotypes() -> impl Strategy<Value = Vec<&'static str>> {
    (0..GENOTYPES.len(), 1..60_u32, 1..=GENOTYPES.len()).prop_flat_map(|(usual, weight, kinds)| {
        let text =
            prop_oneof![weight => Just(GENOTYPES[usual]), 1 => prop::sample::select(&GENOTYPES[..kinds])];
        prop::collection::vec(text, 1..200)
    })
}

fn unpacked(calls: Calls<'_>) -> Vec<String> {
    let strings: Vec<_> =
        calls.genotypes().map(|(text, _)| String::from_utf8(text.to_vec()).unwrap()).collect();
    (0..calls.samples()).map(|sample| strings[calls.code(sample)].clone()).collect()
}

fn counts(calls: Calls<'_>) -> Vec<(&[u8], u32)> {
    calls.genotypes().collect()
}

proptest! {
    #[test]
    fn two_bits_are_packed_as_their_text_is(
        codes in (0..4_u8, 1..60_u32, 1..=4_u8).prop_flat_map(|(usual, weight, kinds)| {
            prop::collection::vec(prop_oneof![weight => Just(usual), 1 => 0..kinds], 1..400)
        }),
        padding: u8,
    ) {
        let genotypes: [&[u8]; 4] = [b"1/1", b"./.", b"0/1", b"0/0"];
        let bytes = codes.chunks(4).map(|four| four.iter().rev().fold(padding, |byte, code| byte << 2 | code));
        let (mut builder, mut packed, mut expected) = (CallsBuilder::default(), Vec::new(), Vec::new());
        builder.finish_two_bits(genotypes, &Vec::from_iter(bytes), codes.len(), &mut packed);
        codes.iter().enumerate().for_each(|(sample, code)| builder.set(sample, genotypes[usize::from(*code)]));
        builder.finish(codes.len(), &mut expected);
        prop_assert_eq!(packed, expected);
    }

    #[test]
    fn every_way_of_reading_gives_the_genotypes(strings in genotypes(), from in 0..200_usize, step in 1..4_usize) {
        let (mut builder, mut bytes, mut again) = (CallsBuilder::default(), Vec::new(), Vec::new());
        builder.set_all(strings.join("\t").as_bytes());
        builder.finish(strings.len(), &mut bytes);
        strings.iter().enumerate().for_each(|(sample, text)| builder.set(sample, text.as_bytes()));
        builder.finish(strings.len(), &mut again);
        prop_assert_eq!(&bytes, &again);
        let calls = Calls::of(&bytes);
        prop_assert_eq!(&unpacked(calls), &strings);

        let mut columns = Vec::new();
        calls.put_columns(&mut columns);
        prop_assert_eq!(String::from_utf8(columns).unwrap(), format!("\t{}", strings.join("\t")));

        let mut found = Vec::new();
        calls.each_in(from..from + 70, |sample, code| found.push((sample, code)));
        found.sort_unstable();
        let expected = (from..strings.len().min(from + 70)).map(|sample| (sample, calls.code(sample)));
        prop_assert_eq!(found, expected.filter(|(_, code)| *code != 0).collect::<Vec<_>>());

        let is_kept = |sample: usize| sample.is_multiple_of(step);
        let roster: Roster = (0..strings.len()).map(|sample| is_kept(sample).then_some("s")).collect();
        prop_assert_eq!(&Roster::of(roster.bytes()), &roster);
        let (mut among, mut counted, mut words) = (Vec::new(), Vec::new(), Vec::new());
        calls.put_among(&roster, true, &mut among);
        calls.put_among(&roster, false, &mut counted);
        let among = Calls::of(&among);
        prop_assert_eq!(counts(among), counts(Calls::of(&counted)));
        for (code, (_, count)) in among.genotypes().enumerate() {
            let has = |sample: &usize| is_kept(*sample) && calls.code(*sample) == code;
            prop_assert_eq!(count as usize, (0..strings.len()).filter(has).count());
            among.samples_with(code, &mut words);
            prop_assert!(code == 0 || (0..256).all(|sample| has_bit(&words, sample) == has(&sample)));
        }
    }
}

#[test]
fn rare_alleles_are_listed_and_common_ones_are_planes() {
    let form = |others: usize| {
        let (mut builder, mut bytes) = (CallsBuilder::default(), Vec::new());
        builder.set_all(
            [vec!["1|0"; others], vec!["0|1"; others], vec!["1|1"; 640 - 2 * others]]
                .concat()
                .join("\t")
                .as_bytes(),
        );
        builder.finish(640, &mut bytes);
        (Calls::of(&bytes).list().len(), Calls::of(&bytes).planes().len())
    };
    assert_eq!([form(10), form(11)], [(20, 0), (0, 2)]);
}
