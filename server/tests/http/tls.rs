//! HTTP over TLS, with certificates made for the tests.

use std::{
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
};

use genomdb_server::{
    Config,
    http::{Options, Tls},
};
use genomdb_test_support::has_program;
use rcgen::{CertifiedKey, generate_simple_self_signed};
use tokio_rustls::rustls::{
    self, ClientConfig, ClientConnection, RootCertStore, StreamOwned, SupportedProtocolVersion,
    pki_types::{CertificateDer, ServerName},
};

use crate::http::{Served, numbers};

/// A certificate for `localhost` and its key, in files of a directory.
struct Pair {
    cert: PathBuf,
    key: PathBuf,
    der: CertificateDer<'static>,
}

fn pair(directory: &Path, name: &str) -> Pair {
    let CertifiedKey { cert, signing_key } = generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let path = |kind: &str| directory.join(format!("{name}.{kind}.pem"));
    let made = Pair { cert: path("cert"), key: path("key"), der: cert.der().clone() };
    std::fs::write(&made.cert, cert.pem()).unwrap();
    std::fs::write(&made.key, signing_key.serialize_pem()).unwrap();
    made
}

fn served(pair: &Pair) -> (Served, Tls) {
    let tls = Tls::load(&pair.cert, &pair.key).unwrap();
    let options = Options { tls: Some(tls.clone()), ..Options::default() };
    (Served::start_as(&Config::default(), options), tls)
}

type Stream = StreamOwned<ClientConnection, TcpStream>;

fn connect(to: SocketAddr, trusted: &Pair, version: &'static SupportedProtocolVersion, alpn: &str) -> Stream {
    let mut roots = RootCertStore::empty();
    roots.add(trusted.der.clone()).unwrap();
    #[expect(deprecated, reason = "the alternative is a second cryptographic library beside ring")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(provider).with_protocol_versions(&[version]).unwrap();
    let mut config = builder.with_root_certificates(roots).with_no_client_auth();
    config.alpn_protocols = vec![alpn.as_bytes().to_vec()];
    let name = ServerName::try_from("localhost").unwrap();
    let stream = TcpStream::connect(to).unwrap();
    stream.set_read_timeout(Some(genomdb_test_support::PATIENCE)).unwrap();
    StreamOwned::new(ClientConnection::new(Arc::new(config), name).unwrap(), stream)
}

/// Sends a health check; returns whether it succeeds.
fn healthy(stream: &mut Stream) -> bool {
    stream.write_all(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
    let mut response = Vec::new();
    while !response.ends_with(b"\r\n\r\nok\n") {
        let mut bytes = [0; 1000];
        match stream.read(&mut bytes) {
            Ok(0) | Err(_) => return false,
            Ok(count) => response.extend_from_slice(&bytes[..count]),
        }
    }
    response.starts_with(b"HTTP/1.1 200 ")
}

#[test]
fn both_versions_of_tls_and_of_http() {
    let directory = tempfile::tempdir().unwrap();
    let pair = pair(directory.path(), "a");
    let (served, _) = served(&pair);
    for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
        let mut stream = connect(served.address(), &pair, version, "http/1.1");
        assert!(healthy(&mut stream), "{version:?}");
        assert_eq!(stream.conn.alpn_protocol(), Some(&b"http/1.1"[..]));
    }
    let mut stream = connect(served.address(), &pair, &rustls::version::TLS13, "h2");
    stream.conn.complete_io(&mut stream.sock).unwrap();
    assert_eq!(stream.conn.alpn_protocol(), Some(&b"h2"[..]));
    if !has_program("curl") {
        return;
    }
    let curl = Command::new("curl")
        .args(["--silent", "--show-error", "--data", &numbers(5), "--cacert"])
        .arg(&pair.cert)
        .args(["--resolve", &format!("localhost:{}:127.0.0.1", served.address().port())])
        .args(["--write-out", "%{http_code} over %{http_version}", "--output", "/dev/null"])
        .arg(format!("https://localhost:{}/v1/query?format=csv", served.address().port()))
        .output()
        .unwrap();
    assert_eq!(String::from_utf8_lossy(&curl.stdout), "200 over 2", "{curl:?}");
}

#[test]
fn who_speaks_plainly_is_told() {
    let directory = tempfile::tempdir().unwrap();
    let (served, _) = served(&pair(directory.path(), "a"));
    let mut stream = TcpStream::connect(served.address()).unwrap();
    stream.write_all(b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    assert!(response.starts_with("HTTP/1.1 400 ") && response.contains("https://"), "{response}");
}

#[test]
fn a_certificate_is_renewed_while_connections_go_on() {
    let directory = tempfile::tempdir().unwrap();
    let old = pair(directory.path(), "old");
    let (served, tls) = served(&old);
    let mut open = connect(served.address(), &old, &rustls::version::TLS13, "http/1.1");
    assert!(healthy(&mut open));
    let new = pair(directory.path(), "new");
    // A new certificate without its key changes nothing.
    std::fs::copy(&new.cert, &old.cert).unwrap();
    let error = tls.reload().unwrap_err().to_string();
    assert!(error.contains("old.key.pem") && error.contains("old.cert.pem"), "{error}");
    assert!(healthy(&mut connect(served.address(), &old, &rustls::version::TLS13, "http/1.1")));
    std::fs::copy(&new.key, &old.key).unwrap();
    tls.reload().unwrap();
    assert!(healthy(&mut connect(served.address(), &new, &rustls::version::TLS13, "http/1.1")));
    let mut stream = connect(served.address(), &old, &rustls::version::TLS13, "http/1.1");
    assert!(stream.conn.complete_io(&mut stream.sock).is_err(), "the old one is not shown any more");
    assert!(healthy(&mut open), "who was connected still is");
}

#[test]
fn errors_name_the_file_and_what_is_wrong_with_it() {
    let directory = tempfile::tempdir().unwrap();
    let (a, b) = (pair(directory.path(), "a"), pair(directory.path(), "b"));
    let (text, broken) = (directory.path().join("text"), directory.path().join("broken"));
    std::fs::write(&text, "no certificate").unwrap();
    std::fs::write(&broken, "-----BEGIN CERTIFICATE-----\n!!!!\n-----END CERTIFICATE-----\n").unwrap();
    let missing = directory.path().join("missing");
    for (cert, key, words) in [
        (&missing, &a.key, &["cannot read", "missing"][..]),
        (&a.cert, &missing, &["cannot read", "missing"]),
        (&text, &a.key, &["text", "no certificate", "BEGIN CERTIFICATE"]),
        (&a.cert, &text, &["text", "no private key", "BEGIN PRIVATE KEY"]),
        (&broken, &a.key, &["broken", "not PEM"]),
        (&a.cert, &a.cert, &["a.cert.pem", "no private key"]),
        (&a.cert, &b.key, &["b.key.pem", "not that of", "a.cert.pem"]),
    ] {
        let error = Tls::load(cert, key).unwrap_err().to_string();
        for word in words {
            assert!(error.contains(word), "{word}: {error}");
        }
    }
}
