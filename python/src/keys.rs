//! The key-value store, in this process or of a server.

use std::time::Duration;

use genomdb_cli::connection::Connection;
use genomdb_client::{Page, Side};
use genomdb_engine::{
    ErrorClass,
    kv::{
        Condition, End, KeyValues, KvError, OperationResult, Outcome, ScanLimit, Span, Timestamp, Transaction,
    },
};
use pyo3::prelude::*;

use crate::{error::Error, process_local::ProcessLocal, session::Open};

const PAGE: ScanLimit = ScanLimit { entries: 1_000, bytes: 4 << 20 };

type Bytes = Vec<u8>;

/// The key-value store of a connection.
#[pyclass(frozen, module = "genomdb._native")]
pub(crate) struct Keys(pub(crate) ProcessLocal<Open>);

/// The store of a connection.
enum Store {
    Here(KeyValues),
    Server(genomdb_client::Client),
}

impl From<KvError> for Error {
    fn from(error: KvError) -> Self {
        let class = if let KvError::Storage(error) = &error {
            ErrorClass::of_storage(error)
        } else {
            ErrorClass::Invalid
        };
        Self::with_class(class, &error)
    }
}

impl Keys {
    fn run<T, F>(&self, py: Python<'_>, work: impl FnOnce(Store) -> F) -> PyResult<T>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        let Open { connection, threads } = self.0.get()?;
        let store = match &**connection {
            Connection::Embedded(own) => Store::Here(KeyValues::in_database(own.node().database().clone())),
            Connection::Remote(remote) => Store::Server(remote.client().clone()),
        };
        threads.run(py, work(store))
    }
}

/// Commits a transaction; returns whether its conditions held, and the result of its last write.
async fn change(
    store: &KeyValues,
    fill: impl FnOnce(&mut Transaction),
) -> Result<(bool, Option<OperationResult>), Error> {
    let mut transaction = Transaction::default();
    fill(&mut transaction);
    let (outcome, mut results) = store.change(transaction, None).await?;
    Ok((outcome == Outcome::Committed, results.pop()))
}

fn unexpected() -> Error {
    Error::new(ErrorClass::Internal.code(), "unexpected response from the store")
}

const fn ends(front: bool) -> (End, Side) {
    if front { (End::Front, Side::Front) } else { (End::Back, Side::Back) }
}

#[pymethods]
impl Keys {
    fn get(&self, py: Python<'_>, key: Bytes) -> PyResult<Option<Bytes>> {
        self.run(py, async move |store| match store {
            Store::Here(store) => Ok(store.get(&key).await?.map(Bytes::from)),
            Store::Server(client) => Ok(client.key_values().get(&key).await?.map(Bytes::from)),
        })
    }

    fn put(
        &self,
        py: Python<'_>,
        key: Bytes,
        value: Bytes,
        ttl_ms: Option<u64>,
        if_absent: bool,
    ) -> PyResult<bool> {
        self.run(py, async move |store| match store {
            Store::Here(store) => {
                let (key, now) = (store.key(&key)?, store.now().0);
                let put = change(&store, |transaction| {
                    transaction.conditions.extend(if_absent.then(|| Condition::Absent(key.clone())));
                    match ttl_ms {
                        Some(ttl) => {
                            transaction.batch.put_until(key, value, Timestamp(now.saturating_add(ttl)))
                        }
                        None => transaction.batch.put(key, value),
                    };
                });
                Ok(put.await?.0)
            }
            Store::Server(client) => {
                Ok(client.key_values().put(&key, value, ttl_ms.map(Duration::from_millis), if_absent).await?)
            }
        })
    }

    fn delete(&self, py: Python<'_>, key: Bytes) -> PyResult<()> {
        self.run(py, async move |store| match store {
            Store::Here(store) => {
                let key = store.key(&key)?;
                change(&store, |transaction| _ = transaction.batch.delete(key)).await.map(drop)
            }
            Store::Server(client) => Ok(client.key_values().delete(&key).await?),
        })
    }

    fn add(&self, py: Python<'_>, key: Bytes, delta: i64) -> PyResult<i64> {
        self.run(py, async move |store| match store {
            Store::Here(store) => {
                let key = store.key(&key)?;
                match change(&store, |transaction| _ = transaction.batch.add(key, delta)).await?.1 {
                    Some(OperationResult::Counter(sum)) => Ok(sum),
                    _ => Err(unexpected()),
                }
            }
            Store::Server(client) => Ok(client.key_values().add(&key, delta).await?),
        })
    }

    fn push(&self, py: Python<'_>, key: Bytes, element: Bytes, front: bool) -> PyResult<u64> {
        let (end, side) = ends(front);
        self.run(py, async move |store| match store {
            Store::Here(store) => {
                let key = store.key(&key)?;
                match change(&store, |transaction| _ = transaction.batch.push(key, end, element)).await?.1 {
                    Some(OperationResult::Length(length)) => Ok(length),
                    _ => Err(unexpected()),
                }
            }
            Store::Server(client) => Ok(client.key_values().push(&key, side, element).await?),
        })
    }

    fn pop(&self, py: Python<'_>, key: Bytes, front: bool) -> PyResult<Option<Bytes>> {
        let (end, side) = ends(front);
        self.run(py, async move |store| match store {
            Store::Here(store) => {
                let key = store.key(&key)?;
                match change(&store, |transaction| _ = transaction.batch.pop(key, end)).await?.1 {
                    Some(OperationResult::Element(element)) => Ok(element.map(Bytes::from)),
                    _ => Err(unexpected()),
                }
            }
            Store::Server(client) => Ok(client.key_values().pop(&key, side).await?.map(Bytes::from)),
        })
    }

    /// Returns a page of keys with their values, and the key at which the next one begins.
    #[expect(clippy::type_complexity, reason = "it is a tuple in Python")]
    fn scan(
        &self,
        py: Python<'_>,
        prefix: Bytes,
        start: Option<Bytes>,
    ) -> PyResult<(Vec<(Bytes, Bytes)>, Option<Bytes>)> {
        self.run(py, async move |store| match store {
            Store::Here(store) => {
                let page = store.scan(&Span::Prefix(prefix), start.as_deref(), PAGE).await?;
                Ok((page.entries.into_iter().map(|(key, value)| (key, value.into())).collect(), page.next))
            }
            Store::Server(client) => {
                let Page { entries, next } = client.key_values().scan(&prefix, start.as_deref()).await?;
                Ok((entries, next))
            }
        })
    }
}
