//! Packs give their values back, or an error.

use super::*;
use crate::{block::ColumnGroup, key::BlockKey};

fn block(source: u32, block: u32, group: u16) -> Key {
    let (table, source, group) = (TableId(source), SourceId(source), ColumnGroup(group));
    Key::Block(BlockKey { table, contig: 0, start: block.into(), source, block, group, piece: 0 })
}

fn pack(blocks: Range<u32>) -> (PackSummary, Bytes) {
    let mut builder = PackBuilder::default();
    for (number, group) in blocks.flat_map(|number| [(number, 0), (number, 1)]) {
        assert_eq!(builder.may_end_before(block(7, number, group)), group == 0 && builder.bytes() > 0);
        builder.push(block(7, number, group), format!("{group}{number}").into());
    }
    builder.finish().unwrap()
}

#[test]
fn values_are_stored_by_column_group_and_are_read_under_any_source() {
    let ((first, _), (second, file)) = (pack(0..2), pack(2..5));
    assert!(file.starts_with(b"020304121314"));
    let manifest = PackManifest::from_bytes(&PackManifest(vec![first, second]).to_bytes()).unwrap();
    let found = [1, 2, 4, 5].map(|number| manifest.pack_of(block(9, number, 1)).copied());
    assert_eq!(found, [Some(first), Some(second), Some(second), None]);
    let footer = second.footer(&file[second.footer_range().start as usize..]).unwrap();
    assert_eq!(footer.find(block(9, 3, 1)).unwrap().range, 8..10);
    assert_eq!(second.values(&file, TableId(9), SourceId(9)).unwrap()[1], (block(9, 2, 1), "12".into()));
}

#[test]
fn every_damaged_byte_is_an_error() {
    let (summary, file) = pack(0..3);
    let is_refused = |bytes: Vec<u8>| summary.values(&bytes.into(), TableId(1), SourceId(1)).is_err();
    for index in 0..file.len() {
        let mut damaged = file.to_vec();
        damaged[index] ^= 4;
        assert!(is_refused(damaged) && is_refused(file[..index].to_vec()), "byte {index}");
    }
    assert!(is_refused(pack(3..6).1.to_vec()));
}
