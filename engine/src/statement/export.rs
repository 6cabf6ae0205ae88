//! The request for a file. Every client builds one, and it becomes the statement `COPY … TO`.

use std::fmt;

use genomdb_grammar::{
    At,
    ast::{self, OptionValueKind},
};

/// A request to write a table or the rows of a query as a file. Its text is the statement.
///
/// # Examples
///
/// ```
/// use genomdb_engine::ExportRequest;
///
/// let request = ExportRequest::new("reads").to_file("Eva's.bam").with_text("tags", Some("NM")).without("index");
/// assert_eq!(request.to_string(), "COPY reads TO 'Eva''s.bam' (tags 'NM', index FALSE)");
/// ```
#[derive(Clone, Debug)]
pub struct ExportRequest {
    /// The name of a table, or a query in parentheses, as the user wrote it: errors point into it.
    subject: String,
    file: Option<String>,
    options: Vec<ast::OptionEntry>,
}

impl ExportRequest {
    /// Requests a table, by its name in GQL, or a query in parentheses. The file is the response.
    pub fn new(subject: impl Into<String>) -> Self {
        Self { subject: subject.into(), file: None, options: Vec::new() }
    }

    /// Requests the rows of a query. The file is the response.
    pub fn of_query(query: &str) -> Self {
        Self::new(format!("({query})"))
    }

    /// Has the file written where the statement runs.
    #[must_use]
    pub fn to_file(self, path: impl Into<String>) -> Self {
        Self { file: Some(path.into()), ..self }
    }

    /// Sets an option, if it has a value.
    #[must_use]
    pub fn with_text(self, name: &str, value: Option<&str>) -> Self {
        self.with_options(
            value.map(|value| option(name, OptionValueKind::String(value.to_owned()), At::default())),
        )
    }

    /// Turns an option off.
    #[must_use]
    pub fn without(self, name: &str) -> Self {
        self.with_options([option(name, OptionValueKind::Boolean(false), At::default())])
    }

    pub(crate) fn with_options(mut self, options: impl IntoIterator<Item = ast::OptionEntry>) -> Self {
        self.options.extend(options);
        self
    }
}

/// Returns an option of `COPY`.
pub(crate) fn option(name: &str, kind: OptionValueKind, at: At) -> ast::OptionEntry {
    let name = ast::Name { parts: vec![ast::Ident::new(name, at.0)], at };
    ast::OptionEntry { name, value: Some(ast::OptionValue { kind, at }), at }
}

impl fmt::Display for ExportRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.file.clone() {
            Some(value) => write!(f, "COPY {} TO {}", self.subject, ast::Text { value, at: At::default() })?,
            None => write!(f, "COPY {} TO STDOUT", self.subject)?,
        }
        let options: Vec<_> = self.options.iter().map(ToString::to_string).collect();
        if options.is_empty() { Ok(()) } else { write!(f, " ({})", options.join(", ")) }
    }
}
