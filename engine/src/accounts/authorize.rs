//! Applies [`Rights`]: a user reads through a catalog of its own, and each change is checked before it begins.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use genomdb_formats::OnBadRecord;
use genomdb_grammar::ast::{self, CreateKind, DropKind, MaintainKind, Name, TableDefinition};
use genomdb_layout::{access::AuditEntry, catalog::Catalog};
use genomdb_planner::{DEFAULT_DATASET, TableName, written};

use super::{policy, rights::Rights};
use crate::{
    LoadRequest, Node, Principal, QueryError, Role, RunningQuery, Session, Statement,
    catalog::{Pin, names_read},
    files::redacted,
};

/// A right that a change needs beyond its role.
enum Need {
    /// To change the rows of a table.
    Write(TableName),
    /// To create, rename or drop an object of a dataset.
    Define(TableName),
    /// To refer to a table.
    Read(TableName),
    /// No grant gives it: the statement concerns the whole database, or data from before any grant.
    Unrestricted(Option<TableName>),
}

impl Node {
    /// Returns the catalog with only the datasets, tables and views that a user may read.
    ///
    /// # Errors
    ///
    /// If it cannot be read.
    pub async fn catalog_for(&self, principal: &Principal) -> Result<Arc<Catalog>, QueryError> {
        let whole = self.catalog().await?;
        let own = Rights::of(&whole.lifecycle.policy, principal)
            .map(|rights| rights.visible(&whole, &BTreeMap::new()));
        Ok(own.map_or(whole, Arc::new))
    }

    /// Pins the catalog that a statement of a session reads.
    pub(crate) async fn pin_catalog(
        &self,
        session: &Session,
        statement: &Statement,
    ) -> Result<Pin, QueryError> {
        let temporary = session.readable().catalog().cloned();
        Ok(self.catalogs().pin(statement, temporary).await?.restricted_to(session.principal()))
    }

    /// Whether a user has only the rights of its grants.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read.
    pub async fn is_restricted(&self, principal: &Principal) -> Result<bool, QueryError> {
        Ok(principal.role < Role::Admin
            && policy::recent::<QueryError>(self.storage()).await?.restricts(&principal.name))
    }

    /// Refuses a statement that the grants do not allow, and notes its objects for the audit log.
    pub(crate) async fn authorize(
        &self,
        query: &RunningQuery,
        statement: &Statement,
    ) -> Result<(), QueryError> {
        if self.queries().audit().is_on() {
            let entry = self.entry_of_reads(&query.principal, statement).await?;
            *query.audited.lock() = entry;
        }
        self.require(query, needs(&statement.ast)).await
    }

    /// Records a statement that could not be planned because it names a table that its user may not read.
    pub(crate) async fn audit_unplanned(
        &self,
        principal: &Principal,
        statement: &Statement,
        error: &QueryError,
    ) {
        if self.queries().audit().is_on()
            && let Ok(entry) = self.entry_of_reads(principal, statement).await
            && !entry.outcome.is_empty()
        {
            let (user, request) = (principal.name.to_string(), statement.text.to_string());
            self.audit(AuditEntry { user, request, error: error.to_string(), ..entry });
        }
    }

    /// Returns what a statement reads, also through views. To its user, a hidden table is unknown; here it is a refusal.
    async fn entry_of_reads(
        &self,
        principal: &Principal,
        statement: &Statement,
    ) -> Result<AuditEntry, QueryError> {
        let catalog = self.catalog().await?;
        let named = names_read(&catalog, &statement.ast, &statement.text);
        let named: Vec<_> = named.iter().map(|name| object_of(&catalog, name)).collect();
        let is_refused = Rights::of(&catalog.lifecycle.policy, principal).is_some_and(|rights| {
            named.iter().any(|TableName { dataset, name }| {
                catalog.has_name(dataset, name) && !rights.may_read(dataset, name)
            })
        });
        let below = TableName::through_views(&catalog, named.clone());
        let read: BTreeSet<_> = below.iter().map(|name| object_of(&catalog, name)).chain(named).collect();
        Ok(AuditEntry {
            read: read.iter().map(|name| redacted(&name.to_string())).collect(),
            outcome: if is_refused { "refused" } else { "" }.to_owned(),
            ..AuditEntry::default()
        })
    }

    /// Refuses a load that the user of a query may not make.
    ///
    /// # Errors
    ///
    /// If a right is missing, or the catalog cannot be read.
    pub async fn authorize_load(
        &self,
        query: &RunningQuery,
        request: &LoadRequest,
    ) -> Result<(), QueryError> {
        let table = name_in(&request.dataset, &request.table);
        // Rejected records get a table of their own.
        let creates = request.table.is_empty() || request.on_bad_record != OnBadRecord::default();
        self.require(query, vec![if creates { Need::Define(table) } else { Need::Write(table) }]).await
    }

    /// Refuses rows for a table that a user may not change.
    pub(crate) async fn authorize_ingest(
        &self,
        principal: &Principal,
        dataset: &str,
        table: &str,
    ) -> Result<(), QueryError> {
        self.check(principal, &[Need::Write(name_in(dataset, table))]).await
    }

    async fn require(&self, query: &RunningQuery, needs: Vec<Need>) -> Result<(), QueryError> {
        for need in &needs {
            if let Need::Write(table) | Need::Define(table) | Need::Unrestricted(Some(table)) = need {
                query.changes(&table.dataset, &table.name);
            }
        }
        self.check(&query.principal, &needs).await
    }

    /// The refusal is the same whether or not the object exists.
    async fn check(&self, principal: &Principal, needs: &[Need]) -> Result<(), QueryError> {
        if needs.is_empty() || principal.role == Role::Admin {
            return Ok(());
        }
        let catalog = self.catalog().await?;
        let Some(rights) = Rights::of(&catalog.lifecycle.policy, principal) else { return Ok(()) };
        let lack = needs.iter().find_map(|need| match need {
            Need::Write(table) if !rights.may_write(&table.dataset, &table.name) => {
                Some(format!("needs WRITE on {}.{}", written(&table.dataset), written(&table.name)))
            }
            Need::Define(table) if !rights.may_define(&table.dataset) => {
                Some(format!("needs WRITE on DATASET {}", written(&table.dataset)))
            }
            Need::Read(table) if !rights.may_read(&table.dataset, &table.name) => {
                Some(format!("needs SELECT on {}", table.written()))
            }
            Need::Unrestricted(_) => {
                Some("is a restricted user, and no grant allows this statement".to_owned())
            }
            _ => None,
        });
        lack.map_or(Ok(()), |lack| {
            Err(QueryError::denied(format!("{} {lack}; SHOW GRANTS lists its rights", principal.name)))
        })
    }
}

/// Returns the table or view of which a name may mean an earlier version, or the calls.
fn object_of(catalog: &Catalog, name: &TableName) -> TableName {
    let TableName { dataset, name } = name.moment().map_or_else(|| name.clone(), |(plain, _)| plain);
    TableName::new(Some(&dataset), catalog.table_of_calls(&dataset, &name).map_or(&name, |table| &table.name))
}

fn name_in(dataset: &str, table: &str) -> TableName {
    TableName::new(Some(if dataset.is_empty() { DEFAULT_DATASET } else { dataset }), table)
}

/// Returns the rights that a statement needs for its changes. No match has a wildcard, so that none is forgotten.
fn needs(statement: &ast::Statement) -> Vec<Need> {
    use ast::Statement as S;
    let on = |need: fn(TableName) -> Need, name: &Name| {
        TableName::resolve(name).map_or(Need::Unrestricted(None), need)
    };
    let unrestricted = |name: &Name| Need::Unrestricted(TableName::resolve(name));
    vec![match statement {
        S::Query(_) | S::Explain(_) | S::Describe(_) | S::Show(_) | S::Set(_) | S::Reset(_) | S::Kill(_) => {
            return Vec::new();
        }
        // That option names a file of the server.
        S::Copy(copy)
            if statement.reads_files()
                || copy.options.iter().any(|option| option.name.folded() == ["reference"]) =>
        {
            Need::Unrestricted(None)
        }
        S::Copy(_) => return Vec::new(),
        S::Insert(insert) => on(Need::Write, &insert.table),
        S::Change(change) => on(Need::Write, &change.table),
        S::Create(ast::Create { name, kind, .. }) => match kind {
            CreateKind::Table(TableDefinition::Kind { reference: Some(reference), .. }) => {
                return vec![on(Need::Define, name), on(Need::Read, reference)];
            }
            CreateKind::Table(_) | CreateKind::View(..) | CreateKind::Macro(_) => on(Need::Define, name),
            CreateKind::Dataset | CreateKind::Reference(..) => unrestricted(name),
        },
        S::Drop(drop) => match &drop.kind {
            DropKind::Table(name, _)
            | DropKind::View(name, _)
            | DropKind::Reference(name, _)
            | DropKind::Macro(name) => on(Need::Define, name),
            DropKind::Source { table, .. } => on(Need::Write, table),
            DropKind::Dataset(name, _) => unrestricted(name),
        },
        S::Maintain(maintain) => match &maintain.kind {
            MaintainKind::DropSamples { table, .. } | MaintainKind::RenameSamples(table, _) => {
                on(Need::Write, table)
            }
            MaintainKind::Rename(name, _) | MaintainKind::DropIndex(name, _) => on(Need::Define, name),
            MaintainKind::CreateIndex(index) => on(Need::Define, &index.table),
            MaintainKind::Undrop(what)
            | MaintainKind::Archive { what, .. }
            | MaintainKind::Unarchive(what) => unrestricted(&what.table),
            MaintainKind::UndropView(name) => unrestricted(name),
            MaintainKind::Vacuum
            | MaintainKind::CreateSnapshot(..)
            | MaintainKind::DropSnapshot(..)
            | MaintainKind::SetRetention(_)
            | MaintainKind::Access(_) => Need::Unrestricted(None),
        },
    }]
}
