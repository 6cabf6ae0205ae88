//! Medians and quantiles are exact, however little memory their query has.

use crate::store::Store;

const ROWS: i64 = 600_000;

/// An expression of the column `value`, in SQL and in Rust.
type Distribution = (&'static str, fn(i64) -> f64);

const DISTRIBUTIONS: [Distribution; 5] = [
    ("value * 7919 % 301 - 150", |n| (n * 7919 % 301 - 150) as f64),
    ("(value * 7919 % 1000003 - 400000)::DOUBLE / 8", |n| (n * 7919 % 1_000_003 - 400_000) as f64 / 8.0),
    ("value // 3", |n| (n / 3) as f64),
    // The median lies between two values that many rows have.
    ("value % 2 * 1000000000000", |n| (n % 2 * 1_000_000_000_000) as f64),
    // One value is too frequent to be sorted, and too rare to be counted.
    ("CASE WHEN value % 9 = 0 THEN 300000 ELSE value END", |n| if n % 9 == 0 { 300_000.0 } else { n as f64 }),
];

fn quantile(sorted: &[f64], fraction: f64) -> f64 {
    let position = fraction * (sorted.len() - 1) as f64;
    let (lower, upper) = (sorted[position.floor() as usize], sorted[position.ceil() as usize]);
    lower + (upper - lower) * position.fract()
}

fn numbers(rows: &[String]) -> Vec<f64> {
    rows.iter().flat_map(|row| row.split(' ')).map(|number| number.parse().unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_may_be_larger_than_the_memory() {
    let store = Store::empty();
    for (sql, rust) in DISTRIBUTIONS {
        for (groups, clause) in [(1, ""), (3, "GROUP BY value % 3 ORDER BY value % 3")] {
            let text = format!(
                "SELECT median({sql}), quantile_cont({sql}, 0.9) FROM range({ROWS}) t (value) {clause}"
            );
            let expected = (0..groups).flat_map(|group| {
                let mut values = Vec::from_iter((0..ROWS).filter(|n| n % groups == group).map(rust));
                values.sort_by(f64::total_cmp);
                [quantile(&values, 0.5), quantile(&values, 0.9)]
            });
            let rows = store.within("8MiB", &text).await.unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(numbers(&rows), Vec::from_iter(expected), "{text}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn many_small_groups_spill_beside_a_large_one() {
    let store = Store::empty();
    let key = "CASE WHEN value % 2 = 0 THEN -1 ELSE value % 100000 END";
    let text = format!(
        "SELECT count(*), sum(m) FROM (SELECT median(value) AS m FROM range(300000) t (value) GROUP BY {key})"
    );
    let sum: i64 = (1..100_000).step_by(2).map(|key| key + 100_000).sum();
    let rows = store.within("4MiB", &text).await.unwrap();
    assert_eq!(numbers(&rows), [50_001.0, (sum + 149_999) as f64]);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_form_of_a_call_gives_the_result_of_datafusion() {
    let store = Store::empty();
    let calls = "median(x), median(x::FLOAT), median(x) FILTER (WHERE nullif(n % 3, 0) = 1), median(x) FILTER (WHERE n < 0), \
                 median(DISTINCT x), median(x::DECIMAL(9, 2)), count(x), \
                 percentile_cont(0.123) WITHIN GROUP (ORDER BY x DESC)";
    let rows = "(SELECT n, nullif(n * 7919 % 10007, 5)::DOUBLE / 3 AS x FROM range(20000) t (n))";
    for rest in ["", "WHERE n < 0", "GROUP BY n % 7", "GROUP BY n // 9000", "GROUP BY ROLLUP (n % 2, n % 3)"]
    {
        assert!(!store.same(&format!("SELECT {calls} FROM {rows} {rest}"), false).await.is_empty());
    }
}
