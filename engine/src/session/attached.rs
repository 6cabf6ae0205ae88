//! The tables and views of attached datasets join the catalog of a statement that names them.

use std::{error::Error, sync::Arc, time::Duration};

use genomdb_grammar::statement::parse_query;
use genomdb_layout::catalog::{Attachment, Catalog};
use genomdb_loader::{Database, attached::attached};
use genomdb_planner::{Relation, TableName, Warning, WarningCode};

use crate::{
    ErrorClass, Node, QueryError, Session,
    accounts::rights::Rights,
    catalog::{
        Pin,
        attached::{JoinedCatalog, STATEMENT_TIMEOUT, add, may_name_reference, view_definitions},
        baselines,
    },
    files::DataFiles,
    runtime::blocking::off_reactor,
    statement::bind::BoundStatement,
};

/// The longest wait of a client's list of tables, such as that of a completion, for a location.
const LISTING_TIMEOUT: Duration = Duration::from_secs(5);
const INFORMATION_SCHEMA: &str = "information_schema";

/// The need of a statement for an attached dataset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Demand {
    /// The statement fails without the dataset.
    Named,
    /// The statement lists all datasets, and warns of one that is missing.
    Listed,
    /// A string of the statement may name a reference in the dataset.
    Possible,
}

/// Tells the need for a dataset, by its name.
pub(crate) type Demands<'a> = &'a (dyn Fn(&str) -> Option<Demand> + Sync);

impl Node {
    /// Adds the attached datasets that a statement reads, also through views.
    pub(crate) async fn with_attachments_of(
        &self,
        mut pin: Pin,
        (session, temporary): (&Session, Option<&Catalog>),
        bound: &BoundStatement<'_>,
    ) -> Result<Pin, QueryError> {
        let (catalog, warnings) =
            self.catalog_of_reads(Arc::clone(&pin.catalog), (session, temporary), bound).await?;
        pin.warnings = warnings;
        if Arc::ptr_eq(&catalog, &pin.catalog) {
            return Ok(pin);
        }
        let catalog = self.with_checked_views(catalog, (session, temporary), bound).await?;
        // Another node may find another version at the location, and so may the next run of a prepared statement.
        (pin.catalog, pin.is_private) = (catalog, true);
        Ok(pin)
    }

    /// Refuses a statement whose view a change of attached tables has broken (VIEW-1). For a restricted user, who must
    /// not learn its new columns from a description either, such a view is left out of the catalog.
    async fn with_checked_views(
        &self,
        catalog: Arc<Catalog>,
        (session, temporary): (&Session, Option<&Catalog>),
        bound: &BoundStatement<'_>,
    ) -> Result<Arc<Catalog>, QueryError> {
        let rights = Rights::of(&catalog.lifecycle.policy, session.principal());
        let read = Relation::closure(&catalog, bound.stored_reads(&catalog, temporary));
        let lists_all = rights.is_some() && read.iter().any(|own| own.name().dataset == INFORMATION_SCHEMA);
        let views = catalog.named_queries().map(|view| TableName::new(Some(&view.dataset), &view.name));
        let is_read = |view: &TableName| read.contains(&Relation::View(view.clone()));
        let views = Vec::from_iter(views.filter(|view| lists_all || is_read(view)));
        // The definition of a broken view can still be shown.
        if views.is_empty() || rights.is_none() && !bound.reads_rows() {
            return Ok(catalog);
        }
        let (database, whole) = (self.database().clone(), Arc::clone(&catalog));
        let faults = off_reactor(move || {
            let check = |view| Ok(baselines::check(&database, &whole, &view)?.map(|fault| (view, fault)));
            views
                .into_iter()
                .filter_map(|view| check(view).transpose())
                .collect::<Result<Vec<_>, QueryError>>()
        });
        let faults = faults.await?;
        let Some((_, first)) = faults.first() else { return Ok(catalog) };
        let Some(rights) = rights else { return Err(QueryError::invalid(first.clone())) };
        let named = bound.stored_reads(&catalog, temporary);
        let mut kept = Catalog::clone(&catalog);
        for (view, _) in &faults {
            if named.contains(&Relation::View(view.clone())) && rights.may_read(&view.dataset, &view.name) {
                return Err(QueryError::invalid(format!(
                    "view `{view}` fails; an admin who queries it sees why"
                )));
            }
            kept.views.retain(|own| (&own.dataset, &own.name) != (&view.dataset, &view.name));
        }
        Ok(Arc::new(kept))
    }

    /// Returns a catalog that is not pinned with the attached datasets that a statement reads, and the warnings of those
    /// that it lists in vain.
    pub(crate) async fn catalog_of_reads(
        &self,
        catalog: Arc<Catalog>,
        (session, temporary): (&Session, Option<&Catalog>),
        bound: &BoundStatement<'_>,
    ) -> Result<(Arc<Catalog>, Vec<Warning>), QueryError> {
        let Some(query) = bound.query.as_ref().filter(|_| !catalog.lifecycle.attachments.is_empty()) else {
            return Ok((catalog, Vec::new()));
        };
        let read = Relation::closure(&catalog, bound.stored_reads(&catalog, temporary));
        let views = Vec::from_iter(view_definitions(&catalog, &read));
        let own = temporary.into_iter().flat_map(|own| &own.views).map(|view| view.text.as_str());
        let texts =
            views.iter().copied().chain(own).chain([bound.statement.span().text(&bound.statement.text)]);
        let texts = Vec::from_iter(texts.map(str::to_lowercase));
        let names_reference = |dataset: &str| {
            let of_views = views.iter().flat_map(|text| match parse_query(text) {
                Ok(Some(query)) => Relation::reference_names(&catalog, &query, text),
                _ => Vec::new(),
            });
            let mut names =
                Relation::reference_names(&catalog, query, &bound.statement.text).into_iter().chain(of_views);
            names.any(|name| name.split_once('.').is_some_and(|(own, _)| own.eq_ignore_ascii_case(dataset)))
        };
        let demand = |dataset: &str| {
            let reads = |dataset: &str| read.iter().any(|own| own.name().dataset == dataset);
            let is_possible = texts.iter().any(|text| may_name_reference(text, dataset));
            if reads(dataset) || is_possible && names_reference(dataset) {
                return Some(Demand::Named);
            }
            reads(INFORMATION_SCHEMA).then_some(Demand::Listed).or(is_possible.then_some(Demand::Possible))
        };
        self.with_attachments(Arc::clone(&catalog), session, &demand).await
    }

    /// Adds some attached datasets to a catalog that is not restricted; also returns the warnings of missing ones.
    pub(crate) async fn with_attachments(
        &self,
        catalog: Arc<Catalog>,
        session: &Session,
        demand: Demands<'_>,
    ) -> Result<(Arc<Catalog>, Vec<Warning>), QueryError> {
        let attachments = catalog.lifecycle.attachments.iter().enumerate();
        let wanted = Vec::from_iter(attachments.filter_map(|own| Some((own, demand(&own.1.name)?))));
        let reads = Vec::from_iter(wanted.iter().map(|(own, demand)| {
            let timeout = (*demand != Demand::Named).then_some(STATEMENT_TIMEOUT);
            read(self.database(), Some(session.files().clone()), *own, timeout)
        }));
        let found = futures::future::join_all(reads).await;
        let rights = Rights::of(&catalog.lifecycle.policy, session.principal());
        let (mut parts, mut warnings) = (Vec::new(), Vec::new());
        for (((_, Attachment { name, .. }), demand), part) in wanted.into_iter().zip(found) {
            match (part, demand) {
                (Ok(part), _) => parts.push(part),
                // To a user without a grant on it, the dataset is unknown.
                (Err(_), _) if rights.as_ref().is_some_and(|rights| !rights.knows(name)) => {}
                (Err(error), Demand::Named) => {
                    return Err(QueryError::of_class(error.class(), unreadable(name, &error)));
                }
                (Err(error), Demand::Listed) => {
                    warnings.push(Warning::new(WarningCode::MissingAttachment, unreadable(name, &error)));
                }
                (Err(_), Demand::Possible) => {}
            }
        }
        Ok((self.joined(catalog, parts), warnings))
    }

    /// Adds the attached datasets that can be read in a short time, for a client that lists tables.
    pub(crate) async fn with_reachable_attachments(&self, catalog: Arc<Catalog>) -> Arc<Catalog> {
        let attachments = catalog.lifecycle.attachments.iter().enumerate();
        let reads =
            Vec::from_iter(attachments.map(|own| read(self.database(), None, own, Some(LISTING_TIMEOUT))));
        let parts = futures::future::join_all(reads).await.into_iter().filter_map(|part| {
            part.inspect_err(|error| tracing::warn!(%error, "an attached dataset is not listed")).ok()
        });
        self.joined(catalog, parts.collect())
    }

    fn joined(&self, catalog: Arc<Catalog>, mut parts: Vec<Arc<Catalog>>) -> Arc<Catalog> {
        if parts.is_empty() {
            return catalog;
        }
        let mut latest = self.joined.lock();
        let is_same = |known: &[Arc<Catalog>]| {
            known.iter().map(Arc::as_ptr).eq(parts.iter().chain([&catalog]).map(Arc::as_ptr))
        };
        if let Some(JoinedCatalog { joined, .. }) = latest.as_ref().filter(|known| is_same(&known.parts)) {
            return Arc::clone(joined);
        }
        let mut joined = Catalog::clone(&catalog);
        parts.iter().for_each(|part| add(&mut joined, part));
        parts.push(catalog);
        Arc::clone(&latest.insert(JoinedCatalog { parts, joined: Arc::new(joined) }).joined)
    }
}

/// Reads the objects of an attachment, if `files` allows its location; with a `timeout`, for so long at most.
fn read(
    database: &Database,
    files: Option<DataFiles>,
    (position, attachment): (usize, &Attachment),
    timeout: Option<Duration>,
) -> impl Future<Output = Result<Arc<Catalog>, QueryError>> + use<> {
    let (database, attachment) = (database.clone(), attachment.clone());
    let work = move || {
        files.iter().try_for_each(|files| files.check_location(&attachment.location))?;
        Ok::<_, QueryError>(attached(&database, (position, &attachment), false)?)
    };
    async move {
        let Some(timeout) = timeout else { return off_reactor(work).await };
        let (sender, receiver) = tokio::sync::oneshot::channel();
        // A task of the runtime would keep the process from ending.
        std::thread::spawn(move || sender.send(work()).is_ok());
        let late =
            || Err(QueryError::of_class(ErrorClass::Unavailable, "its location does not respond".to_owned()));
        tokio::time::timeout(timeout, receiver).await.ok().and_then(Result::ok).unwrap_or_else(late)
    }
}

/// Words the failure of an attachment, with its causes.
fn unreadable(dataset: &str, error: &QueryError) -> String {
    let mut reason = error.to_string();
    for cause in std::iter::successors(error.source(), |&cause| cause.source()).map(ToString::to_string) {
        if !reason.contains(&cause) {
            reason = format!("{reason}: {cause}");
        }
    }
    format!("the attached dataset `{dataset}` cannot be read, and DETACH removes it: {reason}")
}
