//! `/v1/login`: the server passes the requests of the web UI and the shell on to the provider, so that these need neither
//! its address nor the client's secret.

use axum::{
    Json,
    body::Bytes,
    extract::State,
    http::{HeaderMap, HeaderName, StatusCode, header},
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::{Oidc, Rejection, provider::Endpoints};
use crate::http::{App, openapi::Operating, problem::Problem, request_body};

/// The values with which a browser begins a login.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::http) struct LoginSettings {
    authorization_endpoint: Option<String>,
    client_id: String,
    scope: String,
}

/// A login that a person confirms in any browser (RFC 8628).
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub(in crate::http) struct DeviceLogin {
    device_code: String,
    user_code: String,
    #[serde(alias = "verification_url")]
    verification_uri: String,
    verification_uri_complete: Option<String>,
    /// Seconds until the codes expire.
    expires_in: u64,
    /// Seconds between two requests for the token.
    interval: Option<u64>,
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

impl Oidc {
    fn scope(&self) -> &str {
        self.0.settings.scope.as_deref().unwrap_or("openid profile offline_access")
    }

    async fn relay(
        &self,
        endpoint: fn(&Endpoints) -> &Option<String>,
        fields: &[(&str, &str)],
    ) -> Result<Value, Problem> {
        let known = self.0.known(true).await.map_err(down)?;
        let endpoint = endpoint(&known.endpoints).as_ref();
        let endpoint = endpoint
            .ok_or_else(|| Problem::not_found("the identity provider does not offer this way to log in"))?;
        let response = self.0.post(endpoint, fields).await.map_err(down)?;
        let text = |name| response.get(name).and_then(Value::as_str);
        let Some(error) = text("error") else { return Ok(response) };
        let code = ["authorization_pending", "slow_down"].into_iter().find(|code| *code == error);
        let detail = format!("the identity provider refuses: {}", text("error_description").unwrap_or(error));
        Err(Problem::new(StatusCode::BAD_REQUEST, code.unwrap_or("login_refused"), detail))
    }
}

/// Shows where a browser logs in; 404 without single sign-on.
#[utoipa::path(
    get, path = "/v1/login", tag = "tokens",
    responses((status = 200, description = "The values for the request to the provider.", body = LoginSettings), Operating),
)]
pub(in crate::http) async fn login_settings(State(app): State<App>) -> Result<Json<LoginSettings>, Problem> {
    let oidc = of(&app)?;
    let authorization_endpoint =
        oidc.0.known(true).await.map_err(down)?.endpoints.authorization_endpoint.clone();
    Ok(Json(LoginSettings {
        authorization_endpoint,
        client_id: oidc.0.settings.client_id.clone(),
        scope: oidc.scope().to_owned(),
    }))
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
    let fields = [("scope", oidc.scope()), ("prompt", "consent")];
    let response = oidc.relay(|all| &all.device_authorization_endpoint, &fields).await?;
    serde_json::from_value(response).map(unstored).map_err(|error| down(error.to_string()))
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
    let fields = match &proof {
        LoginProof { code: Some(code), code_verifier: Some(verifier), redirect_uri: Some(uri), .. } => {
            vec![
                ("grant_type", "authorization_code"),
                ("code", code),
                ("code_verifier", verifier),
                ("redirect_uri", uri),
            ]
        }
        LoginProof { device_code: Some(code), .. } => {
            vec![("grant_type", "urn:ietf:params:oauth:grant-type:device_code"), ("device_code", code)]
        }
        LoginProof { refresh_token: Some(token), .. } => {
            vec![("grant_type", "refresh_token"), ("refresh_token", token)]
        }
        _ => {
            return Err(Problem::bad_request(
                "a login needs `code`, `code_verifier` and `redirect_uri`, or `device_code`, or `refresh_token`",
            ));
        }
    };
    let response = oidc.relay(|all| &all.token_endpoint, &fields).await?;
    let text = |name| response.get(name).and_then(Value::as_str).map(str::to_owned);
    let token = text("id_token").or_else(|| text("access_token")).unwrap_or_default();
    let claims = oidc.verify(&token).await.map_err(|rejection| match rejection {
        Rejection::NoKeys(reason) => down(reason),
        invalid => Problem::new(StatusCode::BAD_REQUEST, "login_refused", invalid.to_string()),
    })?;
    let expires_in =
        claims.expires.duration_since(std::time::SystemTime::now()).unwrap_or_default().as_secs();
    Ok(unstored(LoginToken {
        token,
        expires_in,
        refresh_token: text("refresh_token").or(proof.refresh_token),
    }))
}
