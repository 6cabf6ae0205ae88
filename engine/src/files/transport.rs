//! The layer between `object_store` and its HTTP client, for what only the raw responses show.

use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicBool, AtomicUsize, Ordering},
};

use async_trait::async_trait;
use object_store::{
    Attribute, Attributes, Certificate, ClientOptions,
    client::{
        HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
        ReqwestConnector,
    },
};
use reqwest::{
    Method, StatusCode,
    header::{AUTHORIZATION, CACHE_CONTROL, HeaderValue},
};

/// Failed connections in a row after which a host counts as absent. A busy host is retried for much longer.
const CONNECT_FAILURES_MAX: usize = 10;

/// The headers in which S3 and Azure name the version of an object.
const VERSION_HEADERS: [&str; 2] = ["x-amz-version-id", "x-ms-version-id"];
/// The texts by which their listings mark an object that must be retrieved before it is read.
const OFFLINE_MARKS: [&str; 3] =
    ["<StorageClass>GLACIER<", "<StorageClass>DEEP_ARCHIVE<", "<AccessTier>Archive<"];

/// Makes an HTTP cache ask the origin before it uses its copy (RFC 9111 § 5.2.1.4 and § 5.2.2.4).
const NO_CACHE: &str = "no-cache";

/// Whether another content may take the name of an object. A pack is named by its checksum.
fn may_be_replaced(name: &str) -> bool {
    !name.ends_with(".pack")
}

/// Returns the attributes of a new object. Without them, Google lets caches keep a public one for an hour.
pub(super) fn attributes_of(name: &str) -> Attributes {
    may_be_replaced(name).then_some((Attribute::CacheControl, NO_CACHE)).into_iter().collect()
}

/// Makes the clients of one store.
#[derive(Clone, Debug, Default)]
pub(super) struct Connector {
    /// The client for a web server; an object store gets the default one.
    pub(super) web: Option<reqwest::Client>,
    pub(super) findings: Arc<Findings>,
    /// Whether caches must ask the origin for an object that may have been replaced.
    pub(super) revalidates: bool,
    /// Authorities to trust besides those of the machine.
    pub(super) roots: Vec<Certificate>,
    /// The project that pays Google for signed requests.
    pub(super) billed_project: Option<HeaderValue>,
}

/// The way in which a bucket is reached.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Access {
    /// With the credentials and the endpoint of the environment.
    AsConfigured,
    /// Without credentials, and at the host of its URL if that has one.
    Public,
}

/// The properties of a bucket that its responses have shown.
#[derive(Debug, Default)]
pub(super) struct Findings {
    /// Its region, if S3 refused a request and named it.
    pub(super) region: OnceLock<String>,
    pub(super) access: OnceLock<Access>,
    pub(super) needs_checksums: AtomicBool,
    pub(super) lacks_bulk_deletion: AtomicBool,
    pub(super) keeps_versions: AtomicBool,
    pub(super) has_offline_files: AtomicBool,
}

impl Findings {
    /// Counts those that a client must be built for.
    pub(super) fn demands(&self) -> usize {
        let flags =
            [&self.needs_checksums, &self.lacks_bulk_deletion].map(|flag| flag.load(Ordering::Relaxed));
        let others = [self.region.get().is_some(), self.access.get() == Some(&Access::Public)];
        flags.into_iter().chain(others).map(usize::from).sum()
    }
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = match &self.web {
            Some(client) => HttpClient::new(client.clone()),
            None => ReqwestConnector::default().connect(
                &self.roots.iter().cloned().fold(options.clone(), ClientOptions::with_root_certificate),
            )?,
        };
        Ok(HttpClient::new(Transport { client, connector: self.clone(), failures: AtomicUsize::new(0) }))
    }
}

#[derive(Debug)]
struct Transport {
    client: HttpClient,
    connector: Connector,
    failures: AtomicUsize,
}

#[async_trait]
impl HttpService for Transport {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        // No store requires this header to be signed.
        if self.connector.revalidates && request.method().is_safe() && may_be_replaced(request.uri().path()) {
            request.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static(NO_CACHE));
        }
        if let Some(project) =
            self.connector.billed_project.clone().filter(|_| request.headers().contains_key(AUTHORIZATION))
        {
            request.headers_mut().insert("x-goog-user-project", project);
        }
        let is_bulk_deletion =
            request.method() == Method::POST && matches!(request.uri().query(), Some("delete" | "delete="));
        let (mut pairs, findings) =
            (request.uri().query().unwrap_or_default().split('&'), &self.connector.findings);
        let is_listing =
            self.connector.web.is_none() && pairs.any(|pair| ["list-type=2", "comp=list"].contains(&pair));
        let response = self.client.execute(request).await.map_err(|error| {
            let is_absent = error.kind() == HttpErrorKind::Connect
                && self.failures.fetch_add(1, Ordering::Relaxed) >= CONNECT_FAILURES_MAX;
            // An error of this kind is not retried.
            if is_absent { HttpError::new(HttpErrorKind::Unknown, error) } else { error }
        })?;
        self.failures.store(0, Ordering::Relaxed);
        if matches!(response.status(), StatusCode::MOVED_PERMANENTLY | StatusCode::BAD_REQUEST)
            && let Some(region) =
                response.headers().get("x-amz-bucket-region").and_then(|name| name.to_str().ok())
        {
            findings.region.get_or_init(|| region.to_owned());
        }
        if is_bulk_deletion && matches!(response.status().as_u16(), 400 | 405 | 501) {
            findings.lacks_bulk_deletion.store(true, Ordering::Relaxed);
        }
        // `object_store` would retry this like any error of the server.
        if response.status() == StatusCode::NOT_IMPLEMENTED {
            let error = std::io::Error::other("the server responded 501 Not Implemented");
            return Err(HttpError::new(HttpErrorKind::Unknown, error));
        }
        if VERSION_HEADERS.iter().any(|name| response.headers().get(*name).is_some_and(|id| id != "null")) {
            findings.keeps_versions.store(true, Ordering::Relaxed);
        }
        if !is_listing {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        let listing = without_false_entries(&String::from_utf8_lossy(&body.bytes().await?));
        if OFFLINE_MARKS.iter().any(|mark| listing.contains(mark)) {
            findings.has_offline_files.store(true, Ordering::Relaxed);
        }
        Ok(HttpResponse::from_parts(head, listing.into()))
    }
}

/// Removes two kinds of entries from a listing. For a directory without a name, as in `runs//x`, `object_store` would fail
/// the whole listing. It would take the marker of a directory, whose name ends with a slash, for a file.
fn without_false_entries(listing: &str) -> String {
    let (unnamed, marker): (&[&str], &[&str]) = (&["//<", ">/<"], &["/</Key>", "/</Name>"]);
    let kinds =
        [("CommonPrefixes", unnamed), ("BlobPrefix", unnamed), ("Contents", marker), ("Blob", marker)];
    kinds.iter().fold(listing.to_owned(), |listing, (element, signs)| {
        let (open, close) = (format!("<{element}>"), format!("</{element}>"));
        let kept = listing.split_inclusive(&close).map(|part| match part.rsplit_once(&open) {
            Some((before, entry)) if signs.iter().any(|sign| entry.contains(sign)) => before,
            _ => part,
        });
        kept.collect()
    })
}
