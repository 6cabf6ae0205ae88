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

#[tokio::test(flavor = "multi_thread")]
async fn one_key_that_is_too_large_on_both_sides_names_the_limit() {
    let store = Store::empty();
    let side = "(SELECT value / 1000000 AS k, value || repeat('x', 1000) AS v FROM generate_series(1, 6000))";
    let text = format!("SELECT max(a.v || b.v) FROM {side} a JOIN {side} b USING (k)");
    let refused = store.joined(&store.with_memory("4MiB", "2"), &text, false).await.unwrap_err();
    assert!(refused.to_string().contains("query.max_memory"), "{refused}");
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
