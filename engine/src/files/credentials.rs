//! The credentials for object stores. By default only those in the environment are used, so that a query never acts
//! with the rights of its machine unless the user requests that.

use std::{
    fmt, io,
    marker::PhantomData,
    process::{Command, Stdio},
    sync::Arc,
    time::{Duration, SystemTime},
};

use arrow::compute::kernels::cast_utils::string_to_timestamp_nanos;
use async_trait::async_trait;
use object_store::{CredentialProvider, aws::AwsCredential};
use reqwest::header::AUTHORIZATION;
use serde::Deserialize;
use tokio::sync::Mutex;

use super::{
    refusal::innermost,
    remote_url::Service,
    variables::{CREDENTIALS, Variables},
};

const CONTAINER_URI: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI";

/// The sets of variables that hold credentials.
const IN_ENVIRONMENT: [(Service, &[&str]); 16] = [
    (Service::S3, &["AWS_ACCESS_KEY_ID"]),
    (Service::S3, &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"]),
    (Service::S3, &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"]),
    (Service::S3, &[CONTAINER_URI, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"]),
    (Service::Google, &["GOOGLE_SERVICE_ACCOUNT"]),
    (Service::Google, &["GOOGLE_SERVICE_ACCOUNT_PATH"]),
    (Service::Google, &["GOOGLE_SERVICE_ACCOUNT_KEY"]),
    (Service::Google, &["GOOGLE_APPLICATION_CREDENTIALS"]),
    (Service::Google, &["GOOGLE_BEARER_TOKEN"]),
    (Service::Azure, &["AZURE_STORAGE_ACCOUNT_KEY"]),
    (Service::Azure, &["AZURE_STORAGE_ACCESS_KEY"]),
    (Service::Azure, &["AZURE_STORAGE_SAS_KEY"]),
    (Service::Azure, &["AZURE_STORAGE_SAS_TOKEN"]),
    (Service::Azure, &["AZURE_STORAGE_TOKEN"]),
    (Service::Azure, &["AZURE_CLIENT_SECRET", "AZURE_CLIENT_ID", "AZURE_TENANT_ID"]),
    (Service::Azure, &["AZURE_FEDERATED_TOKEN_FILE", "AZURE_CLIENT_ID", "AZURE_TENANT_ID"]),
];

/// The source of the credentials of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Credentials {
    /// Requests are not signed, which suffices for public files.
    None,
    /// The variables of the environment.
    Environment,
    /// The role of the machine, or the default login of `gcloud`.
    Machine,
    Exported(Exporter),
    /// Those that were chosen cannot be read, for this reason.
    Unusable(String),
}

impl Credentials {
    pub(super) fn choose(service: Service, variables: &Variables) -> io::Result<Self> {
        let fallback = match variables.get(CREDENTIALS) {
            None | Some("environment") => Self::None,
            Some("machine") if service != Service::Web => Self::Machine,
            Some("aws-cli") if service == Service::S3 => Self::Exported(Exporter::AwsCli),
            Some("aws-cli" | "machine") => Self::None,
            Some(other) => {
                let message = format!("{CREDENTIALS} must be environment, aws-cli or machine, not `{other}`");
                return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
            }
        };
        let is_complete = |names: &[&str]| names.iter().all(|name| variables.get(name).is_some());
        if IN_ENVIRONMENT.iter().any(|(known, names)| *known == service && is_complete(names)) {
            return Ok(Self::Environment);
        }
        Ok(variables.get(CONTAINER_URI).filter(|_| service == Service::S3).map_or(fallback, |url| {
            let token = variables.get("AWS_CONTAINER_AUTHORIZATION_TOKEN").map(str::to_owned);
            Self::Exported(Exporter::Container { url: url.to_owned(), token })
        }))
    }

    /// Returns the names of the variables that hold credentials.
    pub(super) fn variables(service: Service) -> impl Iterator<Item = &'static str> {
        IN_ENVIRONMENT
            .iter()
            .filter(move |(own, _)| *own == service)
            .flat_map(|(_, names)| names.iter().copied())
    }

    /// Returns a provider that fails, if `object_store` must not look for credentials. It signs writes to Google in spite
    /// of `skip_signature`, and would take the role of the machine or the login of `gcloud` for them.
    pub(super) fn refusing<T>(&self) -> Option<Arc<Refusing<T>>> {
        match self {
            Self::None => Some(Arc::new(Refusing(None, PhantomData))),
            Self::Unusable(reason) => Some(Arc::new(Refusing(Some(reason.clone()), PhantomData))),
            _ => None,
        }
    }
}

#[derive(Debug)]
pub(super) struct Refusing<T>(Option<String>, PhantomData<T>);

#[async_trait]
impl<T: fmt::Debug + Send + Sync> CredentialProvider for Refusing<T> {
    type Credential = T;

    async fn get_credential(&self) -> object_store::Result<Arc<T>> {
        Err(match &self.0 {
            Some(reason) => object_store::Error::Generic { store: "", source: reason.as_str().into() },
            None => {
                object_store::Error::Unauthenticated { path: String::new(), source: "no credentials".into() }
            }
        })
    }
}

/// A source of temporary credentials for S3 that `object_store` lacks.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
pub(super) enum Exporter {
    /// The AWS command line, which knows profiles and single sign-on.
    AwsCli,
    /// The agent of a container, whose token is not in a file.
    #[debug("Container")]
    Container { url: String, token: Option<String> },
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Exported {
    access_key_id: String,
    secret_access_key: String,
    #[serde(alias = "Token")]
    session_token: Option<String>,
    expiration: Option<String>,
}

impl Exported {
    /// Returns the time at which the exporter is asked again.
    fn renewal(&self) -> SystemTime {
        const REUSED_MAX: Duration = Duration::from_mins(5);
        let now = SystemTime::now();
        let end = self.expiration.as_deref().and_then(|text| string_to_timestamp_nanos(text).ok());
        let end =
            end.map(|nanoseconds| SystemTime::UNIX_EPOCH + Duration::from_nanos(nanoseconds.unsigned_abs()));
        now + end.map_or(REUSED_MAX, |end| (end.duration_since(now).unwrap_or_default() / 2).min(REUSED_MAX))
    }
}

impl Exporter {
    const TIMEOUT: Duration = Duration::from_secs(5);

    async fn export(&self) -> Result<Exported, String> {
        let json = match self {
            Self::AwsCli => {
                let mut command = Command::new("aws");
                command.args(["configure", "export-credentials", "--format", "process"]).stdin(Stdio::null());
                let output = tokio::task::spawn_blocking(move || command.output()).await;
                let output = output.map_err(io::Error::other).flatten().map_err(|error| error.to_string())?;
                if !output.status.success() {
                    return Err(String::from_utf8_lossy(&output.stderr).trim().to_owned());
                }
                output.stdout.into()
            }
            Self::Container { url, token } => {
                let response = async {
                    let client = reqwest::Client::builder().no_proxy().timeout(Self::TIMEOUT);
                    let client = if url.starts_with("http:") { client.tls_certs_only([]) } else { client };
                    let request = client.build()?.get(url);
                    let request =
                        token.iter().fold(request, |request, token| request.header(AUTHORIZATION, token));
                    request.send().await?.error_for_status()?.bytes().await
                };
                response.await.map_err(|error| innermost(&error.without_url()))?
            }
        };
        serde_json::from_slice(&json).map_err(|_| "it gave no credentials".to_owned())
    }
}

#[async_trait]
impl CredentialProvider for Exporter {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        static LAST: Mutex<Option<(Exporter, SystemTime, Arc<AwsCredential>)>> = Mutex::const_new(None);
        let mut last = LAST.lock().await;
        if let Some((.., known)) =
            last.as_ref().filter(|(own, end, _)| own == self && SystemTime::now() < *end)
        {
            return Ok(Arc::clone(known));
        }
        let exported = self.export().await.map_err(|cause| {
            let what = match self {
                Self::AwsCli => "`aws configure export-credentials`",
                Self::Container { .. } => "the request for the credentials of the container",
            };
            object_store::Error::Generic { store: "S3", source: format!("{what} failed: {cause}").into() }
        })?;
        let renewal = exported.renewal();
        let Exported { access_key_id: key_id, secret_access_key: secret_key, session_token: token, .. } =
            exported;
        let credential = Arc::new(AwsCredential { key_id, secret_key, token });
        *last = Some((self.clone(), renewal, Arc::clone(&credential)));
        Ok(credential)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::variables::tests::variables;

    #[test]
    fn only_the_environment_counts_by_default() {
        for (service, given, expected) in [
            (Service::S3, "AWS_ACCESS_KEY_ID=x", Some(Credentials::Environment)),
            (Service::S3, "AWS_ACCESS_KEY_ID= AWS_SECRET_ACCESS_KEY=", Some(Credentials::None)),
            (Service::S3, "AWS_PROFILE=x AZURE_STORAGE_TOKEN=x", Some(Credentials::None)),
            (Service::S3, "AWS_WEB_IDENTITY_TOKEN_FILE=x", Some(Credentials::None)),
            (Service::S3, "AWS_WEB_IDENTITY_TOKEN_FILE=x AWS_ROLE_ARN=x", Some(Credentials::Environment)),
            (Service::Google, "AWS_ACCESS_KEY_ID=x", Some(Credentials::None)),
            (Service::Google, "GCS_OAUTH_TOKEN=x", Some(Credentials::Environment)),
            (Service::Azure, "AZURE_CLIENT_SECRET=x AZURE_CLIENT_ID=x", Some(Credentials::None)),
            (Service::Azure, "AZURE_STORAGE_SAS_TOKEN=x", Some(Credentials::Environment)),
            (Service::S3, "GENOMDB_FILES_CREDENTIALS=aws-cli", Some(Credentials::Exported(Exporter::AwsCli))),
            (Service::Google, "GENOMDB_FILES_CREDENTIALS=machine", Some(Credentials::Machine)),
            (Service::S3, "GENOMDB_FILES_CREDENTIALS=all", None),
        ] {
            assert_eq!(Credentials::choose(service, &variables(given)).ok(), expected, "{given}");
        }
    }
}
