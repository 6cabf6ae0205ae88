//! Aggregates of the tags of a file, in one pass over it.
//!
//! The type of a tag depends on all its values, so a file is usually read once for the types and once for the query. An
//! aggregate has no result before its last row. It is planned with the types of the first records, and its scan finds the
//! others; if they differ, the caller drops the result and plans again.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan},
};
use genomdb_genome::{
    alignment::tag::TagKey,
    schema::alignment::{TagField, tag_fields},
};
use genomdb_layout::catalog::TableEntry;
use parking_lot::Mutex;

use super::files::OpenedFile;
use crate::dataset::files::FileTable;

/// The types of tags that the plans of one statement have assumed; clones share them.
#[derive(Clone, Debug, Default)]
pub struct AssumedTags(Arc<Mutex<Vec<Assumption>>>);

#[derive(Debug)]
struct Assumption {
    table: Arc<dyn FileTable>,
    /// The tags that the query names.
    keys: Vec<TagKey>,
    views: Vec<TagField>,
}

impl AssumedTags {
    /// Whether nothing is assumed.
    pub fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Returns whether the files have these types. Blocks, and reads the files unless a scan has reached their end.
    ///
    /// # Errors
    ///
    /// If a file cannot be read.
    pub fn hold(&self) -> Result<bool> {
        let assumptions = std::mem::take(&mut *self.0.lock());
        for Assumption { table, keys, views: assumed } in assumptions {
            let entry = table.with_scanned_tags(&keys).map_or_else(|| table.surveyed(None), Ok)?;
            if views(&entry, &keys) != assumed {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the table with its first tags, if these will do for a `plan` whose `file` has only the tags that the
    /// query names.
    pub(super) fn assume(&self, plan: &LogicalPlan, file: &OpenedFile) -> Result<Option<Arc<TableEntry>>> {
        if !aggregates_single_tags(plan)? {
            return Ok(None);
        }
        let (entry, keys) =
            (file.table.with_first_tags()?, Vec::from_iter(file.entry.tags.iter().map(|tag| tag.0)));
        if !file.names_only_tags_of(&entry) {
            return Ok(None);
        }
        self.0.lock().push(Assumption { table: Arc::clone(&file.table), views: views(&entry, &keys), keys });
        Ok(Some(entry))
    }
}

/// Returns the fields of the tags with some `keys`.
fn views(entry: &TableEntry, keys: &[TagKey]) -> Vec<TagField> {
    let mut views = tag_fields(&entry.tags);
    views.retain(|view| keys.contains(&view.key));
    views
}

/// Whether a plan has one scan, and aggregates it without using the column `tags` as a whole.
fn aggregates_single_tags(plan: &LogicalPlan) -> Result<bool> {
    let (mut scans, mut is_found) = (0, false);
    plan.apply_with_subqueries(|node| {
        scans += usize::from(node.inputs().is_empty());
        is_found |= matches!(node, LogicalPlan::Aggregate(_)) && reads_single_tags(node)?;
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(scans == 1 && is_found)
}

fn reads_single_tags(node: &LogicalPlan) -> Result<bool> {
    let is_tags = |expr: &Expr| expr.try_as_col().is_some_and(|column| column.name == "tags");
    let search = node.apply_expressions(|expr| {
        expr.apply(|expr| {
            Ok(match expr {
                Expr::ScalarFunction(call)
                    if call.name() == "get_field" && call.args.first().is_some_and(is_tags) =>
                {
                    TreeNodeRecursion::Jump
                }
                _ if is_tags(expr) => TreeNodeRecursion::Stop,
                _ => TreeNodeRecursion::Continue,
            })
        })
    })?;
    let is_by_row = |input: &LogicalPlan| {
        use LogicalPlan::{Filter, Projection, SubqueryAlias, TableScan};
        matches!(input, Filter(_) | Projection(_) | SubqueryAlias(_) | TableScan(_))
    };
    match node.inputs()[..] {
        _ if search == TreeNodeRecursion::Stop => Ok(false),
        [input] if is_by_row(input) => reads_single_tags(input),
        [] => Ok(true),
        _ => Ok(false),
    }
}
