//! Aggregates with many groups: by position in the order of the table, and by other keys in files.

use futures::TryStreamExt as _;
use genomdb_executor::{Executor, ExplainRequest};

use crate::store::{Read, Store};

/// Returns the sorted rows of a query, and its plan as it ran.
async fn analyzed(store: &Store, executor: &Executor, text: &str) -> (Vec<String>, String) {
    let (query, request) =
        (crate::query(text), ExplainRequest { analyze: true, ..ExplainRequest::default() });
    let rows = async |prepared| {
        let running = executor.run(&prepared, None).await.unwrap();
        let batches: Vec<_> =
            running.stream.try_collect().await.unwrap_or_else(|error| panic!("{text}: {error}"));
        Vec::from_iter(batches.iter().flat_map(crate::row_strings))
    };
    let mut result = rows(executor.prepare(&store.catalog, &query, text).unwrap()).await;
    result.sort();
    (result, rows(executor.explain(&store.catalog, &query, text, &request).unwrap()).await.join("\n"))
}

/// Checks the result of a query with short segments, and returns whether it has used them.
async fn uses_segments(store: &Store, text: &str) -> bool {
    let executor = store.executor.with_setting("datafusion.execution.batch_size", "16").unwrap();
    let (rows, plan) = analyzed(store, &executor, text).await;
    let plain = store.executor.with_setting("genomdb.pushdown", "false").unwrap();
    assert_eq!(rows, analyzed(store, &plain, text).await.0, "{text}");
    plan.contains("GroupsByPositionExec")
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_by_position_equal_hashed_groups() {
    let groups = "(SELECT chrom, pos, count(*) AS n FROM reads GROUP BY ALL)";
    for (sources, block_records) in [(1, 50), (3, 50), (1, 5000)] {
        let store = Store::random(11, sources, 2500, block_records);
        for text in [
            "SELECT chrom, pos, count(*), sum(mapq), median(flag), min(qname) FROM reads GROUP BY ALL",
            "SELECT flag % 2, start, chrom, count(*) FILTER (WHERE mapq > 9) FROM reads WHERE flag > 99 GROUP BY ALL",
            "SELECT DISTINCT chrom, pos FROM reads",
            "SELECT chrom, count(DISTINCT pos) FROM reads GROUP BY 1",
            &format!("SELECT n, count(*) FROM {groups} GROUP BY 1"),
            // These rely on the partitions of the groups.
            &format!("SELECT * FROM {groups} a FULL JOIN {groups} b ON a.chrom = b.chrom AND a.pos = b.pos"),
            &format!("SELECT chrom, pos, sum(n) FROM (FROM {groups} UNION ALL FROM {groups}) GROUP BY ALL"),
        ] {
            assert!(uses_segments(&store, text).await, "{text}");
        }
        for text in [
            "SELECT pos, count(*) FROM reads GROUP BY ALL",
            "SELECT chrom, \"end\", count(*) FROM reads GROUP BY ALL",
            "SELECT chrom, pos % 7, count(*) FROM reads GROUP BY ALL",
            "SELECT chrom, pos, count(*) FROM reads GROUP BY ROLLUP (chrom, pos)",
        ] {
            assert!(!uses_segments(&store, text).await, "{text}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_position_may_have_more_rows_than_a_segment() {
    let start = |number| if (300..1500).contains(&number) { 300 } else { number };
    let reads = (0..1900).map(|number| Read::mapped(&format!("r{number}"), start(number), 20));
    let store = Store::from_sources(vec![reads.collect()], 40);
    assert!(uses_segments(&store, "SELECT chrom, pos, count(*) FROM reads GROUP BY ALL").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_that_exceed_the_memory_are_divided() {
    let store = Store::empty();
    let executor = store.executor.with_setting("query.max_memory", "8MiB").unwrap();
    let text = "SELECT n, count(*), sum(total), max(middle) FROM (
                    SELECT count(*) AS n, sum(value) AS total, median(value) AS middle
                    FROM range(300000) t (value) GROUP BY 'read ' || nullif(value % 200000, 7)
                ) GROUP BY 1";
    let (rows, plan) = analyzed(&store, &executor, text).await;
    assert_eq!(rows, ["1 100000 14999950000 199999.0", "2 100000 29999900000 199999.0"]);
    let last_step = plan.lines().rfind(|line| line.contains("mode=Final")).unwrap();
    assert!(last_step.contains("output_rows=0,"), "{plan}");
}
