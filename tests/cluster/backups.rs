//! Backups and archives in a directory.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::cluster::{
    database::{Database, EXAMPLES, bytes_below, files, flip, packs, text},
    process::Cluster,
};

#[test]
fn a_backup_under_load_is_restored_into_a_directory_and_into_five_nodes() {
    let cluster = Cluster::start(tempfile::tempdir().unwrap(), 3);
    let (database, target) = (Database::at(&cluster.addresses()), cluster.folder.path().join("backup"));
    database.fill();
    database.sql("CREATE TABLE counted (n INT); INSERT INTO counted VALUES (1)");
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for n in (2..500).take_while(|_| !is_done.load(Ordering::SeqCst)) {
                database.sql(&format!(
                    "INSERT INTO counted VALUES ({n}); CREATE OR REPLACE TABLE latest AS SELECT {n} AS n"
                ));
            }
        });
        (0..3).for_each(|_| _ = database.run(&["backup", text(&target)]));
        is_done.store(true, Ordering::SeqCst);
    });
    let five = Cluster::start(tempfile::tempdir().unwrap(), 5);
    for restored in [Database::in_directory(&five.folder.path().join("one")), Database::at(&five.addresses())]
    {
        restored.run(&["restore", text(&target)]);
        assert!(restored.contents() == database.contents());
        assert_eq!(
            restored.rows("SELECT count(*) = max(n), count(*) = count(DISTINCT n) FROM counted"),
            "true true"
        );
        restored.fails(&["restore", text(&target)], "not empty");
    }
}

#[test]
fn backups_are_incremental_checked_and_pruned() {
    let folder = tempfile::tempdir().unwrap();
    let (database, target) =
        (Database::in_directory(&folder.path().join("data")), folder.path().join("backup"));
    let path = text(&target);
    database.fill();
    database.fails(&["restore", path], "has no backup");
    database.run(&["backup", path]);
    assert!(database.run(&["backup", path]).ends_with("; 0 B written\n"));
    let (first, reads) = (packs(&target), database.rows("SELECT count(*), max(seq) FROM reads"));
    database.run(&["load", &format!("{EXAMPLES}/exons.bed")]);
    database.sql("DROP TABLE reads; VACUUM");
    database.run(&["backup", path]);
    assert_eq!(packs(&target).len(), first.len() + 1);

    let list = database.run(&["backup", "list", path]);
    let oldest = list.split(':').next().unwrap();
    assert_eq!(list.lines().count(), 3);
    database.fails(&["restore", path, "--table", "reads"], "no table `main.reads`");
    database.run(&["restore", path, "--backup", oldest, "--table", "reads", "--as", "lab.old"]);
    assert_eq!(database.rows("SELECT count(*), max(seq) FROM lab.old"), reads);

    // Whichever file is damaged, a check says so.
    for file in files(&target) {
        flip(&file);
        database.fails(&["backup", "check", path], file.file_name().unwrap().to_str().unwrap());
        flip(&file);
    }
    database.run(&["backup", "prune", path, "--keep", "1"]);
    assert_eq!(
        (database.run(&["backup", "list", path]).lines().count(), packs(&target).len()),
        (1, first.len())
    );
    database.run(&["backup", "check", path]);
}

#[test]
fn indexes_are_built_again_by_a_restore_and_from_an_archive() {
    let folder = tempfile::tempdir().unwrap();
    let [old, new] = ["old", "new"].map(|name| Database::in_directory(&folder.path().join(name)));
    let [target, cold] = ["backup", "cold"].map(|name| folder.path().join(name));
    old.fill();
    old.sql(&format!("ARCHIVE TABLE reads TO '{}'; CREATE INDEX names ON reads (qname)", text(&cold)));
    old.run(&["backup", text(&target)]);
    new.run(&["restore", text(&target)]);
    new.run(&["restore", text(&target), "--table", "reads", "--as", "again"]);
    assert_eq!(new.rows("SHOW INDEXES"), "main reads names qname 1 1; main again again_names qname 1 1");
    let name = old.rows("SELECT max(qname) FROM reads");
    let query = |table: &str| format!("SELECT flag, pos FROM {table} WHERE qname = '{name}'");
    let expected = old.rows(&query("reads").replace("qname", "qname || ''"));
    for (database, table) in [(&old, "reads"), (&new, "reads"), (&new, "again")] {
        assert_eq!(database.rows(&query(table)), expected);
        assert!(database.sql(&format!("EXPLAIN {}", query(table))).contains("names, index_pages=1 of"));
    }
}

#[test]
fn a_restored_database_reuses_no_name_and_no_version() {
    let folder = tempfile::tempdir().unwrap();
    let [old, new, other] =
        ["old", "new", "other"].map(|name| Database::in_directory(&folder.path().join(name)));
    let target = folder.path().join("backup");
    old.sql("CREATE TABLE gone AS VALUES (0); DROP TABLE gone; CREATE TABLE t AS VALUES ('a'); INSERT INTO t VALUES ('b'); INSERT INTO t VALUES ('c')");
    let newest: u64 = old.rows("SHOW RETENTION").rsplit(' ').next().unwrap().parse().unwrap();
    old.run(&["backup", text(&target)]);
    new.run(&["restore", text(&target)]);
    new.sql("INSERT INTO t VALUES ('d')");
    let sources = new.sql("SHOW SOURCES");
    let names: std::collections::HashSet<_> =
        sources.split('\t').filter(|cell| cell.starts_with("ingest-")).collect();
    assert_eq!(names.len(), 4, "{sources}");
    for version in 0..=newest {
        new.fails(&["query", &format!("FROM t AS OF VERSION {version}")], "no longer kept");
    }
    new.run(&["backup", text(&target)]);
    other.sql("CREATE TABLE t AS VALUES (1)");
    other.fails(&["backup", text(&target)], "another database");
}

#[test]
fn a_killed_or_damaged_copy_continues() {
    let folder = tempfile::tempdir().unwrap();
    let [data, target, new] = ["data", "backup", "new"].map(|name| folder.path().join(name));
    let (database, restored, path) =
        (Database::in_directory(&data), Database::in_directory(&new), text(&target));
    let checksum = database.fill_wide();
    let killed = [1, 6].map(|count| database.kill_when(&["backup", path], || packs(&target).len() >= count));
    assert!(killed.contains(&true));
    database.run(&["backup", path]);
    assert_eq!(packs(&target).iter().filter(|pack| pack.metadata().unwrap().len() > 500_000).count(), 12);
    assert!(restored.kill_when(&["restore", path], || bytes_below(&new) > 4 << 20));
    assert!(
        !restored.sql("SHOW TABLES").contains("\twide\t")
            || restored.rows(checksum) == database.rows(checksum)
    );

    packs(&target).iter().for_each(|pack| flip(pack));
    let other = Database::in_directory(&folder.path().join("other"));
    other.fails(&["restore", path], ".pack");
    other.fails(&["query", checksum], "unknown table");
    let first =
        database.run(&["backup", "list", path]).lines().last().unwrap().split(':').next().unwrap().to_owned();
    database.run(&["backup", path, "--verify"]);
    for restored in [restored, other] {
        // The killed restore may have been complete.
        restored.command(&["restore", path, "--backup", &first]).output().unwrap();
        assert_eq!(restored.rows(checksum), database.rows(checksum));
    }
}

#[test]
fn archived_tables_give_the_same_results_and_come_back() {
    let folder = tempfile::tempdir().unwrap();
    let [data, cold, backup] = ["data", "cold", "backup"].map(|name| folder.path().join(name));
    let database = Database::in_directory(&data);
    database.fill();
    let contents = database.contents();
    for table in ["reads", "calls", "genes", "lab.notes"] {
        assert_eq!(database.sql(&format!("ARCHIVE TABLE {table} TO '{}'", text(&cold))), "ARCHIVE 1\n");
    }
    assert_eq!(database.sql("SHOW ARCHIVES").matches("\tarchived\t").count(), 4);
    assert!(database.contents() == contents);
    database.run(&["backup", text(&backup)]);
    let restored = Database::in_directory(&folder.path().join("new"));
    restored.run(&["restore", text(&backup)]);
    assert!(restored.contents() == contents);

    // Only the archive has the blocks: VACUUM empties the cache.
    database.sql("VACUUM");
    packs(&cold).iter().for_each(|pack| flip(pack));
    database.fails(&["query", "COPY reads TO STDOUT (FORMAT sam)"], ".pack");
    database.fails(&["query", "UNARCHIVE TABLE reads"], ".pack");
    packs(&cold).iter().for_each(|pack| flip(pack));
    database.sql("UNARCHIVE TABLE reads; UNARCHIVE SOURCE 'calls.vcf' FROM calls; UNARCHIVE TABLE genes");
    assert!(database.contents() == contents);
    assert_eq!(packs(&cold).len(), 1);

    // The volume of the archive is not mounted.
    let away = folder.path().join("away");
    std::fs::rename(&cold, &away).unwrap();
    database.fails(&["query", "DROP TABLE lab.notes; VACUUM"], "its archive was not deleted");
    std::fs::rename(&away, &cold).unwrap();
    assert_eq!(database.sql("VACUUM"), "VACUUM\n");
    assert_eq!(files(&cold), [cold.join("archive/GENOMDB")]);
    database.fails(
        &["query", &format!("ARCHIVE TABLE reads TO '{}/cache'", text(&data))],
        "outside the data directory",
    );
}

#[test]
fn a_rule_archives_by_age_or_during_the_load() {
    let folder = tempfile::tempdir().unwrap();
    let (database, cold) = (Database::in_directory(&folder.path().join("data")), folder.path().join("cold"));
    let rule = |age: &str| database.sql(&format!("ARCHIVE TABLE reads TO '{}' AFTER {age}", text(&cold)));
    database.run(&["load", &format!("{EXAMPLES}/rna.sam"), "--into", "reads"]);
    assert_eq!(rule("'30d'"), "ARCHIVE 0\n");
    assert!(database.sql("SHOW ARCHIVES").contains("\twaiting\t"));
    assert_eq!(rule("0"), "ARCHIVE 1\n");
    let count: u64 = database.rows("SELECT count(seq) FROM reads").parse().unwrap();
    database.run(&["load", &format!("{EXAMPLES}/rna.sam"), "--into", "reads", "--name", "again", "--force"]);
    assert_eq!((packs(&cold).len(), database.sql("SHOW ARCHIVES").matches("\tarchived\t").count()), (2, 2));
    assert_eq!(database.rows("SELECT count(seq) FROM reads"), (2 * count).to_string());
    assert_eq!(database.sql("UNARCHIVE TABLE reads"), "UNARCHIVE 2\n");
    assert_eq!(database.rows("SHOW ARCHIVES"), "");
}

/// ARCHIVE-1
#[test]
fn a_killed_move_loses_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let (database, cold) = (Database::in_directory(&folder.path().join("data")), folder.path().join("cold"));
    let checksum = database.fill_wide();
    let (expected, archive) = (database.rows(checksum), format!("ARCHIVE TABLE wide TO '{}'", text(&cold)));
    let kill = |statement: &str, is_due: &dyn Fn(usize) -> bool| {
        let is_killed = database.kill_when(&["query", statement], || is_due(packs(&cold).len()));
        assert_eq!(database.rows(checksum), expected);
        is_killed
    };
    assert!([1, 4, 8].map(|due| kill(&archive, &|count| count >= due)).contains(&true));
    database.sql(&archive);
    assert!([10, 5].map(|due| kill("UNARCHIVE TABLE wide", &|count| count <= due)).contains(&true));
    database.sql("UNARCHIVE TABLE wide");
    assert_eq!((database.rows(checksum), packs(&cold).len()), (expected, 0));
}
