//! Limits of one query: it is refused, spills or stops, and others go on.

use std::sync::Arc;

use datafusion::common::{Result, runtime::SpawnedTask};
use futures::TryStreamExt;
use genomdb_executor::{ExplainRequest, Usage};

use crate::store::Store;

impl Store {
    /// Runs a query with so much memory.
    pub(crate) async fn within(&self, memory: &str, text: &str) -> Result<Vec<String>> {
        let executor = self.executor.with_setting("query.max_memory", memory)?;
        let prepared = executor.prepare(&self.catalog, &crate::query(text), text)?;
        let running = executor.run(&prepared, None).await?;
        let batches: Vec<_> = running.stream.try_collect().await?;
        Ok(batches.iter().flat_map(crate::row_strings).collect())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn functions_reserve_the_memory_of_what_they_return() {
    let store = Store::empty();
    let long = "repeat('x', 1000000)";
    for call in [
        "repeat('x', 100000000000000)".to_owned(),
        "repeat('x', 100000000)".to_owned(),
        "lpad('x', 2000000000)".to_owned(),
        "rpad('x', 2000000000, 'abc')".to_owned(),
        format!("replace({long}, 'x', {long})"),
        format!("regexp_replace({long}, 'x', {long}, 'g')"),
        "to_char(now(), repeat('%Y', 10000000))".to_owned(),
        format!("concat({long}, repeat({long}, 100))"),
        format!("{long} || repeat('x', 30000000)"),
        format!("array_to_string(array_repeat('a', 1000), {long})"),
        "range(0, 1000000000)".to_owned(),
        "range(timestamp '1900-01-01', timestamp '2100-01-01', interval '1 second')".to_owned(),
        "generate_series(1, 100000000000)".to_owned(),
        "array_repeat(1, 1000000000)".to_owned(),
        "array_repeat(array_repeat(1, 100000), 100000)".to_owned(),
        "array_resize([1], 1000000000, 2)".to_owned(),
    ] {
        let refused = store.within("64MiB", &format!("SELECT {call}")).await.unwrap_err().to_string();
        assert!(refused.contains("query.max_memory"), "{call}: {refused}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn functions_give_the_same_results_within_their_memory() {
    let store = Store::empty();
    // The query has more work than is done in one go, in rows of very different lengths.
    let text = "SELECT sum(length(repeat('ab', n))), sum(length(lpad('x', n))), max('a' || n), sum(cardinality(range(0, n)))
                FROM (SELECT value * value % 2011 AS n FROM generate_series(1, 3000))";
    let sum: u64 = (1..=3000_u64).map(|n| n * n % 2011).sum();
    let greatest = (1..=3000_u64).map(|n| format!("a{}", n * n % 2011)).max().unwrap();
    let rows = store.within("256MiB", text).await.unwrap();
    assert_eq!(rows, [format!("{} {sum} {greatest} {sum}", 2 * sum)]);
    let rows = store.within("64MiB", "SELECT 'a' || NULL, 'a' || 1 || 'ü', concat('a', NULL, 2)").await;
    assert_eq!(rows.unwrap(), ["NULL a1ü a2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_computation_holds_up_nobody_and_ends_with_its_query() {
    let store = Arc::new(Store::empty());
    let refused =
        store.within("64MiB", "SELECT levenshtein(repeat('ab', 100000), repeat('ba', 100000))").await;
    assert!(refused.unwrap_err().to_string().contains("steps for one row"));
    // Some seconds for each row, in as many queries as there are threads and more.
    let text = "SELECT count(levenshtein(repeat('ab', 2000), repeat('ba', 2000 + value::int))) FROM generate_series(1, 1000)";
    let long: Vec<_> = (0..4)
        .map(|_| {
            let (store, usage) = (Arc::clone(&store), Arc::<Usage>::default());
            let its_usage = Arc::clone(&usage);
            let task = SpawnedTask::spawn(async move {
                let prepared = store.prepare(text, true).unwrap();
                let planned = store.executor.physical(&prepared, None, its_usage).await.unwrap();
                planned.start().unwrap().stream.try_collect::<Vec<_>>().await
            });
            (task, usage)
        })
        .collect();
    let other = store.within("64MiB", "SELECT 1");
    let other = tokio::time::timeout(genomdb_test_support::PATIENCE, other).await;
    assert_eq!(other.unwrap().unwrap(), ["1"]);
    for (task, usage) in long {
        usage.end();
        assert!(task.await.unwrap().unwrap_err().to_string().contains("the query has ended"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_sorts_and_groups_spills() {
    let store = Store::empty();
    let rows =
        "(SELECT value, (value * 7919 % 400009) || repeat('x', 400) AS name FROM generate_series(1, 150000))";
    for text in [
        format!(
            "SELECT count(*), max(place) FROM (SELECT row_number() OVER (ORDER BY name) AS place FROM {rows})"
        ),
        format!("SELECT count(*), count(*) FROM (SELECT name, count(*) FROM {rows} GROUP BY name)"),
        format!("SELECT count(*), count(name) FROM (SELECT * FROM {rows} ORDER BY name LIMIT 150000)"),
    ] {
        assert_eq!(store.within("32MiB", &text).await.unwrap(), ["150000 150000"], "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_aggregate_without_rows_does_not_spill() {
    let text = "SELECT a.n % 3, approx_quantile(b.n, 0.25)
                FROM range(5) a (n) JOIN range(5) b (n) ON a.n + b.n > 99 GROUP BY 1";
    assert_eq!(Store::empty().within("16KiB", text).await.unwrap(), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_join_counts_its_rows_however_few_bytes_they_take() {
    let store = Store::random(7, 2, 400, 50);
    let bytes = async |text| {
        let prepared = store.prepare(text, true).unwrap();
        store.executor.physical(&prepared, None, Arc::default()).await.unwrap().bytes()
    };
    let joined = bytes("SELECT count(*) FROM reads a JOIN reads b ON a.flag = b.flag").await;
    assert_eq!(joined, Some(2 * 800 * 16));
    assert_eq!(bytes("SELECT count(*) FROM reads").await, Some(0));
    assert!(bytes("SELECT seq, qual, qname, cigar, tags FROM reads").await > Some(800 * 16));
    for unknown in [
        "SELECT a.pos < b.pos FROM reads a, reads b",
        "SELECT sum(value) FROM generate_series(1, 10)",
        "WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i + 1 FROM n WHERE i < 9) SELECT max(i) FROM n",
    ] {
        assert_eq!(bytes(unknown).await, None, "{unknown}");
    }
}

/// Rows of many sources wait for each other; those that are too many are sorted by way of the disk, in the same order.
#[tokio::test(flavor = "multi_thread")]
async fn many_sources_come_in_order_in_little_memory() {
    let store = Store::random(5, 170, 400, 50);
    let text = "SELECT * EXCLUDE (tags) FROM reads";
    let mut all: Vec<String> = Vec::new();
    for (memory, sorts) in [("2GiB", false), ("8MiB", true)] {
        let executor = store.executor.with_setting("query.max_memory", memory).unwrap();
        let prepared = executor.prepare(&store.catalog, &crate::query(text), text).unwrap();
        let usage = Arc::<Usage>::default();
        let planned = executor.physical(&prepared, None, Arc::clone(&usage)).await.unwrap();
        let (mut stream, mut rows) = (planned.start().unwrap().stream, Vec::new());
        while rows.len() < 170 * 100 {
            rows.extend(crate::row_strings(&stream.try_next().await.unwrap().unwrap()));
        }
        // A merge reads only a few blocks ahead; a sort has read them all.
        assert_eq!(usage.now().rows_read == 170 * 400, sorts, "{:?}", usage.now());
        rows.extend(stream.try_collect::<Vec<_>>().await.unwrap().iter().flat_map(crate::row_strings));
        assert_eq!(rows.len(), 170 * 400);
        assert!(all.is_empty() || all == rows, "another order");
        all = rows;
        assert!(!sorts || usage.now().memory_peak < 5 << 20, "{:?}", usage.now());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn interval_joins_spill_and_give_the_same_results() {
    let store = Store::empty();
    let side = |factor: u64| {
        format!(
            "(SELECT 'c' || (value % 3) AS chrom, value * {factor} % 100003 AS start, \
             value * {factor} % 100003 + value % 7 AS \"end\" FROM generate_series(1, 60000))"
        )
    };
    for kind in ["FULL", "", "LEFT", "RIGHT"].into_iter().take(genomdb_test_support::sized(1, 4)) {
        let text = format!(
            "SELECT count(*), count(a.start), count(b.start), sum(a.start * b.end % 1009) \
             FROM {} a {kind} JOIN {} b ON a.interval INTERSECTS b.interval",
            side(7919),
            side(31)
        );
        let expected = store.within("1GiB", &text).await.unwrap();
        assert_eq!(store.within("2MiB", &text).await.unwrap(), expected, "{kind}");
        let small = store.executor.with_setting("query.max_memory", "2MiB").unwrap();
        let request = ExplainRequest { analyze: true, ..ExplainRequest::default() };
        let explained = small.explain(&store.catalog, &crate::query(&text), &text, &request).unwrap();
        let batches: Vec<_> = small.run(&explained, None).await.unwrap().stream.try_collect().await.unwrap();
        let plan = batches.iter().flat_map(crate::row_strings).collect::<Vec<_>>().join("\n");
        let join = plan.lines().find(|line| line.contains("IntervalJoinExec")).unwrap();
        assert!(!join.contains("spill_count=0"), "{join}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cross_join_counts_the_memory_of_a_block_once() {
    let store = Store::random(7, 1, 8000, 8000);
    let text = "SELECT count(concat(qname, seq, value)) FROM reads, range(2)";
    assert_eq!(store.within("4MiB", text).await.unwrap(), ["16000"]);
}
