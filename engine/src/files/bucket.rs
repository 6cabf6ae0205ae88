//! A directory of an object store as the target of backups and archives, or as an attached location.

use std::{
    collections::HashMap,
    io,
    ops::Range,
    sync::{Arc, atomic::Ordering},
};

use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use genomdb_loader::{ObjectInfo, Objects};
use object_store::{ObjectStore, ObjectStoreExt as _, path::Path};
use parking_lot::Mutex;

use super::{
    client::Purpose,
    remote_url::{RemoteUrl, Service},
    store::Store,
    transport::attributes_of,
};

/// The size from which a file gets the time of a pack to be sent.
const LARGE_BYTES: usize = 1 << 20;

#[derive(Debug)]
struct Bucket {
    /// The store from which the others are made.
    first: Store,
    /// The stores in use; one is replaced when S3 demands something of it.
    stores: Mutex<HashMap<Purpose, Store>>,
}

/// Opens the directory of a URL; no request is sent yet.
pub(crate) fn open_bucket(address: &str) -> io::Result<Box<dyn Objects>> {
    let url = RemoteUrl::parse(address)?;
    if url.service == Service::Web {
        return Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            "a target is a path, or a URL of S3, Google Cloud Storage or Azure",
        ));
    }
    Ok(Bucket::of(Store::open(url, Purpose::Write, &None)?, Purpose::Write))
}

/// As [`open_bucket`], to read a publication. It may be on a web server, whose redirects must stay within it.
pub(crate) fn open_location(address: &str) -> io::Result<Box<dyn Objects>> {
    let store = Store::open(RemoteUrl::parse(address)?, Purpose::ReadPack, &Some([address.into()].into()))?;
    Ok(Bucket::of(store, Purpose::ReadPack))
}

impl Bucket {
    fn of(first: Store, purpose: Purpose) -> Box<dyn Objects> {
        Box::new(Self { stores: Mutex::new([(purpose, first.clone())].into()), first })
    }

    fn path(&self, name: &str) -> Path {
        self.first.path().parts().chain(name.split('/').map(Into::into)).collect()
    }

    fn request<T: Send + 'static, F>(
        &self,
        purpose: Purpose,
        send: impl Fn(Arc<dyn ObjectStore>) -> F,
    ) -> io::Result<T>
    where
        F: Future<Output = object_store::Result<T>> + Send + 'static,
    {
        let known = self.stores.lock().get(&purpose).cloned();
        let mut store = known.map_or_else(|| self.first.for_purpose(purpose), Ok)?;
        let response =
            store.first_request(|store| send(store.client))?.map_err(|error| store.explained(&error));
        self.stores.lock().insert(purpose, store);
        response
    }
}

impl Objects for Bucket {
    fn put(&self, name: &str, bytes: Bytes) -> io::Result<()> {
        let purpose = if bytes.len() < LARGE_BYTES { Purpose::Write } else { Purpose::WritePack };
        self.request(purpose, |client| {
            let (path, bytes, options) = (self.path(name), bytes.clone(), attributes_of(name).into());
            async move { client.put_opts(&path, bytes.into(), options).await.map(drop) }
        })
    }

    fn get(&self, name: &str, range: Option<Range<u64>>) -> io::Result<Bytes> {
        self.request(Purpose::ReadPack, |client| {
            let (path, range) = (self.path(name), range.clone());
            async move {
                match range {
                    Some(range) => client.get_range(&path, range).await,
                    None => client.get(&path).await?.bytes().await,
                }
            }
        })
    }

    fn list(&self, directory: &str) -> io::Result<Vec<ObjectInfo>> {
        let files: Vec<_> =
            self.request(Purpose::Write, |client| client.list(Some(&self.path(directory))).try_collect())?;
        let info = |file: object_store::ObjectMeta| {
            let name = file.location.prefix_match(&self.first.url.path)?.collect::<Path>().to_string();
            Some(ObjectInfo { name, bytes: file.size, modified: file.last_modified.into() })
        };
        Ok(files.into_iter().filter_map(info).collect())
    }

    fn delete(&self, name: &str) -> io::Result<()> {
        self.delete_all(&[name.to_owned()])
    }

    /// S3 deletes a thousand files in a request.
    fn delete_all(&self, names: &[String]) -> io::Result<()> {
        self.request(Purpose::Write, |client| {
            let paths = Vec::from_iter(names.iter().map(|name| Ok(self.path(name))));
            let deleted = client.delete_stream(stream::iter(paths).boxed()).map(|deleted| match deleted {
                Err(object_store::Error::NotFound { .. }) => Ok(()),
                deleted => deleted.map(drop),
            });
            deleted.try_collect()
        })
    }

    fn keeps_versions(&self) -> bool {
        self.first.findings().keeps_versions.load(Ordering::Relaxed)
    }

    fn has_offline_files(&self) -> bool {
        self.first.findings().has_offline_files.load(Ordering::Relaxed)
    }
}
