//! A directory of an object store as the target of backups and archives.

use std::{io, ops::Range, sync::Arc};

use bytes::Bytes;
use futures::TryStreamExt as _;
use genomdb_loader::{ObjectInfo, Objects};
use object_store::{ObjectStore, ObjectStoreExt as _, path::Path};
use parking_lot::Mutex;

use super::{
    remote_url::{RemoteUrl, Service},
    store::{Purpose, Store, explained},
};

#[derive(Debug)]
struct Bucket {
    root: Path,
    /// Replaced when S3 names the bucket's region.
    store: Mutex<Store>,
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
    Ok(Box::new(Bucket {
        root: url.path.clone(),
        store: Mutex::new(Store::open(url, Purpose::Write, &None)?),
    }))
}

impl Bucket {
    fn request<T: Send + 'static, F>(
        &self,
        name: &str,
        send: impl Fn(Arc<dyn ObjectStore>, Path) -> F,
    ) -> io::Result<T>
    where
        F: Future<Output = object_store::Result<T>> + Send + 'static,
    {
        let path: Path = self.root.parts().chain(name.split('/').map(Into::into)).collect();
        let mut store = self.store.lock().clone();
        let response = store.first_request(|store| send(store.client, path.clone()))?.map_err(explained)?;
        *self.store.lock() = store;
        Ok(response)
    }
}

impl Objects for Bucket {
    fn put(&self, name: &str, bytes: Bytes) -> io::Result<()> {
        self.request(name, |client, path| {
            let bytes = bytes.clone();
            async move { client.put(&path, bytes.into()).await.map(drop) }
        })
    }

    fn get(&self, name: &str, range: Option<Range<u64>>) -> io::Result<Bytes> {
        self.request(name, |client, path| {
            let range = range.clone();
            async move {
                match range {
                    Some(range) => client.get_range(&path, range).await,
                    None => client.get(&path).await?.bytes().await,
                }
            }
        })
    }

    fn list(&self, directory: &str) -> io::Result<Vec<ObjectInfo>> {
        let files: Vec<_> = self.request(directory, |client, path| client.list(Some(&path)).try_collect())?;
        let info = |file: object_store::ObjectMeta| {
            let name = file.location.prefix_match(&self.root)?.collect::<Path>().to_string();
            Some(ObjectInfo { name, bytes: file.size, modified: file.last_modified.into() })
        };
        Ok(files.into_iter().filter_map(info).collect())
    }

    fn delete(&self, name: &str) -> io::Result<()> {
        self.request(name, |client, path| async move { client.delete(&path).await })
    }
}
