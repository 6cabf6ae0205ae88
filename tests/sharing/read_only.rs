//! Queries create no directory, and no file in one.

use std::path::Path;

use crate::sharing::directory::{BAM, RECORDS, SharedDirectory};

/// Returns the names in a directory.
fn names(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).unwrap();
    let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn where_there_is_no_folder_questions_say_so_and_make_none() {
    let folder = SharedDirectory::absent();
    for question in ["SHOW TABLES", "SELECT count(*) FROM reads", "DESCRIBE reads", "DROP TABLE reads"] {
        let (code, out, err) = folder.run(&["query", question]);
        assert_eq!((code, out.as_str()), (3, ""), "{question}: {err}");
        assert!(err.contains("there is no data directory") && err.contains("data`"), "{question}: {err}");
    }
    for command in [&["kv", "get", "a"][..], &["kv", "scan"], &["token", "list"]] {
        assert_eq!(folder.run(command).0, 3, "{command:?}");
    }
    for question in
        ["SELECT 1 AS one", "SHOW FUNCTIONS", "SHOW ALL", "VALUES (1)", "SET query.timeout = '1s'"]
    {
        folder.succeed(&["query", question]);
    }
    assert_eq!(folder.run(&["load", "nowhere.bam"]).0, 1);
    assert_eq!(names(folder.beside()), [""; 0]);
    let shell = folder.shell();
    shell.enter("SELECT 6 * 7 AS n;");
    shell.wait_for_prompt_after("42");
    assert!(!folder.data().try_exists().unwrap());
    // The shell sees a table that another process makes meanwhile.
    folder.succeed(&["load", "--quiet", BAM]);
    shell.enter("SELECT count(*) AS n FROM reads;");
    shell.wait_for_prompt_after(&RECORDS.to_string());
}

#[test]
fn an_empty_folder_stays_empty() {
    let folder = SharedDirectory::absent();
    std::fs::create_dir(folder.data()).unwrap();
    folder.succeed(&["query", "SHOW TABLES"]);
    assert_eq!(folder.run(&["kv", "get", "a"]).0, 1);
    assert_eq!(names(&folder.data()), [""; 0]);
    folder.succeed(&["kv", "put", "a", "b"]);
    assert_eq!(folder.succeed(&["kv", "get", "a"]), "b");
}
