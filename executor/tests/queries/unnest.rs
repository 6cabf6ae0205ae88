//! Arrays of the tables before an UNNEST.

use crate::store::Store;

#[tokio::test]
async fn arrays_of_a_table_are_unnested_next_to_its_columns() {
    let store = Store::random(3, 1, 20, 10);
    let table = "(VALUES (1, [10, 20]), (2, []), (3, [30])) AS t (id, items)";
    for (text, rows) in [
        (format!("SELECT id, x FROM {table}, UNNEST(t.items) AS x ORDER BY x"), vec!["1 10", "1 20", "3 30"]),
        (format!("SELECT t.id, u.x FROM {table} CROSS JOIN UNNEST(items) AS u (x) WHERE x > 10 ORDER BY x"), vec!["1 20", "3 30"]),
        (format!("SELECT id, x FROM {table} JOIN UNNEST(t.items) AS x ON x / 10 = id ORDER BY x"), vec!["1 10", "3 30"]),
        (format!("SELECT id, x + y FROM {table}, UNNEST(items) AS x, UNNEST(make_array(x, 1)) AS y ORDER BY 2 LIMIT 2"), vec!["1 11", "1 20"]),
        (format!("SELECT id, l.x FROM {table}, LATERAL (SELECT unnest(t.items) AS x) AS l ORDER BY x DESC LIMIT 1"), vec!["3 30"]),
        ("SELECT a, b FROM UNNEST([1, 2]) AS a, UNNEST([3]) AS b ORDER BY a".to_owned(), vec!["1 3", "2 3"]),
        (
            "SELECT id, s.start FROM (SELECT 1 AS id, [{start: 5}, {start: 6}] AS l) AS t, UNNEST(t.l) AS s ORDER BY 2".to_owned(),
            vec!["1 5", "1 6"],
        ),
        (
            format!("SELECT id FROM {table} WHERE EXISTS (SELECT 1 FROM UNNEST([1, 3]) AS x WHERE x = t.id) ORDER BY id"),
            vec!["1", "3"],
        ),
    ] {
        assert_eq!(store.rows(&text, true).await.unwrap_or_else(|error| panic!("{text}: {error}")), rows, "{text}");
    }
    let blocks = "SELECT count(*), sum(b.end - b.start) FROM reads r, UNNEST(aligned_blocks(r)) AS b";
    let item =
        "SELECT count(*), sum(b.end - b.start) FROM (SELECT unnest(aligned_blocks(reads)) AS b FROM reads)";
    assert_eq!(store.same(blocks, true).await, store.same(item, true).await);
}
