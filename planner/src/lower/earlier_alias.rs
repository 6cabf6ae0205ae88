//! Names that are no columns: an alias of the select list, in later items and in WHERE, and SAM's names of fields.
//!
//! A column always wins. So a query is lowered with these meanings only after it has failed for lack of a column.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;

use super::Lower;
use crate::bind::Site;

/// The fields that SAM names otherwise than a table does.
const SAM_NAMES: [(&str, &str); 4] =
    [("isize", "tlen"), ("rname", "chrom"), ("rnext", "mate_chrom"), ("pnext", "mate_pos")];

/// The longest expression that an alias stands for, and the most bytes of all their uses: each may double the last.
const EXPRESSION_BYTES_MAX: usize = 8 << 10;
const BYTES_MAX: usize = 1 << 20;

impl Lower<'_> {
    /// Marks a name with all that it may mean.
    pub(super) fn in_any_meaning(&self, column: sql::Expr, span: Span) -> sql::Expr {
        let other = self.other_meaning(&column, span);
        let column = self.in_any_case(column, span);
        match other {
            Some((other, is_alias)) => {
                self.mark_with(Site::OtherMeaning { is_alias }, column, vec![other], span)
            }
            None => column,
        }
    }

    /// Makes the alias of an item known to the later ones.
    pub(super) fn note_alias(&self, item: &sql::SelectItem) {
        if let (true, sql::SelectItem::ExprWithAlias { expr, alias }) = (self.lacks_column(), item) {
            self.items.borrow_mut().earlier.push((folded(alias), expr.clone()));
        }
    }

    fn lacks_column(&self) -> bool {
        self.scope.as_ref().is_some_and(|scope| scope.binder().lacks_column())
    }

    fn other_meaning(&self, column: &sql::Expr, span: Span) -> Option<(sql::Expr, bool)> {
        let (name, table) = match column {
            _ if !self.lacks_column() => return None,
            sql::Expr::Identifier(name) => (folded(name), [].as_slice()),
            sql::Expr::CompoundIdentifier(parts) => {
                parts.split_last().map(|(name, table)| (folded(name), table))?
            }
            _ => return None,
        };
        let items = self.items.borrow();
        if let Some((_, expr)) = items.earlier.iter().rfind(|(alias, _)| *alias == name && table.is_empty()) {
            let bytes = (self.repeated_bytes.get() <= BYTES_MAX).then(|| expr.to_string().len())?;
            self.repeated_bytes.set(self.repeated_bytes.get() + bytes);
            return (bytes <= EXPRESSION_BYTES_MAX).then(|| (expr.clone(), true));
        }
        let own = self.made(SAM_NAMES.iter().find(|(of_sam, _)| *of_sam == name)?.1, span);
        Some(match table {
            [] => (sql::Expr::Identifier(own), false),
            _ => (sql::Expr::CompoundIdentifier([table, &[own]].concat()), false),
        })
    }
}

pub(super) fn folded(name: &sql::Ident) -> String {
    if name.quote_style.is_some() { name.value.clone() } else { name.value.to_lowercase() }
}
