//! Interval joins against the hash join that they replace.

use futures::StreamExt;
use genomdb_test_support::sized;
use rand::{RngExt, SeedableRng, rngs::StdRng};

use crate::store::{CONTIGS, Read, Store};

fn regions(random: &mut StdRng, count: usize) -> String {
    let rows = (0..count).map(|number| {
        let (contig, length) = CONTIGS[random.random_range(0..3)];
        let start = random.random_range(0..length);
        let contig = if random.random_bool(0.1) { "elsewhere" } else { contig };
        format!("('r{number}', '{contig}', {start}, {})", start + random.random_range(0..80))
    });
    format!("(VALUES {}) AS t (name, chrom, start, \"end\")", rows.collect::<Vec<_>>().join(", "))
}

#[tokio::test]
async fn joins_find_the_same_pairs() {
    let overlap = "r.chrom = t.chrom AND r.start < t.end AND t.start < r.end";
    for seed in 0..sized(2_u64, 8) {
        let store = Store::random(seed, 2, 80, 7);
        let mut random = StdRng::seed_from_u64(seed);
        let regions = regions(&mut random, 12);
        for text in [
            format!("SELECT t.name, r.qname, r.mapq FROM {regions} JOIN reads r ON r.interval INTERSECTS t.interval"),
            format!("SELECT t.name, r.qname FROM reads r JOIN {regions} ON {overlap}"),
            format!("SELECT t.name, r.qname FROM reads r, {regions} WHERE {overlap} AND r.mapq > t.start % 60"),
            format!("SELECT t.name, r.qname FROM {regions} LEFT JOIN reads r ON {overlap} AND r.mapq > 20"),
            format!("SELECT t.name, r.qname FROM reads r LEFT JOIN {regions} ON {overlap}"),
            format!("SELECT t.name, r.qname FROM {regions} RIGHT JOIN reads r ON {overlap}"),
            format!("SELECT qname FROM reads r WHERE EXISTS (SELECT 1 FROM {regions} WHERE {overlap})"),
            format!("SELECT qname FROM reads r WHERE NOT EXISTS (SELECT 1 FROM {regions} WHERE {overlap})"),
            format!("SELECT name FROM {regions} WHERE NOT EXISTS (SELECT 1 FROM reads r WHERE {overlap})"),
            format!("SELECT name FROM {regions} WHERE EXISTS (SELECT 1 FROM reads r WHERE {overlap})"),
            format!("SELECT t.name, count(*) FROM {regions} JOIN reads r ON {overlap} GROUP BY t.name"),
            format!("SELECT t.name, r.qname FROM {regions} LEFT JOIN reads r ON r.aligned_blocks INTERSECTS t.interval"),
            format!("SELECT t.name, r.qname FROM {regions} JOIN reads r ON r.interval WITHIN 30 OF t.interval"),
            format!("SELECT qname FROM reads WHERE interval INTERSECTS ANY (SELECT t.interval FROM {regions})"),
            format!(
                "SELECT t.name, r.qname FROM {regions} JOIN reads r \
                 ON t.chrom = r.chrom AND r.pos <= t.end AND r.end >= t.start + 1"
            ),
            "SELECT a.qname, b.qname FROM reads a JOIN reads b ON a.interval INTERSECTS b.interval AND a.mapq < 10"
                .to_owned(),
        ] {
            store.same(&text, false).await;
        }
    }
}

#[tokio::test]
async fn a_join_reads_only_the_regions_of_its_smaller_side() {
    let store = Store::random(1, 1, 600, 10);
    // The second condition is that of MATCHES.
    for condition in
        ["r.interval INTERSECTS t.interval", "r.chrom = t.chrom AND r.start <= t.end AND t.start <= r.end"]
    {
        let text = format!(
            "SELECT t.name, r.qname FROM (VALUES ('a', 'chr1', 500, 520)) AS t (name, chrom, start, \"end\") \
                JOIN reads r ON {condition}"
        );
        let plan = store.explain(&text, true).await;
        assert!(plan.contains("IntervalJoinExec"), "{plan}");
        assert!(plan.contains("regions_from_join=true"), "{plan}");
        let read = plan.split("blocks_read=").nth(1).and_then(|rest| rest.split([',', ']']).next()).unwrap();
        assert!(read.trim().parse::<usize>().unwrap() < 30, "{plan}");
    }
}

#[tokio::test]
async fn a_region_within_another_hides_nothing_of_it() {
    let reads = [("a", 150), ("b", 900)].map(|(name, start)| Read::mapped(name, start, 50));
    let store = Store::from_sources(vec![reads.to_vec()], 1);
    let text = "SELECT t.name, r.qname FROM (VALUES ('wide', 'chr1', 100, 1000), ('within', 'chr1', 120, 160)) \
                AS t (name, chrom, start, \"end\") JOIN reads r ON r.interval INTERSECTS t.interval ORDER BY 1, 2";
    assert_eq!(store.rows(text, true).await.unwrap(), ["wide a", "wide b", "within a"]);
}

#[tokio::test]
async fn each_round_of_a_recursive_query_reads_the_regions_of_its_own() {
    let reads = [("a", 100), ("b", 150), ("c", 240), ("far", 1000)];
    let store =
        Store::from_sources(vec![reads.map(|(name, start)| Read::mapped(name, start, 100)).to_vec()], 1);
    let text = "WITH RECURSIVE walk (chrom, start, \"end\") AS ( \
                SELECT CAST('chr1' AS VARCHAR), CAST(100 AS BIGINT), CAST(110 AS BIGINT) UNION ALL \
                SELECT CAST(r.chrom AS VARCHAR), r.start, r.end FROM walk w \
                JOIN reads r ON r.interval INTERSECTS w.interval AND r.end > w.end) \
                SELECT DISTINCT start FROM walk ORDER BY start";
    assert_eq!(store.rows(text, true).await.unwrap(), ["100", "150", "240"]);
}

#[tokio::test]
async fn more_pairs_than_are_gathered_at_once_all_come() {
    let reads = (0..1500).map(|number| Read::mapped(&number.to_string(), 100, 50));
    let store = Store::from_sources(vec![reads.collect()], 500);
    for join in ["JOIN", "LEFT JOIN", "RIGHT JOIN"] {
        let text = format!(
            "SELECT count(*), count(a.qname) FROM reads a {join} reads b ON a.interval INTERSECTS b.interval"
        );
        assert_eq!(store.rows(&text, true).await.unwrap(), ["2250000 2250000"], "{join}");
    }
}

/// Intervals of any kind: without bases, side by side, backwards, or with a part that is NULL.
fn intervals(random: &mut StdRng, name: &str, count: usize) -> String {
    let rows = (0..count.max(1)).map(|number| {
        let (chrom, strand) = (random.random_range(0..3), random.random_range(0..2));
        let start: i64 = random.random_range(0..40);
        let end = start + random.random_range(-1..6);
        let mut place = [format!("'c{chrom}'"), format!("'{strand}'"), start.to_string(), end.to_string()];
        if number > 0 && random.random_bool(0.15) {
            place[random.random_range(0..4)] = "NULL".to_owned();
        }
        format!("('{name}{number}', {})", place.join(", "))
    });
    let rows = rows.collect::<Vec<_>>().join(", ");
    format!("(VALUES {rows}) AS {name} (name, chrom, strand, start, \"end\")")
}

#[tokio::test]
async fn every_kind_of_join_agrees_with_the_hash_join() {
    let store = Store::empty();
    let overlap = "a.chrom = b.chrom AND a.start < b.end AND b.start < a.end";
    let conditions = [
        "a.interval INTERSECTS b.interval".to_owned(),
        "a.interval CONTAINS b.interval".to_owned(),
        "a.interval WITHIN 3 OF b.interval".to_owned(),
        "a.chrom = b.chrom AND a.start BETWEEN b.start AND b.end".to_owned(),
        format!("{overlap} AND a.strand = b.strand"),
        format!("{overlap} AND a.strand <> b.strand"),
        format!("{overlap} AND 2 * (least(a.end, b.end) - greatest(a.start, b.start)) > a.end - a.start"),
    ];
    for seed in 0..sized(1_u64, 2) {
        let mut random = StdRng::seed_from_u64(seed);
        let counts = [(); 2].map(|()| random.random_range(sized(15..20, 0..60)));
        let (a, b) = (intervals(&mut random, "a", counts[0]), intervals(&mut random, "b", counts[1]));
        for on in conditions.iter().step_by(sized(3, 1)) {
            let mut row_strings = vec![
                format!("SELECT a.name FROM {a} WHERE a.start > 30 OR EXISTS (SELECT 1 FROM {b} WHERE {on})"),
                format!(
                    "SELECT a.chrom, a.start, count(b.start), count(*) FROM {a} LEFT JOIN {b} ON {on} GROUP BY 1, 2"
                ),
                format!("SELECT b.strand || '!', count(a.end) FROM {a} RIGHT JOIN {b} ON {on} GROUP BY 1"),
                format!(
                    "SELECT a.chrom, count(a.strand), count(b.strand) FROM {a} JOIN {b} ON {on} GROUP BY 1"
                ),
                format!("SELECT a.start, b.start, count(*) FROM {a} JOIN {b} ON {on} GROUP BY 1, 2"),
                format!("SELECT DISTINCT a.name FROM {a} JOIN {b} ON {on}"),
            ];
            for kind in ["", "LEFT", "RIGHT", "FULL"] {
                row_strings.push(format!("SELECT * FROM {a} {kind} JOIN {b} ON {on}"));
                row_strings.push(format!("SELECT count(*) FROM {a} {kind} JOIN {b} ON {on}"));
            }
            for kind in ["LEFT SEMI", "LEFT ANTI", "RIGHT SEMI", "RIGHT ANTI"] {
                row_strings.push(format!("SELECT * FROM {a} {kind} JOIN {b} ON {on}"));
            }
            let numbers = format!("SELECT a.name, (SELECT count(*) FROM {b} WHERE {on}) AS n FROM {a}");
            let groups = format!("SELECT a.name, count(b.name) FROM {a} LEFT JOIN {b} ON {on} GROUP BY 1");
            println!("seed {seed}: {numbers}");
            let (mut numbers, groups) =
                (store.rows(&numbers, true).await.unwrap(), store.same(&groups, false).await);
            numbers.sort();
            assert_eq!(numbers, groups);
            for text in row_strings {
                println!("seed {seed}: {text}");
                store.same(&text, false).await;
                let plan = store.explain(&text, false).await;
                assert!(plan.contains("IntervalJoinExec") && !plan.contains("HashJoinExec"), "{plan}");
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_join_that_is_dropped_at_any_moment_leaves_no_task() {
    let store = Store::random(3, 1, 600, 10);
    let numbers = "(SELECT 'chr1' AS chrom, value % 1999 AS start, value % 1999 + 9 AS \"end\" \
                   FROM generate_series(1, 20000))";
    let text = format!("SELECT * FROM {numbers} a FULL JOIN {numbers} b ON a.interval INTERSECTS b.interval");
    let tasks = || tokio::runtime::Handle::current().metrics().num_alive_tasks();
    let before = tasks();
    for memory in ["1MiB", "1GiB"] {
        let executor = store.executor.with_setting("query.max_memory", memory).unwrap();
        for polls in (0..24).map(|power| (1.6_f64.powi(power)) as usize) {
            let prepared = executor.prepare(&store.catalog, &crate::query(&text), &text).unwrap();
            let mut running = executor.run(&prepared, None).await.unwrap();
            for _ in 0..polls {
                let _ = futures::poll!(running.stream.next());
                tokio::task::yield_now().await;
            }
            drop(running);
            let wait = genomdb_test_support::Wait::new();
            while tasks() > before {
                tokio::time::sleep(wait.next_pause(format!("{memory}, {polls} polls: tasks are left"))).await;
            }
        }
    }
}

#[tokio::test]
async fn a_hash_join_whose_condition_rejects_every_pair_yields() {
    let store = Store::random(3, 1, 10, 10);
    let executor = store.executor.with_setting("datafusion.execution.target_partitions", "1").unwrap();
    let numbers = "(SELECT value / 1000000 AS k, value AS v FROM generate_series(1, 2000))";
    let text = format!(
        "SELECT count(*) FROM {numbers} a JOIN {numbers} b ON a.k = b.k AND md5(concat(a.v, b.v)) = '' AND a.v < b.v"
    );
    let prepared = executor.prepare(&store.catalog, &crate::query(&text), &text).unwrap();
    let mut running = executor.run(&prepared, None).await.unwrap();
    // Each side is one batch, so that without slices a few polls finish the query.
    for _ in 0..10 {
        assert!(futures::poll!(running.stream.next()).is_pending());
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn a_query_counts_the_overlaps_of_several_tables() {
    let store = Store::random(5, 2, 300, 10);
    let mut random = StdRng::seed_from_u64(5);
    let (t, u) = (regions(&mut random, 12), regions(&mut random, 40).replace("AS t", "AS u"));
    let reads = "(SELECT count(*) FROM reads r WHERE r.interval INTERSECTS t.interval)";
    let others = format!("(SELECT count(*) FROM {u} WHERE u.interval INTERSECTS t.interval AND u.start > 5)");
    let text = format!("SELECT t.name, {reads} AS reads, {others} + 1 AS others FROM {t} ORDER BY name");
    let counts = format!(
        "SELECT a.name, reads, others + 1 FROM \
         (SELECT t.name, count(r.qname) AS reads FROM {t} LEFT JOIN reads r ON r.interval INTERSECTS t.interval GROUP BY 1) a \
         JOIN (SELECT t.name, count(u.name) AS others FROM {t} LEFT JOIN {u} ON u.interval INTERSECTS t.interval \
         AND u.start > 5 GROUP BY 1) b ON a.name = b.name ORDER BY a.name"
    );
    assert_eq!(store.rows(&text, true).await.unwrap(), store.same(&counts, true).await);
    let text = format!("SELECT (SELECT count(*) FROM reads r WHERE r.start < t.start) FROM {t}");
    let joined =
        format!("SELECT count(r.start) FROM {t} LEFT JOIN reads r ON r.start < t.start GROUP BY t.name");
    let [mut found, mut expected] =
        [store.rows(&text, true).await.unwrap(), store.rows(&joined, true).await.unwrap()];
    found.sort();
    expected.sort();
    assert_eq!(found, expected);
}
