//! Tables of rows in statements: how they are made, shown, joined, filled and dropped.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, DictionaryArray, Int64Array, ListArray, RecordBatch, TimestampMicrosecondArray},
    datatypes::{Int8Type, Int32Type},
};
use datafusion::scalar::ScalarValue;
use genomdb_engine::IngestMode;

use crate::node::{TestNode, samples};

#[tokio::test(flavor = "multi_thread")]
async fn it_is_shown_and_described_as_other_tables_are() {
    let test = TestNode::new();
    let keys: DictionaryArray<Int8Type> = [Some("x"), None].into_iter().collect();
    let lists = ListArray::from_iter_primitive::<Int32Type, _, _>([Some(vec![Some(1), None]), None]);
    let when = TimestampMicrosecondArray::from(vec![0, 1]).with_timezone("UTC");
    let columns: [(&str, ArrayRef, bool); 3] =
        [("key", Arc::new(keys), true), ("list", Arc::new(lists), true), ("when", Arc::new(when), false)];
    let batch = RecordBatch::try_from_iter_with_nullable(columns).unwrap();
    test.ingest("t", IngestMode::Create, [batch]).await.unwrap();
    let described = test.rows("DESCRIBE t").await;
    assert_eq!(described, ["key|Utf8|true", "list|List(Int32)|true", "when|Timestamp(µs, \"UTC\")|false"]);
    assert_eq!(test.rows("SHOW COLUMNS FROM t").await, described);
    assert_eq!(
        test.rows("SELECT * FROM t").await,
        ["x|[1, ]|1970-01-01T00:00:00Z", "||1970-01-01T00:00:00.000001Z"]
    );
    assert!(test.rows("SHOW TABLES").await[0].starts_with("main|t|rows|1|2|"));
    assert!(test.rows("SHOW SOURCES FROM t").await[0].starts_with("t|ingest-1|Arrow|2|"));
    assert!(test.rows("SHOW HEADER FROM t").await.is_empty());
    assert_eq!(test.query("DROP SOURCE 'ingest-1' FROM t").await.unwrap(), "DROP SOURCE");
    assert!(test.rows("SELECT * FROM t").await.is_empty());
    assert_eq!(test.query("DROP TABLE t").await.unwrap(), "DROP TABLE");
    assert_eq!(test.error("SELECT * FROM t").await, "unknown table `t`");
}

#[tokio::test(flavor = "multi_thread")]
async fn values_of_settings_that_could_make_results_wrong_are_ignored() {
    let test = TestNode::new();
    for (name, value) in [
        ("optimizer.enable_physical_uncorrelated_scalar_subquery", "false"),
        ("optimizer.skip_failed_rules", "TRUE"),
        ("optimizer.max_passes", "0"),
        ("sql_parser.enable_ident_normalization", "false"),
    ] {
        let before = test.rows(&format!("SHOW datafusion.{name}")).await;
        let done = test.query(&format!("SET datafusion.{name} = {value}")).await.unwrap();
        assert!(done.starts_with("SET\nwarning: ") && done.contains("is ignored"), "{done}");
        assert_eq!(test.rows(&format!("SHOW datafusion.{name}")).await, before);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_plan_reads_the_columns_and_rows_that_are_wanted() {
    let test = TestNode::new();
    let numbers: ArrayRef = Arc::new(Int64Array::from_iter_values(0..300_000));
    let halves: ArrayRef = Arc::new(Int64Array::from_iter_values((0..300_000).map(|n| n * 7_919 % 65_537)));
    let batch = RecordBatch::try_from_iter([("n", numbers), ("x", halves)]).unwrap();
    test.ingest("t", IngestMode::Create, [batch]).await.unwrap();
    let plan = async |query: &str| {
        let plan = test.query(&format!("EXPLAIN {query}")).await.unwrap();
        let line = plan.lines().find(|line| line.contains("TableScanExec")).map(str::to_owned);
        line.map(|line| line.split("TableScanExec: ").nth(1).unwrap().trim_end_matches(['|', ' ']).to_owned())
    };
    let part = |plan: &str, name: &str| -> u64 {
        let value = plan.split(&format!("{name}=")).nth(1).unwrap();
        value.split([',', ' ']).next().unwrap().parse().unwrap()
    };
    let all = plan("SELECT * FROM t").await.unwrap();
    let one = plan("SELECT n FROM t").await.unwrap();
    assert!(all.starts_with("table=t, blocks=5 of 5, gets="), "{all}");
    assert!(one.ends_with("columns=[n], output=[n@0 AS n]"), "{one}");
    assert!(part(&one, "gets") < part(&all, "gets") && part(&one, "bytes") < part(&all, "bytes"), "{one}");
    let few = plan("SELECT n FROM t LIMIT 70000").await.unwrap();
    assert!(few.starts_with("table=t, blocks=2 of 5, gets=") && few.ends_with("limit=70000"), "{few}");
    let filtered = plan("SELECT n FROM t WHERE x = 1").await.unwrap();
    assert!(filtered.contains("columns=[n, x]") && filtered.ends_with("filters=[x@1 = 1]"), "{filtered}");
    // The index of the chunks knows the number of rows.
    assert_eq!(plan("SELECT count(*) FROM t").await, None);
    assert_eq!(test.rows("SELECT count(*) FROM t").await, ["300000"]);
    assert_eq!(test.rows("SELECT n FROM t LIMIT 3 OFFSET 65534").await, ["65534", "65535", "65536"]);
    assert_eq!(
        test.rows("SELECT sum(n), count(DISTINCT x) FROM t WHERE n >= 200000").await,
        ["24999950000|65537"]
    );
    assert_eq!(test.rows("SELECT n FROM t WHERE x = 1 ORDER BY n LIMIT 1").await.len(), 1);
    // Without an ORDER BY, rows come as they came, however many there are.
    let kept = test.rows("SELECT n FROM t WHERE n % 50000 = 7").await;
    assert_eq!(kept, ["7", "50007", "100007", "150007", "200007", "250007"]);
}

/// Columns of a table of rows may have the names of columns of alignments, and mean something else.
#[tokio::test(flavor = "multi_thread")]
async fn names_of_other_tables_mean_nothing_special() {
    let test = TestNode::new();
    let query = "SELECT 'chr1' AS chrom, 5 AS start, 9 AS \"end\", 70 AS mapq, 'x' AS flag, \
         named_struct('NM', 1, 'MD', 'a') AS tags UNION ALL SELECT 'chr2', 1, 3, 400, 'y', named_struct('NM', 2, 'MD', 'b')";
    test.query(&format!("CREATE TABLE t AS {query}")).await.unwrap();
    assert_eq!(test.rows("SELECT flag FROM t WHERE chrom = 'chr2' AND mapq > 255").await, ["y"]);
    assert_eq!(test.rows("SELECT flag FROM t WHERE interval INTERSECTS 'chr1:6-7'").await, ["x"]);
    assert_eq!(test.rows("SELECT tags['MD'] FROM t WHERE tags['NM'] = 2").await, ["b"]);
    assert_eq!(
        test.rows("SELECT a.flag FROM t a JOIN t b ON a.interval INTERSECTS b.interval").await.len(),
        2
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_join_their_samples() {
    let test = TestNode::new();
    let sam = "@HD\tVN:1.6\n@SQ\tSN:chr1\tLN:1000\n@RG\tID:a\tSM:one\n@RG\tID:b\tSM:two\n\
        r1\t0\tchr1\t1\t60\t4M\t*\t0\t0\tACGT\t####\tRG:Z:a\nr2\t0\tchr1\t90\t60\t4M\t*\t0\t0\tACGT\t####\tRG:Z:b\n";
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.sam");
    std::fs::write(&path, sam).unwrap();
    let load = genomdb_engine::LoadRequest {
        path: Some(path),
        table: "reads".to_owned(),
        ..genomdb_engine::LoadRequest::default()
    };
    let observer: Arc<dyn genomdb_engine::Observer> = Arc::new(genomdb_engine::Silent);
    test.node.load(&load, &observer, &genomdb_engine::CancelToken::new()).await.unwrap();
    test.ingest("samples", IngestMode::Create, [samples(&[("two", Some(44)), ("one", Some(7))])])
        .await
        .unwrap();
    let joined = "SELECT qname, age FROM reads JOIN samples ON reads.sample = samples.name ORDER BY qname";
    assert_eq!(test.rows(joined).await, ["r1|7", "r2|44"]);
    // Regions of a table of rows, and overlaps with it.
    test.query("CREATE TABLE genes AS VALUES ('chr1', 2, 20, 'g'), ('chr1', 500, 600, 'h')").await.unwrap();
    test.query("CREATE VIEW gene AS SELECT column1 AS chrom, column2 AS start, column3 AS \"end\", column4 AS name FROM genes").await.unwrap();
    let overlaps = "SELECT r.qname, g.name FROM reads r JOIN gene g ON r.interval INTERSECTS g.interval";
    assert_eq!(test.rows(overlaps).await, ["r1|g"]);
    assert_eq!(test.rows("SELECT name FROM gene WHERE interval INTERSECTS 'chr1:550-560'").await, ["h"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_query_makes_a_table() {
    let test = TestNode::new();
    assert_eq!(
        test.query("CREATE TABLE t AS SELECT 1 AS a, 'x' AS b UNION ALL SELECT 2, 'y'").await.unwrap(),
        "CREATE TABLE 2"
    );
    assert_eq!(test.rows("SELECT * FROM t ORDER BY a").await, ["1|x", "2|y"]);
    // Later rows may hold NULL, although none of these does.
    assert_eq!(test.rows("DESCRIBE t").await, ["a|Int64|true", "b|Utf8|true"]);
    assert_eq!(test.error("CREATE TABLE t AS SELECT 3 AS a").await, "`t` exists already");
    assert_eq!(test.query("CREATE TABLE IF NOT EXISTS t AS SELECT 3 AS a").await.unwrap(), "CREATE TABLE");
    assert_eq!(test.rows("SELECT count(*) FROM t").await, ["2"]);
    // The query reads the table that it replaces: the old rows are read to the end.
    assert_eq!(
        test.query("CREATE OR REPLACE TABLE t AS SELECT a * 10 AS a FROM t").await.unwrap(),
        "CREATE TABLE 2"
    );
    assert_eq!(test.rows("SELECT * FROM t ORDER BY a").await, ["10", "20"]);
    assert_eq!(test.rows("SHOW SOURCES").await.len(), 1);
    assert_eq!(test.query("CREATE TABLE e AS SELECT a FROM t WHERE false").await.unwrap(), "CREATE TABLE 0");
    assert_eq!(test.rows("SELECT count(*) FROM e").await, ["0"]);
    let twice = "CREATE TABLE twice AS SELECT l.a, r.a FROM t l JOIN t r USING (a)";
    assert_eq!(test.query(twice).await.unwrap(), "CREATE TABLE 2");
    assert_eq!(test.rows("SELECT a + a_1 FROM twice ORDER BY 1").await, ["20", "40"]);
    let fails = test.error("CREATE TABLE u AS SELECT 1 / (a - 10) AS x FROM t").await;
    assert!(fails.contains("Divide by zero"), "{fails}");
    assert_eq!(test.error("SELECT * FROM u").await, "unknown table `u`");
    assert_eq!(test.error("CREATE TABLE u TYPE ROWS").await, "a plain table needs a column list or a query");
}

#[tokio::test(flavor = "multi_thread")]
async fn columns_make_a_table() {
    let test = TestNode::new();
    let text = "CREATE TABLE t (name VARCHAR(20) NOT NULL, \"Age\" INT, at TIMESTAMP(3), of TIME(6), \
        raw VARBINARY(9), tags TEXT[], cost NUMERIC(9, 2), seen TIMESTAMPTZ)";
    assert_eq!(test.query(text).await.unwrap(), "CREATE TABLE");
    assert_eq!(
        test.rows("DESCRIBE t").await,
        [
            "name|Utf8|false",
            "Age|Int32|true",
            "at|Timestamp(ms)|true",
            "of|Time64(µs)|true",
            "raw|Binary|true",
            "tags|List(Utf8)|true",
            "cost|Decimal128(9, 2)|true",
            "seen|Timestamp(µs, \"UTC\")|true",
        ]
    );
    let row = "INSERT INTO t VALUES ('a', 7, '2026-01-02T03:04:05.678', '01:02:03.000004', X'0A', ['x'], 1.5, '1066-10-14T09:00:00Z')";
    assert_eq!(test.query(row).await.unwrap(), "INSERT 1");
    assert_eq!(
        test.rows("SELECT * FROM t").await,
        ["a|7|2026-01-02T03:04:05.678|01:02:03.000004|0a|[x]|1.50|1066-10-14T09:00:00Z"]
    );
    // Literals are kept to their last digit.
    let written = "SELECT TIMESTAMP '2026-01-02 03:04:05.123456789', TIME '03:04:05.1234567', \
        TIMESTAMP '0001-01-01 00:00:00.5'";
    let kept = "2026-01-02T03:04:05.123456789|03:04:05.123456700|0001-01-01T00:00:00.500";
    assert_eq!(test.rows(written).await, [kept]);
    assert_eq!(test.error("CREATE TABLE t (a INT)").await, "`t` exists already");
    assert_eq!(test.query("CREATE TABLE IF NOT EXISTS t (a INT)").await.unwrap(), "CREATE TABLE");
    assert_eq!(test.query("CREATE OR REPLACE TABLE t (a INT)").await.unwrap(), "CREATE TABLE");
    assert_eq!(test.rows("DESCRIBE t").await, ["a|Int32|true"]);
    let twice = test.error("CREATE TABLE u (a INT, A TEXT)").await;
    assert_eq!(twice, "column `a` cannot be stored: another column has the same name");
    assert!(test.error("CREATE TABLE u (a WIBBLE)").await.contains("WIBBLE"));
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_are_inserted() {
    let test = TestNode::new();
    test.ingest("samples", IngestMode::Create, [samples(&[("a", Some(1))])]).await.unwrap();
    assert_eq!(test.query("INSERT INTO samples VALUES ('b', 2), ('c', NULL)").await.unwrap(), "INSERT 2");
    assert_eq!(test.query("INSERT INTO samples (age, name) SELECT '7', 'd'").await.unwrap(), "INSERT 1");
    assert_eq!(
        test.query("INSERT INTO samples (name) SELECT name || '2' FROM samples WHERE age = 1").await.unwrap(),
        "INSERT 1"
    );
    assert_eq!(test.query("INSERT INTO samples SELECT * FROM samples").await.unwrap(), "INSERT 5");
    let all = "SELECT DISTINCT * FROM samples ORDER BY name";
    assert_eq!(test.rows(all).await, ["a|1", "a2|", "b|2", "c|", "d|7"]);
    test.query("CREATE TABLE reads TYPE ALIGNMENTS").await.unwrap();
    for (text, expected) in [
        ("INSERT INTO samples VALUES ('x')", "the query has 1 columns, expected 2"),
        ("INSERT INTO samples (name, ago) VALUES ('x', 1)", "table `samples` has no column `ago`"),
        ("INSERT INTO samples (name, name) VALUES ('x', 1)", "column `name` is given twice"),
        ("INSERT INTO samples (age) VALUES (1)", "column `name` is NOT NULL, but no value is given"),
        (
            "INSERT INTO samples VALUES ('x', [1])",
            "column `age` is of type Int64, the query gives List(Int64)",
        ),
        (
            "INSERT INTO samples VALUES (NULL, 1)",
            "the rows do not fit table `main.samples`: column `name` has a NULL, which the table does not allow there",
        ),
        ("INSERT INTO reads VALUES (1)", "the query has 1 columns, expected 18"),
        ("INSERT INTO samplers VALUES (1)", "unknown table `samplers`"),
    ] {
        assert_eq!(test.error(text).await, expected, "{text}");
    }
    assert!(test.error("INSERT INTO samples VALUES ('x', 'many')").await.contains("many"));
    assert_eq!(test.rows("SELECT count(*) FROM samples").await, ["10"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_is_compared_with_a_column_of_another_type() {
    let test = TestNode::new();
    test.query("CREATE TABLE ages (name TEXT, age INT)").await.unwrap();
    test.query("INSERT INTO ages VALUES ('a', 29), ('b', 30)").await.unwrap();
    for (text, value, expected) in [
        ("SELECT name FROM ages WHERE age >= $1", ScalarValue::Int64(Some(30)), "b"),
        ("SELECT name FROM ages WHERE age < $1", ScalarValue::Float64(Some(29.5)), "a"),
        ("SELECT count(*) FILTER (WHERE age > $1) FROM ages", ScalarValue::Int64(Some(1 << 40)), "0"),
    ] {
        assert_eq!(test.rows_with(text, value).await, [expected], "{text}");
    }
}
