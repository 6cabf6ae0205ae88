//! The client for a bucket or a web server, which adapts to what the first responses show.

use std::{
    io,
    sync::{Arc, atomic::Ordering},
};

use object_store::{Error, ObjectStore, path::Path};

use super::{
    client::{Purpose, Recipe, timeouts},
    credentials::Credentials,
    refusal::{explained, innermost, status},
    remote_url::{RemoteUrl, Service},
    request::Request,
    transport::{Access, Connector, Findings},
    variables::Variables,
    web_client::{self, AllowList},
};

/// A client for the bucket or the web server of a URL.
#[derive(Clone, Debug)]
pub(super) struct Store {
    pub(super) url: RemoteUrl,
    pub(super) client: Arc<dyn ObjectStore>,
    purpose: Purpose,
    connector: Connector,
    /// The number of the bucket's demands that the client meets.
    demands: usize,
    is_signed: bool,
    /// Whether the client only tries once whether the files are public.
    is_probe: bool,
}

impl Store {
    /// Makes the client, and sends no request yet. Redirects must stay within `allowed`.
    pub(super) fn open(url: RemoteUrl, purpose: Purpose, allowed: &AllowList) -> io::Result<Self> {
        // A program that embeds this crate may have installed another provider.
        #[expect(deprecated, reason = "the alternative is a second cryptographic library beside ring")]
        let _installed = tokio_rustls::rustls::crypto::ring::default_provider().install_default();
        let mut connector = Connector::default();
        if url.service == Service::Web {
            let (total, idle) = timeouts(&Variables::of_process(), purpose)?;
            connector.web = Some(web_client::new(&url.url, allowed, total, idle)?);
        }
        if purpose == Purpose::Write {
            connector.findings.access.get_or_init(|| Access::AsConfigured);
        }
        Self::new(url, purpose, connector, false)
    }

    fn new(url: RemoteUrl, purpose: Purpose, connector: Connector, is_probe: bool) -> io::Result<Self> {
        let (mut variables, demands) = (Variables::of_process(), connector.findings.demands());
        let mut credentials = Credentials::choose(url.service, &variables)?;
        if is_probe || connector.findings.access.get() == Some(&Access::Public) {
            credentials = Credentials::None;
            if url.names_host() {
                variables.remove_endpoints();
            }
        }
        let is_signed = credentials != Credentials::None;
        let client =
            Recipe { url: &url, purpose, connector: &connector, variables, credentials, retries: !is_probe }
                .build()?;
        Ok(Self { url, client, purpose, connector, demands, is_signed, is_probe })
    }

    /// Returns another client for the same bucket, with the timeouts of a purpose.
    pub(super) fn for_purpose(&self, purpose: Purpose) -> io::Result<Self> {
        Self::new(self.url.clone(), purpose, self.connector.clone(), self.is_probe)
    }

    pub(super) fn findings(&self) -> &Findings {
        &self.connector.findings
    }

    /// Returns the store for another file of the same bucket or server.
    pub(super) fn with_path(&self, path: Path) -> io::Result<Self> {
        let store = Self { url: self.url.with_path(path), ..self.clone() };
        if store.url.service == Service::Web { store.for_purpose(store.purpose) } else { Ok(store) }
    }

    /// Returns the path of the URL for [`Store::client`].
    pub(super) fn path(&self) -> Path {
        if self.url.service == Service::Web { Path::default() } else { self.url.path.clone() }
    }

    /// Returns the HTTP client, if the store is a web server.
    pub(super) const fn web_client(&self) -> Option<&reqwest::Client> {
        self.connector.web.as_ref()
    }

    pub(super) fn explained(&self, error: &Error) -> io::Error {
        explained(error, (!self.is_signed).then_some(self.url.service))
    }

    /// Waits for the first request to the store. A read that fails is repeated as that of a public file, which the
    /// credentials or the endpoint of the environment may have hidden.
    pub(super) fn first_request<T, F>(&mut self, request: impl Fn(Self) -> F) -> io::Result<Result<T, Error>>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        let response = self.request_adapting(&request)?;
        match &response {
            Ok(_) => _ = self.findings().access.set(Access::AsConfigured),
            Err(error) if self.may_be_public(error) => {
                let mut probe = Self::new(self.url.clone(), self.purpose, self.connector.clone(), true)?;
                if let Ok(found) = probe.request_adapting(&request)? {
                    self.findings().access.get_or_init(|| Access::Public);
                    *self = self.for_purpose(self.purpose)?;
                    return Ok(Ok(found));
                }
            }
            Err(_) => {}
        }
        Ok(response)
    }

    fn may_be_public(&self, error: &Error) -> bool {
        let is_diverted = || self.url.names_host() && Variables::of_process().has_endpoint(self.url.service);
        // An error without a status may be that of a service which issues credentials.
        let is_refusal = status(error).is_none_or(|status| matches!(status, 400 | 401 | 403));
        self.findings().access.get().is_none() && (self.is_signed && is_refusal || is_diverted())
    }

    /// Repeats a request with another client if the store makes a new demand, such as another region.
    fn request_adapting<T, F>(&mut self, request: impl Fn(Self) -> F) -> io::Result<Result<T, Error>>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        loop {
            let response = Request::begin(request(self.clone()))?.wait()?;
            // A bucket with Object Lock.
            if response.as_ref().is_err_and(|error| innermost(error).contains("x-amz-checksum-")) {
                self.findings().needs_checksums.store(true, Ordering::Relaxed);
            }
            if response.is_ok() || self.findings().demands() == self.demands {
                return Ok(response);
            }
            *self = self.for_purpose(self.purpose)?;
        }
    }
}
