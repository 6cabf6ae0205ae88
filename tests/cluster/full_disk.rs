//! A full disk under backup, restore, archive and VACUUM: a clear message, nothing lost, and a rerun completes.

use genomdb_test_support::SmallDisk;

use crate::cluster::database::{Database, text};

#[test]
fn backups_and_archives_continue_when_their_disk_has_space() {
    let (data, target) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let Some(disk) = SmallDisk::mount(target.path(), 5) else { return };
    let database = Database::in_directory(data.path());
    let checksum = database.fill_wide();
    let rows = database.rows(checksum);
    let (backup, archive) = (target.path().join("backup"), target.path().join("archive"));
    let archiving = format!("ARCHIVE TABLE wide TO '{}'", text(&archive));
    for (command, mebibytes) in [(["backup", text(&backup)], 18), (["query", &archiving], 40)] {
        database.fails(&command, "No space left");
        assert_eq!(database.rows(checksum), rows);
        disk.resize(mebibytes);
        database.run(&command);
    }
    database.sql("VACUUM");
    assert_eq!(database.rows(checksum), rows);
    database.run(&["backup", "check", text(&backup)]);
}

#[test]
fn restore_and_vacuum_continue_when_the_data_directory_has_space() {
    let (old, new) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let Some(disk) = SmallDisk::mount(new.path(), 26) else { return };
    let (database, restored) =
        (Database::in_directory(&old.path().join("data")), Database::in_directory(&new.path().join("data")));
    let (checksum, backup) = (database.fill_wide(), old.path().join("backup"));
    database.run(&["backup", text(&backup)]);
    restored.fails(&["restore", text(&backup)], "full");
    restored.fails(&["query", checksum], "unknown table");
    disk.resize(300);
    restored.run(&["restore", text(&backup)]);

    // Another program leaves less than the reserve free, and then the reserve but no room for a copy of the data.
    let filler = new.path().join("filler");
    assert!(std::fs::write(&filler, vec![0; 300 << 20]).is_err());
    let file = std::fs::File::options().write(true).open(&filler).unwrap();
    let full = file.metadata().unwrap().len();
    file.set_len(full - (12 << 20)).unwrap();
    let said = restored.fails(&["query", "VACUUM"], "node 1 may still hold dropped data");
    assert!(said.contains("is full"), "{said}");
    assert_eq!(restored.rows(checksum), database.rows(checksum));
    file.set_len(full - (20 << 20)).unwrap();
    assert_eq!(restored.sql("VACUUM").matches("warning").count(), 0);
    assert_eq!(restored.rows(checksum), database.rows(checksum));
}
