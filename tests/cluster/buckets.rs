//! Backups and archives in buckets with the rules of real ones, against a small S3 on loopback.

use std::{
    collections::BTreeMap,
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::Path,
    sync::{Arc, Barrier, Mutex, MutexGuard},
    thread,
    time::Duration,
};

use genomdb_test_support::Seaweed;

use crate::cluster::database::Database;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Rule {
    ObjectLock,
    NoDeletes,
    NoReads,
    Versioned,
    Glacier,
    /// Takes two packs only at the same time, and only after five idle timeouts.
    Slow,
}

const IDLE_SECONDS: u64 = 2;

#[derive(Default)]
struct Bucket {
    rule: Option<Rule>,
    /// The content of each object, and the day on which it was written.
    objects: BTreeMap<String, (Vec<u8>, u8)>,
    day: u8,
    /// The number of keys in each request to delete.
    deletes: Vec<usize>,
}

impl Bucket {
    fn answer(&mut self, head: &str, body: Vec<u8>) -> (u16, Vec<u8>) {
        let mut words = head.split(' ');
        let (method, url) = (words.next().unwrap(), words.next().unwrap().replace("%2F", "/"));
        let error =
            |status, text: &str| (status, format!("<Error><Message>{text}</Message></Error>").into_bytes());
        let key = url.trim_start_matches("/lab/").to_owned();
        match (method, self.rule) {
            ("PUT", Some(Rule::ObjectLock)) if !head.contains("x-amz-checksum-") => error(
                400,
                "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock",
            ),
            ("PUT", _) => {
                self.objects.insert(key, (body, self.day));
                (200, Vec::new())
            }
            ("GET", _) if url.contains("list-type") => (
                200,
                self.listing(url.split("prefix=").nth(1).unwrap().split('&').next().unwrap()).into_bytes(),
            ),
            ("GET", Some(Rule::NoReads)) | ("POST", Some(Rule::NoDeletes)) => error(403, "Access Denied"),
            ("GET", _) => self
                .objects
                .get(&key)
                .map_or_else(|| error(404, "No such key"), |(bytes, _)| (200, bytes.clone())),
            _ => {
                let text = String::from_utf8(body).unwrap();
                let keys =
                    Vec::from_iter(text.split("<Key>").skip(1).filter_map(|rest| rest.split('<').next()));
                keys.iter().for_each(|key| drop(self.objects.remove(*key)));
                self.deletes.push(keys.len());
                let deleted = keys.iter().flat_map(|key| ["<Deleted><Key>", key, "</Key></Deleted>"]);
                (200, format!("<DeleteResult>{}</DeleteResult>", String::from_iter(deleted)).into_bytes())
            }
        }
    }

    fn listing(&self, prefix: &str) -> String {
        let class = if self.rule == Some(Rule::Glacier) { "GLACIER" } else { "STANDARD" };
        let objects = self.objects.iter().filter(|(key, _)| key.starts_with(prefix)).map(|(key, (bytes, day))| {
            let time = format!("<LastModified>2026-01-1{day}T00:00:00Z</LastModified>");
            format!("<Contents><Key>{key}</Key><Size>{}</Size>{time}<StorageClass>{class}</StorageClass></Contents>", bytes.len())
        });
        format!("<ListBucketResult>{}</ListBucketResult>", String::from_iter(objects))
    }
}

struct Server {
    address: String,
    bucket: Arc<Mutex<Bucket>>,
}

impl Server {
    fn start(rule: Rule) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let bucket = Arc::new(Mutex::new(Bucket { rule: Some(rule), ..Bucket::default() }));
        let server =
            Self { address: listener.local_addr().unwrap().to_string(), bucket: Arc::clone(&bucket) };
        let packs = Arc::new(Barrier::new(2));
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let (bucket, packs) = (Arc::clone(&bucket), Arc::clone(&packs));
                thread::spawn(move || respond(&stream, &bucket, &packs));
            }
        });
        server
    }

    fn bucket(&self) -> MutexGuard<'_, Bucket> {
        self.bucket.lock().unwrap()
    }

    fn database(&self, directory: &Path, statements: &str) -> Database {
        let mut database = Database::in_directory(directory);
        database.variables.extend(Seaweed::environment(&self.address));
        database.sql(statements);
        database
    }
}

fn respond(mut stream: &TcpStream, bucket: &Mutex<Bucket>, packs: &Barrier) -> io::Result<()> {
    let (mut reader, mut head) = (BufReader::new(stream), String::new());
    while reader.read_line(&mut head)? > 2 {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut body)?;
    if head.starts_with("PUT /lab/db/packs/") && bucket.lock().unwrap().rule == Some(Rule::Slow) {
        packs.wait();
        thread::sleep(Duration::from_secs(5 * IDLE_SECONDS));
    }
    let mut bucket = bucket.lock().unwrap();
    let (status, body) = bucket.answer(&head, body);
    let version = if bucket.rule == Some(Rule::Versioned) { "7" } else { "null" };
    write!(
        stream,
        "HTTP/1.1 {status} \r\nETag: \"1\"\r\nx-amz-version-id: {version}\r\nConnection: close\r\n"
    )?;
    write!(stream, "Last-Modified: Thu, 01 Jan 2026 00:00:00 GMT\r\nContent-Length: {}\r\n\r\n", body.len())?;
    stream.write_all(&body)
}

const TARGET: &str = "s3://lab/db";
const CREATE: &str = "CREATE TABLE t AS VALUES (41); INSERT INTO t VALUES (42)";

#[test]
fn a_bucket_with_object_lock_gets_checksums() {
    let (server, folder) = (Server::start(Rule::ObjectLock), tempfile::tempdir().unwrap());
    server.database(&folder.path().join("data"), CREATE).run(&["backup", TARGET]);
    let restored = server.database(&folder.path().join("new"), "SELECT 1");
    restored.run(&["restore", TARGET]);
    assert_eq!(restored.rows("SELECT sum(column1) FROM t"), "83");
}

#[test]
fn a_backup_needs_no_right_to_delete() {
    let (server, folder) = (Server::start(Rule::NoDeletes), tempfile::tempdir().unwrap());
    let database = server.database(folder.path(), CREATE);
    database.run(&["backup", TARGET]);
    server.bucket().day += 1;
    database.run(&["backup", TARGET]);
    database.fails(&["backup", "prune", TARGET, "--keep", "1"], "cannot delete");
    database.run(&["backup", TARGET]);
}

#[test]
fn a_target_whose_owner_cannot_be_read_is_refused() {
    let (server, folder) = (Server::start(Rule::NoReads), tempfile::tempdir().unwrap());
    let [first, second] = ["first", "second"].map(|name| server.database(&folder.path().join(name), CREATE));
    first.run(&["backup", TARGET]);
    second.fails(&["backup", TARGET], "cannot tell whose backups");
    first.run(&["backup", TARGET]);
}

#[test]
fn deletes_are_sent_together_and_kept_versions_are_named() {
    let (server, folder) = (Server::start(Rule::Versioned), tempfile::tempdir().unwrap());
    let database = server.database(folder.path(), CREATE);
    database.run(&["backup", TARGET]);
    let said = database.sql("ARCHIVE TABLE t TO 's3://lab/cold'; DROP TABLE t; VACUUM");
    assert!(said.contains("warning: s3://lab/cold is a versioned bucket"), "{said}");
    database.run(&["backup", TARGET]);
    server.bucket().deletes.clear();
    assert!(database.run(&["backup", "prune", TARGET, "--keep", "1"]).contains("is a versioned bucket"));
    assert_eq!(server.bucket().deletes, [1, 2, 1, 1], "the backup, its packs, its items, and the lock");
}

#[test]
fn the_packs_of_a_large_source_are_sent_together_over_a_slow_link() {
    let (server, folder) = (Server::start(Rule::Slow), tempfile::tempdir().unwrap());
    let mut database = server.database(
        &folder.path().join("data"),
        "CREATE TABLE t AS SELECT value AS n, sha512(value::text) AS x FROM range(600000)",
    );
    database.variables.push(("GENOMDB_FILES_TIMEOUT", format!("{IDLE_SECONDS}s")));
    database.run(&["backup", TARGET]);
    assert_eq!(server.bucket().objects.keys().filter(|key| key.starts_with("db/packs/")).count(), 2);
    let restored = server.database(&folder.path().join("new"), "SELECT 1");
    restored.run(&["restore", TARGET]);
    assert_eq!(restored.rows("SELECT count(*), count_if(x = sha512(n::text)) FROM t"), "600000 600000");
}

#[test]
fn files_in_an_archive_class_are_named() {
    let (server, folder) = (Server::start(Rule::Glacier), tempfile::tempdir().unwrap());
    let said = server.database(folder.path(), CREATE).run(&["backup", TARGET]);
    assert!(said.contains("warning: s3://lab/db has files in an archive storage class"), "{said}");
}
