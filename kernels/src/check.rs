//! Compares every kernel with its reference.

use crate::{
    append, append_range, bases, bits, count_gc, extract_bits, find, pack_bases, positions,
    rans::{LANES, Model},
    reverse, small_varints, split, unpack_bases, unpack_two_bits, varints,
};

/// Runs every kernel on arguments that are made of any bytes.
///
/// # Panics
///
/// If one differs from its scalar reference.
pub fn compare_with_references(input: &[u8]) {
    let [one, other, ref bytes @ ..] = *input else { return };
    let range = usize::from(one)..usize::from(other);
    append_equally(|out| append(bytes, out), |out| out.extend(bytes));
    append_equally(
        |out| append_range(bytes, range.clone(), out),
        |out| out.extend(bytes.get(range.clone()).unwrap_or_default()),
    );
    append_equally(|out| unpack_bases(bytes, out), |out| bases::scalar_unpack(bytes, out));
    append_equally(|out| pack_bases(bytes, out), |out| bases::scalar_pack(bytes, out));
    let base = |index: usize| Some(b"ACGT"[usize::from(bytes.get(index / 4)? >> (2 * (index % 4)) & 3)]);
    let chars = range.clone().map(base).collect::<Option<Vec<_>>>().unwrap_or_default();
    for unpack in [unpack_two_bits, bases::scalar_unpack_two_bits] {
        append_equally(|out| unpack(bytes, range.clone(), out), |out| out.extend(&chars));
    }
    for own in [bytes, &chars] {
        assert_eq!(count_gc(own), own.iter().filter(|base| b"CGcg".contains(base)).count());
    }

    let mut reversed = bytes.to_vec();
    reverse(&mut reversed);
    assert!(reversed.iter().eq(bytes.iter().rev()));

    assert_eq!(find(bytes, one), bytes.iter().position(|byte| *byte == one));
    assert!(split(bytes, one).eq(bytes.split(|byte| *byte == one)));
    assert!(
        positions(bytes, [one, other])
            .eq((0..bytes.len()).filter(|index| [one, other].contains(&bytes[*index])))
    );

    // Few inputs have no four high bits in a row.
    let shortened =
        bytes.iter().zip(0_usize..).map(|(byte, index)| match index % 4 == usize::from(one % 4) {
            true => byte & 0x7f,
            false => *byte,
        });
    for numbers in [bytes, &Vec::from_iter(shortened)] {
        assert_eq!(small_varints(numbers), varints::scalar(numbers));
    }

    let mask = Vec::from_iter(reversed.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word)));
    let words = bytes.as_chunks().0;
    append_equally(|out| extract_bits(words, &mask, out), |out| bits::scalar(words, &mask, out));

    let entries =
        Vec::from_iter(bytes.array_windows().map(|entry| u32::from_le_bytes(*entry) >> (other % 16)));
    let Some(model) = Model::new(&entries, u32::from(one % 14), other) else { return };
    let states: [u32; LANES] = std::array::from_fn(|lane| entries[lane % entries.len()] >> lane);
    let words = bytes[..bytes.len() >> (one % 8)].as_chunks().0;
    let [fast, scalar] = [Model::decode, Model::scalar].map(|decode| {
        let (mut states, mut symbols) = (states, reversed.clone());
        (decode(model, &mut states, words, &mut symbols), states, symbols)
    });
    assert_eq!(fast, scalar);
}

#[track_caller]
fn append_equally(kernel: impl Fn(&mut Vec<u8>), reference: impl Fn(&mut Vec<u8>)) {
    let (mut found, mut expected) = (vec![7; 3], vec![7; 3]);
    kernel(&mut found);
    reference(&mut expected);
    assert_eq!(found, expected);
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(3000))]

        #[test]
        fn kernels_equal_their_references(input in prop_oneof![vec(any::<u8>(), 0..70), vec(0..5_u8, 0..200), vec(any::<u8>(), 0..900)]) {
            super::compare_with_references(&input);
        }
    }
}
