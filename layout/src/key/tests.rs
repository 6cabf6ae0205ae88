//! The order and the bytes of keys.

use super::*;
use proptest::prelude::*;

fn keys() -> impl Strategy<Value = Key> {
    let table = prop_oneof![6 => Just(1_u32), 1 => 0..1000_u32].prop_map(TableId);
    let source = prop_oneof![0..3_u32, any::<u32>()].prop_map(SourceId);
    let contig = prop::option::of(prop_oneof![6 => Just(1_u32), 1 => 0..1000_u32])
        .prop_map(|contig| contig_number(contig.map(ContigId)));
    let start =
        prop_oneof![Just(-1_i64), 0..3_i64, 0..1_000_000_000_i64, 0..=i64::MAX].prop_map(start_number);
    prop_oneof![
        Just(Key::Catalog),
        (table.clone(), any::<u128>(), any::<u16>()).prop_map(|(table, checksum, piece)| Key::CatalogTable {
            table,
            checksum,
            piece
        }),
        (any::<u128>(), any::<u16>()).prop_map(|(checksum, piece)| Key::CatalogPage { checksum, piece }),
        (table.clone(), source.clone(), any::<u16>()).prop_map(|(table, source, piece)| Key::Source {
            table,
            source,
            piece
        }),
        (table.clone(), source.clone()).prop_map(|(table, source)| Key::Lease { table, source }),
        any::<u128>().prop_map(|name| Key::Token { name }),
        (table.clone(), source.clone(), any::<u32>()).prop_map(|(table, source, part)| Key::Journal {
            table,
            source,
            part
        }),
        (table.clone(), source.clone(), any::<u16>()).prop_map(|(table, source, piece)| Key::IndexRoot {
            table,
            source,
            piece
        }),
        (table.clone(), contig.clone(), start.clone(), source.clone(), any::<u32>(), any::<u16>()).prop_map(
            |(table, contig, start, source, page, piece)| Key::IndexPage(IndexPageKey {
                table,
                contig,
                start,
                source,
                page,
                piece
            })
        ),
        (table.clone(), source.clone(), any::<u32>(), any::<u16>())
            .prop_map(|(table, source, chunk, piece)| Key::Chunk(ChunkKey { table, source, chunk, piece })),
        (table, contig, start, source, any::<u32>(), any::<u16>(), any::<u16>()).prop_map(
            |(table, contig, start, source, block, group, piece)| Key::Block(BlockKey {
                table,
                contig,
                start,
                source,
                block,
                group: ColumnGroup(group),
                piece
            })
        ),
    ]
}

proptest! {
    // KEY-1.
    #[test]
    fn byte_order_is_genomic_order(left in keys(), right in keys()) {
        prop_assert_eq!(left.to_bytes().cmp(&right.to_bytes()), left.cmp(&right));
    }

    #[test]
    fn bytes_give_the_key_back(key in keys(), cut in 0..30_usize) {
        let bytes = key.to_bytes();
        prop_assert_eq!(Key::from_bytes(&bytes), Ok(key));
        let cut = cut.min(bytes.len() - 1);
        prop_assert!(Key::from_bytes(&bytes[..cut]).is_err());
    }

    #[test]
    fn any_bytes_are_safe(bytes in prop::collection::vec(any::<u8>(), 0..40)) {
        if let Ok(key) = Key::from_bytes(&bytes) {
            prop_assert_eq!(key.to_bytes(), bytes);
        }
    }
}

proptest! {
    #[test]
    fn clients_keys_are_apart_and_in_order(
        table in keys(),
        left in prop::collection::vec(any::<u8>(), 0..12),
        right in prop::collection::vec(any::<u8>(), 0..12),
    ) {
        let (stored, other) = (client_key(&left), client_key(&right));
        prop_assert_eq!(client_name(&stored), Some(left.as_slice()));
        prop_assert_eq!(stored.cmp(&other), left.cmp(&right));
        prop_assert!(Key::from_bytes(&stored).is_err());
        let stored = table.to_bytes();
        prop_assert_eq!(client_name(&stored), None);
    }
}

#[test]
fn requests_of_two_senders_are_two() {
    assert_ne!(request_key("ab", b"c"), request_key("a", b"bc"));
    let key = request_key("ab", b"c").unwrap();
    assert_eq!(client_name(&key), None);
    assert!(Key::from_bytes(&key).is_err());
    assert_eq!(request_key(&"a".repeat(70_000), b"c"), None);
}

#[test]
fn unplaced_reads_come_last_and_positionless_ones_first() {
    let key = |contig, start| {
        Key::Block(BlockKey {
            table: TableId(1),
            contig: contig_number(contig),
            start: start_number(start),
            source: SourceId(1),
            block: 0,
            group: ColumnGroup::CORE,
            piece: 0,
        })
        .to_bytes()
    };
    let chr1 = Some(ContigId(0));
    let sorted = [key(chr1, -1), key(chr1, 0), key(chr1, 256), key(Some(ContigId(1)), -1), key(None, -1)];
    assert!(sorted.is_sorted());
}
