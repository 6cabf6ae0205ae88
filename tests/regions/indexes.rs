//! An index of `CREATE INDEX` changes the blocks that a query reads, and never its rows.

use std::{fmt::Write as _, path::Path, sync::Arc};

use genomdb_engine::{Config, Node, Observer, Principal, Silent, Statement};
use genomdb_storage::{KeyRange, ScanLimit, WriteBatch};

use crate::regions::{load, rows};

const READS: usize = 40_000;

/// Writes reads whose mates are far apart; each cell has 400 neighbouring reads, and some reads have no cell.
fn write_reads(path: &Path, sample: &str) {
    let mut text = format!("@SQ\tSN:a\tLN:9999999\n@SQ\tSN:b\tLN:9999999\n@RG\tID:{sample}\tSM:{sample}\n");
    for read in 0..READS {
        let (name, contig) = (read % (READS / 2), if read < READS / 4 * 3 { "a" } else { "b" });
        let cell = if read % 7 == 0 { String::new() } else { format!("\tCB:Z:cell{}", read / 400) };
        writeln!(text, "{sample}{name}\t0\t{contig}\t{}\t60\t4M\t*\t0\t0\tACGT\t*{cell}", read * 10 + 1)
            .unwrap();
    }
    std::fs::write(path, text).unwrap();
}

async fn run(node: &Node, text: &str) {
    let (observer, session): (Arc<dyn Observer>, _) = (Arc::new(Silent), node.session(Principal::local()));
    for statement in Statement::parse_script(text).unwrap() {
        node.query(&session, &statement, &observer).await.map_err(|error| error.render()).unwrap();
    }
}

/// Returns the blocks that a condition reads, and the indexes that it uses.
async fn plan(node: &Node, condition: &str) -> (usize, usize) {
    let plan = rows(node, &format!("EXPLAIN SELECT pos FROM reads WHERE {condition}")).await.concat();
    let blocks = plan.split_once(", blocks=").unwrap().1.split_once(' ').unwrap().0;
    (blocks.parse().unwrap(), plan.matches(", index=").count())
}

async fn index_keys(node: &Node) -> Vec<bytes::Bytes> {
    node.storage().scan_keys(KeyRange::prefix(vec![20]), ScanLimit::default()).await.unwrap().entries
}

async fn with_reads(directory: &Path, before: &str) -> Node {
    let node = Node::open(&directory.join("data"), &Config::default()).unwrap();
    run(&node, before).await;
    for sample in ["x", "y"] {
        let file = directory.join(format!("{sample}.sam"));
        write_reads(&file, sample);
        load(&node, &file, "reads").await;
    }
    node
}

/// Conditions, with the number of their rows and of the indexes that apply.
const CONDITIONS: [(&str, usize, usize); 11] = [
    ("qname = 'x5'", 2, 1),
    ("'y19999' = qname", 2, 1),
    ("qname = 'z'", 0, 1),
    ("qname IN ('x5', 'y6', 'x15000', 'z', NULL)", 6, 1),
    ("qname = 'x5' OR (qname = 'y9000' AND chrom = 'a')", 4, 1),
    ("tags.CB = 'cell99'", 686, 1),
    ("tags['CB'] = 'cell50' AND qname = 'x5'", 1, 2),
    ("qname = 'x5' AND interval INTERSECTS 'a:1-100'", 1, 1),
    ("qname = 'x5' OR pos = 11", 4, 0),
    ("qname NOT IN ('x5', 'x6', 'x7', 'x8')", 2 * READS - 8, 0),
    ("upper(qname) = 'X5'", 2, 0),
];

#[tokio::test(flavor = "multi_thread")]
async fn an_index_reads_few_blocks_for_the_same_rows() {
    let directory = tempfile::tempdir().unwrap();
    let node =
        with_reads(directory.path(), "CREATE TABLE reads TYPE READS; CREATE INDEX ON reads (tags.CB)").await;
    run(&node, "CREATE INDEX names ON reads (qname); CREATE VIEW named AS SELECT qname AS n, pos FROM reads")
        .await;
    let all = plan(&node, "mapq >= 0").await.0;
    for (condition, count, indexes) in CONDITIONS {
        let query =
            |condition: &str| format!("SELECT source, qname, chrom, pos FROM reads WHERE {condition}");
        let found = rows(&node, &query(condition)).await;
        assert_eq!(
            found,
            rows(&node, &query(&format!("({condition}) OR random() > 2"))).await,
            "{condition}"
        );
        let (blocks, used) = plan(&node, condition).await;
        assert_eq!((found.len(), used), (count, indexes), "{condition}");
        assert!(
            if used > 0 { blocks <= count.min(6) } else { blocks == all },
            "{condition}: {blocks} of {all}"
        );
    }
    let cells = "WITH cells AS (SELECT pos, tags.CB AS cell FROM reads) SELECT count(*) FROM cells WHERE cell = 'cell99'";
    assert_eq!(rows(&node, cells).await, ["686"]);
    assert!(rows(&node, &format!("EXPLAIN {cells}")).await.concat().contains("index=reads_cb_idx"));
    let joined =
        "WITH one AS (FROM named WHERE n = 'y7') SELECT count(*) FROM one a JOIN reads b ON a.n = b.qname";
    assert_eq!(rows(&node, joined).await, ["4"]);
    let plan = rows(&node, &format!("EXPLAIN ANALYZE {joined}")).await.concat();
    assert!(plan.contains("index=names") && plan.contains("index_from_join=names"), "{plan}");
    let mates = "SELECT qname, pos FROM reads WHERE qname IN (SELECT qname FROM reads WHERE interval INTERSECTS 'a:1-11')";
    let found = rows(&node, &format!("{mates} ORDER BY ALL")).await;
    assert_eq!(
        found.join(" ").replace('\t', ":"),
        "x0:1 x0:200001 x1:11 x1:200011 y0:1 y0:200001 y1:11 y1:200011"
    );
    let plan = rows(&node, &format!("EXPLAIN ANALYZE {mates}")).await.concat();
    let scan = plan.lines().find(|line| line.contains("index_from_join=names")).unwrap();
    assert!(scan.contains("blocks_read=4,"), "{scan}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_source_without_its_index_is_scanned_and_dropped_data_leaves_no_index() {
    let directory = tempfile::tempdir().unwrap();
    let node =
        with_reads(directory.path(), "CREATE TABLE reads TYPE READS; CREATE INDEX names ON reads (qname)")
            .await;
    let (keys, both) = (index_keys(&node).await, "SELECT count(*) FROM reads WHERE qname IN ('x5', 'y5')");
    let shown = |built: usize| [format!("main\treads\tnames\tqname\t2\t{built}")];
    // As after a crash before the root of the first source, and while the second one's buckets are deleted.
    let mut batch = WriteBatch::new();
    keys.iter().skip(keys.len() / 2 + 1).chain(keys.first()).for_each(|key| _ = batch.delete(key.clone()));
    node.storage().write(batch).await.unwrap();
    assert_eq!(
        (rows(&node, both).await, rows(&node, "SHOW INDEXES").await),
        (vec!["4".to_owned()], shown(1).to_vec())
    );
    run(&node, "CREATE INDEX IF NOT EXISTS ON reads (qname)").await;
    assert_eq!(rows(&node, "SHOW INDEXES").await, shown(2));
    run(&node, "DROP INDEX names").await;
    assert_eq!((index_keys(&node).await.len(), plan(&node, "qname = 'x5'").await.1), (0, 0));

    run(&node, "CREATE INDEX names ON reads (qname); DROP TABLE reads; UNDROP TABLE reads").await;
    assert_eq!((plan(&node, "qname = 'x5'").await, index_keys(&node).await), ((2, 1), keys.clone()));
    run(&node, "DROP SOURCE 'x.sam' FROM reads; VACUUM").await;
    assert_eq!(index_keys(&node).await, keys[keys.len() / 2..]);
    run(&node, "INSERT INTO reads SELECT * REPLACE ('new' AS qname) FROM reads WHERE pos = 11").await;
    assert_eq!(
        (rows(&node, "SHOW INDEXES").await, plan(&node, "qname = 'new'").await),
        (shown(2).to_vec(), (1, 1))
    );
    run(&node, "DROP TABLE reads; VACUUM").await;
    assert_eq!(
        (index_keys(&node).await.len(), node.catalog().await.unwrap().lifecycle.value_indexes.len()),
        (0, 0)
    );
}
