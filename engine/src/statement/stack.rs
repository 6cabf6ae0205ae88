//! Gives a statement the stack that its depth may need. Mapping one takes time, which a small query does not pay.

use std::{future::poll_fn, task::Poll};

use genomdb_layout::catalog::Catalog;
use genomdb_planner::with_large_stack;

use crate::Statement;

/// The most operators, brackets and other signs of a small text; each may be a level.
const SIGNS_MAX: usize = 24;
/// A subquery or a table function takes the most stack.
const PARENTHESES_MAX: usize = 6;
const BYTES_MAX: usize = 400;

/// Whether a statement may be deep, by itself or through a view or macro.
pub(crate) fn may_be_deep(statement: &Statement, catalog: &Catalog) -> bool {
    let text = statement.span().text(&statement.text);
    let signs =
        || text.bytes().filter(|byte| byte.is_ascii_punctuation() && !b"_.'\")".contains(byte)).count();
    // The frames of a debug build exceed the reserve that DataFusion's own checks keep.
    if cfg!(debug_assertions)
        || text.len() > BYTES_MAX
        || signs() > SIGNS_MAX
        || text.matches('(').count() > PARENTHESES_MAX
    {
        return true;
    }
    let text = text.to_lowercase();
    // A text writes quotes in a name twice, and the entry of a macro ends with parentheses.
    let is_named = |name: &str| {
        name.split(['"', '\'', '`', '(']).next().is_some_and(|head| text.contains(&head.to_lowercase()))
    };
    catalog.views.iter().any(|view| is_named(&view.name))
}

/// Polls a future on a large stack, if it needs one.
pub(crate) async fn with_stack<T>(is_deep: bool, work: impl Future<Output = T>) -> T {
    let mut work = Deep::new(is_deep, Box::pin(work));
    poll_fn(|context| {
        on_stack(is_deep, || work.value.as_mut().map_or(Poll::Pending, |own| own.as_mut().poll(context)))
    })
    .await
}

pub(crate) fn on_stack<T>(is_deep: bool, work: impl FnOnce() -> T) -> T {
    if is_deep { with_large_stack(work) } else { work() }
}

/// A value that holds plans, and is also dropped on the stack that they need.
#[derive(Debug)]
pub(crate) struct Deep<T> {
    value: Option<T>,
    pub(crate) is_deep: bool,
}

impl<T> Deep<T> {
    pub(crate) const fn new(is_deep: bool, value: T) -> Self {
        Self { value: Some(value), is_deep }
    }
}

impl<T> std::ops::Deref for Deep<T> {
    type Target = T;

    #[expect(clippy::expect_used, reason = "only `drop` takes the value")]
    fn deref(&self) -> &T {
        self.value.as_ref().expect("a value")
    }
}

impl<T> Drop for Deep<T> {
    fn drop(&mut self) {
        on_stack(self.is_deep, || self.value = None);
    }
}
