//! Binding: the one place that knows what each statement reads and changes, and who may run it.
//!
//! Authorization, the audit log, quotas, version pins, EXPLAIN and the workers of a distributed query use only the result.

use std::{borrow::Cow, collections::BTreeSet, sync::Arc};

use datafusion::common::ParamValues;
use genomdb_grammar::{
    ast::{
        self, CopySource, CopyTarget, DescribeTarget, DropKind, Name, Query, ShowWhat, TableFactor, TableKind,
    },
    statement::{Create, CreateKind, Insert, StatementKind},
};
use genomdb_layout::catalog::{Catalog, ViewEntry};
use genomdb_planner::{Parameters, Purpose, Relation, TableName};

use crate::{
    QueryError, Role, Statement,
    temporary::{Temporary, with_temporary},
};

/// A right that a statement needs beyond its role.
#[derive(Clone, Debug)]
pub(crate) enum Need {
    /// To change the rows of a table.
    Write(TableName),
    /// To create, rename or drop an object of a dataset.
    Define(TableName),
    /// To refer to a table.
    Read(TableName),
    /// No grant gives it: the statement concerns the whole database, or data from before any grant.
    Unrestricted(Option<TableName>),
}

impl Need {
    /// Returns the object that the statement changes.
    pub(crate) const fn changed(&self) -> Option<&TableName> {
        match self {
            Self::Write(table) | Self::Define(table) | Self::Unrestricted(Some(table)) => Some(table),
            Self::Read(_) | Self::Unrestricted(None) => None,
        }
    }
}

/// The use of a statement's query.
#[derive(Clone, Copy)]
pub(crate) enum Action<'s> {
    /// Only the catalog, the session or the columns of the query matter.
    Command,
    /// The query is stored as a view.
    StoreView,
    /// Its rows are returned.
    Return,
    /// Its rows become a file.
    Export,
    /// Its plan is shown, maybe after a run.
    Explain,
    /// Its rows become a table.
    CreateTable,
    Insert(&'s Insert),
    /// Its rows replace those of this table.
    Change(&'s Name),
}

/// A statement with what it reads and changes.
pub(crate) struct BoundStatement<'s> {
    pub(crate) statement: &'s Statement,
    pub(crate) action: Action<'s>,
    /// The query of what it reads; of a relation that it names, that of all rows.
    pub(crate) query: Option<Cow<'s, Query>>,
    /// The lowest role that may run it.
    pub(crate) role: Role,
    pub(crate) needs: Vec<Need>,
}

impl<'s> BoundStatement<'s> {
    pub(crate) fn new(statement: &'s Statement) -> Self {
        Self::of_part(statement, statement.kind())
    }

    /// Binds a statement, or the one that it explains. No match has a wildcard, so that no right is forgotten.
    pub(crate) fn of_part(statement: &'s Statement, part: &'s StatementKind) -> Self {
        use StatementKind as S;
        let bound =
            Self { statement, action: Action::Command, query: None, role: Role::Reader, needs: Vec::new() };
        match part {
            S::Query(query) => bound.reading(Action::Return, query),
            S::Explain(explain) => Self {
                action: Action::Explain,
                query: Self::of_part(statement, &explain.statement.kind).query,
                ..bound
            },
            S::Describe(ast::Describe { target: DescribeTarget::Query(query), .. }) => {
                bound.reading(Action::Command, query)
            }
            S::Describe(ast::Describe { target: DescribeTarget::Table(name), .. })
            | S::Show(ast::Show { what: ShowWhat::Objects { from: Some(name), .. }, .. })
            | S::Analyze(Some(name))
            | S::ShowCreate(name) => bound.naming(Action::Command, name),
            // KILL checks the owner of its query.
            S::Show(_) | S::ShowGroups | S::Set(_) | S::Reset(_) | S::Transaction(_) | S::Kill(_) => bound,
            S::Analyze(None) => bound,
            S::Insert(insert) => bound.insert(insert),
            S::Change(change) => Self {
                action: Action::Change(&change.table),
                query: Some(Cow::Owned(change.query())),
                ..bound
            }
            .needing(Need::Write, &change.table),
            S::Copy(copy) => bound.copy(copy),
            S::Create(create) | S::SetVariable(create) => bound.create(create),
            S::Drop(drop) => bound.drop(&drop.kind),
            S::DropSamples { table, .. } | S::RenameSamples { table, .. } => {
                bound.needing(Need::Write, table)
            }
            S::Rename { old: name, .. } | S::DropIndex { name, .. } | S::ResetVariable(name) => {
                bound.needing(Need::Define, name)
            }
            S::CreateIndex(index) => bound.needing(Need::Define, &index.table),
            S::Undrop(what) => bound.unrestricted(Role::Writer, Some(&what.table)),
            S::UndropView(name) => bound.unrestricted(Role::Writer, Some(name)),
            S::CreateSnapshot { .. } | S::DropSnapshot { .. } => bound.unrestricted(Role::Writer, None),
            // As for a file that a query reads, the allow-list limits the location.
            S::Attach { .. } | S::Detach { .. } => bound.unrestricted(Role::Writer, None),
            // Only an admin erases history, or names paths of the server.
            S::Archive { what, .. } | S::Unarchive(what) => {
                bound.unrestricted(Role::Admin, Some(&what.table))
            }
            S::Vacuum | S::SetRetention(_) | S::Erase { .. } | S::ShowEncryptionKeys | S::Access(_) => {
                bound.unrestricted(Role::Admin, None)
            }
        }
    }

    fn insert(self, insert: &'s Insert) -> Self {
        let ast::Insert { table, query, .. } = &insert.rows;
        let mut bound = self.reading(Action::Insert(insert), query);
        if let Some(conflict) = &insert.on_conflict {
            let update = conflict.to_change(table, TableKind::Query(query.clone()), &[], &[]);
            bound.query = Some(Cow::Owned(update.query()));
        }
        bound.needing(Need::Write, table)
    }

    fn drop(self, kind: &DropKind) -> Self {
        match kind {
            DropKind::Table(name, _)
            | DropKind::View(name, _)
            | DropKind::Reference(name, _)
            | DropKind::Macro(name) => self.needing(Need::Define, name),
            DropKind::Source { table, .. } => self.needing(Need::Write, table),
            DropKind::Dataset(name, _) => self.unrestricted(Role::Writer, Some(name)),
        }
    }

    fn copy(self, copy: &'s ast::Copy) -> Self {
        let bound = match (&copy.source, &copy.target) {
            (CopySource::Table(name), CopyTarget::From(_)) => {
                return self.unrestricted(Role::Writer, Some(name));
            }
            (CopySource::Table(name), _) => self.naming(Action::Export, name),
            (CopySource::Query(query), _) => self.reading(Action::Export, query),
        };
        match copy.target {
            CopyTarget::From(_) | CopyTarget::To(_) => bound.unrestricted(Role::Admin, None),
            // That option names a file of the server.
            CopyTarget::ToClient
                if copy.options.iter().any(|option| option.name.folded() == ["reference"]) =>
            {
                bound.unrestricted(Role::Reader, None)
            }
            CopyTarget::ToClient => bound,
        }
    }

    fn create(self, Create { name, kind, temporary, .. }: &'s Create) -> Self {
        match kind {
            CreateKind::RecordTable { reference: Some(reference), .. } => {
                self.needing(Need::Define, name).needing(Need::Read, reference)
            }
            CreateKind::TableAs(query) => {
                self.reading(Action::CreateTable, query).needing(Need::Define, name)
            }
            CreateKind::View { query, .. } => self
                .reading(if *temporary { Action::Command } else { Action::StoreView }, query)
                .needing(Need::Define, name),
            CreateKind::PlainTable { .. } | CreateKind::RecordTable { .. } | CreateKind::Macro(_) => {
                self.needing(Need::Define, name)
            }
            CreateKind::Dataset => self.unrestricted(Role::Writer, Some(name)),
            CreateKind::Reference { .. } => self.unrestricted(Role::Admin, Some(name)),
        }
    }

    fn reading(self, action: Action<'s>, query: &'s Query) -> Self {
        Self { action, query: Some(Cow::Borrowed(query)), ..self }
    }

    fn naming(self, action: Action<'s>, name: &Name) -> Self {
        Self { action, query: Some(Cow::Owned(rows_of(name))), ..self }
    }

    fn needing(mut self, need: fn(TableName) -> Need, name: &Name) -> Self {
        self.needs.push(TableName::resolve(name).map_or(Need::Unrestricted(None), need));
        Self { role: Role::Writer, ..self }
    }

    fn unrestricted(self, role: Role, changed: Option<&Name>) -> Self {
        Self { role, needs: vec![Need::Unrestricted(changed.and_then(TableName::resolve))], ..self }
    }

    /// Returns the relations that the statement names to read them. Few statements need them, so they are found on demand.
    pub(crate) fn reads(&self, catalog: &Catalog) -> BTreeSet<Relation> {
        self.query
            .as_ref()
            .map(|query| Relation::named_by(catalog, query, &self.statement.text))
            .unwrap_or_default()
    }

    /// As [`BoundStatement::reads`], with what temporary views and macros read in place of all temporary objects.
    pub(crate) fn stored_reads(
        &self,
        stored: &Arc<Catalog>,
        temporary: Option<&Catalog>,
    ) -> BTreeSet<Relation> {
        let Some(own) = temporary else { return self.reads(stored) };
        let catalog = with_temporary(Arc::clone(stored), temporary);
        let is_own = |relation: &Relation| own.has_name(&relation.name().dataset, &relation.name().name);
        let mut named = self.reads(&catalog);
        for view in Relation::closure(&catalog, named.clone()).into_iter().filter(is_own) {
            named.extend(Relation::named_by_view(&catalog, view.name()));
        }
        named.retain(|relation| !is_own(relation));
        named
    }

    /// Whether the statement changes a temporary object, and nothing else.
    pub(crate) fn changes_only(&self, temporary: &Temporary) -> bool {
        use StatementKind as S;
        let [Need::Write(target) | Need::Define(target)] = self.needs.as_slice() else { return false };
        match self.statement.kind() {
            S::Create(create) => create.temporary,
            S::SetVariable(_) | S::ResetVariable(_) => true,
            S::Drop(ast::Drop { kind: DropKind::Macro(_), .. }) => {
                temporary.has(&TableName { name: ViewEntry::name_of_macro(&target.name), ..target.clone() })
            }
            S::Insert(_)
            | S::Change(_)
            | S::Drop(ast::Drop { kind: DropKind::Table(..) | DropKind::View(..), .. })
            | S::Rename { .. } => temporary.has(target),
            _ => false,
        }
    }

    /// Returns the table whose rows the query adds to or replaces.
    pub(crate) const fn target(&self) -> Option<&'s Name> {
        match self.action {
            Action::Insert(insert) => Some(&insert.rows.table),
            Action::Change(table) => Some(table),
            _ => None,
        }
    }

    /// Returns the purpose of the query; that of an INSERT follows from its table.
    pub(crate) const fn purpose(&self) -> Purpose {
        if matches!(self.action, Action::CreateTable) { Purpose::Table } else { Purpose::Rows }
    }

    pub(crate) const fn reads_rows(&self) -> bool {
        !matches!(self.action, Action::Command | Action::StoreView)
    }
}

/// Returns the query of all rows of a relation.
pub(crate) fn rows_of(name: &Name) -> Query {
    Query::of_table(TableFactor::of(TableKind::Table(name.clone(), false), name.at))
}

/// Returns the values of the one run of a query, unless its plan has them.
pub(crate) fn values(
    parameters: &Parameters,
    prepared: &genomdb_executor::Prepared,
) -> Result<Option<ParamValues>, QueryError> {
    if !parameters.are_bound() {
        return Ok(None);
    }
    let names = prepared.parameters()?;
    let runs = parameters.runs(names.iter().map(|(name, _)| name.as_str()))?;
    let [run] = <[_; 1]>::try_from(runs).map_err(|runs| {
        QueryError::invalid(format!("this statement takes one row of parameters, not {}", runs.len()))
    })?;
    Ok(run.filter(|_| !names.is_empty()))
}

/// The parameters of a statement, by name, with their types where these are known.
pub type ParameterTypes = Vec<(String, Option<arrow::datatypes::DataType>)>;
