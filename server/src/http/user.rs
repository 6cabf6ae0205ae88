//! `/v1/user`: the sender of a request, with role and limits.

use std::collections::BTreeMap;

use axum::{Extension, Json, extract::State};
use genomdb_engine::{Identity, Node, Principal};
use serde::Serialize;
use utoipa::ToSchema;

use super::{App, problem::Problem};

/// The sender of a request.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct User {
    /// The name of the user, or of a token without one; `local` on a server without authentication.
    name: String,
    /// `reader`, `writer` or `admin`.
    role: &'static str,
    /// Whether the user has only the rights of its grants.
    restricted: bool,
    /// The settings `query.…` with which the user's queries begin on this node.
    limits: BTreeMap<String, String>,
}

/// Shows the name, the role and the limits of the sender.
#[utoipa::path(
    get, path = "/v1/user", tag = "tokens",
    responses((status = 200, description = "The sender of the request.", body = User)),
)]
pub(super) async fn user(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
) -> Result<Json<User>, Problem> {
    let restricted =
        app.node.is_restricted(&sender).await.map_err(|error| Problem::of_statement(&error, ""))?;
    let (name, role) = (sender.name.to_string(), sender.role.name());
    Ok(Json(User { name, role, restricted, limits: limits(&app.node, Principal::clone(&sender)) }))
}

/// Returns the settings that limit the queries of a user.
pub(super) fn limits(node: &Node, user: Principal) -> BTreeMap<String, String> {
    let settings = node.session(user).settings().into_iter();
    let limits = settings.filter(|(name, ..)| name.starts_with("query."));
    limits.filter_map(|(name, value, _)| Some((name, value?))).collect()
}
