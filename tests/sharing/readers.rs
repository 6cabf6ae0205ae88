//! Users who may read a directory and not write to it.

use std::{
    fs::{self, Permissions},
    os::unix::{
        fs::{MetadataExt as _, PermissionsExt as _, chown},
        process::CommandExt as _,
    },
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use genomdb_test_support::{Missing, skip};

use crate::sharing::directory::{BAM, Outcome, PROGRAM, RECORDS, SharedDirectory, said};

/// A user who owns nothing.
const NOBODY: u32 = 65_534;

/// Applies `change` to all files and directories below a path, and lists them with their lengths.
fn with_all(path: &Path, change: &dyn Fn(&Path, bool)) -> Vec<(PathBuf, u64)> {
    let metadata = fs::symlink_metadata(path).unwrap();
    let mut all = vec![(path.to_owned(), metadata.len())];
    if metadata.is_dir() {
        for entry in fs::read_dir(path).unwrap() {
            all.extend(with_all(&entry.unwrap().path(), change));
        }
    }
    change(path, metadata.is_dir());
    all.sort();
    all
}

fn contents(path: &Path) -> Vec<(PathBuf, u64)> {
    with_all(path, &|_, _| {})
}

/// Runs a command as a user who owns nothing; without root, as this user, who took the right to write from
/// itself.
pub(crate) fn as_a_reader(folder: &SharedDirectory, arguments: &[&str]) -> Outcome {
    said(reader(folder, arguments).output().unwrap())
}

pub(crate) fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

fn reader(folder: &SharedDirectory, arguments: &[&str]) -> Command {
    // All users may enter the parent directory, as in the home of a colleague.
    fs::set_permissions(folder.beside(), Permissions::from_mode(0o755)).unwrap();
    if !is_root() {
        return folder.command(arguments);
    }
    let mut command = folder.command_of(&for_everybody(folder, PROGRAM), arguments);
    command.uid(NOBODY).gid(NOBODY);
    command
}

/// Returns a copy of the file that all users can reach: the checkout and the build may are in this user's
/// home.
fn for_everybody(folder: &SharedDirectory, file: &str) -> PathBuf {
    let place = folder.beside().join(Path::new(file).file_name().unwrap());
    if !place.try_exists().unwrap() && fs::hard_link(file, &place).is_err() {
        fs::copy(file, &place).unwrap();
    }
    place
}

#[test]
fn a_folder_of_somebody_else_is_read_and_left_as_it_is() {
    let folder = SharedDirectory::loaded();
    folder.succeed(&["kv", "put", "key", "value"]);
    folder.succeed(&["kv", "push", "deque", "element"]);
    with_all(&folder.data(), &|path, is_folder| {
        fs::set_permissions(path, Permissions::from_mode(if is_folder { 0o555 } else { 0o444 })).unwrap();
    });
    let before = contents(&folder.data());
    let ask = |arguments: &[&str]| as_a_reader(&folder, arguments);
    let count = ["query", "-F", "tsv", "SELECT count(*) AS n FROM reads"];
    assert_eq!(ask(&count), (0, format!("n\n{RECORDS}\n"), String::new()));
    assert_eq!(ask(&["kv", "get", "key"]), (0, "value".to_owned(), String::new()));
    assert_eq!(ask(&["kv", "deque", "deque"]).1, "element\n");
    for change in [
        &["query", "CREATE TABLE t AS SELECT 1 AS n"][..],
        &["query", "DROP TABLE reads"],
        &["load", BAM, "--into", "more"],
        &["kv", "put", "key", "other"],
        &["token", "create", "me", "--role", "reader"],
    ] {
        let (code, out, err) = ask(change);
        assert_eq!((code, out.as_str()), (3, ""), "{change:?}: {err}");
        assert!(err.contains("is read-only for you"), "{change:?}: {err}");
    }
    // Several readers at once.
    let readers: Vec<_> =
        (0..4).map(|_| reader(&folder, &count).stdout(Stdio::piped()).spawn().unwrap()).collect();
    for reader in readers {
        assert_eq!(said(reader.wait_with_output().unwrap()).1, format!("n\n{RECORDS}\n"));
    }
    assert_eq!(contents(&folder.data()), before);
    with_all(&folder.data(), &|path, _| {
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    });
    assert_eq!(folder.count("reads"), RECORDS);
}

/// After a crash, acknowledged changes may are in the log alone.
#[test]
fn a_reader_sees_what_a_crash_left_in_the_log() {
    if !is_root() {
        // Without root, the directory would belong to this user, who may write.
        skip(Missing::Resource, "switching users needs root");
        return;
    }
    let folder = SharedDirectory::loaded();
    for number in 0..5 {
        let shell = folder.shell();
        shell.enter(&format!("CREATE TABLE t{number} AS SELECT {number} AS n;"));
        shell.wait_for_prompt_after("CREATE TABLE");
        folder.kill_owner();
        drop(shell);
        let question = format!("SELECT n FROM t{number}");
        let answer = as_a_reader(&folder, &["query", "-F", "tsv", &question]);
        assert_eq!(answer, (0, format!("n\n{number}\n"), String::new()));
    }
}

/// Files that the superuser made would be closed to the owner of the directory.
#[test]
fn a_question_of_the_superuser_leaves_nothing_behind() {
    if !is_root() {
        skip(Missing::Resource, "switching users needs root");
        return;
    }
    let folder = SharedDirectory::absent();
    chown(folder.beside(), Some(NOBODY), Some(NOBODY)).unwrap();
    let bam = for_everybody(&folder, BAM);
    let (code, _, err) = as_a_reader(&folder, &["load", "--quiet", bam.to_str().unwrap()]);
    assert_eq!(code, 0, "{err}");
    let before = contents(&folder.data());
    assert_eq!(folder.count("reads"), RECORDS);
    let shell = folder.shell();
    shell.enter("SELECT count(*) AS n FROM reads;");
    shell.wait_for_prompt_after(&RECORDS.to_string());
    assert_eq!(contents(&folder.data()), before);
    with_all(&folder.data(), &|path, _| {
        assert_eq!(fs::symlink_metadata(path).unwrap().uid(), NOBODY, "{}", path.display());
    });
    let (code, _, err) = as_a_reader(&folder, &["query", "DROP TABLE reads"]);
    assert_eq!(code, 0, "{err}");
}
