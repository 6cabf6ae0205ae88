//! `system.audit_log`: the entries of all nodes, streamed from the store.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{ArrayRef, ListBuilder, RecordBatch, StringArray, StringBuilder},
    datatypes::SchemaRef,
};
use datafusion::{
    error::DataFusionError,
    execution::{SendableRecordBatchStream, TaskContext},
    physical_plan::{stream::RecordBatchStreamAdapter, streaming::PartitionStream},
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use genomdb_executor::SystemTable;
use genomdb_layout::access::AuditEntry;
use genomdb_storage::{KeyRange, ScanLimit, Storage};

use super::Audit;
use crate::{
    Node, QueryError,
    answer::{numbers, times},
};

/// The stored values of one batch of rows; they are compressed.
const PAGE: ScanLimit = ScanLimit { entries: 256, bytes: 64 << 10 };

static SCHEMA: LazyLock<SchemaRef> = LazyLock::new(|| rows(&[]).schema());

pub(crate) fn table(node: &Node) -> SystemTable {
    SystemTable::streamed(
        "audit_log",
        Arc::new(Log { storage: node.storage().clone(), audit: node.queries().audit() }),
    )
}

#[derive(Clone, Debug)]
struct Log {
    storage: Storage,
    audit: Audit,
}

impl PartitionStream for Log {
    fn schema(&self) -> &SchemaRef {
        &SCHEMA
    }

    fn execute(&self, _: Arc<TaskContext>) -> SendableRecordBatchStream {
        let Self { storage, audit } = self.clone();
        let pages = stream::once(async move {
            // The stored entries can be read from a full disk, too.
            let _waiting = audit.flush().await;
            let all = KeyRange::new(AuditEntry::key(0, 0), AuditEntry::key(u64::MAX, 0));
            stream::try_unfold(Some(all), move |rest| page(storage.clone(), rest))
        });
        let pages = pages.flatten().map_err(|error| DataFusionError::External(Box::new(error)));
        Box::pin(RecordBatchStreamAdapter::new(Arc::clone(&SCHEMA), pages))
    }
}

async fn page(
    storage: Storage,
    rest: Option<KeyRange>,
) -> Result<Option<(RecordBatch, Option<KeyRange>)>, QueryError> {
    let Some(keys) = rest else { return Ok(None) };
    let (page, mut entries) = (storage.scan(keys, PAGE).await?, Vec::new());
    for (_, value) in page.entries {
        entries.extend(AuditEntry::from_bytes(&value)?);
    }
    Ok(Some((rows(&entries), page.next)))
}

fn rows(entries: &[AuditEntry]) -> RecordBatch {
    let texts = |of: fn(&AuditEntry) -> &String| {
        let values = entries.iter().map(|entry| Some(of(entry)).filter(|text| !text.is_empty()));
        Arc::new(StringArray::from_iter(values)) as ArrayRef
    };
    let lists = |of: fn(&AuditEntry) -> &Vec<String>| {
        let mut lists = ListBuilder::new(StringBuilder::new());
        entries.iter().for_each(|entry| lists.append_value(of(entry).iter().map(Some)));
        Arc::new(lists.finish()) as ArrayRef
    };
    let columns = [
        ("time", times(entries.iter().map(|entry| entry.time_ms))),
        ("user", texts(|entry| &entry.user)),
        ("outcome", texts(|entry| &entry.outcome)),
        ("read", lists(|entry| &entry.read)),
        ("changed", lists(|entry| &entry.changed)),
        ("rows", numbers(entries.iter().map(|entry| entry.rows))),
        ("request", texts(|entry| &entry.request)),
        ("error", texts(|entry| &entry.error)),
    ];
    RecordBatch::try_from_iter_with_nullable(columns.map(|(name, values)| (name, values, true)))
        .expect("each column has a value for each entry")
}
