//! A process that asks the owner of the directory answers as it does alone.

use std::{io::Write as _, process::Stdio};

use crate::sharing::directory::{BAM, RECORDS, SharedDirectory, said, sam_text};

/// Commands in turn; each finds the changes of those before it.
const COMMANDS: &[&[&str]] = &[
    &["query", "SELECT chrom, count(*) AS n FROM reads GROUP BY chrom ORDER BY n"],
    &[
        "query",
        "-F",
        "json",
        "SELECT qname, pos, cigar FROM reads WHERE mapq > 50 ORDER BY qname, flag LIMIT 9",
    ],
    &["query", "--param", "least=30", "SELECT count(*) FROM reads WHERE mapq >= $least"],
    &["query", "SHOW TABLES; SET query.timeout = '7s'; SHOW query.timeout"],
    &["query", "SELECT mapp FROM reads"],
    &["query", "SELECT 1; SELECT FROM"],
    &["query", "SELECT 1 FROM reads WHERE interval INTERSECTS 'chr11'"],
    &["load", "--quiet", "beside.sam", "--into", "more"],
    &["load", "--quiet", "beside.sam", "--into", "more"],
    &["load", "--quiet", "nowhere.sam", "--into", "more"],
    &["query", "COPY more FROM 'beside.sam' (FORCE true, NAME 'again')"],
    &["query", "SELECT count(*) FROM more; SHOW SAMPLES FROM more"],
    &["query", "CREATE TABLE few AS SELECT chrom, count(*) AS n FROM more GROUP BY chrom"],
    &["query", "SELECT * FROM few ORDER BY n; DROP TABLE few; SELECT * FROM few"],
    &["kv", "put", "key", "value"],
    &["kv", "put", "key", "other", "--if-absent"],
    &["kv", "get", "key"],
    &["kv", "get", "no key"],
    &["kv", "add", "counter", "5"],
    &["kv", "push", "deque", "a"],
    &["kv", "push", "deque", "b", "--front"],
    &["kv", "deque", "deque"],
    &["kv", "pop", "deque"],
    &["kv", "scan"],
    &["token", "revoke", "nobody"],
    &["token", "list"],
];

#[test]
fn a_second_process_gets_the_answers_of_the_first() {
    let (alone, shared) = (SharedDirectory::loaded(), SharedDirectory::loaded());
    let text = sam_text(1);
    for folder in [&alone, &shared] {
        std::fs::write(folder.beside().join("beside.sam"), &text).unwrap();
    }
    let shell = shared.shell();
    let owner = shared.owner();
    for command in COMMANDS {
        let expected = alone.run(command);
        assert_eq!(shared.run(command), expected, "{command:?}");
    }
    assert_eq!(shared.owner(), owner, "the prompt still has the folder");
    // The shell sees the changes of the other processes.
    shell.enter("SELECT count(*) AS n FROM more;");
    shell.wait_for_prompt_after(&(2 * RECORDS).to_string());
}

#[test]
fn a_pipe_goes_into_a_folder_that_is_in_use() {
    let folder = SharedDirectory::loaded();
    let _shell = folder.shell();
    let mut load = folder.command(&["load", "-", "--name", "piped", "--into", "piped"]);
    let mut load = load.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    load.stdin.take().unwrap().write_all(&std::fs::read(BAM).unwrap()).unwrap();
    let (code, out, err) = said(load.wait_with_output().unwrap());
    assert_eq!((code, err.as_str()), (0, ""), "{out}");
    assert!(out.starts_with("piped: 3,278 records into `piped`"), "{out}");
    assert_eq!(folder.count("piped"), RECORDS);
}

#[test]
fn a_folder_with_a_long_name_is_shared_too() {
    let folder = SharedDirectory::named(&"long".repeat(40));
    folder.succeed(&["load", "--quiet", BAM]);
    let _shell = folder.shell();
    assert_eq!(folder.count("reads"), RECORDS);
}
