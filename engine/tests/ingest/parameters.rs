//! A parameter has the type of its value, whatever stands beside it.

use std::sync::Arc;

use arrow::array::{ArrayRef, Float64Array, RecordBatch};
use datafusion::scalar::ScalarValue;
use futures::TryStreamExt as _;
use genomdb_engine::{Context, Parameters, Statement};

use crate::node::TestNode;

async fn depths() -> TestNode {
    let test = TestNode::new();
    test.query("CREATE TABLE t AS FROM (VALUES (10, 0.0), (40, 0.0), (NULL, 0.0)) v (depth, weight)")
        .await
        .unwrap();
    test
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fraction_stays_beside_an_integer() {
    let test = depths().await;
    for (query, expected) in [
        ("SELECT greatest($1, 0)", &["0.5"][..]),
        ("SELECT sum(CASE WHEN depth > 30 THEN $1 ELSE 0 END) FROM t", &["0.5"]),
        ("SELECT min(coalesce(depth, $1)) FROM t", &["0.5"]),
        ("SELECT $1 AS x UNION ALL SELECT 2 ORDER BY x", &["0.5", "2.0"]),
        ("VALUES ($1), (2)", &["0.5", "2.0"]),
        ("SELECT [$1, 2]", &["[0.5, 2.0]"]),
        ("WITH w AS (SELECT nullif($1, 0) AS x) SELECT depth * x FROM t, w WHERE depth = 10", &["5.0"]),
        ("SELECT CAST($1 AS INT)", &["0"]),
    ] {
        assert_eq!(test.rows(&query.replace("$1", "0.5")).await, expected, "{query}");
        assert_eq!(test.rows_with(query, 0.5.into()).await, expected, "{query}");
        let prepared = test.node.prepare(&test.session, &Statement::parse(query).unwrap()).await.unwrap();
        let rows = prepared.run(&test.node, &test.session, vec![0.5.into()]).await.unwrap();
        let batches: Vec<_> = rows.try_collect().await.unwrap();
        let first = ScalarValue::try_from_array(batches[0].column(0), 0).unwrap().to_string();
        assert_eq!(first.trim_end_matches(".0"), expected[0].trim_end_matches(".0"), "prepared: {query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn statements_store_the_fraction() {
    let test = depths().await;
    test.rows_with("UPDATE t SET weight = greatest($1, 0) WHERE depth = 10", 0.5.into()).await;
    test.rows_with("INSERT INTO t VALUES (1, $1), (2, 0)", 0.25.into()).await;
    let runs: ArrayRef = Arc::new(Float64Array::from(vec![0.75, 1.5]));
    let parameters = Parameters::new(vec![RecordBatch::try_from_iter([("weight", runs)]).unwrap()]);
    let statement = Statement::parse("INSERT INTO t VALUES (3, $1), (4, 0)").unwrap();
    let registration = test.node.queries().begin(statement.script().clone(), test.session.principal());
    let context = Context::new(&test.node, &test.session, &statement, registration);
    context.with_parameters(parameters).run().await.unwrap();
    assert_eq!(
        test.rows("FROM t WHERE weight > 0 ORDER BY weight").await,
        ["1|0.25", "10|0.5", "3|0.75", "3|1.5"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_whose_type_does_not_fit_is_converted_but_never_cut() {
    let test = depths().await;
    assert_eq!(test.rows_with("SELECT starts_with('123', $1)", 12_i64.into()).await, ["true"]);
    assert_eq!(test.rows_with("SELECT repeat('a', $1)", 2.0.into()).await, ["aa"]);
    let error = test.query_with("SELECT repeat('a', $1)", vec![2.5.into()]).await.unwrap_err();
    assert!(error.to_string().contains("2.5 is used as an integer"), "{error}");

    // Another parameter of the statement does not fit.
    test.query("CREATE TABLE u (weight DOUBLE, label TEXT)").await.unwrap();
    let insert = "INSERT INTO u VALUES ($1, $2), (1, $3)";
    test.query_with(insert, vec![0.5.into(), "x".into(), 3_i64.into()]).await.unwrap();
    assert_eq!(test.rows("FROM u ORDER BY 1").await, ["0.5|x", "1.0|3"]);
    let insert = "INSERT INTO u FROM (VALUES ($1, repeat('a', $2)), (1, 'b'))";
    test.query_with(insert, vec![0.5.into(), 2.0.into()]).await.unwrap();
    assert_eq!(test.rows("FROM u WHERE label = 'aa'").await, ["0.5|aa"]);
    let insert = "INSERT INTO u FROM (VALUES ($1, starts_with('a', $2)), (1, true))";
    let error = test.query_with(insert, vec![0.5.into(), 2.0.into()]).await.unwrap_err();
    assert!(error.to_string().contains("0.5 is used as an integer"), "{error}");
}
