//! The SQL text that GQL's own constructs become.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::print_stdout, reason = "helpers of a test")]

use expect_test::{Expect, expect};
use genomdb_grammar::statement::parse_query;
use genomdb_planner::lower::lower_query;

fn check(text: &str, want: Expect) {
    let Ok(Some(query)) = parse_query(text) else { panic!("{text} does not parse") };
    let shown = match lower_query(&query, text) {
        Ok(lowered) => lowered.to_string(),
        Err(error) => error.render(text),
    };
    want.assert_eq(&shown);
}

#[test]
fn region_predicates() {
    check(
        "SELECT qname FROM reads WHERE interval INTERSECTS 'chr1:1-100'",
        expect![[r#"SELECT qname FROM reads WHERE intersects("chrom", "start", "end", 'chr1:1-100')"#]],
    );
    check(
        "SELECT qname FROM reads r WHERE r.interval NOT INTERSECTS $1",
        expect![[r#"SELECT qname FROM reads r WHERE NOT (intersects(r."chrom", r."start", r."end", $1))"#]],
    );
    check(
        "SELECT qname FROM reads WHERE interval INTERSECTS ANY ('chr1', 'chr2:5-6')",
        expect![[r#"SELECT qname FROM reads WHERE intersects("chrom", "start", "end", 'chr1', 'chr2:5-6')"#]],
    );
    check(
        "SELECT qname FROM reads WHERE interval INTERSECTS ALL ('chr1', 'chr2:5-6')",
        expect![[
            r#"SELECT qname FROM reads WHERE (intersects("chrom", "start", "end", 'chr1') AND intersects("chrom", "start", "end", 'chr2:5-6'))"#
        ]],
    );
    check(
        "SELECT qname FROM reads WHERE interval INTERSECTS ANY (SELECT region FROM targets)",
        expect![[
            r#"SELECT qname FROM reads WHERE EXISTS (SELECT 1 FROM (SELECT region FROM targets) AS "__regions" ("region") WHERE intersects("chrom", "start", "end", "__regions"."region"))"#
        ]],
    );
    check(
        "SELECT qname FROM reads WHERE interval WITHIN ALL (SELECT region FROM targets)",
        expect![[
            r#"SELECT qname FROM reads WHERE NOT EXISTS (SELECT 1 FROM (SELECT region FROM targets) AS "__regions" ("region") WHERE NOT (within_region("chrom", "start", "end", "__regions"."region")))"#
        ]],
    );
}

#[test]
fn predicates_of_intervals() {
    check(
        "SELECT 1 FROM a JOIN b ON a.interval INTERSECTS b.interval",
        expect![[
            r#"SELECT 1 FROM a JOIN b ON (a."chrom" = b."chrom" AND a."start" - CAST(a."start" = a."end" AS BIGINT) < b."end" + CAST(b."start" = b."end" AS BIGINT) AND b."start" - CAST(b."start" = b."end" AS BIGINT) < a."end" + CAST(a."start" = a."end" AS BIGINT))"#
        ]],
    );
    check(
        "SELECT 1 FROM a JOIN b ON a.interval CONTAINS (b.interval)",
        expect![[
            r#"SELECT 1 FROM a JOIN b ON (a."chrom" = b."chrom" AND a."start" <= b."start" AND b."end" <= a."end")"#
        ]],
    );
    check(
        "SELECT 1 FROM a JOIN b ON a.interval WITHIN b.interval",
        expect![[
            r#"SELECT 1 FROM a JOIN b ON (a."chrom" = b."chrom" AND b."start" <= a."start" AND a."end" <= b."end")"#
        ]],
    );
    check(
        "SELECT 1 FROM a JOIN b ON a.interval WITHIN 10000 OF b.interval",
        expect![[
            r#"SELECT 1 FROM a JOIN b ON (a."chrom" = b."chrom" AND a."start" <= b."end" + (10000) AND b."start" <= a."end" + (10000))"#
        ]],
    );
    check(
        "SELECT 1 FROM a WHERE interval WITHIN 10 OF 'chr1:5-6' OR interval CONTAINS 'chr1:7-8'",
        expect![[
            r#"SELECT 1 FROM a WHERE within_distance("chrom", "start", "end", 10, 'chr1:5-6') OR contains_region("chrom", "start", "end", 'chr1:7-8')"#
        ]],
    );
    check(
        "SELECT 1 FROM a WHERE interval CONTAINS ANY ('chr1:7-8', b.interval)",
        expect![[
            r#"SELECT 1 FROM a WHERE (contains_region("chrom", "start", "end", 'chr1:7-8') OR ("chrom" = b."chrom" AND "start" <= b."start" AND b."end" <= "end"))"#
        ]],
    );
    check(
        "SELECT 1 FROM a WHERE mapq INTERSECTS 'chr1'",
        expect![[r#"
            error: INTERSECTS needs an interval on its left side, such as `interval` or `t.interval`; for a margin, write a.interval WITHIN 100 OF b.interval
             --> line 1, column 23
              |
            1 | SELECT 1 FROM a WHERE mapq INTERSECTS 'chr1'
              |                       ^^^^
        "#]],
    );
}

#[test]
fn variants_and_their_samples() {
    check(
        "SELECT pos FROM v WHERE ANY SAMPLE (is_het(GT) AND AD[2] > qual)",
        expect![[
            r#"SELECT pos FROM v WHERE any_sample("genotypes", ("sample", "__call") -> is_het(get_field("__call", 'GT')) AND get_field("__call", 'AD')[2] > qual)"#
        ]],
    );
    check(
        "SELECT count_samples(b.genotypes, sample = 'x' OR \"gt\" = '1') FROM a, b",
        expect![[
            r#"SELECT count_samples(b.genotypes, ("sample", "__call") -> sample = 'x' OR get_field("__call", 'gt') = '1') FROM a, b"#
        ]],
    );
    check(
        "SELECT 1 FROM a JOIN b ON a.variant MATCHES b.variant",
        expect![[
            r#"SELECT 1 FROM a JOIN b ON (a."chrom" = b."chrom" AND a."start" <= b."end" AND b."start" <= a."end" AND matches(a."start", a."end", a."ref", a."alt", b."start", b."end", b."ref", b."alt"))"#
        ]],
    );
    check(
        "SELECT 1 FROM a JOIN b ON a.variant MATCHES b.pos",
        expect![[r#"
        error: MATCHES compares variants: `a.variant MATCHES b.variant`
         --> line 1, column 45
          |
        1 | SELECT 1 FROM a JOIN b ON a.variant MATCHES b.pos
          |                                             ^^^^^
    "#]],
    );
    // The names of the tables are all that can be known without their columns.
    check(
        "SELECT 1 FROM split_multiallelic(normalize(v, reference => 'r')), w SAMPLES ('a')",
        expect!["SELECT 1 FROM v, w"],
    );
}

#[test]
fn columns_of_our_own() {
    check(
        "SELECT interval, stop, r.stop, end, \"stop\" FROM reads r",
        expect![[
            r#"SELECT region("chrom", "start", "end") AS "interval", end, r.end, end, "stop" FROM reads r"#
        ]],
    );
    check(
        "SELECT overlap_bp(a.interval, b.interval), count(interval) FROM a, b",
        expect![[
            r#"SELECT overlap_bp(a."chrom", a."start", a."end", b."chrom", b."start", b."end"), count(region("chrom", "start", "end")) FROM a, b"#
        ]],
    );
    check("SELECT stop FROM (SELECT 1 AS stop)", expect!["SELECT stop FROM (SELECT 1 AS stop)"]);
    check("SELECT interval FROM t AS x (interval)", expect!["SELECT interval FROM t AS x (interval)"]);
    check(
        "SELECT tags.NM, r.tags.nM, tags['NM'], tags.MD[1], info.AF FROM reads r",
        expect![[r#"SELECT tags."NM", r.tags."nM", tags['NM'], tags."MD"[1], info."AF" FROM reads r"#]],
    );
    check("SELECT tags.NM FROM tags", expect!["SELECT tags.NM FROM tags"]);
    check(
        "SELECT INTERVAL '1' DAY, interval, current_date FROM reads",
        expect![[
            r#"SELECT INTERVAL '1' DAY, region("chrom", "start", "end") AS "interval", current_date FROM reads"#
        ]],
    );
    check(
        "SELECT * FROM a ANTI JOIN b ON a.interval INTERSECTS b.interval",
        expect![[
            r#"SELECT * FROM a LEFT ANTI JOIN b ON (a."chrom" = b."chrom" AND a."start" - CAST(a."start" = a."end" AS BIGINT) < b."end" + CAST(b."start" = b."end" AS BIGINT) AND b."start" - CAST(b."start" = b."end" AS BIGINT) < a."end" + CAST(a."start" = a."end" AS BIGINT))"#
        ]],
    );
}

#[test]
fn what_the_planner_lacks_is_written_as_what_it_has() {
    for (text, lowered) in [
        ("TABLE d.t", "SELECT * FROM d.t"),
        ("SELECT 1 MINUS SELECT 2", "SELECT 1 EXCEPT SELECT 2"),
        ("SELECT a FROM t FETCH FIRST 2 ROWS ONLY", "SELECT a FROM t LIMIT 2"),
        ("SELECT a FROM t OFFSET 1 FETCH NEXT ROW ONLY", "SELECT a FROM t LIMIT 1 OFFSET 1"),
        ("SELECT a BETWEEN SYMMETRIC 1 AND 2", "SELECT (a BETWEEN 1 AND 2 OR a BETWEEN 2 AND 1)"),
        ("SELECT a RLIKE 'x', a NOT REGEXP 'x'", "SELECT a ~ 'x', a !~ 'x'"),
        ("SELECT a IN UNNEST(b), a NOT IN UNNEST(b)", "SELECT a = ANY(b), NOT (a = ANY(b))"),
        ("SELECT U&'\\0061', ~a, !a, a[2:], a[:2]", "SELECT 'a', a # -1, NOT a, a[2:-1], a[1:2]"),
    ] {
        let Ok(Some(query)) = parse_query(text) else { panic!("{text} does not parse") };
        assert_eq!(lower_query(&query, text).unwrap().to_string(), lowered);
    }
}

#[test]
fn what_the_planner_would_read_over_is_refused() {
    for text in [
        "SELECT 1 FROM t WITH ORDINALITY",
        "SELECT 1 FROM f(1) WITH ORDINALITY",
        "SELECT 1 FROM f(size => 1)",
        "SELECT 1 FROM t AS u (a INT)",
        "SELECT trim(a, b, c)",
        "SELECT 1 EXCEPT BY NAME SELECT 1",
        "SELECT 1 FETCH FIRST 1 ROW WITH TIES",
        "SELECT 1 FETCH FIRST 1 PERCENT ROWS ONLY",
        "SELECT a RLIKE b ESCAPE 'c'",
    ] {
        let Ok(Some(query)) = parse_query(text) else { panic!("{text} does not parse") };
        let refused = lower_query(&query, text).unwrap_err();
        assert!(refused.to_string().ends_with("is not supported"), "{text}: {refused}");
    }
}

#[test]
fn what_cannot_be_planned_is_pointed_at() {
    check(
        "SELECT CAST(a AS FLUFF)",
        expect![[r#"
        error: unknown data type FLUFF
         --> line 1, column 18
          |
        1 | SELECT CAST(a AS FLUFF)
          |                  ^^^^^
    "#]],
    );
    check(
        "SELECT (a BETWEEN SYMMETRIC 1 AND 2) BETWEEN SYMMETRIC TRUE AND FALSE",
        expect![[r#"
        error: BETWEEN SYMMETRIC within another is not supported
         --> line 1, column 9
          |
        1 | SELECT (a BETWEEN SYMMETRIC 1 AND 2) BETWEEN SYMMETRIC TRUE AND FALSE
          |         ^^^^^^^^^^^^^^^^^^^^^^^^^^^
    "#]],
    );
    check(
        "SELECT sum(a ORDER BY ALL)",
        expect![[r#"
        error: ORDER BY ALL here is not supported
         --> line 1, column 8
          |
        1 | SELECT sum(a ORDER BY ALL)
          |        ^^^
    "#]],
    );
    check(
        "SELECT CAST(a AS VARCHAR(1.5))",
        expect![[r#"
        error: invalid or out-of-range integer: `1.5`
         --> line 1, column 18
          |
        1 | SELECT CAST(a AS VARCHAR(1.5))
          |                  ^^^^^^^^^^^^
    "#]],
    );
}

#[test]
fn long_chains_become_shallow_trees() {
    let text = format!("SELECT 1 WHERE {}", vec!["a"; 5_000].join(" OR "));
    let Ok(Some(query)) = parse_query(&text) else { panic!("does not parse") };
    let lowered = lower_query(&query, &text).unwrap();
    // A left-deep tree would take 5,000 levels of clone, print and drop.
    assert!(lowered.clone().to_string().len() > 25_000);
    assert_eq!(lowered.to_string().matches(" OR ").count(), 4_999);
}

#[test]
fn the_deepest_query_is_lowered_on_a_small_stack() {
    let deepest = |open: &str, close: &str| {
        let fits = |n: usize| {
            let text = format!("SELECT {}1{}", open.repeat(n), close.repeat(n));
            parse_query(&text).ok().map(|statement| (text, statement))
        };
        (1..200).map_while(fits).last().unwrap()
    };
    for (open, close) in [
        ("(", ")"),
        ("(SELECT ", ")"),
        ("CASE WHEN a THEN ", " END"),
        ("f(a OR b AND c = d + e * ", ")"),
        ("NOT ", ""),
    ] {
        let (text, statement) = deepest(open, close);
        let Some(query) = statement else { panic!("not a query") };
        let thread = std::thread::Builder::new().stack_size(2 << 20);
        let lowered = thread.spawn(move || lower_query(&query, &text).map(|_| ()));
        assert_eq!(lowered.unwrap().join().unwrap(), Ok(()), "{open}");
    }
}

#[test]
fn a_very_long_list_is_refused_before_it_is_planned() {
    let list = |values: usize| format!("SELECT 1 FROM reads WHERE pos IN ({})", vec!["1"; values].join(","));
    let lower = |text: &str| match parse_query(text).unwrap() {
        Some(query) => lower_query(&query, text),
        None => panic!("no query"),
    };
    assert!(lower(&list(32_768)).is_ok());
    let error = lower(&list(32_769)).unwrap_err().to_string();
    expect_test::expect![[
        "an IN list of 32769 values (the maximum is 32768; join with VALUES or a table instead) is not \
         supported"
    ]]
    .assert_eq(&error);
}

#[test]
fn functions_of_a_read() {
    check(
        "SELECT base_at(r, 5000), seq_identity(main.reads), base_at(pos, cigar, seq, 5000) FROM reads r",
        expect![[
            r#"SELECT base_at(r."pos", r."cigar", r."seq", 5000), seq_identity(main.reads."cigar", main.reads."tags"), base_at(pos, cigar, seq, 5000) FROM reads r"#
        ]],
    );
    check(
        "SELECT base_mods(reads, 'm', 0.8), base_mods(reads) FROM reads WHERE base_at(5000) = 'A'",
        expect![[
            r#"SELECT base_mods(reads."flag", reads."start", reads."cigar", reads."seq", reads."tags", 'm', 0.8), base_mods(reads."flag", reads."start", reads."cigar", reads."seq", reads."tags") FROM reads WHERE base_at(5000) = 'A'"#
        ]],
    );
}

#[test]
fn aligned_blocks() {
    check(
        "SELECT 1 FROM reads r JOIN exons e ON r.aligned_blocks INTERSECTS e.interval",
        expect![[
            r#"SELECT 1 FROM reads r JOIN exons e ON (r."chrom" = e."chrom" AND r."start" - CAST(r."start" = r."end" AS BIGINT) < e."end" + CAST(e."start" = e."end" AS BIGINT) AND e."start" - CAST(e."start" = e."end" AS BIGINT) < r."end" + CAST(r."start" = r."end" AS BIGINT) AND blocks_overlap(r."start", r."cigar", e."start", e."end"))"#
        ]],
    );
    check(
        "SELECT 1 FROM reads r JOIN exons e ON e.interval INTERSECTS aligned_blocks(r)",
        expect![[
            r#"SELECT 1 FROM reads r JOIN exons e ON (r."chrom" = e."chrom" AND r."start" - CAST(r."start" = r."end" AS BIGINT) < e."end" + CAST(e."start" = e."end" AS BIGINT) AND e."start" - CAST(e."start" = e."end" AS BIGINT) < r."end" + CAST(r."start" = r."end" AS BIGINT) AND blocks_overlap(r."start", r."cigar", e."start", e."end"))"#
        ]],
    );
    check(
        "SELECT 1 FROM reads WHERE aligned_blocks NOT INTERSECTS ANY ('chr1:1-5', 'chr2')",
        expect![[
            r#"SELECT 1 FROM reads WHERE NOT ((intersects("chrom", "start", "end", 'chr1:1-5', 'chr2') AND blocks_intersect("chrom", "start", "end", "cigar", 'chr1:1-5', 'chr2')))"#
        ]],
    );
    check(
        "SELECT 1 FROM reads WHERE aligned_blocks INTERSECTS ANY (SELECT e.interval FROM exons e)",
        expect![[
            r#"SELECT 1 FROM reads WHERE EXISTS (SELECT 1 FROM (SELECT e."chrom", e."start", e."end" FROM exons e) AS "__regions" ("__chrom", "__start", "__end") WHERE ("chrom" = "__regions"."__chrom" AND "start" - CAST("start" = "end" AS BIGINT) < "__regions"."__end" + CAST("__regions"."__start" = "__regions"."__end" AS BIGINT) AND "__regions"."__start" - CAST("__regions"."__start" = "__regions"."__end" AS BIGINT) < "end" + CAST("start" = "end" AS BIGINT) AND blocks_overlap("start", "cigar", "__regions"."__start", "__regions"."__end")))"#
        ]],
    );
    check(
        "SELECT 1 AS aligned_blocks FROM reads WHERE aligned_blocks INTERSECTS 'chr1'",
        expect![[r#"
            error: INTERSECTS needs an interval on its left side, such as `interval` or `t.interval`; for a margin, write a.interval WITHIN 100 OF b.interval
             --> line 1, column 45
              |
            1 | SELECT 1 AS aligned_blocks FROM reads WHERE aligned_blocks INTERSECTS 'chr1'
              |                                             ^^^^^^^^^^^^^^
        "#]],
    );
    check(
        "SELECT 1 FROM reads WHERE aligned_blocks WITHIN 'chr1'",
        expect![[r#"
            error: WITHIN after aligned blocks is not supported
             --> line 1, column 27
              |
            1 | SELECT 1 FROM reads WHERE aligned_blocks WITHIN 'chr1'
              |                           ^^^^^^^^^^^^^^
        "#]],
    );
    check(
        "SELECT 1 FROM a, b WHERE a.aligned_blocks INTERSECTS b.aligned_blocks",
        expect![[r#"
            error: aligned blocks here (only INTERSECTS takes them, and on one side) is not supported
             --> line 1, column 54
              |
            1 | SELECT 1 FROM a, b WHERE a.aligned_blocks INTERSECTS b.aligned_blocks
              |                                                      ^^^^^^^^^^^^^^^^
        "#]],
    );
    check(
        "SELECT 1 FROM a, b WHERE a.interval CONTAINS b.aligned_blocks",
        expect![[r#"
            error: aligned blocks here (only INTERSECTS takes them, and on one side) is not supported
             --> line 1, column 46
              |
            1 | SELECT 1 FROM a, b WHERE a.interval CONTAINS b.aligned_blocks
              |                                              ^^^^^^^^^^^^^^^^
        "#]],
    );
}
