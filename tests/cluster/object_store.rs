//! Backups and archives in a real S3 server, behind a proxy that fails on demand.

use std::{
    io::{Read as _, Write as _},
    net::{Shutdown, TcpListener, TcpStream},
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    thread,
};

use genomdb_test_support::Seaweed;

use crate::cluster::database::Database;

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
    let directory = tempfile::tempdir().unwrap();
    let Some(server) = Seaweed::start(directory.path()) else { return };
    let budget = Arc::new(AtomicI64::new(i64::MAX));
    let endpoint = proxy(server.address.clone(), Arc::clone(&budget));
    let [database, restored] = ["data", "new"].map(|name| {
        let mut database = Database::in_directory(&directory.path().join(name));
        database.variables.extend(Seaweed::environment(&endpoint));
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
