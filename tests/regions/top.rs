//! `ORDER BY … LIMIT` returns the first rows of the whole sort.

use genomdb_engine::{Config, Node};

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
