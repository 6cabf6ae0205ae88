//! `system.audit_log` and `system.audit_samples`: the entries of all nodes, streamed from the store.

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
use futures::{StreamExt as _, TryStreamExt as _, future::ready, stream};
use genomdb_executor::SystemTable;
use genomdb_layout::access::{AuditEntry, AuditRecord, SampleSet};
use genomdb_loader::Database;
use genomdb_storage::{Key, KeyRange, Value};

use super::{Audit, follow::pages};
use crate::{
    QueryError,
    output::result::{numbers, strings, times},
};

static ENTRIES: LazyLock<SchemaRef> = LazyLock::new(|| entries(&[]).schema());
static SAMPLES: LazyLock<SchemaRef> = LazyLock::new(|| samples(&[]).schema());

type Rows = fn(Vec<(Key, Value)>) -> Result<RecordBatch, QueryError>;

pub(crate) fn tables(database: &Database, audit: &Audit) -> [SystemTable; 2] {
    let table = |name, schema, keys, rows| {
        let (database, audit) = (database.clone(), audit.clone());
        SystemTable::streamed(name, Arc::new(Log { database, audit, schema, keys, rows }))
    };
    let of_entries: Rows = |page| {
        let batches = page.iter().map(|(_, value)| AuditRecord::from_bytes(value));
        Ok(entries(&batches.collect::<Result<Vec<_>, _>>()?.concat()))
    };
    let of_samples: Rows = |page| {
        Ok(samples(
            &page.iter().map(|(_, value)| SampleSet::from_bytes(value)).collect::<Result<Vec<_>, _>>()?,
        ))
    };
    [
        table(
            "audit_log",
            &ENTRIES,
            KeyRange::new(AuditEntry::key(0, 0), AuditEntry::key(u64::MAX, 0)),
            of_entries,
        ),
        table("audit_samples", &SAMPLES, KeyRange::prefix(SampleSet::prefix()), of_samples),
    ]
}

#[derive(Clone, Debug)]
struct Log {
    database: Database,
    audit: Audit,
    schema: &'static LazyLock<SchemaRef>,
    keys: KeyRange,
    rows: Rows,
}

impl PartitionStream for Log {
    fn schema(&self) -> &SchemaRef {
        self.schema
    }

    fn execute(&self, _: Arc<TaskContext>) -> SendableRecordBatchStream {
        let Self { database, audit, schema, keys, rows } = self.clone();
        let pages = stream::once(async move {
            // The stored entries can be read from a full disk, too.
            let _waiting = audit.flush().await;
            pages(database.storage().clone(), keys).and_then(move |page| ready(rows(page)))
        });
        let pages = pages.flatten().map_err(|error| DataFusionError::External(Box::new(error)));
        Box::pin(RecordBatchStreamAdapter::new(Arc::clone(schema), pages))
    }
}

fn samples(sets: &[SampleSet]) -> RecordBatch {
    let ids = sets.iter().flat_map(|set| std::iter::repeat_n(SampleSet::text_of(set.id), set.names.len()));
    let columns = [
        ("sample_set", strings(ids), false),
        ("sample", strings(sets.iter().flat_map(|set| &set.names)), false),
    ];
    RecordBatch::try_from_iter_with_nullable(columns).expect("each column has a value for each sample")
}

fn entries(entries: &[AuditRecord]) -> RecordBatch {
    let texts = |of: fn(&AuditRecord) -> &String| {
        let values = entries.iter().map(|entry| Some(of(entry)).filter(|text| !text.is_empty()));
        Arc::new(StringArray::from_iter(values)) as ArrayRef
    };
    let lists = |of: fn(&AuditRecord) -> &Vec<String>| {
        let mut lists = ListBuilder::new(StringBuilder::new());
        entries.iter().for_each(|entry| lists.append_value(of(entry).iter().map(Some)));
        Arc::new(lists.finish()) as ArrayRef
    };
    let columns = [
        ("time", times(entries.iter().map(|own| own.entry.time_ms))),
        ("user", texts(|own| &own.entry.user)),
        ("outcome", texts(|own| &own.entry.outcome)),
        ("read", lists(|own| &own.entry.read)),
        ("changed", lists(|own| &own.entry.changed)),
        ("rows", numbers(entries.iter().map(|own| own.entry.rows))),
        ("request", texts(|own| &own.entry.request)),
        ("error", texts(|own| &own.entry.error)),
        ("parameters", lists(|own| &own.parameters)),
        ("address", texts(|own| &own.address)),
        ("token", texts(|own| &own.token)),
        (
            "sample_set",
            Arc::new(StringArray::from_iter(
                entries.iter().map(|own| (own.sample_set != 0).then(|| SampleSet::text_of(own.sample_set))),
            )),
        ),
    ];
    RecordBatch::try_from_iter_with_nullable(columns.map(|(name, values)| (name, values, true)))
        .expect("each column has a value for each entry")
}
