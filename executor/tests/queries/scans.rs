//! The blocks that a scan reads, the order of its rows, and its EXPLAIN.

use datafusion::{
    common::{ParamValues, ScalarValue},
    physical_plan::displayable,
};
use futures::StreamExt;
use genomdb_layout::key::{Key, TableId};
use genomdb_planner::{Parameters, needs_parameter_types};
use genomdb_storage::{KeyRange, ScanLimit, WriteBatch};

use crate::{
    query,
    store::{Read, Store},
};

#[tokio::test]
async fn rows_come_in_order_of_the_genome() {
    for sources in [1, 3] {
        let store = Store::random(7, sources, 300, 11);
        let rows = store.rows("SELECT qname FROM reads", true).await.unwrap();
        let expected: Vec<_> = store.in_order().into_iter().map(|read| read.name.clone()).collect();
        assert_eq!(rows, expected);
        let rows = store
            .rows("SELECT upper(qname) FROM reads WHERE length(qname) > 1 LIMIT 40 OFFSET 13", true)
            .await;
        let expected: Vec<_> = expected.iter().map(|name| name.to_uppercase()).collect();
        assert_eq!(rows.unwrap(), expected[13..53]);
    }
}

/// A table may have more reads without coordinates than fit into memory.
#[tokio::test]
async fn unplaced_reads_leave_in_their_order_before_all_are_read() {
    let source = |source: usize| (0..1500).map(move |number| Read::unplaced(&format!("s{source}r{number}")));
    let store = Store::from_sources(vec![source(0).collect(), source(1).collect()], 1);
    let rows = store.rows("SELECT qname FROM reads", true).await.unwrap();
    assert_eq!(rows, store.in_order().iter().map(|read| read.name.clone()).collect::<Vec<_>>());
    let plan = store.explain("SELECT qname FROM reads WHERE chrom IS NULL LIMIT 1", true).await;
    let read = plan.split("blocks_read=").nth(1).and_then(|rest| rest.split([',', ']']).next()).unwrap();
    assert!(read.trim().parse::<usize>().unwrap() < 1500, "{plan}");
}

#[tokio::test]
async fn counting_reads_no_block() {
    let store = Store::random(3, 2, 100, 10);
    assert_eq!(store.rows("SELECT count(*) FROM reads", true).await.unwrap(), ["200"]);
    let plan = store.explain("SELECT count(*) FROM reads", false).await;
    assert!(!plan.contains("TableScanExec"), "{plan}");
}

#[tokio::test]
async fn explain_shows_what_is_read() {
    let store = Store::random(3, 1, 600, 10);
    let text = "SELECT qname, mapq FROM reads WHERE interval INTERSECTS 'chr1:100-150'";
    let plan = store.explain(text, false).await;
    assert!(plan.contains("regions=[chr1:[99,150)]"), "{plan}");
    assert!(plan.contains("columns=[qname, chrom, start, end, mapq]"), "{plan}");
    let text = "SELECT tags['NM'] FROM reads WHERE tags['NM'] > 2";
    let plan = store.explain(text, false).await;
    assert!(plan.contains("columns=[tags[NM]]"), "{plan}");
    let text = "SELECT avg(tags['NM']) FROM reads WHERE flags_none(flag, 4)";
    let plan = store.explain(text, false).await;
    assert!(plan.contains("columns=[flag, tags[NM]]"), "{plan}");
}

#[tokio::test]
async fn whole_doubles_select_the_blocks_of_integers() {
    let store = Store::random(3, 1, 600, 10);
    let blocks = |plan: &str| plan.split("blocks=").nth(1).unwrap().split(',').next().unwrap().to_owned();
    let query =
        |from: &str| format!("SELECT pos FROM reads WHERE chrom = 'chr1' AND pos BETWEEN {from} AND 150");
    let expected = blocks(&store.explain(&query("100"), false).await);
    assert_ne!(expected, blocks(&store.explain(&query("1"), false).await));
    assert_eq!(blocks(&store.explain(&query("100.0"), false).await), expected);
    let prepared = store.prepare(&query("$1"), true).unwrap();
    let running = store.executor.run(&prepared, Some(vec![ScalarValue::from(100.0)].into())).await.unwrap();
    assert_eq!(blocks(&displayable(running.plan.as_ref()).indent(false).to_string()), expected);
}

#[tokio::test]
async fn an_aggregate_sees_the_reads_in_order_of_the_genome() {
    let store = Store::random(7, 3, 300, 11);
    let names = Vec::from_iter(store.in_order().into_iter().map(|read| read.name.as_str())).join(" ");
    for groups in ["", "GROUP BY mapq > 255"] {
        let text = format!("SELECT string_agg(qname, ' ') FROM reads {groups}");
        assert_eq!(store.rows(&text, true).await.unwrap(), [names.as_str()], "{text}");
    }
}

#[tokio::test]
async fn a_prepared_query_takes_its_region_later() {
    let store = Store::random(5, 2, 200, 10);
    let prepared = store.prepare("SELECT qname FROM reads WHERE interval INTERSECTS $1", true).unwrap();
    for region in ["chr1:100-300", "chr2", "*"] {
        let parameters = ParamValues::from(vec![ScalarValue::from(region)]);
        let running = store.executor.run(&prepared, Some(parameters.clone())).await.unwrap();
        let plan = displayable(running.plan.as_ref()).indent(false).to_string();
        assert!(plan.contains("regions=["), "the index is asked for the region: {plan}");
        let rows = store.run(&prepared, Some(parameters)).await.unwrap();
        let text = format!("SELECT qname FROM reads WHERE interval INTERSECTS '{region}'");
        assert_eq!(rows, store.rows(&text, false).await.unwrap());
        assert!(!rows.is_empty());
    }
}

/// The workers of a distributed query plan with the values, and must get the plan of their coordinator.
#[tokio::test]
async fn a_reused_plan_equals_the_plan_with_its_regions() {
    let store = Store::random(5, 2, 200, 10);
    let values = [ScalarValue::from("chr1:100-300"), ScalarValue::Utf8View(Some("chr2".into()))];
    let worker = store.executor.clone().with_parameters(Parameters::of_one_run(&values).unwrap());
    for (text, is_reused) in [
        ("SELECT count(*) FROM reads WHERE interval INTERSECTS $1", true),
        ("SELECT qname FROM reads WHERE interval WITHIN 5 OF $1 OR interval INTERSECTS $2", true),
        ("SELECT count(*) FILTER (WHERE interval WITHIN $2) FROM reads WHERE interval INTERSECTS $1", true),
        ("SELECT qname FROM reads WHERE interval INTERSECTS $1 AND qname < $1", false),
    ] {
        let logical = store.executor.plan(&store.catalog, &query(text), text).unwrap();
        assert_eq!(needs_parameter_types(&logical).unwrap(), !is_reused, "{text}");
        let mut plans = Vec::new();
        for executor in [&store.executor, &worker] {
            let prepared = executor.prepare(&store.catalog, &query(text), text).unwrap();
            let running = executor.run(&prepared, Some(values.to_vec().into())).await.unwrap();
            plans.push(displayable(running.plan.as_ref()).set_show_schema(true).indent(true).to_string());
        }
        assert_eq!(plans[0], plans[1], "{text}");
    }
}

#[tokio::test]
async fn an_unknown_contig_is_an_error() {
    let store = Store::random(5, 1, 50, 10);
    for (region, guess) in [("chr3", "chr1"), ("chrr2:1-5", "chr2")] {
        let text = format!("SELECT qname FROM reads WHERE interval INTERSECTS '{region}'");
        let error = store.rows(&text, true).await.unwrap_err().to_string();
        assert!(error.contains("unknown contig") && error.contains(guess), "{error}");
    }
    let error = store.rows("SELECT qname FROM raeds", true).await.unwrap_err().to_string();
    assert!(error.contains("did you mean `reads`"), "{error}");
}

#[tokio::test]
async fn dropping_the_stream_ends_the_query() {
    let store = Store::random(9, 1, 2000, 5);
    let prepared = store.prepare("SELECT * FROM reads", true).unwrap();
    let mut running = store.executor.run(&prepared, None).await.unwrap();
    assert!(running.stream.next().await.unwrap().is_ok());
    drop(running.stream);
    // Reading ahead has ended once the store is closed; nothing reads a closed store.
    store.storage.close().await.unwrap();
    let read = running.plan.metrics().unwrap().sum_by_name("blocks_read").unwrap().as_usize();
    assert!(read < 200, "{read} blocks of 400 were read");
}

#[tokio::test]
async fn a_damaged_page_is_named_by_its_key() {
    let store = Store::random(11, 1, 60, 10);
    let page = store.storage.scan_blocking(&KeyRange::all(), ScanLimit::default()).unwrap();
    let is_block =
        |key: &[u8]| matches!(Key::from_bytes(key), Ok(Key::Block(block)) if block.table == TableId(1));
    let (key, value) = page.entries.into_iter().find(|(key, _)| is_block(key)).unwrap();
    let mut damaged = value.to_vec();
    damaged.iter_mut().for_each(|byte| *byte ^= 0x55);
    let mut batch = WriteBatch::new();
    batch.put(key.clone(), damaged);
    store.storage.write_blocking(batch).unwrap();
    let error = store.rows("SELECT flag, start FROM reads", true).await.unwrap_err().to_string();
    let hex: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
    assert!(error.contains(&hex), "{error}");
}
