//! The bugs of DataFusion that GenomDB works around. Each test runs DataFusion alone, and fails once the bug is fixed.

use std::{sync::Arc, time::Duration};

use arrow::{
    array::{ArrayRef, AsArray as _, BooleanArray, Int64Array, RecordBatch, StructArray},
    datatypes::{DataType, Field},
};
use datafusion::{
    common::{DataFusionError, Result, config::ConfigOptions, tree_node::TreeNode as _},
    datasource::memory::MemorySourceConfig,
    execution::{SessionStateBuilder, runtime_env::RuntimeEnvBuilder},
    logical_expr::{JoinType, LogicalPlan},
    optimizer::{Optimizer, OptimizerContext},
    physical_expr::expressions::{Column, DynamicFilterPhysicalExpr, col, lit},
    physical_optimizer::{
        PhysicalOptimizerRule as _, optimizer::PhysicalOptimizer, projection_pushdown::ProjectionPushdown,
    },
    physical_plan::{
        ExecutionPlan as _, collect, common,
        filter::FilterExecBuilder,
        joins::{HashJoinExecBuilder, PartitionMode},
        projection::{ProjectionExec, ProjectionExpr},
    },
    prelude::{SessionConfig, SessionContext},
};
use genomdb_planner::LeafPushdownRule;

use crate::row_strings;

const TABLES: [&str; 4] = [
    "CREATE TABLE nested AS SELECT k, named_struct('n', n, 'm', n * 10) AS s, n FROM (VALUES ('a', 1), ('b', 2)) t (k, n)",
    "CREATE TABLE numbers (k TEXT, d INT) AS VALUES ('12', 0), ('3', 7), ('4', 4)",
    "CREATE TABLE words (k TEXT, x INT) AS VALUES ('12', 1), ('x', 7)",
    "CREATE TABLE keys (k TEXT) AS VALUES ('12'), ('3')",
];

/// Returns a session of DataFusion that lacks some of its rules.
async fn session(without: &[&str]) -> SessionContext {
    let (mut logical, mut physical) = (Optimizer::new().rules, PhysicalOptimizer::new().rules);
    logical.retain(|rule| !without.contains(&rule.name()));
    physical.retain(|rule| !without.contains(&rule.name()));
    let state = SessionStateBuilder::new()
        .with_default_features()
        .with_config(SessionConfig::new().with_target_partitions(1))
        .with_optimizer_rules(logical)
        .with_physical_optimizer_rules(physical);
    let session = SessionContext::new_with_state(state.build());
    for table in TABLES {
        session.sql(table).await.unwrap();
    }
    session
}

/// Returns the sorted rows of a query in such a session.
async fn rows(sql: &str, without: &[&str]) -> Result<Vec<String>> {
    let mut rows: Vec<_> =
        session(without).await.sql(sql).await?.collect().await?.iter().flat_map(row_strings).collect();
    rows.sort();
    Ok(rows)
}

/// Checks that a query runs without some `rules` of DataFusion, and with them fails or has other rows.
async fn check(sql: &str, rules: &[&str], workaround: &str) {
    let (right, wrong) = (rows(sql, rules).await.unwrap(), rows(sql, &[]).await);
    assert_ne!(wrong.ok(), Some(right), "DataFusion has fixed this bug, so {workaround} can go");
}

#[tokio::test]
async fn leaf_pushdown_loses_the_qualifier_of_an_alias() {
    let sql = "SELECT b.s['m'] FROM nested a FULL JOIN (SELECT * FROM nested WHERE k = 'a' AND k = 'b') b \
               ON a.k = b.k WHERE a.s['n'] > 1";
    check(sql, &LeafPushdownRule::NAMES, "`loses_qualifier` in planner/src/rules/leaf_pushdown.rs").await;
}

#[tokio::test]
async fn leaf_pushdown_loses_the_qualifier_of_a_mark() {
    let sql = "SELECT x FROM words w WHERE x = 7 OR EXISTS (SELECT 1 FROM nested i WHERE i.s['n'] = w.x)";
    check(sql, &LeafPushdownRule::NAMES, "`stop_at_field` in planner/src/rules/leaf_pushdown.rs").await;
}

#[tokio::test]
async fn leaf_pushdown_moves_a_computed_struct_below_an_outer_join() {
    let sql = "SELECT t.s['n'] FROM (SELECT coalesce(b.s, named_struct('n', 0, 'm', 0)) AS s \
               FROM keys a LEFT JOIN nested b ON a.k = b.k) t";
    check(sql, &LeafPushdownRule::NAMES, "`would_move_computation` in planner/src/rules/leaf_pushdown.rs")
        .await;
}

#[tokio::test]
async fn leaf_pushdown_leaves_computed_join_keys_unqualified() {
    let sql = "SELECT a.k FROM nested a JOIN numbers b ON a.s['n'] * 4 = b.d";
    check(sql, &LeafPushdownRule::NAMES, "`qualify_keys` in planner/src/expressions.rs").await;
}

#[tokio::test]
async fn leaf_pushdown_reorders_the_columns_of_a_node() -> Result<()> {
    let [extraction, pushdown] = LeafPushdownRule::NAMES
        .map(|name| Optimizer::new().rules.into_iter().find(|rule| rule.name() == name).unwrap());
    let sql = "SELECT a.k, b.k FROM nested a JOIN nested b ON a.s['n'] = b.s['n'] WHERE a.s['m'] > 0";
    let plan = session(&[]).await.sql(sql).await?.into_unoptimized_plan();
    let (config, mut is_reordered) = (OptimizerContext::new(), false);
    let names = |plan: &LogicalPlan| Vec::from_iter(plan.schema().columns().into_iter().map(|own| own.name));
    extraction.rewrite(plan, &config)?.data.transform_down(|node| {
        let before = names(&node);
        let pushed = pushdown.rewrite(node, &config)?;
        is_reordered |= names(&pushed.data) != before;
        Ok(pushed)
    })?;
    assert!(
        is_reordered,
        "DataFusion has fixed this bug, so `in_order_of` in planner/src/rules/leaf_pushdown.rs can go"
    );
    Ok(())
}

#[tokio::test]
async fn single_distinct_confuses_keys_that_print_alike() {
    let sql = "SELECT d, CAST(d AS TEXT) AS text, count(DISTINCT k) FROM numbers GROUP BY d, CAST(d AS TEXT)";
    check(sql, &["single_distinct_aggregation_to_group_by"], "planner/src/rules/single_distinct.rs").await;
}

#[tokio::test]
async fn filter_pushdown_moves_a_constant_below_a_grand_total() {
    let sql = "SELECT * FROM (SELECT k, count(*) FROM keys GROUP BY CUBE (k)) WHERE (SELECT max(d) FROM numbers) < 0";
    check(sql, &["push_down_filter"], "`has_total` in planner/src/rules/filter_pushdown.rs").await;
}

#[tokio::test]
async fn filter_pushdown_copies_a_failing_condition_to_the_other_input() {
    let sql = "SELECT a.k FROM keys a JOIN words w ON a.k = w.k WHERE CAST(a.k AS INT) > 5";
    check(sql, &["push_down_filter"], "`fails_on_keys` in planner/src/rules/filter_pushdown.rs").await;
}

#[tokio::test]
async fn filter_pushdown_moves_a_volatile_condition_below_an_aggregate() {
    // Each of the groups has 100 rows, unless the filter thins these out.
    let sql = "SELECT min(c) FROM (SELECT v % 100 AS g, count(*) AS c FROM generate_series(1, 10000) t (v) GROUP BY g) \
               WHERE random() < 0.5";
    check(sql, &["push_down_filter"], "the test of `is_volatile` in planner/src/rules/filter_pushdown.rs")
        .await;
}

#[tokio::test]
async fn projection_pushdown_takes_a_term_out_of_its_case() {
    let sql = "SELECT x, d FROM words JOIN numbers ON CASE WHEN x = d OR d = 0 THEN true ELSE 10 % d = 2 END";
    check(sql, &["ProjectionPushdown"], "`has_case` in executor/src/rules/projection_pushdown.rs").await;
}

#[tokio::test]
async fn projection_pushdown_ignores_the_projection_of_a_filter() -> Result<()> {
    let column = |value| Arc::new(BooleanArray::from(vec![value])) as ArrayRef;
    let batch = RecordBatch::try_from_iter([("a", column(true)), ("a", column(false)), ("b", column(true))])?;
    let input = MemorySourceConfig::try_new_exec(&[vec![batch.clone()]], batch.schema(), None)?;
    let first = || Arc::new(Column::new("a", 0));
    let filter = FilterExecBuilder::new(first(), input).apply_projection(Some(vec![1, 2]))?.build()?;
    let projection = [ProjectionExpr { expr: first(), alias: "second".to_owned() }];
    let plan = Arc::new(ProjectionExec::try_new(projection, Arc::new(filter))?);
    let batches =
        collect(ProjectionPushdown::new().optimize(plan, &ConfigOptions::default())?, Arc::default()).await?;
    let values: Vec<_> = batches.iter().flat_map(|batch| batch.column(0).as_boolean()).collect();
    assert_ne!(
        values,
        [Some(false)],
        "DataFusion has fixed this bug, so `with_own_projection` in executor/src/rules/projection_pushdown.rs can go"
    );
    Ok(())
}

#[tokio::test]
async fn a_distinct_tuple_is_charged_for_its_whole_batch() -> Result<()> {
    // The values take 64 KB.
    let numbers = || Arc::new(Int64Array::from_iter_values(0..4000)) as ArrayRef;
    let fields = ["a", "b"].map(|name| (Arc::new(Field::new(name, DataType::Int64, false)), numbers()));
    let batch =
        RecordBatch::try_from_iter([("pair", Arc::new(StructArray::from(Vec::from(fields))) as ArrayRef)])?;
    let runtime = RuntimeEnvBuilder::new().with_memory_limit(64 << 20, 1.0).build_arc()?;
    let session = SessionContext::new_with_config_rt(SessionConfig::new().with_target_partitions(1), runtime);
    session.register_batch("pairs", batch)?;
    // A second distinct aggregate keeps DataFusion from grouping by the tuple.
    let sql = "SELECT count(DISTINCT pair), count(DISTINCT pair['a']) FROM pairs";
    let result = session.sql(sql).await?.collect().await;
    assert!(
        result.is_err_and(|error| matches!(error.find_root(), DataFusionError::ResourcesExhausted(_))),
        "DataFusion has fixed this bug, so planner/src/rules/distinct_tuples.rs can go"
    );
    Ok(())
}

#[tokio::test]
async fn aggregates_that_print_alike_are_refused() {
    let result = rows("SELECT max(d) AS a, max(CAST(d AS TEXT)) AS b FROM numbers", &[]).await;
    assert!(
        result.is_err_and(|error| matches!(error.find_root(), DataFusionError::SchemaError(..))),
        "DataFusion has fixed this bug, so the names of aggregates in planner/src/bind/twins.rs can go"
    );
}

#[tokio::test]
async fn a_range_frame_that_overflows_takes_in_the_nulls() -> Result<()> {
    let sql = "SELECT q, count(*) OVER (ORDER BY q NULLS FIRST RANGE 5 PRECEDING) \
               FROM (SELECT arrow_cast(q, 'Int8') AS q FROM (VALUES (NULL), (-127)) t (q))";
    let message = "DataFusion has fixed this bug, so planner/src/rules/arithmetic/range.rs can go";
    assert_ne!(rows(sql, &[]).await?, ["-127 1", "NULL 1"], "{message}");
    Ok(())
}

#[tokio::test]
async fn a_percentile_cuts_its_weight_to_six_digits() -> Result<()> {
    let sql = "SELECT round(percentile_cont(0.3333333333) WITHIN GROUP (ORDER BY d)) FROM (VALUES (0.0), (3000000.0)) t (d)";
    let message =
        "DataFusion has fixed this bug, so the interpolation in planner/src/functions/percentile.rs can go";
    assert_ne!(rows(sql, &[]).await?, ["1000000.0"], "{message}");
    Ok(())
}

#[tokio::test]
async fn array_positions_returns_a_row_for_no_rows() -> Result<()> {
    let lists: ArrayRef = arrow::array::new_empty_array(&DataType::new_list(DataType::Int64, true));
    let (session, batch) = (session(&[]).await, RecordBatch::try_from_iter([("l", lists)])?);
    let schema = batch.schema().try_into()?;
    let call = session.parse_sql_expr("array_positions(l, 1)", &schema)?;
    let positions = session.create_physical_expr(call, &schema)?.evaluate(&batch);
    assert!(
        !positions.and_then(|positions| positions.into_array(0)).is_ok_and(|rows| rows.is_empty()),
        "DataFusion has fixed this bug, so the case of no rows in executor/src/resources/bounded_functions.rs can go"
    );
    Ok(())
}

/// The wait came with apache/datafusion#17452. A slow machine can only make this test pass.
#[tokio::test]
async fn a_join_with_a_dynamic_filter_waits_for_partitions_that_nobody_reads() -> Result<()> {
    let first_partition = async |has_filter: bool| {
        let batch = RecordBatch::try_from_iter([("k", Arc::new(Int64Array::from(vec![1])) as ArrayRef)])?;
        let side = |partitions| {
            MemorySourceConfig::try_new_exec(&vec![vec![batch.clone()]; partitions], batch.schema(), None)
        };
        let key = col("k", &batch.schema())?;
        let on = vec![(Arc::clone(&key), Arc::clone(&key))];
        let join = HashJoinExecBuilder::new(side(1)?, side(2)?, on, JoinType::Inner);
        let mut join = join.with_partition_mode(PartitionMode::CollectLeft).build()?;
        #[expect(deprecated, reason = "the optimizer adds a filter only above a scan of files")]
        if has_filter {
            join = join
                .with_dynamic_filter_expr(Arc::new(DynamicFilterPhysicalExpr::new(vec![key], lit(true))))?;
        }
        common::collect(join.execute(0, Arc::default())?).await
    };
    first_partition(false).await?;
    let ended = tokio::time::timeout(Duration::from_secs(1), first_partition(true)).await.ok().transpose()?;
    assert!(
        ended.is_none(),
        "DataFusion has fixed this bug, so executor/src/session.rs can allow dynamic filters of joins"
    );
    Ok(())
}
