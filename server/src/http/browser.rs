//! Web pages of other origins: which of them may send requests, and which responses a browser lets them read.
//!
//! A browser sends requests for any page that it shows, without asking its user. Where no token is needed, or
//! the browser knows one, any page of the web could read everything or drop a table.

use std::{net::Ipv4Addr, str::FromStr};

use axum::{
    extract::Request,
    http::{HeaderName, HeaderValue, Method, Uri, header, uri::Authority},
    response::Response,
};
use tower_http::cors::{AllowHeaders, AllowOrigin, AllowPrivateNetwork, CorsLayer, ExposeHeaders};

/// The header in which a browser tells how the site of the page relates to the server.
const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");
const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");
const FETCH_DEST: HeaderName = HeaderName::from_static("sec-fetch-dest");
/// The header that names the sites that may embed the response as a script or a picture.
const RESOURCE_POLICY: HeaderName = HeaderName::from_static("cross-origin-resource-policy");

/// The origin of web pages: scheme, host and port, as in `https://lab.example.org`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin(HeaderValue);

/// The error of a text that is no [`Origin`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid origin `{0}`; examples are https://lab.example.org and http://localhost:3000")]
pub struct NoOrigin(String);

impl FromStr for Origin {
    type Err = NoOrigin;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let no_origin = || NoOrigin(text.to_owned());
        let address: Uri = text.trim().parse().map_err(|_| no_origin())?;
        let (Some(scheme), Some(authority)) = (address.scheme_str(), address.authority()) else {
            return Err(no_origin());
        };
        let port = match (scheme, authority.port_u16()) {
            // Browsers leave the default port out.
            ("http", Some(80)) | ("https", Some(443)) | ("http" | "https", None) => String::new(),
            ("http" | "https", Some(port)) => format!(":{port}"),
            _ => return Err(no_origin()),
        };
        if address.path() != "/" || address.query().is_some() || authority.as_str().contains('@') {
            return Err(no_origin());
        }
        let origin = format!("{scheme}://{}{port}", authority.host().to_ascii_lowercase());
        HeaderValue::from_str(&origin).map(Self).map_err(|_| no_origin())
    }
}

/// Returns whether a request comes from a page whose origin is neither the server's nor one of `known`.
pub(super) fn is_of_another_page(request: &Request, known: &[Origin]) -> bool {
    if let Some(origin) = request.headers().get(header::ORIGIN) {
        return !is_own(origin, request) && known.iter().all(|known| known.0 != origin);
    }
    // Requests for scripts, pictures and frames have no `Origin`. Tools other than browsers do not send
    // `Sec-Fetch-Site`; with `none`, the user typed the address.
    let site = request.headers().get(FETCH_SITE).map(HeaderValue::as_bytes);
    !matches!(site, None | Some(b"none" | b"same-origin")) && !is_followed_link(request)
}

fn is_own(origin: &HeaderValue, request: &Request) -> bool {
    let own = asked(request);
    let origin = origin.to_str().ok().and_then(|origin| origin.split_once("://"));
    // Another page cannot send the header of a proxy: its preflight request is refused.
    let own = [
        own.as_ref().map(Authority::as_str),
        super::own_address::forwarded(request.headers(), "x-forwarded-host"),
    ];
    origin.is_some_and(|(_, authority)| own.contains(&Some(authority)))
}

/// Returns whether the user followed a link: the browser shows the response to the user, and keeps it from the
/// page with the link.
fn is_followed_link(request: &Request) -> bool {
    let is = |name, value: &str| request.headers().get(name).is_some_and(|said| said == value);
    request.method() == Method::GET && is(FETCH_MODE, "navigate") && is(FETCH_DEST, "document")
}

/// Returns whether the host of the request is a public name, which its owner may have pointed to this
/// machine. To a browser, a page of that name then has the origin of the server, and could read everything.
pub(super) fn is_of_the_web(request: &Request) -> bool {
    asked(request).is_some_and(|asked| {
        let host = asked.host().trim_end_matches('.');
        let is_address = host.starts_with('[') || host.parse::<Ipv4Addr>().is_ok();
        // Names without a dot are known on this machine or in its network alone.
        host.contains('.') && !is_address && !host.to_ascii_lowercase().ends_with(".localhost")
    })
}

/// Returns the host and port of the request.
fn asked(request: &Request) -> Option<Authority> {
    let host = || Authority::try_from(request.headers().get(header::HOST)?.as_bytes()).ok();
    request.uri().authority().cloned().or_else(host)
}

/// Tells browsers not to guess the type of a response, and not to embed it in other pages.
pub(super) async fn protect(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(RESOURCE_POLICY, HeaderValue::from_static("same-origin"));
    response
}

/// Tells browsers that pages of these origins may send requests and read the responses.
pub(super) fn cors(known: &[Origin]) -> CorsLayer {
    CorsLayer::new()
        .allow_origin(AllowOrigin::list(known.iter().map(|origin| origin.0.clone())))
        .allow_methods([Method::GET, Method::POST, Method::PUT, Method::DELETE])
        .allow_headers(AllowHeaders::mirror_request())
        .expose_headers(ExposeHeaders::any())
        .allow_private_network(AllowPrivateNetwork::yes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_is_written_as_browsers_write_it() {
        let origin = |text: &str| text.parse().map(|Origin(value)| value.to_str().unwrap().to_owned()).ok();
        for (text, written) in [
            ("https://Lab.Example.org", "https://lab.example.org"),
            ("https://lab.example.org:443/", "https://lab.example.org"),
            (" http://localhost:3000 ", "http://localhost:3000"),
            ("http://[::1]:80", "http://[::1]"),
        ] {
            assert_eq!(origin(text).as_deref(), Some(written), "{text}");
        }
        for wrong in
            ["", "*", "null", "lab.example.org", "https://a/b", "https://a?b", "https://me@a", "ftp://a"]
        {
            assert_eq!(origin(wrong), None, "{wrong}");
        }
    }
}
