//! The properties of each statement that follow from its syntax alone.

use genomdb_grammar::{
    ast::{CopyTarget, DropKind, Subject, TableOrSource},
    statement::{Access, ChangeKind, Create, CreateKind, StatementKind},
};

/// The effect of a statement, as its client sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Effect {
    /// Returns the rows of a query.
    Query,
    /// Returns rows about the database or a plan.
    Report,
    /// Returns the bytes of a file.
    Download,
    /// Changes a setting of the session.
    Setting,
    /// Stops a query.
    Kill,
    /// May change stored data.
    Write,
    /// Begins or ends a transaction.
    Transaction,
    /// Checks a name, and returns no rows.
    Check,
}

/// The way in which a statement becomes one version of the catalog.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Commit {
    /// The statement depends on no rows, and makes at most one change, which is checked against the newest catalog.
    Direct,
    /// The same for a change that no rollback could undo, and that a transaction therefore refuses.
    Irreversible,
    /// An INSERT. If it reads no table, it shares its commit with those of other clients; otherwise it needs a draft.
    Append,
    /// The statement reads rows, or makes several changes, and so works on a draft.
    Draft,
    /// The same for one that would conflict with other such changes of its table, and so waits for them.
    DraftInTurn,
}

/// The properties of a statement.
#[derive(Clone, Copy)]
pub(crate) struct Properties {
    /// The message of a statement that has taken effect.
    pub(crate) tag: &'static str,
    pub(crate) effect: Effect,
    pub(crate) commit: Commit,
    /// Whether it names files of the machine that runs it, other than those of a query.
    pub(crate) uses_files: bool,
}

impl Properties {
    pub(crate) fn new(statement: &StatementKind) -> Self {
        use {Commit::*, StatementKind as S};
        match statement {
            S::Query(_) => Self::without_change(Effect::Query),
            S::Explain(_)
            | S::Describe(_)
            | S::Show(_)
            | S::ShowCreate(_)
            | S::ShowGroups
            | S::ShowEncryptionKeys
            | S::Erase { is_dry_run: true, .. } => Self::without_change(Effect::Report),
            S::Set(_) | S::Reset(_) => Self::without_change(Effect::Setting),
            S::Transaction(_) => Self::without_change(Effect::Transaction),
            S::Kill(_) => Self::without_change(Effect::Kill),
            S::Copy(copy) => match &copy.target {
                CopyTarget::ToClient => Self::without_change(Effect::Download),
                CopyTarget::From(files) if files.len() > 1 => Self::write("DONE", Draft).with_files(),
                CopyTarget::From(_) | CopyTarget::To(_) => Self::write("DONE", Direct).with_files(),
            },
            S::Create(create) => Self::create(create),
            S::Drop(drop) => Self::drop(&drop.kind),
            S::Insert(insert) => {
                Self::write("INSERT", if insert.on_conflict.is_some() { DraftInTurn } else { Append })
            }
            S::Change(change) => Self::write(change_tag(&change.kind), DraftInTurn),
            S::SetVariable(_) => Self::write("SET", Direct),
            S::ResetVariable(_) => Self::write("RESET", Direct),
            S::Analyze(_) => Self { tag: "ANALYZE", ..Self::without_change(Effect::Check) },
            S::Vacuum => Self::write("VACUUM", Irreversible),
            S::Undrop(TableOrSource { source: None, .. }) => Self::write("UNDROP TABLE", Irreversible),
            S::Undrop(_) => Self::write("UNDROP SOURCE", Irreversible),
            S::UndropView(_) => Self::write("UNDROP VIEW", Irreversible),
            S::CreateSnapshot { .. } => Self::write("CREATE SNAPSHOT", Irreversible),
            S::DropSnapshot { .. } => Self::write("DROP SNAPSHOT", Irreversible),
            S::SetRetention(_) => Self::write("ALTER DATABASE", Irreversible),
            S::Archive { .. } => Self::write("ARCHIVE", Irreversible).with_files(),
            S::Unarchive(_) => Self::write("UNARCHIVE", Irreversible),
            S::DropSamples { .. } => Self::write("DROP SAMPLE", DraftInTurn),
            S::RenameSamples { .. } => Self::write("ALTER TABLE", DraftInTurn),
            S::Erase { .. } => Self::write("ERASE SAMPLE", Irreversible),
            S::Rename { .. } => Self::write("ALTER TABLE", Direct),
            S::CreateIndex(_) => Self::write("CREATE INDEX", Irreversible),
            S::DropIndex { .. } => Self::write("DROP INDEX", Irreversible),
            S::Attach { .. } => Self::write("ATTACH", Irreversible),
            S::Detach { .. } => Self::write("DETACH", Irreversible),
            S::Access(access) => Self::write(access_tag(access), Irreversible),
        }
    }

    const fn without_change(effect: Effect) -> Self {
        Self { tag: "DONE", effect, commit: Commit::Direct, uses_files: false }
    }

    const fn write(tag: &'static str, commit: Commit) -> Self {
        Self { tag, effect: Effect::Write, commit, uses_files: false }
    }

    const fn with_files(self) -> Self {
        Self { uses_files: true, ..self }
    }

    const fn create(create: &Create) -> Self {
        match create.kind {
            CreateKind::TableAs(_) if create.or_replace => Self::write("CREATE TABLE", Commit::DraftInTurn),
            CreateKind::TableAs(_) => Self::write("CREATE TABLE", Commit::Draft),
            CreateKind::PlainTable { .. } | CreateKind::RecordTable { .. } => {
                Self::write("CREATE TABLE", Commit::Direct)
            }
            CreateKind::View { .. } => Self::write("CREATE VIEW", Commit::Direct),
            CreateKind::Macro(_) => Self::write("CREATE MACRO", Commit::Direct),
            CreateKind::Dataset => Self::write("CREATE DATASET", Commit::Direct),
            CreateKind::Reference { .. } => Self::write("CREATE REFERENCE", Commit::Direct).with_files(),
        }
    }

    fn drop(kind: &DropKind) -> Self {
        let commit =
            |cascade: &Option<bool>| if *cascade == Some(true) { Commit::Draft } else { Commit::Direct };
        match kind {
            DropKind::Table(_, cascade) => Self::write("DROP TABLE", commit(cascade)),
            DropKind::Reference(_, cascade) => Self::write("DROP REFERENCE", commit(cascade)),
            DropKind::Dataset(_, cascade) => Self::write("DROP DATASET", commit(cascade)),
            DropKind::Source { .. } => Self::write("DROP SOURCE", Commit::Direct),
            DropKind::View(..) => Self::write("DROP VIEW", Commit::Direct),
            DropKind::Macro(_) => Self::write("DROP MACRO", Commit::Direct),
        }
    }
}

const fn change_tag(kind: &ChangeKind) -> &'static str {
    use ChangeKind as C;
    match kind {
        C::Update(_) => "UPDATE",
        C::Delete => "DELETE",
        C::AddColumn { .. }
        | C::DropColumn(..)
        | C::RenameColumn(..)
        | C::SetType(..)
        | C::SetDefault(..) => "ALTER TABLE",
    }
}

const fn access_tag(access: &Access) -> &'static str {
    match access {
        Access::CreateUser { .. } => "CREATE USER",
        Access::CreateTenant { .. } => "CREATE TENANT",
        Access::CreateGroup { .. } => "CREATE GROUP",
        Access::DropUser { .. } => "DROP USER",
        Access::DropTenant { .. } => "DROP TENANT",
        Access::DropGroup { .. } => "DROP GROUP",
        Access::AddMembers { .. } | Access::DropMembers { .. } | Access::AlterGroup { .. } => "ALTER GROUP",
        Access::Alter { subject: Subject::User(_), .. } => "ALTER USER",
        Access::Alter { subject: Subject::Tenant(_), .. } => "ALTER TENANT",
        Access::Alter { subject: Subject::Keys(_), .. } => "ALTER KEYS",
        Access::Alter { subject: Subject::Database, .. } => "ALTER DATABASE",
        Access::Grant { .. } => "GRANT",
        Access::Revoke { .. } => "REVOKE",
    }
}
