//! The contents of backups, and the owners of the files in a target.

use std::{fs, path::PathBuf, process::Command};

use genomdb_storage::{Config as StorageConfig, Storage};
use genomdb_test_support::{Missing, eventually, skip};
use tempfile::TempDir;

use crate::cluster::{
    database::{Database, files, flip, packs, text},
    process::{Cluster, Node},
};

/// A directory with the database `data`.
struct Lab {
    folder: TempDir,
    database: Database,
}

impl Lab {
    fn with(statements: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let lab = Self { database: Database::in_directory(&folder.path().join("data")), folder };
        lab.database.sql(&statements.replace("$lab", text(lab.folder.path())));
        lab
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn target(&self, name: &str) -> String {
        text(&self.path(name)).to_owned()
    }

    fn other(&self, name: &str) -> Database {
        Database::in_directory(&self.path(name))
    }

    fn copy(&self, name: &str) -> Database {
        assert!(
            Command::new("cp")
                .arg("-a")
                .args([self.path("data"), self.path(name)])
                .status()
                .unwrap()
                .success()
        );
        self.other(name)
    }

    fn restored(&self, name: &str) -> Database {
        let database = self.other(name);
        database.run(&["restore", &self.target("saved")]);
        database
    }
}

const ARCHIVED: &str =
    "CREATE TABLE t AS SELECT value AS n FROM generate_series(1, 100); ARCHIVE TABLE t TO '$lab/cold'";
const SUM: &str = "SELECT sum(n) FROM t WHERE n % 1 = 0";

/// BACKUP-1
#[test]
fn a_backup_follows_the_content_and_not_the_names() {
    let lab = Lab::with("CREATE TABLE consent (sample TEXT, given BOOLEAN)");
    let (database, saved) = (&lab.database, &lab.target("saved"));
    fs::write(lab.path("consent.csv"), "sample,given\nS1,true\nS2,true\nS3,false\n").unwrap();
    database.run(&["load", &lab.target("consent.csv"), "--into", "consent"]);
    database.run(&["backup", saved]);
    assert!(database.run(&["restore", saved, "--table", "consent"]).starts_with("nothing was changed"));
    database.sql("UPDATE consent SET given = false WHERE sample = 'S2'");
    database.fails(&["restore", saved, "--table", "consent"], "exists");
    database.run(&["backup", saved]);
    assert_eq!(lab.restored("new").rows("FROM consent"), "S1 true; S2 false; S3 false");
    database.sql("ALTER TABLE consent RENAME TO signed");
    assert!(database.run(&["backup", saved]).ends_with("; 0 B written\n"));
    fs::remove_dir_all(lab.path("data")).unwrap();
    assert!(lab.restored("renamed").run(&["backup", saved]).ends_with("; 0 B written\n"));
}

/// OWN-1
#[test]
fn foreign_and_renamed_files_are_ignored_and_kept() {
    let lab = Lab::with("CREATE TABLE t AS SELECT 41 AS n");
    let (database, saved) = (&lab.database, &lab.target("saved"));
    database.run(&["backup", saved]);
    let [first] = &files(&lab.path("saved/backups"))[..] else { panic!("one backup") };
    fs::copy(first, lab.path("saved/backups/keep this")).unwrap();
    let foreign = ["sources/run7/lane1.fastq", "backups/2020/lims.sql", "backups/Thumbs.db"]
        .map(|name| lab.path("saved").join(name));
    for file in &foreign {
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, "a file of another program").unwrap();
    }
    database.sql("UPDATE t SET n = 42");
    database.run(&["backup", saved]);
    assert_eq!(database.run(&["backup", "prune", saved, "--keep", "1"]).lines().count(), 2);
    assert!(foreign.iter().all(|file| file.is_file()));
    assert_eq!(lab.restored("new").rows("FROM t"), "42");
    lab.other("old").run(&["restore", saved, "--backup", "keep this"]);
    assert_eq!(lab.other("old").rows("FROM t"), "41");
    lab.other("stranger").sql("CREATE TABLE u AS SELECT 2 AS n");
    lab.other("stranger").fails(&["backup", saved], "another database");
}

#[test]
fn a_backup_that_cannot_be_read_stops_strangers_and_prunes() {
    let lab = Lab::with("CREATE TABLE t AS SELECT 41 AS n");
    let (database, saved, stranger) = (&lab.database, &lab.target("saved"), lab.other("stranger"));
    database.run(&["backup", saved]);
    files(&lab.path("saved/backups")).iter().for_each(|file| flip(file));
    stranger.sql("CREATE TABLE u AS SELECT 2 AS n");
    stranger.fails(&["backup", saved], "cannot tell whose backups");
    database.run(&["backup", saved]);
    database.fails(&["backup", "prune", saved, "--keep", "1"], "move that file away");
    assert_eq!(lab.restored("new").rows("FROM t"), "41");
}

#[test]
fn nothing_is_pruned_while_two_directories_write_to_a_target() {
    let lab = Lab::with("CREATE TABLE t AS SELECT 1 AS n");
    let (database, saved) = (&lab.database, &lab.target("saved"));
    let prune = || database.run(&["backup", "prune", saved, "--keep", "1"]);
    database.run(&["backup", saved]);
    let trial = lab.restored("trial");
    database.sql("INSERT INTO t VALUES (2)");
    assert!(!database.run(&["backup", saved]).contains("warning"));
    trial.sql("DELETE FROM t");
    for writer in [&trial, &trial, database] {
        assert!(writer.run(&["backup", saved]).contains("warning: two copies"));
        assert!(prune().starts_with("0 B freed\nwarning: two copies"));
    }
    database.run(&["take-over", saved]);
    assert_eq!(prune().matches("deleted").count(), 5);
    assert_eq!(lab.restored("new").rows("SELECT count(*), sum(n) FROM t"), "2 3");
    fs::rename(lab.path("data"), lab.path("moved")).unwrap();
    assert!(!lab.other("moved").run(&["backup", saved]).contains("warning"));
}

#[test]
fn a_trial_restore_that_writes_first_prunes_nothing() {
    let lab = Lab::with("CREATE TABLE t AS SELECT 1 AS n");
    let saved = &lab.target("saved");
    lab.database.run(&["backup", saved]);
    assert!(lab.restored("trial").run(&["backup", saved]).contains("warning: two copies"));
    assert!(lab.database.run(&["backup", "prune", saved, "--keep", "1"]).starts_with("0 B freed"));
}

#[test]
fn a_copy_in_the_place_of_its_renamed_original_is_a_copy() {
    let lab = Lab::with(ARCHIVED);
    lab.copy("copy");
    fs::rename(lab.path("data"), lab.path("old")).unwrap();
    fs::rename(lab.path("copy"), lab.path("data")).unwrap();
    assert!(lab.database.sql("DROP TABLE t; VACUUM").contains("another copy"));
    assert_eq!(lab.other("old").rows(SUM), "5050");
}

/// The last release noted no location.
#[test]
fn a_copy_of_a_released_directory_is_a_copy() {
    let lab = Lab::with(ARCHIVED);
    let storage = Storage::open(lab.path("data"), StorageConfig::default()).unwrap();
    storage.block_on(storage.delete(genomdb_layout::key::writer_key())).unwrap();
    storage.close_blocking().unwrap();
    fs::remove_dir_all(lab.path("cold/archive/writers")).unwrap();
    if lab.path("data").metadata().unwrap().created().is_err() {
        return skip(Missing::Resource, "the file system keeps no times of creation");
    }
    assert!(lab.copy("copy").sql("DROP TABLE t; VACUUM").contains("another copy"));
    assert_eq!(lab.database.rows(SUM), "5050");
    assert_eq!(lab.database.sql("DROP TABLE t; VACUUM"), "DROP TABLE\nVACUUM\n");
}

#[test]
fn snapshots_and_rules_are_restored() {
    let lab = Lab::with(
        "CREATE TABLE t AS SELECT 1 AS n; CREATE TABLE gone AS SELECT 7 AS n; CREATE SNAPSHOT paper; DROP TABLE gone;
         UPDATE t SET n = 2; ARCHIVE TABLE t TO '$lab/cold' AFTER '90d'; CREATE VIEW early AS FROM t AS OF VERSION 3",
    );
    let said = lab.database.run(&["backup", &lab.target("saved")]);
    assert!(said.contains("without history") && said.contains("does not have t AS OF VERSION 3"), "{said}");
    let restored = lab.restored("new");
    let said = restored.sql("VACUUM");
    assert!(
        said.contains("of `gone` is not erased: snapshot `paper`") && !said.contains("restoring"),
        "{said}"
    );
    let query = "FROM t, t AS OF SNAPSHOT paper AS old, gone AS OF SNAPSHOT paper AS dropped";
    assert_eq!(restored.rows(query), "2 1 7");
    for show in ["SHOW SNAPSHOTS", "SHOW ARCHIVES", "SHOW TABLES"] {
        assert_eq!(restored.rows(show), lab.database.rows(show));
    }
    assert_eq!(restored.sql("DROP SNAPSHOT paper; VACUUM"), "DROP SNAPSHOT\nVACUUM\n");
}

/// OWN-2
#[test]
fn a_copy_deletes_nothing_from_an_archive_until_it_takes_over() {
    let lab = Lab::with(ARCHIVED);
    let copy = lab.copy("copy");
    assert!(
        copy.sql("DROP TABLE t; VACUUM").contains("warning: another copy of this database uses the archive")
    );
    assert_eq!(lab.database.rows(SUM), "5050");

    // Once the copy has written there, the original deletes nothing either.
    let writer = lab.copy("writer");
    let archive = format!("CREATE TABLE u AS VALUES (1); ARCHIVE TABLE u TO '{}'", lab.target("cold"));
    assert!(writer.sql(&archive).contains("another copy"));
    assert!(lab.database.sql("UNARCHIVE TABLE t").contains("another copy"));
    assert_eq!((writer.rows(SUM), packs(&lab.path("cold")).len()), ("5050".to_owned(), 2));
    assert_eq!(writer.run(&["take-over", &lab.target("cold")]), "took over the archive\n");
    assert_eq!(writer.sql("DROP TABLE t; DROP TABLE u; VACUUM").lines().count(), 3);
    assert_eq!(files(&lab.path("cold")), [lab.path("cold/archive/GENOMDB")]);
}

#[test]
fn a_moved_directory_still_owns_its_archive() {
    let lab = Lab::with(ARCHIVED);
    let moved = lab.copy("moved");
    fs::remove_dir_all(lab.path("data")).unwrap();
    assert_eq!(moved.sql("DROP TABLE t; VACUUM"), "DROP TABLE\nVACUUM\n");
    assert_eq!(packs(&lab.path("cold")).len(), 0);
}

#[test]
fn a_restore_can_leave_rows_in_their_archive() {
    let lab = Lab::with(ARCHIVED);
    let (saved, before) = (&lab.target("saved"), files(&lab.path("cold")));
    lab.database.run(&["backup", saved]);
    let [trial, late] = ["trial", "late"].map(|name| lab.other(name));
    trial.run(&["restore", saved, "--keep-archives"]);
    assert_eq!(
        (trial.rows("SHOW ARCHIVES"), trial.rows(SUM)),
        (lab.database.rows("SHOW ARCHIVES"), "5050".to_owned())
    );
    assert!(trial.sql("DROP TABLE t; VACUUM").contains("another copy"));
    assert_eq!(files(&lab.path("cold")), before);

    fs::rename(lab.path("cold"), lab.path("away")).unwrap();
    late.fails(&["restore", saved, "--keep-archives"], "cannot reach the archive");
    fs::rename(lab.path("away"), lab.path("cold")).unwrap();
    lab.database.sql("UNARCHIVE TABLE t");
    assert!(late.run(&["restore", saved, "--keep-archives"]).contains("no longer in the archive"));
    assert_eq!(late.rows(SUM), "5050");
}

#[test]
fn an_archive_that_is_away_is_not_lost_and_can_be_relocated() {
    let lab = Lab::with(ARCHIVED);
    let (database, archive) = (&lab.database, |name| format!("ARCHIVE TABLE t TO '{}'", lab.target(name)));
    fs::rename(lab.path("cold"), lab.path("moved")).unwrap();
    database.fails(&["query", SUM], "cannot reach the archive");
    database.fails(&["query", &archive("cold")], "cannot reach the archive");
    let said = database.run(&["cluster", "recover", &lab.target("data")]);
    assert!(said.contains("not checked: source") && !said.contains("incomplete"), "{said}");
    for name in ["moved", "copied"] {
        assert_eq!(database.sql(&format!("{}; VACUUM", archive(name))), "ARCHIVE 1\nVACUUM\n");
        assert_eq!((database.rows(SUM), packs(lab.folder.path()).len()), ("5050".to_owned(), 1));
    }
    assert_eq!(packs(&lab.path("copied")).len(), 1);
}

#[test]
fn a_client_writes_no_archive_that_the_nodes_cannot_read() {
    let cluster = Cluster::start(tempfile::tempdir().unwrap(), 1);
    let (plain, cold) = (Database::at(&cluster.addresses()), cluster.folder.path().join("cold"));
    let (mut keyed, archive) = (plain.clone(), format!("ARCHIVE TABLE t TO '{}'", text(&cold)));
    keyed.variables.push(("GENOMDB_ENCRYPTION_KEY_COMMAND", format!("echo {}", "ab".repeat(32))));
    plain.sql("CREATE TABLE t AS VALUES (1)");
    keyed.fails(&["query", &archive], "could not read this archive");
    assert_eq!(plain.sql(&format!("{archive} AFTER 0")), "ARCHIVE 1\n");
    keyed.fails(&["query", "INSERT INTO t VALUES (2)"], "could not read this archive");
    assert_eq!((plain.rows("FROM t"), packs(&cold).len()), ("1".to_owned(), 1));
}

#[test]
fn the_nodes_of_one_cluster_are_no_copies() {
    let lab = Lab::with(ARCHIVED);
    let (saved, first) = (&lab.target("saved"), Node::start(&lab.path("data"), &[]));
    let is_sole = |database: &Database| !database.run(&["backup", saved]).contains("two copies");
    let (connected, joined) = (Database::at(&first.address), lab.other("second"));
    assert!([&lab.database, &connected, &lab.database].into_iter().all(is_sole));
    let _second = Node::start(&lab.path("second"), &["--read-replica", "--join", &first.address]);
    eventually("both know each other", || {
        fs::read_to_string(lab.path("data/PEERS")).is_ok_and(|peers| peers.starts_with("2 "))
    });
    assert!([&joined, &lab.database, &connected].into_iter().all(is_sole));
    assert!(!connected.sql("DROP TABLE t; VACUUM").contains("another copy"));
}

#[test]
fn a_copy_that_is_served_is_a_copy() {
    let lab = Lab::with("CREATE TABLE t AS SELECT 1 AS n");
    lab.database.run(&["backup", &lab.target("saved")]);
    lab.copy("copy");
    let copy = Node::start(&lab.path("copy"), &[]);
    assert!(Database::at(&copy.address).run(&["backup", &lab.target("saved")]).contains("two copies"));
}
