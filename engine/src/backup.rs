//! Backups of a database in a directory or an object store, and their restoration.

use std::{io, sync::Arc};

use genomdb_grammar::ast::Moment;
use genomdb_layout::catalog::{Attachment, Catalog, TableEntry};
pub use genomdb_loader::{
    BackupInfo, Pruned, RestoreRequest, Target, Warned, Watch, check_backups, has_backups, list_backups,
    prune_backups, prune_backups_with,
};
use genomdb_loader::{
    BackupRequest, CancelToken, Erasures, LoadError,
    archives::archives,
    catalog::read_catalog,
    people::{listed, namesake_warning},
    stored::check_source,
};
use genomdb_planner::{Relation, TableName};
use genomdb_storage::StorageError;

use crate::{
    Node,
    erasure::{Eraser, name_of, purge::purge},
    files::{is_url, open_bucket, redacted},
};

/// Opens the path or URL of a target; nothing is read or created yet.
///
/// # Errors
///
/// If the URL cannot be used.
pub fn target(address: &str) -> Result<Arc<Target>, LoadError> {
    Ok(Arc::new(Target::open(address, Some(open_bucket))?))
}

/// Returns the address of an archive as every process finds it.
pub(crate) fn archive_address(target: &str) -> io::Result<String> {
    let address = match is_url(target) {
        true => open_bucket(target).map(|_| target.to_owned())?,
        false => std::path::absolute(target)?.to_string_lossy().into_owned(),
    };
    Ok(if address == "/" { address } else { address.trim_end_matches('/').to_owned() })
}

/// The parts of a target that a database has taken over.
#[derive(Debug)]
#[non_exhaustive]
pub struct TakenOver {
    /// The backup that records the takeover, with the bytes that it wrote; `None` if the target had no backups.
    pub backup: Option<(BackupInfo, u64)>,
    /// Whether the target has an archive.
    pub has_archive: bool,
    /// Whether it has a publication.
    pub has_publication: bool,
}

impl Node {
    /// As [`Node::backup_with_warnings`]; the warnings go to the log.
    ///
    /// # Errors
    ///
    /// As [`Node::backup_with_warnings`].
    pub fn backup(
        &self,
        target: &Arc<Target>,
        verifies: bool,
        watch: Watch<'_>,
    ) -> Result<(BackupInfo, u64), LoadError> {
        self.backup_with_warnings(target, verifies, watch).map(Warned::logged)
    }

    /// Writes a backup, named by its time; returns it with the bytes that the target lacked. With `verifies`, every
    /// pack is read back, and damaged ones are written again. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage or the target fails; the next call does not send the finished packs again.
    pub fn backup_with_warnings(
        &self,
        target: &Arc<Target>,
        verifies: bool,
        watch: Watch<'_>,
    ) -> Result<Warned<(BackupInfo, u64)>, LoadError> {
        let mut request = self.backup_request();
        request.verifies = verifies;
        let mut written = genomdb_loader::backup::backup_with(self.database(), target, &request, watch)?;
        written.warnings.extend(omissions(&*read_catalog(self.database())?));
        Ok(written)
    }

    fn backup_request(&self) -> BackupRequest {
        let now =
            arrow::temporal_conversions::timestamp_ms_to_datetime(self.database().now().0.cast_signed());
        let mut request = BackupRequest::default();
        request.name = now.unwrap_or_default().format("%Y-%m-%dT%H-%M-%S%.3fZ").to_string();
        request
    }

    /// Declares that no other copy of the database needs the backups, the archive or the publication at a path or URL. If
    /// it has backups, applies their erasures and revocations and writes another, so that a prune works again. Deletes the archived packs
    /// that were left for the others. Blocks.
    ///
    /// # Errors
    ///
    /// If the target has none of these, has the backups of another database, or fails.
    pub fn take_over(&self, address: &str, watch: Watch<'_>) -> Result<Warned<TakenOver>, LoadError> {
        let database = self.database();
        database.expect_directory()?;
        let target = target(address)?.with_keys(database.config().disk.keys().cloned());
        let (mut backup, mut warnings, mut request) = (None, Vec::new(), self.backup_request());
        request.takes_over = true;
        if has_backups(&target)? {
            let erasures = genomdb_loader::learn_from_target(database, &target)?;
            if !erasures.is_empty() {
                warnings = self.erase_again((&erasures, "this copy was made"), None, watch.cancel)?;
            }
            let mut written = genomdb_loader::backup::backup_with(database, &target, &request, watch)?;
            warnings.append(&mut written.warnings);
            backup = Some(written.value);
        }
        let has_publication = genomdb_loader::take_over_publication(database, &target)?;
        let archive = archive_address(address).map_err(LoadError::refused)?;
        let has_archive = genomdb_loader::archiving::take_over_archive(database, &archive)?;
        if has_archive {
            let cleaned = genomdb_loader::archiving::clean_archives(database)?;
            warnings.extend(cleaned.value.into_iter().chain(cleaned.warnings));
        } else if backup.is_none() && !has_publication {
            return Err(LoadError::Refused {
                reason: format!("{} has no backup, no archive and no publication", target.address()),
            });
        }
        Ok(Warned::new(TakenOver { backup, has_archive, has_publication }, warnings))
    }

    /// As [`Node::restore_with_warnings`]; the warnings go to the log.
    ///
    /// # Errors
    ///
    /// As [`Node::restore_with_warnings`].
    pub fn restore(
        &self,
        target: &Arc<Target>,
        request: &RestoreRequest,
        watch: Watch<'_>,
    ) -> Result<BackupInfo, LoadError> {
        self.restore_with_warnings(target, request, watch).map(|restored| restored.logged().0)
    }

    /// Restores a backup, or one table of it; returns its summary, and false if the database had it already. Blocks.
    ///
    /// # Errors
    ///
    /// If a name is taken, a file is damaged, or the storage or the target fails; the same call then goes on.
    pub fn restore_with_warnings(
        &self,
        target: &Arc<Target>,
        request: &RestoreRequest,
        watch: Watch<'_>,
    ) -> Result<Warned<(BackupInfo, bool)>, LoadError> {
        let (mut restored, erasures) = genomdb_loader::backup::restore_for_erasures(
            self.database(),
            target,
            (request, &self.loader_config()),
            watch,
        )?;
        if !erasures.is_empty() {
            let table = request.table.as_ref().map(|table| request.rename.as_ref().unwrap_or(table));
            restored.warnings.extend(self.erase_again((&erasures, "this backup"), table, watch.cancel)?);
        }
        crate::catalog::value_indexes::update((self.executor(), self.database()), &|_| true, watch.cancel);
        Ok(restored)
    }

    /// Applies the erasures that came after a state of the database to one of its tables, or to all; returns the warnings.
    fn erase_again(
        &self,
        (erasures, since): (&Erasures, &str),
        table: Option<&(String, String)>,
        cancel: &CancelToken,
    ) -> Result<Vec<String>, LoadError> {
        let eraser = Eraser::of(self);
        let is_restored = |own: &TableEntry| {
            table.is_none_or(|(dataset, name)| own.dataset == *dataset && own.name == *name)
        };
        let census = eraser.newest_census(is_restored, cancel)?;
        let found = eraser.complete(erasures, &census, is_restored, cancel)?;
        let mut warnings = Vec::new();
        if !found.is_empty() {
            let tables = listed(found.iter().map(|found| name_of(&found.table)));
            warnings.push(format!("samples that were erased after {since} were erased again from {tables}"));
        }
        let given = erasures.given_names(&census);
        for table in &census {
            let warning = namesake_warning(erasures.unreported_namesakes(table, &given));
            warnings.extend(warning.map(|warning| format!("`{}`: {warning}", name_of(&table.table))));
        }
        warnings.push(format!(
            "samples were erased after {since}; its snapshots, sample sheets, derived tables, and rejected records without \
             their table may have them"
        ));
        // The history of the other tables is not for a restore to end.
        match table {
            Some(_) => {
                warnings.extend((!found.is_empty()).then(|| "the history has them until VACUUM".to_owned()))
            }
            None => warnings.extend(
                purge(&eraser, Some(erasures), cancel)?
                    .into_warnings()
                    .unwrap_or_else(|error| vec![error.to_string()]),
            ),
        }
        Ok(warnings)
    }

    /// As [`Node::check_sources`]; the warnings go to the log.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read.
    pub fn incomplete_sources(&self) -> Result<Vec<String>, LoadError> {
        self.check_sources().map(Warned::logged)
    }

    /// Reads every stored value of every table. Returns a line for each source that lacks one, and a warning for each
    /// whose archive cannot be reached. Blocks.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read.
    pub fn check_sources(&self) -> Result<Warned<Vec<String>>, LoadError> {
        let mut found = Warned::<Vec<_>>::default();
        for table in &read_catalog(self.database())?.tables {
            let archived = archives(self.database(), table.id)?;
            for source in &table.sources {
                let Err(error) = check_source(self.database(), table, source) else { continue };
                let is_unreachable = archived.contains_key(&source.id)
                    && matches!(&error, LoadError::Storage(StorageError::Io { source, .. }) if source.kind() != io::ErrorKind::NotFound);
                let lines = if is_unreachable { &mut found.warnings } else { &mut found.value };
                lines
                    .push(format!("source '{}' of `{}.{}`: {error}", source.name, table.dataset, table.name));
            }
        }
        Ok(found)
    }

    /// Discards what the store has noted by the numbers of sources, which a recovered catalog may give out again. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage fails.
    pub fn finish_recovery(&self) -> Result<(), StorageError> {
        genomdb_loader::backup::forget_packs(self.database())
    }
}

/// Returns a line for each thing that queries read, and that no backup has.
fn omissions(catalog: &Catalog) -> Vec<String> {
    let attached = |own: &Attachment| {
        format!("the backup does not have the tables of the attached dataset `{}`", own.name)
    };
    let mut lines = Vec::from_iter(catalog.lifecycle.attachments.iter().map(attached));
    lines.extend(catalog.tables.iter().filter(|table| table.is_linked()).map(|table| {
        format!(
            "the backup does not have the linked files of `{}`",
            TableName::new(Some(&table.dataset), &table.name)
        )
    }));
    for view in catalog.named_queries() {
        let view = TableName::new(Some(&view.dataset), &view.name);
        let reader = view.written();
        for relation in Relation::named_by_view(catalog, &view) {
            let name = relation.name();
            let omitted = match (&relation, name.moment()) {
                (Relation::File(..), _) => format!("the file '{}'", redacted(&name.name)),
                (_, Some((_, Moment::Version(_) | Moment::Timestamp(_)))) => name.written(),
                _ => continue,
            };
            lines.push(format!("the backup does not have {omitted}, which `{reader}` reads"));
        }
    }
    lines
}
