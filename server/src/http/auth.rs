//! Authentication by a token in `Authorization`: as `Bearer`, or as the password of `Basic` for tools that
//! know only names and passwords.
//!
//! The token is checked first: for an unknown client, the server reads no body and begins no query.

use std::sync::Arc;

use axum::{
    extract::{Request, State},
    http::{HeaderMap, HeaderValue, header},
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use genomdb_engine::{AccountError, Identity, Node, Principal, QueryError, Token};
use genomdb_layout::access::{AuditEntry, AuditRecord};

use super::{
    admission::refusal,
    browser::{Origin, is_of_another_page, is_of_the_web},
    downloads,
    listen::Peer,
    oidc::{self, Oidc, Rejection},
    page,
    problem::Problem,
};
use crate::base64_text;

/// The paths that tell whether the node is well, and nothing else.
const HEALTH: [&str; 2] = ["/healthz", "/readyz"];
/// The call in which clients of Arrow Flight exchange a name and a password for a token.
const HANDSHAKE: &str = "/arrow.flight.protocol.FlightService/Handshake";

/// The rules by which requests are let in.
#[derive(Clone, Debug)]
pub(super) struct Gate {
    pub(super) node: Arc<Node>,
    /// Whether requests need a token; if not, every user is [`Principal::local`].
    pub(super) is_closed: bool,
    /// Whether the server listens on loopback, without TLS.
    pub(super) is_local: bool,
    pub(super) oidc: Option<Oidc>,
    /// Origins whose web pages may send requests, besides the server's own.
    pub(super) origins: Arc<[Origin]>,
}

/// The reason why a request is refused.
#[derive(Debug, thiserror::Error)]
enum Refused {
    #[error("authentication required; send a token: `Authorization: Bearer gdb_…`")]
    Nobody,
    #[error("the Authorization header is neither `Bearer TOKEN` nor `Basic` with a token as password")]
    Malformed,
    #[error("the token is not known, was revoked, or has expired")]
    Unknown,
    #[error(transparent)]
    Store(#[from] AccountError),
    #[error(transparent)]
    Login(#[from] Rejection),
    #[error(transparent)]
    User(#[from] QueryError),
}

/// The secret of a Flight handshake, which its response repeats.
#[derive(Clone)]
pub(crate) struct Secret(pub(crate) String);

/// Returns whether a path needs a token. The files of the web UI have no data, and the address of a download is a
/// secret itself.
pub(super) fn needs_token(path: &str) -> bool {
    !(HEALTH.contains(&path)
        || page::has(path)
        || path.starts_with(downloads::PREFIX)
        || oidc::PATHS.contains(&path))
}

/// Adds the [`Identity`] to a request, or refuses the request.
pub(super) async fn authenticate(State(gate): State<Gate>, mut request: Request, next: Next) -> Response {
    let path = request.uri().path();
    if is_of_another_page(&request, &gate.origins) {
        return Problem::forbidden("cross-site request refused: it comes from a page of another origin")
            .with_hint(
                "genomdb serve --allow-origin https://lab.example.org allows requests from that origin",
            )
            .into_response();
    }
    if !gate.is_closed && gate.is_local && is_of_the_web(&request) {
        return Problem::forbidden(
            "the Host header is an external name: use localhost or an IP address, or start the server with \
             --auth",
        )
        .into_response();
    }
    let address = request.extensions().get::<Peer>().map(|peer| peer.address.ip());
    if !gate.is_closed {
        request.extensions_mut().insert(Identity::from(Principal::local()).at(address));
    } else if needs_token(path) {
        match gate.who(request.headers()).await {
            Ok((sender, secret)) => {
                if path == HANDSHAKE {
                    request.extensions_mut().insert(Secret(secret));
                }
                request.extensions_mut().insert(sender.at(address));
            }
            Err(refused) => {
                tracing::debug!(?address, path, %refused, "a request is refused");
                let from = address.map(|address| format!(" from {address}")).unwrap_or_default();
                let mut record = AuditRecord::from(AuditEntry {
                    request: format!("{} {path}{from}", request.method()),
                    outcome: "refused".to_owned(),
                    error: refused.to_string(),
                    ..AuditEntry::default()
                });
                record.address =
                    address.map(|address| address.to_canonical().to_string()).unwrap_or_default();
                gate.node.audit_record(record);
                return refused.answer(request.headers(), gate.oidc.is_some());
            }
        }
    }
    if let Some(secret) = request.headers_mut().get_mut(header::AUTHORIZATION) {
        // The token must not get into a log.
        secret.set_sensitive(true);
    }
    next.run(request).await
}

impl Gate {
    async fn who(&self, headers: &HeaderMap) -> Result<(Identity, String), Refused> {
        let mut values = headers.get_all(header::AUTHORIZATION).iter();
        let secret = match (values.next(), values.next()) {
            (None, _) => return Err(Refused::Nobody),
            (Some(value), None) => secret_of(value)?,
            (Some(_), Some(_)) => return Err(Refused::Malformed),
        };
        let sender = match (Token::parse(&secret), &self.oidc) {
            (Ok(token), _) => self.node.accounts().identify(&token).await?.ok_or(Refused::Unknown)?,
            (Err(_), Some(oidc)) if secret.contains('.') => {
                self.node.log_in(&oidc.claims(&secret).await?).await?
            }
            (Err(_), _) => return Err(Refused::Unknown),
        };
        Ok((sender, secret))
    }
}

/// Returns the token in the value of an `Authorization` header.
fn secret_of(value: &HeaderValue) -> Result<String, Refused> {
    let text = value.to_str().map_err(|_| Refused::Malformed)?;
    let (scheme, rest) = text.trim().split_once(' ').ok_or(Refused::Malformed)?;
    match scheme.to_ascii_lowercase().as_str() {
        "bearer" => Ok(rest.trim().to_owned()),
        "basic" => {
            let decoded =
                base64_text::decode(rest.trim()).ok().and_then(|bytes| String::from_utf8(bytes).ok());
            // The name does not matter: the token identifies the user.
            Ok(decoded
                .as_deref()
                .and_then(|pair| pair.split_once(':'))
                .ok_or(Refused::Malformed)?
                .1
                .to_owned())
        }
        _ => Err(Refused::Malformed),
    }
}

impl Refused {
    fn answer(&self, headers: &HeaderMap, has_logins: bool) -> Response {
        let problem = match self {
            Self::Store(_) | Self::Login(Rejection::NoKeys(_)) => {
                return refusal(Problem::unavailable(self.to_string()), headers);
            }
            Self::User(error) => return refusal(Problem::of_statement(error, ""), headers),
            _ => Problem::unauthorized(self.to_string()),
        };
        let problem =
            if has_logins { problem.with_hint("`genomdb login --host URL` logs in") } else { problem };
        let mut response = refusal(problem, headers);
        let bearer = match self {
            Self::Nobody => "Bearer realm=\"genomdb\"",
            _ => "Bearer realm=\"genomdb\", error=\"invalid_token\"",
        };
        let headers = response.headers_mut();
        headers.append(header::WWW_AUTHENTICATE, HeaderValue::from_static(bearer));
        let basic = HeaderValue::from_static("Basic realm=\"genomdb\", charset=\"UTF-8\"");
        headers.append(header::WWW_AUTHENTICATE, basic);
        response
    }
}

#[cfg(test)]
mod tests {
    use base64::{
        Engine as _,
        engine::general_purpose::{STANDARD, STANDARD_NO_PAD},
    };

    use super::*;

    #[test]
    fn a_token_is_found_in_both_schemes_and_nowhere_else() {
        let token = Token::random().unwrap();
        let text = token.reveal();
        let basic = |pair: &str| format!("Basic {}", STANDARD.encode(pair));
        let found = |value: &str| {
            let secret = secret_of(&HeaderValue::from_str(value).unwrap());
            let token = secret.and_then(|secret| Token::parse(&secret).map_err(|_| Refused::Unknown));
            token.map(|token| token.reveal().to_owned()).map_err(|refused| refused.to_string())
        };
        // The ADBC driver sends Base64 without padding, which must work for names of every length.
        let unpadded = |name: &str| format!("Basic {}", STANDARD_NO_PAD.encode(format!("{name}:{text}")));
        for value in [
            format!("Bearer {text}"),
            format!("bEARER  {text} "),
            basic(&format!("who:{text}")),
            unpadded("me"),
            unpadded("tom"),
            unpadded("john"),
            unpadded("alice"),
        ] {
            assert_eq!(found(&value).as_deref(), Ok(text), "{value}");
        }
        let (malformed, unknown) = (Refused::Malformed.to_string(), Refused::Unknown.to_string());
        for (value, expected) in [
            (text.to_owned(), &malformed),
            (format!("Digest {text}"), &malformed),
            ("Basic ===".to_owned(), &malformed),
            (basic(text), &malformed),
            ("Bearer gdb_0".to_owned(), &unknown),
            (format!("Bearer {text} {text}"), &unknown),
            (basic(&format!("{text}:")), &unknown),
        ] {
            assert_eq!(found(&value), Err(expected.clone()), "{value}");
        }
    }
}
