//! Looks for erased people among the samples that a change of the catalog brings (ERASE-2).
//!
//! A file is new data, which [`admit_file`] gives its ids. All other rows bring theirs, and [`check`] sees every commit.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use genomdb_formats::{Place, Slip};
use genomdb_layout::{
    catalog::{
        Catalog, SourceSummary, TableEntry, TableKind,
        people::{Listed, SampleId},
    },
    key::{SourceId, TableId},
};
use genomdb_storage::{Storage, WriteBatch};

use super::{
    has_samples,
    names::{Predecessor, rename_in, swapped},
};
use crate::{
    CancelToken, Config, Erasures, LoadError, StoredHeader, catalog::source_numbered, journal::lease::random,
    lifecycle::backup::is_staging, load::target::Target, rename_read_groups,
};

/// The most names in a warning.
const NAMES_MAX: usize = 50;

/// A file that has just become a source of a catalog.
pub(crate) struct NewFile<'a> {
    /// Its name in messages.
    pub(crate) file: &'a str,
    pub(crate) ids: (TableId, SourceId),
    pub(crate) header: &'a [u8],
    pub(crate) predecessor: Option<&'a Predecessor>,
    /// Whether the user has named its sample.
    pub(crate) is_named: bool,
    pub(crate) is_forced: bool,
}

/// The outcome of [`admit_file`].
#[derive(Debug, Default)]
pub(crate) struct Admitted {
    pub(crate) warnings: Vec<Slip>,
    /// Whether a sample has kept a name that the replaced source gave it.
    has_pseudonyms: bool,
}

impl Admitted {
    /// Gives the read groups of a visible source its pseudonym; returns all warnings.
    pub(crate) fn finish(mut self, target: &Target, config: &Config) -> Vec<Slip> {
        if self.has_pseudonyms {
            let is_new = |source: &SourceSummary| source.id == target.source;
            let renamed = rename_read_groups(
                &target.storage,
                (target.table, &is_new),
                &HashMap::new(),
                (config, &CancelToken::new()),
            );
            let reasons = renamed
                .unwrap_or_else(|error| vec![format!("its read groups keep the name in the file: {error}")]);
            self.warnings.extend(reasons.into_iter().map(|reason| warning("read groups", reason)));
        }
        self.warnings
    }
}

fn warning(kind: &'static str, reason: String) -> Slip {
    Slip { kind, first: Place::Header(None), reason, count: 1 }
}

/// Returns the warning for stored samples that have or had a name of an erased person, unless there are none.
pub fn namesake_warning(names: impl IntoIterator<Item = impl AsRef<str>>) -> Option<String> {
    let names = BTreeSet::from_iter(names.into_iter().map(|name| format!("'{}'", name.as_ref())));
    let shown = Vec::from_iter(names.iter().take(NAMES_MAX).map(String::as_str)).join(", ");
    let more =
        names.len().checked_sub(NAMES_MAX).filter(|more| *more > 0).map(|more| format!(" and {more} more"));
    match names.len() {
        0 => None,
        1 => Some(format!(
            "sample {shown} was erased from this database, and is stored again; ERASE SAMPLE removes it, unless it is another \
             person of that name"
        )),
        _ => Some(format!(
            "each of the samples {shown}{} was erased from this database, and is stored again; ERASE SAMPLE removes them, \
             unless they are other people of these names",
            more.unwrap_or_default()
        )),
    }
}

/// Gives the samples of a file their ids, and the names that they had in its predecessor. Refuses a file that was erased
/// from its table, and warns of other samples with a name of an erased person.
pub(crate) fn admit_file(
    storage: &Storage,
    catalog: &mut Catalog,
    erasures: &mut Option<Erasures>,
    new: &NewFile<'_>,
) -> Result<Admitted, LoadError> {
    let table = catalog.tables.iter().find(|table| table.id == new.ids.0).filter(|table| has_samples(table));
    let Some((table, source)) = table.zip(source_numbered(catalog, new.ids.0, new.ids.1)) else {
        return Ok(Admitted::default());
    };
    let erasures = match erasures {
        Some(erasures) => erasures,
        None => erasures.insert(Erasures::read(storage, catalog)?),
    };
    let header = StoredHeader::of_text(new.header.to_vec(), table.kind, source);
    let has_others = table.sources.len() > 1 || new.predecessor.is_some();
    if !new.is_forced && erasures.has_file((table, has_others), source, header.samples()) {
        return Err(LoadError::erased_file(new.file, &table.name));
    }
    let (mut source, mut admitted) = (source.clone(), Admitted::default());
    let mut ids = catalog.people().ids(&source, header.samples()).to_vec();
    let erased = source.samples.iter().zip(header.samples()).zip(&ids).filter(|((name, in_file), id)| {
        erasures.has_id(**id) || erasures.knows_name(name) || erasures.knows_in(&source, in_file)
    });
    let reason = namesake_warning(erased.map(|((name, _), _)| name));
    admitted.warnings.extend(reason.map(|reason| warning("erased samples", reason)));
    // The erasure is not to find what the user has stored again.
    ids.iter_mut().filter(|id| erasures.has_id(**id)).for_each(|id| *id = SampleId(random()));
    if let Some(old) = new.predecessor {
        succeed((catalog, table.kind), (old, new), (&mut source, &header, &mut ids), &mut admitted)?;
    }
    if *catalog.people().ids(&source, &source.samples) != ids {
        catalog.people_mut().sources.insert(source.id, Listed::new(ids));
    }
    let tables = catalog.tables.iter_mut().filter(|table| table.id == new.ids.0);
    let own = tables.flat_map(|table| Arc::make_mut(table).sources.iter_mut().rev());
    own.filter(|own| own.id == new.ids.1).take(1).for_each(|own| own.clone_from(&source));
    Ok(admitted)
}

/// Gives a source the ids and the names of the samples that it continues.
fn succeed(
    (catalog, kind): (&Catalog, TableKind),
    (old, new): (&Predecessor, &NewFile<'_>),
    (source, header, ids): (&mut SourceSummary, &StoredHeader, &mut Vec<SampleId>),
    admitted: &mut Admitted,
) -> Result<(), LoadError> {
    if let Some((name, id)) =
        old.only_sample().filter(|_| source.samples.is_empty() && kind == TableKind::Alignments)
    {
        (source.samples, *ids) = (vec![name.clone()], vec![id]);
        return Ok(());
    }
    let (mut names, mut continued) = (HashMap::new(), Vec::new());
    for ((name, id), old) in
        source.samples.iter().zip(ids).zip(old.continued(catalog.people(), header.samples()))
    {
        let Some(old) = old.filter(|old| !new.is_named || old.name == name) else { continue };
        *id = old.id.unwrap_or(*id);
        if old.name != name {
            names.insert(name.clone(), old.name.to_owned());
            continued.push(old);
        }
    }
    rename_in(source, &names);
    let mut seen = HashSet::new();
    if let Some(name) = source.samples.iter().find(|name| !names.is_empty() && !seen.insert(*name)) {
        return Err(LoadError::refused(format!(
            "{}: two samples would have the name '{name}', since they keep the names that they have in the replaced \
             source; DROP SOURCE removes that, with its names",
            new.file
        )));
    }
    if let Some(name) = swapped(catalog.people(), &continued) {
        let reason = format!(
            "samples such as '{name}' stay swapped, as in the replaced source; if the new file has the right names, DROP \
             SOURCE it and load it again"
        );
        admitted.warnings.push(warning("swapped samples", reason));
    }
    admitted.has_pseudonyms = !names.is_empty();
    Ok(())
}

/// Returns the ids of a table, but for the sources that an earlier form of it has too.
fn ids_of(catalog: &Catalog, table: &TableEntry, earlier: Option<&TableEntry>) -> Vec<SampleId> {
    let (people, earlier) = (catalog.people(), earlier.filter(|_| has_samples(table)));
    let known =
        HashSet::<_>::from_iter(earlier.iter().flat_map(|table| &table.sources).map(|source| source.id));
    let sources = table.sources.iter().filter(|source| has_samples(table) && !known.contains(&source.id));
    let mut ids = Vec::from_iter(sources.flat_map(|source| people.ids(source, &source.samples).to_vec()));
    ids.extend(people.rosters.get(&table.id).iter().flat_map(|roster| roster.ids.iter()).map(|(_, id)| *id));
    ids
}

/// The erased ids that a change brings into a table.
pub(crate) struct Arrival {
    pub(crate) table: Arc<TableEntry>,
    ids: Vec<SampleId>,
    is_restored: bool,
}

/// Returns the tables that get erased ids. A table that an unfinished erasure has yet to reach may keep those that it has.
pub(crate) fn erased_arrivals(
    storage: &Storage,
    before: &Catalog,
    next: &Catalog,
) -> Result<Vec<Arrival>, LoadError> {
    let mut arrivals = Vec::new();
    let earlier = HashMap::<_, _>::from_iter(before.tables.iter().map(|table| (table.id, table)));
    for table in next.tables.iter().filter(|table| !is_staging(table)) {
        let [had_roster, roster] = [before, next].map(|catalog| catalog.people().rosters.get(&table.id));
        let old = earlier.get(&table.id).copied();
        let is_same =
            old.is_some_and(|old| Arc::ptr_eq(old, table) || !has_samples(table) && !is_staging(old));
        if !is_same || roster != had_roster {
            let is_restored = old.is_some_and(|old| is_staging(old));
            let ids = ids_of(next, table, old.filter(|_| !is_restored).map(|old| &**old));
            arrivals.extend((!ids.is_empty()).then(|| Arrival {
                table: Arc::clone(table),
                ids,
                is_restored,
            }));
        }
    }
    if arrivals.is_empty() {
        return Ok(arrivals);
    }
    let has_records = next.people().erasures > 0;
    let erasures = if has_records { Erasures::read(storage, next)? } else { Erasures::new(next) };
    arrivals.retain_mut(|Arrival { table, ids, is_restored }| {
        ids.retain(|id| erasures.has_id(*id));
        if let Some(old) = earlier.get(&table.id).filter(|_| !ids.is_empty() && !*is_restored) {
            let had = HashSet::<_>::from_iter(ids_of(before, old, None));
            ids.retain(|id| !had.contains(id));
        }
        !ids.is_empty()
    });
    Ok(arrivals)
}

/// Refuses rows with erased ids; a transaction removes them before it commits. A restore copies whole sources, so its
/// commit makes their erasures unfinished again, and the restore or VACUUM completes them.
pub(crate) fn check(
    storage: &Storage,
    (before, next): (&Catalog, &Catalog),
    writes: &mut WriteBatch,
) -> Result<(), LoadError> {
    for Arrival { table, ids, is_restored } in erased_arrivals(storage, before, next)? {
        if !is_restored {
            return Err(LoadError::refused(format!(
                "`{}` would get back a sample that was erased",
                table.name
            )));
        }
        Erasures::read(storage, next)?.reopen(&ids, writes);
    }
    Ok(())
}
