//! `ORDER BY … LIMIT` returns the first rows of the whole sort.

use std::sync::Arc;

use genomdb_engine::{Config, Node, Observer, Principal, Silent, Statement};

use crate::regions::{files, load, rows};

/// The keys of a sort; most have many ties, and some have NULLs.
const KEYS: [&str; 8] = [
    "tlen DESC",
    "tlen",
    "mapq DESC, pos",
    "mate_pos DESC NULLS FIRST",
    "mate_pos NULLS LAST",
    "tags.NM DESC NULLS LAST, qname",
    "abs(tlen) * 0.5 DESC",
    "cigar, flag DESC",
];

#[tokio::test(flavor = "multi_thread")]
async fn the_first_rows_are_those_of_the_whole_sort() {
    for file in files().iter().take(2) {
        let directory = tempfile::tempdir().unwrap();
        let node = Node::open(directory.path(), &Config::default()).unwrap();
        load(&node, file, "reads").await;
        for (keys, filter) in KEYS.into_iter().zip(["true", "flag & 16 = 0"].into_iter().cycle()) {
            let values = keys.replace(" DESC", "").replace(" NULLS FIRST", "").replace(" NULLS LAST", "");
            let query =
                format!("SELECT {values}, md5(seq || qual) FROM reads WHERE {filter} ORDER BY {keys}");
            let all = rows(&node, &query).await;
            let key = |row: &String| row.rsplit_once('\t').unwrap().0.to_owned();
            for (count, offset) in [(1, 0), (10, 0), (300, 7)] {
                let query = format!("{query} LIMIT {count} OFFSET {offset}");
                let first = rows(&node, &query).await;
                assert_eq!(
                    Vec::from_iter(first.iter().map(key)),
                    Vec::from_iter(all[offset..][..count].iter().map(key)),
                    "{query}"
                );
                assert!(first.iter().all(|row| all.contains(row)), "{query}");
            }
        }
        let plan = rows(&node, "EXPLAIN SELECT seq FROM reads ORDER BY tlen DESC LIMIT 10").await.concat();
        assert!(plan.contains("top=10"), "{plan}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_zones_of_plain_tables_and_parquet_files_lose_no_first_row() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::open(&directory.path().join("data"), &Config::default()).unwrap();
    // The wide column makes many blocks and row groups. The keys tie across them, and the last ones have the NULLs.
    let file = directory.path().join("t.parquet").display().to_string();
    let query = "SELECT n, nullif(n // 9000, 4) AS k, 'k' || nullif((n // 7000) % 3, 2) AS s, repeat('x', 2000) AS wide \
        FROM range(40000) AS numbers (n)";
    let copy = format!("COPY ({query}) TO '{file}'");
    let (session, observer) = (node.session(Principal::local()), Arc::new(Silent) as Arc<dyn Observer>);
    node.query(&session, &Statement::parse(&copy).unwrap(), &observer).await.unwrap();
    load(&node, file.as_ref(), "t").await;
    for table in ["t".to_owned(), format!("'{file}'")] {
        for keys in
            ["k, n DESC", "k DESC NULLS LAST, n DESC", "k NULLS FIRST, n DESC", "s DESC NULLS LAST, -n", "n"]
        {
            let query = format!("SELECT n, k, s FROM {table} WHERE n % 5 > 0 ORDER BY {keys}");
            let first = format!("{query} LIMIT 20");
            assert_eq!(rows(&node, &first).await, rows(&node, &query).await[..20], "{first}");
            assert!(rows(&node, &format!("EXPLAIN {first}")).await.concat().contains("top=20"), "{first}");
        }
    }
}
