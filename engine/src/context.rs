//! All that a statement runs with: the node, the session, the text, the values of its parameters, and its entry
//! in the list of running ones.

use std::{collections::BTreeSet, sync::Arc};

use arrow::array::RecordBatch;
use datafusion::{common::ParamValues, execution::SendableRecordBatchStream};
use genomdb_executor::{Executor, Planned, Prepared, without_unused_values};
use genomdb_grammar::{
    ast::Query,
    statement::{Create, CreateKind, StatementKind},
};
use genomdb_layout::catalog::Catalog;
use genomdb_loader::{CancelToken, Database, LoadError, LoadReport, QueryRecords};
use genomdb_planner::{Parameters, TableName, Warning};

use crate::{
    FileLoad, Identity, IngestRequest, Node, Observer, QueryError, Registration, Role, Session, Silent,
    Statement,
    catalog::{Pin, baselines, retain, value_indexes},
    queries::{Started, admission::Lane, quota},
    runtime::{blocking::off_reactor, heavy::HeavyThreads},
    statement::bind::{self, BoundStatement},
};

/// A statement that is to run.
pub struct Context<'a> {
    pub(crate) node: &'a Node,
    pub(crate) session: &'a Session,
    pub(crate) statement: &'a Statement,
    pub(crate) bound: BoundStatement<'a>,
    /// The version that the statement reads, until its command takes it.
    pub(crate) pinned: parking_lot::Mutex<Option<Pin>>,
    /// The tables whose records it has written into a table.
    pub(crate) copied: BTreeSet<TableName>,
    pub(crate) parameters: Parameters,
    pub(crate) observer: Arc<dyn Observer>,
    pub(crate) registration: Registration,
}

impl<'a> Context<'a> {
    /// Makes the context of a statement without parameters, whose loads nobody observes.
    pub fn new(
        node: &'a Node,
        session: &'a Session,
        statement: &'a Statement,
        registration: Registration,
    ) -> Self {
        let (parameters, observer) = (Parameters::default(), Arc::new(Silent));
        Self {
            node,
            session,
            statement,
            bound: BoundStatement::new(statement),
            pinned: Default::default(),
            copied: BTreeSet::new(),
            parameters,
            observer,
            registration,
        }
    }

    /// Sets the values of `$1`, `$2`, …: a row for each run of an `INSERT`, `UPDATE` or `DELETE`, one row for a query.
    #[must_use]
    pub fn with_parameters(self, parameters: Parameters) -> Self {
        Self { parameters, ..self }
    }

    /// Sets who receives the progress of loads.
    #[must_use]
    pub fn with_observer(self, observer: Arc<dyn Observer>) -> Self {
        Self { observer, ..self }
    }

    /// Pins the catalog that the statement reads, and admits it by the quotas there if it reads rows.
    pub(crate) async fn pin(&self) -> Result<Pin, QueryError> {
        if let Some(pin) = self.pinned.lock().take() {
            return Ok(pin);
        }
        let pin = self.node.pin_catalog(self.session, &self.bound).await?;
        self.registration.query().noted.lock().show_version(pin.oldest_version());
        self.warn(pin.warnings())?;
        if self.bound.reads_rows() {
            self.count_against_quotas(&pin).await?;
        }
        Ok(pin)
    }

    /// Reports warnings that no plan has, at the levels of the session.
    pub(crate) fn warn(&self, warnings: &[Warning]) -> Result<(), QueryError> {
        for warning in warnings {
            if let Some(warning) = self.session.query_options().warnings.apply(warning.clone())? {
                self.registration.usage().warnings().report(warning)?;
            }
        }
        Ok(())
    }

    pub(crate) fn identity(&self) -> &Identity {
        &self.registration.query().identity
    }

    /// Applies the timeout of the session, which also ends planning.
    pub(crate) fn limit_time(&mut self) {
        if let Some(timeout) = self.session.query_options().timeout.limit() {
            self.registration.set_timeout(timeout);
        }
    }

    /// Plans a query of the statement.
    pub(crate) fn prepare(&self, pin: &Pin, query: &Query) -> Result<Prepared, QueryError> {
        Ok(self.executor().prepare(pin.catalog(), query, &self.statement.text)?)
    }

    /// Returns the message of the statement once it has taken effect.
    pub(crate) fn tag(&self) -> &'static str {
        self.statement.properties().tag
    }

    /// Returns the executor that plans the queries of the statement.
    pub(crate) fn executor(&self) -> Executor {
        self.session
            .executor_for(&self.registration)
            .with_parameters(self.parameters.clone())
            .with_purpose(self.bound.purpose())
    }

    /// Starts a planned query with the statement's parameters, whose values are those of one run.
    pub(crate) async fn start_once(&mut self, prepared: &Prepared, pin: Pin) -> Result<Started, QueryError> {
        self.start(prepared, self.values(prepared)?, pin).await
    }

    /// Returns the values of the parameters for the one run of a query.
    pub(crate) fn values(&self, prepared: &Prepared) -> Result<Option<ParamValues>, QueryError> {
        bind::values(&self.parameters, prepared)
    }

    /// Starts a planned query when its turn comes. The catalog version stays pinned until the last row, or until
    /// the rows are dropped.
    pub(crate) async fn start(
        &mut self,
        prepared: &Prepared,
        parameters: Option<ParamValues>,
        pin: Pin,
    ) -> Result<Started, QueryError> {
        let executor = self.session.executor();
        let options = executor.query_options();
        let planned = self.physical(&executor, prepared, parameters.clone()).await?;
        let admission = self.node.admission();
        let lane = admission.lane(planned.bytes());
        let permit = self.registration.admitted(admission, lane, &options).await?;
        let heavy = self.node.heavy().filter(|_| lane == Lane::Heavy);
        // The views of a restricted user do this themselves.
        let catalog = pin.catalog();
        let hides_others = catalog.unrestricted.is_none()
            && self.session.hides_samples(catalog, || self.bound.reads(catalog));
        let started = |pin: Pin, rows| {
            let rows = if hides_others { without_unused_values(rows) } else { rows };
            Ok(Started { rows: pin.until_the_end_of(rows), permit, options })
        };
        if let Some(deep) = self.deep_threads(prepared)? {
            return started(pin, HeavyThreads::run_on(Some(deep), planned)?);
        }
        // Workers do not measure their CPU time.
        #[cfg(feature = "distributed")]
        if !pin.is_private()
            && self.registration.usage().cpu_time().is_none()
            && let Some(job) = crate::distributed::Job::new(
                self.node.peers().map(|peers| (peers, self.session.files())),
                (self.statement, &self.parameters, &self.registration),
                (&executor, prepared, parameters.as_ref()),
                &planned,
                heavy.cloned(),
            )?
        {
            return started(pin, job.rows());
        }
        started(pin, HeavyThreads::run_on(heavy.map(Arc::as_ref), planned)?)
    }

    /// Makes the physical plan of one run, unless the statement is stopped.
    pub(crate) async fn physical(
        &self,
        executor: &Executor,
        prepared: &Prepared,
        parameters: Option<ParamValues>,
    ) -> Result<Planned, QueryError> {
        let usage = self.registration.usage();
        let planning = async {
            let Some(deep) = self.deep_threads(prepared)?.and_then(HeavyThreads::handle) else {
                return executor.physical(prepared, parameters, usage).await;
            };
            // The tasks that it spawns get large stacks, too.
            let (executor, prepared) = (executor.clone(), prepared.clone());
            let task = crate::OwnedTask::spawn(&deep, async move {
                executor.physical(&prepared, parameters, usage).await
            });
            task.await
                .map_err(|failure| datafusion::error::DataFusionError::ExecutionJoin(Box::new(failure)))?
        };
        Ok(self.registration.unless_stopped(planning).await?)
    }

    fn deep_threads(&self, prepared: &Prepared) -> datafusion::error::Result<Option<&'a HeavyThreads>> {
        Ok(prepared.is_deep().then(|| self.node.deep_threads()).transpose()?)
    }

    /// Counts the statement against the quotas of its user until it ends, or refuses it.
    async fn count_against_quotas(&self, pin: &Pin) -> Result<(), QueryError> {
        let quotas = quota::of_user(&pin.catalog().lifecycle.policy, self.session.principal());
        let admit = || quota::admit_query(&self.node.quotas, quotas, &self.registration);
        self.registration.unless_stopped(self.registration.slot.get_or_try_init(admit)).await.map(drop)
    }

    /// Writes rows into a table, unless the statement is stopped; returns their number.
    pub(crate) async fn ingest(
        &self,
        request: IngestRequest,
        rows: SendableRecordBatchStream,
    ) -> Result<u64, QueryError> {
        let cancel = CancelToken::new();
        let written = self.node.write_rows(self.session, request, rows, &cancel);
        let written = self.registration.write(&cancel, written).await?;
        self.registration.query().count_written(written);
        Ok(written)
    }

    /// Changes the temporary objects of the session, or else the stored catalog.
    pub(crate) async fn update(
        &self,
        is_temporary: bool,
        change: impl FnMut(&mut Catalog) -> Result<(), QueryError>,
    ) -> Result<(), QueryError> {
        if is_temporary {
            return self.session.change_temporary(|own| own.update(change));
        }
        self.node.catalogs().update(change).await?;
        // The same text is no change of the catalog, yet its author accepts the present columns of attached tables.
        if let StatementKind::Create(Create { name, kind: CreateKind::View { .. }, or_replace: true, .. }) =
            self.statement.kind()
            && let Some(name) = TableName::resolve(name)
        {
            let (database, catalog) = (self.node.database().clone(), self.node.catalog().await?);
            off_reactor(move || baselines::renew(&database, &catalog, name)).await?;
        }
        Ok(())
    }

    /// As [`Session::gather`], unless the statement is stopped.
    pub(crate) async fn gather(
        &self,
        table: &TableName,
        first: Vec<RecordBatch>,
        rows: SendableRecordBatchStream,
    ) -> Result<(Vec<RecordBatch>, u64), QueryError> {
        self.registration.unless_stopped(self.session.gather(table, first, rows)).await
    }

    /// Loads the records that a query wrote, unless the statement is stopped.
    pub(crate) async fn load_records(&self, records: QueryRecords) -> Result<(), QueryError> {
        self.session.require(Role::Writer, "an ingest")?;
        let (executor, name) = (self.node.executor().clone(), records.table.name.clone());
        self.write(move |database, cancel| {
            genomdb_loader::load::load_records(database, records, cancel)?.into_iter().for_each(retain);
            value_indexes::update((&executor, database), &|table| table.name == name, cancel);
            Ok(())
        })
        .await
    }

    /// Runs work that writes and blocks, unless the statement is stopped.
    pub(crate) async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Database, &CancelToken) -> Result<T, LoadError> + Send + 'static,
    ) -> Result<T, QueryError> {
        let cancel = CancelToken::new();
        self.registration.write(&cancel, self.node.run_writer(Some(self.identity()), &cancel, work)).await
    }

    /// Loads a file, unless the statement is stopped.
    pub(crate) async fn load(&self, mut request: FileLoad) -> Result<LoadReport, QueryError> {
        let (cancel, files, path) =
            (CancelToken::new(), self.session.files().clone(), request.path.clone().unwrap_or_default());
        request.check = Some(files.path_check());
        let source =
            self.registration.unless_stopped(off_reactor(move || files.allowed_source(path))).await?;
        let node = (self.node, Some(self.identity()));
        let load = crate::load::run_as(node, &request, Some(source), &self.observer, &cancel);
        self.registration.write(&cancel, load).await
    }
}
