//! The tables and views of attached datasets join the catalog of a statement that names them.

use std::{sync::Arc, time::Duration};

use genomdb_layout::catalog::{Attachment, Catalog};
use genomdb_loader::attached;
use genomdb_planner::Relation;
use parking_lot::Mutex;

use super::Pin;
use crate::{
    Node, QueryError, Session, accounts::rights::Rights, bind::BoundStatement, blocking::off_reactor,
};

/// The longest wait of a list of tables, such as that of a completion, for a location.
const LISTING_PATIENCE: Duration = Duration::from_secs(5);

/// The last catalog with attached tables. Queries of one catalog share much.
#[derive(Debug)]
struct Latest {
    parts: Vec<Arc<Catalog>>,
    joined: Arc<Catalog>,
}

impl Node {
    /// Adds the attached datasets that a statement reads, also through views.
    pub(crate) async fn with_attachments_of(
        &self,
        mut pin: Pin,
        (session, temporary): (&Session, Option<&Catalog>),
        bound: &BoundStatement<'_>,
    ) -> Result<Pin, QueryError> {
        let catalog = self.catalog_of_reads(Arc::clone(&pin.catalog), (session, temporary), bound).await?;
        // Another node may find another version at the location, and so may the next run of a prepared statement.
        pin.is_private |= !Arc::ptr_eq(&catalog, &pin.catalog);
        Ok(Pin { catalog, ..pin })
    }

    /// As [`Node::with_attachments_of`], for a catalog that is not pinned.
    pub(crate) async fn catalog_of_reads(
        &self,
        catalog: Arc<Catalog>,
        (session, temporary): (&Session, Option<&Catalog>),
        bound: &BoundStatement<'_>,
    ) -> Result<Arc<Catalog>, QueryError> {
        if catalog.lifecycle.attachments.is_empty() || bound.query.is_none() {
            return Ok(catalog);
        }
        let read = Relation::closure(&catalog, bound.stored_reads(&catalog, temporary));
        let views = read.iter().filter_map(|own| catalog.view(&own.name().dataset, &own.name().name));
        let texts =
            views.chain(temporary.into_iter().flat_map(|own| &own.views)).map(|view| view.text.as_str());
        let texts = Vec::from_iter(
            texts.chain([bound.statement.span().text(&bound.statement.text)]).map(str::to_lowercase),
        );
        let is_read = |dataset: &str| {
            // A function names a reference in a string.
            read.iter().any(|own| [dataset, "information_schema"].contains(&own.name().dataset.as_str()))
                || texts.iter().any(|text| text.contains(&format!("'{}.", dataset.to_lowercase())))
        };
        self.with_attachments(Arc::clone(&catalog), session, &is_read).await
    }

    /// Adds some attached datasets to a catalog that is not restricted.
    pub(crate) async fn with_attachments(
        &self,
        catalog: Arc<Catalog>,
        session: &Session,
        is_wanted: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<Arc<Catalog>, QueryError> {
        let mut parts = Vec::new();
        for (position, attachment) in catalog.lifecycle.attachments.iter().cloned().enumerate() {
            if !is_wanted(&attachment.name) {
                continue;
            }
            let (storage, files, name) =
                (self.storage().clone(), session.files().clone(), attachment.name.clone());
            let part = off_reactor(move || {
                files.check_location(&attachment.location)?;
                Ok::<_, QueryError>(attached(&storage, (position, &attachment), false)?)
            });
            // To a user without a grant on it, the dataset is unknown.
            let part = part.await;
            let rights = Rights::of(&catalog.lifecycle.policy, session.principal());
            if part.is_ok() || rights.is_none_or(|rights| rights.knows(&name)) {
                parts.push(part.map_err(|error| {
                    error.with_hint(format!("this is the location of dataset `{name}`; DETACH removes it"))
                })?);
            }
        }
        Ok(self.joined(catalog, parts))
    }

    /// Adds the attached datasets that can be read in a short time, for a client that lists tables.
    pub(crate) async fn with_reachable_attachments(&self, catalog: Arc<Catalog>) -> Arc<Catalog> {
        let read = |(position, attachment): (usize, Attachment)| {
            let (storage, (sender, receiver)) = (self.storage().clone(), tokio::sync::oneshot::channel());
            // A task of the runtime would keep the process from ending.
            std::thread::spawn(move || {
                sender.send(attached(&storage, (position, &attachment), false)).is_ok()
            });
            async move {
                let part = tokio::time::timeout(LISTING_PATIENCE, receiver).await.ok()?.ok()?;
                part.inspect_err(|error| tracing::warn!(%error, "an attached dataset is not listed")).ok()
            }
        };
        let parts = Vec::from_iter(catalog.lifecycle.attachments.iter().cloned().enumerate().map(read));
        let parts = futures::future::join_all(parts).await;
        self.joined(catalog, parts.into_iter().flatten().collect())
    }

    fn joined(&self, catalog: Arc<Catalog>, mut parts: Vec<Arc<Catalog>>) -> Arc<Catalog> {
        if parts.is_empty() {
            return catalog;
        }
        let latest = self.storage().companion::<Mutex<Option<Latest>>>();
        let mut latest = latest.lock();
        let is_same = |known: &[Arc<Catalog>]| {
            known.iter().map(Arc::as_ptr).eq(parts.iter().chain([&catalog]).map(Arc::as_ptr))
        };
        if let Some(Latest { joined, .. }) = latest.as_ref().filter(|known| is_same(&known.parts)) {
            return Arc::clone(joined);
        }
        let mut joined = Catalog::clone(&catalog);
        for part in &parts {
            joined.tables.extend(part.tables.iter().cloned());
            joined.views.extend(part.views.iter().cloned());
            joined.lifecycle.value_indexes.extend(part.lifecycle.value_indexes.iter().cloned());
            Arc::make_mut(&mut joined.indexes)
                .extend(part.indexes.iter().map(|(source, index)| (*source, *index)));
        }
        parts.push(catalog);
        Arc::clone(&latest.insert(Latest { parts, joined: Arc::new(joined) }).joined)
    }
}
