//! The client for web servers. Any user may name any server, so each address that a request reaches is checked: that
//! of the URL, those of its redirects, and those that their names resolve to.

use std::{
    io,
    net::{IpAddr, SocketAddr, ToSocketAddrs as _},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use reqwest::{
    Client,
    dns::{Name, Resolve, Resolving},
    header::{AUTHORIZATION, HeaderMap},
    redirect::Policy,
};
use url::{Host, Url};

use super::{redacted, remote_url::RemoteUrl};

const REDIRECTS_MAX: usize = 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The directories and URLs whose files may be read; `None` allows all.
pub(super) type AllowList = Option<Arc<[PathBuf]>>;

/// Returns a client that sends the credentials of `url`. `idle` limits the wait for each part of a response.
pub(super) fn new(
    url: &Url,
    allowed: &AllowList,
    total: Duration,
    idle: Option<Duration>,
) -> io::Result<Client> {
    check(url, &None)?;
    let build = |has_roots: bool| {
        let allowed = allowed.clone();
        let policy = Policy::custom(move |attempt| match check(attempt.url(), &allowed) {
            Ok(()) if attempt.previous().len() > REDIRECTS_MAX => attempt.error("too many redirects"),
            Ok(()) => attempt.follow(),
            Err(error) => {
                let message = format!("it redirects to {}: {error}", redacted(attempt.url().as_str()));
                attempt.error(message)
            }
        });
        let mut builder = Client::builder()
            .user_agent(concat!("genomdb/", env!("CARGO_PKG_VERSION")))
            .default_headers(credentials(url))
            .redirect(policy)
            .dns_resolver(Arc::new(CheckedResolver))
            .https_only(url.scheme() == "https")
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(total);
        if let Some(idle) = idle {
            builder = builder.read_timeout(idle);
        }
        if has_roots { builder.build() } else { builder.tls_certs_only([]).build() }
    };
    // Plain HTTP works on a machine without certificates.
    let client = build(true).or_else(|error| if url.scheme() == "http" { build(false) } else { Err(error) });
    client.map_err(|error| io::Error::other(super::refusal::innermost(&error)))
}

/// Returns the header for the user name and password in a URL.
fn credentials(url: &Url) -> HeaderMap {
    let mut headers = HeaderMap::new();
    if !url.username().is_empty() {
        let pair = format!("{}:{}", url.username(), url.password().unwrap_or_default());
        let pair: Vec<u8> = percent_encoding::percent_decode_str(&pair).collect();
        let value = format!("Basic {}", STANDARD.encode(pair));
        headers.extend(value.parse().ok().map(|value| (AUTHORIZATION, value)));
    }
    headers
}

/// Refuses a URL that names a metadata service, or is outside the allow-list.
fn check(url: &Url, allowed: &AllowList) -> io::Result<()> {
    let is_metadata = match url.host() {
        Some(Host::Ipv4(address)) => is_metadata_address(address.into()),
        Some(Host::Ipv6(address)) => is_metadata_address(address.into()),
        Some(Host::Domain(name)) => {
            name.trim_end_matches('.').eq_ignore_ascii_case("metadata.google.internal")
        }
        None => false,
    };
    if is_metadata {
        return Err(metadata_refusal());
    }
    match allowed
        .as_ref()
        .is_none_or(|list| RemoteUrl::parse(url.as_str()).is_ok_and(|url| url.is_below(list)))
    {
        true => Ok(()),
        false => Err(io::Error::new(io::ErrorKind::PermissionDenied, "queries may not read that URL")),
    }
}

fn metadata_refusal() -> io::Error {
    let message = "it is an internal address of the requesting machine, not a data source";
    io::Error::new(io::ErrorKind::PermissionDenied, message)
}

/// Whether an address may be that of the service which gives a cloud machine its credentials.
fn is_metadata_address(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => address.is_link_local(),
        // The second is that of AWS.
        IpAddr::V6(address) => {
            address.is_unicast_link_local() || address.segments() == [0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254]
        }
    }
}

/// Returns the addresses of a name that may be requested.
fn usable(addresses: impl Iterator<Item = SocketAddr>) -> io::Result<Vec<SocketAddr>> {
    let addresses: Vec<_> = addresses.filter(|address| !is_metadata_address(address.ip())).collect();
    if addresses.is_empty() { Err(metadata_refusal()) } else { Ok(addresses) }
}

/// The system's resolver, without the addresses of metadata services.
struct CheckedResolver;

impl Resolve for CheckedResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let lookup = tokio::task::spawn_blocking(move || usable((name.as_str(), 0).to_socket_addrs()?));
            Ok(Box::new(lookup.await??.into_iter()) as _)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metadata_services_are_refused() {
        for text in [
            "http://169.254.169.254/latest/meta-data",
            "http://metadata.google.internal./x",
            "http://[fe80::1]/x",
            "http://[fd00:ec2::254]/x",
            "http://[::ffff:169.254.169.254]/x",
            "http://2852039166/x",
        ] {
            // No client is made, so none can connect.
            let refusal = new(&Url::parse(text).unwrap(), &None, CONNECT_TIMEOUT, None).unwrap_err();
            assert!(refusal.to_string().contains("an internal address"), "{refusal}");
            assert_eq!(refusal.kind(), io::ErrorKind::PermissionDenied, "{text}");
        }
        assert!(check(&Url::parse("https://data.example/x.bam").unwrap(), &None).is_ok());
    }

    #[test]
    fn a_name_never_leads_to_a_metadata_service() {
        let [metadata, other] = ["169.254.169.254:0", "127.0.0.1:0"].map(|text| text.parse().unwrap());
        assert_eq!(usable([metadata, other].into_iter()).unwrap(), [other]);
        assert_eq!(usable([metadata].into_iter()).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
    }
}
