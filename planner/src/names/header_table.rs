//! Headers of files as tables: `read_groups(reads)`.

use genomdb_grammar::ast::{Argument, ArgumentValue, ExprKind, Ident, LiteralKind, Name};

use crate::{CATALOG, DEFAULT_DATASET, FILES, TableName};

/// A part of the headers of a table's files that a query can read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum HeaderTable {
    /// The read groups (`@RG`).
    ReadGroups,
    /// The samples.
    Samples,
    /// The programs that made the files (`@PG`).
    Programs,
}

impl HeaderTable {
    const ALL: [Self; 3] = [Self::ReadGroups, Self::Samples, Self::Programs];

    /// Returns the name of the table function.
    pub const fn name(self) -> &'static str {
        match self {
            Self::ReadGroups => "read_groups",
            Self::Samples => "samples",
            Self::Programs => "programs",
        }
    }

    /// Returns the catalog in which the headers of all tables are, under the names of their tables: whoever looks for
    /// the tables of a query finds the one whose headers it reads.
    pub(crate) fn catalog(self) -> String {
        format!("header:{}", self.name())
    }

    pub(crate) fn from_catalog(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|table| table.catalog() == name)
    }

    /// Returns the headers that a table function of this name returns.
    pub(crate) fn named(name: &Name) -> Option<Self> {
        let [function] = name.parts.as_slice() else { return None };
        Self::ALL.into_iter().find(|table| function.is(table.name()))
    }
}

/// Returns the table, or the files, that the only argument of a call names.
pub(crate) fn table_of(arguments: &[Argument]) -> Option<TableName> {
    let [Argument { name: None, value: ArgumentValue::Expr(argument), .. }] = arguments else { return None };
    match &argument.kind {
        ExprKind::Literal(literal) => match &literal.kind {
            LiteralKind::String(address) => Some(TableName::new(Some(FILES), address)),
            _ => None,
        },
        ExprKind::Column(parts) => {
            let parts: Vec<String> = parts.iter().map(Ident::folded).collect();
            match parts.as_slice() {
                [name] => Some(TableName::new(Some(DEFAULT_DATASET), name)),
                [dataset, name] => Some(TableName::new(Some(dataset), name)),
                [catalog, dataset, name] if catalog == CATALOG => Some(TableName::new(Some(dataset), name)),
                _ => None,
            }
        }
        _ => None,
    }
}
