//! Applies [`Rights`]: a user reads through a catalog of its own, and each change is checked before it begins.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use genomdb_executor::{Executor, Usage};
use genomdb_layout::{access::AuditEntry, catalog::Catalog};
use genomdb_loader::expect_own_dataset;
use genomdb_planner::{DEFAULT_DATASET, Relation, TableName, Warning};

use super::attached::{Demand, Demands};
use crate::{
    Node, Principal, QueryError, Role, RunningQuery, Session, Statement,
    accounts::{policy, rights::Rights, snapshot},
    catalog::Pin,
    files::redacted,
    queries::{noted::Noted, quota},
    session::Access,
    statement::bind::{BoundStatement, Need},
    temporary::with_temporary,
};

impl Node {
    /// Returns the catalog with only the datasets, tables and views that a user may read. An attached dataset that cannot
    /// be read within seconds is empty.
    ///
    /// # Errors
    ///
    /// If it cannot be read.
    pub async fn catalog_for(&self, principal: &Principal) -> Result<Arc<Catalog>, QueryError> {
        Ok(visible(self.with_reachable_attachments(self.catalog().await?).await, principal))
    }

    /// As [`Node::catalog_for`], with exactly the attached datasets that are wanted.
    pub(crate) async fn catalog_with(
        &self,
        session: &Session,
        is_wanted: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<Arc<Catalog>, QueryError> {
        Ok(self.catalog_to_list(session, &|dataset| is_wanted(dataset).then_some(Demand::Named)).await?.0)
    }

    /// As [`Node::catalog_with`]; also returns the warnings of listed datasets that cannot be read.
    pub(crate) async fn catalog_to_list(
        &self,
        session: &Session,
        demand: Demands<'_>,
    ) -> Result<(Arc<Catalog>, Vec<Warning>), QueryError> {
        let (catalog, warnings) = self.with_attachments(self.catalog().await?, session, demand).await?;
        Ok((visible(catalog, session.principal()), warnings))
    }

    /// Pins the catalog that a statement of a session reads.
    pub(crate) async fn pin_catalog(
        &self,
        session: &Session,
        bound: &BoundStatement<'_>,
    ) -> Result<Pin, QueryError> {
        let (temporary, principal) = (session.readable(), session.principal());
        // The tables of a granted view are never hidden by temporary ones.
        let pin = self.catalogs().pin(bound, temporary.catalog()).await?;
        let mut pin = self
            .with_attachments_of(pin, (session, temporary.catalog()), bound)
            .await?
            .restricted_to(principal);
        if let Some(Catalog { tables, views, .. }) = temporary.catalog().cloned() {
            pin = pin.with(tables, views);
        }
        if pin.catalog().unrestricted.is_some() {
            let read = || Relation::closure(pin.catalog(), bound.reads(pin.catalog()));
            snapshot::check_views(self.database(), principal, read).await?;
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

    /// Returns the catalog that a statement of a session would read: it includes the earlier versions that the
    /// statement names, also through views.
    ///
    /// # Errors
    ///
    /// If it cannot be read, or such a version does not exist.
    pub async fn catalog_of_statement(
        &self,
        session: &Session,
        statement: &Statement,
    ) -> Result<Arc<Catalog>, QueryError> {
        Ok(Arc::clone(self.pin_to_plan(session, statement).await?.catalog()))
    }

    /// Whether a user has only the rights of its grants.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read.
    pub async fn is_restricted(&self, principal: &Principal) -> Result<bool, QueryError> {
        Ok(principal.role < Role::Admin
            && policy::recent::<QueryError>(self.database()).await?.restricts(&principal.name))
    }

    /// Makes the database one for production, where a token without a user has no rights.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read or written.
    pub async fn enter_production(&self) -> Result<(), QueryError> {
        let change = self.catalogs().update(|catalog| {
            Arc::make_mut(&mut catalog.lifecycle.policy).is_production = true;
            Ok(())
        });
        change.await
    }

    /// Whether a user may use the routes about the whole installation: it is an admin, or a token without a user.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read.
    pub async fn is_operator(&self, principal: &Principal) -> Result<bool, QueryError> {
        Ok(principal.role == Role::Admin
            || !policy::recent::<QueryError>(self.database()).await?.has_or_had(&principal.name))
    }

    /// Counts a request of a user.
    ///
    /// # Errors
    ///
    /// If the user or its tenant has no requests left in this period, or the store does not respond.
    pub async fn admit_request(&self, principal: &Principal) -> Result<(), QueryError> {
        quota::admit_request(&self.quotas, principal).await
    }

    /// Refuses a statement that the grants do not allow, and notes its objects for the audit log.
    pub(crate) async fn authorize(
        &self,
        session: &Session,
        query: &RunningQuery,
        bound: &BoundStatement<'_>,
    ) -> Result<(), QueryError> {
        if self.queries().audit().is_on() {
            let mut noted = self.noted_reads(session, bound).await?;
            noted.request = bound.statement.audited_text(session.is_of_client());
            *query.noted.lock() = noted;
        }
        self.require(query, &bound.needs).await?;
        for table in
            bound.needs.iter().filter_map(Need::changed).filter(|table| table.dataset != DEFAULT_DATASET)
        {
            expect_own_dataset(&*self.catalog().await?, &table.dataset)?;
        }
        Ok(())
    }

    /// Plans a statement that does not run. The rows that this reads are recorded, and count against the quotas.
    pub(crate) async fn plan_alone<T>(
        &self,
        (session, statement): (&Session, &Statement),
        pin: &Pin,
        plan: impl FnOnce(Executor) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        let (usage, audit) = (Arc::<Usage>::default(), self.queries().audit());
        let quotas = quota::of_user(&pin.catalog().lifecycle.policy, session.principal());
        usage.keep_reads();
        quota::measure(&quotas, &usage);
        let planned = usage.timed(async { plan(session.executor().with_usage(Arc::clone(&usage))) }).await;
        let has_read = !usage.reads().is_empty();
        if audit.is_on()
            && (has_read || planned.is_err())
            && let Ok(Noted { read, is_refused, .. }) =
                self.noted_reads(session, &BoundStatement::new(statement)).await
            && (has_read || is_refused)
        {
            let entry = AuditEntry {
                request: statement
                    .audited_text(session.is_of_client())
                    .unwrap_or_else(|| statement.text.to_string()),
                outcome: if is_refused { "refused" } else { "planned" }.to_owned(),
                error: planned.as_ref().err().map(ToString::to_string).unwrap_or_default(),
                read,
                ..AuditEntry::default()
            };
            audit.add_with(session.identity().record(entry), usage.reads());
        }
        if has_read {
            quota::charge(&self.quotas, quotas, usage).await;
        }
        planned
    }

    /// Returns what a statement reads, also through views. To its user, a hidden table is unknown; here it is a refusal.
    async fn noted_reads(&self, session: &Session, bound: &BoundStatement<'_>) -> Result<Noted, QueryError> {
        let (stored, temporary) = (self.catalog().await?, session.temporary());
        let catalog = self.catalog_of_reads(Arc::clone(&stored), (session, temporary.catalog()), bound).await;
        // The statement itself reports a location that cannot be read.
        let catalog = catalog.map_or_else(|_| Arc::clone(&stored), |(catalog, _)| catalog);
        let rights = Rights::of(&catalog.lifecycle.policy, session.principal());
        let may_read = |TableName { dataset, name }: &TableName| {
            rights.as_ref().is_none_or(|own| own.may_read(dataset, name))
        };
        let exists = |TableName { dataset, name }: &TableName| catalog.has_name(dataset, name);
        let named = bound
            .stored_reads(&catalog, temporary.catalog())
            .into_iter()
            .filter(|relation| !matches!(relation, Relation::Macro(_)));
        let named: Vec<_> = named.map(|relation| present(&catalog, relation)).collect();
        let below = Relation::closure(&catalog, named.clone()).into_iter();
        let below = Vec::from_iter(below.map(|relation| present(&catalog, relation)));
        let relied_on = below.iter().map(Relation::name).filter(|name| exists(name) && may_read(name));
        let id = |TableName { dataset, name }: &TableName| stored.table(dataset, name).map(|table| table.id);
        let tables =
            below.iter().filter(|relation| !matches!(relation, Relation::View(_) | Relation::Macro(_)));
        let read: BTreeSet<_> = tables.chain(&named).map(Relation::name).collect();
        Ok(Noted {
            read: read.iter().map(|name| redacted(&name.to_string())).collect(),
            is_refused: named.iter().map(Relation::name).any(|name| exists(name) && !may_read(name)),
            rights: relied_on.map(|name| (Need::Read(name.clone()), id(name))).collect(),
            ..Noted::default()
        })
    }

    pub(crate) async fn require(&self, query: &RunningQuery, needs: &[Need]) -> Result<(), QueryError> {
        needs.iter().filter_map(Need::changed).for_each(|table| query.changes(&table.dataset, &table.name));
        self.check_rights(&query.principal, needs).await?;
        query.noted.lock().rights.extend(needs.iter().map(|need| (need.clone(), None)));
        Ok(())
    }

    /// The refusal is the same whether or not the object exists.
    pub(crate) async fn check_rights(&self, principal: &Principal, needs: &[Need]) -> Result<(), QueryError> {
        if needs.is_empty() || principal.role == Role::Admin {
            return Ok(());
        }
        let catalog = self.catalog().await?;
        let Some(rights) = Rights::of(&catalog.lifecycle.policy, principal) else { return Ok(()) };
        let lack = needs.iter().find_map(|need| rights.lack(need));
        lack.map_or(Ok(()), |lack| {
            Err(QueryError::denied(format!("{} {lack}; SHOW GRANTS lists its rights", principal.name)))
        })
    }
}

fn visible(whole: Arc<Catalog>, principal: &Principal) -> Arc<Catalog> {
    let own =
        Rights::of(&whole.lifecycle.policy, principal).map(|rights| rights.visible(&whole, &BTreeMap::new()));
    own.map_or(whole, Arc::new)
}

/// Returns the present version of a relation.
fn present(catalog: &Catalog, relation: Relation) -> Relation {
    relation.name().moment().map_or(relation, |(plain, _)| Relation::resolve(catalog, plain))
}

pub(crate) fn name_in(dataset: &str, table: &str) -> TableName {
    TableName::new(Some(if dataset.is_empty() { DEFAULT_DATASET } else { dataset }), table)
}
