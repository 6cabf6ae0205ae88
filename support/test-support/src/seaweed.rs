//! A real S3 server for tests.

use std::{
    env, fs,
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::TcpStream,
    path::Path,
    process::{Child, Command, Stdio},
};

use crate::{Wait, reserved_address};

const USERS: &str = r#"{"identities": [
    {"name": "lab", "credentials": [{"accessKey": "key", "secretKey": "secret"}], "actions": ["Admin"]},
    {"name": "anonymous", "actions": ["Admin"]}
]}"#;
const PORTS: [&str; 8] = [
    "master.port",
    "master.port.grpc",
    "volume.port",
    "volume.port.grpc",
    "filer.port",
    "filer.port.grpc",
    "s3.port.grpc",
    "s3.port",
];

/// SeaweedFS on loopback, with the bucket `lab`; killed when dropped.
#[derive(Debug)]
pub struct Seaweed {
    process: Child,
    /// The host and port of its S3 endpoint.
    pub address: String,
}

impl Seaweed {
    /// Starts the server with its data in a directory, or calls [`skip`](crate::skip) if it is not installed.
    ///
    /// # Panics
    ///
    /// If it does not start.
    #[must_use]
    pub fn start(directory: &Path) -> Option<Self> {
        if !crate::has_program("weed") {
            return None;
        }
        fs::write(directory.join("users.json"), USERS).expect("the directory is writable");
        let mut command = Command::new("weed");
        command.current_dir(directory).env_clear().envs(env::var_os("PATH").map(|path| ("PATH", path)));
        command.args([
            "server",
            "-s3",
            "-s3.config=users.json",
            "-dir=.",
            "-ip=127.0.0.1",
            "-ip.bind=127.0.0.1",
        ]);
        command.args(["-master.telemetry=false", "-s3.port.iceberg=0"]);
        command.args(["-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.minFreeSpace=0"]);
        let ports = PORTS.map(|_| reserved_address().port());
        command.args(PORTS.iter().zip(ports).map(|(flag, port)| format!("-{flag}={port}")));
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("weed starts");
        let ([.., port], wait) = (ports, Wait::new());
        let mut server = Self { process, address: format!("127.0.0.1:{port}") };
        // The server answers before it can store a file.
        for (route, body) in [("PUT /lab", ""), ("PUT /lab/ready", "yes")] {
            while Self::request(&server.address, route, body).is_err() {
                let is_running = server.process.try_wait().is_ok_and(|status| status.is_none());
                assert!(is_running, "SeaweedFS has ended");
                wait.pause("SeaweedFS does not start");
            }
        }
        Some(server)
    }

    /// Returns the environment of a client that reaches the server at an address: its own, or that of a proxy.
    pub fn environment(address: &str) -> [(&'static str, String); 4] {
        [
            ("AWS_ENDPOINT_URL", format!("http://{address}")),
            ("AWS_ALLOW_HTTP", "true".to_owned()),
            ("AWS_ACCESS_KEY_ID", "key".to_owned()),
            ("AWS_SECRET_ACCESS_KEY", "secret".to_owned()),
        ]
    }

    /// Sends an anonymous request such as `GET /lab/file`, and returns the body of the response.
    ///
    /// # Errors
    ///
    /// If the status is not 200.
    pub fn request(address: &str, route: &str, body: &str) -> io::Result<String> {
        let mut stream = TcpStream::connect(address)?;
        let head = format!("{route} HTTP/1.0\r\nHost: {address}\r\nContent-Length: {}", body.len());
        stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes())?;
        let (mut reader, mut head, mut body) = (BufReader::new(stream), String::new(), String::new());
        while reader.read_line(&mut head)? > 2 {}
        // The server may keep the connection open for ten more seconds.
        let length = head.lines().find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok());
        reader.take(length.unwrap_or(u64::MAX)).read_to_string(&mut body)?;
        if head.split(' ').nth(1) == Some("200") { Ok(body) } else { Err(io::Error::other(head + &body)) }
    }
}

impl Drop for Seaweed {
    fn drop(&mut self) {
        let _ended = (self.process.kill(), self.process.wait());
    }
}
