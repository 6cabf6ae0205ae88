//! Applies [`Rights`]: a user reads through a catalog of its own, and each change is checked before it begins.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use genomdb_formats::OnBadRecord;
use genomdb_layout::{access::AuditEntry, catalog::Catalog};
use genomdb_planner::{DEFAULT_DATASET, Relation, TableName, written};

use super::{policy, rights::Rights, snapshot};
use crate::{
    LoadRequest, Node, Principal, QueryError, Role, RunningQuery, Session, Statement,
    bind::{BoundStatement, Need},
    catalog::Pin,
    files::redacted,
    session::Access,
    temporary::with_temporary,
};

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
        bound: &BoundStatement<'_>,
    ) -> Result<Pin, QueryError> {
        let (temporary, principal) = (session.readable(), session.principal());
        // The tables of a granted view are never hidden by temporary ones.
        let mut pin = self.catalogs().pin(bound, temporary.catalog()).await?.restricted_to(principal);
        if let Some(Catalog { tables, views, .. }) = temporary.catalog().cloned() {
            pin = pin.with(tables, views);
        }
        if pin.catalog().unrestricted.is_some() {
            let read = || Relation::closure(pin.catalog(), bound.reads(pin.catalog()));
            snapshot::check_views(self.storage(), principal, read).await?;
        }
        Ok(pin)
    }

    /// As [`Node::pin_catalog`], for a statement that is only planned, in the transaction of its session.
    pub(crate) async fn pin_to_plan(
        &self,
        session: &Session,
        statement: &Statement,
    ) -> Result<Pin, QueryError> {
        session
            .enter(self, Access::Read, None)
            .await?
            .node()
            .pin_catalog(session, &BoundStatement::new(statement))
            .await
    }

    /// As [`Node::catalog_for`], with the temporary objects and the uncommitted changes of a session.
    ///
    /// # Errors
    ///
    /// If it cannot be read, or the transaction is aborted.
    pub async fn catalog_in(&self, session: &Session) -> Result<Arc<Catalog>, QueryError> {
        let scope = session.enter(self, Access::Read, None).await?;
        Ok(with_temporary(
            scope.node().catalog_for(session.principal()).await?,
            session.temporary().catalog(),
        ))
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
        session: &Session,
        query: &RunningQuery,
        bound: &BoundStatement<'_>,
    ) -> Result<(), QueryError> {
        if self.queries().audit().is_on() {
            let entry = self.entry_of_reads(session, bound).await?;
            *query.audited.lock() = entry;
        }
        self.require(query, &bound.needs).await
    }

    /// Records a statement that could not be planned because it names a table that its user may not read.
    pub(crate) async fn audit_unplanned(
        &self,
        session: &Session,
        bound: &BoundStatement<'_>,
        error: &QueryError,
    ) {
        if self.queries().audit().is_on()
            && let Ok(entry) = self.entry_of_reads(session, bound).await
            && !entry.outcome.is_empty()
        {
            let (user, request) = (session.principal().name.to_string(), bound.statement.text.to_string());
            self.audit(AuditEntry { user, request, error: error.to_string(), ..entry });
        }
    }

    /// Returns what a statement reads, also through views. To its user, a hidden table is unknown; here it is a refusal.
    async fn entry_of_reads(
        &self,
        session: &Session,
        bound: &BoundStatement<'_>,
    ) -> Result<AuditEntry, QueryError> {
        let (catalog, principal) = (self.catalog().await?, session.principal());
        let named = bound
            .stored_reads(&catalog, session.temporary().catalog())
            .into_iter()
            .filter(|relation| !matches!(relation, Relation::Macro(_)));
        let named: Vec<_> = named.map(|relation| present(&catalog, relation)).collect();
        let is_refused = Rights::of(&catalog.lifecycle.policy, principal).is_some_and(|rights| {
            named.iter().map(Relation::name).any(|TableName { dataset, name }| {
                catalog.has_name(dataset, name) && !rights.may_read(dataset, name)
            })
        });
        let below = Relation::closure(&catalog, named.clone())
            .into_iter()
            .map(|relation| present(&catalog, relation));
        let below = below.filter(|relation| !matches!(relation, Relation::View(_) | Relation::Macro(_)));
        let read: BTreeSet<_> = below.chain(named).map(|relation| relation.name().clone()).collect();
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
        self.require(query, &[if creates { Need::Define(table) } else { Need::Write(table) }]).await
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

    async fn require(&self, query: &RunningQuery, needs: &[Need]) -> Result<(), QueryError> {
        for need in needs {
            if let Need::Write(table) | Need::Define(table) | Need::Unrestricted(Some(table)) = need {
                query.changes(&table.dataset, &table.name);
            }
        }
        self.check(&query.principal, needs).await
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

/// Returns the present version of a relation.
fn present(catalog: &Catalog, relation: Relation) -> Relation {
    relation.name().moment().map_or(relation, |(plain, _)| Relation::resolve(catalog, plain))
}

fn name_in(dataset: &str, table: &str) -> TableName {
    TableName::new(Some(if dataset.is_empty() { DEFAULT_DATASET } else { dataset }), table)
}
