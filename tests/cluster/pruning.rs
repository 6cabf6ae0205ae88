//! Filters and joins on samples and sources skip the other sources, and change no result.

use crate::cluster::database::{Database, text};

#[test]
fn only_the_named_sources_are_read() {
    let directory = tempfile::tempdir().unwrap();
    let database = Database::in_directory(&directory.path().join("data"));
    for number in 0..6 {
        let groups =
            format!("@SQ\tSN:1\tLN:9999\n@RG\tID:a\tSM:s{number}\n@RG\tID:b\tSM:shared{}\n", number / 3);
        let read = |n: usize| {
            format!(
                "r{n}\t0\t1\t{}\t60\t4M\t*\t0\t0\tACGT\tIIII{}\n",
                n * 7 + number + 1,
                ["\tRG:Z:a", "\tRG:Z:b", ""].get(n % 3).unwrap()
            )
        };
        let file = directory.path().join(format!("{number}.sam"));
        std::fs::write(&file, groups + &(0..90).map(read).collect::<String>()).unwrap();
        database.run(&["load", text(&file), "--into", "reads"]);
    }
    database.sql("CREATE TABLE cases (name TEXT); INSERT INTO cases VALUES ('s1'), ('s4'), (NULL), ('absent'); CREATE VIEW v AS SELECT pos, sample AS name FROM reads");
    for (from, rows, plan) in [
        ("reads WHERE sample = 's2'", 30, "sources=1 of 6"),
        ("reads WHERE sample IN ('s2', 'shared1')", 120, "sources=4 of 6"),
        ("reads WHERE source = '3.sam' AND interval INTERSECTS '1:1-70'", 10, "sources=1 of 6"),
        ("reads WHERE source NOT IN ('3.sam', '4.sam')", 360, "sources=4 of 6"),
        ("v WHERE name LIKE '%d0'", 90, "sources=3 of 6"),
        ("reads WHERE sample IS NULL", 180, ""),
        ("reads WHERE sample = 's2' OR pos = 1", 31, ""),
        ("cases JOIN reads ON name = sample", 60, "sources_from_join=true"),
        ("reads WHERE sample IN (SELECT name FROM cases)", 60, "sources_from_join=true"),
        ("reads LEFT JOIN cases ON name = sample", 540, ""),
        ("reads WHERE NOT EXISTS (SELECT 1 FROM cases WHERE name = sample)", 480, ""),
    ] {
        let query = format!("SELECT count(*), sum(pos) FROM {from}");
        let (pruned, whole) =
            (database.rows(&query), database.sql(&format!("SET genomdb.pushdown = false; {query}")));
        assert!(
            pruned.starts_with(&format!("{rows} ")) && whole.replace('\t', " ").contains(&pruned),
            "{from}: {pruned} {whole}"
        );
        let explained = database.sql(&format!("EXPLAIN {query}"));
        assert!(explained.contains(plan), "{from}: {explained}");
    }
}
