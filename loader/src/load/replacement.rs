//! Sources of variants give way to changed copies, in one transaction.

use genomdb_formats::{ReadOptions, VariantCodec};
use genomdb_layout::{
    catalog::{Catalog, SourceSummary, TableEntry},
    key::{SourceId, TableId},
};
use genomdb_storage::{Storage, TempFile};

use super::{Job, LoadSettings};
use crate::{
    CancelToken, Config, Garbage, LoadError,
    catalog::{change_together, settled, source_numbered},
    lifecycle::leftovers,
    load::{input::Input, progress::Reporter, publish::Finished},
};

/// A source, and the VCF that takes its place, if one does.
type Change<'a> = (&'a SourceSummary, Option<TempFile>);

/// Removes sources of a table. A file that stands for one gets its place, name, format and checksum. Blocks.
pub(crate) fn replace_sources(
    storage: &Storage,
    table: &TableEntry,
    changes: Vec<Change<'_>>,
    limits: (&Config, &CancelToken),
) -> Result<Garbage, LoadError> {
    let mut reserved = Vec::new();
    replace(storage, (table, changes), &mut reserved, limits).inspect_err(|error| {
        reserved.into_iter().for_each(|(table, source)| leftovers::undo(storage, table, source, error));
    })
}

fn replace(
    storage: &Storage,
    (table, changes): (&TableEntry, Vec<Change<'_>>),
    reserved: &mut Vec<(TableId, SourceId)>,
    (config, cancel): (&Config, &CancelToken),
) -> Result<Garbage, LoadError> {
    let mut loads = Vec::new();
    for (old, file) in changes {
        let load = file.map(|file| {
            let settings = LoadSettings::to_read(storage, config, ReadOptions::default(), None);
            let settings = LoadSettings {
                dataset: table.dataset.clone(),
                table: table.name.clone(),
                force: true,
                finds_contigs: true,
                ..settings
            };
            let input = Input::Temporary { name: old.name.clone(), file };
            let (mut job, reader) = Job::<VariantCodec>::prepare(
                storage,
                (input, settings),
                None,
                Reporter::new(&|_| ()),
                cancel,
            )?;
            reserved.push((job.target.table, job.target.source));
            job.write(reader).map(|(written, content, _)| (job, written, content))
        });
        loads.push((old, load.transpose()?));
    }
    cancel.check()?;
    let changed = change_together(storage, |catalog, transaction| {
        for (old, load) in &loads {
            let new = load.as_ref().map(|(job, written, content)| job.finished(written, content));
            new.as_ref().map(|new| new.add_to(catalog, transaction)).transpose()?;
            take_place(catalog, (table, old), new.as_ref())?;
        }
        Ok(())
    });
    let find = |catalog: &Catalog| {
        loads.iter().all(|(old, _)| source_numbered(catalog, table.id, old.id).is_none()).then_some(())
    };
    Ok(Garbage::new(storage, settled(storage, changed, find)?.0.version))
}

/// Removes a source, and moves the last one to its place if that is `new`.
fn take_place(
    catalog: &mut Catalog,
    (table, old): (&TableEntry, &SourceSummary),
    new: Option<&Finished<'_>>,
) -> Result<(), LoadError> {
    let changed = || LoadError::TableChanged { dataset: table.dataset.clone(), table: table.name.clone() };
    let entry = catalog
        .table_mut(&table.dataset, &table.name)
        .filter(|entry| entry.id == table.id)
        .ok_or_else(changed)?;
    let place = entry.sources.iter().position(|source| source == old).ok_or_else(changed)?;
    entry.remove_source(old.id);
    if let Some(new) = entry.sources.pop_if(|_| new.is_some()) {
        let (name, format) = (old.name.clone(), old.format.clone());
        entry.sources.insert(place, SourceSummary { name, format, checksum: old.checksum, ..new });
    }
    Ok(())
}
