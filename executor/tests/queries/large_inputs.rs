//! Aggregates, windows and joins of many rows: by position in the order of the table, and by other keys in files.

use std::sync::Arc;

use arrow::{array::AsArray as _, datatypes::Int64Type};
use futures::TryStreamExt as _;
use genomdb_executor::{Executor, ExplainRequest, Usage};
use rand::{SeedableRng as _, rngs::StdRng};

use crate::store::{Read, Store};

/// Returns the rows of a query, sorted unless it ends with ORDER BY, and its plan as it ran.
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
    if !text.rsplit(')').next().unwrap().contains("ORDER BY") {
        result.sort();
    }
    (result, rows(executor.explain(&store.catalog, &query, text, &request).unwrap()).await.join("\n"))
}

/// Checks the result of a query in batches of so many rows, and returns its plan as it ran.
async fn checked(store: &Store, text: &str, batch_rows: &str) -> String {
    let executor = store.executor.with_setting("datafusion.execution.batch_size", batch_rows).unwrap();
    let (rows, plan) = analyzed(store, &executor, text).await;
    let plain = store.executor.with_setting("genomdb.pushdown", "false").unwrap();
    assert_eq!(rows, analyzed(store, &plain, text).await.0, "{text}");
    plan
}

async fn uses_segments(store: &Store, text: &str) -> bool {
    checked(store, text, "16").await.contains("GroupsByPositionExec")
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

/// Returns a table whose contigs are not in the order of their names. Only the last one has reads without a start.
fn unsorted_contigs(sources: usize) -> Store {
    let mut random = StdRng::seed_from_u64(5);
    let source = |number| {
        let mut reads = crate::store::reads(&mut random, number, 1500);
        reads.retain(|read| read.start >= 0 || read.contig.is_none_or(|contig| contig == 2));
        reads
    };
    Store::with_contigs(
        &[("2", 9000), ("X", 9000), ("10", 9000)],
        b"",
        (0..sources).map(source).collect(),
        20,
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn sorts_and_windows_by_position_use_the_order_of_the_table() {
    let numbered =
        "(SELECT chrom, pos, row_number() OVER (PARTITION BY chrom ORDER BY pos, qname) AS n FROM reads)";
    for store in [1, 3].map(unsorted_contigs) {
        for text in [
            "SELECT chrom, pos FROM reads ORDER BY chrom, pos",
            "SELECT chrom, start FROM reads WHERE mapq > 9 ORDER BY chrom DESC NULLS LAST, start NULLS FIRST",
            "SELECT chrom, pos, qname FROM reads ORDER BY chrom NULLS FIRST, pos, flag DESC, qname",
            "SELECT chrom, pos, qname FROM reads WHERE pos < 300 ORDER BY chrom DESC NULLS FIRST, pos, qname",
            "SELECT chrom, pos - lag(pos) OVER (PARTITION BY chrom ORDER BY pos) FROM reads",
            "SELECT qname, sum(mapq) OVER (PARTITION BY chrom ORDER BY pos RANGE 30 PRECEDING) FROM reads",
            "SELECT qname, rank() OVER (PARTITION BY chrom, pos ORDER BY mapq) FROM reads",
            "SELECT qname, count(*) OVER (PARTITION BY chrom, start) FROM reads",
            "SELECT chrom, pos, lead(chrom) OVER (ORDER BY chrom, pos) FROM reads",
            &format!("FROM {numbered} ORDER BY chrom, pos, n"),
            &format!("SELECT chrom, sum(n * pos) FROM {numbered} GROUP BY 1"),
        ] {
            assert!(checked(&store, text, "16").await.contains("SortByPositionExec"), "{text}");
        }
        for text in [
            "SELECT chrom, pos FROM reads ORDER BY chrom, pos DESC",
            "SELECT chrom, pos FROM reads ORDER BY chrom, pos LIMIT 700",
            "SELECT chrom, pos, count(*) OVER (PARTITION BY chrom ORDER BY \"end\") FROM reads",
        ] {
            assert!(!checked(&store, text, "16").await.contains("SortByPositionExec"), "{text}");
        }
        // This relies on the partitions of the window.
        let contigs = "(SELECT chrom, count(*) AS reads FROM reads GROUP BY 1)";
        checked(&store, &format!("FROM {numbered} a FULL JOIN {contigs} b ON a.chrom = b.chrom"), "16").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn large_joins_by_position_work_in_runs() {
    let stores = [Store::random(7, 1, 800, 10), Store::random(7, 2, 400, 5)];
    let uses_runs = async |case: usize, text: &str| {
        checked(&stores[case % 2], text, "2").await.contains("JoinByPositionExec")
    };
    let (pairs, rows) =
        ("count(*), count(a.flag), count(b.flag), sum(a.flag * b.flag % 1009)", "count(*), sum(flag)");
    let kinds =
        [(pairs, ""), (pairs, "LEFT"), (pairs, "RIGHT"), (rows, "ANTI"), (rows, "SEMI"), (pairs, "FULL")];
    let conditions = [
        "a.interval INTERSECTS b.interval AND a.mapq = b.mapq + a.flag % 2",
        "a.chrom = b.chrom AND a.pos = b.pos",
        "a.start = b.start AND a.chrom = b.chrom AND a.mapq < b.mapq",
    ];
    for (case, ((values, kind), on)) in
        kinds.iter().flat_map(|own| conditions.map(|on| (own, on))).enumerate()
    {
        let text =
            format!("SELECT {values} FROM (FROM reads WHERE flag % 3 > 0) a {kind} JOIN reads b ON {on}");
        assert_eq!(uses_runs(case, &text).await, *kind != "FULL", "{text}");
    }
    for text in [
        "SELECT a.qname, count(b.qname) FROM reads a LEFT JOIN reads b ON a.interval INTERSECTS b.interval GROUP BY 1",
        "SELECT chrom, pos, count(*) FROM reads a JOIN reads b USING (chrom, pos) GROUP BY ALL",
    ] {
        assert!(uses_runs(0, text).await, "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn windows_that_exceed_the_memory_are_divided() {
    let store = Store::empty();
    let executor = store.executor.with_setting("query.max_memory", "8MiB").unwrap();
    let rows = "(SELECT value, 'read ' || (value % 60000) AS name,
                     row_number() OVER (PARTITION BY 'read ' || (value % 60000) ORDER BY value DESC) AS n,
                     count(*) OVER (PARTITION BY 'read ' || (value % 60000)) AS size,
                     max(value) OVER (PARTITION BY 'read ' || (value % 60000) ORDER BY value DESC
                                      ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING) AS rest
                 FROM range(100000) t (value))";
    let text = format!("SELECT n, size, count(*), sum(value) FROM {rows} WHERE rest = value GROUP BY ALL");
    let (sums, plan) = analyzed(&store, &executor, &text).await;
    assert_eq!(sums, ["1 1 20000 999990000", "1 2 40000 3199980000", "2 2 40000 799980000"]);
    assert!(
        plan.lines().rfind(|line| line.contains(" SortExec")).unwrap().contains("spill_count=0,"),
        "{plan}"
    );
    assert!(plan.contains("WindowAggBySegmentExec"), "{plan}");
    // The order of the window is that of the result, so no further sort restores it.
    let text = "SELECT name, row_number() OVER (PARTITION BY name ORDER BY value)
                FROM (SELECT value, 100000 + value % 60000 AS name FROM range(200000) t (value)) ORDER BY name, value";
    assert!(analyzed(&store, &executor, text).await.0.is_sorted());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_window_relies_on_the_sort_of_one_with_more_keys() {
    let store = Store::empty();
    let executor = store.executor.with_setting("query.max_memory", "8MiB").unwrap();
    let executor = executor.with_setting("datafusion.execution.target_partitions", "2").unwrap();
    let rows = "(SELECT i % 1000 AS p, i * 7919 % 997 AS v FROM range(300000) t (i))";
    let windows = "count(*) OVER (PARTITION BY p) AS size, count(*) OVER (PARTITION BY p, v) AS peers";
    let text = format!("SELECT min(size), max(size), sum(peers) FROM (SELECT {windows} FROM {rows})");
    assert_eq!(analyzed(&store, &executor, &text).await.0, ["300 300 300000"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn aggregates_of_whole_partitions_equal_those_of_datafusion() {
    let store = Store::random(3, 2, 700, 50);
    let calls = "count(*) OVER w, sum(mapq) FILTER (WHERE flag % 3 = 0) OVER w, max(qname) OVER w, median(pos) OVER w";
    for partitions in ["", "PARTITION BY chrom", "PARTITION BY qname", "PARTITION BY chrom, pos // 100"] {
        for batch_rows in ["1", "50"] {
            let text = format!("SELECT qname, flag, {calls} FROM reads WINDOW w AS ({partitions})");
            assert!(checked(&store, &text, batch_rows).await.contains("WindowTotalsExec"), "{text}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn relative_ranks_equal_those_of_datafusion() {
    let store = Store::random(3, 2, 700, 50);
    let tiles = "ntile(1) OVER w, ntile(7) OVER w AS tile, ntile(5000) OVER w, row_number() OVER w";
    for partitions in ["", "PARTITION BY chrom", "PARTITION BY qname", "PARTITION BY pos // 100"] {
        for (calls, order) in [
            (tiles, "ORDER BY qname DESC, flag, pos, chrom, mapq"),
            ("percent_rank() OVER w, cume_dist() OVER w", "ORDER BY mapq / 7 DESC NULLS FIRST"),
            ("percent_rank() OVER w, cume_dist() OVER w", "ORDER BY chrom, pos"),
            ("cume_dist() OVER w, percent_rank() OVER w", ""),
        ] {
            let rows = format!("SELECT qname, flag, {calls} FROM reads WINDOW w AS ({partitions} {order})");
            let text = format!("SELECT *, count(*) FROM ({rows}) GROUP BY ALL");
            let plan = checked(&store, &text, "50").await;
            assert!(plan.contains("WindowTotalsExec") && !plan.contains("BySegment"), "{text}\n{plan}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_of_a_window_waits_in_a_file() {
    let store = Store::empty();
    let executor = store.executor.with_setting("query.max_memory", "2MiB").unwrap();
    let text = "SELECT count(*), sum(value), min(total), max(total)
                FROM (SELECT value, sum(value) OVER () AS total FROM range(1000000) t (value))";
    let usage = Arc::<Usage>::default();
    let prepared = executor.prepare(&store.catalog, &crate::query(text), text).unwrap();
    let rows = executor.physical(&prepared, None, Arc::clone(&usage)).await.unwrap().start().unwrap().stream;
    let batches: Vec<_> = rows.try_collect().await.unwrap();
    assert_eq!(crate::row_strings(&batches[0]), ["1000000 499999500000 499999500000 499999500000"]);
    let work = usage.work();
    assert!(
        work.spill_bytes_written >= 8_000_000 && work.spill_bytes_read == work.spill_bytes_written,
        "{work:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sort_of_wide_rows_merges_a_few_at_a_time() {
    let store = Store::empty();
    let executor = store.executor.with_setting("query.max_memory", "32MiB").unwrap();
    let executor = executor.with_setting("datafusion.execution.target_partitions", "1").unwrap();
    let text = "SELECT value, text FROM (SELECT value, unnest([rpad('x', 50000, 'x')]) AS text FROM range(1500) t (value)) ORDER BY value * 7 % 1500";
    let prepared = executor.prepare(&store.catalog, &crate::query(text), text).unwrap();
    let batches: Vec<_> = executor.run(&prepared, None).await.unwrap().stream.try_collect().await.unwrap();
    let values =
        batches.iter().flat_map(|batch| batch.column(0).as_primitive::<Int64Type>().values().to_vec());
    assert!(values.map(|value| value * 7 % 1500).eq(0..1500));
}
