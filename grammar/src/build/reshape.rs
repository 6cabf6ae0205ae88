//! Builds PIVOT, UNPIVOT and SUMMARIZE.

use super::{Build, Result};
use crate::ast::{Reshape, ReshapeKind, TableFactor, TableKind};
use crate::parser::{Node, Rule};

impl Build<'_> {
    pub(super) fn reshape(&self, node: Node<'_>) -> Result<Reshape> {
        let at = self.at(&node);
        let (mut table, mut items, mut group_by) = (None, Vec::new(), Vec::new());
        for kid in node.clone().into_inner() {
            match kid.as_rule() {
                Rule::table_factor => table = Some(self.table_factor(kid)?),
                Rule::query => {
                    table = Some(TableFactor::of(TableKind::Query(Box::new(self.query(kid)?)), at))
                }
                Rule::projection => items = self.projection(kid)?,
                Rule::pipe_group if let Some(keys) = kid.clone().into_inner().next_back() => {
                    group_by = self.projection(keys)?;
                }
                _ => {}
            }
        }
        let kind = match node.as_rule() {
            Rule::pivot => ReshapeKind::Pivot { on: self.exprs(node)?, using: items, group_by },
            Rule::unpivot => ReshapeKind::Unpivot { on: items, into: self.idents(node).try_into().ok() },
            _ => ReshapeKind::Summarize,
        };
        Ok(Reshape { table: table.ok_or_else(|| self.missing(at.0, "a table"))?, kind, at })
    }
}
