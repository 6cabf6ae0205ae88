//! The environment variables that configure object stores, under the names that `object_store` has for them.

use std::{
    collections::BTreeMap,
    env,
    process::{Command, Stdio},
    sync::LazyLock,
};

use super::remote_url::Service;

/// The variable that names the source of credentials.
pub(super) const CREDENTIALS: &str = "GENOMDB_FILES_CREDENTIALS";
/// The variables with the endpoint of S3; the first one counts.
const S3_ENDPOINTS: [&str; 3] = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT"];
const AZURE_ENDPOINTS: [&str; 2] = ["AZURE_STORAGE_ENDPOINT", "AZURE_ENDPOINT"];
const PREFIXES: [&str; 3] = ["AWS_", "GOOGLE_", "AZURE_"];

/// Names that the tools of a cloud or htslib use, and the variables that they stand for.
const ALIASES: [(&str, &str); 6] = [
    ("AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_ACCOUNT_NAME"),
    ("AZURE_STORAGE_KEY", "AZURE_STORAGE_ACCOUNT_KEY"),
    ("CLOUDSDK_AUTH_ACCESS_TOKEN", "GOOGLE_BEARER_TOKEN"),
    ("GOOGLE_OAUTH_ACCESS_TOKEN", "GOOGLE_BEARER_TOKEN"),
    ("GCS_OAUTH_TOKEN", "GOOGLE_BEARER_TOKEN"),
    ("GCS_REQUESTER_PAYS_PROJECT", "GOOGLE_CLOUD_QUOTA_PROJECT"),
];

/// The variables that are not empty. Compose and CI systems pass an empty one for a missing secret.
#[derive(Clone)]
pub(super) struct Variables(BTreeMap<String, String>);

impl Variables {
    pub(super) fn of_process() -> Self {
        static OF_PROFILE: LazyLock<Option<String>> = LazyLock::new(endpoint_of_profile);
        let texts =
            env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        let mut all = Self::new(texts);
        if all.get(CREDENTIALS) == Some("aws-cli")
            && all.s3_endpoint().is_none()
            && all.get("AWS_ACCESS_KEY_ID").is_none()
        {
            all.add("AWS_ENDPOINT", OF_PROFILE.clone());
        }
        all
    }

    pub(super) fn new(variables: impl IntoIterator<Item = (String, String)>) -> Self {
        // A secret of Kubernetes often ends with the line feed of its file.
        let variables = variables
            .into_iter()
            .map(|(name, value)| (name, value.trim_end_matches(['\r', '\n']).to_owned()));
        let mut all = Self(variables.filter(|(_, value)| !value.is_empty()).collect());
        let has_google_key = all.0.keys().any(|name| {
            name.starts_with("GOOGLE_SERVICE_ACCOUNT") || name == "GOOGLE_APPLICATION_CREDENTIALS"
        });
        // A token that was exported for another program expires within an hour, and a key does not.
        for (alias, name) in
            ALIASES.iter().filter(|(_, name)| !has_google_key || *name != "GOOGLE_BEARER_TOKEN")
        {
            all.add(name, all.0.get(*alias).cloned());
        }
        if let Some(text) = all.0.get("AZURE_STORAGE_CONNECTION_STRING").cloned() {
            all.add_connection_string(&text);
        }
        all
    }

    /// Sets a variable, unless it has a value.
    fn add(&mut self, name: &str, value: Option<String>) {
        if let Some(value) = value {
            self.0.entry(name.to_owned()).or_insert(value);
        }
    }

    fn add_connection_string(&mut self, text: &str) {
        let field = |wanted: &str| {
            let mut pairs = text.split(';').filter_map(|pair| pair.trim().split_once('='));
            pairs.find(|(name, _)| name.eq_ignore_ascii_case(wanted)).map(|(_, value)| value.to_owned())
        };
        let of_endpoint =
            || Some(field("BlobEndpoint")?.split_once("://")?.1.split(['.', '/']).next()?.to_owned());
        let Some(account) = field("AccountName").or_else(of_endpoint) else { return };
        if self.get("AZURE_STORAGE_ACCOUNT_NAME").is_some_and(|own| own != account) {
            return;
        }
        let endpoint = field("BlobEndpoint")
            .or_else(|| Some(format!("https://{account}.blob.{}", field("EndpointSuffix")?)));
        let endpoint = endpoint.map(|url| url.trim_end_matches('/').to_owned());
        // An endpoint also takes the requests for the URLs of other accounts.
        self.add("AZURE_STORAGE_ENDPOINT", endpoint.filter(|url| !url.ends_with(".blob.core.windows.net")));
        self.add("AZURE_STORAGE_ACCOUNT_NAME", Some(account));
        self.add("AZURE_STORAGE_ACCOUNT_KEY", field("AccountKey"));
        self.add("AZURE_STORAGE_SAS_TOKEN", field("SharedAccessSignature"));
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    pub(super) fn s3_endpoint(&self) -> Option<&str> {
        S3_ENDPOINTS.iter().find_map(|name| self.get(name))
    }

    pub(super) fn has_endpoint(&self, service: Service) -> bool {
        match service {
            Service::S3 => self.s3_endpoint().is_some(),
            Service::Azure => AZURE_ENDPOINTS.iter().any(|name| self.get(name).is_some()),
            Service::Google | Service::Web => false,
        }
    }

    pub(super) fn remove_endpoints(&mut self) {
        self.remove(S3_ENDPOINTS.into_iter().chain(AZURE_ENDPOINTS));
    }

    pub(super) fn remove<'a>(&mut self, names: impl IntoIterator<Item = &'a str>) {
        names.into_iter().for_each(|name| drop(self.0.remove(name)));
    }

    /// Returns those that may be settings of `object_store`.
    pub(super) fn settings(&self) -> impl Iterator<Item = (String, String)> {
        let own = self.0.iter().filter(|(name, _)| PREFIXES.iter().any(|prefix| name.starts_with(prefix)));
        own.map(|(name, value)| (name.to_ascii_lowercase(), value.clone()))
    }
}

/// Returns the `endpoint_url` of the profile of the AWS command line.
fn endpoint_of_profile() -> Option<String> {
    let output =
        Command::new("aws").args(["configure", "get", "endpoint_url"]).stdin(Stdio::null()).output().ok()?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned()).filter(|url| url.starts_with("http"))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Takes pairs such as `A=1 B=2`.
    pub(in crate::files) fn variables(text: &str) -> Variables {
        let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
        Variables::new(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())))
    }

    #[test]
    fn the_forms_of_an_account_of_azure() {
        let names = ["ACCOUNT_NAME", "ACCOUNT_KEY", "SAS_TOKEN", "ENDPOINT"];
        for (given, expected) in [
            ("ACCOUNT=a AZURE_STORAGE_KEY=k", "a k - -"),
            ("CONNECTION_STRING=AccountName=a;AccountKey=k==;EndpointSuffix=core.windows.net", "a k== - -"),
            ("CONNECTION_STRING=AccountName=a;EndpointSuffix=example", "a - - https://a.blob.example"),
            (
                "CONNECTION_STRING=BlobEndpoint=https://a.example/;SharedAccessSignature=s=1",
                "a - s=1 https://a.example",
            ),
            ("CONNECTION_STRING=AccountName=a;AccountKey=k AZURE_STORAGE_ACCOUNT=b", "b - - -"),
        ] {
            let all = variables(&format!("AZURE_STORAGE_{given}"));
            let found = names.map(|name| all.get(&format!("AZURE_STORAGE_{name}")).unwrap_or("-"));
            assert_eq!(found.join(" "), expected, "{given}");
        }
    }
}
