//! `/v1/login`: the server passes the requests of the web UI and the shell on to the provider, so that these need neither
//! its address nor the client's secret.

use axum::{
    Json,
    body::Bytes,
    extract::State,
    http::{HeaderMap, HeaderName, StatusCode, header},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::{Oidc, Rejection, client::Registration, provider::Discovery};
use crate::{
    http::{App, openapi::Operating, problem::Problem, request_body},
    sessions::random_name,
};

const SCOPES: [&str; 3] = ["openid", "profile", "offline_access"];
/// The steps of a login may reach different nodes, so the client carries its state. A device code that begins with this
/// mark has its verifier (RFC 7636) before the next tilde.
const WITH_VERIFIER: &str = "pkce~";
/// A refresh token that begins with this mark belongs to the client for devices.
const OF_DEVICE: &str = "device~";

/// The values with which a browser begins a login.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::http) struct LoginSettings {
    authorization_endpoint: Option<String>,
    client_id: String,
    scope: String,
}

/// A login that a person confirms in any browser (RFC 8628).
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::http) struct DeviceLogin {
    device_code: String,
    user_code: String,
    verification_uri: String,
    verification_uri_complete: Option<String>,
    /// Seconds until the codes expire.
    expires_in: u64,
    /// Seconds between two requests for the token.
    interval: Option<u64>,
}

impl DeviceLogin {
    /// Google and the first version of Entra write `verification_url`, and the latter has its numbers in strings.
    fn new(response: &Value, prefix: &str) -> Option<Self> {
        let text = |name| Some(response.get(name)?.as_str()?.to_owned());
        let number = |name| response.get(name)?.as_u64().or_else(|| text(name)?.parse().ok());
        Some(Self {
            device_code: format!("{prefix}{}", text("device_code")?),
            user_code: text("user_code")?,
            verification_uri: text("verification_uri").or_else(|| text("verification_url"))?,
            verification_uri_complete: text("verification_uri_complete"),
            expires_in: number("expires_in")?,
            interval: number("interval"),
        })
    }
}

/// The proof of a login: `code` with its `code_verifier` and `redirect_uri`, a `device_code`, or a `refresh_token`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(in crate::http) struct LoginProof {
    code: Option<String>,
    code_verifier: Option<String>,
    redirect_uri: Option<String>,
    device_code: Option<String>,
    refresh_token: Option<String>,
}

/// The token of a login.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::http) struct LoginToken {
    /// The value for `Authorization: Bearer`.
    token: String,
    /// Seconds until it expires.
    expires_in: u64,
    refresh_token: Option<String>,
}

type Unstored<T> = ([(HeaderName, &'static str); 1], Json<T>);

fn unstored<T>(value: T) -> Unstored<T> {
    ([(header::CACHE_CONTROL, "no-store")], Json(value))
}

fn of(app: &App) -> Result<&Oidc, Problem> {
    app.oidc.as_ref().ok_or_else(|| Problem::not_found("this server has no single sign-on"))
}

fn down(reason: String) -> Problem {
    Problem::unavailable(format!("the identity provider does not answer: {reason}"))
}

fn refused(detail: String) -> Problem {
    Problem::new(StatusCode::BAD_REQUEST, "login_refused", detail)
}

impl Discovery {
    fn has_scope(&self, scope: &str) -> bool {
        self.scopes_supported
            .as_ref()
            .is_none_or(|all| scope == "openid" || all.iter().any(|own| own == scope))
    }
}

impl Oidc {
    fn scope(&self, discovery: &Discovery) -> String {
        let supported =
            || Vec::from_iter(SCOPES.into_iter().filter(|scope| discovery.has_scope(scope))).join(" ");
        self.0.settings.scope.clone().unwrap_or_else(supported)
    }

    fn client(&self, is_of_device: bool) -> &Registration {
        self.0.device.as_ref().filter(|_| is_of_device).unwrap_or(&self.0.browser)
    }

    async fn relay(
        &self,
        is_of_device: bool,
        endpoint: Option<&str>,
        fields: &[(&str, &str)],
    ) -> Result<Value, Problem> {
        let endpoint = endpoint
            .ok_or_else(|| Problem::not_found("the identity provider does not offer this way to log in"))?;
        let response = self.0.post(self.client(is_of_device), endpoint, fields).await.map_err(down)?;
        let text = |name| response.get(name).and_then(Value::as_str);
        let Some(error) = text("error") else { return Ok(response) };
        let reason =
            text("error_description").map_or_else(|| error.to_owned(), |text| format!("{text} ({error})"));
        let detail = format!("the identity provider refuses: {reason}");
        Err(match ["authorization_pending", "slow_down"].into_iter().find(|code| *code == error) {
            Some(code) => Problem::new(StatusCode::BAD_REQUEST, code, detail),
            None => refused(detail),
        })
    }
}

impl LoginProof {
    /// Returns whether the login is that of a device, and the form for the provider.
    fn form(&self) -> Option<(bool, Vec<(&str, &str)>)> {
        Some(match self {
            Self { code: Some(code), code_verifier: Some(verifier), redirect_uri: Some(uri), .. } => {
                let grant = ("grant_type", "authorization_code");
                (false, vec![grant, ("code", code), ("code_verifier", verifier), ("redirect_uri", uri)])
            }
            Self { device_code: Some(code), .. } => {
                let grant = ("grant_type", "urn:ietf:params:oauth:grant-type:device_code");
                match code.strip_prefix(WITH_VERIFIER).and_then(|rest| rest.split_once('~')) {
                    Some((verifier, code)) => {
                        (true, vec![grant, ("device_code", code), ("code_verifier", verifier)])
                    }
                    None => (true, vec![grant, ("device_code", code)]),
                }
            }
            Self { refresh_token, .. } => {
                let token = refresh_token.as_deref()?;
                let own = token.strip_prefix(OF_DEVICE);
                (
                    own.is_some(),
                    vec![("grant_type", "refresh_token"), ("refresh_token", own.unwrap_or(token))],
                )
            }
        })
    }
}

/// Shows where a browser logs in; 404 without single sign-on.
#[utoipa::path(
    get, path = "/v1/login", tag = "tokens",
    responses((status = 200, description = "The values for the request to the provider.", body = LoginSettings), Operating),
)]
pub(in crate::http) async fn login_settings(State(app): State<App>) -> Result<Json<LoginSettings>, Problem> {
    let oidc = of(&app)?;
    let known = oidc.0.known(true).await.map_err(down)?;
    // Google lacks the scope, and gives a refresh token for these parameters. Other providers ignore them.
    let authorization_endpoint = known.discovery.authorization_endpoint.clone().map(|url| {
        let separator = if url.contains('?') { '&' } else { '?' };
        match known.discovery.has_scope("offline_access") {
            true => url,
            false => format!("{url}{separator}access_type=offline&prompt=consent"),
        }
    });
    let (client_id, scope) = (oidc.0.browser.id.clone(), oidc.scope(&known.discovery));
    Ok(Json(LoginSettings { authorization_endpoint, client_id, scope }))
}

/// Begins the login of a program without a browser.
#[utoipa::path(
    post, path = "/v1/login/device", tag = "tokens",
    responses((status = 200, description = "The codes.", body = DeviceLogin), Operating),
)]
pub(in crate::http) async fn begin_device_login(
    State(app): State<App>,
) -> Result<Unstored<DeviceLogin>, Problem> {
    let oidc = of(&app)?;
    let discovery = &oidc.0.known(true).await.map_err(down)?.discovery;
    let (scope, verifier) = (oidc.scope(discovery), random_name() + &random_name());
    let challenge = URL_SAFE_NO_PAD.encode(digest(&SHA256, verifier.as_bytes()));
    let (mut fields, mut prefix) = (vec![("scope", scope.as_str()), ("prompt", "consent")], String::new());
    if discovery.code_challenge_methods_supported.iter().flatten().any(|method| method == "S256") {
        fields.extend([("code_challenge", challenge.as_str()), ("code_challenge_method", "S256")]);
        prefix = format!("{WITH_VERIFIER}{verifier}~");
    }
    let response = oidc.relay(true, discovery.device_authorization_endpoint.as_deref(), &fields).await?;
    DeviceLogin::new(&response, &prefix)
        .map(unstored)
        .ok_or_else(|| down("its response lacks the codes".to_owned()))
}

/// Completes or renews a login. Until a person has confirmed a device's login, the error has the code
/// `authorization_pending` or `slow_down`.
#[utoipa::path(
    post, path = "/v1/login/token", tag = "tokens", request_body = LoginProof,
    responses((status = 200, description = "The token.", body = LoginToken), Operating),
)]
pub(in crate::http) async fn login_token(
    State(app): State<App>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Unstored<LoginToken>, Problem> {
    let (oidc, proof): (_, LoginProof) = (of(&app)?, request_body::json(&headers, &body)?);
    let (is_of_device, fields) = proof.form().ok_or_else(|| {
        Problem::bad_request(
            "a login needs `code`, `code_verifier` and `redirect_uri`, or `device_code`, or `refresh_token`",
        )
    })?;
    let known = oidc.0.known(true).await.map_err(down)?;
    let response = oidc.relay(is_of_device, known.discovery.token_endpoint.as_deref(), &fields).await?;
    let text = |name| response.get(name).and_then(Value::as_str);
    let token = text("id_token").or_else(|| text("access_token")).unwrap_or_default().to_owned();
    let verified = oidc.verify(&token).await.map_err(|rejection| match rejection {
        Rejection::NoKeys(reason) => down(reason),
        invalid if text("id_token").is_some() => refused(invalid.to_string()),
        invalid => refused(format!("the identity provider gave only an access token, and {invalid}")),
    })?;
    // Later requests carry only the token, and find the groups in the catalog.
    if let Some(access_token) = text("access_token")
        && let Some(claims) = verified.completed(&oidc.0, access_token).await
    {
        app.node.log_in(&claims).await.map_err(|error| Problem::of_statement(&error, ""))?;
    }
    let mark = if is_of_device && oidc.0.device.is_some() { OF_DEVICE } else { "" };
    Ok(unstored(LoginToken {
        token,
        expires_in: verified
            .claims
            .expires
            .duration_since(std::time::SystemTime::now())
            .unwrap_or_default()
            .as_secs(),
        refresh_token: text("refresh_token").map(|token| format!("{mark}{token}")).or(proof.refresh_token),
    }))
}
