//! EXISTS and IN, wherever an expression may appear, with the results true, false and unknown.

use crate::store::{Read, Store};

#[tokio::test]
async fn exists_and_in_work_in_every_clause() {
    let store = Store::from_sources(vec![vec![Read::mapped("r", 0, 20)]], 1);
    let rows = "FROM (VALUES (1), (2), (NULL)) AS v (x)";
    for (query, expected) in [
        ("SELECT EXISTS (SELECT 1 FROM reads)", "true"),
        ("SELECT NOT EXISTS (SELECT 1 FROM reads WHERE qname = 'r')", "false"),
        ("SELECT (SELECT 5) + 1 FROM reads WHERE EXISTS (SELECT 1) OR flag = 9", "6"),
        ("SELECT x IN (SELECT 1) @", "true false NULL"),
        ("SELECT x NOT IN (SELECT 1) @", "false true NULL"),
        ("SELECT x IN (SELECT n FROM (VALUES (1), (NULL)) AS t (n)) @", "true NULL NULL"),
        ("SELECT x IN (SELECT 1 WHERE false) @", "false false false"),
        ("SELECT x @ WHERE x NOT IN (SELECT 1) OR x IS NULL", "2 NULL"),
        ("SELECT x @ WHERE (x IN (SELECT n FROM (VALUES (1), (NULL)) AS t (n))) IS NULL", "2 NULL"),
        ("SELECT EXISTS (SELECT 1 FROM (VALUES (2)) AS t (n) WHERE n = x) @", "false true false"),
        ("SELECT count(*) @ GROUP BY x IN (SELECT 1) ORDER BY x IN (SELECT 1)", "1 1 1"),
        ("SELECT count(*) FILTER (WHERE x IN (SELECT 1)) @", "1"),
        ("SELECT x @ ORDER BY EXISTS (SELECT 1 FROM (VALUES (1)) AS t (n) WHERE n = x) DESC, x", "1 2 NULL"),
        ("SELECT sum(x) OVER (PARTITION BY x IN (SELECT 1)) @ WHERE x IS NOT NULL ORDER BY x", "1 2"),
    ] {
        let query = query.replace('@', rows);
        assert_eq!(store.same(&query, true).await.join(" "), expected, "{query}");
    }
}
