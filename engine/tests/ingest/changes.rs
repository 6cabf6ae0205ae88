//! UPDATE, DELETE and keys beside other clients, and the life of temporary tables.

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use futures::future::join_all;
use genomdb_engine::{Config, Node, Observer, Principal, Session, Silent, Statement, StatementResult, kv};

use crate::node::TestNode;

async fn error_in(test: &TestNode, session: &Session, text: &str) -> Option<String> {
    let (statement, observer) = (Statement::parse(text).unwrap(), Arc::new(Silent) as Arc<dyn Observer>);
    test.node.query(session, &statement, &observer).await.err().map(|error| error.to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_changes_are_all_kept() {
    let test = TestNode::new();
    test.query("CREATE TABLE t AS SELECT 0 AS id, 0 AS n").await.unwrap();
    let texts = (1..=6).flat_map(|id| {
        ["UPDATE t SET n = n + 1 WHERE id = 0".to_owned(), format!("INSERT INTO t VALUES ({id}, 10)")]
    });
    let texts = Vec::from_iter(texts);
    for result in join_all(texts.iter().map(|text| test.query(text))).await {
        assert!(result.unwrap().ends_with(" 1"));
    }
    assert_eq!(test.rows("SELECT count(*), sum(n) FROM t").await, ["7|66"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_of_several_processes_begin_again_until_they_succeed() {
    let directory = tempfile::tempdir().unwrap();
    let nodes = [(); 4].map(|()| Node::share(directory.path(), &Config::default()).unwrap());
    let run = async |node: &Node, text: &str| {
        let (statement, observer) = (Statement::parse(text).unwrap(), Arc::new(Silent) as Arc<dyn Observer>);
        node.query(&node.session(Principal::local()), &statement, &observer).await.unwrap()
    };
    run(&nodes[0], "CREATE TABLE t AS SELECT 0 AS n").await;
    join_all((0..48).map(|client| run(&nodes[client % 4], "UPDATE t SET n = n + 1"))).await;
    assert!(
        matches!(run(&nodes[0], "DELETE FROM t WHERE n = 48").await, StatementResult::Done(done) if done == "DELETE 1")
    );
}

/// EDIT-1
#[tokio::test(flavor = "multi_thread")]
async fn a_change_means_the_same_however_many_sources_the_table_has() {
    let rows = ["(1, '2023-05-01')", "(2, '2024-01-01')", "(3, '2022-01-01')"];
    for (change, expected) in [
        ("DELETE FROM t WHERE month(d) = 1", "1"),
        ("UPDATE t SET id = if(id > 1, id * 10, id)", "1 20 30"),
        ("ALTER TABLE t ALTER id TYPE BIGINT USING twice(id)", "2 4 6"),
        ("UPDATE t SET id = row_number() OVER (ORDER BY d)", "2 3 1"),
        ("UPDATE t SET id = sum(id) OVER () WHERE id = 2", "1 6 3"),
        ("UPDATE t SET id = (SELECT count(*) FROM t o WHERE o.d < t.d AND year(o.d) > 0)", "1 2 0"),
        ("UPDATE t SET id = 0 WHERE id IN (SELECT id FROM t ORDER BY d LIMIT 2)", "0 2 0"),
    ] {
        for sources in [vec![rows.join(", ")], rows.map(str::to_owned).into()] {
            let test = TestNode::new();
            test.query("CREATE MACRO twice(x) AS x * 2").await.unwrap();
            test.query("CREATE TABLE t (id INT, d DATE)").await.unwrap();
            for rows in &sources {
                test.query(&format!("INSERT INTO t VALUES {rows}")).await.unwrap();
            }
            assert!(test.error("UPDATE t SET id = unnest([1, 2])").await.contains("one value for each row"));
            test.query(change).await.unwrap();
            assert_eq!(test.rows("SELECT id FROM t").await.join(" "), expected, "{change}: {sources:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_random_subquery_chooses_once_for_all_sources() {
    let test = TestNode::new();
    test.query("CREATE TABLE t (id INT)").await.unwrap();
    for id in 0..12 {
        test.query(&format!("INSERT INTO t VALUES ({id})")).await.unwrap();
    }
    for _ in 0..8 {
        let delete = "DELETE FROM t WHERE id IN (SELECT id FROM t ORDER BY random() LIMIT 1)";
        assert_eq!(test.query(delete).await.unwrap(), "DELETE 1");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_rows_from_before_an_update_do_not_come_back_beside_the_new_ones() {
    let test = TestNode::new();
    test.query("CREATE TABLE t AS SELECT 1 AS n").await.unwrap();
    test.query("UPDATE t SET n = 2").await.unwrap();
    assert!(test.error("UNDROP SOURCE 'ingest-1' FROM t").await.contains("has a source 'ingest-1'"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drop_is_undone_once_whatever_the_table_is_called_later() {
    let mut test = TestNode::new();
    test.session = test.node.session(Principal::local());
    let run = async |statements: &str| {
        for statement in statements.split("; ") {
            test.query(statement).await.unwrap();
        }
    };
    run("CREATE TABLE t AS SELECT 1 AS n; DROP TABLE t; UNDROP TABLE t; ALTER TABLE t RENAME TO u").await;
    assert!(test.error("UNDROP TABLE t").await.contains("no dropped table `t`"));
    run("DROP TABLE u").await;
    assert!(test.error("UNDROP TABLE t").await.contains("no dropped table `t`"));
    run("UNDROP TABLE u; ALTER TABLE u RENAME TO t; INSERT INTO t VALUES (2); ALTER TABLE t RENAME TO u")
        .await;
    run("DROP SOURCE 'ingest-1' FROM u; ALTER TABLE u RENAME TO t; UNDROP SOURCE 'ingest-1' FROM t; VACUUM")
        .await;
    assert_eq!(test.rows("SELECT n FROM t").await, ["1", "2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_insert_is_dropped_by_its_name_after_it_was_merged() {
    let test = TestNode::new();
    test.query("CREATE TABLE t (n INT, k INT)").await.unwrap();
    let mut names = Vec::new();
    for n in 0..70 {
        test.query(&format!("INSERT INTO t VALUES ({n}, 1), ({n}, 2)")).await.unwrap();
        let sources = test.rows("SHOW SOURCES FROM t").await;
        names.push(sources.last().unwrap().split('|').nth(1).unwrap().to_owned());
    }
    genomdb_loader::ingest::compact(test.node.database(), &Default::default(), &Default::default()).ok();
    test.query("DELETE FROM t WHERE n < 9 AND k = 1").await.unwrap();
    assert!(test.rows("SHOW SOURCES FROM t").await.len() < 8);
    for n in [3, 20] {
        let drop = format!("DROP SOURCE '{}' FROM t", names[n]);
        assert_eq!(test.query(&drop).await.unwrap(), "DROP SOURCE");
        assert!(test.error(&drop).await.contains("has no source"));
    }
    assert_eq!(test.rows("SELECT count(*), count(*) FILTER (WHERE n IN (3, 20)) FROM t").await, ["128|0"]);
    assert!(test.rows("SHOW HEADER FROM t").await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn of_concurrent_rows_with_one_key_one_is_inserted() {
    let test = TestNode::new();
    test.query("CREATE TABLE t (id INT PRIMARY KEY, client INT)").await.unwrap();
    let texts =
        Vec::from_iter((0..24).map(|client| format!("INSERT INTO t VALUES ({}, {client})", client % 3)));
    let errors = Vec::from_iter(
        join_all(texts.iter().map(|text| test.query(text))).await.into_iter().filter_map(Result::err),
    );
    assert!(errors.iter().all(|error| error.to_string().starts_with("duplicate key")), "{errors:?}");
    assert_eq!(
        (errors.len(), test.rows("SELECT id FROM t ORDER BY 1").await),
        (21, ["0", "1", "2"].map(str::to_owned).into())
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_sources_with_chosen_rows_are_written() {
    let test = TestNode::new();
    // Larger than what is held back.
    test.query(
        "CREATE TABLE t AS SELECT value AS id, repeat('x', 200) AS text FROM generate_series(1, 100000)",
    )
    .await
    .unwrap();
    test.query("INSERT INTO t VALUES (0, 'y')").await.unwrap();
    let before = test.rows("SHOW SOURCES FROM t").await;
    test.rows_with("UPDATE t SET text = 'z' WHERE id % 1000000 = $1", ScalarValue::from(0)).await;
    let after = test.rows("SHOW SOURCES FROM t").await;
    assert!(before[0] == after[0] && before[1] != after[1], "{before:?} {after:?}");
    assert_eq!(test.query("DELETE FROM t WHERE id > 99990").await.unwrap(), "DELETE 10");
    assert_eq!(test.rows("SELECT count(*), max(id), max(text) FROM t").await, ["99991|99990|z"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_update_of_a_named_request_takes_effect_once() {
    let test = TestNode::new();
    test.query("CREATE TABLE t AS SELECT 0 AS n").await.unwrap();
    let request = kv::Request::new("eva", b"first", 1).unwrap();
    let session = test.node.session(Principal::local()).of_named_request(request.clone());
    assert_eq!(error_in(&test, &session, "UPDATE t SET n = n + 1").await, None);
    assert!(request.was_done(test.node.storage()).await.unwrap());
    assert!(error_in(&test, &session, "UPDATE t SET n = n + 1").await.is_some());
    assert_eq!(test.rows("FROM t").await, ["1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_temporary_table_belongs_to_its_session_and_has_its_memory() {
    let test = TestNode::new();
    test.query("CREATE TEMP TABLE t AS VALUES (1), (2)").await.unwrap();
    assert!(test.rows("SHOW TABLES").await[0].starts_with("main|t|temporary rows|0|2|"));
    assert_eq!(
        error_in(&test, &test.node.session(Principal::local()), "FROM t").await.unwrap(),
        "unknown table `t`"
    );
    let client = test.node.session_of_client(Principal::local());
    assert!(error_in(&test, &client, "SET VARIABLE a = 1").await.unwrap().contains("needs a session"));
    test.query("SET query.max_memory = '16MiB'").await.unwrap();
    assert!(test.error("INSERT INTO t FROM generate_series(1, 3000000)").await.contains("query.max_memory"));
    assert_eq!(test.rows("FROM t").await, ["1", "2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn delimited_files_take_options() {
    let test = TestNode::new();
    let (session, path) = (test.node.session(Principal::local()), test.folder.path().join("out.csv"));
    let copy = |options| {
        format!("COPY (VALUES (1, 'a;b'), (NULL, 'NA'), (3, NULL)) TO '{}' ({options})", path.display())
    };
    for (options, expected) in [
        ("HEADER, DELIMITER '\\t'", "column1\tcolumn2\n1\ta;b\n\tNA\n3\t\n"),
        ("HEADER false, SEP ';', NULL 'NA'", "1;\"a;b\"\nNA;\"NA\"\n3;NA\n"),
        ("HEADER false, NULL 'not a value at all'", "1,a;b\nnot a value at all,NA\n3,not a value at all\n"),
    ] {
        assert_eq!(error_in(&test, &session, &copy(options)).await, None);
        assert_eq!(std::fs::read_to_string(&path).unwrap(), expected);
    }
    assert!(
        error_in(&test, &session, &copy("FORMAT parquet, HEADER"))
            .await
            .unwrap()
            .contains("options of CSV and TSV")
    );
}
