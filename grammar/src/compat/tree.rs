//! The tree of a statement as the releases have it.

use crate::{
    ast::{
        ColumnDefinition, Copy, CopyTarget, CreateIndex, DataType, Describe, Drop, Expiry, Expr, Grant,
        Ident, Insert, Key, Kill, Macro, Name, OnConflict, OptionEntry, OptionValue, Property, Query, Reset,
        SetVariable, Show, Subject, TableOrSource, TableWithJoins, Text,
    },
    span::At,
};

/// A statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Statement {
    /// A query.
    Query(Box<Query>),
    /// `CREATE …`
    Create(Create),
    /// `DROP …`
    Drop(Drop),
    /// `INSERT …`
    Insert(Insert),
    /// `COPY …`
    Copy(Copy),
    /// `SHOW …`
    Show(Show),
    /// `DESCRIBE …`
    Describe(Describe),
    /// `EXPLAIN …`
    Explain(Explain),
    /// `SET …`; also see [`Statement::transaction_control`].
    Set(SetVariable),
    /// `RESET …`
    Reset(Reset),
    /// `KILL QUERY …`
    Kill(Kill),
    /// `VACUUM`, `UNDROP …`, `ARCHIVE …`, and the statements of snapshots and retention; also see
    /// [`Statement::extension`].
    Maintain(Maintain),
    /// `UPDATE …`, `DELETE …`, and `ALTER TABLE …` of a column.
    Change(Box<Change>),
}

impl Statement {
    /// Returns the place of the statement in the text.
    pub fn at(&self) -> At {
        match self {
            Statement::Query(query) => query.at,
            Statement::Create(create) => create.at,
            Statement::Drop(drop) => drop.at,
            Statement::Insert(insert) => insert.at,
            Statement::Copy(copy) => copy.at,
            Statement::Show(show) => show.at,
            Statement::Describe(describe) => describe.at,
            Statement::Explain(explain) => explain.at,
            Statement::Set(set) => set.at,
            Statement::Reset(reset) => reset.at,
            Statement::Kill(kill) => kill.at,
            Statement::Maintain(maintain) => maintain.at,
            Statement::Change(change) => change.at,
        }
    }

    /// Returns whether the statement reads files of the machine that runs it.
    pub fn reads_files(&self) -> bool {
        match self {
            Statement::Copy(copy) => copy.target != CopyTarget::ToClient,
            Statement::Create(create) => matches!(create.kind, CreateKind::Reference(..)),
            Statement::Maintain(maintain) => matches!(maintain.kind, MaintainKind::Archive { .. }),
            _ => false,
        }
    }
}

/// `CREATE …`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Create {
    /// `OR REPLACE`
    pub or_replace: bool,
    /// `IF NOT EXISTS`
    pub if_not_exists: bool,
    /// `TEMPORARY`
    pub temporary: bool,
    /// The name of the new object.
    pub name: Name,
    /// The kind of the new object, with its definition.
    pub kind: CreateKind,
    /// The place in the text.
    pub at: At,
}

/// The kinds of objects that `CREATE` makes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CreateKind {
    /// A table.
    Table(TableDefinition),
    /// A view, with the names of its columns.
    View(Vec<Ident>, Box<Query>),
    /// A dataset.
    Dataset,
    /// A reference, from a file.
    Reference(Text, Vec<OptionEntry>),
    /// A macro.
    Macro(Macro),
}

impl Create {
    /// The beginning of the name of the temporary table that `SET VARIABLE` creates.
    pub const VARIABLE: &str = crate::statement::VARIABLE_PREFIX;
}

/// The definition of a new table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TableDefinition {
    /// `TYPE READS`: the kind as written, with its reference and options.
    Kind {
        /// `READS`, `ALIGNMENTS`, `VARIANTS`, `FEATURES`, `SEQUENCES`; the planner decides which of them it
        /// knows.
        kind: Ident,
        /// `REFERENCE name`
        reference: Option<Name>,
        /// `(name value, …)`
        options: Vec<OptionEntry>,
    },
    /// `AS query`
    Query(Box<Query>),
    /// `(name type, …)`
    Columns(Vec<ColumnDefinition>),
    /// `(name type, …, PRIMARY KEY (name))`; at least one key.
    Keyed(Vec<ColumnDefinition>, Vec<Key>),
}

/// `EXPLAIN …`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explain {
    /// `ANALYZE`
    pub analyze: bool,
    /// `VERBOSE`
    pub verbose: bool,
    /// `FORMAT x`
    pub format: Option<OptionValue>,
    /// Other options of `EXPLAIN (…)`.
    pub options: Vec<OptionEntry>,
    /// The statement to explain.
    pub statement: Box<Statement>,
    /// The place in the text.
    pub at: At,
}

/// A statement that changes how long data is kept, where, or for whom.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Maintain {
    /// The action.
    pub kind: MaintainKind,
    /// The place in the text.
    pub at: At,
}

/// The actions of [`Maintain`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MaintainKind {
    /// `VACUUM`
    Vacuum,
    /// `UNDROP TABLE t`, `UNDROP SOURCE 'a.bam' FROM t`
    Undrop(TableOrSource),
    /// `UNDROP VIEW v`
    UndropView(Name),
    /// `CREATE SNAPSHOT name`; with `IF NOT EXISTS`.
    CreateSnapshot(Text, bool),
    /// `DROP SNAPSHOT name`; with `IF EXISTS`.
    DropSnapshot(Text, bool),
    /// `ALTER DATABASE SET retention = '7d'`
    SetRetention(Text),
    /// `ARCHIVE TABLE t TO 's3://bucket/cold' AFTER '30d'`
    Archive {
        /// The data to move.
        what: TableOrSource,
        /// The path or URL.
        target: Text,
        /// The age from which sources are moved, also those of later loads.
        after: Option<Text>,
    },
    /// `UNARCHIVE TABLE t`
    Unarchive(TableOrSource),
    /// `DROP SAMPLE 'a', 'b' FROM t KEEP ALLELES`
    DropSamples {
        /// The samples.
        samples: Vec<Text>,
        /// Their table.
        table: Name,
        /// Whether the alleles stay that only these samples have.
        keeps_alleles: bool,
    },
    /// `ALTER TABLE t RENAME SAMPLE 'a' TO 'b', 'c' TO 'd'`
    RenameSamples(Name, Vec<[Text; 2]>),
    /// `ALTER TABLE t RENAME TO u`, also of a view or a reference.
    Rename(Name, Ident),
    /// `CREATE INDEX ON reads (qname)`
    CreateIndex(CreateIndex),
    /// `DROP INDEX name`; with `IF EXISTS`.
    DropIndex(Name, bool),
    /// `GRANT …`, and the statements of users, tenants and quotas.
    Access(AccessControl),
}

/// A statement that changes who may do what.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccessControl {
    /// `CREATE USER alice IN TENANT lab`
    CreateUser {
        /// The name of the user's token.
        name: Text,
        /// The tenant of the user.
        tenant: Option<Text>,
        /// `IF NOT EXISTS`
        if_not_exists: bool,
    },
    /// `CREATE TENANT lab`; with `IF NOT EXISTS`.
    CreateTenant(Text, bool),
    /// `DROP USER alice`; with `IF EXISTS`.
    DropUser(Text, bool),
    /// `DROP TENANT lab`; with `IF EXISTS`.
    DropTenant(Text, bool),
    /// `GRANT SELECT ON reads TO alice`
    Grant(Grant),
    /// `REVOKE SELECT ON reads FROM alice`
    Revoke(Grant),
    /// `ALTER TENANT lab SET bytes_stored = '1TB'`
    Alter(Subject, Vec<Property>),
}

/// `UPDATE`, `DELETE`, or `ALTER TABLE` of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The table.
    pub table: Name,
    /// The name by which the statement's expressions know it.
    pub alias: Option<Ident>,
    /// The change.
    pub kind: ChangeKind,
    /// `WHERE`
    pub predicate: Option<Expr>,
    /// The place in the text.
    pub at: At,
}

/// The kinds of [`Change`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    /// `SET a = 1, b = 2`
    Update(Vec<(Ident, Expr)>),
    /// `DELETE`, `TRUNCATE`
    Delete,
    /// `ADD COLUMN IF NOT EXISTS a INT DEFAULT 0`
    AddColumn {
        /// Whether the column may exist.
        if_not_exists: bool,
        /// Its name.
        column: Ident,
        /// Its type.
        data_type: DataType,
        /// Its value in the rows that the table has.
        default: Option<Expr>,
    },
    /// `DROP COLUMN a`; with `IF EXISTS`.
    DropColumn(Ident, bool),
    /// `RENAME COLUMN a TO b`
    RenameColumn(Ident, Ident),
    /// `ALTER COLUMN a TYPE INT USING length(a)`
    SetType(Ident, DataType, Option<Expr>),
}

/// The further clauses of a statement, or of the one that it explains.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Clauses {
    /// `UPDATE … FROM tables`
    pub from: Vec<TableWithJoins>,
    /// `INSERT INTO t BY NAME …`
    pub by_name: bool,
    /// `INSERT … ON CONFLICT …`, `INSERT OR REPLACE`, `INSERT OR IGNORE`
    pub on_conflict: Option<OnConflict>,
    /// The columns of `CREATE TABLE` with their defaults. `ALTER COLUMN a SET DEFAULT 1` has one, and its statement renames
    /// the column to itself; `DROP DEFAULT` is a default of NULL.
    pub defaults: Vec<(Ident, Expr)>,
    /// `SHOW CREATE TABLE t`, whose statement is `DESCRIBE t`.
    pub shows_definition: bool,
}

/// A statement about groups, grants that expire, erasure, keys or attached datasets.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Extension {
    /// `ERASE SAMPLE 'a', 'b'`; with `DRY RUN`.
    Erase(Vec<Text>, bool),
    /// `CREATE GROUP oncology`; with `IF NOT EXISTS`.
    CreateGroup(Text, bool),
    /// `DROP GROUP oncology`; with `IF EXISTS`.
    DropGroup(Text, bool),
    /// `ALTER GROUP oncology ADD USER alice, bob`
    AddMembers(Text, Vec<Text>),
    /// `ALTER GROUP oncology DROP USER alice, bob`
    DropMembers(Text, Vec<Text>),
    /// `ALTER GROUP oncology SET claim = 'onc'`
    AlterGroup(Text, Vec<Property>),
    /// `GRANT SELECT ON calls TO alice, GROUP oncology FOR '30d'`: the grant, which may have no grantee, and the groups.
    Grant(Grant, Vec<Text>, Option<Expiry>),
    /// `REVOKE SELECT ON calls FROM GROUP oncology`
    Revoke(Grant, Vec<Text>),
    /// `SHOW GROUPS`
    ShowGroups,
    /// `SHOW ENCRYPTION KEYS`
    ShowKeys,
    /// `ATTACH 'location' AS name`; with `IF NOT EXISTS`.
    Attach(Text, Text, bool),
    /// `DETACH name`; with `IF EXISTS`.
    Detach(Text, bool),
}
