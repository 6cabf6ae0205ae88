//! Tables as files on shared storage: publications, the source files of jobs, and linked files.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

use genomdb_executor::SourcesRead;
use genomdb_layout::catalog::{Catalog, TableEntry, TableKind, ViewEntry};
pub use genomdb_loader::{Adopted, LinkRequest, Linked, Published};
use genomdb_loader::{
    CancelToken, LoadError, LoadReport, Warned, Watch,
    catalog::{latest_catalog, read_catalog},
    redacted,
};
use genomdb_planner::{DEFAULT_DATASET, Relation, TableName};
use tokio::runtime::Handle;

use crate::{
    Context, Node, Outcome, Principal, QueryError, Registration, Session, Statement, backup,
    catalog::value_indexes, session::Access,
};

impl Node {
    /// Replaces the publication at a path or URL by some tables and views, each given by dataset and name. Blocks.
    ///
    /// # Errors
    ///
    /// If a name is unknown, or the storage or the target fails. The earlier publication is unharmed.
    pub fn publish(
        &self,
        runtime: &Handle,
        address: &str,
        names: &[(String, String)],
        watch: Watch<'_>,
    ) -> Result<Warned<Published>, LoadError> {
        self.database().expect_directory()?;
        let (target, session) = (backup::target(address)?, self.session(Principal::local()));
        let names =
            BTreeSet::from_iter(names.iter().map(|(dataset, name)| TableName::new(Some(dataset), name)));
        // The transaction keeps one version, and the rows of views.
        session.begin_deferred().map_err(LoadError::refused)?;
        session.begin_publishing();
        let mut warnings = Vec::new();
        let chosen = runtime
            .block_on(self.chosen(&session, &names, watch.cancel, &mut warnings))
            .map_err(LoadError::refused);
        let published = chosen.and_then(|chosen| {
            let registration = self.register_publication(address, (&chosen, &names), &session);
            let published = genomdb_loader::backup::publish(self.database(), &target, &chosen, watch);
            match &published {
                Ok(_) => registration.query().end(Outcome::Done),
                Err(error) => registration.query().fail(&QueryError::invalid(error.to_string())),
            }
            published
        });
        runtime.block_on(session.close());
        let mut published = published?;
        published.warnings.append(&mut warnings);
        if self.database().config().disk.keys().is_some() {
            published.warnings.push("the database is encrypted, but its publication is not".to_owned());
        }
        Ok(published)
    }

    /// Lists a publication among the queries, so that the audit log gets its tables, their samples and their rows.
    fn register_publication(
        &self,
        address: &str,
        (chosen, names): (&Catalog, &BTreeSet<TableName>),
        session: &Session,
    ) -> Registration {
        let text = format!("genomdb publish {}", redacted(address));
        let (registration, stored) = (
            self.queries().begin_for(text.into(), &session.identity()),
            latest_catalog(self.database()).catalog,
        );
        let named = names.iter().map(|name| Relation::resolve(&stored, name.clone()));
        let read =
            Relation::closure(&stored, named).into_iter().filter(|own| !matches!(own, Relation::Macro(_)));
        registration.query().noted.lock().read = read.map(|own| redacted(&own.name().to_string())).collect();
        chosen.tables.iter().for_each(|table| registration.usage().note_read(SourcesRead::of_table(table)));
        registration.query().count_written(chosen.tables.iter().map(|table| table.records()).sum());
        registration
    }

    /// Returns the catalog of a transaction with only some objects, all in the default dataset.
    async fn chosen(
        &self,
        session: &Session,
        names: &BTreeSet<TableName>,
        cancel: &CancelToken,
        warnings: &mut Vec<String>,
    ) -> Result<Catalog, QueryError> {
        let current = async || session.enter(self, Access::Read, None).await?.node().catalog().await;
        let stored = current().await?;
        let (mut tables, mut views) = (Vec::new(), Vec::new());
        for full @ TableName { dataset, name } in names {
            if let Some(twin) = names.iter().find(|other| other.name == *name && *other != full) {
                return Err(QueryError::invalid(format!(
                    "`{full}` and `{twin}` would have one name in the publication"
                )));
            }
            let table = match (stored.table(dataset, name), stored.view(dataset, name)) {
                (Some(table), _) => Some(table.clone()),
                (_, Some(view)) if reads_only(&stored, full, names) => {
                    views.push(ViewEntry { dataset: DEFAULT_DATASET.to_owned(), ..view.clone() });
                    continue;
                }
                (_, Some(_)) => {
                    let rows = TableName::new(Some(dataset), &format!("{name} (published)"));
                    let create = Statement::parse(&format!(
                        "CREATE TABLE {} AS FROM {}",
                        rows.written(),
                        full.written()
                    ))?;
                    let registration = self.queries().begin_for(create.text.clone(), &session.identity());
                    let query = Arc::clone(registration.query());
                    tokio::select! {
                        created = Context::new(self, session, &create, registration).run() => drop(created?),
                        () = cancel.cancelled() => return Err(LoadError::Cancelled.into()),
                    }
                    warnings.extend(
                        query.warnings().iter().map(|warning| format!("`{full}`: {}", warning.message)),
                    );
                    current().await?.table(dataset, &rows.name).cloned()
                }
                (None, None) => None,
            };
            let unknown = || QueryError::invalid(format!("this database stores no table or view `{full}`"));
            tables.push(
                TableEntry {
                    dataset: DEFAULT_DATASET.to_owned(),
                    name: name.clone(),
                    ..table.ok_or_else(unknown)?
                }
                .into(),
            );
        }
        Ok(Catalog { tables, views, ..Catalog::clone(&*current().await?) })
    }

    /// Writes the source that a load has made of an empty table as a source file; returns its bytes. Blocks.
    ///
    /// # Errors
    ///
    /// If the table has other sources, or the file cannot be written. A file that was there stays whole.
    pub fn write_source_file(
        &self,
        load: &LoadReport,
        path: &Path,
        cancel: &CancelToken,
    ) -> Result<u64, LoadError> {
        genomdb_loader::source_file::write_source_file(self.database(), load.table, path, cancel)
    }

    /// Adds source files to a table in one transaction; by default to the one that a load of the first would make. Blocks.
    ///
    /// # Errors
    ///
    /// If a file is damaged or does not fit the table, or the storage fails. Nothing is added then.
    pub fn adopt(
        &self,
        files: &[PathBuf],
        table: (&str, Option<&str>),
        watch: Watch<'_>,
    ) -> Result<Warned<Adopted>, LoadError> {
        let adopted = genomdb_loader::source_file::adopt(
            self.database(),
            files,
            table,
            (&self.loader_config(), watch),
        )?;
        let id = read_catalog(self.database())?.table(table.0, &adopted.value.table).map(|own| own.id);
        value_indexes::update((self.executor(), self.database()), &|own| Some(own.id) == id, watch.cancel);
        Ok(adopted)
    }

    /// Adds indexed files, given by paths, URLs or patterns, to a table that reads them in place. Blocks.
    ///
    /// # Errors
    ///
    /// If a file cannot be read, has no index or does not fit the table; earlier ones may then be linked.
    pub fn link(
        &self,
        addresses: &[String],
        mut request: LinkRequest,
        watch: Watch<'_>,
    ) -> Result<Warned<Linked>, LoadError> {
        let files = addresses.iter().map(|address| self.files().to_link(address));
        let files = files.collect::<Result<Vec<_>, _>>()?.concat();
        if files.is_empty() {
            return Err(LoadError::refused("no file is given"));
        }
        request.reference =
            request.reference.map(std::path::absolute).transpose().map_err(LoadError::refused)?;
        genomdb_loader::direct::link(self.database(), &files, &request, (&self.loader_config(), watch))
    }
}

/// Whether a view names nothing but chosen tables and views, under the names that they have in the publication.
fn reads_only(catalog: &Catalog, view: &TableName, chosen: &BTreeSet<TableName>) -> bool {
    Relation::named_by_view(catalog, view).iter().all(|relation| {
        let name = relation.name();
        // An attached view reads no reference.
        let is_reference =
            catalog.table(&name.dataset, &name.name).is_some_and(|table| table.kind == TableKind::Sequences);
        name.dataset == DEFAULT_DATASET && chosen.contains(name) && !is_reference
    })
}
