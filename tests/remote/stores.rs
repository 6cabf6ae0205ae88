//! Files of an S3 server answer as the tables that were loaded from the same records.
//!
//! The server is moto, where `GENOMDB_PYTHON` names an interpreter that has it; elsewhere the test says that it was
//! skipped. Addresses and credentials come from the environment, so the queries are asked by a second process.

use std::{
    env,
    fmt::Write as _,
    fs,
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::TcpStream,
    process::{Child, Command, Stdio},
    thread,
};

use super::{About, Lab, SEED, example};
use genomdb_test_support::{Missing, run_in_child, skip};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

/// The variable that tells the second process where the server listens.
const STORE: &str = "GENOMDB_TEST_STORE";
/// The queries about each file: an answer of the server takes milliseconds.
const QUESTIONS: usize = 12;
/// The line with which the server says where it listens.
const LISTENS: &str = "Running on http://";

/// A running server. It ends when this value is dropped.
struct Server {
    child: Child,
    address: String,
}

impl Server {
    /// Starts moto on a port that the system chooses; `None` if the interpreter does not have it.
    fn start(python: &str) -> Option<Self> {
        let find = "import importlib.util; print(importlib.util.find_spec('moto') is not None)";
        let has_moto = Command::new(python).args(["-c", find]).output().unwrap();
        assert!(has_moto.status.success(), "{}", String::from_utf8_lossy(&has_moto.stderr));
        if has_moto.stdout.starts_with(b"False") {
            return None;
        }
        let mut command = Command::new(python);
        command.args(["-u", "-m", "moto.server", "-H", "127.0.0.1", "-p", "0"]);
        let mut child = command.stdin(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let mut said = BufReader::new(child.stderr.take().unwrap());
        let (mut server, mut line) = (Self { child, address: String::new() }, String::new());
        while server.address.is_empty() {
            line.clear();
            assert!(said.read_line(&mut line).unwrap() > 0, "it ended before it listened");
            let address = line.split_once(LISTENS).map(|(_, address)| address.trim().to_owned());
            server.address = address.unwrap_or_default();
        }
        // The server's log is read, so that the server never waits for a reader.
        thread::spawn(move || io::copy(&mut said, &mut io::sink()));
        Some(server)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ended = self.child.kill();
        let _reaped = self.child.wait();
    }
}

#[test]
fn files_of_a_store() {
    let runtime = || tokio::runtime::Runtime::new().unwrap();
    if let Ok(address) = env::var(STORE) {
        runtime().block_on(alignments(&address));
        runtime().block_on(variants(&address));
        return runtime().block_on(features(&address));
    }
    let python = env::var("GENOMDB_PYTHON").ok();
    let Some(server) = python.as_deref().and_then(Server::start) else {
        skip(Missing::Oracle, "an S3 server needs GENOMDB_PYTHON, an interpreter with moto");
        return;
    };
    run_in_child(module_path!(), "files_of_a_store", |child| {
        child.env(STORE, &server.address).env("AWS_REGION", "us-east-1");
        child.env("AWS_ENDPOINT", format!("http://{}", server.address)).env("AWS_ALLOW_HTTP", "true");
        child.env("AWS_ACCESS_KEY_ID", "tests").env("AWS_SECRET_ACCESS_KEY", "tests")
    });
}

/// Gives the server something under a path; a file is followed by its index, which must not be older.
fn put(server: &str, path: &str, bytes: &[u8]) {
    let mut stream = TcpStream::connect(server).unwrap();
    let length = bytes.len();
    write!(
        stream,
        "PUT /{path} HTTP/1.1\r\nHost: {server}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n"
    )
    .unwrap();
    stream.write_all(bytes).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
}

/// Writes a table as a file, and gives it to the server, with its index if it is to have one. Returns the address.
async fn stored(
    lab: &Lab,
    (server, bucket): (&str, &str),
    table: &str,
    name: &str,
    index: Option<&str>,
) -> String {
    lab.write(table, name).await;
    put(server, &format!("{bucket}/runs/{name}"), &fs::read(lab.path(name)).unwrap());
    if let Some(ending) = index {
        let index = format!("{name}.{ending}");
        put(server, &format!("{bucket}/runs/{index}"), &fs::read(lab.path(&index)).unwrap());
    }
    format!("s3://{bucket}/runs/{name}")
}

/// Runs random queries of a table and of files with the same rows.
async fn compare(lab: &Lab, table: &str, files: &[String], about: &About<'_>) {
    let seed = genomdb_test_support::seed();
    let mut random = StdRng::seed_from_u64(seed);
    for _ in 0..QUESTIONS {
        let question = about.question(&mut random);
        let expected = lab.ask(&question.replace("FROM t", &format!("FROM {table} t"))).await;
        for file in files {
            let asked = question.replace("FROM t", &format!("FROM '{file}' t"));
            assert_eq!(lab.ask(&asked).await, expected, "{asked}");
        }
    }
}

async fn alignments(server: &str) {
    let lab = Lab::new();
    lab.load(&example(), "reads").await;
    put(server, "reads", b"");
    let place = (server, "reads");
    let indexed = stored(&lab, place, "reads", "indexed.bam", Some("bai")).await;
    let files = [indexed.clone(), stored(&lab, place, "reads", "plain.bam", None).await];
    let about = About {
        columns: &["chrom", "pos", "flag", "mapq", "qname", "cigar", "mate_pos", "seq", "qual", "tags.NM"],
        filters: &["mapq >= 30", "flags_all(flag, 'reverse')", "tags.NM > 1", "start % 7 = 1"],
        totals: &["count(*), min(start), sum(mapq)", "avg(length(seq)), count(tags.NM)"],
        contigs: &[("11", 5_011_000, 5_016_000), ("20", 6_027_000, 6_032_000)],
    };
    compare(&lab, "reads", &files, &about).await;
    let plan =
        lab.ask(&format!("EXPLAIN SELECT pos FROM '{indexed}' WHERE interval INTERSECTS '20:1-2'")).await;
    assert!(plan.concat().contains("read=index indexed.bam.bai"), "{plan:?}");
    let both = lab.ask("SELECT count(*), count(DISTINCT source) FROM 's3://reads/runs/*.bam'").await;
    assert_eq!(both, ["6556|2"]);
}

async fn variants(server: &str) {
    let lab = Lab::new();
    let mut random = StdRng::seed_from_u64(SEED);
    let mut text = "##fileformat=VCFv4.2\n##contig=<ID=1,length=200000000>\n##contig=<ID=X,length=150000000>\n\
        ##INFO=<ID=AF,Number=A,Type=Float,Description=\"\">\n##FORMAT=<ID=GT,Number=1,Type=String,Description=\"\">\n\
        #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tanna\n"
        .to_owned();
    for (contig, number) in
        ["1", "X"].into_iter().flat_map(|contig| (0..3_000).map(move |number| (contig, number)))
    {
        let (position, call) = (number * 25_000 + random.random_range(1..25_000), random.random_range(0..3));
        writeln!(
            text,
            "{contig}\t{position}\trs{number}\tA\tG\t{}\tPASS\tAF=0.{number}\tGT\t{call}/1",
            number % 90
        )
        .unwrap();
    }
    fs::write(lab.path("calls.vcf"), text).unwrap();
    lab.load(&lab.path("calls.vcf"), "calls").await;
    put(server, "calls", b"");
    let place = (server, "calls");
    let files = [
        stored(&lab, place, "calls", "calls.vcf.gz", Some("tbi")).await,
        stored(&lab, place, "calls", "calls.bcf", Some("csi")).await,
    ];
    let about = About {
        columns: &["chrom", "pos", "id", "alt", "qual", "info.AF[1]", "genotypes['anna'].GT"],
        filters: &["qual > 30", "info.AF[1] > 0.2", "genotypes['anna'].GT = '0/1'"],
        totals: &["count(*), sum(qual)", "min(pos), max(\"end\")"],
        contigs: &[("1", 1, 75_000_000), ("X", 1, 75_000_000)],
    };
    compare(&lab, "calls", &files, &about).await;
}

async fn features(server: &str) {
    let lab = Lab::new();
    let mut random = StdRng::seed_from_u64(SEED);
    let mut text = String::new();
    for (contig, number) in
        ["chr2", "chrM"].into_iter().flat_map(|contig| (0..3_000).map(move |number| (contig, number)))
    {
        let start = number * 3_000 + random.random_range(0..3_000);
        let end = start + random.random_range(0..30_000);
        writeln!(text, "{contig}\t{start}\t{end}\texon{number}\t{}\t+", number % 1000).unwrap();
    }
    fs::write(lab.path("exons.bed"), text).unwrap();
    lab.load(&lab.path("exons.bed"), "exons").await;
    put(server, "exons", b"");
    let files = [stored(&lab, (server, "exons"), "exons", "exons.bed.gz", Some("tbi")).await];
    let about = About {
        columns: &["chrom", "start", "\"end\"", "name", "score"],
        filters: &["score > 500", "name LIKE '%1'"],
        totals: &["count(*)", "sum(score), min(start)"],
        contigs: &[("chr2", 1, 9_000_000), ("chrM", 1, 9_000_000)],
    };
    compare(&lab, "exons", &files, &about).await;
}
