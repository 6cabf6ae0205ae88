//! `Handshake`: a token for a name and a password.

use arrow_flight::{HandshakeRequest, HandshakeResponse};
use futures::stream;
use tonic::{Request, Response, Status, Streaming, metadata::MetadataValue};

use super::Stream;
use crate::{http::Secret, sessions::random_name};

/// Responds with the token that the client sent, be it as a password. Without authentication, the response is a
/// random name, which only identifies a session.
pub(super) async fn answer(
    request: Request<Streaming<HandshakeRequest>>,
) -> Result<Response<Stream<HandshakeResponse>>, Status> {
    let shown = request.extensions().get::<Secret>().map(|secret| secret.0.clone());
    let token = shown.unwrap_or_else(random_name);
    let protocol_version = request.into_inner().message().await?.unwrap_or_default().protocol_version;
    let payload = token.clone().into_bytes().into();
    let answer = HandshakeResponse { protocol_version, payload };
    let mut response = Response::new(Box::pin(stream::iter([Ok(answer)])) as Stream<_>);
    let bearer = MetadataValue::try_from(format!("Bearer {token}"));
    let mut bearer = bearer.map_err(|_| Status::internal("the token is not a valid header value"))?;
    bearer.set_sensitive(true);
    response.metadata_mut().insert("authorization", bearer);
    Ok(response)
}
