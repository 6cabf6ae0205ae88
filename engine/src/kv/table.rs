//! `system.keys`: the keys that a user may read, with their values.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{ArrayRef, BinaryArray, RecordBatch, StringArray},
    datatypes::SchemaRef,
};
use datafusion::{
    error::DataFusionError,
    execution::{SendableRecordBatchStream, TaskContext},
    logical_expr::{BinaryExpr, Expr, Like, Operator},
    physical_plan::{stream::RecordBatchStreamAdapter, streaming::PartitionStream},
};
use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};
use genomdb_executor::SystemTable;

use super::{KeyValues, KvError, ScanLimit, Span, Value};

const PAGE: ScanLimit = ScanLimit { entries: 8192, bytes: 1 << 20 };

static SCHEMA: LazyLock<SchemaRef> = LazyLock::new(|| rows(&[]).schema());

pub(crate) fn table(keys: KeyValues) -> SystemTable {
    SystemTable::filtered("keys", Arc::clone(&SCHEMA), move |filters| {
        let longest = filters.iter().filter_map(prefix).max_by_key(String::len).unwrap_or_default();
        // This character stands for any bytes that are not UTF-8.
        let prefix = longest
            .split(char::REPLACEMENT_CHARACTER)
            .next()
            .unwrap_or_default()
            .bytes()
            .take(keys.key_bytes_max() as usize)
            .collect();
        Arc::new(Scan { keys: keys.clone(), prefix })
    })
}

/// Returns the text with which all keys begin that pass a filter.
fn prefix(filter: &Expr) -> Option<String> {
    let is_key = |expr: &Expr| expr.try_as_col().is_some_and(|column| column.name == "key");
    match filter {
        Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq, right }) if is_key(left) => {
            Some(right.as_literal()?.try_as_str()??.to_owned())
        }
        Expr::Like(Like {
            negated: false,
            case_insensitive: false,
            escape_char: None | Some('\\'),
            expr,
            pattern,
        }) if is_key(expr) => {
            let mut letters = pattern.as_literal()?.try_as_str()??.chars();
            let plain = || match letters.next()? {
                '%' | '_' => None,
                '\\' => letters.next().filter(|character| "%_\\".contains(*character)),
                character => Some(character),
            };
            Some(std::iter::from_fn(plain).collect())
        }
        _ => None,
    }
}

#[derive(Clone, Debug)]
struct Scan {
    keys: KeyValues,
    prefix: Vec<u8>,
}

impl PartitionStream for Scan {
    fn schema(&self) -> &SchemaRef {
        &SCHEMA
    }

    fn execute(&self, _: Arc<TaskContext>) -> SendableRecordBatchStream {
        let Self { keys, prefix } = self.clone();
        let pages = stream::once(async move {
            let readable = stream::iter(keys.readable_prefixes(prefix).await?);
            Ok::<_, KvError>(readable.flat_map(move |prefix| Self { keys: keys.clone(), prefix }.pages()))
        });
        let pages = pages.try_flatten().map_err(|error| match error {
            KvError::Storage(error) => DataFusionError::External(Box::new(error)),
            other => DataFusionError::External(Box::new(other)),
        });
        Box::pin(RecordBatchStreamAdapter::new(Arc::clone(&SCHEMA), pages))
    }
}

impl Scan {
    fn pages(self) -> impl Stream<Item = Result<RecordBatch, KvError>> {
        stream::try_unfold((self, Some(Vec::new())), |(scan, next)| async move {
            let Some(next) = next else { return Ok(None) };
            let page = scan.keys.scan(&Span::Prefix(scan.prefix.clone()), Some(&next), PAGE).await?;
            Ok(Some((rows(&page.entries), (scan, page.next))))
        })
    }
}

fn rows(entries: &[(Vec<u8>, Value)]) -> RecordBatch {
    let keys = BinaryArray::from_iter_values(entries.iter().map(|(key, _)| key));
    let values = BinaryArray::from_iter_values(entries.iter().map(|(_, value)| value));
    let names = StringArray::from_iter_values(entries.iter().map(|(key, _)| String::from_utf8_lossy(key)));
    let texts = StringArray::from_iter(entries.iter().map(|(_, value)| str::from_utf8(value).ok()));
    let columns: [(_, ArrayRef, _); 4] = [
        ("key", Arc::new(names), false),
        ("value", Arc::new(texts), true),
        ("key_bytes", Arc::new(keys), false),
        ("value_bytes", Arc::new(values), false),
    ];
    RecordBatch::try_from_iter_with_nullable(columns).expect("each column has a value for each entry")
}
