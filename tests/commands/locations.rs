//! Paths and URLs that would put data into the wrong place, or read it from there.

use std::{fs, path::Path, process::Command};

use crate::commands::{genomdb, parts};

fn run_in(directory: &Path, arguments: &[&str]) -> (i32, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_genomdb"));
    parts(command.current_dir(directory).args(arguments).output().unwrap())
}

#[test]
fn a_url_or_a_target_is_no_data_directory() {
    let folder = tempfile::tempdir().unwrap();
    let create = "CREATE TABLE t AS VALUES (41); ARCHIVE TABLE t TO 'cold'";
    assert_eq!(run_in(folder.path(), &["query", "--data", "data", create]).0, 0);
    assert_eq!(run_in(folder.path(), &["backup", "--data", "data", "saved"]).0, 0);
    for (data, cause) in
        [("s3://bucket/db", "is local"), ("saved", "holds backups"), ("cold", "or an archive")]
    {
        for command in [&["query", create][..], &["serve", "--listen", "127.0.0.1:0", "--http", "off"]] {
            let (code, _, err) = run_in(folder.path(), &[command, &["--data", data]].concat());
            assert!(code == 3 && err.contains(cause), "{data}: {err}");
        }
        assert!(!folder.path().join(data).join("FORMAT").try_exists().unwrap());
    }
    assert!(!folder.path().join("s3:").try_exists().unwrap());
}

#[test]
fn an_external_table_reads_one_file_from_every_directory() {
    let folder = tempfile::tempdir().unwrap();
    let [first, second] = ["first", "second"].map(|name| {
        let directory = folder.path().join(name);
        fs::create_dir(&directory).unwrap();
        fs::write(directory.join("a.csv"), format!("origin,n\n{name},1\n")).unwrap();
        directory
    });
    let query = |directory: &Path, text| run_in(directory, &["query", "--data", "../data", text]);
    let (code, _, err) = query(&first, "CREATE EXTERNAL TABLE sheet STORED AS CSV LOCATION 'a.csv'");
    assert_eq!((code, err.as_str()), (0, "CREATE VIEW\n"));
    assert_eq!(query(&second, "SELECT origin FROM sheet").1, "origin\nfirst\n");
    assert!(query(&first, "CREATE VIEW here AS FROM 'a.csv'").2.contains("is a relative path"));
    let (_, _, err) = run_in(&first, &["backup", "--data", "../data", "saved"]);
    assert!(err.contains("first/a.csv', which `sheet` reads"), "{err}");
}

#[test]
fn foreign_files_in_a_data_directory_stay() {
    let folder = tempfile::tempdir().unwrap();
    let names = ["cache/model.bin", "incoming/run7.fastq", "quarantine/notes.txt", "spill/notes.txt"];
    for name in names.map(|name| folder.path().join(name)) {
        fs::create_dir_all(name.parent().unwrap()).unwrap();
        fs::write(name, "mine").unwrap();
    }
    for statements in ["CREATE TABLE t AS VALUES (1)", "DROP TABLE t; VACUUM"] {
        let (code, _, err) = genomdb(folder.path(), &["query", statements]);
        assert_eq!(code, 0, "{err}");
    }
    names.iter().for_each(|name| assert_eq!(fs::read_to_string(folder.path().join(name)).unwrap(), "mine"));
}

#[test]
fn the_password_of_a_target_is_not_printed() {
    let folder = tempfile::tempdir().unwrap();
    let (code, _, err) =
        genomdb(folder.path(), &["backup", "list", "https://lab:hunter2@127.0.0.1:0/x?sig=hunter2"]);
    assert!(code == 1 && err.contains("127.0.0.1:0/x") && !err.contains("hunter2"), "{err}");
}
