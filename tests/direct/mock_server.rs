//! An HTTP server on loopback whose responses a test decides.

use std::{
    collections::HashMap,
    fmt::Write as _,
    io::{BufRead as _, BufReader, Write as _},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
};

pub(crate) struct MockServer {
    /// The origin, as `http://127.0.0.1:1234`.
    pub(crate) url: String,
    log: Arc<Mutex<Vec<(Request, usize)>>>,
}

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) method: String,
    pub(crate) path: String,
    pub(crate) query: String,
    /// The headers, with names in lower case.
    pub(crate) headers: HashMap<String, String>,
}

pub(crate) struct Response {
    status: u16,
    headers: Vec<(&'static str, String)>,
    body: Vec<u8>,
    pub(crate) has_length: bool,
}

impl Response {
    pub(crate) fn new(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self { status, headers: Vec::new(), body: body.into(), has_length: true }
    }

    /// Returns the range of a file that a request requests.
    pub(crate) fn range(request: &Request, file: &[u8]) -> Self {
        let range =
            request.headers.get("range").and_then(|range| range.strip_prefix("bytes=")?.split_once('-'));
        let Some((first, last)) = range else { return Self::new(200, file) };
        let (first, last) =
            (first.parse::<usize>().unwrap(), last.parse::<usize>().unwrap().min(file.len() - 1));
        Self::new(206, &file[first..=last])
            .with("Content-Range", format!("bytes {first}-{last}/{}", file.len()))
    }

    pub(crate) fn with(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    /// Adds the time of the last change, on a day of December 2026.
    pub(crate) fn modified(self, day: &str, time: &str) -> Self {
        self.with("Last-Modified", format!("{day} Dec 2026 {time} GMT"))
    }
}

impl MockServer {
    pub(crate) fn start(respond: impl Fn(&Request) -> Response + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (log, respond) = (Arc::new(Mutex::new(Vec::new())), Arc::new(respond));
        let shared = Arc::clone(&log);
        // The threads end with the process.
        thread::spawn(move || {
            for stream in listener.incoming() {
                let (log, respond, mut stream) = (Arc::clone(&shared), Arc::clone(&respond), stream.unwrap());
                thread::spawn(move || {
                    let Some(request) = read(&stream) else { return };
                    let response = respond(&request);
                    let body = if request.method == "HEAD" { &[][..] } else { &response.body };
                    log.lock().unwrap().push((request, body.len()));
                    // A client that has enough closes the connection.
                    let _closed = stream.write_all(&[head(&response).as_bytes(), body].concat());
                });
            }
        });
        Self { url, log }
    }

    /// Takes the requests so far, each with the length of its response.
    pub(crate) fn take_log(&self) -> Vec<(Request, usize)> {
        std::mem::take(&mut self.log.lock().unwrap())
    }
}

fn read(stream: &TcpStream) -> Option<Request> {
    let mut lines = BufReader::new(stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    let first = lines.next()?;
    let mut words = first.split(' ');
    let (method, target) = (words.next()?.to_owned(), words.next()?);
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let header =
        |line: String| line.split_once(": ").map(|(name, value)| (name.to_lowercase(), value.to_owned()));
    Some(Request {
        method,
        path: path.to_owned(),
        query: query.to_owned(),
        headers: lines.filter_map(header).collect(),
    })
}

fn head(Response { status, headers, body, has_length }: &Response) -> String {
    let mut head = format!("HTTP/1.1 {status} Status\r\nConnection: close\r\n");
    let length = has_length.then(|| ("Content-Length", body.len().to_string()));
    for (name, value) in headers.iter().chain(&length) {
        write!(head, "{name}: {value}\r\n").unwrap();
    }
    head + "\r\n"
}
