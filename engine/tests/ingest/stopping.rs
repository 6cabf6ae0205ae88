//! Writes that are stopped, and tables that are dropped while they are read.

use std::{sync::Arc, time::Duration};

use datafusion::scalar::ScalarValue;
use futures::TryStreamExt as _;
use genomdb_engine::{IngestMode, Interruption, Observer, Principal, Silent, Statement, StatementResult};
use genomdb_layout::key::table_prefixes;
use genomdb_storage::{KeyRange, ScanLimit};
use genomdb_test_support::Wait;

use crate::node::{TestNode, samples};

#[tokio::test(flavor = "multi_thread")]
async fn an_insert_that_is_stopped_or_too_late_adds_nothing() {
    let test = TestNode::new();
    let many: Vec<_> = std::iter::repeat_n(("a", Some(1)), 1000).collect();
    test.ingest("samples", IngestMode::Create, [samples(&many)]).await.unwrap();
    let text = "INSERT INTO samples SELECT a.name, $1 FROM samples a, samples b, samples c, samples d";
    let statement = Statement::parse(text).unwrap();
    let observer: Arc<dyn Observer> = Arc::new(Silent);
    let insert = |timeout| {
        let requested = (vec![ScalarValue::Int64(Some(2))], timeout);
        test.node.query_with(&test.session, &statement, requested, &observer)
    };
    let stop = async {
        let wait = Wait::new();
        loop {
            if let Some(query) = test.node.queries().list().first()
                && query.used().rows_read > 0
            {
                return assert!(test.node.queries().cancel(query.id, &Principal::local()));
            }
            tokio::time::sleep(wait.next_pause("it never runs")).await;
        }
    };
    let (stopped, ()) = tokio::join!(insert(None), stop);
    assert_eq!(Interruption::of_query(&stopped.unwrap_err()), Some(&Interruption::Cancelled));
    let timeout = Duration::from_millis(50);
    let late = insert(Some(timeout)).await.unwrap_err();
    assert_eq!(Interruption::of_query(&late), Some(&Interruption::Timeout(timeout)));
    assert_eq!(test.rows("SELECT count(*) FROM samples").await, ["1000"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dropped_table_is_erased_only_after_its_last_reader() {
    let test = TestNode::new();
    test.ingest("samples", IngestMode::Create, [samples(&[("a", Some(1))])]).await.unwrap();
    let table = test.node.catalog().await.unwrap().table("main", "samples").unwrap().id;
    let stored = async || {
        let mut keys = 0;
        for prefix in table_prefixes(table) {
            let page = test.node.storage().scan(KeyRange::prefix(prefix), ScanLimit::default()).await;
            keys += page.unwrap().entries.len();
        }
        keys
    };
    let observer: Arc<dyn Observer> = Arc::new(Silent);
    let statement = Statement::parse("SELECT * FROM samples").unwrap();
    let result = test.node.query(&test.session, &statement, &observer).await.unwrap();
    let StatementResult::Rows(rows) = result else { panic!("a SELECT returns rows") };

    assert_eq!(test.query("DROP TABLE samples").await.unwrap(), "DROP TABLE");
    assert!(test.query("VACUUM").await.unwrap_err().to_string().contains("needs an admin"));
    let admin = test.node.session(genomdb_engine::Principal::local());
    let vacuum = async || {
        let result = test.node.query(&admin, &Statement::parse("VACUUM").unwrap(), &observer).await;
        format!("{:?}", result.unwrap())
    };
    assert!(vacuum().await.contains("is still running"));
    assert_ne!(stored().await, 0);
    let read: Vec<_> = rows.try_collect().await.unwrap();
    assert_eq!(read, [samples(&[("a", Some(1))])]);
    assert!(!vacuum().await.contains("warning"));
    assert_eq!(stored().await, 0);
}
