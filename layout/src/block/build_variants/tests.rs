//! Blocks of variants: every value comes back, and the calls of a sample are read without those of other parts.

use std::collections::BTreeMap;

use arrow_array::{Array, cast::AsArray, types::Int64Type};
use arrow_schema::DataType;
use bytes::Bytes;
use genomdb_genome::variant::alleles;
use genomdb_genome::variant::{NO_VALUE, ValueKind};
use proptest::prelude::*;

use super::*;
use crate::{
    block::{BlockReader, Field as BlockField, RowRanges},
    index::{IndexPage, IndexPageBuilder},
};

/// A reader with the pieces that hold `fields`; returns their bytes as well.
fn reader(block: &EncodedBlock, fields: &[BlockField]) -> (BlockReader, usize) {
    let mut reader = BlockReader::new(block.entry.clone());
    let mut bytes = 0;
    for piece in block.entry.pieces(fields.iter().copied()) {
        let (_, pieces) = block.groups.iter().find(|(group, _)| *group == piece.group).unwrap();
        let value: &Bytes = &pieces[usize::from(piece.number)];
        bytes += value.len();
        reader.insert(piece, value.clone());
    }
    (reader, bytes)
}

fn named(section: Section, id: &str, part: u16) -> Column {
    Column::Named(NamedColumn { part, ..NamedColumn::of(section, id) })
}

fn select(column: Column) -> BlockField {
    match column {
        Column::Named(NamedColumn { name, part }) => BlockField::Named(name, Some(part)),
        _ => panic!("it is no field"),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn values_come_back(
        samples in 0..600_usize,
        variants in prop::collection::vec(
            (prop::option::of("[0-9]{1,3}|0\\.[0-9]{1,3}|[a-c,]{1,4}|\\."), any::<u64>()), 1..12
        ),
    ) {
        const CALLS: [&str; 6] = ["0|0", "0|0", "0/1", ".", "", "12"];
        let call = |seed: u64, sample: usize| CALLS[(seed.rotate_left(sample as u32 * 7) % 6) as usize];
        let mut builder = VariantBlockBuilder::new(2, samples);
        for block in 0..2_u32 {
            for (row, (value, seed)) in variants.iter().enumerate() {
                builder.push((Some(ContigId(3)), row as i64, row as i64 + 1), row as u64, &[b"A", b""]).unwrap();
                if let Some(value) = value {
                    builder.info(b"X", value.as_bytes());
                    builder.info(b"X", b"again");
                }
                builder.format(b"GT:Q", [b"GT".as_slice(), b"Q"].into_iter());
                for sample in 0..samples {
                    builder.call(sample, 0, call(*seed, sample).as_bytes());
                }
            }
            let encoded = builder.finish(block);
            let parts = SampleParts::new(samples);
            let rows = RowRanges::all(variants.len());
            let column = named(Section::Info, "X", 0);
            let (info, _) = reader(&encoded, &[select(column)]);
            let found = info.strings(column, &rows).unwrap();
            for (row, (value, _)) in variants.iter().enumerate() {
                prop_assert_eq!(found.is_valid(row).then(|| found.value(row)), value.as_deref());
            }
            for part in 0..parts.count() {
                let column = named(Section::Format, "GT", part as u16);
                let width = parts.samples(part).len();
                let rows = RowRanges::all(variants.len() * width);
                let (calls, _) = reader(&encoded, &[select(column)]);
                let found = calls.strings(column, &rows).unwrap();
                for (row, (_, seed)) in variants.iter().enumerate() {
                    for (index, sample) in parts.samples(part).enumerate() {
                        let row = row * width + index;
                        let text = if found.is_valid(row) { found.value(row) } else { "" };
                        prop_assert_eq!(text, call(*seed, sample));
                    }
                }
            }
            let (calls, _) = reader(&encoded, &[BlockField::Alleles]);
            let rows = RowRanges::from_ranges(variants.len(), Some(1..variants.len()));
            let counts = calls.alleles(samples, &rows).unwrap();
            for (index, (_, seed)) in variants.iter().skip(1).enumerate() {
                let mut expected = BTreeMap::new();
                for allele in (0..samples).flat_map(|sample| alleles(call(*seed, sample).as_bytes())) {
                    *expected.entry(allele).or_insert(0) += 1;
                }
                let counts = counts.value(index);
                let column = |index: usize| counts.column(index).as_primitive::<Int64Type>().values().to_vec();
                prop_assert!(column(0).into_iter().zip(column(1)).eq(expected));
            }
            let mut page = IndexPageBuilder::default();
            page.push(encoded.entry.clone());
            let page = page.finish();
            prop_assert_eq!(IndexPage::from_bytes(&page.to_bytes()).unwrap(), page);
        }
    }
}

#[test]
fn values_have_the_requested_type() {
    let mut builder = VariantBlockBuilder::new(0, 0);
    let values = ["3", ".", "", "1,.,2"];
    for (row, value) in values.iter().enumerate() {
        builder.push((None, row as i64, row as i64), 0, &[]).unwrap();
        builder.info(b"N", value.as_bytes());
        builder.info(b"F", if row == 1 { NO_VALUE } else { b"" });
    }
    let block = builder.finish(0);
    let shape = |id: &str| block.fields_seen.iter().find(|field| field.id == id).map(|field| field.shape);
    assert_eq!(shape("N"), Some(Shape { kind: ValueKind::Integer, is_list: true }));
    assert_eq!(shape("F"), Some(Shape { kind: ValueKind::Flag, is_list: false }));
    let column = named(Section::Info, "N", 0);
    let (reader, _) = reader(&block, &[select(column), select(named(Section::Info, "F", 0))]);
    let rows = RowRanges::all(values.len());
    let numbers = Shape { kind: ValueKind::Integer, is_list: true }.data_type();
    let found = reader.typed(column, &numbers, &rows).unwrap();
    let found: Vec<Option<Vec<Option<i64>>>> = found
        .as_list::<i32>()
        .iter()
        .map(|list| Some(list?.as_primitive::<Int64Type>().iter().collect()))
        .collect();
    assert_eq!(found, [Some(vec![Some(3)]), Some(vec![None]), None, Some(vec![Some(1), None, Some(2)])]);
    let strings = reader.typed(column, &DataType::Utf8, &rows).unwrap();
    assert_eq!(strings.as_string::<i32>().iter().collect::<Vec<_>>(), [Some("3"), None, None, Some("1,.,2")]);
    let flags = reader.typed(named(Section::Info, "F", 0), &DataType::Boolean, &rows).unwrap();
    assert_eq!(flags.as_boolean().iter().collect::<Vec<_>>(), [false, true, false, false].map(Some));
    // A field that no variant of the block has.
    let other = reader.typed(named(Section::Info, "Z", 0), &DataType::Boolean, &rows).unwrap();
    assert_eq!((other.len(), other.as_boolean().true_count(), other.null_count()), (4, 0, 0));
}

#[test]
fn the_calls_of_one_sample_take_few_bytes() {
    const SAMPLES: usize = 2_504;
    let mut builder = VariantBlockBuilder::new(0, SAMPLES);
    let mut random = 1_u64;
    for row in 0..1_000 {
        builder.push((None, row, row + 1), 0, &[]).unwrap();
        builder.format(b"GT:DP", [b"GT".as_slice(), b"DP"].into_iter());
        for sample in 0..SAMPLES {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            builder.call(sample, 0, if random >> 60 == 0 { b"0|1" } else { b"0|0" });
            builder.call(sample, 1, (random >> 58).to_string().as_bytes());
        }
    }
    let block = builder.finish(0);
    let all = usize::try_from(block.byte_count()).unwrap();
    // The genotypes of all samples are packed together.
    for (field, share) in [("DP", 50), ("GT", 15)] {
        let (_, one) = reader(&block, &[select(named(Section::Format, field, 100))]);
        assert!(one * share < all, "{field}: {one} of {all} bytes");
    }
}
