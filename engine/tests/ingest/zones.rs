//! Blocks of rows that no filter can match are not read, and no row is lost by that.

use genomdb_engine::Config;

use crate::node::TestNode;

/// Rows of every type that has zones, in blocks of some dozen: ordered by `id`, with NULL, with numbers that are none,
/// and with strings too long for a zone.
const ROWS: &str = "CREATE TABLE t AS SELECT
    value AS id,
    arrow_cast(value % 251, 'UInt8') AS small,
    CASE WHEN value % 7 = 0 THEN NULL ELSE value * 1.5 END AS part,
    CASE value WHEN 900 THEN double 'NaN' WHEN 1500 THEN double '-0.0' ELSE double '1' * (value - 1500) END AS number,
    arrow_cast(value, 'Decimal128(12, 2)') AS price,
    lpad(cast(value AS text), 6, '0') AS name,
    CASE WHEN value BETWEEN 300 AND 400 THEN repeat('y', 100) ELSE chr(97 + value / 200) END AS long,
    date '2020-01-01' + value AS day,
    to_timestamp(value * 3600) AS moment,
    value < 1000 AS early,
    CASE WHEN value > 2000 THEN 'x' END AS late
    FROM generate_series(0, 2999) AS s (value)";

fn small_blocks() -> Config {
    let mut config = Config::default();
    config.loader.chunk_bytes = 4 << 10;
    config
}

#[tokio::test(flavor = "multi_thread")]
async fn a_filter_reads_only_blocks_that_may_match() {
    let test = TestNode::with(&small_blocks());
    test.query(ROWS).await.unwrap();
    let read = async |condition: &str| {
        let plan = test.query(&format!("EXPLAIN SELECT * FROM t WHERE {condition}")).await.unwrap();
        let blocks = plan.split_once("blocks=").unwrap_or_else(|| panic!("{plan}")).1;
        let mut numbers = blocks.split(|c: char| !c.is_ascii_digit()).filter_map(|part| part.parse().ok());
        (numbers.next().unwrap(), numbers.next().unwrap())
    };
    let (all, known): (usize, usize) = read("id >= 0").await;
    assert!(all == known && all > 20, "{all} of {known}");
    for condition in [
        "id = 1234",
        "name = '001234'",
        "name LIKE '00123%'",
        "price = 1234",
        "day = date '2021-01-01'",
        "moment = to_timestamp(3600000)",
        "part BETWEEN 1500 AND 1510",
        "id IN (7, 9)",
    ] {
        let (blocks, _) = read(condition).await;
        assert!((1..=2).contains(&blocks), "{condition}: {blocks} of {all}");
    }
    let (blocks, _) = read("late IS NOT NULL").await;
    assert!(blocks < all / 2, "{blocks} of {all}");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_row_is_lost_by_zones() {
    let test = TestNode::with(&small_blocks());
    test.query(ROWS).await.unwrap();
    for condition in [
        "id > 2990 OR small = 3",
        "part IS NULL",
        "part IS NOT NULL AND part < 30",
        "number = 0",
        "number > 1400",
        "number < -1400",
        "number = double 'NaN'",
        "number <> 5",
        "NOT (number < 1400)",
        "long = repeat('y', 100)",
        "long > 'x'",
        "long LIKE 'yy%'",
        "price < 3.5",
        "day < date '2020-02-01' AND early",
        "day > date '2028-03-01' OR early",
        "moment < to_timestamp(7200)",
        "late IS NULL AND id > 1990",
        "cast(id AS text) = '1234'",
        "small + 1 = 251",
        "coalesce(late, 'none') = 'x'",
        "id <> 5",
        "name >= '002995'",
    ] {
        let query = format!("SELECT count(*), sum(id) FROM t WHERE {condition}");
        let found = test.rows(&query).await;
        test.session.set("genomdb.pushdown", "false").unwrap();
        let expected = test.rows(&query).await;
        test.session.reset(Some("genomdb.pushdown")).unwrap();
        assert_eq!(found, expected, "{condition}");
        assert!(!found[0].starts_with("0|"), "{condition} finds nothing");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_that_is_joined_with_its_few_groups_is_read_within_their_limits() {
    let test = TestNode::with(&Config::default());
    let rows = "SELECT 'lane ' || (value // 50000) AS lane, value % 1000 AS n FROM range(200000) s (value)";
    test.query(&format!("CREATE TABLE t AS {rows}")).await.unwrap();
    let query = "SELECT count(*) FROM t JOIN (SELECT lane, avg(n) AS mean FROM t GROUP BY 1) s USING (lane) \
                 WHERE n > 1.9 * mean";
    let count = test.query(query).await.unwrap();
    assert!(count.contains("| 10000 "), "{count}");
    let plan = test.query(&format!("EXPLAIN ANALYZE {query}")).await.unwrap();
    assert!(plan.contains("JoinBoundExec"), "{plan}");
}
