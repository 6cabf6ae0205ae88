//! The URL of a remote file: its service, its object name, and its form in messages.
//!
//! Object names are not URLs. `#` is always part of the name, as in `1234_5#7.bam`. So is `?` in an object store,
//! unless `versionId=` follows. On a web server, `?` begins the query, which may hold a signature.

use std::{fmt, io, path::PathBuf};

use genomdb_loader::redacted;
use object_store::{ObjectStoreScheme, path::Path};
use url::{Position, Url};

const VERSION: &str = "versionId";

/// The protocol by which a file is reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Service {
    S3,
    Google,
    Azure,
    Web,
}

/// A parsed URL. It is displayed without its password and its query.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("{self}")]
pub(super) struct RemoteUrl {
    pub(super) url: Url,
    pub(super) service: Service,
    /// The name of the object within its bucket.
    pub(super) path: Path,
    /// The bucket and the region that the host name of an S3 URL gives.
    pub(super) bucket: Option<(String, Option<String>)>,
}

/// Escapes a value that becomes part of a name in a URL.
pub(crate) fn escaped(value: &str) -> String {
    value.replace('%', "%25").replace('?', "%3F")
}

fn is_http(scheme: &str) -> bool {
    ["http", "https"].iter().any(|known| scheme.eq_ignore_ascii_case(known))
}

fn invalid(error: impl fmt::Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, error.to_string())
}

impl RemoteUrl {
    pub(super) fn parse(text: &str) -> io::Result<Self> {
        let has_query = is_http(text.split(':').next().unwrap_or_default());
        let (name, query) = match has_query {
            true => text.split_once('?'),
            false => text.rsplit_once('?').filter(|(_, query)| query.starts_with(&format!("{VERSION}="))),
        }
        .map_or((text, None), |(name, query)| (name, Some(query)));
        let mut url = Url::parse(&name.replace('#', "%23").replace('?', "%3F")).map_err(invalid)?;
        url.set_query(query);
        Self::new(url)
    }

    fn new(url: Url) -> io::Result<Self> {
        let (scheme, mut path) = ObjectStoreScheme::parse(&url).map_err(|error| match error {
            error if url.has_host() && Path::from_url_path(url.path()).is_err() => {
                invalid(error_cause(&error))
            }
            _ => invalid(format!("unsupported URL scheme `{}://`", url.scheme())),
        })?;
        let mut service = match scheme {
            ObjectStoreScheme::AmazonS3 => Service::S3,
            ObjectStoreScheme::GoogleCloudStorage => Service::Google,
            ObjectStoreScheme::MicrosoftAzure => Service::Azure,
            ObjectStoreScheme::Http => Service::Web,
            _ => return Err(invalid(format!("unsupported URL scheme `{}://`", url.scheme()))),
        };
        let whole = Path::from_url_path(url.path()).map_err(invalid)?;
        let mut bucket = None;
        if url.scheme() == "https" && url.query_pairs().any(|(name, _)| name != VERSION) {
            // A presigned URL is requested as it is.
            (service, path) = (Service::Web, whole);
        } else if url.scheme() == "https"
            && url.host_str().is_some_and(|host| host.ends_with("amazonaws.com"))
        {
            match url.host_str().and_then(s3_host) {
                Some((Some(name), region)) => (bucket, path) = (Some((name, region)), whole),
                Some((None, region)) => {
                    let mut parts = whole.parts();
                    bucket = parts.next().map(|name| (name.as_ref().to_owned(), region));
                    path = parts.collect();
                }
                None => (service, path) = (Service::Web, whole),
            }
        }
        Ok(Self { url, service, path, bucket })
    }

    /// Whether the URL of an object names the host of its cloud, and not only a bucket.
    pub(super) fn names_host(&self) -> bool {
        self.service != Service::Web && self.url.scheme() == "https"
    }

    /// Returns the version of an object that the URL requests.
    pub(super) fn version(&self) -> Option<String> {
        let mut pairs = self.url.query_pairs().filter(|_| self.service != Service::Web);
        pairs.find(|(name, _)| name == VERSION).map(|(_, version)| version.into_owned())
    }

    /// Returns the URL of another object of the same bucket or server, with the same signature.
    pub(super) fn with_path(&self, path: Path) -> Self {
        let mut url = self.url.clone();
        if self.service != Service::Web {
            url.set_query(None);
        }
        // The directories that both have keep their spelling.
        let shared = self.path.parts().zip(path.parts()).take_while(|(old, new)| old == new).count();
        if let Ok(mut segments) = url.path_segments_mut() {
            for _ in shared..self.path.parts().count() {
                segments.pop();
            }
            segments.extend(path.parts().skip(shared));
        }
        Self { url, path, ..self.clone() }
    }

    /// Whether the URL is below one of the `allowed` ones.
    pub(super) fn is_below(&self, allowed: &[PathBuf]) -> bool {
        allowed.iter().filter_map(|allowed| Self::parse(allowed.to_str()?).ok()).any(|allowed| {
            let directory = format!("{}/", allowed.url[..Position::AfterPath].trim_end_matches('/'));
            self.url[..Position::AfterPath].starts_with(&directory)
        })
    }
}

fn error_cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), ToString::to_string)
}

/// Returns the bucket and the region in a host name of S3, such as `my.bucket.s3.eu-west-1.amazonaws.com`.
fn s3_host(host: &str) -> Option<(Option<String>, Option<String>)> {
    let labels: Vec<&str> = host.strip_suffix(".amazonaws.com")?.split('.').collect();
    let is_region =
        |label: &str| label.ends_with(|last: char| last.is_ascii_digit()) && !label.contains("website");
    let (bucket, region) = match labels.as_slice() {
        [bucket @ .., "s3"] => (bucket, None),
        [bucket @ .., "s3", region] | [bucket @ .., "s3", "dualstack", region] => (bucket, Some(*region)),
        [bucket @ .., last] => (bucket, Some(last.strip_prefix("s3-").filter(|region| is_region(region))?)),
        [] => return None,
    };
    Some(((!bucket.is_empty()).then(|| bucket.join(".")), region.map(str::to_owned)))
}

impl fmt::Display for RemoteUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = Path::from_url_path(self.url.path()).unwrap_or_default();
        write!(f, "{}/{path}", redacted(&self.url[..Position::BeforePath]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn object_names_are_not_urls() {
        for (text, service, name) in [
            ("s3://b/1234_5#7.bam", Service::S3, "1234_5#7.bam"),
            ("gs://b/what?.bam", Service::Google, "what?.bam"),
            ("s3://b/my%20r.bam?versionId=3", Service::S3, "my r.bam"),
            ("https://h.example/a#1.bam?sig=1", Service::Web, "a#1.bam"),
            ("https://b.s3.amazonaws.com/x.bam?X-Amz-Signature=1", Service::Web, "x.bam"),
            ("https://a.blob.core.windows.net/c/x.bam?sig=1", Service::Web, "c/x.bam"),
            ("https://a.blob.core.windows.net/c/x.bam", Service::Azure, "x.bam"),
            ("https://b.s3-website-us-east-1.amazonaws.com/x.bam", Service::Web, "x.bam"),
        ] {
            let url = RemoteUrl::parse(text).unwrap();
            assert_eq!((url.service, url.path.as_ref()), (service, name), "{text}");
        }
        assert_eq!(RemoteUrl::parse("s3://b/x?versionId=3").unwrap().version().as_deref(), Some("3"));
        for text in ["memory:///x.csv", "file:///x.csv", "ftp://host/x.csv", "s3:x.csv", "s3://b/a//x"] {
            assert_eq!(RemoteUrl::parse(text).unwrap_err().kind(), io::ErrorKind::InvalidInput, "{text}");
        }
    }

    #[test]
    fn host_names_of_s3() {
        for (text, bucket, region) in [
            ("https://s3.amazonaws.com/b/k/x", "b", None),
            ("https://s3.eu-west-1.amazonaws.com/b/k/x", "b", Some("eu-west-1")),
            ("https://s3-eu-west-1.amazonaws.com/b/k/x", "b", Some("eu-west-1")),
            ("https://a.b.s3.amazonaws.com/k/x", "a.b", None),
            ("https://s3logs.s3.dualstack.us-east-2.amazonaws.com/k/x", "s3logs", Some("us-east-2")),
        ] {
            let url = RemoteUrl::parse(text).unwrap();
            assert_eq!(url.bucket, Some((bucket.to_owned(), region.map(str::to_owned))), "{text}");
            assert_eq!((url.service, url.path.as_ref()), (Service::S3, "k/x"), "{text}");
        }
    }

    #[test]
    fn messages_have_no_secrets() {
        let text = "https://me:p@ss@h.example/a%2Bb/my%20r.bam?sig=1";
        let index = RemoteUrl::parse(text).unwrap().with_path(Path::parse("a+b/my r.bai").unwrap());
        assert_eq!(index.to_string(), "https://h.example/a+b/my r.bai");
        assert_eq!(&index.url[Position::BeforePath..], "/a%2Bb/my%20r.bai?sig=1");
    }

    #[test]
    fn an_allowed_url_is_a_directory() {
        let allowed = [PathBuf::from("s3://bucket/runs"), "https://data.example".into(), "/data".into()];
        for (text, is_allowed) in [
            ("s3://bucket/runs/a.bam", true),
            ("s3://bucket/runs2/a.bam", false),
            ("s3://bucket/runs/../a.bam", false),
            ("s3://bucket/runs/..%2Fa.bam", false),
            ("https://data.example/x/y.vcf.gz?sig=1", true),
            ("https://data.example.org/x", false),
            ("https://data.example@other.example/x", false),
            ("http://data.example/x", false),
        ] {
            assert_eq!(RemoteUrl::parse(text).is_ok_and(|url| url.is_below(&allowed)), is_allowed, "{text}");
        }
    }
}
