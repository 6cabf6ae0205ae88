//! Windows: `OVER (…)`, `OVER w`, and the WINDOW clause.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;
use genomdb_grammar::ast::{FrameBound, FrameUnit, NamedWindow, Window, WindowFrame, WindowSpec};

use super::{Lower, LowerError, Result, resolve::folded};
use crate::expressions::each_expression;

impl Lower<'_> {
    pub(super) fn window(&self, window: &Window) -> Result<sql::WindowType> {
        Ok(match window {
            Window::Named(name) => {
                self.names_windows.set(true);
                sql::WindowType::NamedWindow(self.ident(name))
            }
            Window::Spec(spec) => sql::WindowType::WindowSpec(self.window_spec(spec)?),
        })
    }

    fn window_spec(&self, spec: &WindowSpec) -> Result<sql::WindowSpec> {
        if spec.base.is_some() {
            self.names_windows.set(true);
        }
        let order_by = spec.order_by.as_ref().map(|order_by| self.order_items(order_by, Span::default()));
        Ok(sql::WindowSpec {
            window_name: spec.base.as_ref().map(|name| self.ident(name)),
            partition_by: self.exprs(&spec.partition_by)?,
            order_by: order_by.transpose()?.unwrap_or_default(),
            window_frame: spec.frame.as_ref().map(|frame| self.window_frame(frame)).transpose()?,
        })
    }

    fn window_frame(&self, frame: &WindowFrame) -> Result<sql::WindowFrame> {
        Ok(sql::WindowFrame {
            units: match frame.unit {
                FrameUnit::Rows => sql::WindowFrameUnits::Rows,
                FrameUnit::Range => sql::WindowFrameUnits::Range,
                FrameUnit::Groups => sql::WindowFrameUnits::Groups,
            },
            start_bound: self.frame_bound(&frame.start)?,
            end_bound: frame.end.as_ref().map(|end| self.frame_bound(end)).transpose()?,
        })
    }

    fn frame_bound(&self, bound: &FrameBound) -> Result<sql::WindowFrameBound> {
        Ok(match bound {
            FrameBound::CurrentRow => sql::WindowFrameBound::CurrentRow,
            FrameBound::Preceding(offset) => sql::WindowFrameBound::Preceding(self.maybe(offset.as_deref())?),
            FrameBound::Following(offset) => sql::WindowFrameBound::Following(self.maybe(offset.as_deref())?),
        })
    }

    /// The windows that the WINDOW clause defines, each written out.
    pub(super) fn named_windows(
        &self,
        windows: &[NamedWindow],
        span: Span,
    ) -> Result<Vec<sql::NamedWindowDefinition>> {
        let mut known: Vec<sql::NamedWindowDefinition> = Vec::with_capacity(windows.len());
        for named in windows {
            let name = self.ident(&named.name);
            let window = self.window(&named.window)?;
            let definition = match (window, &self.scope) {
                (window, Some(_)) => sql::NamedWindowExpr::WindowSpec(written_out(window, &known, span)?),
                (sql::WindowType::NamedWindow(name), None) => sql::NamedWindowExpr::NamedWindow(name),
                (sql::WindowType::WindowSpec(spec), None) => sql::NamedWindowExpr::WindowSpec(spec),
            };
            known.push(sql::NamedWindowDefinition(name, definition));
        }
        Ok(known)
    }

    /// Writes out the windows that expressions name. The planner knows named windows in the columns of a SELECT
    /// alone, and of a window that extends another it reads the extension.
    pub(super) fn write_windows_out<V: sql::VisitMut>(
        &self,
        position: &mut V,
        known: &[sql::NamedWindowDefinition],
        span: Span,
    ) -> Result<()> {
        if self.scope.is_none() {
            return Ok(());
        }
        each_expression(position, |expr| {
            if let sql::Expr::Function(function) = expr
                && let Some(over) = function.over.take()
            {
                function.over = Some(sql::WindowType::WindowSpec(written_out(over, known, span)?));
            }
            Ok(())
        })
    }
}

/// Returns a window without names: the window that it names or extends is written out.
fn written_out(
    window: sql::WindowType,
    known: &[sql::NamedWindowDefinition],
    span: Span,
) -> Result<sql::WindowSpec> {
    let find = |name: &sql::Ident| match known.iter().find(|known| folded(&known.0) == folded(name)) {
        Some(sql::NamedWindowDefinition(_, sql::NamedWindowExpr::WindowSpec(spec))) => Ok(spec.clone()),
        _ => Err(LowerError::UnknownWindow { name: name.value.clone(), span }),
    };
    let mut spec = match window {
        sql::WindowType::NamedWindow(name) => return find(&name),
        sql::WindowType::WindowSpec(spec) => spec,
    };
    let Some(name) = spec.window_name.take() else { return Ok(spec) };
    let base = find(&name)?;
    let refused = if !spec.partition_by.is_empty() {
        Some("PARTITION BY in a window that extends another")
    } else if !spec.order_by.is_empty() && !base.order_by.is_empty() {
        Some("a second ORDER BY in a window that extends another")
    } else if base.window_frame.is_some() {
        Some("a window that extends one with a frame")
    } else {
        None
    };
    if let Some(refused) = refused {
        return Err(LowerError::unsupported(refused, span));
    }
    let order_by = if spec.order_by.is_empty() { base.order_by } else { spec.order_by };
    Ok(sql::WindowSpec { partition_by: base.partition_by, order_by, ..spec })
}
