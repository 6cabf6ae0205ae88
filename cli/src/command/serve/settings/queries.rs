//! The settings of queries: how many run, and how much memory they may take.

use std::{collections::BTreeMap, time::Duration};

use genomdb_engine::{AdmissionConfig, Config, ExecutorConfig, usable_memory_bytes};
use serde::Deserialize;

/// The limits of running and waiting queries; their bounds are those of [`AdmissionConfig`].
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Queries {
    light_max: Option<usize>,
    heavy_max: Option<usize>,
    queued_max: Option<usize>,
    queue_timeout_s: Option<u64>,
    light_bytes_max: Option<u64>,
    /// Memory of all queries and caches together; 0 is no limit.
    memory_bytes_max: Option<u64>,
}

/// Settings that sessions begin with, by their names in `SET`.
pub(super) type SessionSettings = BTreeMap<String, Scalar>;

/// A value as YAML has it: `10`, `true` and `512MiB` need no quotes.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged)]
pub(super) enum Scalar {
    Number(u64),
    Boolean(bool),
    Text(String),
}

impl From<Scalar> for String {
    fn from(scalar: Scalar) -> Self {
        match scalar {
            Scalar::Number(number) => number.to_string(),
            Scalar::Boolean(boolean) => boolean.to_string(),
            Scalar::Text(text) => text,
        }
    }
}

/// Returns half of the memory that this process may have; `None` where the system does not report it.
pub(crate) fn half_of_memory() -> Option<u64> {
    usable_memory_bytes().map(|bytes| bytes / 2)
}

/// Builds the configuration of the server.
pub(super) fn config(
    queries: &Queries,
    settings: SessionSettings,
    users: BTreeMap<String, SessionSettings>,
) -> Config {
    let usual = AdmissionConfig::default();
    let admission = AdmissionConfig {
        light_max: queries.light_max.unwrap_or(usual.light_max),
        heavy_max: queries.heavy_max.unwrap_or(usual.heavy_max),
        queued_max: queries.queued_max.unwrap_or(usual.queued_max),
        queue_timeout: queries.queue_timeout_s.map_or(usual.queue_timeout, Duration::from_secs),
        light_bytes_max: queries.light_bytes_max.unwrap_or(usual.light_bytes_max),
    };
    let mut config = Config::default();
    // Many queries share the memory of a server, so that of one does not grow with the machine.
    let of_query = &mut config.executor.query_memory_bytes_max;
    *of_query = (*of_query).min(ExecutorConfig::default().query_memory_bytes_max);
    if let Some(bytes @ 1..) = queries.memory_bytes_max.or_else(half_of_memory) {
        share_memory(usize::try_from(bytes).unwrap_or(usize::MAX), &mut config);
    }
    let to_strings = |settings: SessionSettings| {
        settings.into_iter().map(|(name, value)| (name, value.into())).collect::<BTreeMap<String, String>>()
    };
    Config {
        admission,
        settings: to_strings(settings),
        users: users.into_iter().map(|(user, settings)| (user, to_strings(settings))).collect(),
        ..config
    }
}

/// Gives each of the three caches at most a sixteenth of so many bytes, and the queries the rest.
fn share_memory(bytes: usize, Config { storage, executor, .. }: &mut Config) {
    const CACHE_BYTES_MIN: usize = 1 << 20;
    let of_cache = (bytes / 16).max(CACHE_BYTES_MIN);
    storage.cache_bytes = storage.cache_bytes.min(of_cache as u64);
    executor.index_cache_bytes_max = executor.index_cache_bytes_max.min(of_cache);
    executor.column_cache_bytes_max = executor.column_cache_bytes_max.min(of_cache);
    let caches =
        storage.cache_bytes as usize + executor.index_cache_bytes_max + executor.column_cache_bytes_max;
    // A limit of 0 would be none.
    executor.memory_bytes_max = bytes.saturating_sub(caches).max(1);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_caches_and_the_queries_share_the_memory_of_a_server() {
        for bytes in [512 << 20, 64 << 30] {
            let queries = Queries { memory_bytes_max: Some(bytes), ..Queries::default() };
            let Config { storage, executor, .. } = config(&queries, BTreeMap::new(), BTreeMap::new());
            let caches = executor.index_cache_bytes_max + executor.column_cache_bytes_max;
            assert_eq!(storage.cache_bytes + (caches + executor.memory_bytes_max) as u64, bytes);
            assert!(executor.memory_bytes_max as u64 >= bytes / 16 * 13);
        }
    }
}
