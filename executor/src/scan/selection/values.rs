//! The blocks that the indexes of `CREATE INDEX` leave of a table.

use std::collections::BTreeMap;

use bytes::Bytes;
use datafusion::{
    common::Result,
    logical_expr::{BinaryExpr, Expr, Operator, expr::InList},
};
use genomdb_layout::value_index::{self, ValueIndex};

use crate::{
    dataset::Dataset,
    error::{ExecutorError, HexKey},
};

/// The most keys of one get.
const KEYS_MAX: usize = 1024;

/// An index, and the values of which every row that passes the filters has one.
#[derive(Debug)]
pub(crate) struct Lookup {
    index: ValueIndex,
    /// The hashes of the values, ascending.
    hashes: Vec<u32>,
}

/// The result of lookups.
#[derive(Clone, Debug, Default)]
pub(crate) struct Candidates {
    /// The indexes that at least one source has.
    pub(crate) indexes: Vec<String>,
    /// The ascending numbers of the blocks that may have rows, by source. Any block of another source may.
    blocks: BTreeMap<usize, Vec<u32>>,
}

impl Lookup {
    pub(super) fn new<'a>(index: &ValueIndex, values: impl IntoIterator<Item = &'a str>) -> Self {
        let mut hashes: Vec<u32> =
            values.into_iter().map(|value| value_index::hash(value.as_bytes())).collect();
        hashes.sort_unstable();
        Self { index: index.clone(), hashes }
    }

    /// Returns the lookups that filters allow.
    pub(crate) fn all_of(indexes: &[ValueIndex], filters: &[Expr]) -> Vec<Self> {
        let fewest = |index| filters.iter().filter_map(|filter| values(filter, index)).min_by_key(Vec::len);
        indexes.iter().filter_map(|index| Some(Self::new(index, fewest(index)?))).collect()
    }

    /// Returns the blocks of each of the `sources` that has a complete index. Blocks.
    fn run(&self, dataset: &Dataset, sources: &[usize]) -> Result<Vec<(usize, Vec<u32>)>> {
        let get = |keys: &[Bytes]| {
            dataset.store.of_indexes(dataset.entry.id).values(keys).map_err(ExecutorError::from)
        };
        let corrupt = |key: &[u8], source| ExecutorError::Corrupt { key: HexKey(key.to_vec()), source };
        let mut found = BTreeMap::new();
        for sources in sources.chunks(KEYS_MAX) {
            let root_key = |source_index: &usize| {
                Some((*source_index, self.index.root_key(dataset.source(*source_index)?.id).into()))
            };
            let (source_indexes, keys): (Vec<usize>, Vec<Bytes>) =
                sources.iter().filter_map(root_key).unzip();
            let mut buckets = Vec::new();
            for (index, (key, root)) in keys.iter().zip(get(&keys)?).enumerate() {
                if let (Some(root), Some(source_index)) = (root, source_indexes.get(index)) {
                    let keys = value_index::bucket_keys((key, &root), &self.hashes);
                    buckets.extend(
                        keys.map_err(|error| corrupt(key, error))?
                            .into_iter()
                            .map(|key| (*source_index, key)),
                    );
                    found.insert(*source_index, Vec::new());
                }
                if buckets.len() < KEYS_MAX && index + 1 < source_indexes.len() {
                    continue;
                }
                for buckets in std::mem::take(&mut buckets).chunks(KEYS_MAX) {
                    let keys: Vec<Bytes> = buckets.iter().map(|(_, key)| key.clone().into()).collect();
                    for ((source_index, key), bucket) in buckets.iter().zip(get(&keys)?) {
                        match (bucket, found.get_mut(source_index)) {
                            (Some(bucket), Some(blocks)) => blocks.extend(
                                value_index::blocks(&bucket, &self.hashes)
                                    .map_err(|error| corrupt(key, error))?,
                            ),
                            // The index is being dropped.
                            _ => _ = found.remove(source_index),
                        }
                    }
                }
            }
        }
        Ok(found.into_iter().collect())
    }
}

impl Candidates {
    /// Reads the indexes of some sources. Blocks.
    pub(super) fn narrowed(
        mut self,
        dataset: &Dataset,
        sources: &[usize],
        lookups: &[Lookup],
    ) -> Result<Self> {
        for lookup in lookups {
            let found = lookup.run(dataset, sources)?;
            self.indexes.extend((!found.is_empty()).then(|| lookup.index.name.clone()));
            for (source, mut blocks) in found {
                blocks.sort_unstable();
                blocks.dedup();
                blocks.retain(|block| self.has_one(source, *block..block.saturating_add(1)));
                self.blocks.insert(source, blocks);
            }
        }
        Ok(self)
    }

    /// Whether one of some blocks of a source may have rows.
    pub(super) fn has_one(&self, source: usize, numbers: std::ops::Range<u32>) -> bool {
        self.blocks.get(&source).is_none_or(|blocks| {
            let first = blocks.get(blocks.partition_point(|block| *block < numbers.start));
            first.is_some_and(|first| numbers.contains(first))
        })
    }
}

/// Returns values of which a row must have one in the index for a condition to hold; `None` if it may hold otherwise.
fn values<'a>(condition: &'a Expr, index: &ValueIndex) -> Option<Vec<&'a str>> {
    // NULL equals nothing.
    let constant = |expr: &'a Expr| Some(Vec::from_iter(expr.as_literal()?.try_as_str()?));
    match condition {
        Expr::BinaryExpr(BinaryExpr { left, op, right }) => match op {
            Operator::Eq if is_value(left, "get_field", index) => constant(right),
            Operator::Eq if is_value(right, "get_field", index) => constant(left),
            Operator::Or => Some([values(left, index)?, values(right, index)?].concat()),
            Operator::And => values(left, index).or_else(|| values(right, index)),
            _ => None,
        },
        Expr::InList(InList { expr, list, negated: false }) if is_value(expr, "get_field", index) => {
            list.iter().map(constant).collect::<Option<Vec<_>>>().map(|values| values.concat())
        }
        Expr::ScalarFunction(call) => match (call.name(), call.args.as_slice()) {
            ("array_has", [list, value]) if is_value(list, "attribute_values", index) => constant(value),
            _ => None,
        },
        _ => None,
    }
}

/// Whether an expression is the column of an index, or its field as the function `getter` returns it.
fn is_value(expr: &Expr, getter: &str, index: &ValueIndex) -> bool {
    let is_column = |expr: &Expr| expr.try_as_col().is_some_and(|column| column.name == index.column);
    match (expr, &index.field) {
        (Expr::ScalarFunction(call), Some(field))
            if let [column, Expr::Literal(name, _)] = call.args.as_slice() =>
        {
            call.name() == getter && is_column(column) && name.try_as_str() == Some(Some(field))
        }
        (_, field) => field.is_none() && is_column(expr),
    }
}
