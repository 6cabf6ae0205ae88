//! The codecs against the vectors of the CRAM specification, and against damaged ones.

use std::{
    fs,
    io::Read,
    path::{Path, PathBuf},
};

use genomdb_test_support::corpus_path;
use proptest::prelude::*;

use super::{
    Corrupt, decompress, names_encoder, rans_4x8_encoder, rans_nx16_encoder, rans_nx16_encoder::Transforms,
};
use crate::cram::budget::Budget;

/// Returns the directory of the vectors, if the corpus is there.
fn vectors() -> Option<PathBuf> {
    corpus_path("hts-specs/test/cram/codecs")
}

/// The directory and the method of each codec.
const CODECS: [(&str, u8); 5] = [("rans4x8", 4), ("ransNx16", 5), ("range", 6), ("fqzcomp", 7), ("tok3", 8)];

fn files(directory: &Path) -> Vec<PathBuf> {
    let mut files: Vec<_> = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
}

/// Returns the data of a vector as the codec saw it.
fn original(directory: &Path, file: &Path) -> Vec<u8> {
    let data = file.file_stem().unwrap().to_str().unwrap();
    let mut text = Vec::new();
    let packed = fs::File::open(directory.join("gzip").join(format!("{data}.gz"))).unwrap();
    flate2::read::MultiGzDecoder::new(packed).read_to_end(&mut text).unwrap();
    if data == "u32" {
        text
    } else if data.ends_with("names") {
        text.iter().map(|&byte| if byte == b'\n' { 0 } else { byte }).collect()
    } else {
        let column = |line: &[u8]| line.split(|&byte| byte == b'\t').next().unwrap().to_vec();
        let qualities = text.split(|&byte| byte == b'\n').flat_map(column);
        // The quality codec was given scores, the others text.
        let offset = if file.parent().is_some_and(|codec| codec.ends_with("fqzcomp")) { 33 } else { 0 };
        qualities.map(|byte| byte - offset).collect()
    }
}

fn decode(method: u8, bytes: &[u8], length: usize) -> Result<Vec<u8>, Corrupt> {
    decompress(method, bytes, length, &mut Budget::new(1 << 28))
}

#[test]
fn decodes_the_vectors_of_the_specification() {
    let Some(directory) = vectors() else { return };
    let mut count = 0;
    for (codec, method) in CODECS {
        for file in files(&directory.join(codec)) {
            let expected = original(&directory, &file);
            let found = decode(method, &fs::read(&file).unwrap(), expected.len());
            let found = found.unwrap_or_else(|error| panic!("{}: {error:?}", file.display()));
            let index = found.iter().zip(&expected).position(|(found, expected)| found != expected);
            assert_eq!(index, None, "{} is decoded wrongly", file.display());
            count += 1;
        }
    }
    assert!(count > 150, "{count} vectors");
}

#[test]
fn damaged_vectors_give_an_error_or_bytes() {
    let Some(directory) = vectors() else { return };
    for (codec, method) in CODECS {
        for file in files(&directory.join(codec)).into_iter().step_by(9) {
            let bytes = fs::read(&file).unwrap();
            let length = original(&directory, &file).len();
            for index in (0..bytes.len().min(40)).chain([bytes.len() / 2, bytes.len() - 1]) {
                let _cut = decode(method, &bytes[..index], length);
                let mut flipped = bytes.clone();
                flipped[index] ^= 0x55;
                let _flipped = decode(method, &flipped, length);
            }
        }
    }
}

/// 40 times `ACGT`, then five times another text.
const XZ: [u8; 96] = [
    0xfd, 0x37, 0x7a, 0x58, 0x5a, 0x00, 0x00, 0x04, 0xe6, 0xd6, 0xb4, 0x46, 0x02, 0x00, 0x21, 0x01, 0x16,
    0x00, 0x00, 0x00, 0x74, 0x2f, 0xe5, 0xa3, 0xe0, 0x01, 0x03, 0x00, 0x20, 0x5d, 0x00, 0x20, 0x90, 0xc5,
    0x0a, 0xbb, 0xb3, 0x12, 0x70, 0xfd, 0xc6, 0xc0, 0x7c, 0x4b, 0x86, 0x97, 0xba, 0x86, 0x3e, 0x57, 0x59,
    0xae, 0x94, 0x68, 0x1b, 0x2b, 0x65, 0x70, 0xb2, 0xc9, 0xe4, 0xa0, 0x00, 0x00, 0xf0, 0xbb, 0xab, 0x11,
    0x66, 0x52, 0x19, 0xad, 0x00, 0x01, 0x3c, 0x84, 0x02, 0x00, 0x00, 0x00, 0xd2, 0xcd, 0x82, 0x5e, 0xb1,
    0xc4, 0x67, 0xfb, 0x02, 0x00, 0x00, 0x00, 0x00, 0x04, 0x59, 0x5a,
];

#[test]
fn xz_is_inflated_and_damage_found() {
    let expected = [b"ACGT".repeat(40), b"NNNN the same again ".repeat(5)].concat();
    assert_eq!(decode(3, &XZ, expected.len()), Ok(expected.clone()));
    for index in 0..XZ.len() {
        assert!(decode(3, &XZ[..index], expected.len()).is_err(), "cut at {index}");
        for bit in 0..8 {
            let mut flipped = XZ;
            flipped[index] ^= 1 << bit;
            let decoded = decode(3, &flipped, expected.len());
            assert!(decoded.is_err() || decoded == Ok(expected.clone()), "bit {bit} of byte {index}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn random_bytes_give_an_error_or_bytes(
        method in 0_u8..10,
        bytes in prop::collection::vec(any::<u8>(), 0..200),
        length in 0_usize..5_000,
    ) {
        if let Ok(decoded) = decode(method, &bytes, length) {
            prop_assert_eq!(decoded.len(), length);
        }
    }
}

/// Bytes of many kinds: few and many symbols, runs, steps, noise, and lengths around those of the lanes.
fn kinds_of_bytes(seed: u64) -> Vec<Vec<u8>> {
    let mut state = seed;
    let mut random = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        (state >> 32) as u32
    };
    let mut all = vec![Vec::new(), vec![0], vec![255], vec![0; 1_000], (0..=255).collect()];
    for length in (1..10).chain([31, 33, 64, 127, 1_000]) {
        all.push((0..length).map(|_| random() as u8).collect());
        all.push((0..length).map(|_| b"ACGT"[random() as usize % 4]).collect());
        all.push((0..length).map(|_| (random() % 100 / 60 * 40) as u8 + 33).collect());
        all.push((0..length).map(|index| (index / 300) as u8).collect());
        let skewed = |random: u32| (random % 17).leading_zeros() as u8 * (random >> 8 & 1) as u8;
        all.push((0..length).map(|_| skewed(random())).collect());
    }
    // Long enough for 32 lanes.
    all.push((0..65_537).map(|_| b"ACGT"[random() as usize % 4]).collect());
    // One symbol among many of another, for which frequencies must not become 0.
    all.push([vec![1; 70_000], vec![2], vec![1; 9], (3..=255).collect()].concat());
    all
}

#[test]
fn what_rans_encodes_is_decoded() {
    for seed in 1..3 {
        for bytes in kinds_of_bytes(seed) {
            let what = format!("seed {seed}, {} bytes from {:?}", bytes.len(), &bytes[..bytes.len().min(9)]);
            for encoded in [rans_4x8_encoder::order_0(&bytes), rans_4x8_encoder::order_1(&bytes)] {
                assert!(
                    decode(4, &encoded, bytes.len()).as_ref() == Ok(&bytes),
                    "4x8 {}: {what}",
                    encoded[0]
                );
            }
            for kind in 0..16 {
                let transforms = Transforms {
                    is_order_1: kind & 1 != 0,
                    packs: kind & 2 != 0,
                    has_runs: kind & 4 != 0,
                    stripes: (kind & 8) >> 1,
                };
                let encoded = rans_nx16_encoder::encode(&bytes, transforms);
                assert!(decode(5, &encoded, bytes.len()).as_ref() == Ok(&bytes), "{transforms:?}: {what}");
            }
        }
    }
}

#[test]
fn encoded_names_are_decoded() {
    let mut all = vec![Vec::new(), b"\0".to_vec(), b"\0\0a\0\0".to_vec()];
    let long = "1-".repeat(127);
    for names in [
        vec!["a"],
        vec![
            "r1",
            "r2",
            "r2",
            "r1",
            "r300",
            "r0300",
            "r0301",
            "r00",
            "r0",
            "*",
            "r0000000000000001",
            "r99999999999",
        ],
        vec![&long, "1-1", &long, "x"],
    ] {
        all.push(names.iter().flat_map(|name| [name.as_bytes(), &[0]].concat()).collect());
    }
    // Names of a sequencer, of which each second one comes again later.
    let name = |number: u32| {
        let mixed = number.wrapping_mul(0x9e37_79b9);
        format!("A00:7:HX3:{}:{}:{}:{:05}\0", mixed % 4, 1101 + (mixed >> 8) % 50, mixed >> 16, mixed >> 20)
    };
    all.push(
        (0..5_000_u32)
            .flat_map(|number| name(number.saturating_sub(number % 3 / 2 * 30)).into_bytes())
            .collect(),
    );
    for bytes in all {
        let encoded = names_encoder::encode(&bytes);
        let shown = bytes[..bytes.len().min(60)].escape_ascii();
        assert!(decode(8, &encoded, bytes.len()).as_ref() == Ok(&bytes), "{shown}");
        assert!(
            bytes.len() < 10_000 || encoded.len() * 3 < bytes.len(),
            "{} of {}",
            encoded.len(),
            bytes.len()
        );
    }
}
