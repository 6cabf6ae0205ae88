//! Joins on equal keys: the side that they hold, their files, and the rows that their scans leave out.

use datafusion::common::Result;
use futures::TryStreamExt as _;
use genomdb_executor::{Executor, ExplainRequest};
use genomdb_test_support::sized;

use crate::store::Store;

impl Store {
    fn with_memory(&self, memory: &str, partitions: &str) -> Executor {
        let executor = self.executor.with_setting("query.max_memory", memory).unwrap();
        executor.with_setting("datafusion.execution.target_partitions", partitions).unwrap()
    }

    /// Returns the rows of a query, or with `analyze`, the line of its join.
    async fn joined(&self, executor: &Executor, text: &str, analyze: bool) -> Result<String> {
        let (query, request) = (crate::query(text), ExplainRequest { analyze, ..ExplainRequest::default() });
        let prepared = match analyze {
            true => executor.explain(&self.catalog, &query, text, &request)?,
            false => executor.prepare(&self.catalog, &query, text)?,
        };
        let batches: Vec<_> = executor.run(&prepared, None).await?.stream.try_collect().await?;
        let rows = batches.iter().flat_map(crate::row_strings).collect::<Vec<_>>().join("\n");
        Ok(rows.lines().filter(|line| !analyze || line.contains("HashJoinExec")).collect())
    }
}

/// Returns a side whose keys repeat, and some of which are NULL.
fn side(rows: usize, factor: usize) -> String {
    format!(
        "(SELECT value AS v, nullif(value * {factor} % 9001, 7) || repeat('x', 200) AS k, value % 2 - 0.0 AS z \
         FROM generate_series(1, {rows}))"
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_join_spills_or_changes_sides_and_keeps_its_rows() {
    let store = Store::empty();
    let both = "count(*), count(a.v), count(b.v), sum(a.v), sum(b.v), sum(a.v * b.v % 1009)";
    let kinds = [
        (both, "FULL JOIN", "a.k = b.k AND a.v % 3 <> b.v % 5"),
        ("count(*), sum(a.v)", "ANTI JOIN", "a.k = b.k AND a.z = b.z"),
        (both, "JOIN", "a.k = b.k AND a.z = b.z"),
        (both, "LEFT JOIN", "a.k IS NOT DISTINCT FROM b.k"),
        (both, "RIGHT JOIN", "a.k = b.k"),
        ("count(*), sum(a.v)", "SEMI JOIN", "a.k = b.k AND a.v < b.v"),
    ];
    for (number, (values, kind, on)) in kinds.into_iter().enumerate() {
        for (right_rows, spills) in [(300, false), (12_000, true)] {
            let (a, b) = (side(20_000, 7919), side(right_rows, 31));
            let text = format!("SELECT {values} FROM {a} a {kind} {b} b ON {on}");
            let expected = store.rows(&text, false).await.unwrap().concat();
            let small = store.with_memory("4MiB", ["2", "1"][number % 2]);
            assert_eq!(store.joined(&small, &text, false).await.unwrap(), expected, "{text}");
            if number < sized(2, 6) {
                let join = store.joined(&small, &text, true).await.unwrap();
                assert_eq!(join.contains("spill_count="), spills, "{join}");
            }
        }
    }
}

/// Checks that a query gives its usual rows under a limit that its join exceeds without our rules.
async fn check_spilling(store: &Store, executor: &Executor, text: &str) {
    let expected = store.rows(text, false).await.unwrap_or_else(|error| panic!("{text}: {error}"));
    let rows = store.joined(executor, text, false).await.unwrap_or_else(|error| panic!("{text}: {error}"));
    assert_eq!(rows, expected.concat(), "{text}");
    let plain = executor.with_setting("genomdb.pushdown", "false").unwrap();
    let refused = store.joined(&plain, text, false).await.expect_err(text);
    assert!(refused.to_string().contains("query.max_memory"), "{refused}");
}

/// Returns a side of 3 MB whose keys are an expression of `value`.
fn wide_side(key: &str) -> String {
    format!(
        "(SELECT value AS v, {key} AS k, rpad(value::TEXT, 10000, 'x') AS text FROM generate_series(1, 300))"
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn sides_with_few_keys_are_joined_in_chunks() {
    let store = Store::empty();
    let small = store.with_memory("1MiB", "1").with_setting("datafusion.execution.batch_size", "16").unwrap();
    let both = "count(*), count(a.text), count(b.text), sum(a.v * 7 + b.v)";
    for (values, kind) in [(both, ""), (both, "RIGHT"), (both, "FULL"), ("count(a.text), sum(a.v)", "ANTI")] {
        for key in ["value // 1000", "nullif(value // 290, 0)"] {
            let (side, on) =
                (wide_side(key), "a.k = b.k AND a.v = b.v + 3 + (a.text < b.text)::INT + b.v % 2 - a.v % 2");
            check_spilling(
                &store,
                &small,
                &format!("SELECT {values} FROM {side} a {kind} JOIN {side} b ON {on}"),
            )
            .await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_side_that_was_expected_to_be_small_spills() {
    let store = Store::empty();
    let mut small = store.with_memory("1MiB", "3");
    for (name, value) in [
        ("optimizer.hash_join_single_partition_threshold", "1000000000"),
        ("optimizer.hash_join_single_partition_threshold_rows", "1000000000"),
        ("optimizer.join_reordering", "false"),
        ("execution.batch_size", "16"),
    ] {
        small = small.with_setting(&format!("datafusion.{name}"), value).unwrap();
    }
    let (a, b) =
        (wide_side("value * 7 % 101"), "(SELECT value AS v, value % 150 AS k FROM generate_series(1, 900))");
    let groups = format!("(SELECT k, min(v) AS v FROM {b} GROUP BY 1)");
    for text in [
        format!("SELECT count(*), count(a.text), sum(a.v * b.v) FROM {a} a FULL JOIN {b} b USING (k)"),
        // These rely on the order or on the partitions of the right side.
        format!("SELECT b.v, length(a.text) + b.k FROM {a} a RIGHT JOIN {b} b USING (k) ORDER BY b.v"),
        format!("SELECT b.v, length(a.text) + b.k FROM {a} a JOIN {b} b USING (k) ORDER BY b.v LIMIT 50"),
        format!("SELECT b.k, count(a.text) FROM {a} a JOIN {groups} b ON a.v = b.v GROUP BY b.k ORDER BY 1"),
        format!("SELECT count(*), sum(length(a.text) + b.v) FROM {a} a, generate_series(1, 3) b (v)"),
    ] {
        check_spilling(&store, &small, &text).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn not_in_spills_and_keeps_the_meaning_of_null() {
    let store = Store::empty();
    let small = store.with_memory("1MiB", "2").with_setting("datafusion.execution.batch_size", "16").unwrap();
    let side = |factor: usize, null: usize| {
        format!(
            "(SELECT value AS v, value % 3 AS g, rpad(nullif(value * {factor} % 701, {null})::TEXT, 10000, 'x') AS k \
             FROM generate_series(1, 300))"
        )
    };
    // The first side has one NULL. The second has none, or one in the group of 1.
    for (a, b) in [(side(2, 8), side(3, 999)), (side(2, 8), side(3, 12))] {
        for condition in [
            format!("k NOT IN (SELECT k FROM {b})"),
            format!("k NOT IN (SELECT k FROM {b} b WHERE b.g = a.g)"),
            format!("(k, g) NOT IN (SELECT k, g FROM {b})"),
            format!("(k NOT IN (SELECT k FROM {b})) IS NULL OR v = 3"),
        ] {
            check_spilling(&store, &small, &format!("SELECT count(*), sum(v) FROM {a} a WHERE {condition}"))
                .await;
        }
    }
}

#[tokio::test]
async fn a_scan_decodes_only_the_rows_that_a_list_names() {
    let store = Store::random(1, 2, 600, 50);
    let names = store.rows("SELECT qname FROM reads WHERE qname IS NOT NULL LIMIT 3", true).await.unwrap();
    let list = format!("(VALUES ('{}'), ('nobody'), (NULL)) AS t (name)", names.join("'), ('"));
    for (rest, is_narrowed) in [
        (format!("reads WHERE qname IN (SELECT name FROM {list})"), true),
        (format!("reads JOIN {list} ON qname = name AND mapq >= 0"), true),
        (format!("{list} LEFT JOIN reads ON qname = name"), true),
        (format!("reads LEFT JOIN {list} ON qname = name"), false),
        (format!("reads WHERE qname NOT IN (SELECT name FROM {list} WHERE name IS NOT NULL)"), false),
        (format!("(FROM reads ORDER BY qname, pos, flag LIMIT 99) JOIN {list} ON qname = name"), false),
    ] {
        let text = format!("SELECT qname, seq FROM {rest}");
        let rows = store.same(&text, false).await;
        let plan = store.explain(&text, true).await;
        let scan = plan.lines().find(|line| line.contains("TableScanExec")).unwrap();
        assert_eq!(scan.contains("rows_from_join=qname"), is_narrowed, "{plan}");
        let found = rows.iter().filter(|row| !row.starts_with("NULL")).count();
        assert!(!is_narrowed || scan.contains(&format!("output_rows={found},")), "{plan}");
    }
}

#[tokio::test]
async fn a_join_holds_the_groups_of_contigs_and_not_the_reads() {
    let store = Store::random(1, 1, 600, 50);
    let text =
        "SELECT qname, n FROM reads JOIN (SELECT chrom, count(*) AS n FROM reads GROUP BY 1) g USING (chrom)";
    let plan = store.explain(text, false).await;
    let (_, inputs) = plan.split_once("HashJoinExec").unwrap();
    assert!(inputs.find("AggregateExec") < inputs.find("TableScanExec"), "{plan}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scan_leaves_out_the_rows_beyond_the_limits_of_a_small_side() {
    let store = Store::random(1, 1, 600, 50);
    let means = "(SELECT chrom, avg(mapq) AS mean, max(pos) AS last, count(*) AS n FROM reads GROUP BY 1)";
    let cases = [
        ("JOIN", "r.mapq > s.mean + 10", true),
        ("JOIN", "s.last - 200 >= r.pos AND r.mapq < s.mean", true),
        ("SEMI JOIN", "r.mapq <= nullif(s.mean / 2, s.mean / 2)", true),
        ("RIGHT JOIN", "r.pos < s.n", true),
        ("LEFT JOIN", "r.pos < s.n", false),
        ("ANTI JOIN", "r.pos < s.n", false),
        // The row without a contig has no match, so its limit is never needed.
        ("JOIN", "r.pos < 9000 // (s.n * (s.chrom IS NOT NULL)::INT)", false),
    ];
    for (kind, condition, is_narrowed) in cases {
        let text =
            format!("SELECT r.qname FROM reads r {kind} {means} s ON r.chrom = s.chrom AND {condition}");
        store.same(&text, false).await;
        let plan = store.explain(&text, true).await;
        assert!(
            !is_narrowed || plan.contains("JoinBoundExec") && plan.contains("filters=[DynamicFilter"),
            "{plan}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_that_is_frequent_in_a_subquery_is_compared_once() {
    let store = Store::empty();
    // A tenth of the rows have the key 0.0 or -0.0, and the others have keys of their own.
    let side = |rows: usize, step: usize| {
        format!(
            "(SELECT CASE value % 20 WHEN 0 THEN -0.0::DOUBLE WHEN 10 THEN 0.0::DOUBLE ELSE value * {step} END AS k \
             FROM generate_series(1, {rows}))"
        )
    };
    for (outer, inner) in [(3000, 2000), (2000, 3000)] {
        let (a, b) = (side(outer, 1), side(inner, 3));
        for condition in ["k IN (FROM {})", "k NOT IN (FROM {})", "k = 1 OR k IN (FROM {})"] {
            let text = format!("SELECT count(*), sum(k) FROM {a} a WHERE {}", condition.replace("{}", &b));
            let expected = store.rows(&text, false).await.unwrap().concat();
            for partitions in ["1", "2"] {
                let executor = store.with_memory("1GiB", partitions);
                assert_eq!(store.joined(&executor, &text, false).await.unwrap(), expected, "{text}");
            }
            let join = store.joined(&store.with_memory("1GiB", "1"), &text, true).await.unwrap();
            let rows = |before: &str| {
                let value = join.rsplit_once(before).unwrap().1.split_once(" K").unwrap().0;
                (value.parse::<f64>().unwrap() * 1000.0).round() as usize
            };
            // The last metric is the rate of hits, whose denominator is the number of rows that were looked up.
            assert_eq!(rows(" build_input_rows=") + rows("/"), outer + inner / 10 * 9, "{join}");
        }
    }
}
