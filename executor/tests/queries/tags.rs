//! Tags whose values have several types: each row is judged as if its type were the only one.

use datafusion::common::{ParamValues, ScalarValue};

use crate::store::{Read, Store};

/// Reads `prefix0`, `prefix1`, … with these tags, as BAM stores them.
fn reads(prefix: &str, tags: &[&[u8]]) -> Vec<Read> {
    let read = |(number, tags): (usize, &&[u8])| {
        let name = format!("{prefix}{number}");
        Read { tags: tags.to_vec(), ..Read::mapped(&name, number as i64 * 10, 20) }
    };
    tags.iter().enumerate().map(read).collect()
}

fn scores() -> Vec<Read> {
    reads("b", &[b"XSC\x09", b"XSC\x64", b"XSC\x29", b"XSC\0", b"XSC\x76"])
}

fn strands() -> Vec<Read> {
    reads("s", &[b"XSA+", b"XSA-", b"XSA+"])
}

/// Runs a query with push-down and without; its rows on one line.
async fn check(store: &Store, select: &str, expected: &str) {
    let rows = store.same(select, false).await;
    assert_eq!(rows.join(", "), expected, "{select}");
}

#[tokio::test]
async fn a_score_and_a_strand_share_a_name() {
    for (sources, is_score_first) in [(vec![scores(), strands()], true), (vec![strands(), scores()], false)] {
        let store = Store::from_sources(sources, 2);
        for (predicate, expected) in [
            ("tags.XS >= 40", "b1, b2, b4"),
            ("40 <= tags.XS", "b1, b2, b4"),
            ("tags.XS = '+'", "s0, s2"),
            ("tags.XS <> '+'", "s1"),
            ("tags.XS = '100'", "b1"),
            ("tags.XS <> '100'", "b0, b2, b3, b4, s0, s1, s2"),
            ("tags.XS LIKE '+%'", "s0, s2"),
            ("tags.XS ~ '[-]'", "s1"),
            ("tags.XS IN ('+', '*')", "s0, s2"),
            ("tags.XS IN (9, 100)", "b0, b1"),
            ("tags.XS IN ('-', '9')", "b0, s1"),
            ("tags.XS NOT IN ('+')", "s1"),
            ("tags.XS BETWEEN 40 AND 110", "b1, b2"),
            ("tags.XS IN (SELECT '-')", "s1"),
            ("CASE tags.XS WHEN '+' THEN true END", "s0, s2"),
            ("tags['XS:i'] >= 40", "b1, b2, b4"),
            ("tags['XS:A'] = '-'", "s1"),
            ("tags['XS:Z'] IS NOT NULL", "s0, s1, s2"),
            ("tags.\"XS:C\" = 0", "b3"),
        ] {
            check(&store, &format!("SELECT qname FROM reads WHERE {predicate}"), expected).await;
        }
        check(&store, "SELECT max(tags['XS:i']), min(tags['XS:A']) FROM reads", "118 +").await;
        let plain = if is_score_first { "118 5" } else { "- 3" };
        check(&store, "SELECT max(tags.XS), count(tags.XS) FROM reads", plain).await;
        check(&store, "SELECT tags['XS:A'], count(*) FROM reads GROUP BY 1", "+ 2, - 1, NULL 5").await;
        check(
            &store,
            "SELECT count(*) FILTER (WHERE tags.XS = '+'), tags.XS > 1 AS s FROM reads GROUP BY s",
            "0 false, 0 true, 2 NULL",
        )
        .await;
    }
}

#[tokio::test]
async fn a_new_file_changes_nothing_for_the_old_ones() {
    let before = Store::from_sources(vec![scores()], 2);
    let after = Store::from_sources(vec![scores(), strands()], 2);
    for select in [
        "SELECT max(tags.XS), sum(tags.XS), avg(tags.XS) FROM reads",
        "SELECT qname, tags.XS FROM reads WHERE source = 'source0.bam'",
        "SELECT tags.XS, count(*) FROM reads WHERE tags.XS IS NOT NULL GROUP BY tags.XS",
        "SELECT qname FROM reads WHERE tags.XS > '40'",
        "SELECT qname, tags.XS = 100 FROM reads WHERE source = 'source0.bam'",
    ] {
        assert_eq!(after.same(select, false).await, before.same(select, false).await, "{select}");
    }
}

#[tokio::test]
async fn a_parameter_uses_the_view_that_it_fits() {
    let store = Store::from_sources(vec![scores(), strands()], 2);
    let prepared = store.prepare("SELECT qname FROM reads WHERE tags.XS = $1", true).unwrap();
    for (value, expected) in [
        (ScalarValue::from("+"), &["s0", "s2"][..]),
        (ScalarValue::from(100_i64), &["b1"]),
        (ScalarValue::from("100"), &["b1"]),
        (ScalarValue::from(0.5), &[]),
    ] {
        let rows = store.run(&prepared, Some(ParamValues::from(vec![value.clone()]))).await.unwrap();
        assert_eq!(rows, expected, "{value:?}");
    }
}

#[tokio::test]
async fn floats_strings_and_arrays_have_views_too() {
    let numbers = reads("i", &[b"XXC\x05", b"XXs\xff\xff"]);
    let floats = reads("f", &[b"XXf\0\0\xc0\x40", b"XXf\0\0\0\x3f"]);
    let arrays = reads("a", &[b"XXBC\x02\0\0\0\x01\x02", b"XXBf\x01\0\0\0\0\0\0\x3f"]);
    let row_strings = reads("t", &[b"XXZseven\0", b"XXH1AFF\0", b""]);
    let store = Store::from_sources(vec![numbers, floats, arrays, row_strings], 3);
    for (predicate, expected) in [
        // 6.0 is more than 5, wherever it appears.
        ("tags.XX >= 5", "f0, i0"),
        ("tags.XX < 1", "f1, i1"),
        ("tags.XX = 'seven'", "t0"),
        ("tags['XX:H'] LIKE '1%'", "t1"),
        ("cardinality(tags['XX:B']) = 2", "a0"),
        ("tags['XX:B:f'] IS NOT NULL", "a1"),
        ("tags['XX:f'] = 0.5", "f1"),
    ] {
        check(&store, &format!("SELECT qname FROM reads WHERE {predicate}"), expected).await;
    }
    let error = store.rows("SELECT tags['NM:i'] FROM reads", true).await.unwrap_err().to_string();
    assert!(error.contains("NM:i"), "{error}");
    let store = Store::from_sources(vec![strands()], 3);
    let error = store.rows("SELECT tags['XS:i'] FROM reads", true).await.unwrap_err().to_string();
    assert!(error.contains("no loaded file has a tag XS of type i; available: tags['XS'] (Utf8)"), "{error}");
}

#[tokio::test]
async fn what_sam_is_written_from_keeps_order_and_types() {
    let tags: [&[u8]; 3] = [b"XSA+NMC\x07NMs\x01\0", b"", b"MLBC\x02\0\0\0\xc8\x0aXXf\0\0\xc0\x7fXHH1A\0"];
    let store = Store::from_sources(vec![reads("r", &tags)], 2);
    let executor = store.executor.with_setting("genomdb.raw_tags", "true").unwrap();
    let text = "SELECT encode(tags.BAM, 'hex') FROM reads WHERE tags.NM IS NULL OR tags.NM = 7";
    let prepared = executor.prepare(&store.catalog, &crate::query(text), text).unwrap();
    let hex = |tags: &[u8]| tags.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    assert_eq!(store.run(&prepared, None).await.unwrap(), tags.map(hex));
    assert!(store.rows(text, true).await.is_err(), "other queries do not have it");
}
