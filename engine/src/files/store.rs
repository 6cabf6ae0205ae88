//! How stores of other machines are reached: with which rights, and how patiently.

use std::{
    env, io, iter,
    net::IpAddr,
    sync::{Arc, LazyLock, mpsc},
    time::Duration,
};

use genomdb_executor::Timeout;
use object_store::{
    BackoffConfig, Error, ObjectStore, ObjectStoreScheme, RetryConfig, aws::AmazonS3Builder,
    azure::MicrosoftAzureBuilder, gcp::GoogleCloudStorageBuilder, http::HttpBuilder, path::Path,
};
use tokio::runtime::{Builder, Runtime};
use url::{Host, Position, Url};

use crate::OwnedTask;

/// The variable that says how long another machine may be silent.
const SILENCE: &str = "GENOMDB_FILES_TIMEOUT";
/// The time that another machine may be silent, unless the environment says otherwise.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// The longest request, in times of silence: a slow line needs so long for a few megabytes.
const REQUEST_SILENCES: u32 = 4;
/// The time in which a request is repeated, in times of silence.
const RETRY_SILENCES: u32 = 6;
/// The beginnings of the environment variables that say how stores are reached.
const SETTINGS: [&str; 3] = ["AWS_", "GOOGLE_", "AZURE_"];
/// The variables that give the right to read; of each line, all are needed.
const CREDENTIALS: [&[&str]; 14] = [
    &["AWS_ACCESS_KEY_ID"],
    &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"],
    &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"],
    &["AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"],
    &["GOOGLE_SERVICE_ACCOUNT"],
    &["GOOGLE_SERVICE_ACCOUNT_PATH"],
    &["GOOGLE_SERVICE_ACCOUNT_KEY"],
    &["GOOGLE_APPLICATION_CREDENTIALS"],
    &["AZURE_STORAGE_ACCOUNT_KEY"],
    &["AZURE_STORAGE_ACCESS_KEY"],
    &["AZURE_STORAGE_SAS_KEY"],
    &["AZURE_STORAGE_TOKEN"],
    &["AZURE_CLIENT_SECRET", "AZURE_CLIENT_ID", "AZURE_TENANT_ID"],
    &["AZURE_FEDERATED_TOKEN_FILE", "AZURE_CLIENT_ID", "AZURE_TENANT_ID"],
];

/// The use of a store: its reads give up sooner than its writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Read,
    Write,
}

/// Opens the store of an address, and returns the path in it. Asks nothing of the store yet.
pub(super) fn open(address: &str, purpose: Purpose) -> io::Result<(Arc<dyn ObjectStore>, Path)> {
    let invalid = |error| io::Error::new(io::ErrorKind::InvalidInput, error);
    let url = Url::parse(address).map_err(|error| invalid(error.to_string()))?;
    if is_of_the_machine(&url) {
        let refused = "it is an internal address of the requesting machine, not a data source";
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, refused));
    }
    // Requests need what encrypts them.
    LazyLock::force(&REQUESTS);
    let silence = silence(env::var(SILENCE).ok().as_deref()).map_err(invalid)?;
    let mut options = patience(silence, purpose);
    options.extend(settings(&url, env::vars()));
    let retry = RetryConfig {
        backoff: BackoffConfig {
            max_backoff: (silence / 2).max(BackoffConfig::default().init_backoff),
            ..BackoffConfig::default()
        },
        retry_timeout: silence * RETRY_SILENCES,
        ..RetryConfig::default()
    };
    /// Builds a store; its settings have names of their own.
    macro_rules! store {
        ($builder:ty, $url:expr) => {{
            let builder = <$builder>::new().with_url($url).with_retry(retry);
            let builder = options.into_iter().fold(builder, |builder, (name, value)| {
                match name.to_ascii_lowercase().parse() {
                    Ok(key) => builder.with_config(key, value),
                    Err(_) => builder,
                }
            });
            Arc::new(builder.build().map_err(explained)?)
        }};
    }
    let (scheme, path) = ObjectStoreScheme::parse(&url).map_err(|error| invalid(error.to_string()))?;
    let store: Arc<dyn ObjectStore> = match scheme {
        ObjectStoreScheme::AmazonS3 => store!(AmazonS3Builder, url),
        ObjectStoreScheme::GoogleCloudStorage => store!(GoogleCloudStorageBuilder, url),
        ObjectStoreScheme::MicrosoftAzure => store!(MicrosoftAzureBuilder, url),
        ObjectStoreScheme::Http => store!(HttpBuilder, &url[..Position::BeforePath]),
        _ => return Err(invalid(format!("unsupported URL scheme `{}://`", url.scheme()))),
    };
    Ok((store, path))
}

/// Reads how long another machine may be silent.
fn silence(said: Option<&str>) -> Result<Duration, String> {
    let Some(said) = said else { return Ok(SILENCE_MAX) };
    let silence = said.parse().ok().and_then(|timeout: Timeout| timeout.limit());
    silence.ok_or_else(|| format!("{SILENCE} must be a duration such as 30s, not `{said}`"))
}

/// Returns the settings that limit the time of a request.
fn patience(silence: Duration, purpose: Purpose) -> Vec<(String, String)> {
    let setting = |name: &str, time: Duration| (name.to_owned(), format!("{}ms", time.as_millis()));
    let mut settings = vec![setting("timeout", silence * REQUEST_SILENCES)];
    // A store is silent while it receives a file.
    if purpose == Purpose::Read {
        settings.push(setting("read_timeout", silence));
    }
    settings
}

/// The threads on which requests run, so that any thread can wait for them; `None` if the system has none left.
static REQUESTS: LazyLock<Option<Runtime>> = LazyLock::new(|| {
    // A program that embeds this crate may have set another library that encrypts.
    let _known = tokio_rustls::rustls::crypto::ring::default_provider().install_default();
    Builder::new_multi_thread().worker_threads(2).thread_name("requests").enable_all().build().ok()
});

/// A request on its way; dropping it ends it.
pub(super) struct Request<T> {
    answer: mpsc::Receiver<T>,
    work: OwnedTask<()>,
}

impl<T: Send + 'static> Request<T> {
    pub(super) fn begin(work: impl Future<Output = T> + Send + 'static) -> io::Result<Self> {
        let runtime =
            REQUESTS.as_ref().ok_or_else(|| io::Error::other("no threads are left for requests"))?;
        let (sender, answer) = mpsc::channel();
        let work = async move {
            // The question that waits for the answer may have ended.
            let _gone = sender.send(work.await);
        };
        Ok(Self { answer, work: OwnedTask::spawn(runtime.handle(), work) })
    }

    pub(super) fn wait(self) -> io::Result<T> {
        self.answer.recv().map_err(io::Error::other)
    }

    /// Waits no longer than a time.
    pub(super) fn wait_for(self, time: Duration) -> io::Result<T> {
        self.answer.recv_timeout(time).map_err(io::Error::other)
    }

    /// Ends the request, and waits until nothing more of it is sent.
    pub(super) fn end(self) {
        drop(self.work);
        let _ended = self.answer.recv();
    }
}

/// Tells whether an address is that of the service which tells a machine its own secrets.
fn is_of_the_machine(url: &Url) -> bool {
    let is_link_local = |address: IpAddr| match address {
        IpAddr::V4(address) => address.is_link_local(),
        IpAddr::V6(address) => {
            // The second is the one of Amazon.
            address.is_unicast_link_local()
                || address.segments() == [0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254]
                || address.to_ipv4_mapped().is_some_and(|address| address.is_link_local())
        }
    };
    match url.host() {
        Some(Host::Ipv4(address)) => is_link_local(address.into()),
        Some(Host::Ipv6(address)) => is_link_local(address.into()),
        Some(Host::Domain(name)) => {
            name.trim_end_matches('.').eq_ignore_ascii_case("metadata.google.internal")
                || name.parse().is_ok_and(is_link_local)
        }
        None => false,
    }
}

/// Returns the settings for the store of an address, of those in the `environment`. Without the right to read in them,
/// requests are not signed: public files can be read, and nobody asks the machine for its own rights.
fn settings(url: &Url, environment: impl Iterator<Item = (String, String)>) -> Vec<(String, String)> {
    let is_setting = |name: &str| SETTINGS.iter().any(|start| name.starts_with(start));
    let mut settings: Vec<_> = environment.filter(|(name, _)| is_setting(name)).collect();
    let host = url.host_str().unwrap_or_default();
    let is_s3 = host.ends_with(".amazonaws.com") || host.ends_with(".r2.cloudflarestorage.com");
    let store = match url.scheme() {
        "gs" => "GOOGLE_",
        "s3" | "s3a" => "AWS_",
        "http" | "https" if is_s3 => "AWS_",
        // Of other web servers, only Azure's take a signature.
        _ => "AZURE_",
    };
    let is_set = |name: &&str| name.starts_with(store) && settings.iter().any(|(known, _)| known == name);
    if !CREDENTIALS.iter().any(|names| names.iter().all(&is_set)) {
        settings.push(("skip_signature".to_owned(), "true".to_owned()));
    }
    if url.scheme() == "http" {
        settings.push(("allow_http".to_owned(), "true".to_owned()));
    }
    settings
}

/// Says in short what a store answered.
pub(super) fn explained(error: Error) -> io::Error {
    let kind = match &error {
        Error::NotFound { .. } => return io::Error::new(io::ErrorKind::NotFound, "there is no such file"),
        Error::PermissionDenied { .. } | Error::Unauthenticated { .. } => {
            let denied = "access is denied; credentials come from the environment, as AWS_ACCESS_KEY_ID";
            return io::Error::new(io::ErrorKind::PermissionDenied, denied);
        }
        _ => io::ErrorKind::Other,
    };
    // The errors around the innermost one tell how the request was made.
    let causes = iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
    io::Error::new(kind, causes.last().map_or_else(String::new, ToString::to_string))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn some_addresses_are_never_asked() {
        for address in [
            "http://169.254.169.254/latest/meta-data",
            "http://metadata.google.internal./x",
            "http://[fe80::1]/x",
            "http://[fd00:ec2::254]/x",
            "http://[::ffff:169.254.169.254]/x",
            "http://2852039166/x",
        ] {
            assert!(is_of_the_machine(&Url::parse(address).unwrap()), "{address}");
            for purpose in [Purpose::Read, Purpose::Write] {
                assert_eq!(open(address, purpose).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
            }
        }
        assert!(!is_of_the_machine(&Url::parse("https://data.example/x.bam").unwrap()));
    }

    #[test]
    fn requests_are_signed_only_with_the_rights_of_the_environment() {
        let is_signed = |address: &str, names: &[&str]| {
            let set = names.iter().map(|name| ((*name).to_owned(), "x".to_owned()));
            let settings = settings(&Url::parse(address).unwrap(), set);
            !settings.iter().any(|(name, _)| name == "skip_signature")
        };
        for (address, names, expected) in [
            ("s3://b/x", &["AWS_ACCESS_KEY_ID", "AWS_REGION"][..], true),
            ("s3://b/x", &["AWS_REGION", "AZURE_STORAGE_TOKEN"], false),
            ("s3://b/x", &["AWS_WEB_IDENTITY_TOKEN_FILE"], false),
            ("s3://b/x", &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"], true),
            ("gs://b/x", &["AWS_ACCESS_KEY_ID"], false),
            ("https://b.s3.eu-west-1.amazonaws.com/x", &["AWS_ACCESS_KEY_ID"], true),
            ("https://a.blob.core.windows.net/b/x", &["AWS_ACCESS_KEY_ID"], false),
            ("az://b/x", &["AZURE_CLIENT_SECRET", "AZURE_CLIENT_ID"], false),
        ] {
            assert_eq!(is_signed(address, names), expected, "{address} {names:?}");
        }
    }

    #[test]
    fn patience_is_a_time() {
        assert_eq!(silence(None), Ok(SILENCE_MAX));
        assert_eq!(silence(Some("250ms")), Ok(Duration::from_millis(250)));
        for wrong in ["", "0", "soon"] {
            assert!(silence(Some(wrong)).unwrap_err().contains(SILENCE), "{wrong}");
        }
    }

    #[test]
    fn only_stores_are_opened() {
        for address in ["memory:///x.csv", "file:///x.csv", "ftp://host/x.csv", "s3:x.csv"] {
            assert_eq!(open(address, Purpose::Write).unwrap_err().kind(), io::ErrorKind::InvalidInput);
        }
    }
}
