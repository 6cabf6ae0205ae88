//! The released functions of the loader are given only a store, and find the database in it.

#![expect(deprecated)]

use genomdb_layout::catalog::TableKind;
use genomdb_loader::{
    Draft, LoadError, VersionPin, change_catalog, check_archives_with, check_changes_with, create_archive,
    drop_table, purge_history, read_catalog,
};
use genomdb_storage::{Storage, StorageError};
use tokio::task::block_in_place;

use crate::node::TestNode;

#[tokio::test(flavor = "multi_thread")]
async fn they_obey_the_check_of_views_of_the_node() {
    let test = TestNode::new();
    for statement in [
        "CREATE TABLE a AS SELECT 1 AS x",
        "CREATE TABLE b AS SELECT 2 AS y",
        "CREATE TABLE wider AS SELECT 2 AS y, 3 AS x",
        "CREATE VIEW v AS SELECT (SELECT max(x) FROM b) AS m FROM a",
    ] {
        test.query(statement).await.unwrap();
    }
    // With that column in `b`, the view's `x` would mean another one.
    let changed = block_in_place(|| {
        change_catalog(test.node.storage(), |catalog, _| {
            catalog.tables.retain(|table| table.name != "b");
            let wider = catalog.tables.iter_mut().find(|table| table.name == "wider").unwrap();
            "b".clone_into(&mut std::sync::Arc::make_mut(wider).name);
            Ok(())
        })
    });
    let error = changed.unwrap_err().to_string();
    assert!(error.contains("view `v`"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn they_share_the_pins_of_the_node() {
    let test = TestNode::new();
    test.query("CREATE TABLE t AS SELECT 1 AS x").await.unwrap();
    block_in_place(|| {
        let (storage, own) = (test.node.storage(), test.node.database().pin_newest().unwrap());
        let released = VersionPin::newest(storage).unwrap();
        drop(drop_table(storage, "main", "t").unwrap());
        drop(released);
        assert_eq!(purge_history(storage).unwrap().erased, 0);
        drop(own);
        assert_eq!(purge_history(storage).unwrap().erased, 1);
    });
}

#[test]
fn a_store_without_a_node_has_drafts_and_the_rule_that_a_program_sets() {
    let directory = tempfile::tempdir().unwrap();
    let storage = Storage::open(directory.path(), Default::default()).unwrap();
    let add = |storage: &Storage, name: &str| {
        change_catalog(storage, |catalog, _| Ok(catalog.add_table("main", name, TableKind::Alignments).id))
    };
    add(&storage, "first").unwrap();
    let (_draft, in_draft) = Draft::begin(&storage).unwrap();
    add(&in_draft, "second").unwrap();
    let tables = |storage: &Storage| read_catalog(storage).unwrap().tables.len();
    assert_eq!((tables(&in_draft), tables(Draft::outside(&in_draft))), (2, 1));
    check_changes_with(&storage, |_, _, _| Err(LoadError::Cancelled));
    assert!(matches!(add(&storage, "third"), Err(LoadError::Cancelled)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_program_can_refuse_the_archives_of_an_embedded_node() {
    let (test, target) = (TestNode::new(), tempfile::tempdir().unwrap());
    check_archives_with(test.node.storage(), |_, _| Err(StorageError::Refused { reason: "not here".into() }));
    let created = block_in_place(|| create_archive(test.node.storage(), target.path().to_str().unwrap()));
    assert!(created.unwrap_err().to_string().contains("not here"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_debug_text_of_a_node_has_no_catalog() {
    let test = TestNode::new();
    test.query("CREATE VIEW v AS SELECT 'confidential'").await.unwrap();
    assert!(!format!("{:?}", test.node.database()).contains("confidential"));
}
