//! Undoing stored changes gives every earlier catalog back.

use std::collections::BTreeSet;

use genomdb_genome::alignment::tag::{TagKey, TagType};
use proptest::prelude::*;

use super::*;
use crate::{catalog::TableKind, fixtures::summary};

fn change(catalog: &mut Catalog, (kind, first, second): (u8, usize, usize)) {
    let (name, source) = (format!("n{}", first % 4), summary(catalog.take_source_id(), second, 1, 1, 1));
    match (kind, catalog.table_mut("main", &name)) {
        (0..=2, None) => _ = catalog.add_table("main", &name, TableKind::Alignments),
        (0 | 1, Some(table)) => table.sources.insert(second % (table.sources.len() + 1), source),
        (2, Some(table)) => table.sources.retain(|source| source.id.0 as usize % 3 != second % 3),
        (3, Some(table)) => table.merge_tags([(TagKey([b'X', b'a' + second as u8]), TagType::Single(b'i'))]),
        (4, _) => catalog.tables.retain(|table| table.name != name),
        (5, _) => {
            catalog.views.retain(|view| view.name != name);
            let view = ViewEntry { dataset: "main".to_owned(), name, text: second.to_string() };
            catalog.views.extend((second % 2 == 0).then_some(view));
        }
        _ => match catalog.datasets.iter().position(|known| *known == name) {
            Some(index) => drop(catalog.datasets.remove(index)),
            None => catalog.datasets.push(name),
        },
    }
}

fn sources(tables: &[Arc<TableEntry>]) -> BTreeSet<u32> {
    tables.iter().flat_map(|table| &table.sources).map(|source| source.id.0).collect()
}

proptest! {
    #[test]
    fn a_change_is_undone(steps in prop::collection::vec(prop::collection::vec((0..7_u8, 0..4_usize, 0..9_usize), 1..4), 1..40)) {
        let mut before = Catalog::default();
        for step in steps {
            let mut after = Catalog { version: before.version + 1, ..before.clone() };
            step.into_iter().for_each(|part| change(&mut after, part));
            let Some((entry, retired)) = HistoryEntry::between(&before, &after, 7) else {
                prop_assert_eq!(&before.tables, &after.tables);
                continue;
            };
            let mut undone = after.clone();
            HistoryEntry::from_bytes(&entry.to_bytes()).unwrap().undo(&mut undone).unwrap();
            prop_assert_eq!((&undone.tables, &undone.views, &undone.datasets), (&before.tables, &before.views, &before.datasets));
            let retired = Retired::from_bytes(&retired.to_bytes()).unwrap();
            prop_assert_eq!(sources(&retired.0), &sources(&before.tables) - &sources(&after.tables));
            before = after;
        }
    }
}

#[test]
fn compacted_names_span_their_parts() {
    assert_eq!(compacted_name("ingest-3", "ingest-70"), "ingest-3..70");
    assert_eq!(compacted_name("ingest-3..70", "ingest-71..140"), "ingest-3..140");
}
