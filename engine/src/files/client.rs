//! Builds the client of `object_store` for a URL: its settings, credentials, timeouts and retries.

use std::{
    io,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use genomdb_executor::Timeout;
use object_store::{
    BackoffConfig, Certificate, ObjectStore, RetryConfig,
    aws::{AmazonS3Builder, Checksum},
    azure::MicrosoftAzureBuilder,
    gcp::GoogleCloudStorageBuilder,
    http::HttpBuilder,
};

use super::{
    credentials::Credentials,
    refusal::innermost,
    remote_url::{RemoteUrl, Service},
    transport::Connector,
    variables::Variables,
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

/// The use of a store: reads time out sooner than writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Purpose {
    Read,
    Write,
    ReadPack,
    WritePack,
}

/// All that a client is built from.
pub(super) struct Recipe<'a> {
    pub(super) url: &'a RemoteUrl,
    pub(super) purpose: Purpose,
    pub(super) connector: &'a Connector,
    pub(super) variables: Variables,
    pub(super) credentials: Credentials,
    pub(super) retries: bool,
}

fn invalid(message: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, message.into())
}

impl Recipe<'_> {
    /// Credentials that cannot be read fail only the requests that need them.
    pub(super) fn build(mut self) -> io::Result<Arc<dyn ObjectStore>> {
        self.try_build()?.or_else(|error| {
            if self.credentials != Credentials::None {
                self.credentials = Credentials::Unusable(self.why_unusable(&innermost(&error)));
            }
            self.variables.remove(Credentials::variables(self.url.service));
            self.try_build()?.map_err(|error| match innermost(&error) {
                cause if cause == "Account must be specified" => {
                    invalid("set AZURE_STORAGE_ACCOUNT to the name of the storage account")
                }
                cause => io::Error::other(cause),
            })
        })
    }

    fn why_unusable(&self, cause: &str) -> String {
        let given = Credentials::variables(self.url.service).find(|name| self.variables.get(name).is_some());
        let hint = match cause.contains("unknown variant") {
            true => {
                "; for a federation or an impersonation, set GCS_OAUTH_TOKEN to the output of `gcloud auth print-access-token` instead"
            }
            false => "",
        };
        format!("the credentials of {} cannot be used: {cause}{hint}", given.unwrap_or("the machine"))
    }

    fn try_build(&self) -> io::Result<object_store::Result<Arc<dyn ObjectStore>>> {
        let (idle, backoff) = (idle_timeout(&self.variables)?, BackoffConfig::default());
        let retry = RetryConfig {
            backoff: BackoffConfig { max_backoff: (idle / 2).max(backoff.init_backoff), ..backoff },
            retry_timeout: idle * RETRY_TIMEOUTS,
            max_retries: if self.retries { usize::MAX } else { 0 },
        };
        let (settings, connector) = (self.settings()?, self.connector()?);
        /// The builders have the same methods, but no common trait.
        macro_rules! builder {
            ($builder:ty, $url:expr) => {{
                let builder =
                    <$builder>::new().with_url($url).with_retry(retry).with_http_connector(connector);
                settings.into_iter().fold(builder, |builder, (name, value)| match name.parse() {
                    Ok(key) => builder.with_config(key, value),
                    Err(_) => builder,
                })
            }};
            ($builder:ty, $url:expr, signed) => {
                self.credentials
                    .refusing()
                    .into_iter()
                    .fold(builder!($builder, $url), |builder, own| builder.with_credentials(own))
            };
        }
        let mut url = self.url.url.clone();
        Ok(match self.url.service {
            Service::S3 => {
                let bucket =
                    self.url.bucket.as_ref().map_or_else(|| url.into(), |(name, _)| format!("s3://{name}"));
                self.for_s3(builder!(AmazonS3Builder, bucket, signed)).build().map(|own| Arc::new(own) as _)
            }
            Service::Google => {
                builder!(GoogleCloudStorageBuilder, url, signed).build().map(|own| Arc::new(own) as _)
            }
            Service::Azure => {
                builder!(MicrosoftAzureBuilder, url, signed).build().map(|own| Arc::new(own) as _)
            }
            // The client is bound to the whole URL, because a signature holds only for its exact spelling.
            Service::Web => {
                // The web client sends these as a header.
                let _removed = (url.set_username(""), url.set_password(None));
                if self.purpose != Purpose::Read
                    && let Ok(mut segments) = url.path_segments_mut()
                {
                    segments.pop_if_empty();
                }
                builder!(HttpBuilder, url).build().map(|own| Arc::new(own) as _)
            }
        })
    }

    fn for_s3(&self, mut builder: AmazonS3Builder) -> AmazonS3Builder {
        let findings = &self.connector.findings;
        if let Some(region) = findings.region.get().or_else(|| self.url.bucket.as_ref()?.1.as_ref()) {
            builder = builder.with_region(region);
        }
        if findings.needs_checksums.load(Ordering::Relaxed) {
            builder = builder.with_checksum_algorithm(Checksum::SHA256);
        }
        if findings.lacks_bulk_deletion.load(Ordering::Relaxed) {
            builder = builder.with_disable_bulk_delete(true);
        }
        if let Credentials::Exported(exporter) = &self.credentials {
            builder = builder.with_credentials(Arc::new(exporter.clone()));
        }
        builder
    }

    fn connector(&self) -> io::Result<Connector> {
        let of = |service, name| self.variables.get(name).filter(|_| self.url.service == service);
        let read = |path: &str| {
            let found = std::fs::read(path).and_then(|pem| Ok(Certificate::from_pem_bundle(&pem)?));
            found.map_err(|error| invalid(format!("cannot read AWS_CA_BUNDLE, `{path}`: {error}")))
        };
        let project = of(Service::Google, "GOOGLE_CLOUD_QUOTA_PROJECT").map(|name| name.parse());
        Ok(Connector {
            revalidates: self.purpose != Purpose::Read,
            roots: of(Service::S3, "AWS_CA_BUNDLE").map(read).transpose()?.unwrap_or_default(),
            billed_project: project
                .transpose()
                .map_err(|_| invalid("the name of the billed project is invalid"))?,
            ..self.connector.clone()
        })
    }

    /// Returns the settings of `object_store`; a later one overrides an earlier one.
    fn settings(&self) -> io::Result<Vec<(String, String)>> {
        let setting = |name: &str, value: String| (name.to_owned(), value);
        let milliseconds = |time: Duration| format!("{}ms", time.as_millis());
        let (variables, (total, idle)) = (&self.variables, timeouts(&self.variables, self.purpose)?);
        let mut settings = vec![setting("timeout", milliseconds(total))];
        settings.extend(idle.map(|idle| setting("read_timeout", milliseconds(idle))));
        if self.url.service == Service::S3
            && variables.s3_endpoint().is_some_and(|url| url.starts_with("http://"))
        {
            if variables.get("AWS_ALLOW_HTTP").is_none() {
                return Err(invalid("the S3 endpoint is not encrypted; set AWS_ALLOW_HTTP=true to use it"));
            }
            // Only a web identity is exchanged over HTTPS. Plain HTTP works on a machine without certificates.
            if variables.get("AWS_WEB_IDENTITY_TOKEN_FILE").is_none() {
                settings.push(setting("disable_system_certificates", "true".to_owned()));
            }
        }
        settings.extend(variables.settings());
        if self.credentials == Credentials::None {
            settings.push(setting("skip_signature", "true".to_owned()));
            // Nobody can be billed for an anonymous request.
            settings.push(setting("aws_request_payer", "false".to_owned()));
        }
        Ok(settings)
    }
}

fn idle_timeout(variables: &Variables) -> io::Result<Duration> {
    let Some(text) = variables.get(IDLE_TIMEOUT_VARIABLE) else { return Ok(IDLE_TIMEOUT) };
    let timeout = text.parse().ok().and_then(|timeout: Timeout| timeout.limit());
    timeout.ok_or_else(|| {
        invalid(format!("{IDLE_TIMEOUT_VARIABLE} must be a duration such as 30s, not `{text}`"))
    })
}

/// Returns the limits of a whole request, and of a pause in it. A store is silent while it receives a file.
pub(super) fn timeouts(variables: &Variables, purpose: Purpose) -> io::Result<(Duration, Option<Duration>)> {
    let idle = idle_timeout(variables)?;
    Ok(match purpose {
        Purpose::Read => (idle * REQUEST_TIMEOUTS, Some(idle)),
        Purpose::Write => (idle * REQUEST_TIMEOUTS, None),
        Purpose::ReadPack => (idle * PACK_TIMEOUTS, Some(idle)),
        Purpose::WritePack => (idle * PACK_TIMEOUTS, None),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::variables::tests::variables;

    #[test]
    fn the_timeout_is_a_duration() {
        let timeout = |text: &str| idle_timeout(&variables(&format!("{IDLE_TIMEOUT_VARIABLE}={text}")));
        assert_eq!(timeout("").unwrap(), IDLE_TIMEOUT);
        assert_eq!(timeout("250ms").unwrap(), Duration::from_millis(250));
        for wrong in ["0", "soon"] {
            assert!(timeout(wrong).unwrap_err().to_string().contains(IDLE_TIMEOUT_VARIABLE), "{wrong}");
        }
    }
}
