//! Gives the samples of a new file their ids, and looks for erased people among them (ERASE-2).
//!
//! All other rows bring their ids, which each commit of the catalog checks.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use genomdb_formats::{FormatWarning, RecordLocation};
use genomdb_layout::{
    catalog::{
        Catalog, SourceSummary, TableKind,
        people::{Listed, SampleId},
    },
    key::{SourceId, TableId},
};

use super::{
    listed,
    names::{Predecessor, rename_in, swapped},
};
use crate::{
    Database, Erasures, LoadError, StoredHeader,
    catalog::{names::name_taken, source_numbered},
    random::random,
    stored::has_samples,
};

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
    pub(crate) warnings: Vec<FormatWarning>,
    /// Whether a sample has kept a name that the replaced source gave it.
    pub(crate) has_pseudonyms: bool,
}

impl Admitted {
    /// Returns the warnings of one of several files. The name that it wanted may have been `taken`.
    pub(crate) fn lines(self, file: &str, taken: Option<&str>) -> impl Iterator<Item = String> {
        let reasons = self.warnings.into_iter().map(|warning| warning.reason).chain(taken.map(name_taken));
        reasons.map(move |reason| format!("{file}: {reason}"))
    }
}

pub(crate) fn warning(kind: &'static str, reason: String) -> FormatWarning {
    FormatWarning { kind, first: RecordLocation::Header(None), reason, count: 1 }
}

/// Returns the warning for stored samples that have or had a name of an erased person, unless there are none.
pub fn namesake_warning(names: impl IntoIterator<Item = impl AsRef<str>>) -> Option<String> {
    let names = BTreeSet::from_iter(names.into_iter().map(|name| format!("'{}'", name.as_ref())));
    let shown = listed(&names);
    match names.len() {
        0 => None,
        1 => Some(format!(
            "sample {shown} was erased from this database, and is stored again; ERASE SAMPLE removes it, unless it is another \
             person of that name"
        )),
        _ => Some(format!(
            "each of the samples {shown} was erased from this database, and is stored again; ERASE SAMPLE removes them, \
             unless they are other people of these names"
        )),
    }
}

/// Gives the samples of a file their ids, and the names that they had in its predecessor. Refuses a file that was erased
/// from its table, and warns of other samples with a name of an erased person.
pub(crate) fn admit_file(
    database: &Database,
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
        None => erasures.insert(Erasures::read(database, catalog)?),
    };
    let header = StoredHeader::from_text(new.header.to_vec(), table.kind, source);
    let has_others = table.sources.len() > 1 || new.predecessor.is_some();
    if !new.is_forced && erasures.has_file((table, has_others), source, header.samples()) {
        return Err(LoadError::erased_file(new.file, &table.name));
    }
    let (mut source, mut admitted) = (source.clone(), Admitted::default());
    let mut ids = catalog.people().ids(&source, header.samples()).to_vec();
    let erased = source.samples.iter().zip(header.samples()).zip(&ids).filter(|((name, in_file), id)| {
        let has_name = || erasures.knows_name(name) || erasures.knows_in(&source, in_file);
        erasures.has_id(**id) || has_name() && !erasures.has_reported(**id)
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
