//! Refuses a query whose plan would be too large to build, or even to measure.

use std::{
    cell::{Cell, RefCell},
    collections::HashMap,
};

use genomdb_grammar::{
    Span,
    ast::{Ident, Name},
};

use super::{Result, scope::unplanned};
use crate::plan_size::{LEVELS_MAX, OPERATORS_MAX, too_deep, too_large};

#[derive(Default)]
pub(super) struct Size {
    /// The levels of the chains around the construct that is lowered.
    levels: Cell<usize>,
    /// The uses of tables so far, in the statement or in the query of WITH that is lowered.
    tables: Cell<usize>,
    /// The uses of tables in each query of WITH.
    ctes: RefCell<HashMap<String, usize>>,
}

impl Size {
    /// Lowers a chain, which becomes a tree of so many levels.
    pub(super) fn chain<T>(&self, levels: usize, span: Span, lower: impl FnOnce() -> Result<T>) -> Result<T> {
        let above = self.levels.replace(self.levels.get() + levels);
        let lowered = if above + levels > LEVELS_MAX { too_deep().map_err(unplanned(span)) } else { lower() };
        self.levels.set(above);
        lowered
    }

    /// Lowers a query of WITH. Unless it is materialized, each of its uses repeats its plan.
    pub(super) fn cte<T>(&self, name: &Ident, is_materialized: bool, lower: impl FnOnce() -> T) -> T {
        let outside = self.tables.take();
        let lowered = lower();
        let own = self.tables.replace(outside);
        self.ctes.borrow_mut().insert(name.folded(), if is_materialized { 0 } else { own });
        lowered
    }

    pub(super) fn count_table(&self, name: &Name) -> Result<()> {
        let within = name.last().and_then(|last| self.ctes.borrow().get(&last.folded()).copied());
        self.tables.set(self.tables.get() + 1 + within.unwrap_or(0));
        if self.tables.get() > OPERATORS_MAX { too_large().map_err(unplanned(name.at.0)) } else { Ok(()) }
    }
}
