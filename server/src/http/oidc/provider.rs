//! The requests to an OpenID provider. While it is down, the last keys stay in use.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

use jsonwebtoken::{DecodingKey, Header, jwk::Jwk};
use parking_lot::Mutex;
use reqwest::{Certificate, Client, RequestBuilder, StatusCode, header, redirect};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;
use url::{Host, Url};

use super::{OidcSettings, client::Registration};

const TIMEOUT: Duration = Duration::from_secs(5);
/// The time between two reads of the keys, and the shortest one for tokens whose key is unknown: anybody can send those.
const READ_EVERY: Duration = Duration::from_secs(300);
const READ_PAUSE: Duration = Duration::from_secs(1);
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// The most logins that wait for the provider.
const RELAYED_MAX: usize = 32;

#[derive(derive_more::Debug)]
#[debug("Provider {{ settings: {settings:?}, .. }}")]
pub(super) struct Provider {
    pub(super) settings: OidcSettings,
    pub(super) browser: Registration,
    /// The client for devices, if that is another one.
    pub(super) device: Option<Registration>,
    client: Client,
    known: Mutex<Option<Arc<Known>>>,
    /// The start and the outcome of the last read; held during a read.
    read: tokio::sync::Mutex<Option<(Instant, Result<(), String>)>>,
    relayed: tokio::sync::Semaphore,
}

pub(super) struct Known {
    pub(super) discovery: Discovery,
    keys: Arc<[Key]>,
}

/// The parts of the discovery document that are used.
#[derive(Deserialize)]
pub(super) struct Discovery {
    issuer: String,
    jwks_uri: String,
    pub(super) authorization_endpoint: Option<String>,
    pub(super) token_endpoint: Option<String>,
    pub(super) device_authorization_endpoint: Option<String>,
    userinfo_endpoint: Option<String>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
    pub(super) scopes_supported: Option<Vec<String>>,
    pub(super) code_challenge_methods_supported: Option<Vec<String>>,
}

pub(super) struct Key {
    id: Option<String>,
    algorithm: Option<Value>,
    pub(super) key: DecodingKey,
}

impl Key {
    /// Returns a key for signatures; keys of other uses and unknown types are left out.
    fn of(json: &Value) -> Option<Self> {
        let jwk =
            Jwk::deserialize(json).ok().filter(|_| json.get("use").is_none_or(|purpose| purpose == "sig"))?;
        Some(Self {
            key: DecodingKey::from_jwk(&jwk).ok()?,
            id: jwk.common.key_id,
            algorithm: json.get("alg").cloned(),
        })
    }

    pub(super) fn fits(&self, header: &Header) -> bool {
        self.key.family() == header.alg.family()
            && (header.kid.is_none() || header.kid == self.id)
            && self
                .algorithm
                .as_ref()
                .is_none_or(|own| serde_json::to_value(header.alg).is_ok_and(|used| used == *own))
    }
}

/// Refuses a URL whose responses somebody on the way could change.
fn protected(text: &str) -> Result<Url, String> {
    let is_local = |url: &Url| match url.host() {
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        name => name == Some(Host::Domain("localhost")),
    };
    let url = Url::parse(text)
        .ok()
        .filter(|url| url.scheme() == "https" || url.scheme() == "http" && is_local(url));
    url.ok_or_else(|| format!("`{text}` is neither an https URL nor on this machine"))
}

fn cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}

impl Provider {
    pub(super) fn new(settings: OidcSettings) -> Result<Self, String> {
        let read = |path: &Path| {
            std::fs::read_to_string(path)
                .map_err(|error| format!("cannot read `{}`: {error}", path.display()))
        };
        let register = |id: &String, file: &Option<PathBuf>| {
            let secret = file.as_deref().map(read).transpose()?.map(|text| text.trim().to_owned());
            Ok::<_, String>(Registration { id: id.clone(), secret })
        };
        let browser = register(&settings.client_id, &settings.client_secret_file)?;
        let device = match (&settings.device_client_id, &settings.device_client_secret_file) {
            (None, Some(_)) => return Err("`device_client_secret_file` needs `device_client_id`".to_owned()),
            (id, file) => id.as_ref().map(|id| register(id, file)).transpose()?,
        };
        #[expect(deprecated, reason = "the alternative is a second cryptographic library beside ring")]
        let _installed_before = tokio_rustls::rustls::crypto::ring::default_provider().install_default();
        let mut client = Client::builder().redirect(redirect::Policy::none()).timeout(TIMEOUT);
        if protected(&settings.issuer)?.scheme() == "http" {
            client = client.no_proxy().tls_certs_only([]);
        } else if let Some(pem) = settings.ca_file.as_deref().map(read).transpose()? {
            client = client
                .tls_certs_only(Certificate::from_pem_bundle(pem.as_bytes()).map_err(|error| cause(&error))?);
        }
        let (client, relayed) =
            (client.build().map_err(|error| cause(&error))?, tokio::sync::Semaphore::new(RELAYED_MAX));
        Ok(Self {
            settings,
            browser,
            device,
            client,
            known: Mutex::default(),
            read: tokio::sync::Mutex::default(),
            relayed,
        })
    }

    pub(super) async fn keep_current(&self) {
        loop {
            let read = self.known(false).await;
            if let Err(reason) = &read {
                tracing::warn!(
                    reason,
                    "the keys of the identity provider cannot be read; the last ones stay in use"
                );
            }
            tokio::time::sleep(if read.is_ok() { READ_EVERY } else { READ_EVERY / 10 }).await;
        }
    }

    pub(super) async fn keys(&self, may_be_old: bool) -> Result<Arc<[Key]>, String> {
        Ok(Arc::clone(&self.known(may_be_old).await?.keys))
    }

    /// Returns what the provider has published; unless that `may_be_old`, from a read that begins after this call.
    pub(super) async fn known(&self, may_be_old: bool) -> Result<Arc<Known>, String> {
        if let Some(known) = self.known.lock().clone().filter(|_| may_be_old) {
            return Ok(known);
        }
        let (requested, mut last) = (Instant::now(), self.read.lock().await);
        if last.as_ref().is_none_or(|(began, _)| *began < requested) {
            if let Some((began, _)) = &*last {
                tokio::time::sleep_until((*began + READ_PAUSE).into()).await;
            }
            // A read that is abandoned counts, too.
            let (_, outcome) = last.insert((Instant::now(), Err("no answer".to_owned())));
            *outcome = self.discover().await.map(|known| *self.known.lock() = Some(Arc::new(known)));
        }
        last.iter().try_for_each(|(_, outcome)| outcome.clone())?;
        self.known.lock().clone().ok_or_else(|| "no answer".to_owned())
    }

    async fn discover(&self) -> Result<Known, String> {
        #[derive(Deserialize)]
        struct Keys {
            keys: Vec<Value>,
        }
        let issuer = &self.settings.issuer;
        let document = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let discovery: Discovery = json(self.client.get(document)).await?;
        if discovery.issuer != *issuer {
            return Err(format!("the provider names the issuer `{}`, not `{issuer}`", discovery.issuer));
        }
        discovery.authorization_endpoint.as_deref().map(protected).transpose()?;
        let Keys { keys } = json(self.client.get(protected(&discovery.jwks_uri)?)).await?;
        Ok(Known { discovery, keys: keys.iter().filter_map(Key::of).collect() })
    }

    /// Posts a form in the name of a client; returns the response, which may be an error of OAuth. If the provider accepts
    /// no way of authentication, that is its error for the first.
    pub(super) async fn post(
        &self,
        client: &Registration,
        endpoint: &str,
        fields: &[(&str, &str)],
    ) -> Result<Value, String> {
        let _turn = self.relayed.try_acquire().map_err(|_| "too many logins are under way")?;
        let (known, mut first) = (self.known(true).await?, None);
        for method in client.methods(known.discovery.token_endpoint_auth_methods_supported.as_deref()) {
            let response: Value =
                json(client.post(self.client.post(protected(endpoint)?), method, fields)).await?;
            let error = response.get("error").and_then(Value::as_str);
            if !matches!(error, Some("invalid_client" | "unauthorized_client" | "invalid_request")) {
                return Ok(response);
            }
            first.get_or_insert(response);
        }
        Ok(first.unwrap_or_default())
    }

    /// Returns the claims at the UserInfo endpoint; `None` if there is none, or it does not take the token.
    pub(super) async fn user_info(&self, access_token: &str) -> Result<Option<Value>, String> {
        let known = self.known(true).await?;
        let Some(endpoint) = &known.discovery.userinfo_endpoint else { return Ok(None) };
        let (url, status, body) =
            send(self.client.get(protected(endpoint)?).bearer_auth(access_token)).await?;
        match status {
            _ if status.is_success() => {
                serde_json::from_slice(&body).map_err(|_| format!("`{url}` does not respond in plain JSON"))
            }
            _ if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS => {
                Err(unexpected(&url, status))
            }
            _ => Ok(None),
        }
    }
}

async fn send(request: RequestBuilder) -> Result<(Url, StatusCode, Vec<u8>), String> {
    let mut response =
        request.header(header::ACCEPT, "application/json").send().await.map_err(|error| cause(&error))?;
    let mut body = Vec::new();
    while let Some(chunk) =
        response.chunk().await.map_err(|error| cause(&error))?.filter(|_| body.len() < RESPONSE_BYTES_MAX)
    {
        body.extend_from_slice(&chunk);
    }
    Ok((response.url().clone(), response.status(), body))
}

fn unexpected(url: &Url, status: StatusCode) -> String {
    format!("`{url}` gives an unexpected answer, with status {status}")
}

async fn json<T: DeserializeOwned>(request: RequestBuilder) -> Result<T, String> {
    let (url, status, body) = send(request).await?;
    let parsed = serde_json::from_slice::<Value>(&body).ok();
    let parsed =
        parsed.filter(|own| status.is_success() || status.is_client_error() && own.get("error").is_some());
    parsed.and_then(|own| serde_json::from_value(own).ok()).ok_or_else(|| unexpected(&url, status))
}
