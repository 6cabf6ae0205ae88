//! Remote files: objects of S3, Google Cloud Storage and Azure, and files of web servers.

use std::{
    io,
    ops::Range,
    sync::Arc,
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use genomdb_loader::{Fetch, FileLocation, RemoteFile};
use object_store::{Error, GetOptions, ObjectMeta, path::Path};

use super::{
    client::Purpose,
    download::Download,
    listing,
    refusal::status,
    remote_url::{RemoteUrl, Service},
    request::Request,
    store::Store,
    web_client::AllowList,
};

/// A remote file, in the version that was found when it was opened.
#[derive(Clone, Debug)]
struct Object {
    store: Store,
    /// The URL in messages.
    name: String,
    content: Content,
}

#[derive(Clone, Debug)]
enum Content {
    Ranges(ObjectMeta),
    Download(Arc<Download>),
}

/// Returns the files of a URL, in which `*` is a wildcard. Blocks.
pub(super) fn find(url: RemoteUrl, allowed: &AllowList) -> io::Result<Vec<FileLocation>> {
    let mut store = Store::open(url, Purpose::Read, allowed)?;
    if !store.url.path.as_ref().contains('*') {
        return Ok(vec![FileLocation::There(Arc::new(Object::open(store)?))]);
    }
    if store.url.service == Service::Web {
        return Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            "a web server cannot list files, so `*` matches none",
        ));
    }
    let found = listing::matches(&mut store)?;
    let object =
        |meta: ObjectMeta| Ok(Object::new(store.with_path(meta.location.clone())?, Content::Ranges(meta)));
    found.into_iter().map(|meta| object(meta).map(|object| FileLocation::There(Arc::new(object)))).collect()
}

impl Object {
    fn new(store: Store, content: Content) -> Self {
        Self { name: store.url.to_string(), store, content }
    }

    fn open(mut store: Store) -> io::Result<Self> {
        // Many web servers refuse HEAD, and so does every presigned URL.
        let options = match store.url.service {
            Service::Web => GetOptions::new().with_range(Some(0..1)),
            _ => GetOptions::new().with_head(true).with_version(store.url.version()),
        };
        let response = store.first_request(|store| {
            let options = options.clone();
            async move {
                let response = match store.client.get_opts(&store.path(), options.clone()).await {
                    // The response to HEAD has no body, in which the store could give its reason.
                    Err(error) if options.head && matches!(status(&error), Some(400 | 401 | 403)) => {
                        let options = options.with_head(false).with_range(Some(0..1));
                        store.client.get_opts(&store.path(), options).await?
                    }
                    response => response?,
                };
                let meta = response.meta.clone();
                // The connection is reused only when its response has been read.
                if store.url.service == Service::Web {
                    response.bytes().await?;
                }
                Ok(meta)
            }
        });
        let content = match (response?, store.web_client()) {
            (Ok(meta), _) => Content::Ranges(meta),
            (Err(Error::NotSupported { .. } | Error::Generic { .. }), Some(client)) => {
                let download = Request::begin(Download::begin(client.clone(), store.url.url.clone()))?;
                Content::Download(Arc::new(download.wait()??))
            }
            (Err(error), _) => return Err(store.explained(&error)),
        };
        Ok(Self::new(store, content))
    }

    async fn read(self, range: Range<u64>) -> io::Result<Bytes> {
        let opened = match &self.content {
            Content::Ranges(meta) => meta,
            Content::Download(download) => return download.read(range).await,
        };
        let options = GetOptions::new().with_range(Some(range)).with_version(self.store.url.version());
        let explained = |error| self.store.explained(&error);
        let response = self.store.client.get_opts(&self.store.path(), options).await.map_err(explained)?;
        let is_of_mirror = self.store.url.service == Service::Web && has_same_time(opened, &response.meta);
        if opened.size != response.meta.size || !(is_same_version(opened, &response.meta) || is_of_mirror) {
            return Err(io::Error::other("the file was replaced while it was read"));
        }
        response.bytes().await.map_err(explained)
    }

    const fn meta(&self) -> Option<&ObjectMeta> {
        match &self.content {
            Content::Ranges(meta) => Some(meta),
            Content::Download(_) => None,
        }
    }
}

/// Returns the ETag without the marks that differ between a listing and a response.
fn entity_tag(meta: &ObjectMeta) -> Option<&str> {
    meta.e_tag.as_deref().map(|tag| tag.trim_start_matches("W/").trim_matches('"'))
}

/// Compares responses instead of sending `If-Match`, which some servers ignore and weak ETags never pass.
fn is_same_version(first: &ObjectMeta, later: &ObjectMeta) -> bool {
    match entity_tag(first).zip(entity_tag(later)) {
        Some((first, later)) => first == later,
        None => first.last_modified.timestamp() == later.last_modified.timestamp(),
    }
}

/// Mirrors may give one file different ETags. A time that is a minute old identifies a version too (RFC 9110 § 8.8.2.2).
fn has_same_time(first: &ObjectMeta, later: &ObjectMeta) -> bool {
    let time = SystemTime::from(first.last_modified);
    first.last_modified == later.last_modified
        && time != SystemTime::UNIX_EPOCH
        && time.elapsed().is_ok_and(|age| age > Duration::from_mins(1))
}

impl RemoteFile for Object {
    fn address(&self) -> &str {
        &self.name
    }

    fn size(&self) -> u64 {
        match &self.content {
            Content::Ranges(meta) => meta.size,
            Content::Download(download) => download.size,
        }
    }

    fn changed(&self) -> Option<SystemTime> {
        // `object_store` gives the epoch for a response without Last-Modified.
        Some(self.meta()?.last_modified.into()).filter(|time| *time != SystemTime::UNIX_EPOCH)
    }

    fn version(&self) -> Option<&str> {
        entity_tag(self.meta()?)
    }

    fn fetch(&self, range: Range<u64>) -> Fetch {
        let request = Request::begin(self.clone().read(range));
        Box::new(move || request?.wait()?)
    }

    fn beside(&self, name: &str) -> io::Result<Option<Arc<dyn RemoteFile>>> {
        // The index of an earlier version cannot be named.
        if self.store.url.version().is_some() {
            return Ok(None);
        }
        let directory = self.store.url.path.as_ref().rsplit_once('/').map_or("", |(directory, _)| directory);
        let path = Path::parse(format!("{directory}/{name}")).map_err(io::Error::other)?;
        match Self::open(self.store.with_path(path)?) {
            Ok(object) => Ok(Some(Arc::new(object))),
            // For an absent file, S3 responds 403 to a caller who may not list, and web servers with any 4xx.
            Err(error) => match error.kind() {
                io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied | io::ErrorKind::InvalidInput => {
                    Ok(None)
                }
                _ => Err(error),
            },
        }
    }
}
