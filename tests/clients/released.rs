//! Released builds: their data directories still open, and programs written for them work unchanged.
//! `tests/released` has a directory for each release, whose files never change.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

use super::{GENOMDB, Served, repository, run};

#[path = "../released/2026-12-20/client.rs"]
#[allow(deprecated)]
mod client;
#[path = "../released/2026-12-20/embedded.rs"]
#[allow(deprecated)]
mod embedded;
#[path = "../released/2026-12-25/embedded.rs"]
#[allow(deprecated)]
mod embedded_engine;
#[path = "../released/2027-01-04/embedded.rs"]
#[allow(deprecated)]
mod embedded_transactions;

/// Returns the path of a file in `tests/released`.
fn released(release: &str, file: &str) -> PathBuf {
    repository().join("tests/released").join(release).join(file)
}

fn unpack(release: &str) -> TempDir {
    unpack_file(&released(release, "folder.tar.zst"))
}

fn unpack_file(file: &Path) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let plain = zstd::Decoder::new(File::open(file).unwrap()).unwrap();
    tar::Archive::new(plain).unpack(directory.path()).unwrap();
    directory
}

fn is_encrypted(data: &Path) -> bool {
    data.file_name().unwrap().to_str().unwrap().starts_with("encrypted")
}

/// Runs a program on a data directory, with its key, and returns what it printed.
fn output_of(program: &str, data: &Path, arguments: &[&str]) -> String {
    let output = Command::new(program)
        .args(arguments)
        .envs(is_encrypted(data).then(|| ("GENOMDB_ENCRYPTION_KEY_FILE", data.with_file_name("test-key"))))
        .env("GENOMDB_DATA", data)
        .env("GQL_CONFIG", "none")
        .output()
        .unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", text(output.stderr));
    text(output.stdout)
}

/// Checks that the data directory of a release gives the recorded results, and accepts loads and writes.
fn check_directory(release: &str, data: &Path) {
    let gql = env!("CARGO_BIN_EXE_gql");
    let queries = released(release, "questions.gql");
    let results = output_of(gql, data, &["--quiet", "--format", "csv", "--file", queries.to_str().unwrap()]);
    assert_eq!(results, fs::read_to_string(released(release, "answers.csv")).unwrap());

    let has_key = release != "2027-01-04" || !is_encrypted(data);
    assert!(!has_key || output_of(GENOMDB, data, &["kv", "get", "config/owner"]) == "me");
    let visits = if release < "2026-12-29" { "43\n" } else { "1\n" };
    assert_eq!(output_of(GENOMDB, data, &["kv", "add", "visits", "1"]), visits);

    let count = ["--quiet", "--format", "tsv", "--command", "SELECT count(*) AS n FROM reads"];
    let before: u64 = output_of(gql, data, &count).trim_start_matches("n\n").trim().parse().unwrap();
    let bam = repository().join("examples/data/NA12878.chr11_chr20.bam");
    output_of(GENOMDB, data, &["load", "--force", "--name", "later.bam", bam.to_str().unwrap()]);
    output_of(gql, data, &["--command", "CREATE TABLE later AS SELECT count(*) AS n FROM reads"]);
    assert_eq!(output_of(gql, data, &count), format!("n\n{}\n", before + 3278));
}

#[test]
fn the_data_directory_of_2026_12_20() {
    let unpacked = unpack("2026-12-20");
    let data = unpacked.path();
    check_directory("2026-12-20", data);
    assert_eq!(output_of(GENOMDB, data, &["kv", "deque", "jobs"]), "first job\nsecond job\n");
    assert!(output_of(GENOMDB, data, &["token", "list"]).contains("alice"));
}

#[test]
fn the_data_directory_of_2026_12_25() {
    let unpacked = unpack("2026-12-25");
    let data = unpacked.path().join("data");
    check_directory("2026-12-25", &data);
    assert_eq!(output_of(GENOMDB, &data, &["kv", "deque", "jobs"]), "first job\n");
    check_script(&released("2026-12-25", "exports.sh"), unpacked.path());
}

/// Checks the plain and the encrypted directory of a release, and their backups. The plain one also has a snapshot.
fn check_directories_and_backups(release: &str, (of_snapshot, count): (&str, u64)) {
    let unpacked = unpack(release);
    for (name, target) in [("data", "backup"), ("encrypted", "encrypted-backup")] {
        let [data, old, new] = ["", "-old", "-new"].map(|end| unpacked.path().join(name.to_owned() + end));
        let target = unpacked.path().join(target);
        let target = target.to_str().unwrap();
        output_of(GENOMDB, &old, &["backup", "check", target]);
        output_of(GENOMDB, &old, &["restore", target]);
        check_directory(release, &old);

        // The next backup uses the packs of the release, and a prune keeps them.
        let written = output_of(GENOMDB, &data, &["backup", target]);
        assert!(written.ends_with(" B written\n"), "{written}");
        assert_eq!(output_of(GENOMDB, &data, &["backup", "prune", target, "--keep", "1"]).lines().count(), 2);
        output_of(GENOMDB, &new, &["restore", target]);
        for data in [&data, &new] {
            check_directory(release, data);
            let query = format!("SELECT count(*) AS n FROM {of_snapshot}");
            assert!(
                name != "data" || output_of(GENOMDB, data, &["query", &query]) == format!("n\n{count}\n")
            );
        }
        output_of(GENOMDB, &new, &["backup", target]);
        output_of(GENOMDB, &new, &["backup", "check", target]);
    }
}

#[test]
fn the_directories_and_backups_of_2026_12_29() {
    check_directories_and_backups("2026-12-29", ("consent AS OF SNAPSHOT paper WHERE given", 3));
}

#[test]
fn the_directories_and_backups_of_2027_01_04() {
    check_directories_and_backups(
        "2027-01-04",
        ("runs AS OF SNAPSHOT paper WHERE id = 1 AND state = 'new'", 1),
    );
}

#[test]
fn the_publication_and_the_source_file_of_2027_01_04() {
    let unpacked = unpack("2027-01-04");
    let [data, publication, packed] =
        ["data", "publication", "kg.gdb"].map(|name| unpacked.path().join(name));
    let publication = publication.to_str().unwrap();
    output_of(GENOMDB, &data, &["adopt", packed.to_str().unwrap(), "--into", "adopted"]);
    output_of(GENOMDB, &data, &["query", &format!("ATTACH '{publication}' AS p")]);
    let alleles = |table| {
        output_of(
            GENOMDB,
            &data,
            &["query", &format!("SELECT sum(allele_count(genotypes)) AS n FROM {table}")],
        )
    };
    assert_eq!(["adopted", "p.kg"].map(alleles), ["n\n402152\n"; 2]);
    output_of(GENOMDB, &data, &["publish", publication, "--table", "kg"]);
    assert_eq!(alleles("p.kg"), "n\n402152\n");
}

#[test]
fn a_deletion_that_2027_01_04_stored_as_one_base_gets_a_warning_until_it_is_loaded_again() {
    let unpacked = unpack_file(&released("2027-01-04", "deletions.tar.zst"));
    let data = unpacked.path().join("data");
    let found = |table| {
        let query = format!("SELECT count(*) FROM {table} WHERE interval INTERSECTS 'chr1:140-141'");
        let output = Command::new(GENOMDB)
            .args(["query", "--no-header", &query, "--data"])
            .arg(&data)
            .output()
            .unwrap();
        let has_warned = String::from_utf8_lossy(&output.stderr).contains("stored as one base long");
        (String::from_utf8(output.stdout).unwrap(), has_warned)
    };
    assert_eq!([found("short"), found("whole")], [("0\n".into(), true), ("1\n".into(), false)]);
    let file = unpacked.path().join("short.vcf");
    output_of(GENOMDB, &data, &["load", "--replace", "--into", "short", file.to_str().unwrap()]);
    assert_eq!(found("short"), ("1\n".into(), false));
}

/// `erasures.sh` has erased the people with the depths 100, after a swap, and 300, and has renamed the one with 400.
#[test]
fn the_erasures_of_2027_01_04_still_apply() {
    let unpacked = unpack_file(&released("2027-01-04", "erasures.tar.zst"));
    let path = |name: &str| unpacked.path().join(name).display().to_string();
    let run = |data: &str, arguments: &[&str]| output_of(GENOMDB, path(data).as_ref(), arguments);
    let depths = |data, table| {
        run(data, &["query", "--no-header", &format!("SELECT format.DP FROM {table}_calls ORDER BY 1")])
    };
    let (backups, names) = (path("backups"), fs::read_dir(path("backups/backups")).unwrap());
    let first = names.map(|file| file.unwrap().file_name().into_string().unwrap()).min().unwrap();
    let restore = ["restore", &backups, "--backup", &first];
    run("new", &restore);
    run("data", &[&restore[..], &["--table", "calls", "--as", "restored"]].concat());
    run("standby", &["query", "CREATE SNAPSHOT before"]);
    run("standby", &["take-over", &backups]);
    run("standby", &["query", "CREATE TABLE copied AS FROM calls AS OF SNAPSHOT before"]);
    let of_standby = [("standby", "calls"), ("standby", "copied")];
    for (data, table) in
        [("data", "calls"), ("new", "calls"), ("data", "restored")].into_iter().chain(of_standby)
    {
        assert_eq!(depths(data, table), "200\n400\n500\n", "{table} of {data}");
    }
    let load = ["load", "--data", &path("data"), "--into", "calls", &path("joint.vcf")];
    let loaded = Command::new(GENOMDB).args(load).output().unwrap();
    assert!(String::from_utf8_lossy(&[loaded.stdout, loaded.stderr].concat()).contains("--force"));
    assert_eq!(depths("data", "calls"), "200\n400\n500\n");

    // The pseudonym and the first backup are older than the ids of samples.
    run("data", &["query", "ERASE SAMPLE 'fourth4'"]);
    run("data", &["take-over", &backups]);
    run("later", &restore);
    for (data, table) in [("data", "calls"), ("data", "restored"), ("later", "calls")] {
        assert_eq!(depths(data, table), "200\n500\n", "{table} of {data}");
    }
}

/// Runs a shell script on a scratch directory, and compares its output with the `.out` file of the same name.
fn check_script(script: &Path, scratch: &Path) {
    let programs = Path::new(GENOMDB).parent().unwrap();
    let path = std::env::join_paths(
        std::iter::once(programs.to_owned()).chain(std::env::split_paths(&std::env::var_os("PATH").unwrap())),
    );
    let output = Command::new("sh").arg(script).arg(scratch).env("PATH", path.unwrap()).output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    let expected = fs::read_to_string(script.with_extension("out")).unwrap();
    assert!(output.status.success(), "{printed}{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(printed, expected);
}

#[test]
fn the_command_line_of_2026_12_20() {
    let scratch = tempfile::tempdir().unwrap();
    check_script(&released("2026-12-20", "command_line.sh"), scratch.path());
}

#[test]
fn the_command_line_of_2026_12_25() {
    let scratch = tempfile::tempdir().unwrap();
    check_script(&released("2026-12-25", "command_line.sh"), scratch.path());
}

#[test]
fn a_client_of_htsget_and_exports() {
    run("../released/2026-12-25/over_http.py");
}

#[test]
fn a_client_of_http() {
    run("../released/2026-12-20/over_http.py");
}

#[test]
fn a_client_of_graphql() {
    run("../released/2026-12-29/over_graphql.py");
}

#[test]
fn a_client_of_grpc() {
    if genomdb_test_support::has_program("grpcurl") {
        run("../released/2026-12-29/over_grpc.py");
    }
}

#[test]
fn clients_of_flight() {
    run("../released/2026-12-20/over_flight.py");
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Runtime::new().unwrap().block_on(future)
}

#[test]
fn a_client_in_rust() {
    let served = Served::start();
    let sam = released("2026-12-20", "input.sam");
    block_on(client::run(&format!("http://{}", served.address), &sam)).unwrap();
}

#[test]
fn a_program_that_opens_the_folder() {
    let folder = tempfile::tempdir().unwrap();
    let sam = released("2026-12-20", "input.sam");
    block_on(embedded::run(&folder.path().join("data"), &sam)).unwrap();
}

#[test]
fn a_program_that_embeds_the_engine() {
    let directory = tempfile::tempdir().unwrap();
    block_on(embedded_engine::run(directory.path(), &released("2026-12-25", "input.vcf"))).unwrap();
}

#[test]
fn a_program_that_reads_syntax_trees_and_loads_in_a_transaction() {
    let directory = tempfile::tempdir().unwrap();
    block_on(embedded_transactions::run(directory.path(), &released("2026-12-25", "input.vcf"))).unwrap();
}
