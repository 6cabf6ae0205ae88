//! Earlier versions, snapshots, UNDROP, and erasure by VACUUM.

use std::{io::Read as _, path::PathBuf, process::Stdio};

use crate::cluster::{
    database::{Database, EXAMPLES, bytes_below, holders},
    process::{BAM, Cluster},
};

fn empty() -> (tempfile::TempDir, Database) {
    let folder = tempfile::tempdir().unwrap();
    let database = Database::in_directory(folder.path());
    (folder, database)
}

/// Returns a cell of the last change in the history.
fn last_change(database: &Database, column: usize) -> String {
    database.sql("SHOW HISTORY").lines().last().unwrap().split('\t').nth(column).unwrap().to_owned()
}

#[test]
fn every_version_keeps_its_rows_and_views() {
    let (_folder, database) = empty();
    let mut moments = Vec::new();
    for (change, of_table, of_view) in [
        (
            "CREATE TABLE t AS SELECT 1 AS x; CREATE VIEW v AS WITH t AS (SELECT x * 10 AS x FROM t) SELECT * FROM t",
            "1",
            "10",
        ),
        ("INSERT INTO t VALUES (2)", "1; 2", "10; 20"),
        ("CREATE OR REPLACE VIEW v AS SELECT -x AS x FROM t", "1; 2", "-1; -2"),
        ("CREATE OR REPLACE TABLE t AS SELECT 7 AS x, 'new' AS y", "7 new", "-7"),
    ] {
        database.sql(&format!("{change}; CREATE SNAPSHOT s{}", moments.len()));
        let named = [
            format!("VERSION {}", last_change(&database, 0)),
            format!("TIMESTAMP '{}'", last_change(&database, 1)),
            format!("SNAPSHOT S{}", moments.len()),
        ];
        moments.extend(named.map(|moment| (moment, of_table, of_view)));
    }
    database.sql("DROP TABLE t CASCADE");
    for (moment, of_table, of_view) in &moments {
        assert_eq!(
            database.rows(&format!("SELECT * FROM t AS OF {moment} ORDER BY t.x")),
            *of_table,
            "{moment}"
        );
        assert_eq!(
            database.rows(&format!("SELECT * FROM main.v AS OF {moment} AS a ORDER BY abs(a.x)")),
            *of_view,
            "{moment}"
        );
    }
    database.sql("CREATE VIEW added AS SELECT x FROM t AS OF SNAPSHOT s3 EXCEPT SELECT x FROM t AS OF SNAPSHOT s0; CREATE TABLE copied AS FROM added; INSERT INTO copied FROM added");
    assert_eq!(database.rows("FROM copied"), "2; 2");
    database.fails(&["query", "FROM copied AS OF SNAPSHOT s0"], "unknown table `copied AS OF SNAPSHOT 's0'`");
    database.fails(&["query", "FROM t AS OF VERSION 999"], "no version 999 yet");
    database.fails(&["query", "FROM t AS OF TIMESTAMP '2200-01-01'"], "in the future");
    database.fails(&["query", "FROM t AS OF SNAPSHOT none"], "unknown snapshot `none`");

    // HISTORY-1: the history ends, and the snapshots keep their sources.
    assert!(database.sql("VACUUM").contains("is not erased: snapshot `s"));
    for (moment, of_table, _) in &moments {
        let query = format!("SELECT * FROM t AS OF {moment} ORDER BY x");
        match moment.starts_with("SNAPSHOT") {
            true => assert_eq!(database.rows(&query), *of_table),
            false => drop(database.fails(&["query", &query], "no longer kept")),
        }
    }
}

#[test]
fn an_earlier_version_is_exported_with_its_own_header() {
    let (_folder, database) = empty();
    database.run(&["load", &format!("{EXAMPLES}/calls.vcf"), "--into", "t"]);
    database.sql("CREATE VIEW v AS FROM t; CREATE SNAPSHOT variants");
    let export = |table: &str| database.sql(&format!("COPY (SELECT * FROM {table}) TO STDOUT (FORMAT vcf)"));
    let (file, calls) =
        (export("t"), database.rows("SELECT sample, count(*) FROM t_calls GROUP BY 1 ORDER BY 1"));
    database.sql("DROP TABLE t");
    database.run(&["load", BAM, "--into", "t"]);
    assert_eq!(export("t AS OF SNAPSHOT variants"), file);
    assert_eq!(export("v AS OF SNAPSHOT variants"), file);
    assert_eq!(
        database.rows("SELECT sample, count(*) FROM t_calls AS OF SNAPSHOT variants GROUP BY 1 ORDER BY 1"),
        calls
    );
}

#[test]
fn dropped_objects_come_back_within_the_retention() {
    let (_folder, database) = empty();
    database.fill();
    let contents = database.contents();
    let source = "SOURCE 'NA12878.chr11_chr20.bam' FROM reads";
    database.sql(&format!("DROP {source}; DROP TABLE calls; DROP VIEW mapped; DROP DATASET lab CASCADE; CREATE TABLE calls (x INT)"));
    database.fails(&["query", "UNDROP TABLE calls"], "exists");
    database.fails(&["query", "UNDROP TABLE never"], "no dropped table `never`");
    database.sql("DROP TABLE genes; UNDROP TABLE genes; UNDROP VIEW mapped; UNDROP TABLE lab.notes");
    assert_eq!(database.sql(&format!("UNDROP {source}; VACUUM")), "UNDROP SOURCE\nVACUUM\n");
    database.sql("DROP TABLE calls");
    database.run(&["load", &format!("{EXAMPLES}/calls.vcf"), "--into", "calls"]);
    assert!(database.contents() == contents);

    database.sql("ALTER DATABASE SET retention = 0; DROP TABLE reads");
    database.fails(&["query", "UNDROP TABLE reads"], "no dropped table");
    database.fails(&["query", "ALTER DATABASE SET retention = 7"], "'7d'");
    database.sql("ALTER DATABASE SET retention = '168h'");
    assert!(database.rows("SHOW RETENTION").starts_with("7d "));
}

#[test]
fn a_query_outlives_a_drop_by_another_process() {
    let (_folder, database) = empty();
    database.fill_wide();
    let mut reader =
        database.command(&["query", "SELECT x FROM wide"]).stdout(Stdio::piped()).spawn().unwrap();
    let (mut pipe, mut rest) = (reader.stdout.take().unwrap(), String::new());
    pipe.read_exact(&mut [0; 2]).unwrap();
    database.sql("DROP TABLE wide");
    pipe.read_to_string(&mut rest).unwrap();
    assert!(reader.wait().unwrap().success());
    assert_eq!(rest.lines().count(), 720_000);
}

const SECRET: &str = "Q7zX0pWv3LkYbN5s";

/// Loads the secret as a sample's name and as the name of a source, beside data that stays.
fn load_secret(database: &Database, folder: &std::path::Path) {
    let file = folder.join("donor.sam");
    let records = format!(
        "@SQ\tSN:1\tLN:99\n@RG\tID:a\tSM:{SECRET}\n{SECRET}\t0\t1\t5\t60\t4M\t*\t0\t0\tACGT\tIIII\tRG:Z:a\n"
    );
    std::fs::write(&file, records).unwrap();
    database.run(&["load", file.to_str().unwrap(), "--into", "donors", "--name", SECRET]);
    std::fs::remove_file(file).unwrap();
    database.run(&["load", BAM]);
}

#[test]
fn vacuum_erases_and_returns_the_space() {
    let (folder, database) = empty();
    load_secret(&database, folder.path());
    database.fill_wide();
    database.sql(&format!("CREATE SNAPSHOT s; DROP SOURCE '{SECRET}' FROM donors; DROP TABLE wide"));
    assert!(
        database
            .sql("VACUUM")
            .contains(&format!("source '{SECRET}' of `donors` is not erased: snapshot `s`"))
    );
    assert_ne!(holders(folder.path(), SECRET), [] as [PathBuf; 0]);
    let before = bytes_below(folder.path());
    assert_eq!(database.sql("DROP SNAPSHOT s; VACUUM"), "DROP SNAPSHOT\nVACUUM\n");
    assert_eq!(holders(folder.path(), SECRET), [] as [PathBuf; 0]);
    assert!(before - bytes_below(folder.path()) > 10 << 20, "{before} → {}", bytes_below(folder.path()));
    assert_eq!(database.rows("SELECT count(*), sum(length(seq)) > 0 FROM reads"), "3278 true");
}

#[test]
fn vacuum_erases_on_every_node_and_names_one_that_is_down() {
    let mut cluster = Cluster::start(tempfile::tempdir().unwrap(), 3);
    let database = Database::at(&cluster.addresses());
    load_secret(&database, cluster.folder.path());
    let third = cluster.nodes.pop().unwrap();
    let (folder, address) = (third.folder.clone(), third.address.clone());
    assert_eq!(third.stop(), 0);
    let said = database.fails(&["query", "DROP TABLE donors; VACUUM"], "node 3 may still hold dropped data");
    assert!(!said.contains("node 2"), "{said}");
    assert!(holders(cluster.folder.path(), SECRET).iter().all(|file| file.starts_with(&folder)));
    cluster.nodes.push(crate::cluster::process::Node::start(&folder, &["--listen", &address]));
    cluster.wait_until_settled();
    assert_eq!(database.sql("VACUUM"), "VACUUM\n");
    assert_eq!(holders(cluster.folder.path(), SECRET), [] as [PathBuf; 0]);
    assert_eq!(database.rows("SELECT count(*), sum(length(seq)) > 0 FROM reads"), "3278 true");
}

#[test]
fn a_killed_vacuum_loses_nothing() {
    let (folder, database) = empty();
    let (checksum, before) = (database.fill_wide(), bytes_below(folder.path()));
    let expected = database.rows(checksum);
    let killed = [1 << 10, 4 << 20, 12 << 20].map(|grown| {
        let is_killed =
            database.kill_when(&["query", "VACUUM"], || bytes_below(folder.path()) > before + grown);
        assert_eq!(database.rows(checksum), expected);
        is_killed
    });
    assert!(killed.contains(&true));
    assert_eq!(database.sql("VACUUM"), "VACUUM\n");
    assert_eq!(database.rows(checksum), expected);
}

#[test]
fn small_inserts_of_many_writers_are_merged_and_keep_their_order() {
    let (_folder, database) = empty();
    database.sql("CREATE TABLE t (writer INT, n INT)");
    std::thread::scope(|scope| {
        for writer in 0..4 {
            let inserts: String = (0..50).map(|n| format!("INSERT INTO t VALUES ({writer}, {n});")).collect();
            let database = &database;
            scope.spawn(move || database.sql(&inserts));
        }
    });
    assert!(database.sql("SHOW SOURCES").lines().count() < 100);
    let expected = (0..50).map(|n| n.to_string()).collect::<Vec<_>>().join("; ");
    for writer in 0..4 {
        assert_eq!(database.rows(&format!("SELECT n FROM t WHERE writer = {writer}")), expected);
    }
}
