//! The gRPC service of `proto/kv.proto`, with reflection. It has the limits and the errors of the HTTP routes.

mod convert;

#[allow(unreachable_pub, clippy::all, clippy::pedantic, clippy::restriction, reason = "generated")]
mod proto {
    include!(concat!(env!("OUT_DIR"), "/genomdb.kv.v1.rs"));
}

use std::time::Duration;

use axum::Router;
use futures::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use genomdb_engine::{
    Identity, Pool,
    kv::{self, KeyValues, OperationResult, Transaction, WriteBatch},
};
use tonic::{Request, Response, Status};

use self::{
    convert::{failed, freshness, limit, side, span},
    proto::{
        key_value_server::{KeyValue, KeyValueServer},
        watch_request::Start,
        write::Operation,
    },
};
use super::{App, BODY_BYTES_MAX, batch, idempotency, transaction, value::absent, watch::WAIT};

const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/kv.descriptors"));
/// The most bytes of keys and values in a response: the 4 MiB that clients accept by default, less the encoding.
const BATCH_BYTES_MAX: usize = (4 << 20) - (16 << 10);

type Reply<T> = Result<Response<T>, Status>;

pub(in crate::http) fn router(app: App) -> Router<App> {
    const VALID: &str = "the build has compiled the descriptors";
    let reflection =
        || tonic_reflection::server::Builder::configure().register_encoded_file_descriptor_set(DESCRIPTORS);
    Router::new()
        .route_service(
            "/genomdb.kv.v1.KeyValue/{method}",
            KeyValueServer::new(Service::new(app)).max_decoding_message_size(BODY_BYTES_MAX),
        )
        .route_service("/grpc.reflection.v1.ServerReflection/{method}", reflection().build_v1().expect(VALID))
        .route_service(
            "/grpc.reflection.v1alpha.ServerReflection/{method}",
            reflection().build_v1alpha().expect(VALID),
        )
}

struct Service {
    /// Hides the type of the node, for the compile time: see `docs/internals/decisions/020-build-times.md`.
    key_values: Box<dyn Fn(&Identity) -> KeyValues + Send + Sync>,
    watches: Pool,
}

fn sender<T>(request: &Request<T>) -> Result<&Identity, Status> {
    request.extensions().get().ok_or_else(|| Status::unauthenticated("the call has no caller identity"))
}

/// Returns the name of a call that may be sent again.
fn name<T: prost::Message>(method: &str, request: &Request<T>) -> Result<Option<kv::Request>, Status> {
    let (headers, body) = (request.metadata().as_ref(), request.get_ref().encode_to_vec());
    Ok(idempotency::request(sender(request)?, headers, [method.as_bytes(), &body])?)
}

impl Service {
    fn new(App { node, watches, .. }: App) -> Self {
        Self { key_values: Box::new(move |sender| node.key_values_of(sender)), watches }
    }

    fn open<T>(&self, request: Request<T>) -> Result<(KeyValues, T), Status> {
        Ok(((self.key_values)(sender(&request)?), request.into_inner()))
    }

    /// Makes the one write of a call.
    async fn change<T: prost::Message>(
        &self,
        method: &str,
        request: Request<T>,
        write: impl FnOnce(&KeyValues, T) -> Result<WriteBatch, Status>,
    ) -> Result<Option<OperationResult>, Status> {
        let name = name(method, &request)?;
        let (kv, message) = self.open(request)?;
        let transaction = Transaction { conditions: Vec::new(), batch: write(&kv, message)? };
        Ok(kv.change(transaction, name.as_ref()).await.map_err(failed)?.1.pop())
    }
}

#[tonic::async_trait]
impl KeyValue for Service {
    type WatchStream = BoxStream<'static, Result<proto::WatchResponse, Status>>;

    async fn get(&self, request: Request<proto::GetRequest>) -> Reply<proto::Entry> {
        let (kv, get) = self.open(request)?;
        let value = kv.with_freshness(freshness(get.freshness)).get(&get.key).await.map_err(failed)?;
        Ok(proto::Entry { key: get.key, value: Some(value.ok_or_else(absent)?) }.into())
    }

    async fn batch_get(&self, request: Request<proto::BatchGetRequest>) -> Reply<proto::BatchGetResponse> {
        let (kv, get) = self.open(request)?;
        let names: Vec<&[u8]> = get.keys.iter().map(AsRef::as_ref).collect();
        let values =
            batch::first_values(&kv.with_freshness(freshness(get.freshness)), &names, BATCH_BYTES_MAX)
                .await?;
        let (count, mut bytes, mut entries) = (names.len(), 0, Vec::new());
        for (key, value) in get.keys.into_iter().zip(values) {
            bytes += key.len() + value.as_ref().map_or(0, |value| value.len());
            if bytes > BATCH_BYTES_MAX && !entries.is_empty() {
                break;
            }
            entries.push(proto::Entry { key, value });
        }
        Ok(proto::BatchGetResponse { left: (count - entries.len()) as u64, entries }.into())
    }

    async fn ttl(&self, request: Request<proto::TtlRequest>) -> Reply<proto::TtlResponse> {
        let (kv, proto::TtlRequest { key }) = self.open(request)?;
        let super::value::Expiry { expires_at, ttl_ms } = super::value::expiry_of(&kv, &key).await?;
        Ok(proto::TtlResponse { expires_at, ttl_ms }.into())
    }

    async fn scan(&self, request: Request<proto::ScanRequest>) -> Reply<proto::ScanResponse> {
        let (kv, scan) = self.open(request)?;
        let (kv, span) = (kv.with_freshness(freshness(scan.freshness)), span(scan.span.unwrap_or_default())?);
        let entry = |key: Vec<u8>, value| proto::Entry { key: key.into(), value };
        let (entries, next) = if scan.keys_only {
            let page = kv.scan_keys(&span, scan.next.as_deref(), limit(scan.limit)).await.map_err(failed)?;
            (page.entries.into_iter().map(|key| entry(key, None)).collect(), page.next)
        } else {
            let page = kv.scan(&span, scan.next.as_deref(), limit(scan.limit)).await.map_err(failed)?;
            (page.entries.into_iter().map(|(key, value)| entry(key, Some(value))).collect(), page.next)
        };
        Ok(proto::ScanResponse { entries, next: next.map(Into::into) }.into())
    }

    async fn peek(&self, request: Request<proto::PeekRequest>) -> Reply<proto::PeekResponse> {
        let (kv, peek) = self.open(request)?;
        let kv = kv.with_freshness(freshness(peek.freshness));
        let (length, elements) = kv.deque(&peek.key, peek.from, limit(peek.limit)).await.map_err(failed)?;
        Ok(proto::PeekResponse { length, elements }.into())
    }

    async fn watch(&self, request: Request<proto::WatchRequest>) -> Reply<Self::WatchStream> {
        let permit = self.watches.take_one(sender(&request)?);
        let permit = permit.ok_or_else(|| Status::unavailable("too many concurrent watches"))?;
        let (kv, proto::WatchRequest { start }) = self.open(request)?;
        let positions = match start.unwrap_or(Start::Span(proto::Span::default())) {
            Start::Position(bytes) => kv.resume_watch(&bytes).await,
            Start::Span(keys) => kv.watch_from_now(&span(keys)?).await,
        };
        let first = (kv, permit, positions.map_err(failed)?, Duration::ZERO);
        let responses = stream::try_unfold(first, |(kv, permit, positions, wait)| async move {
            let (changes, positions) = kv.watch(positions, wait).await.map_err(failed)?;
            let events = changes.into_iter().map(convert::event).collect();
            let response = proto::WatchResponse {
                events,
                position: kv.watch_token(&positions).await.map_err(failed)?.into(),
            };
            Ok(Some((response, (kv, permit, positions, WAIT))))
        });
        Ok(Response::new(responses.boxed()))
    }

    async fn put(&self, request: Request<proto::PutRequest>) -> Reply<proto::Done> {
        self.change("Put", request, |kv, put| convert::write(kv, Operation::Put(put))).await?;
        Ok(proto::Done {}.into())
    }

    async fn delete(&self, request: Request<proto::DeleteRequest>) -> Reply<proto::Done> {
        self.change("Delete", request, |kv, delete| convert::write(kv, Operation::Delete(delete))).await?;
        Ok(proto::Done {}.into())
    }

    async fn add(&self, request: Request<proto::AddRequest>) -> Reply<proto::AddResponse> {
        match self.change("Add", request, |kv, add| convert::write(kv, Operation::Add(add))).await? {
            Some(OperationResult::Counter(value)) => Ok(proto::AddResponse { value }.into()),
            _ => Err(Status::internal("the counter gave no value")),
        }
    }

    async fn push(&self, request: Request<proto::PushRequest>) -> Reply<proto::PushResponse> {
        match self.change("Push", request, |kv, push| convert::write(kv, Operation::Push(push))).await? {
            Some(OperationResult::Length(length)) => Ok(proto::PushResponse { length }.into()),
            _ => Err(Status::internal("the deque gave no length")),
        }
    }

    async fn pop(&self, request: Request<proto::PopRequest>) -> Reply<proto::PopResponse> {
        let write = |kv: &KeyValues, pop: proto::PopRequest| {
            Ok(WriteBatch::new().pop(kv.key(&pop.key).map_err(failed)?, side(pop.side())?).clone())
        };
        match self.change("Pop", request, write).await? {
            Some(OperationResult::Element(value)) => Ok(proto::PopResponse { value }.into()),
            _ => Err(Status::internal("the deque gave no element")),
        }
    }

    async fn transact(&self, request: Request<proto::TransactRequest>) -> Reply<proto::Done> {
        let name = name("Transact", &request)?;
        let (kv, wanted) = self.open(request)?;
        transaction::check_steps(wanted.conditions.len() + wanted.writes.len())?;
        transaction::commit(&kv, convert::transaction(&kv, wanted)?, name).await?;
        Ok(proto::Done {}.into())
    }
}
