//! A store of files on loopback, which takes them whole or in parts as S3 does, and fails as the name of a file says.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, MutexGuard, mpsc},
    thread,
};

/// The requests for the first bytes of a file after which others may fail.
const READINGS: usize = 1;

/// A store of files. Below `/busy/`, `/cut/` and `/stall/`, requests for the later bytes of a file fail. Below
/// `/busy-again/` and the like, only the first of these fails, and the answer that a file is complete is lost once.
/// Below `/denied/`, nothing may be done.
pub(crate) struct ObjectStore {
    pub(crate) address: SocketAddr,
    contents: Arc<Mutex<Contents>>,
    /// The temporary files of the processes that use the store, some of which are killed.
    pub(crate) folder: tempfile::TempDir,
    /// Receives the path of each file that is about to stall.
    pub(crate) stalls: Mutex<mpsc::Receiver<String>>,
}

#[derive(Default)]
pub(crate) struct Contents {
    /// The files that can be read.
    pub(crate) files: HashMap<String, Vec<u8>>,
    /// The parts of unfinished files, by the number of the upload.
    pub(crate) uploads: HashMap<String, BTreeMap<usize, Vec<u8>>>,
    uploads_begun: usize,
    /// The requests for the first bytes of each file so far.
    readings: HashMap<String, usize>,
    /// The files that failed.
    failed: HashSet<String>,
}

struct Request {
    method: String,
    path: String,
    parameters: HashMap<String, String>,
    range: Option<(usize, usize)>,
    length: usize,
}

impl ObjectStore {
    pub(crate) fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let contents = Arc::new(Mutex::new(Contents::default()));
        let (sender, stalls) = mpsc::channel();
        let shared = Arc::clone(&contents);
        // The threads end with the process.
        thread::spawn(move || {
            for stream in listener.incoming() {
                let (shared, sender) = (Arc::clone(&shared), sender.clone());
                thread::spawn(move || {
                    let stream = stream.unwrap();
                    let mut reader = BufReader::new(stream.try_clone().unwrap());
                    while let Some(request) = read(&mut reader) {
                        if answer(&request, &mut reader, &stream, &shared, &sender).is_none() {
                            return;
                        }
                    }
                });
            }
        });
        Self { address, contents, folder: tempfile::tempdir().unwrap(), stalls: Mutex::new(stalls) }
    }

    pub(crate) fn contents(&self) -> MutexGuard<'_, Contents> {
        self.contents.lock().unwrap()
    }
}

fn read(reader: &mut BufReader<TcpStream>) -> Option<Request> {
    let mut lines = reader.lines().map_while(Result::ok);
    let first = lines.next()?;
    let headers: Vec<String> =
        lines.take_while(|line| !line.is_empty()).map(|line| line.to_lowercase()).collect();
    let header = |name: &str| headers.iter().find_map(|line| line.strip_prefix(name)).map(str::trim);
    let (method, address) = first.split_once(' ')?;
    let address = address.split(' ').next()?;
    let (path, parameters) = address.split_once('?').unwrap_or((address, ""));
    let parameters =
        parameters.split('&').map(|parameter| parameter.split_once('=').unwrap_or((parameter, "")));
    let range = header("range: bytes=").and_then(|range| {
        let (start, end) = range.split_once('-')?;
        Some((start.parse().ok()?, end.parse().ok()?))
    });
    Some(Request {
        method: method.to_owned(),
        path: path.to_owned(),
        parameters: parameters.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        range,
        length: header("content-length:").map_or(0, |length| length.parse().unwrap()),
    })
}

/// Answers a request; `None` ends the connection.
fn answer(
    request: &Request,
    reader: &mut BufReader<TcpStream>,
    mut stream: &TcpStream,
    contents: &Mutex<Contents>,
    stalls: &mpsc::Sender<String>,
) -> Option<()> {
    let Request { method, path, parameters, length, .. } = request;
    let fault = contents.lock().unwrap().fault(request);
    let is_unfinished = |id: &String| contents.lock().unwrap().uploads.contains_key(id);
    let is_lost =
        method == "POST" && path.contains("-again/") && parameters.get("uploadId").is_some_and(is_unfinished);
    let sent = if fault == Some("cut") { length / 2 } else { *length };
    let mut body = vec![0; sent];
    reader.read_exact(&mut body).ok()?;
    let (status, headers, bytes) = match fault {
        Some("denied") => ("403 Forbidden", String::new(), Vec::new()),
        Some("busy") => ("503 Service Unavailable", String::new(), b"SlowDown".to_vec()),
        Some("cut" | "stall") if method == "PUT" => ("", String::new(), Vec::new()),
        _ => contents.lock().unwrap().answer(request, body),
    };
    let length = bytes.len();
    let mut whole =
        format!("HTTP/1.1 {status}\r\nContent-Length: {length}\r\nETag: \"a\"\r\n{headers}\r\n").into_bytes();
    if method != "HEAD" {
        whole.extend(bytes);
    }
    match fault {
        Some("cut" | "stall") => {
            if method != "PUT" {
                let _gone = stream.write_all(&whole[..whole.len() - length.div_ceil(2)]);
            }
            if fault == Some("stall") {
                stalls.send(path.clone()).unwrap();
                // The other side gives up.
                let _ended = reader.read(&mut [0]);
            }
            None
        }
        _ if is_lost => None,
        _ => stream.write_all(&whole).ok(),
    }
}

impl Contents {
    /// Tells how a request fails, if it does.
    fn fault(&mut self, Request { method, path, parameters, range, .. }: &Request) -> Option<&'static str> {
        let faults = ["denied", "busy", "cut", "stall"];
        let named =
            |folder: &str| faults.into_iter().find(|fault| folder.trim_end_matches("-again") == *fault);
        let fault = path.split('/').find_map(named)?;
        let readings = self.readings.entry(path.clone()).or_default();
        let may_fail = match (method.as_str(), range) {
            _ if fault == "denied" => return Some(fault),
            // The request for the size of a file.
            ("GET", Some((0, 0))) => false,
            ("GET", Some((0, _))) => {
                *readings += 1;
                false
            }
            ("GET", Some(_)) => *readings == READINGS,
            ("PUT", _) => parameters.get("partNumber").is_none_or(|number| number != "1"),
            _ => false,
        };
        (may_fail && (self.failed.insert(path.clone()) || !path.contains("-again/"))).then_some(fault)
    }

    fn answer(&mut self, request: &Request, body: Vec<u8>) -> (&'static str, String, Vec<u8>) {
        let Request { method, path, parameters, range, .. } = request;
        let of = |name: &str| parameters.get(name).cloned();
        let none = ("404 Not Found", String::new(), Vec::new());
        let done = ("200 OK", String::new(), Vec::new());
        match (method.as_str(), of("uploadId")) {
            ("POST", None) => {
                self.uploads_begun += 1;
                let id = self.uploads_begun.to_string();
                let xml = format!(
                    "<InitiateMultipartUploadResult><UploadId>{id}</UploadId></InitiateMultipartUploadResult>"
                );
                self.uploads.insert(id, BTreeMap::new());
                ("200 OK", String::new(), xml.into_bytes())
            }
            ("PUT", Some(id)) => match self.uploads.get_mut(&id) {
                Some(parts) => {
                    parts.insert(of("partNumber").unwrap().parse().unwrap(), body);
                    done
                }
                None => none,
            },
            ("POST", Some(id)) => match self.uploads.remove(&id) {
                Some(parts) => {
                    let count = String::from_utf8(body).unwrap().matches("<PartNumber>").count();
                    assert_eq!(parts.len(), count);
                    self.files.insert(path.clone(), parts.into_values().collect::<Vec<_>>().concat());
                    let xml =
                        b"<CompleteMultipartUploadResult><ETag>a</ETag></CompleteMultipartUploadResult>";
                    ("200 OK", String::new(), xml.to_vec())
                }
                None => none,
            },
            ("DELETE", Some(id)) => {
                self.uploads.remove(&id);
                ("204 No Content", String::new(), Vec::new())
            }
            ("PUT", None) => {
                self.files.insert(path.clone(), body);
                done
            }
            _ => {
                // The same file fails in several ways.
                let name = path.rsplit('/').next().unwrap();
                let file = self.files.get(path).or_else(|| self.files.get(&format!("/{name}")));
                let Some(file) = file else { return none };
                let changed = "Last-Modified: Tue, 01 Dec 2026 00:00:00 GMT\r\n";
                let Some((start, end)) = *range else { return ("200 OK", changed.to_owned(), file.clone()) };
                let end = (end + 1).min(file.len());
                let place = format!("{changed}Content-Range: bytes {start}-{}/{}\r\n", end - 1, file.len());
                ("206 Partial Content", place, file[start..end].to_vec())
            }
        }
    }
}
