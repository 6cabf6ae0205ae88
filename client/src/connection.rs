//! Connections to the server: opened when needed, and kept for later requests.

use std::{
    io,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use http_body_util::combinators::UnsyncBoxBody;
use hyper::{Request, Response, body::Incoming, client::conn::http1};
use hyper_util::rt::TokioIo;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    task::JoinSet,
};
use tokio_rustls::{TlsConnector, rustls::pki_types::ServerName};

use crate::{Config, Error, address::Address, early_response::StallWhenClosed, trust};

/// Message for a port that responds, but not in HTTP/1.1.
const NO_HTTP: &str = "\
    it responds, but not as a query server: this may be the inter-node port, which `--connect` takes; the \
    HTTP port is 80 higher unless `serve --http` sets another";
/// Message for a port that responds to https without TLS.
const NO_TLS: &str = "it does not use TLS: its address begins with http://";

/// The body of a request.
pub(crate) type Body = UnsyncBoxBody<Bytes, io::Error>;

/// A connection that is open.
struct Sender {
    requests: http1::SendRequest<Body>,
    /// The task that reads and writes; it ends when this value is dropped.
    _work: JoinSet<()>,
}

/// Opens connections, and keeps them for later requests.
#[derive(Clone)]
pub(crate) struct Connections(Arc<Shared>);

struct Shared {
    address: Address,
    tls: Option<TlsConnector>,
    timeout: Duration,
    idle_max: usize,
    idle: Mutex<Vec<Sender>>,
}

/// A connection whose response is being read. Dropped before [`Lease::give_back`], it is closed, and the server
/// ends its work on the response.
pub(crate) struct Lease {
    sender: Sender,
    shared: Arc<Shared>,
}

impl Lease {
    /// Keeps the connection for the next request, after its response was read to the end.
    pub(crate) fn give_back(self) {
        if self.sender.requests.is_closed() {
            return;
        }
        let mut idle = self.shared.idle.lock().unwrap_or_else(PoisonError::into_inner);
        if idle.len() < self.shared.idle_max {
            idle.push(self.sender);
        }
    }
}

impl Connections {
    pub(crate) fn new(config: &Config) -> Result<Self, Error> {
        let address = Address::parse(&config.address)?;
        let tls = match address.is_encrypted {
            true => Some(trust::connector(config.ca_file.as_deref())?),
            false => None,
        };
        let (timeout, idle_max) = (config.connect_timeout, config.idle_connections_max);
        Ok(Self(Arc::new(Shared { address, tls, timeout, idle_max, idle: Mutex::default() })))
    }

    pub(crate) fn address(&self) -> &Address {
        &self.0.address
    }

    /// Sends a request, and waits for the head of the response.
    pub(crate) async fn send(
        &self,
        mut request: Request<Body>,
    ) -> Result<(Response<Incoming>, Lease), Error> {
        // The server may have closed a kept connection meanwhile. A request that was not written to it goes
        // to the next one; a request that the server may have read is not sent again.
        while let Some(mut sender) = self.kept() {
            if sender.requests.ready().await.is_err() {
                continue;
            }
            match sender.requests.try_send_request(request).await {
                Ok(response) => return Ok((response, self.lease(sender))),
                Err(mut error) => match error.take_message() {
                    Some(unsent) => request = unsent,
                    None => return Err(Error::NoAnswer(error.into_error())),
                },
            }
        }
        let mut sender = self.connect().await?;
        let response = sender.requests.send_request(request).await;
        let response = response.map_err(|error| self.no_response(error))?;
        Ok((response, self.lease(sender)))
    }

    /// Returns the error of a first request that got no response.
    fn no_response(&self, error: hyper::Error) -> Error {
        // The port for nodes speaks HTTP/2 alone. Its first frame arrives as a response that cannot be read,
        // or, if it is faster than the request, as an unexpected message.
        let is_early = std::error::Error::source(&error)
            .is_some_and(|cause| cause.to_string().contains("received unexpected message"));
        if !error.is_parse() && !is_early {
            return Error::NoAnswer(error);
        }
        let source = io::Error::new(io::ErrorKind::InvalidData, NO_HTTP);
        Error::Connect { address: self.0.address.to_string(), source }
    }

    fn lease(&self, sender: Sender) -> Lease {
        Lease { sender, shared: Arc::clone(&self.0) }
    }

    fn kept(&self) -> Option<Sender> {
        self.0.idle.lock().unwrap_or_else(PoisonError::into_inner).pop()
    }

    async fn connect(&self) -> Result<Sender, Error> {
        let address = &self.0.address;
        let connected = tokio::time::timeout(self.0.timeout, self.reach()).await;
        let timeout = || Error::ConnectTimeout { address: address.to_string(), within: self.0.timeout };
        connected.map_err(|_| timeout())?
    }

    async fn reach(&self) -> Result<Sender, Error> {
        let Address { host, port, .. } = &self.0.address;
        let fail = |source| Error::Connect { address: self.0.address.to_string(), source };
        let stream = TcpStream::connect((host.as_str(), *port)).await.map_err(fail)?;
        // A request is one small packet, which shall not wait for another.
        stream.set_nodelay(true).map_err(fail)?;
        match &self.0.tls {
            None => handshake(stream).await,
            Some(tls) => {
                let name =
                    ServerName::try_from(host.clone()).map_err(|error| fail(io::Error::other(error)))?;
                let encrypted = tls.connect(name, stream).await;
                handshake(encrypted.map_err(|error| fail(name_of_plain_port(error)))?).await
            }
        }
    }
}

/// Names the cause if the port responds without TLS: rustls then fails to read the plain text as a record.
fn name_of_plain_port(error: io::Error) -> io::Error {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<tokio_rustls::rustls::Error>());
    match inner {
        Some(tokio_rustls::rustls::Error::InvalidMessage(_)) => {
            io::Error::new(io::ErrorKind::InvalidData, NO_TLS)
        }
        _ => error,
    }
}

async fn handshake<S>(stream: S) -> Result<Sender, Error>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (reader, writer) = tokio::io::split(stream);
    let stream = tokio::io::join(reader, StallWhenClosed(writer));
    let (requests, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(Error::NoAnswer)?;
    let mut work = JoinSet::new();
    // An error of the connection also reaches the request or the body.
    work.spawn(async move {
        let _seen_elsewhere = connection.await;
    });
    Ok(Sender { requests, _work: work })
}
