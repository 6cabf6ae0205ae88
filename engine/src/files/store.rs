//! Object store clients: settings, timeouts, retries and errors.

use std::{
    env, io, iter,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use genomdb_executor::Timeout;
use object_store::{
    BackoffConfig, Error, ObjectStore, RetryConfig,
    aws::{AmazonS3Builder, Checksum},
    azure::MicrosoftAzureBuilder,
    gcp::GoogleCloudStorageBuilder,
    http::HttpBuilder,
    path::Path,
};
use url::Position;

use super::{
    credentials::{AwsCli, Credentials, NoGoogleCredentials},
    remote_url::{RemoteUrl, Service},
    request::Request,
    transport::{Connector, Findings},
    web_client::{self, AllowList},
};

/// The variable with the longest wait for a response, or for its next bytes.
const IDLE_TIMEOUT_VARIABLE: &str = "GENOMDB_FILES_TIMEOUT";
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest request, in idle timeouts: a slow line needs so long for a few megabytes.
const REQUEST_TIMEOUTS: u32 = 4;
/// The longest transfer of a pack, in idle timeouts: eight at a time end in it on a line of 1.5 Mbit/s.
const PACK_TIMEOUTS: u32 = 48;
/// The time for which a request is retried, in idle timeouts.
const RETRY_TIMEOUTS: u32 = 6;
/// The prefixes of the environment variables that configure stores.
const PREFIXES: [&str; 3] = ["AWS_", "GOOGLE_", "AZURE_"];

/// The use of a store: reads time out sooner than writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Purpose {
    Read,
    Write,
    ReadPack,
    WritePack,
}

/// A client for the bucket or the web server of a URL.
#[derive(Clone, Debug)]
pub(super) struct Store {
    pub(super) url: RemoteUrl,
    pub(super) client: Arc<dyn ObjectStore>,
    purpose: Purpose,
    connector: Connector,
    /// The number of the bucket's demands that the client meets.
    demands: usize,
}

impl Store {
    /// Makes the client, and sends no request yet. Redirects must stay within `allowed`.
    pub(super) fn open(url: RemoteUrl, purpose: Purpose, allowed: &AllowList) -> io::Result<Self> {
        // A program that embeds this crate may have installed another provider.
        #[expect(deprecated, reason = "the alternative is a second cryptographic library beside ring")]
        let _installed = tokio_rustls::rustls::crypto::ring::default_provider().install_default();
        let mut connector = Connector::default();
        if url.service == Service::Web {
            let (total, idle) = timeouts(idle_timeout(env::var(IDLE_TIMEOUT_VARIABLE).ok())?, purpose);
            connector.web = Some(web_client::new(&url.url, allowed, total, idle)?);
        }
        Ok(Self { client: client(&url, purpose, &connector)?, url, purpose, connector, demands: 0 })
    }

    /// Returns another client for the same bucket, with the timeouts of a purpose.
    pub(super) fn for_purpose(&self, purpose: Purpose) -> io::Result<Self> {
        let demands = self.findings().demands();
        Ok(Self { client: client(&self.url, purpose, &self.connector)?, purpose, demands, ..self.clone() })
    }

    pub(super) fn findings(&self) -> &Findings {
        &self.connector.findings
    }

    /// Returns the store for another file of the same bucket or server.
    pub(super) fn with_path(&self, path: Path) -> io::Result<Self> {
        let mut store = Self { url: self.url.with_path(path), ..self.clone() };
        if store.url.service == Service::Web {
            store.client = client(&store.url, store.purpose, &store.connector)?;
        }
        Ok(store)
    }

    /// Returns the path of the file for [`Store::client`].
    pub(super) fn path(&self) -> Path {
        if is_exact(&self.url, self.purpose) { Path::default() } else { self.url.path.clone() }
    }

    /// Returns the HTTP client, if the store is a web server.
    pub(super) const fn web_client(&self) -> Option<&reqwest::Client> {
        self.connector.web.as_ref()
    }

    /// Waits for the first request to the store. If S3 replies that the bucket is in another region, or demands
    /// checksums, the client is changed and the request repeated.
    pub(super) fn first_request<T, F>(&mut self, request: impl Fn(Self) -> F) -> io::Result<Result<T, Error>>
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

/// Whether the client is bound to the whole URL: a signature holds only for its exact spelling.
fn is_exact(url: &RemoteUrl, purpose: Purpose) -> bool {
    url.service == Service::Web && purpose == Purpose::Read
}

fn client(url: &RemoteUrl, purpose: Purpose, connector: &Connector) -> io::Result<Arc<dyn ObjectStore>> {
    let idle = idle_timeout(env::var(IDLE_TIMEOUT_VARIABLE).ok())?;
    let backoff = BackoffConfig::default();
    let retry = RetryConfig {
        backoff: BackoffConfig { max_backoff: (idle / 2).max(backoff.init_backoff), ..backoff },
        retry_timeout: idle * RETRY_TIMEOUTS,
        max_retries: usize::MAX,
    };
    let credentials = Credentials::choose(url.service, |name| env::var(name).ok())?;
    let settings = settings(url, timeouts(idle, purpose), credentials)?;
    let connector = Connector { revalidates: purpose != Purpose::Read, ..connector.clone() };
    /// The builders have the same methods, but no common trait.
    macro_rules! builder {
        ($builder:ty, $url:expr) => {{
            let builder =
                <$builder>::new().with_url($url).with_retry(retry).with_http_connector(connector.clone());
            settings.into_iter().fold(builder, |builder, (name, value)| {
                match name.to_ascii_lowercase().parse() {
                    Ok(key) => builder.with_config(key, value),
                    Err(_) => builder,
                }
            })
        }};
    }
    let mut plain = url.url.clone();
    if url.service == Service::Web {
        // The web client sends these as a header.
        let _removed = (plain.set_username(""), plain.set_password(None));
    }
    Ok(match url.service {
        Service::S3 => {
            let (bucket, region) = match &url.bucket {
                Some((name, region)) => (format!("s3://{name}"), region.as_ref()),
                None => (plain.into(), None),
            };
            let mut builder = builder!(AmazonS3Builder, bucket);
            if let Some(region) = connector.findings.region.get().or(region) {
                builder = builder.with_region(region);
            }
            if connector.findings.needs_checksums.load(Ordering::Relaxed) {
                builder = builder.with_checksum_algorithm(Checksum::SHA256);
            }
            if credentials == Credentials::AwsCli {
                builder = builder.with_credentials(Arc::new(AwsCli));
            }
            Arc::new(builder.build().map_err(explained)?)
        }
        Service::Google => {
            let mut builder = builder!(GoogleCloudStorageBuilder, plain);
            if credentials == Credentials::None {
                builder = builder.with_credentials(Arc::new(NoGoogleCredentials));
            }
            Arc::new(builder.build().map_err(explained)?)
        }
        Service::Azure => Arc::new(builder!(MicrosoftAzureBuilder, plain).build().map_err(explained)?),
        Service::Web => {
            let base = if is_exact(url, purpose) { plain.as_str() } else { &plain[..Position::BeforePath] };
            Arc::new(builder!(HttpBuilder, base).build().map_err(explained)?)
        }
    })
}

fn idle_timeout(variable: Option<String>) -> io::Result<Duration> {
    let Some(text) = variable else { return Ok(IDLE_TIMEOUT) };
    text.parse().ok().and_then(|timeout: Timeout| timeout.limit()).ok_or_else(|| {
        let message = format!("{IDLE_TIMEOUT_VARIABLE} must be a duration such as 30s, not `{text}`");
        io::Error::new(io::ErrorKind::InvalidInput, message)
    })
}

/// Returns the limits of a whole request, and of a pause in it. A store is silent while it receives a file.
fn timeouts(idle: Duration, purpose: Purpose) -> (Duration, Option<Duration>) {
    match purpose {
        Purpose::Read => (idle * REQUEST_TIMEOUTS, Some(idle)),
        Purpose::Write => (idle * REQUEST_TIMEOUTS, None),
        Purpose::ReadPack => (idle * PACK_TIMEOUTS, Some(idle)),
        Purpose::WritePack => (idle * PACK_TIMEOUTS, None),
    }
}

/// Returns the endpoint of S3 that the environment names.
pub(super) fn s3_endpoint() -> Option<String> {
    ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT"].iter().find_map(|name| env::var(name).ok())
}

/// Returns the settings of `object_store`; a later one overrides an earlier one.
fn settings(
    url: &RemoteUrl,
    (total, idle): (Duration, Option<Duration>),
    credentials: Credentials,
) -> io::Result<Vec<(String, String)>> {
    let setting = |name: &str, value: String| (name.to_owned(), value);
    let milliseconds = |time: Duration| format!("{}ms", time.as_millis());
    let mut settings = vec![setting("timeout", milliseconds(total))];
    settings.extend(idle.map(|idle| setting("read_timeout", milliseconds(idle))));
    if url.service == Service::S3 && s3_endpoint().is_some_and(|endpoint| endpoint.starts_with("http://")) {
        if env::var_os("AWS_ALLOW_HTTP").is_none() {
            let message = "the S3 endpoint is not encrypted; set AWS_ALLOW_HTTP=true to use it";
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        // Only a web identity is exchanged over HTTPS. Plain HTTP works on a machine without certificates.
        if env::var_os("AWS_WEB_IDENTITY_TOKEN_FILE").is_none() {
            settings.push(setting("disable_system_certificates", "true".to_owned()));
        }
    }
    let variables =
        env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    settings.extend(variables.filter(|(name, _)| PREFIXES.iter().any(|prefix| name.starts_with(prefix))));
    if credentials == Credentials::None {
        settings.push(setting("skip_signature", "true".to_owned()));
    }
    Ok(settings)
}

/// Returns the message of the innermost cause; the errors around it only describe the request.
pub(super) fn innermost(error: &(dyn std::error::Error + 'static)) -> String {
    iter::successors(Some(error), |error| error.source()).last().map_or_else(String::new, ToString::to_string)
}

pub(super) fn not_found() -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, "there is no such file")
}

/// Shortens the error of a store.
pub(super) fn explained(error: Error) -> io::Error {
    let cause = innermost(&error);
    // The error codes of S3 and of Azure, in the body of the response.
    if ["<Code>InvalidObjectState</Code>", "<Code>BlobArchived</Code>"]
        .iter()
        .any(|code| cause.contains(code))
    {
        return io::Error::other("the object is archived; restore it first");
    }
    match error {
        Error::NotFound { .. } => not_found(),
        Error::PermissionDenied { .. } | Error::Unauthenticated { .. } => io::Error::new(
            io::ErrorKind::PermissionDenied,
            "access is denied; credentials come from the environment, such as AWS_ACCESS_KEY_ID, or see \
             GENOMDB_FILES_CREDENTIALS",
        ),
        _ => io::Error::other(cause),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timeout_is_a_duration() {
        let timeout = |text: &str| idle_timeout(Some(text.to_owned()));
        assert_eq!(idle_timeout(None).unwrap(), IDLE_TIMEOUT);
        assert_eq!(timeout("250ms").unwrap(), Duration::from_millis(250));
        for wrong in ["", "0", "soon"] {
            assert!(timeout(wrong).unwrap_err().to_string().contains(IDLE_TIMEOUT_VARIABLE), "{wrong}");
        }
    }
}
