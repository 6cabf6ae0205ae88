//! Changes of many keys, all or none.

use axum::{
    Extension, Json,
    body::Bytes,
    extract::{State, rejection::BytesRejection},
    http::{HeaderMap, Method, Uri},
};
use genomdb_engine::{Identity, kv::KeyValues};
use genomdb_storage::{Condition, Transaction, WriteBatch};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{deque::Side, json, json_bytes::JsonBytes, request, until, whole};
use crate::http::{App, openapi::Changing, parameters::Parameters, problem::Problem};

/// The most conditions and writes of a transaction.
const STEPS_MAX: usize = 10_000;

/// A transaction: the writes take effect atomically if all conditions hold then.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(as = Transaction)]
#[serde(deny_unknown_fields)]
pub(super) struct TransactionRequest {
    /// Conditions that must all hold.
    #[serde(default)]
    conditions: Vec<Precondition>,
    /// Changes, made in this order.
    #[serde(default)]
    writes: Vec<Write>,
}

/// A condition on a key.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(tag = "is", rename_all = "snake_case", deny_unknown_fields)]
#[schema(as = Wish)]
pub(super) enum Precondition {
    /// The key has no value.
    Absent { key: JsonBytes },
    /// The key has a value.
    Present { key: JsonBytes },
    /// The key has this value.
    Equal { key: JsonBytes, value: JsonBytes },
}

/// A change of a key.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum Write {
    /// Stores a value.
    Put {
        key: JsonBytes,
        value: JsonBytes,
        /// Time when the value expires, in milliseconds since 1970.
        expires_at: Option<u64>,
        /// Time until the value expires, in milliseconds.
        #[schema(minimum = 1)]
        ttl_ms: Option<u64>,
    },
    /// Removes the value and the deque of a key.
    Delete { key: JsonBytes },
    /// Adds a number to a counter.
    Add { key: JsonBytes, delta: i64 },
    /// Adds an element at an end of a deque.
    Push {
        key: JsonBytes,
        value: JsonBytes,
        #[serde(default)]
        side: Side,
    },
}

/// The outcome of a transaction.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Outcome {
    /// Always true; a transaction that is not committed returns an error.
    committed: bool,
}

/// Changes many keys, all or none.
///
/// The keys may be stored anywhere in the cluster. If a condition does not hold, nothing is written and the
/// response is 412. A request that is repeated with the same `Idempotency-Key` takes effect once, and gets
/// the first response.
#[utoipa::path(
    post, path = "/v1/kv/transaction", tag = "keys and values",
    params(("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, retained for 30 minutes: a repeated request takes effect once.", min_length = 1, max_length = 255)),
    request_body = TransactionRequest,
    responses((status = 200, description = "All changes were made.", body = Outcome), Changing),
)]
pub(super) async fn transact(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Result<Json<Outcome>, Problem> {
    let body = whole(body)?;
    Parameters::of(&uri)?.finish()?;
    let wanted: TransactionRequest = json(&headers, &body)?;
    check_steps(wanted.conditions.len() + wanted.writes.len())?;
    let kv = app.node.key_values_of(&sender);
    let transaction = transaction(&kv, wanted)?;
    let request = request(&sender, (&method, &uri), &headers, &body)?;
    commit(&kv, transaction, request).await.map(|()| Json(Outcome { committed: true }))
}

pub(super) fn check_steps(count: usize) -> Result<(), Problem> {
    if count > STEPS_MAX {
        return Err(Problem::too_large(format!("more than {STEPS_MAX} conditions and writes")));
    }
    Ok(())
}

pub(super) async fn commit(
    kv: &KeyValues,
    transaction: Transaction,
    request: Option<super::Request>,
) -> Result<(), Problem> {
    let done = kv.transact(transaction, request.as_ref()).await;
    match done.map_err(|error| Problem::of_kv(&error))? {
        None => Ok(()),
        Some(condition) => {
            let detail = format!("condition {condition} (0-based) does not hold; nothing is written");
            Err(Problem::precondition_failed(detail))
        }
    }
}

fn transaction(kv: &KeyValues, wanted: TransactionRequest) -> Result<Transaction, Problem> {
    let stored = |key: &JsonBytes| kv.key(&key.0).map_err(|error| Problem::of_kv(&error));
    let mut conditions = Vec::with_capacity(wanted.conditions.len());
    for wish in &wanted.conditions {
        conditions.push(match wish {
            Precondition::Absent { key } => Condition::Absent(stored(key)?),
            Precondition::Present { key } => Condition::Present(stored(key)?),
            Precondition::Equal { key, value } => Condition::Equals(stored(key)?, value.0.clone().into()),
        });
    }
    let mut batch = WriteBatch::new();
    for write in wanted.writes {
        match write {
            Write::Put { key, value, expires_at, ttl_ms } => match until(kv, expires_at, ttl_ms)? {
                Some(until) => batch.put_until(stored(&key)?, value.0, until),
                None => batch.put(stored(&key)?, value.0),
            },
            Write::Delete { key } => batch.delete(stored(&key)?),
            Write::Add { key, delta } => batch.add(stored(&key)?, delta),
            Write::Push { key, value, side } => batch.push(stored(&key)?, side.into(), value.0),
        };
    }
    Ok(Transaction { conditions, batch })
}
