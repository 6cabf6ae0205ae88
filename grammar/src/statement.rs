//! Statements: a variant for each, and a field for each clause. Their parts are in [`crate::ast`].

mod change;

pub use self::change::{Change, ChangeKind};
use crate::{
    At, Limits, ParseError, Span,
    ast::{
        self, ColumnDefinition, CreateIndex, Expiry, Expr, Grant, Ident, Key, Macro, Name, OnConflict,
        OptionEntry, OptionValue, Property, Query, Subject, TableOrSource, Text, TransactionControl,
    },
    build, scan,
};

/// The first character in the name of the temporary table that holds a variable.
pub const VARIABLE_PREFIX: &str = "$";

/// Parses one statement; a `;` may follow it.
pub fn parse(text: &str, limits: &Limits) -> Result<Statement, ParseError> {
    limits.check_length(text)?;
    scan::check(text, limits)?;
    build::statement(text, Span::new(0, text.len()), limits)
}

/// Parses the statements of a script, separated by `;`. Empty ones are left out, and the limits hold for each.
pub fn parse_script(text: &str, limits: &Limits) -> Result<Vec<Statement>, ParseError> {
    scan::check(text, limits)?;
    scan::split_statements(text).into_iter().map(|span| build::statement(text, span, limits)).collect()
}

/// Parses the text of a view; returns `None` if it is another statement than a query.
pub fn parse_query(text: &str) -> Result<Option<Query>, ParseError> {
    Ok(if let StatementKind::Query(query) = parse(text, &Limits::default())?.kind {
        Some(*query)
    } else {
        None
    })
}

/// A statement with its span.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    pub kind: StatementKind,
    pub at: At,
}

/// All statements. Match them without a wildcard, so that the compiler finds each use that a new one affects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StatementKind {
    Query(Box<Query>),
    Explain(Explain),
    Describe(ast::Describe),
    Show(ast::Show),
    /// `SHOW CREATE TABLE t`
    ShowCreate(Name),
    ShowGroups,
    ShowEncryptionKeys,
    Create(Create),
    Drop(ast::Drop),
    Insert(Insert),
    Change(Box<Change>),
    Copy(ast::Copy),
    /// `SET name = value`
    Set(ast::SetVariable),
    Reset(ast::Reset),
    /// `SET VARIABLE name = value`, with the creation of the temporary table that holds the value.
    SetVariable(Create),
    /// `RESET VARIABLE name`, with the name of that table.
    ResetVariable(Name),
    Transaction(TransactionControl),
    Kill(ast::Kill),
    Vacuum,
    /// `ANALYZE t`, which clients send after they have filled a table.
    Analyze(Option<Name>),
    Undrop(TableOrSource),
    UndropView(Name),
    CreateSnapshot {
        name: Text,
        if_not_exists: bool,
    },
    DropSnapshot {
        name: Text,
        if_exists: bool,
    },
    /// `ALTER DATABASE SET retention = '7d'`
    SetRetention(Text),
    /// `ARCHIVE TABLE t TO 's3://bucket/cold' AFTER '30d'`
    Archive {
        what: TableOrSource,
        target: Text,
        after: Option<Text>,
    },
    Unarchive(TableOrSource),
    /// `DROP SAMPLE 'a', 'b' FROM t KEEP ALLELES`
    DropSamples {
        samples: Vec<Text>,
        table: Name,
        keeps_alleles: bool,
    },
    /// `ALTER TABLE t RENAME SAMPLE 'a' TO 'b', 'c' TO 'd'`
    RenameSamples {
        table: Name,
        pairs: Vec<[Text; 2]>,
    },
    /// `ERASE SAMPLE 'a', 'b' DRY RUN`
    Erase {
        samples: Vec<Text>,
        is_dry_run: bool,
    },
    /// `ALTER TABLE t RENAME TO u`, also of a view or a reference.
    Rename {
        old: Name,
        new: Ident,
    },
    CreateIndex(CreateIndex),
    DropIndex {
        name: Name,
        if_exists: bool,
    },
    /// `ATTACH 'location' AS name`
    Attach {
        location: Text,
        name: Text,
        if_not_exists: bool,
    },
    Detach {
        name: Text,
        if_exists: bool,
    },
    Access(Access),
}

/// `EXPLAIN …`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explain {
    pub analyze: bool,
    pub verbose: bool,
    pub format: Option<OptionValue>,
    /// The other options of `EXPLAIN (…)`.
    pub options: Vec<OptionEntry>,
    pub statement: Box<Statement>,
}

/// `CREATE …` of an object of the catalog.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Create {
    pub or_replace: bool,
    pub if_not_exists: bool,
    pub temporary: bool,
    pub name: Name,
    pub kind: CreateKind,
    pub at: At,
}

/// The objects that [`Create`] makes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CreateKind {
    /// `TABLE t (a INT DEFAULT 0, PRIMARY KEY (a))`
    PlainTable {
        columns: Vec<Column>,
        keys: Vec<Key>,
    },
    /// `TABLE t TYPE VARIANTS REFERENCE grch38`; the kind is as written.
    RecordTable {
        kind: Ident,
        reference: Option<Name>,
        options: Vec<OptionEntry>,
    },
    /// `TABLE t AS query`
    TableAs(Box<Query>),
    View {
        columns: Vec<Ident>,
        query: Box<Query>,
    },
    Dataset,
    Reference {
        file: Text,
        options: Vec<OptionEntry>,
    },
    Macro(Macro),
}

/// A column of a new plain table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    pub definition: ColumnDefinition,
    pub default: Option<Expr>,
}

/// `INSERT …`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Insert {
    /// The table, its columns and the query.
    pub rows: ast::Insert,
    pub by_name: bool,
    /// `ON CONFLICT …`, `OR REPLACE` or `OR IGNORE`.
    pub on_conflict: Option<OnConflict>,
}

/// The statements that change users, tenants, groups, grants and quotas. Names without quotes are in lower case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Access {
    CreateUser {
        name: Text,
        tenant: Option<Text>,
        if_not_exists: bool,
    },
    CreateTenant {
        name: Text,
        if_not_exists: bool,
    },
    CreateGroup {
        name: Text,
        if_not_exists: bool,
    },
    DropUser {
        name: Text,
        if_exists: bool,
    },
    DropTenant {
        name: Text,
        if_exists: bool,
    },
    DropGroup {
        name: Text,
        if_exists: bool,
    },
    /// `ALTER GROUP oncology ADD USER alice, bob`
    AddMembers {
        group: Text,
        users: Vec<Text>,
    },
    DropMembers {
        group: Text,
        users: Vec<Text>,
    },
    /// `ALTER GROUP oncology SET claim = 'onc'`
    AlterGroup {
        group: Text,
        properties: Vec<Property>,
    },
    /// `ALTER TENANT lab SET bytes_stored = '1TB'`
    Alter {
        subject: Subject,
        properties: Vec<Property>,
    },
    /// `GRANT SELECT ON calls TO alice, GROUP oncology FOR '30d'`
    Grant {
        grant: Grant,
        groups: Vec<Text>,
        expiry: Option<Expiry>,
    },
    Revoke {
        grant: Grant,
        groups: Vec<Text>,
    },
}
