//! The statements of all files on five nodes and in one data directory: rows, warnings and errors are the same.

use std::{path::Path, sync::Arc};

use genomdb_engine::{Node, Principal, Role};
use sqllogictest::{DBOutput, DefaultColumnType, Record, parse_file};

use crate::five_nodes::{FiveNodes, small_blocks};
use crate::sql::{Connection, files, load_reads};

/// Queries for each kind of stage, whose rows must also come in the same order.
const DIVIDED: &[(&str, &str)] = &[
    ("SELECT qname, pos, flag FROM reads WHERE mapq > 30", "OwnRowsExec"),
    ("SELECT qname, chrom, pos FROM reads WHERE flag & 4 <> 0", "OwnRowsExec"),
    ("SELECT count(*), sum(tlen), median(pos) FROM reads WHERE seq LIKE '%GATT%'", "share=blocks"),
    (
        "SELECT chrom, flag, count(DISTINCT qname) FROM reads GROUP BY 1, 2 ORDER BY 1, 2",
        "NetworkShuffleExec",
    ),
    ("SELECT qname, flag, tlen FROM reads ORDER BY tlen DESC, qname, flag LIMIT 7 OFFSET 2", "TopK"),
    // Only the workers see the NULL that this one warns of.
    ("SELECT qname, flag FROM reads ORDER BY tags.NM DESC, qname, flag LIMIT 3", "TopK"),
    ("SELECT qname, flag FROM reads ORDER BY qname, flag, pos", "SortPreservingMergeExec"),
    (
        "SELECT qname, flag, rank() OVER (PARTITION BY qname ORDER BY pos) FROM reads ORDER BY 1, 2, 3",
        "WindowAggExec",
    ),
    (
        "SELECT count(*) FROM reads a JOIN (SELECT DISTINCT qname FROM reads ORDER BY 1 LIMIT 9) b USING (qname)",
        "NetworkBroadcastExec",
    ),
    (
        "SELECT count(*) FROM reads WHERE mapq > 9 AND qname IN (SELECT qname FROM reads WHERE mapq = 0)",
        "HashJoinExec",
    ),
    ("SELECT count(*) FROM reads WHERE mapq > (SELECT avg(mapq) FROM reads)", "ScalarSubqueryExec"),
    (
        "SELECT g.name, count(*) FROM genes g JOIN reads r ON r.interval INTERSECTS g.interval GROUP BY 1 ORDER BY 1",
        "NetworkBroadcastExec",
    ),
    (
        "SELECT g.name, count(*) FROM genes g LEFT JOIN reads r ON r.interval INTERSECTS g.interval GROUP BY 1 ORDER BY 1",
        "OwnRowsExec",
    ),
    (
        "SELECT g.name, count(r.start) FROM genes g LEFT JOIN reads r ON r.interval INTERSECTS g.interval GROUP BY 1 ORDER BY 1",
        "NetworkBroadcastExec",
    ),
    (
        "SELECT name FROM genes g WHERE NOT EXISTS (SELECT 1 FROM reads r WHERE r.interval INTERSECTS g.interval) ORDER BY 1",
        "OwnRowsExec",
    ),
    ("SELECT * FROM depth(reads)", "StitchExec"),
    ("SELECT * FROM depth(reads, '11:4,990,001-5,300,000', zeros => true, mates => 'once')", "StitchExec"),
    ("SELECT * FROM coverage(genes, reads, thresholds => [1, 5])", "CoverageExec"),
    (
        "SELECT * FROM coverage((SELECT chrom, start, \"end\" FROM reads WHERE flag = 99), reads)",
        "CoverageExec",
    ),
    ("SELECT * FROM flagstat(reads)", "FlagstatSumExec"),
    ("FROM flagstat(reads, by => mapq / 20)", "FlagstatSumExec"),
    ("FROM flagstat(reads, by => chrom)", "FlagstatSumExec"),
    ("FROM coverage(genes, reads, by => nullif(start / 1000000, 5))", "DistinctKeysExec"),
    ("FROM depth_by(reads, genes, by => lower(chrom))", "DistinctKeysExec"),
    ("FROM depth(reads, by => mapq / 30) ORDER BY 1, 2, 3", "share=contigs"),
    ("FROM merge(reads, strand => 'same')", "share=contigs"),
    (
        "SELECT key, count(*), sum(count) FROM merge(reads, by => flag) AS m (key, chrom, start, stop, count) GROUP BY 1 ORDER BY 1",
        "share=contigs",
    ),
    ("FROM cover(reads, min => 3)", "share=contigs"),
    ("SELECT count(*) FROM disjoin(reads)", "share=contigs"),
    ("FROM pileup(reads) WHERE deletions + insertions > 0 OR a * c > 0", "OwnRowsExec"),
    ("SELECT count(*), sum(depth * start), sum(insertions) FROM pileup(reads)", "OwnRowsExec"),
    ("FROM count_reads((SELECT *, name AS gene FROM genes), reads, by => mapq / 30)", "NetworkBroadcastExec"),
    (
        "FROM count_reads((FROM genes WHERE start % 2800 = 0), reads, pairs => true, summary => true)",
        "NetworkBroadcastExec",
    ),
    ("FROM transcripts((SELECT chrom, start, end, qname AS name FROM reads))", "NetworkShuffleExec"),
    ("FROM read_stats(reads, 'report', by => chrom)", "share=blocks"),
    ("SELECT count(*), sum(length) FROM fragments(reads)", "share=blocks"),
    ("FROM signal_by(reads, genes, bins => 3, value => mapq, by => flag & 16)", "DistinctKeysExec"),
    (
        "FROM allele_support((SELECT chrom, start + 700 AS pos, 'A' AS ref, 'C,AT' AS alt FROM genes), reads)",
        "OwnRowsExec",
    ),
    (
        "FROM allele_support((SELECT chrom, start + 700 AS pos, 'A' AS ref, 'C' AS alt FROM genes), (FROM reads WHERE source <> 'x'))",
        "OwnRowsExec",
    ),
    ("FROM kinship((FROM family SAMPLES (FROM people)))", "KinshipSumExec"),
    ("FROM ld(family, distance => 700)", "OwnRowsExec"),
    ("FROM variant_qc(family)", "OwnRowsExec"),
    ("SELECT pos, allele_count(genotypes) FROM family", "OwnRowsExec"),
    (
        "FROM mendel_errors(family, (SELECT 'HG00096' AS sample, 'HG00097' AS father, 'HG00099' AS mother))",
        "OwnRowsExec",
    ),
    (
        "SELECT g.name, count(*), count(r.qname) FROM genes g LEFT JOIN reads r ON r.start = g.start GROUP BY 1 ORDER BY 1",
        "FirstTaskExec",
    ),
    (
        "SELECT name FROM genes g WHERE NOT EXISTS (FROM reads r WHERE r.start = g.start) ORDER BY 1",
        "FirstTaskExec",
    ),
    ("SELECT count(*) FROM genes WHERE start IN (SELECT start FROM reads)", "FirstTaskExec"),
    ("SELECT max(cluster) FROM cluster((FROM reads WHERE mapq > 9))", "on one node: ClusterExec"),
    ("SELECT sequence('yeast', 'I', 0, pos % 9), count(*) FROM reads GROUP BY 1 ORDER BY 1", "share=blocks"),
    (
        "SELECT e.name, count(*) FROM '../examples/data/exons.bed' e JOIN reads r ON r.interval INTERSECTS e.interval GROUP BY 1 ORDER BY 1",
        "NetworkBroadcastExec",
    ),
    ("SELECT count(*), sum(pos) FROM reads WHERE tags.MD = '0A100'", "reads_md_idx"),
    ("SELECT * FROM cohort(gvcfs, min_gq => 20)", "OwnRowsExec"),
    ("SELECT * FROM sample_qc(gvcfs) ORDER BY sample", "share=blocks"),
    (
        "SELECT sample, count(*) FROM gvcfs_calls WHERE is_het(format.GT) GROUP BY 1 ORDER BY 1",
        "share=blocks",
    ),
    ("SELECT count(*) FROM reads TABLESAMPLE (30) REPEATABLE (7)", "share=blocks"),
    ("SELECT count(*) > 0 FROM reads TABLESAMPLE (30) WHERE to_unixtime(now()) > pos", "share=blocks"),
];

/// Intervals around the reads, in no order, and some elsewhere.
const GENES: &str = "CREATE TABLE genes AS SELECT chrom, at AS start, at + 2500 AS \"end\", concat(chrom, ':', at) AS name \
                     FROM (SELECT DISTINCT CAST(chrom AS TEXT) AS chrom, start / 700 * 700 + shift AS at \
                     FROM reads, (VALUES (0), (900000)) AS shifts (shift) WHERE start IS NOT NULL) ORDER BY md5(concat(chrom, at))";

async fn connect(node: &Arc<Node>) -> Connection {
    load_reads(node).await;
    Connection { session: node.session(Principal::local()), node: Arc::clone(node) }
}

async fn embedded(directory: &Path) -> Connection {
    connect(&Arc::new(Node::open(directory, &small_blocks()).unwrap())).await
}

async fn rows(connection: &Connection, text: &str) -> Result<Vec<String>, String> {
    // Clients never see DataFusion's name of the kind of error.
    let message = |text: String| text.replace("Execution error: ", "").replace("External error: ", "");
    match connection.output(text).await.map_err(|error| message(error.to_string()))? {
        DBOutput::Rows { rows, .. } => Ok(rows.concat()),
        _ => Ok(Vec::new()),
    }
}

/// Returns the statements of a file, without those that describe the node itself.
fn statements(file: &Path) -> Vec<String> {
    let texts =
        parse_file::<DefaultColumnType>(file).unwrap().into_iter().filter_map(|record| match record {
            Record::Statement { sql, .. } | Record::Query { sql, .. } => Some(sql),
            _ => None,
        });
    texts.filter(|text| !["EXPLAIN", "SHOW", "system."].iter().any(|word| text.contains(word))).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "soak"]
async fn five_nodes_answer_as_one_directory_does() {
    let directory = tempfile::tempdir().unwrap();
    let cluster = tokio::task::block_in_place(|| FiveNodes::start(directory.path()));
    let (mut wrong, mut scanning) = (Vec::new(), 0);
    for (index, file) in files().iter().enumerate() {
        let (one, five) =
            (embedded(&directory.path().join(index.to_string())).await, connect(cluster.node()).await);
        for text in statements(file) {
            let (mut expected, mut found) = (rows(&one, &text).await, rows(&five, &text).await);
            scanning +=
                u64::from(one.node.queries().log().last().is_some_and(|query| query.used().blocks_read > 0));
            if !text.contains("ORDER BY") {
                expected.iter_mut().chain(&mut found).for_each(|rows| rows.sort());
            }
            wrong.extend(
                (expected != found).then(|| format!("{text}\n  one:  {expected:?}\n  five: {found:?}")),
            );
        }
        cluster.clear().await;
    }
    let divided = cluster.divided();
    println!("{divided} of {scanning} statements that read stored blocks ran in several stages");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(divided * 3 > scanning, "{divided} of {scanning}");
    tokio::task::block_in_place(|| drop(cluster));
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_stage_gives_the_rows_of_one_directory() {
    let directory = tempfile::tempdir().unwrap();
    let (cluster, mut wrong) =
        (tokio::task::block_in_place(|| FiveNodes::start(directory.path())), Vec::new());
    let (one, five) = (embedded(&directory.path().join("stages")).await, connect(cluster.node()).await);
    for text in [
        GENES,
        "COPY gvcfs FROM '../examples/data/family/kid.g.vcf', '../examples/data/family/dad.g.vcf'",
        "COPY family FROM '../examples/data/1000G.CYP2D6.vcf.gz'",
        "CREATE TABLE people AS SELECT sample FROM sample_qc(family) ORDER BY 1 LIMIT 9",
        "CREATE REFERENCE yeast FROM 'sql/data/yeast.fa'",
        "CREATE INDEX ON reads (tags.MD)",
        "CREATE VIEW shared AS SELECT chrom, pos, flag FROM reads WHERE mapq > 9 AND start // 700 * 700 IN (SELECT start FROM genes)",
        "CREATE USER guest",
        "GRANT SELECT ON shared TO guest",
    ] {
        assert_eq!((rows(&one, text).await.map(drop), rows(&five, text).await.map(drop)), (Ok(()), Ok(())));
    }
    for (text, operator) in DIVIDED {
        // The ranges of a new cluster are on one node at first.
        let (mut plan, wait) = (cluster_plan(&five, text).await, genomdb_test_support::Wait::new());
        while plan.starts_with("local: fewer than two nodes") {
            tokio::time::sleep(wait.next_pause(&plan)).await;
            plan = cluster_plan(&five, text).await;
        }
        let (expected, found) = (rows(&one, text).await, rows(&five, text).await);
        let is_right =
            expected.is_ok() && expected == found && plan.starts_with("on nodes") && plan.contains(operator);
        wrong.extend((!is_right).then(|| {
            format!(
                "{text}\n  one:  {:.300}\n  five: {:.300}\n{plan}",
                format!("{expected:?}"),
                format!("{found:?}")
            )
        }));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let plan = cluster_plan(&five, "SELECT max(sequence(qname, chrom, 0, 1)) FROM reads").await;
    assert_eq!(plan, "local: it reads a reference that may be a file");
    let guest = Connection {
        session: five.node.session(Principal { name: "guest".into(), role: Role::Reader }),
        ..five
    };
    let (text, divided) =
        ("SELECT flag, count(*), sum(pos) FROM shared GROUP BY 1 ORDER BY 1", cluster.divided());
    assert_eq!(rows(&guest, text).await.unwrap(), rows(&one, text).await.unwrap());
    assert_eq!(cluster.divided(), divided + 1);
    tokio::task::block_in_place(|| drop(cluster));
}

/// Returns the row of EXPLAIN about the distribution.
async fn cluster_plan(connection: &Connection, text: &str) -> String {
    use arrow::array::AsArray as _;
    use futures::TryStreamExt as _;
    let statement = genomdb_engine::Statement::parse(&format!("EXPLAIN {text}")).unwrap();
    let answer = connection.node.query(&connection.session, &statement, &crate::sql::observer()).await;
    let Ok(genomdb_engine::StatementResult::Rows(rows)) = answer else {
        return format!("{:?}", answer.err());
    };
    let batches: Vec<_> = rows.try_collect().await.unwrap();
    batches.last().unwrap().column(1).as_string::<i32>().value(0).to_owned()
}
