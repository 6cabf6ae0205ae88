//! Sources of variants or alignments give way to changed copies, in one transaction.

use std::io::{self, Read};

use genomdb_formats::{AlignmentCodec, ReadOptions, VariantCodec};
use genomdb_layout::{
    catalog::{
        Catalog, ReadGroupEntry, SourceSummary, TableEntry, TableKind,
        people::{Listed, SampleId},
    },
    key::{SourceId, TableId},
};

use super::{Job, Load, LoadSettings, changed_copy, collect::Written, intake::Content, producer};
use crate::{
    CancelToken, Config, Database, ExportError, Garbage, LoadError,
    catalog::{change_together, settled, source_numbered},
    leftovers,
    load::{input::Input, kind::Kind},
    write::carry_over,
};

/// A source, and the copy that replaces it if one does.
type Change<'a> = (&'a SourceSummary, Option<(changed_copy::Request<'a>, Successor)>);

/// The samples of a changed copy as the table knows them; its header has the names that the file had.
pub(crate) struct Successor {
    pub(crate) samples: Vec<String>,
    pub(crate) ids: Vec<SampleId>,
    /// The read groups that it may have.
    pub(crate) read_groups: Vec<ReadGroupEntry>,
}

/// Removes sources of a table. A copy of one gets its index, name, format, checksum and archive. Also returns the number of
/// alleles that the copies lack. Blocks.
pub(crate) fn replace_sources(
    database: &Database,
    table: &TableEntry,
    changes: Vec<Change<'_>>,
    limits: (&Config, &CancelToken),
) -> Result<(u64, Garbage), LoadError> {
    let mut reserved = Vec::new();
    let replace =
        if table.kind == TableKind::Alignments { replace::<AlignmentCodec> } else { replace::<VariantCodec> };
    replace(database, (table, changes), &mut reserved, limits).inspect_err(|error| {
        reserved.into_iter().for_each(|(table, source)| leftovers::undo(database, table, source, error));
    })
}

fn replace<K: Kind>(
    database: &Database,
    (table, changes): (&TableEntry, Vec<Change<'_>>),
    reserved: &mut Vec<(TableId, SourceId)>,
    (config, cancel): (&Config, &CancelToken),
) -> Result<(u64, Garbage), LoadError> {
    let (mut loads, mut alleles) = (Vec::new(), 0);
    for (old, copy) in changes {
        let load = copy.map(|(copy, successor)| {
            let (removed, loaded) = producer::pipe(
                |file| copy.write(file, cancel),
                |file| load_copy::<K>(database, (table, old), file, reserved, (config, cancel)),
            );
            // Each side fails when the other one has failed.
            alleles += match removed {
                Err(ExportError::Write(error)) if error.kind() == io::ErrorKind::BrokenPipe => 0,
                Err(ExportError::Write(error)) => {
                    return Err(LoadError::refused(format!("'{}' cannot be copied: {error}", old.name)));
                }
                Err(ExportError::Read(error)) => return Err(error),
                Ok(removed) => removed,
            };
            let (job, written, content) = loaded?;
            Ok((job, written, content, successor))
        });
        loads.push((old, load.transpose()?));
    }
    cancel.check()?;
    let copies = loads.iter().filter_map(|(old, load)| Some((old.id, load.as_ref()?.0.target.source)));
    let archives = carry_over(database, table.id, copies)?;
    let changed = change_together(database, |catalog, transaction| {
        transaction.batch.append(archives.clone());
        for (old, load) in &loads {
            let new = load.as_ref().map(|(job, written, content, _)| job.finished(written, content));
            new.as_ref().map(|new| new.add_to(catalog, transaction)).transpose()?;
            substitute(catalog, (table, old), load.as_ref().map(|(.., successor)| successor))?;
        }
        Ok(())
    });
    let find = |catalog: &Catalog| {
        loads.iter().all(|(old, _)| source_numbered(catalog, table.id, old.id).is_none()).then_some(())
    };
    Ok((alleles, Garbage::new(database, settled(database, changed, find)?.0.version)))
}

/// Writes the blocks of the copy of a source, and notes its numbers among the `reserved`.
fn load_copy<'c, K: Kind>(
    database: &'c Database,
    (table, old): (&TableEntry, &SourceSummary),
    file: Box<dyn Read + Send>,
    reserved: &mut Vec<(TableId, SourceId)>,
    (config, cancel): (&Config, &'c CancelToken),
) -> Result<(Job<'c, K>, Written, Content), LoadError> {
    let settings = LoadSettings::to_read(database, config, ReadOptions::default(), None);
    let settings =
        LoadSettings { dataset: table.dataset.clone(), table: table.name.clone(), force: true, ..settings };
    let input = Input::of_own_pipe(&old.name, file, &config.spill_folder);
    let (mut job, reader) = Job::<K>::prepare(Load::silent(database, input, settings, cancel), None)?;
    job.target.follows_rule = false;
    let written = job.write(reader);
    reserved.push((job.target.table, job.target.source));
    written.map(|(written, content, _)| (job, written, content))
}

/// Removes a source, and moves the last one to its index if that is its `successor`.
fn substitute(
    catalog: &mut Catalog,
    (table, old): (&TableEntry, &SourceSummary),
    successor: Option<&Successor>,
) -> Result<(), LoadError> {
    let changed = || LoadError::TableChanged { dataset: table.dataset.clone(), table: table.name.clone() };
    let entry = catalog
        .table_mut(&table.dataset, &table.name)
        .filter(|entry| entry.id == table.id)
        .ok_or_else(changed)?;
    let index = entry.sources.iter().position(|source| source == old).ok_or_else(changed)?;
    entry.remove_source(old.id);
    if let Some((mut new, successor)) = entry.sources.pop_if(|_| successor.is_some()).zip(successor) {
        let (id, name, format) = (new.id, old.name.clone(), old.format.clone());
        new.samples.clone_from(&successor.samples);
        for group in &mut new.read_groups {
            group.sample = successor
                .read_groups
                .iter()
                .find(|own| own.id == group.id)
                .and_then(|own| own.sample.clone());
        }
        let new = SourceSummary { name, format, checksum: old.checksum, ..new };
        let follows_from_names =
            new.samples.iter().map(|name| SampleId::in_file(&new, name)).eq(successor.ids.iter().copied());
        entry.sources.insert(index, new);
        if !follows_from_names || catalog.people().sources.contains_key(&old.id) {
            catalog.people_mut().sources.insert(id, Listed::new(successor.ids.clone()));
        }
    }
    Ok(())
}
