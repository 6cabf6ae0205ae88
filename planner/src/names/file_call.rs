//! `read_csv('x.txt', header => false)`: files with the options for reading them.
//!
//! Like a quoted file name, such a call is a table of the dataset [`FILES`](crate::FILES). Its name there is its text.

use std::fmt;

use genomdb_grammar::ast::{
    Argument, ArgumentValue, BinaryOperator, Expr, ExprKind, Literal, LiteralKind, Name, QueryBody, TableKind,
};

const PREFIX: &str = "read_";
/// The function that detects the format.
const ANY_FORMAT: &str = "file";

/// One or several files, and the options for reading them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct FileCall {
    /// The path, pattern or URL.
    pub address: String,
    /// The names and values of the options, `format` among them.
    pub options: Vec<(String, String)>,
}

impl FileCall {
    /// The option that gives tabular files the column `source`.
    pub const SOURCE: &str = "source";

    /// Reads the name of a table of files: a call, or an address.
    pub fn of_table(name: &str) -> Self {
        let call = || {
            let Ok(Some(query)) = genomdb_grammar::statement::parse_query(&format!("FROM {name}")) else {
                return None;
            };
            let QueryBody::Select(select) = &query.body else { return None };
            let TableKind::Function(function, arguments, _) = &select.from.first()?.table.kind else {
                return None;
            };
            Self::from_call(function, arguments).filter(|call| call.to_string() == name)
        };
        let call = name.starts_with(PREFIX).then(call).flatten();
        call.unwrap_or_else(|| Self { address: name.to_owned(), options: Vec::new() })
    }

    /// Whether a table function has the name of such a call.
    pub(crate) fn is_named(function: &Name) -> bool {
        matches!(&function.folded()[..], [name] if name.starts_with(PREFIX) && name != "read_groups")
    }

    /// Reads a call; `None` unless it has an address, and then named constants.
    pub(crate) fn from_call(function: &Name, arguments: &[Argument]) -> Option<Self> {
        let names = function.folded();
        let format = names.first()?.strip_prefix(PREFIX).filter(|_| Self::is_named(function))?;
        // DuckDB's `read_csv_auto` is its `read_csv`.
        let format = format.strip_suffix("_auto").unwrap_or(format);
        let (address, options) = arguments.split_first().filter(|(address, _)| address.name.is_none())?;
        let format = (format != ANY_FORMAT).then(|| Some(("format".to_owned(), format.to_owned())));
        let options = options.iter().map(option);
        Some(Self {
            address: constant(value(address)?)?,
            options: format.into_iter().chain(options).collect::<Option<_>>()?,
        })
    }

    #[must_use]
    pub(crate) fn with(mut self, name: &str, value: &str) -> Self {
        self.options.push((name.to_owned(), value.to_owned()));
        self
    }
}

/// Reads `name => value`, or `name = value` as DuckDB writes it.
fn option(argument: &Argument) -> Option<(String, String)> {
    let given = value(argument)?;
    match (&argument.name, &given.kind) {
        (Some((name, _)), _) => Some((name.folded(), constant(given)?)),
        (None, ExprKind::Chain { first, rest }) => match (&first.kind, rest.as_slice()) {
            (ExprKind::Column(name), [(BinaryOperator::Symbol("="), given)])
                if let [name] = name.as_slice() =>
            {
                Some((name.folded(), constant(given)?))
            }
            _ => None,
        },
        _ => None,
    }
}

const fn value(argument: &Argument) -> Option<&Expr> {
    if let ArgumentValue::Expr(value) = &argument.value { Some(value) } else { None }
}

fn constant(value: &Expr) -> Option<String> {
    let ExprKind::Literal(literal) = &value.kind else { return None };
    match &literal.kind {
        LiteralKind::Boolean(value) => Some(value.to_string()),
        _ => crate::names::file_call::text_of(literal).map(str::to_owned),
    }
}

/// Writes the name of the table.
impl fmt::Display for FileCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted = |text: &str| format!("'{}'", text.replace('\'', "''"));
        if self.options.is_empty() {
            return f.write_str(&self.address);
        }
        write!(f, "{PREFIX}{ANY_FORMAT}({}", quoted(&self.address))?;
        for (name, value) in &self.options {
            write!(f, ", {} => {}", crate::quote_identifier(name), quoted(value))?;
        }
        f.write_str(")")
    }
}

/// Returns the text of a string literal; `None` for any other literal.
pub(crate) fn text_of(literal: &Literal) -> Option<&str> {
    match &literal.kind {
        LiteralKind::String(text)
        | LiteralKind::EscapedString(text)
        | LiteralKind::UnicodeString(text)
        | LiteralKind::DollarString(_, text) => Some(text),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_table_holds_its_call() {
        for address in ["a.csv", "it's (1).csv", "read_counts.tsv", "read_csv('x')", "a\\b\n"] {
            let plain = FileCall::of_table(address);
            assert_eq!((plain.address.as_str(), plain.options.len()), (address, 0));
            let call = plain.with("format", "csv").with("delimiter", "'").with("order", "\t");
            assert_eq!(FileCall::of_table(&call.to_string()), call);
        }
    }
}
