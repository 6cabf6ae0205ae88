//! Backups and archives in a real S3 server, behind a proxy that fails on demand.

use std::{
    io::{Read as _, Write as _},
    net::{Shutdown, TcpListener, TcpStream},
    path::Path,
    process::{Child, Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    thread,
    time::Instant,
};

use genomdb_test_support::has_program;

use crate::{database::Database, process::PATIENCE};

/// SeaweedFS on loopback, with the bucket `lab`; killed when dropped.
struct S3 {
    process: Child,
    address: String,
}

impl S3 {
    fn start(folder: &Path) -> Self {
        let user = serde_json::json!({"name": "lab", "credentials": [{"accessKey": "key", "secretKey": "secret"}], "actions": ["Admin"]});
        let users = serde_json::json!({"identities": [user, {"name": "anonymous", "actions": ["Admin"]}]});
        std::fs::write(folder.join("users.json"), users.to_string()).unwrap();
        let mut command = Command::new("weed");
        command.current_dir(folder).env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        command.args([
            "server",
            "-s3",
            "-s3.config=users.json",
            "-dir=.",
            "-ip=127.0.0.1",
            "-ip.bind=127.0.0.1",
            "-master.telemetry=false",
            "-s3.port.iceberg=0",
        ]);
        command.args(["-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.minFreeSpace=0"]);
        let flags = [
            "master.port",
            "master.port.grpc",
            "volume.port",
            "volume.port.grpc",
            "filer.port",
            "filer.port.grpc",
            "s3.port.grpc",
            "s3.port",
        ];
        let listeners = flags.map(|_| TcpListener::bind("127.0.0.1:0").unwrap());
        let ports = listeners.map(|listener| listener.local_addr().unwrap().port());
        command.args(flags.iter().zip(ports).map(|(flag, port)| format!("-{flag}={port}")));
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let mut server = Self { process, address: format!("127.0.0.1:{}", ports.last().unwrap()) };
        let began = Instant::now();
        for path in ["/lab", "/lab/ready"] {
            while !server.put(path).is_ok_and(|response| response.contains(" 200 ")) {
                assert!(
                    began.elapsed() < PATIENCE && server.process.try_wait().unwrap().is_none(),
                    "SeaweedFS did not start"
                );
                thread::yield_now();
            }
        }
        server
    }

    fn put(&self, path: &str) -> std::io::Result<String> {
        let (mut stream, mut response) = (TcpStream::connect(&self.address)?, String::new());
        write!(
            stream,
            "PUT {path} HTTP/1.1\r\nHost: {}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
            self.address
        )?;
        stream.read_to_string(&mut response).map(|_| response)
    }
}

impl Drop for S3 {
    fn drop(&mut self) {
        let _ended = (self.process.kill(), self.process.wait());
    }
}

/// Passes bytes on while the budget lasts; then cuts all connections, and answers new ones with 503.
fn proxy(server: String, budget: Arc<AtomicI64>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let pass = |mut from: TcpStream, mut to: TcpStream, budget: Arc<AtomicI64>| {
        let mut buffer = [0; 8192];
        while let Ok(count @ 1..) = from.read(&mut buffer) {
            if budget.fetch_sub(i64::try_from(count).unwrap(), Ordering::SeqCst) <= 0
                || to.write_all(buffer.get(..count).unwrap()).is_err()
            {
                break;
            }
        }
        let _closed = (from.shutdown(Shutdown::Both), to.shutdown(Shutdown::Both));
    };
    thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            if budget.load(Ordering::SeqCst) <= 0 {
                thread::spawn(move || {
                    let _request = client.read(&mut [0; 8192]);
                    let _sent = client.write_all(
                        b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
                    );
                    std::io::copy(&mut client, &mut std::io::sink())
                });
            } else if let Ok(server) = TcpStream::connect(&server) {
                for (from, to) in [(&client, &server), (&server, &client)] {
                    let (from, to, budget) =
                        (from.try_clone().unwrap(), to.try_clone().unwrap(), Arc::clone(&budget));
                    thread::spawn(move || pass(from, to, budget));
                }
            }
        }
    });
    address
}

#[test]
fn backups_and_archives_in_s3_outlive_its_failures() {
    if !has_program("weed") {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let (server, budget) = (S3::start(folder.path()), Arc::new(AtomicI64::new(i64::MAX)));
    let endpoint = format!("http://{}", proxy(server.address.clone(), Arc::clone(&budget)));
    let [database, restored] = ["data", "new"].map(|name| {
        let mut database = Database::in_directory(&folder.path().join(name));
        let settings = [
            ("AWS_ENDPOINT_URL", endpoint.as_str()),
            ("AWS_ALLOW_HTTP", "true"),
            ("AWS_ACCESS_KEY_ID", "key"),
            ("AWS_SECRET_ACCESS_KEY", "secret"),
        ];
        database.variables.extend(settings.map(|(name, value)| (name, value.to_owned())));
        database
    });
    // A command fails when the server does, after so many bytes, and completes when it is run again.
    let interrupted = |database: &Database, arguments: &[&str], bytes| {
        let mut impatient = database.clone();
        impatient.variables.push(("GENOMDB_FILES_TIMEOUT", "300ms".to_owned()));
        budget.store(bytes, Ordering::SeqCst);
        impatient.fails(arguments, "s3://lab/");
        budget.store(i64::MAX, Ordering::SeqCst);
        database.run(arguments)
    };
    database.fill();
    let checksum = database.fill_wide();
    let read = |database: &Database| (database.contents(), database.rows(checksum));
    let expected = read(&database);

    interrupted(&database, &["backup", "s3://lab/my backups"], 5 << 20);
    assert!(database.run(&["backup", "s3://lab/my backups"]).ends_with("; 0 B written\n"));
    database.run(&["backup", "check", "s3://lab/my backups"]);
    interrupted(&restored, &["restore", "s3://lab/my backups"], 5 << 20);
    assert!(read(&restored) == expected);

    interrupted(
        &database,
        &["query", "ARCHIVE TABLE wide TO 's3://lab/cold'; ARCHIVE TABLE reads TO 's3://lab/cold'"],
        5 << 20,
    );
    interrupted(&database, &["query", checksum], 1 << 20);
    assert!(read(&database) == expected);
    budget.store(0, Ordering::SeqCst);
    assert!(read(&database) == expected, "the cache has all blocks");
    interrupted(&database, &["query", "UNARCHIVE TABLE wide"], 5 << 20);
    assert!(read(&database) == expected);

    let mut impatient = database.clone();
    impatient.variables.push(("GENOMDB_FILES_TIMEOUT", "300ms".to_owned()));
    budget.store(0, Ordering::SeqCst);
    let said = impatient.fails(&["query", "DROP TABLE reads; VACUUM"], "its archive was not deleted");
    assert!(said.contains("503"), "{said}");
    budget.store(i64::MAX, Ordering::SeqCst);
    assert_eq!(database.sql("VACUUM"), "VACUUM\n");
}
