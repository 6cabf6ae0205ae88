//! The credentials for object stores. By default only those in the environment are used, so that a query never acts
//! with the rights of its machine unless the user requests that.

use std::{
    io,
    process::{Command, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use async_trait::async_trait;
use object_store::{CredentialProvider, aws::AwsCredential, gcp::GcpCredential};
use parking_lot::Mutex;
use serde::Deserialize;

use super::remote_url::Service;

const VARIABLE: &str = "GENOMDB_FILES_CREDENTIALS";

/// The sets of variables that hold credentials.
const IN_ENVIRONMENT: [(Service, &[&str]); 16] = [
    (Service::S3, &["AWS_ACCESS_KEY_ID"]),
    (Service::S3, &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"]),
    (Service::S3, &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"]),
    (Service::S3, &["AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"]),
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
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Credentials {
    /// Requests are not signed, which suffices for public files.
    None,
    /// The variables of the environment.
    Environment,
    /// The role of the machine, or the default login of `gcloud`.
    Machine,
    /// The AWS command line, which knows profiles and single sign-on.
    AwsCli,
}

impl Credentials {
    pub(super) fn choose(service: Service, variable: impl Fn(&str) -> Option<String>) -> io::Result<Self> {
        let is_complete = |names: &[&str]| names.iter().all(|name| variable(name).is_some());
        let fallback = match variable(VARIABLE).as_deref() {
            None | Some("" | "environment") => Self::None,
            Some("machine") => Self::Machine,
            Some("aws-cli") if service == Service::S3 => Self::AwsCli,
            Some("aws-cli") => Self::None,
            Some(other) => {
                let message = format!("{VARIABLE} must be environment, aws-cli or machine, not `{other}`");
                return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
            }
        };
        let is_given = IN_ENVIRONMENT.iter().any(|(known, names)| *known == service && is_complete(names));
        Ok(if is_given { Self::Environment } else { fallback })
    }
}

/// Refuses the requests to Google that need credentials. `object_store` 0.14 signs writes in spite of `skip_signature`,
/// and would take the role of the machine or the login of `gcloud` for them.
#[derive(Debug)]
pub(super) struct NoGoogleCredentials;

#[async_trait]
impl CredentialProvider for NoGoogleCredentials {
    type Credential = GcpCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<GcpCredential>> {
        Err(object_store::Error::Unauthenticated {
            path: String::new(),
            source: "no credentials were chosen".into(),
        })
    }
}

/// Gets credentials from `aws configure export-credentials`.
#[derive(Debug)]
pub(super) struct AwsCli;

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Exported {
    access_key_id: String,
    secret_access_key: String,
    session_token: Option<String>,
}

impl AwsCli {
    /// The command renews credentials that have less than 10 minutes left.
    const REUSED_FOR: Duration = Duration::from_mins(5);

    fn export() -> io::Result<Arc<AwsCredential>> {
        static LAST: Mutex<Option<(Instant, Arc<AwsCredential>)>> = Mutex::new(None);
        let mut last = LAST.lock();
        if let Some((_, credential)) = last.as_ref().filter(|(since, _)| since.elapsed() < Self::REUSED_FOR) {
            return Ok(Arc::clone(credential));
        }
        let failed =
            |cause: String| io::Error::other(format!("`aws configure export-credentials` failed: {cause}"));
        let mut command = Command::new("aws");
        command.args(["configure", "export-credentials", "--format", "process"]).stdin(Stdio::null());
        let output = command.output().map_err(|error| failed(error.to_string()))?;
        if !output.status.success() {
            return Err(failed(String::from_utf8_lossy(&output.stderr).trim().to_owned()));
        }
        let Exported { access_key_id: key_id, secret_access_key: secret_key, session_token: token } =
            serde_json::from_slice(&output.stdout)
                .map_err(|_| failed("it printed no credentials".to_owned()))?;
        let credential = Arc::new(AwsCredential { key_id, secret_key, token });
        *last = Some((Instant::now(), Arc::clone(&credential)));
        Ok(credential)
    }
}

#[async_trait]
impl CredentialProvider for AwsCli {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let exported = tokio::task::spawn_blocking(Self::export).await?;
        exported.map_err(|error| object_store::Error::Generic { store: "S3", source: error.into() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_environment_counts_by_default() {
        let choose = |service, variables: &str| {
            let value = |name: &str| {
                variables
                    .split(' ')
                    .find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
                    .map(str::to_owned)
            };
            Credentials::choose(service, value).ok()
        };
        for (service, variables, expected) in [
            (Service::S3, "AWS_ACCESS_KEY_ID=x", Some(Credentials::Environment)),
            (Service::S3, "AWS_PROFILE=x AZURE_STORAGE_TOKEN=x", Some(Credentials::None)),
            (Service::S3, "AWS_WEB_IDENTITY_TOKEN_FILE=x", Some(Credentials::None)),
            (Service::S3, "AWS_WEB_IDENTITY_TOKEN_FILE=x AWS_ROLE_ARN=x", Some(Credentials::Environment)),
            (Service::Google, "AWS_ACCESS_KEY_ID=x", Some(Credentials::None)),
            (Service::Azure, "AZURE_CLIENT_SECRET=x AZURE_CLIENT_ID=x", Some(Credentials::None)),
            (Service::Azure, "AZURE_STORAGE_SAS_TOKEN=x", Some(Credentials::Environment)),
            (Service::S3, "GENOMDB_FILES_CREDENTIALS=aws-cli", Some(Credentials::AwsCli)),
            (Service::Google, "GENOMDB_FILES_CREDENTIALS=machine", Some(Credentials::Machine)),
            (Service::S3, "GENOMDB_FILES_CREDENTIALS=all", None),
        ] {
            assert_eq!(choose(service, variables), expected, "{variables}");
        }
    }
}
