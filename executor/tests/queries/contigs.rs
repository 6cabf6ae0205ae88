//! Names of contigs: in region text wherever it comes from, compared with numbers, and in the order of the header.

use datafusion::common::{ParamValues, ScalarValue};

use crate::store::{Read, Store};

/// A store with a read on each contig, whose name is the contig's number.
fn one_read_each(contigs: &[(&str, u64)], header: &[u8]) -> Store {
    let reads = (0..contigs.len()).map(|number| Read::mapped(&number.to_string(), 9, 20).on(number as u32));
    Store::with_contigs(contigs, header, vec![reads.collect()], 1)
}

/// The result, or the error; with push-down and without it they are the same.
async fn outcome(store: &Store, text: &str) -> String {
    let mut outcomes = Vec::new();
    for pushdown in [true, false] {
        outcomes.push(match store.rows(text, pushdown).await {
            Ok(rows) => rows.join(","),
            Err(error) => format!("error: {}", error.strip_backtrace()),
        });
    }
    assert_eq!(outcomes[0], outcomes[1], "{text}");
    outcomes.remove(0)
}

const HLA: &[(&str, u64)] = &[
    ("chr6", 5000),
    ("HLA-A*01:01:01:01", 900),
    ("HLA-DRB1*10:01:01", 900),
    ("chr1", 900),
    ("chr1:100-200", 900),
];
const HLA_HEADER: &[u8] = b"@SQ\tSN:chr6\tLN:5000\tAN:6,CM000668.2\n";

#[tokio::test]
async fn region_text_is_read_with_the_contigs_of_its_table() {
    let store = one_read_each(HLA, HLA_HEADER);
    for (region, expected) in [
        ("HLA-A*01:01:01:01", "1"),
        ("HLA-A*01:01:01:01:10-20", "1"),
        ("HLA-A*01:01:01:01:1-9", ""),
        ("HLA-DRB1*10:01:01", "2"),
        ("{chr1}:10-200", "3"),
        ("{chr1:100-200}", "4"),
        ("6:1-100", "0"),
        ("CM000668.2", "0"),
    ] {
        for query in [
            "SELECT qname FROM reads WHERE interval INTERSECTS '@'",
            "SELECT qname FROM reads WHERE interval INTERSECTS ANY ('@', '@')",
            "SELECT qname FROM reads WHERE interval INTERSECTS ANY (SELECT '@' || substr(text, 1, 0) FROM (VALUES ('a')) AS t (text))",
            "SELECT qname FROM reads JOIN (VALUES ('@', 1)) AS t (place, one) ON interval INTERSECTS t.place",
            "SELECT name FROM (SELECT r.qname AS name, r.chrom, r.start, r.end FROM reads r) AS v WHERE v.interval INTERSECTS '@'",
            "SELECT name FROM (SELECT qname AS name, intersects(interval, '@') AS found FROM reads) AS v WHERE found",
        ] {
            assert_eq!(outcome(&store, &query.replace('@', region)).await, expected, "{query}: {region}");
        }
        let counted = format!("SELECT sum(overlap_bp(interval, '{region}')) > 0 FROM reads");
        assert_eq!(outcome(&store, &counted).await, (!expected.is_empty()).to_string(), "{counted}");
    }
}

#[tokio::test]
async fn an_ambiguous_region_is_an_error_wherever_it_comes_from() {
    let store = one_read_each(HLA, HLA_HEADER);
    for query in [
        "SELECT qname FROM reads WHERE interval INTERSECTS 'chr1:100-200'",
        "SELECT qname FROM reads JOIN (VALUES ('chr1:100-200')) AS t (place) ON interval INTERSECTS t.place",
    ] {
        let outcome = outcome(&store, query).await;
        assert!(outcome.contains("{chr1:100-200}") && outcome.contains("{chr1}:100-200"), "{outcome}");
    }
}

#[tokio::test]
async fn an_unknown_contig_is_an_error_wherever_it_comes_from() {
    let store = one_read_each(HLA, b"");
    for query in [
        "SELECT qname FROM reads WHERE interval INTERSECTS 'chr7:1-100'",
        "SELECT qname FROM reads WHERE NOT interval INTERSECTS 'chr7:1-100'",
        "SELECT intersects(interval, 'chr7:1-100') FROM reads",
        "SELECT count(*) FILTER (WHERE interval WITHIN 'chr7:1-100') FROM reads",
        "SELECT qname FROM reads WHERE interval INTERSECTS ANY (SELECT place FROM (VALUES ('chr6'), ('chr7:1-100')) AS t (place))",
        "SELECT qname FROM reads WHERE interval INTERSECTS (SELECT max(place) FROM (VALUES ('chr6'), ('chr7:1-100')) AS t (place))",
        "SELECT qname FROM reads JOIN (VALUES ('chr7:1-100')) AS t (place) ON interval INTERSECTS t.place",
        "SELECT t.place FROM (VALUES ('chr7:1-100')) AS t (place) LEFT JOIN reads r ON r.interval WITHIN 5 OF t.place",
        "SELECT sum(overlap_bp(interval, place)) FROM reads, (VALUES ('chr7:1-100')) AS t (place)",
    ] {
        let outcome = outcome(&store, query).await;
        assert!(outcome.contains("unknown contig `chr7` in region `chr7:1-100`"), "{query}: {outcome}");
    }
    let text = "SELECT qname FROM reads WHERE interval INTERSECTS $1";
    for pushdown in [true, false] {
        let prepared = store.prepare(text, pushdown).unwrap();
        let bound = |region: &str| ParamValues::from(vec![ScalarValue::Utf8(Some(region.to_owned()))]);
        assert_eq!(store.run(&prepared, Some(bound("HLA-A*01:01:01:01"))).await.unwrap(), ["1"]);
        let error = store.run(&prepared, Some(bound("chr7:1-100"))).await.unwrap_err();
        assert!(error.to_string().contains("unknown contig `chr7`"), "{error}");
    }
}

/// A BED file of a whole genome next to reads of some contigs: intervals are joined, which is no mistake.
#[tokio::test]
async fn intervals_of_other_contigs_are_no_error() {
    let store = one_read_each(&[("chr1", 900), ("chr2", 900)], b"");
    let bed = "(VALUES ('chr1', 0, 50), ('chr2', 100, 150), ('chr7', 0, 50)) AS b (chrom, start, \"end\")";
    for (query, expected) in [
        ("SELECT qname FROM reads r JOIN @ ON r.interval INTERSECTS b.interval", "0"),
        ("SELECT qname FROM reads WHERE interval INTERSECTS ANY (SELECT b.interval FROM @)", "0"),
        ("SELECT qname FROM reads WHERE interval INTERSECTS ANY (SELECT DISTINCT interval FROM @)", "0"),
        ("SELECT qname FROM reads WHERE interval NOT INTERSECTS ANY (SELECT b.interval FROM @)", "1"),
        ("SELECT qname FROM reads WHERE interval WITHIN ANY (SELECT b.interval FROM @)", "0"),
        ("SELECT qname FROM reads WHERE interval WITHIN 80 OF ANY (SELECT b.interval FROM @)", "0,1"),
        (
            "SELECT qname FROM reads WHERE interval WITHIN ALL (SELECT b.interval FROM @ WHERE b.chrom = 'chr1')",
            "0",
        ),
    ] {
        let query = query.replace('@', bed);
        assert_eq!(outcome(&store, &query).await, expected, "{query}");
    }
    let plan = store
        .explain(
            &format!("SELECT qname FROM reads WHERE interval INTERSECTS ANY (SELECT b.interval FROM {bed})"),
            false,
        )
        .await;
    assert!(plan.contains("IntervalJoinExec"), "{plan}");
}

#[tokio::test]
async fn a_number_compared_with_a_contig_is_its_name() {
    let store = one_read_each(&[("7", 900), ("20", 900), ("21", 900), ("X", 900)], b"");
    for (query, expected) in [
        ("SELECT qname FROM reads WHERE chrom = 20", "1"),
        ("SELECT qname FROM reads WHERE 20 = chrom", "1"),
        ("SELECT qname FROM reads WHERE chrom IN (20, 21)", "1,2"),
        ("SELECT qname FROM reads WHERE chrom NOT IN (20, 21)", "0,3"),
        ("SELECT qname FROM reads WHERE chrom <> 20", "0,2,3"),
        ("SELECT qname FROM reads WHERE chrom IS DISTINCT FROM 20", "0,2,3"),
        ("SELECT qname FROM reads WHERE mate_chrom = 7", "0"),
        ("SELECT qname FROM reads WHERE chrom = 20 OR chrom = 'X'", "1,3"),
        ("SELECT qname FROM reads WHERE chrom IN (20, 'X')", "1,3"),
        ("SELECT qname FROM reads WHERE sample = 1", ""),
        ("SELECT qname FROM reads r JOIN (VALUES (20), (22)) AS t (chrom) ON r.chrom = t.chrom", "1"),
        ("SELECT qname FROM reads JOIN (VALUES (20), (22)) AS t (chrom) USING (chrom)", "1"),
        ("SELECT qname FROM reads WHERE chrom IN (SELECT n FROM (VALUES (20), (22)) AS t (n))", "1"),
        (
            "SELECT qname FROM reads r WHERE EXISTS (SELECT 1 FROM (VALUES (20)) AS t (n) WHERE t.n = r.chrom)",
            "1",
        ),
        (
            "SELECT qname FROM reads r JOIN (VALUES (20, 0, 30)) AS t (chrom, start, \"end\") ON r.interval INTERSECTS t.interval",
            "1",
        ),
        ("SELECT CASE chrom WHEN 20 THEN 'yes' ELSE 'no' END FROM reads", "no,yes,no,no"),
        ("SELECT t.chrom FROM (VALUES ('20'), ('X')) AS t (chrom) WHERE t.chrom = 20", "20"),
    ] {
        assert_eq!(outcome(&store, query).await, expected, "{query}");
    }
    let prepared = store.prepare("SELECT qname FROM reads WHERE chrom = $1", true).unwrap();
    let number = ParamValues::from(vec![ScalarValue::Int64(Some(20))]);
    assert_eq!(store.run(&prepared, Some(number)).await.unwrap(), ["1"]);
}

#[tokio::test]
async fn contigs_can_have_the_order_of_the_header() {
    let store =
        one_read_each(&[("chr1", 900), ("chr2", 900), ("chr10", 900), ("chrX", 900), ("chrM", 900)], b"");
    let genes = "(VALUES ('chr10'), ('chrM'), ('chr2')) AS g (chrom)";
    for (query, expected) in [
        ("SELECT chrom FROM reads GROUP BY chrom ORDER BY contig_order(chrom)", "chr1,chr2,chr10,chrX,chrM"),
        ("SELECT chrom FROM reads GROUP BY chrom ORDER BY contig_order(chrom) DESC LIMIT 2", "chrM,chrX"),
        (
            "SELECT r.chrom FROM reads r JOIN @ ON r.chrom = g.chrom ORDER BY contig_order(r.chrom)",
            "chr2,chr10,chrM",
        ),
        (
            "SELECT g.chrom FROM reads r JOIN @ ON r.chrom = g.chrom ORDER BY contig_order(g.chrom)",
            "chr2,chr10,chrM",
        ),
        (
            "SELECT c FROM (SELECT chrom AS c, count(*) FROM reads GROUP BY 1) ORDER BY contig_order(c)",
            "chr1,chr2,chr10,chrX,chrM",
        ),
        ("SELECT min(contig_order(chrom)), max(contig_order(mate_chrom)) FROM reads", "0 4"),
        ("SELECT contig_order('chr10') FROM reads LIMIT 1", "2"),
        ("SELECT contig_order('elsewhere') FROM reads LIMIT 1", "NULL"),
    ] {
        let query = query.replace('@', genes);
        assert_eq!(outcome(&store, &query).await, expected, "{query}");
    }
    let without = outcome(&store, &format!("SELECT chrom FROM {genes} ORDER BY contig_order(chrom)")).await;
    assert!(without.contains("needs the `chrom` of a table of alignments"), "{without}");
}
