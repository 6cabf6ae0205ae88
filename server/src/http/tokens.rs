//! Tokens: making, listing and revoking them, for admins.

use std::{collections::BTreeMap, time::Duration};

use axum::{
    Extension, Json,
    body::Bytes,
    extract::{Path, State},
    http::{HeaderValue, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use genomdb_engine::{Account, AccountError, Identity, Principal, Role, Token, milliseconds};
use genomdb_formats::text;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{App, openapi::Operating, problem::Problem, request_body::decoded, user};

/// A token to create.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(as = TokenWanted)]
#[serde(deny_unknown_fields)]
pub(super) struct TokenRequest {
    /// Name of the token; lists of queries show it as the user.
    name: String,
    /// Role of the token: `reader`, `writer` or `admin`.
    role: String,
    /// Seconds until the token expires; by default, it is valid until it is revoked.
    expires_in_s: Option<u64>,
    /// The user whose rights the token has; by default, that of its name.
    user: Option<String>,
}

/// A token without its secret.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Token)]
pub(super) struct Shown {
    name: String,
    role: &'static str,
    /// Time of creation, in milliseconds since 1970.
    created_ms: u64,
    expires_ms: Option<u64>,
    expired: bool,
    /// The user for whom the token was made.
    #[serde(skip_serializing_if = "Option::is_none")]
    user: Option<String>,
    /// The settings `query.…` with which the queries of the token begin on this node.
    limits: BTreeMap<String, String>,
}

impl Shown {
    fn of(app: &App, account: &Account, user: Option<String>) -> Self {
        let name = user.as_deref().unwrap_or(&account.name).into();
        Self {
            name: account.name.clone(),
            role: account.role.name(),
            created_ms: milliseconds::since_1970(account.created),
            expires_ms: account.expires.map(milliseconds::since_1970),
            expired: account.is_expired(),
            user,
            limits: user::limits(&app.node, Principal { name, role: account.role }),
        }
    }
}

/// A new token with its secret, which no other response shows.
#[derive(Serialize, ToSchema)]
#[schema(as = TokenMade)]
pub(super) struct Made<'a> {
    #[serde(flatten)]
    shown: Shown,
    token: &'a str,
}

/// Lists all tokens by name, without their secrets.
#[utoipa::path(
    get, path = "/v1/tokens", tag = "tokens",
    responses((status = 200, description = "The tokens, ordered by name.", body = Vec<Shown>), Operating),
)]
pub(super) async fn list(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
) -> Result<Json<Vec<Shown>>, Problem> {
    Problem::unless_allowed(&sender, Role::Admin)?;
    let accounts = app.node.accounts().list_with_users().await.map_err(problem)?;
    Ok(Json(accounts.into_iter().map(|(account, user)| Shown::of(&app, &account, user)).collect()))
}

/// Creates a token; only this response shows its secret.
#[utoipa::path(
    post, path = "/v1/tokens", tag = "tokens",
    request_body = TokenRequest,
    responses((status = 201, description = "The token was created, and is accepted from now on.", body = Made), Operating),
)]
pub(super) async fn create(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    body: Bytes,
) -> Result<Response, Problem> {
    Problem::unless_allowed(&sender, Role::Admin)?;
    let wanted: TokenRequest = serde_json::from_str(&decoded(text::decode(&body))?).map_err(|error| {
        Problem::bad_request(format!("the body is not a valid token request: {error}"))
            .with_hint(r#"{"name": "pipeline", "role": "reader", "expires_in_s": 86400}"#)
    })?;
    let role = wanted
        .role
        .parse()
        .map_err(|error: genomdb_engine::UnknownRole| Problem::bad_request(error.to_string()))?;
    let lifetime = wanted.expires_in_s.map(Duration::from_secs);
    let (accounts, token) =
        (app.node.accounts(), Token::random().map_err(|error| Problem::internal(&error.to_string()))?);
    let account = match &wanted.user {
        None => accounts.import(&wanted.name, role, lifetime, &token).await.map_err(problem)?,
        Some(user) => {
            let made = accounts.import_for((&wanted.name, user), role, lifetime, &token).await;
            made.map_err(|error| Problem::of_statement(&error, ""))?
        }
    };
    let made = Made { shown: Shown::of(&app, &account, wanted.user), token: token.reveal() };
    let mut response = (StatusCode::CREATED, Json(made)).into_response();
    response.extensions_mut().insert(super::admission::Created(format!("{role} token {}", account.name)));
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

/// Revokes a token; within two seconds no node accepts it, and its running requests end.
#[utoipa::path(
    delete, path = "/v1/tokens/{name}", tag = "tokens",
    params(("name" = String, Path, description = "The name of the token.")),
    responses((status = 204, description = "The token was revoked."), Operating),
)]
pub(super) async fn revoke(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    Path(name): Path<String>,
) -> Result<StatusCode, Problem> {
    Problem::unless_allowed(&sender, Role::Admin)?;
    match app.node.accounts().revoke(&name).await.map_err(problem)? {
        true => Ok(StatusCode::NO_CONTENT),
        false => Err(Problem::not_found("there is no token of that name")),
    }
}

fn problem(error: AccountError) -> Problem {
    let detail = error.to_string();
    match error {
        AccountError::Name | AccountError::Expired => Problem::bad_request(detail),
        AccountError::Exists(_) | AccountError::Full => Problem::conflict(detail),
        AccountError::Chance(_) => Problem::internal(&detail),
        AccountError::Storage(_) | AccountError::Late => Problem::unavailable(detail),
    }
}
