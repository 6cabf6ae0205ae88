//! `/v1/cluster`: the state of the cluster, and changes by an operator. Any node responds: it asks the
//! placement driver.

use axum::{
    Extension, Json,
    body::Bytes,
    extract::{State, rejection::BytesRejection},
    http::{HeaderMap, StatusCode, Uri},
};
use genomdb_engine::{Identity, Role};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::{
    App,
    openapi::{Operating, Reading},
    parameters::Parameters,
    problem::Problem,
    request_body,
};
use crate::cluster::{Admin, NodeId, RangeId, StorageError, key_text, report};

pub(super) fn router() -> OpenApiRouter<App> {
    OpenApiRouter::new()
        .routes(routes!(status))
        .routes(routes!(ranges))
        .routes(routes!(lags))
        .routes(routes!(drain, undrain))
        .routes(routes!(remove))
        .routes(routes!(split))
        .routes(routes!(transfer_leader))
        .routes(routes!(check))
}

/// A change that was made, or has begun.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Done {
    /// Description of the change.
    done: String,
}

/// The key at which a range is split.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Cut {
    /// The first key of the second part, written as in the response of `/v1/cluster/ranges`; by default the
    /// middle of the range.
    at: Option<String>,
}

/// The new leader of a range.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Leader {
    /// The id of a node that votes in the range.
    node: u64,
}

/// A replica of a range that is behind its leader.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Lag {
    /// Id of the range.
    range: u64,
    /// Id of the node that has the replica.
    node: u64,
    /// Entries of the leader's log that the replica has not acknowledged to this leader.
    entries: u64,
}

/// Shows the state of the cluster: nodes, missing replicas and tasks in progress.
#[utoipa::path(
    get, path = "/v1/cluster", tag = "cluster",
    responses((status = 200, description = "The state of the cluster.", body = report::Cluster), Reading,
        (status = 409, description = "The data directory of this server belongs to no cluster.", body = super::problem::Details, content_type = "application/problem+json")),
)]
pub(super) async fn status(State(app): State<App>, uri: Uri) -> Result<Json<report::Cluster>, Problem> {
    Parameters::of(&uri)?.finish()?;
    Ok(Json(call_admin(&app, |admin| Ok(report::Cluster::with_versions(&admin.status()?, admin))).await?))
}

/// Lists the ranges with their keys, replicas, size and load.
#[utoipa::path(
    get, path = "/v1/cluster/ranges", tag = "cluster",
    responses((status = 200, description = "The ranges, ordered by their keys.", body = report::Ranges), Reading,
        (status = 409, description = "The data directory of this server belongs to no cluster.", body = super::problem::Details, content_type = "application/problem+json")),
)]
pub(super) async fn ranges(State(app): State<App>, uri: Uri) -> Result<Json<report::Ranges>, Problem> {
    Parameters::of(&uri)?.finish()?;
    Ok(Json(report::Ranges::from(&call_admin(&app, Admin::status).await?)))
}

/// Lists the replicas that are behind their leaders.
#[utoipa::path(
    get, path = "/v1/cluster/lags", tag = "cluster",
    responses((status = 200, description = "The replicas, ordered by range and node.", body = [Lag]), Reading,
        (status = 409, description = "The data directory of this server belongs to no cluster.", body = super::problem::Details, content_type = "application/problem+json")),
)]
pub(super) async fn lags(State(app): State<App>, uri: Uri) -> Result<Json<Vec<Lag>>, Problem> {
    Parameters::of(&uri)?.finish()?;
    let lags = call_admin(&app, Admin::lags).await?.into_iter();
    Ok(Json(lags.map(|lag| Lag { range: lag.range.0, node: lag.node.0, entries: lag.entries }).collect()))
}

/// Moves leaders and replicas off a node, which stays a member.
#[utoipa::path(
    post, path = "/v1/cluster/nodes/{node}/drain", tag = "cluster",
    params(("node" = u64, Path, description = "The node id.")),
    responses((status = 202, description = "The node is being drained; its `replicas` in the state of the cluster fall to 0.", body = Done), Operating),
)]
pub(super) async fn drain(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
) -> Result<(StatusCode, Json<Done>), Problem> {
    let node = NodeId(number(&app, &sender, &uri)?);
    call_admin(&app, move |admin| admin.drain(node, true)).await?;
    Ok((StatusCode::ACCEPTED, Json(Done { done: format!("node {node} is being drained") })))
}

/// Puts a drained node back into service.
#[utoipa::path(
    delete, path = "/v1/cluster/nodes/{node}/drain", tag = "cluster",
    params(("node" = u64, Path, description = "The node id.")),
    responses((status = 200, description = "The node is back in service.", body = Done), Operating),
)]
pub(super) async fn undrain(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
) -> Result<Json<Done>, Problem> {
    let node = NodeId(number(&app, &sender, &uri)?);
    call_admin(&app, move |admin| admin.drain(node, false)).await?;
    Ok(Json(Done { done: format!("node {node} is back in service") }))
}

/// Removes a drained or lost node from the cluster.
#[utoipa::path(
    delete, path = "/v1/cluster/nodes/{node}", tag = "cluster",
    params(
        ("node" = u64, Path, description = "The node id; it is never reused."),
        ("force" = Option<bool>, Query, description = "Removes a node whose disk is lost; other nodes make new replicas of its data."),
    ),
    responses((status = 200, description = "The node is no longer a member.", body = Done), Operating),
)]
pub(super) async fn remove(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
) -> Result<Json<Done>, Problem> {
    let mut parameters = Parameters::of(&uri)?;
    let force = parameters.flag("force")?;
    parameters.finish()?;
    let node = NodeId(number_of_path(&app, &sender, &uri)?);
    call_admin(&app, move |admin| admin.remove(node, force)).await?;
    Ok(Json(Done { done: format!("node {node} is no longer a member") }))
}

/// Splits a range in two.
#[utoipa::path(
    post, path = "/v1/cluster/ranges/{range}/split", tag = "cluster",
    params(("range" = u64, Path, description = "The range id.")),
    request_body(content = Option<Cut>, description = "The split key; by default the middle of the range."),
    responses((status = 202, description = "The range is being split.", body = Done), Operating),
)]
pub(super) async fn split(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Result<(StatusCode, Json<Done>), Problem> {
    let range = RangeId(number(&app, &sender, &uri)?);
    let body = request_body::whole(body)?;
    let cut: Option<Cut> = match body.is_empty() {
        true => None,
        false => request_body::json(&headers, &body)?,
    };
    let at = cut.and_then(|cut| cut.at).map(|at| key_text::parse(&at)).transpose();
    let at = at.map_err(|error| Problem::bad_request(error.to_string()))?;
    call_admin(&app, move |admin| admin.split(range, at)).await?;
    Ok((StatusCode::ACCEPTED, Json(Done { done: format!("range {range} is being split") })))
}

/// Makes another node the leader of a range.
#[utoipa::path(
    post, path = "/v1/cluster/ranges/{range}/leader", tag = "cluster",
    params(("range" = u64, Path, description = "The range id.")),
    request_body = Leader,
    responses((status = 202, description = "The range is being handed to its new leader.", body = Done), Operating),
)]
pub(super) async fn transfer_leader(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Result<(StatusCode, Json<Done>), Problem> {
    let range = RangeId(number(&app, &sender, &uri)?);
    let Leader { node } = request_body::json(&headers, &request_body::whole(body)?)?;
    let node = NodeId(node);
    call_admin(&app, move |admin| admin.transfer_leader(range, node)).await?;
    let done = format!("range {range} is being handed to node {node}");
    Ok((StatusCode::ACCEPTED, Json(Done { done })))
}

/// Compares the replicas of a range by their checksums at the same entry of the log.
#[utoipa::path(
    post, path = "/v1/cluster/ranges/{range}/check", tag = "cluster",
    params(("range" = u64, Path, description = "The range id.")),
    responses((status = 200, description = "The checksum of each replica.", body = report::Check), Operating),
)]
pub(super) async fn check(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
) -> Result<Json<report::Check>, Problem> {
    let range = RangeId(number(&app, &sender, &uri)?);
    let replicas = call_admin(&app, move |admin| admin.check(range)).await?;
    Ok(Json(report::Check::from(&(range, replicas))))
}

/// Returns the number in the path of an administrator's request, which has no parameters.
fn number(app: &App, sender: &Identity, uri: &Uri) -> Result<u64, Problem> {
    Parameters::of(uri)?.finish()?;
    number_of_path(app, sender, uri)
}

fn number_of_path(app: &App, sender: &Identity, uri: &Uri) -> Result<u64, Problem> {
    Problem::unless_allowed(sender, Role::Admin)?;
    if !app.node.storage().is_shared() {
        return Err(no_cluster());
    }
    // /v1/cluster/nodes/{node}…, /v1/cluster/ranges/{range}…
    let number = uri.path().split('/').nth(4).and_then(|text| text.parse().ok());
    number.ok_or_else(|| Problem::bad_request("node and range ids must be integers"))
}

/// Asks the placement driver; the response may take long, so a thread of its own waits for it.
async fn call_admin<T: Send + 'static>(
    app: &App,
    question: impl FnOnce(&Admin) -> Result<T, StorageError> + Send + 'static,
) -> Result<T, Problem> {
    let admin = app.node.storage().admin().ok_or_else(no_cluster)?;
    let response = tokio::task::spawn_blocking(move || question(&admin)).await;
    let response = response.map_err(|_| Problem::internal("the request to the cluster failed"))?;
    response.map_err(|error| Problem::of_storage(&error))
}

fn no_cluster() -> Problem {
    Problem::conflict("this is a standalone data directory, not a cluster")
}
