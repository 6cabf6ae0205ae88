//! A statement and the script that contains it, so that every error can point into it.

pub(crate) mod bind;
pub mod completion;
pub(crate) mod export;
pub(crate) mod json_value;
mod properties;
pub(crate) mod script_text;
pub(crate) mod stack;

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use genomdb_grammar::{
    self as grammar, Limits, Span, ast,
    statement::{self as syntax, StatementKind},
};

use self::export::option;
pub use self::properties::Effect;
pub(crate) use self::properties::{Commit, Properties};
use crate::{ExportRequest, QueryError, QueryErrorKind, output};

/// One statement of GQL.
///
/// # Examples
///
/// ```
/// use genomdb_engine::Statement;
///
/// let script = Statement::parse_script("SHOW TABLES; SELECT 1")?;
/// assert_eq!(script.len(), 2);
/// let error = Statement::parse("SELECT 1 +").unwrap_err();
/// assert!(error.render().contains("line 1, column 11"), "{}", error.render());
/// # Ok::<(), genomdb_engine::QueryError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Statement {
    pub(crate) text: Arc<str>,
    pub(crate) syntax: Arc<syntax::Statement>,
    /// The released method that returns this tree is `const`, so it cannot convert on demand.
    #[expect(deprecated)]
    pub(crate) released: ast::Statement,
}

/// The change of a `SET` or `RESET`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SettingChange {
    /// A setting gets a value.
    Set(String, String),
    /// A setting, or all of them, gets the value that it began with.
    Reset(Option<String>),
}

/// The statement of a query that a program made. Its text is for logs and for other nodes.
impl From<ast::Query> for Statement {
    fn from(query: ast::Query) -> Self {
        let text: Arc<str> = query.to_string().into();
        let at = Span::new(0, text.len()).into();
        Self::new(text, StatementKind::Query(Box::new(ast::Query { at, ..query })), at)
    }
}

impl From<ast::TransactionControl> for Statement {
    fn from(control: ast::TransactionControl) -> Self {
        Self::new(
            control.keyword().into(),
            StatementKind::Transaction(control),
            Span::new(0, control.keyword().len()).into(),
        )
    }
}

impl From<ast::ShowWhat> for Statement {
    fn from(what: ast::ShowWhat) -> Self {
        let show = ast::Show { what, at: Default::default() };
        let text: Arc<str> = show.to_string().into();
        let at = Span::new(0, text.len()).into();
        Self::new(text, StatementKind::Show(ast::Show { at, ..show }), at)
    }
}

impl Statement {
    fn new(text: Arc<str>, kind: StatementKind, at: grammar::At) -> Self {
        let syntax = syntax::Statement { kind, at };
        #[expect(deprecated)]
        Self { released: ast::Statement::converted(syntax.clone(), &text), syntax: syntax.into(), text }
    }

    /// Parses one statement.
    ///
    /// # Errors
    ///
    /// If the text is not one statement.
    pub fn parse(text: &str) -> Result<Self, QueryError> {
        let text: Arc<str> = text.into();
        match syntax::parse(&text, &Limits::default()) {
            Ok(parsed) => Ok(Self::new(text, parsed.kind, parsed.at)),
            Err(error) => {
                Err(QueryError::new(QueryErrorKind::Parse(error)).within(&text, Span::new(0, text.len())))
            }
        }
    }

    /// Parses the statements of a script, separated by `;`.
    ///
    /// # Errors
    ///
    /// If one of them is wrong; none is returned then.
    pub fn parse_script(text: &str) -> Result<Vec<Self>, QueryError> {
        let text: Arc<str> = text.into();
        match syntax::parse_script(&text, &Limits::default()) {
            Ok(list) => {
                Ok(list.into_iter().map(|parsed| Self::new(text.clone(), parsed.kind, parsed.at)).collect())
            }
            Err(error) => {
                Err(QueryError::new(QueryErrorKind::Parse(error)).within(&text, Span::new(0, text.len())))
            }
        }
    }

    /// Tells whether a text ends in a finished statement: `;` outside quotes, brackets and comments.
    pub fn is_complete(text: &str) -> bool {
        grammar::is_complete(text)
    }

    /// Returns the syntax tree of the statement.
    #[doc(hidden)]
    pub fn kind(&self) -> &StatementKind {
        &self.syntax.kind
    }

    /// Returns the syntax tree of a query; `None` for any other statement.
    #[doc(hidden)]
    pub fn query(&self) -> Option<&ast::Query> {
        if let StatementKind::Query(query) = self.kind() { Some(query) } else { None }
    }

    /// Returns the effect of the statement on a transaction, if it begins or ends one.
    #[doc(hidden)]
    pub fn transaction_control(&self) -> Option<ast::TransactionControl> {
        if let StatementKind::Transaction(control) = self.kind() { Some(*control) } else { None }
    }

    pub(crate) fn properties(&self) -> Properties {
        Properties::new(self.kind())
    }

    /// Returns the text that contains the statement; all statements of a script share it.
    pub fn script(&self) -> &Arc<str> {
        &self.text
    }

    /// Returns the span of the statement in [`Statement::script`].
    pub fn span(&self) -> Span {
        self.syntax.at.0
    }

    /// Returns the text for the audit log, if that is not the whole script.
    pub(crate) fn audited_text(&self, is_of_client: bool) -> Option<String> {
        match self.kind() {
            StatementKind::Erase { samples, is_dry_run } => Some(format!(
                "ERASE SAMPLE {}{}",
                vec!["…"; samples.len()].join(", "),
                if *is_dry_run { " DRY RUN" } else { "" }
            )),
            _ => (!is_of_client).then(|| self.span().text(&self.text).to_owned()),
        }
    }

    /// Returns a query as the statement that writes its rows into a file; `None` for any other statement.
    pub fn into_file(&self, path: &str) -> Option<Self> {
        let query = self.query()?;
        Self::parse(&ExportRequest::of_query(query.at.0.text(&self.text)).to_file(path).to_string()).ok()
    }

    /// Returns a statement that writes a file as the one that sends the file's bytes to the client, in rows, and the path
    /// of the file; `None` for any other statement.
    pub fn to_client(&self) -> Option<(Self, PathBuf)> {
        let StatementKind::Copy(copy) = self.kind() else { return None };
        let ast::CopyTarget::To(file) = &copy.target else { return None };
        let request = match &copy.source {
            ast::CopySource::Table(name) => ExportRequest::new(name.to_string()),
            ast::CopySource::Query(query) => ExportRequest::of_query(query.at.0.text(&self.text)),
        };
        let has_format = copy.options.iter().any(|option| option.name.folded() == ["format"]);
        let (ending, is_compressed) = output::extension(Path::new(&file.value));
        let format =
            ending.filter(|_| !has_format).map(|ending| ending + if is_compressed { ".gz" } else { "" });
        let request = request
            .with_options(copy.options.iter().cloned())
            .with_text("partition_by", copy.partition.as_ref().map(ast::Ident::folded).as_deref())
            .with_text("format", format.as_deref());
        let sends = Self::parse(&request.to_string()).ok()?;
        Some((sends, PathBuf::from(&file.value)))
    }

    /// Returns a query as the statement that sends its records to the client as a file, of a format as `bam` or `vcf.gz`;
    /// `None` for any other statement.
    pub fn as_file(&self, format: &str) -> Option<Self> {
        let query = self.query()?;
        let at = query.at;
        let (source, target) = (ast::CopySource::Query(query.clone().into()), ast::CopyTarget::ToClient);
        let options = vec![option("format", ast::OptionValueKind::String(format.to_owned()), at)];
        let copy = ast::Copy { source, target, partition: None, options, at };
        Some(Self::new(Arc::clone(&self.text), StatementKind::Copy(copy), at))
    }

    /// Returns the format of the file whose bytes are the rows of the result, if the statement sends one.
    pub fn sent_format(&self) -> Option<String> {
        let StatementKind::Copy(copy) = self.kind() else { return None };
        let format = copy.options.iter().find(|option| option.name.folded() == ["format"]);
        let format = format.and_then(|option| option.value.as_ref()?.as_text());
        (copy.target == ast::CopyTarget::ToClient).then(|| format.unwrap_or_default().to_lowercase())
    }

    /// Returns whether the statement may change stored data: then its outcome matters even if it is stopped.
    pub fn writes(&self) -> bool {
        matches!(self.effect(), Effect::Write | Effect::Transaction)
    }

    /// Returns whether the statement begins a transaction or makes a temporary object, which only a session can keep.
    pub fn needs_session(&self) -> bool {
        matches!(self.kind(), StatementKind::Create(create) | StatementKind::SetVariable(create) if create.temporary)
            || self.transaction_control() == Some(ast::TransactionControl::Begin)
    }

    /// Returns the effect of the statement.
    pub fn effect(&self) -> Effect {
        self.properties().effect
    }

    /// Returns whether the statement loads a file, whose progress an [`Observer`](crate::Observer) receives.
    pub fn loads(&self) -> bool {
        self.properties().uses_files
    }

    /// Returns the change of a `SET` or `RESET`, for programs that keep the settings of a session themselves.
    pub fn setting_change(&self) -> Option<SettingChange> {
        match self.kind() {
            StatementKind::Set(set) => match set.values.as_slice() {
                [value] => Some(SettingChange::Set(set.setting.name.clone(), value.as_text()?)),
                _ => None,
            },
            StatementKind::Reset(reset) => {
                Some(SettingChange::Reset(reset.setting.as_ref().map(|setting| setting.name.clone())))
            }
            _ => None,
        }
    }

    /// Turns an error of the statement's rows into an error of the statement.
    pub fn error(&self, error: impl Into<QueryError>) -> QueryError {
        error.into().within(&self.text, self.span())
    }
}
