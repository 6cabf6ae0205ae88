//! The text of PIVOT, UNPIVOT and SUMMARIZE.

use std::fmt::{self, Display, Formatter};

use super::list;
use crate::ast::{Reshape, ReshapeKind};

impl Display for Reshape {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.kind {
            ReshapeKind::Pivot { on, using, group_by } => {
                write!(f, "PIVOT {} ON ", self.table)?;
                list(f, on, ", ")?;
                let mut clauses = [(" USING ", using), (" GROUP BY ", group_by)].into_iter();
                clauses.try_for_each(|(words, items)| match items.is_empty() {
                    true => Ok(()),
                    false => f.write_str(words).and_then(|()| list(f, items, ", ")),
                })
            }
            ReshapeKind::Unpivot { on, into } => {
                write!(f, "UNPIVOT {} ON ", self.table)?;
                list(f, on, ", ")?;
                into.iter().try_for_each(|[name, value]| write!(f, " INTO NAME {name} VALUE {value}"))
            }
            ReshapeKind::Summarize => write!(f, "SUMMARIZE {}", self.table),
        }
    }
}
