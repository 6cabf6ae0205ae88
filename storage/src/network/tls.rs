//! Mutual TLS between the nodes of a cluster, and between them and their clients.
//!
//! All certificates carry one name, so they stay valid when addresses change.

use std::{
    fmt, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use parking_lot::RwLock;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use tokio_rustls::{
    TlsAcceptor, TlsConnector,
    rustls::{
        self, ClientConfig, RootCertStore, ServerConfig,
        pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem, pem::PemObject as _},
        server::{ParsedCertificate, WebPkiClientVerifier},
    },
};

use super::Stream;
use crate::error::StorageError;

/// The first byte of a TLS handshake.
const HANDSHAKE: u8 = 0x16;

/// The certificates with which a process takes part in a cluster; clones share them.
#[derive(Clone, derive_more::Debug)]
#[debug("ClusterTls {{ directory: {directory:?}, .. }}")]
pub struct ClusterTls {
    directory: PathBuf,
    is_optional: bool,
    configs: Arc<RwLock<(TlsAcceptor, TlsConnector)>>,
}

impl ClusterTls {
    /// The DNS name that every certificate must have.
    pub const NAME: &str = "genomdb-cluster";
    /// The file with the certificates of the authorities that are trusted.
    pub const AUTHORITY_FILE: &str = "ca.pem";
    /// The file with the certificate of this process, followed by its chain.
    pub const CERTIFICATE_FILE: &str = "cert.pem";
    /// The file with the private key of that certificate.
    pub const KEY_FILE: &str = "key.pem";

    /// Reads the three PEM files of a directory.
    ///
    /// # Errors
    ///
    /// If one cannot be read, or they do not belong together; the error names the file.
    pub fn load(directory: &Path) -> Result<Self, StorageError> {
        let configs = Arc::new(RwLock::new(read(directory)?));
        Ok(Self { directory: directory.to_owned(), is_optional: false, configs })
    }

    /// Also accepts and makes connections without TLS, while a cluster moves to it node by node.
    #[must_use]
    pub fn optional(self) -> Self {
        Self { is_optional: true, ..self }
    }

    /// Reads the files again, for all later connections.
    ///
    /// # Errors
    ///
    /// As [`ClusterTls::load`]; the previous certificates then stay in use.
    pub fn reload(&self) -> Result<(), StorageError> {
        *self.configs.write() = read(&self.directory)?;
        Ok(())
    }

    /// Checks the peer of a connection that has arrived.
    pub(super) async fn accept(&self, stream: TcpStream) -> io::Result<Box<dyn Stream>> {
        let mut first = [0];
        stream.peek(&mut first).await?;
        match (first, self.is_optional) {
            ([HANDSHAKE], _) => {}
            (_, true) => return Ok(Box::new(stream)),
            (_, false) => return refuse_plain(stream).await,
        }
        let acceptor = self.configs.read().0.clone();
        let stream = acceptor.accept(stream).await?;
        let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let certificate = certificate.ok_or(rustls::Error::NoCertificatesPresented);
        certificate.and_then(check_name).map_err(io::Error::other)?;
        Ok(Box::new(stream))
    }

    /// Checks the node at the other end of a new connection; `None` if it has no TLS, and need not.
    pub(super) async fn connect(&self, stream: TcpStream) -> io::Result<Option<Box<dyn Stream>>> {
        let connector = self.configs.read().1.clone();
        let error = match connector.connect(name(), stream).await {
            Ok(mut stream) => {
                // In TLS 1.3 the node judges our certificate after our handshake. Its first bytes are the verdict.
                stream.fill_buf().await.map_err(not_accepted)?;
                return Ok(Some(Box::new(stream)));
            }
            Err(error) => error,
        };
        match error.get_ref().and_then(|cause| cause.downcast_ref()) {
            Some(rustls::Error::InvalidMessage(_)) | None if self.is_optional => Ok(None),
            Some(rustls::Error::InvalidMessage(_)) | None => {
                Err(io::Error::other(format!("the node does not use TLS ({error})")))
            }
            Some(cause) => Err(io::Error::other(format!("the node's certificate is not accepted: {cause}"))),
        }
    }
}

fn not_accepted(error: io::Error) -> io::Error {
    match error.get_ref().and_then(|cause| cause.downcast_ref()) {
        Some(rustls::Error::AlertReceived(alert)) => {
            io::Error::other(format!("the node does not accept the certificate of --cluster-tls ({alert:?})"))
        }
        _ => error,
    }
}

fn name() -> ServerName<'static> {
    ServerName::try_from(ClusterTls::NAME).expect("the constant is a DNS name")
}

fn check_name(certificate: &CertificateDer<'_>) -> Result<(), rustls::Error> {
    rustls::client::verify_server_name(&ParsedCertificate::try_from(certificate)?, &name())
}

/// Tells a peer without TLS why it is refused, in the two frames of HTTP/2 that take no parsing: SETTINGS and GOAWAY.
async fn refuse_plain(mut stream: TcpStream) -> io::Result<Box<dyn Stream>> {
    const REASON: &str = "this node requires a certificate: give --cluster-tls DIR";
    const SETTINGS: [u8; 9] = [0, 0, 0, 4, 0, 0, 0, 0, 0];
    /// The header of the frame, the last stream, and the code INADEQUATE_SECURITY.
    const GOAWAY: [u8; 17] = [0, 0, 8 + REASON.len() as u8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xc];
    let mut unread = [0; 1024];
    // The reason reaches a caller whose request has begun.
    let _other_protocol =
        tokio::time::timeout(std::time::Duration::from_secs(1), skip_to_request(&mut stream)).await;
    stream.write_all(&[&SETTINGS, GOAWAY.as_slice(), REASON.as_bytes()].concat()).await?;
    // Closing with unread bytes would reset the connection, and lose the reason.
    while stream.read(&mut unread).await.is_ok_and(|bytes| bytes > 0) {}
    Err(io::Error::other("the peer does not use TLS"))
}

/// Reads the preface and the frames of HTTP/2, up to the head of the first HEADERS frame.
async fn skip_to_request(stream: &mut TcpStream) -> io::Result<()> {
    const PREFACE_BYTES: u32 = 24;
    const HEADERS: u8 = 1;
    let (mut length, mut head) = (PREFACE_BYTES, [0; 9]);
    while head[3] != HEADERS {
        tokio::io::copy(&mut (&mut *stream).take(length.into()), &mut tokio::io::sink()).await?;
        stream.read_exact(&mut head).await?;
        length = u32::from_be_bytes([0, head[0], head[1], head[2]]);
    }
    Ok(())
}

fn read(directory: &Path) -> Result<(TlsAcceptor, TlsConnector), StorageError> {
    use ClusterTls as Tls;
    let invalid = |file: &str, reason: &dyn fmt::Display| {
        StorageError::io("use", directory.join(file), io::Error::other(reason.to_string()))
    };
    let unreadable = |file: &str, error| match error {
        pem::Error::Io(error) => StorageError::io("read", directory.join(file), error),
        pem::Error::NoItemsFound if file == Tls::KEY_FILE => invalid(file, &"it has no private key in PEM"),
        pem::Error::NoItemsFound => invalid(file, &"it has no certificate in PEM"),
        error => invalid(file, &error),
    };
    let certificates = |file: &str| {
        let all = CertificateDer::pem_file_iter(directory.join(file)).and_then(Iterator::collect);
        let all =
            all.and_then(|all: Vec<_>| if all.is_empty() { Err(pem::Error::NoItemsFound) } else { Ok(all) });
        all.map_err(|error| unreadable(file, error))
    };
    let mut roots = RootCertStore::empty();
    for authority in certificates(Tls::AUTHORITY_FILE)? {
        roots.add(authority).map_err(|error| invalid(Tls::AUTHORITY_FILE, &error))?;
    }
    let (roots, chain) = (Arc::new(roots), certificates(Tls::CERTIFICATE_FILE)?);
    let key = PrivateKeyDer::from_pem_file(directory.join(Tls::KEY_FILE));
    let key = key.map_err(|error| unreadable(Tls::KEY_FILE, error))?;
    #[expect(deprecated, reason = "the alternative is a second cryptographic library beside ring")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let verifier =
        WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider)).build();
    let verifier = verifier.map_err(|error| invalid(Tls::AUTHORITY_FILE, &error))?;
    if let Some((own, intermediates)) = chain.split_first() {
        // Others would refuse it, and explain less.
        let verified = verifier.verify_client_cert(own, intermediates, rustls::pki_types::UnixTime::now());
        verified.and_then(|_| check_name(own)).map_err(|error| invalid(Tls::CERTIFICATE_FILE, &error))?;
    }
    let configs = || {
        let versions = [&rustls::version::TLS13];
        let server =
            ServerConfig::builder_with_provider(Arc::clone(&provider)).with_protocol_versions(&versions)?;
        let mut server =
            server.with_client_cert_verifier(verifier).with_single_cert(chain.clone(), key.clone_key())?;
        let client = ClientConfig::builder_with_provider(provider).with_protocol_versions(&versions)?;
        let mut client = client.with_root_certificates(roots).with_client_auth_cert(chain, key)?;
        (server.alpn_protocols, client.alpn_protocols) = (vec![b"h2".to_vec()], vec![b"h2".to_vec()]);
        // A resumed session would skip the check of the certificate.
        server.send_tls13_tickets = 0;
        Ok::<_, rustls::Error>((Arc::new(server).into(), Arc::new(client).into()))
    };
    configs().map_err(|error| invalid(Tls::KEY_FILE, &error))
}
