//! The user who makes a call, and the session of the call.
//!
//! The cookie `arrow_flight_session_id`, or a name from the handshake, identifies one connection. A client with neither is
//! offered a cookie. A token may serve many connections, which therefore share only settings.

use std::net::SocketAddr;

use genomdb_engine::{Identity, kv, output::ClientTypes};
use tonic::{Request, Response, Status, metadata::MetadataMap};
use xxhash_rust::xxh3::xxh3_128;

use crate::{
    http::Peer,
    sessions::{Key, Sessions, random_name},
};

/// The cookie that names a session.
const COOKIE: &str = "arrow_flight_session_id";
/// The header by which a client requests the transaction calls.
pub(super) const TRANSACTIONS: &str = "x-genomdb-transactions";
/// The header by which a client requests signed integers.
pub(crate) const SIGNED_INTEGERS: &str = "x-genomdb-signed-integers";
/// The start of the user agent of ADBC's driver.
const ADBC: &str = "ADBC Flight SQL Driver";

/// The user of a call, and the sessions that it names; they need not exist.
#[derive(Clone)]
pub(super) struct Caller {
    pub(super) sender: Identity,
    pub(super) own: Option<OwnSession>,
    token: Option<Key>,
    /// The other end of the connection.
    pub(super) connection: Option<SocketAddr>,
    /// The session of the cookie that the response sets.
    pub(super) offered: Option<Key>,
    cookie: Option<String>,
    pub(super) wants_transactions: bool,
    pub(super) is_adbc: bool,
    pub(super) types: ClientTypes,
}

/// The session of one connection.
#[derive(Clone)]
pub(super) struct OwnSession {
    pub(super) key: Key,
    /// Stored while it has a transaction that takes statements without an id.
    pub(super) mark: kv::Request,
    /// The digest of its name, which is the same on all nodes.
    digest: u128,
}

impl Caller {
    /// Reads the user from the extensions of a call, and the session from its metadata.
    pub(super) fn of<T>(request: &Request<T>, sessions: &Sessions) -> Result<Self, Status> {
        let sender = request.extensions().get::<Identity>().cloned();
        let sender = sender.ok_or_else(|| Status::unauthenticated("the call has no caller identity"))?;
        let (metadata, key) = (request.metadata(), |way, name: &str| sessions.key(&sender, way, name));
        let is_from_handshake =
            |name: &&str| name.len() == 32 && name.bytes().all(|byte| byte.is_ascii_hexdigit());
        let own = cookie(metadata).or_else(|| bearer(metadata).filter(is_from_handshake)).and_then(|name| {
            let digest = xxh3_128(name.as_bytes());
            let mark = format!("flight transaction {digest:x}");
            Some(OwnSession {
                key: key(COOKIE, name),
                mark: kv::Request::new(&sender.name, mark.as_bytes(), 0).ok()?,
                digest,
            })
        });
        let offer = own.is_none().then(random_name);
        Ok(Self {
            own,
            connection: request.extensions().get::<Peer>().map(|peer| peer.address),
            token: bearer(metadata).filter(|name| !is_from_handshake(name)).map(|token| key("bearer", token)),
            offered: offer.as_ref().map(|name| key(COOKIE, name)),
            cookie: offer.map(|name| format!("{COOKIE}={name}")),
            wants_transactions: metadata.get(TRANSACTIONS).is_some_and(|value| value == "on"),
            types: ClientTypes { signed: metadata.get(SIGNED_INTEGERS).is_some_and(|value| value == "on") },
            is_adbc: metadata
                .get("user-agent")
                .is_some_and(|agent| agent.as_bytes().starts_with(ADBC.as_bytes())),
            sender,
        })
    }

    /// Returns the session of the connection, and that of the token.
    pub(super) fn sessions(&self) -> [Option<Key>; 2] {
        [self.own.as_ref().map(|own| own.key), self.token]
    }

    /// Returns the mark that is stored while the connection has the transaction of an id.
    pub(super) fn mark_of(&self, id: &[u8]) -> Option<kv::Request> {
        let own = self.own.as_ref()?;
        // Work of ADBC without an id must find out, too, that the transaction is lost.
        if self.is_adbc {
            return Some(own.mark.clone());
        }
        let mark = format!("flight transaction {:x} {:x}", own.digest, xxh3_128(id));
        kv::Request::new(&self.sender.name, mark.as_bytes(), 0).ok()
    }

    /// Tells the client in the response that the session is over.
    pub(super) fn forget_session(&mut self) {
        self.cookie = Some(format!("{COOKIE}=; Max-Age=0"));
    }

    /// Makes a response, with the cookie if there is one.
    pub(super) fn answer<T>(&self, message: T) -> Response<T> {
        let mut response = Response::new(message);
        if let Some(cookie) = self.cookie.as_ref().and_then(|cookie| cookie.parse().ok()) {
            response.metadata_mut().insert("set-cookie", cookie);
        }
        response
    }
}

/// Returns the token after `Bearer` in the authorization.
pub(super) fn bearer(metadata: &MetadataMap) -> Option<&str> {
    scheme(metadata, "bearer")
}

/// Returns the text after the name of an authorization scheme.
pub(super) fn scheme<'m>(metadata: &'m MetadataMap, wanted: &str) -> Option<&'m str> {
    let mut values = metadata.get_all("authorization").iter().filter_map(|value| value.to_str().ok());
    values.find_map(|value| {
        let (scheme, rest) = value.trim().split_once(' ')?;
        scheme.eq_ignore_ascii_case(wanted).then(|| rest.trim())
    })
}

fn cookie(metadata: &MetadataMap) -> Option<&str> {
    let lines = metadata.get_all("cookie").iter().filter_map(|value| value.to_str().ok());
    let mut pairs = lines.flat_map(|line| line.split(';')).filter_map(|pair| pair.trim().split_once('='));
    let (_, id) = pairs.find(|(name, _)| *name == COOKIE)?;
    // Some clients put the value between quotes.
    Some(id.trim_matches('"')).filter(|id| !id.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn metadata(name: &'static str, value: &str) -> MetadataMap {
        let mut metadata = MetadataMap::new();
        metadata.insert(name, value.parse().unwrap());
        metadata
    }

    #[test]
    fn a_cookie_among_others_is_found() {
        let check = |line, expected| assert_eq!(cookie(&metadata("cookie", line)), expected, "{line}");
        check("arrow_flight_session_id=7", Some("7"));
        check("a=1; arrow_flight_session_id=\"7\"; b=2", Some("7"));
        check("arrow_flight_session_id=", None);
        check("arrow_flight_session=7", None);
    }

    #[test]
    fn a_token_is_what_stands_behind_bearer() {
        let check = |line, expected| assert_eq!(bearer(&metadata("authorization", line)), expected, "{line}");
        check("Bearer 7", Some("7"));
        check("bearer  7 ", Some("7"));
        check("Basic 7", None);
        check("Bearer", None);
    }
}
