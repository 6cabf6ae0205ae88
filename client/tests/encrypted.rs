//! https: the certificates of the given file are trusted, and no others.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

use std::{path::PathBuf, sync::Arc};

use genomdb_client::{Client, Config, Error};
use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
    task::JoinSet,
};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{
        ServerConfig,
        crypto::ring,
        pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer},
    },
};

/// Starts a server that is ready over TLS, and returns the PEM of its certificate for `name`.
///
/// `is_authority` marks the certificate as `openssl req -x509` does.
async fn serve(name: &str, is_authority: bool) -> (u16, String, JoinSet<()>) {
    let mut parameters = CertificateParams::new([name.to_owned()]).unwrap();
    if is_authority {
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    }
    let key_pair = KeyPair::generate().unwrap();
    let certificate = parameters.self_signed(&key_pair).unwrap();
    let key = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(key_pair.serialize_der()));
    #[expect(deprecated, reason = "the alternative is a second cryptographic library beside ring")]
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certificate.der().clone()], key)
        .unwrap();
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let mut server = JoinSet::new();
    server.spawn(async move {
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            // A client that does not trust the certificate leaves in the middle of the handshake.
            let Ok(mut stream) = acceptor.accept(stream).await else { continue };
            let mut head = Vec::new();
            while !head.ends_with(b"\r\n\r\n") {
                head.push(stream.read_u8().await.unwrap());
            }
            stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok\n").await.unwrap();
        }
    });
    (port, certificate.pem(), server)
}

fn file(directory: &std::path::Path, name: &str, text: &str) -> PathBuf {
    let path = directory.join(name);
    std::fs::write(&path, text).unwrap();
    path
}

#[tokio::test]
async fn only_a_trusted_server_gets_the_request() {
    let directory = std::env::temp_dir().join(format!("genomdb-client-{}", std::process::id()));
    std::fs::create_dir_all(&directory).unwrap();
    for is_authority in [false, true] {
        let (port, pem, _server) = serve("localhost", is_authority).await;
        let (_, other, _other_server) = serve("localhost", is_authority).await;
        let mut config = Config::new(format!("https://localhost:{port}"));
        config.ca_file = Some(file(&directory, "ca.pem", &pem));
        Client::new(&config).unwrap().ready().await.unwrap();
        config.ca_file = Some(file(&directory, "other.pem", &other));
        let refused = Client::new(&config).unwrap().ready().await;
        assert!(matches!(refused, Err(Error::Connect { .. })), "{refused:?}");
        config.ca_file = None;
        let refused = Client::new(&config).unwrap().ready().await;
        assert!(matches!(refused, Err(Error::Connect { .. })), "the machine does not know it: {refused:?}");
        // The certificate in the file is that of the server, but it names another host.
        let (port, pem, _server) = serve("elsewhere", is_authority).await;
        let mut config = Config::new(format!("https://localhost:{port}"));
        config.ca_file = Some(file(&directory, "ca.pem", &pem));
        let refused = Client::new(&config).unwrap().ready().await;
        assert!(matches!(refused, Err(Error::Connect { .. })), "{refused:?}");
    }
    std::fs::remove_dir_all(&directory).unwrap();
}

#[tokio::test]
async fn a_port_without_tls_is_named() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let mut server = JoinSet::new();
    server.spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.write_all(b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n").await.unwrap();
        // The client's first bytes are unread: closing the connection with them would discard the response.
        let _until_it_leaves = stream.read_to_end(&mut Vec::new()).await;
    });
    let refused = Client::new(&Config::new(format!("https://localhost:{port}"))).unwrap().ready().await;
    match refused {
        Err(Error::Connect { source, .. }) => assert!(source.to_string().contains("http://"), "{source}"),
        other => panic!("{other:?}"),
    }
}
