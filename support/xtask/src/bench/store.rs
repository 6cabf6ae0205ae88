//! An S3 server on this machine, and before it a listener that counts what is asked of the server.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read, Write},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    path::Path,
    process::{Child, Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
};

use crate::TaskError;

/// The line with which the server says where it listens.
const LISTENS: &str = "Running on http://";
const BUCKET: &str = "bench";

/// A running server with one BAM and its index. It ends when this value is dropped.
pub(super) struct Store {
    server: Child,
    /// The address of the listener that counts.
    address: SocketAddr,
    counts: Arc<Counts>,
    /// The size of the BAM.
    pub(super) bytes: u64,
}

#[derive(Default)]
struct Counts {
    requests: AtomicU64,
    bytes: AtomicU64,
}

impl Store {
    /// Starts the server, moto, and gives it a file.
    pub(super) fn start(python: &str, bam: &Path) -> Result<Self, TaskError> {
        let start = |source| TaskError::Start { program: "moto".to_owned(), source };
        let mut command = Command::new(python);
        command.args(["-u", "-m", "moto.server", "-H", "127.0.0.1", "-p", "0"]);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut server = command.spawn().map_err(start)?;
        let mut said =
            BufReader::new(server.stderr.take().ok_or_else(|| start(io::ErrorKind::BrokenPipe.into()))?);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(start)?;
        let (address, counts) = (listener.local_addr().map_err(start)?, Arc::<Counts>::default());
        let mut store = Self { server, address, counts, bytes: 0 };
        let mut line = String::new();
        let behind = loop {
            line.clear();
            if said.read_line(&mut line).map_err(start)? == 0 {
                return Err(TaskError::Input("moto ended before it listened".to_owned()));
            }
            let address = line.split_once(LISTENS).and_then(|(_, address)| address.trim().parse().ok());
            if let Some(address) = address {
                break address;
            }
        };
        // The server's log is read, so that the server never waits for a reader.
        thread::spawn(move || io::copy(&mut said, &mut io::sink()));
        let counts = Arc::clone(&store.counts);
        thread::spawn(move || {
            for client in listener.incoming().map_while(Result::ok) {
                let counts = Arc::clone(&counts);
                // A client that goes away ends its thread.
                thread::spawn(move || pass(client, behind, &counts));
            }
        });
        put(behind, "", None)?;
        store.bytes = put(behind, "/x.bam", Some(bam))?;
        put(behind, "/x.bam.bai", Some(&bam.with_extension("bam.bai")))?;
        Ok(store)
    }

    /// Returns the address of the file for GenomDB, and for samtools.
    pub(super) fn addresses(&self) -> [String; 2] {
        ["s3", "s3+http"].map(|scheme| format!("{scheme}://{BUCKET}/x.bam"))
    }

    /// Returns what both must know to find the server.
    pub(super) fn variables(&self) -> Vec<(&'static str, String)> {
        let address = self.address;
        vec![
            ("AWS_ACCESS_KEY_ID", "bench".to_owned()),
            ("AWS_SECRET_ACCESS_KEY", "bench".to_owned()),
            ("AWS_REGION", "us-east-1".to_owned()),
            ("AWS_ENDPOINT", format!("http://{address}")),
            ("AWS_ALLOW_HTTP", "true".to_owned()),
            ("HTS_S3_HOST", address.to_string()),
            ("HTS_S3_ADDRESS_STYLE", "path".to_owned()),
        ]
    }

    /// Returns the requests and the bytes of their answers since the last call.
    pub(super) fn counted(&self) -> (u64, u64) {
        let Counts { requests, bytes } = &*self.counts;
        (requests.swap(0, Ordering::Relaxed), bytes.swap(0, Ordering::Relaxed))
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ended = self.server.kill();
        let _reaped = self.server.wait();
    }
}

/// Gives the server a bucket, or a file; returns its size.
fn put(server: SocketAddr, name: &str, file: Option<&Path>) -> Result<u64, TaskError> {
    let failed = |source| TaskError::Start { program: format!("PUT {name}"), source };
    let mut stream = TcpStream::connect(server).map_err(failed)?;
    let mut file = file.map(|path| File::open(path).map_err(TaskError::file(path))).transpose()?;
    let length = file.as_ref().map_or(Ok(0), |file| file.metadata().map(|metadata| metadata.len()));
    let length = length.map_err(failed)?;
    let head = format!(
        "PUT /{BUCKET}{name} HTTP/1.1\r\nHost: {server}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n"
    );
    stream.write_all(head.as_bytes()).map_err(failed)?;
    if let Some(file) = &mut file {
        io::copy(file, &mut stream).map_err(failed)?;
    }
    let mut answer = String::new();
    stream.read_to_string(&mut answer).map_err(failed)?;
    match answer.split(' ').nth(1) {
        Some("200") => Ok(length),
        _ => Err(TaskError::Input(format!(
            "moto refuses {name}: {}",
            answer.lines().next().unwrap_or_default()
        ))),
    }
}

/// Passes requests on to the server, and its answers back. The server closes a connection behind each answer.
fn pass(mut client: TcpStream, server: SocketAddr, counts: &Arc<Counts>) -> io::Result<()> {
    let mut server = TcpStream::connect(server)?;
    let (mut asking, mut asked) = (client.try_clone()?, server.try_clone()?);
    let counted = Arc::clone(counts);
    thread::spawn(move || {
        let mut buffer = vec![0; 16 << 10];
        while let Ok(read @ 1..) = asking.read(&mut buffer) {
            let part = buffer.get(..read).unwrap_or_default();
            let is_request = [b"GET ".as_slice(), b"HEAD "].iter().any(|method| part.starts_with(method));
            counted.requests.fetch_add(u64::from(is_request), Ordering::Relaxed);
            if asked.write_all(part).is_err() {
                break;
            }
        }
        // A client that has enough closes the connection, and the server may stop.
        let _closed = asked.shutdown(Shutdown::Both);
    });
    let mut buffer = vec![0; 256 << 10];
    while let read @ 1.. = server.read(&mut buffer)? {
        counts.bytes.fetch_add(read as u64, Ordering::Relaxed);
        client.write_all(buffer.get(..read).unwrap_or_default())?;
    }
    client.shutdown(Shutdown::Both)
}
