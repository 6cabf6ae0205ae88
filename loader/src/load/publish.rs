//! Makes a load visible: one transaction on the catalog, which also ends its journal.

use std::collections::HashSet;

use genomdb_formats::{Format, Header};
use genomdb_genome::{
    Contigs,
    alignment::tag::{TagKey, TagType},
};
use genomdb_layout::catalog::{Catalog, MergedContigs, ReadGroupEntry, SourceSummary, TableEntry, TableKind};
use genomdb_storage::Transaction;

use crate::{
    Database, LoadError,
    catalog::{
        change_together,
        names::{free_name, is_free},
        settled, source_numbered,
    },
    clock::now_ms,
    ingest::Unpublished,
    load::{collect::Written, fields, reserve::Destination},
    people::admission::{Admitted, NewFile, admit_file},
    write::{replaced::Replaced, reservation::Reservation},
};

/// A load that is written, but not visible.
#[derive(Clone)]
pub(crate) struct Finished<'a> {
    pub(crate) to: Destination<'a>,
    pub(crate) reservation: &'a Reservation,
    pub(crate) contigs: &'a MergedContigs,
    pub(crate) header: &'a Header,
    /// The contigs of the file, as the table calls them.
    pub(crate) named: &'a Contigs,
    pub(crate) format: Format,
    pub(crate) written: &'a Written,
    pub(crate) replaced: Option<&'a Replaced>,
    pub(crate) checksum: u128,
    pub(crate) force: bool,
    /// The name that the user gave.
    pub(crate) name: Option<&'a str>,
    /// The name that the source gets if the user gave none.
    pub(crate) default_name: String,
    pub(crate) sample: Option<&'a str>,
}

/// Makes a load visible, with the rows that it rejected; returns the name of its source, and how its samples were admitted.
///
/// LOAD-1: this one transaction makes the load visible, and all values that it names are written before.
pub(crate) fn publish(
    database: &Database,
    load: &Finished<'_>,
    rejected: Option<&Unpublished<'_>>,
) -> Result<(String, Admitted), LoadError> {
    let (Reservation { table, source, .. }, mut admitted) = (load.reservation, Admitted::default());
    let changed = change_together(database, |catalog, transaction| {
        if let Some(rows) = rejected {
            rows.add_to(catalog, transaction)?;
        }
        let predecessor =
            load.replaced.map(|replaced| replaced.predecessor(database, catalog)).transpose()?.flatten();
        load.replaced.inspect(|replaced| replaced.remove(catalog));
        let name = load.add_to(catalog, transaction)?;
        let file = NewFile {
            file: load.to.file,
            ids: (*table, *source),
            header: &load.header.text,
            predecessor: predecessor.as_ref(),
            is_named: load.sample.is_some(),
            is_forced: load.force,
        };
        admitted = admit_file(database, catalog, &mut None, &file)?;
        Ok(name)
    });
    let find = |catalog: &Catalog| Some(source_numbered(catalog, *table, *source)?.name.clone());
    let (_, name) = settled(database, changed, find)?;
    Ok((name, admitted))
}

/// Returns the samples and the read groups of a file; `sample` is the name that the user gave to its only sample.
pub(crate) fn samples(
    header: &Header,
    kind: TableKind,
    sample: Option<&str>,
) -> (Vec<String>, Vec<ReadGroupEntry>) {
    let named = |found: Option<&str>| sample.or(found).map(str::to_owned);
    // A read group without an ID has no reads; of several with the same ID, the first counts.
    let mut ids = HashSet::new();
    let groups = header.read_groups.iter();
    let read_groups: Vec<_> = groups
        .filter(|group| !group.id.is_empty() && ids.insert(group.id.as_str()))
        .map(|group| ReadGroupEntry { id: group.id.clone(), sample: named(group.sample.as_deref()) })
        .collect();
    // Calls are found by the index of their sample, of which no other may appear here.
    if kind == TableKind::Variants && (sample.is_none() || header.samples.is_empty()) {
        return (header.samples.clone(), read_groups);
    }
    let mut samples: Vec<String> = sample.map(str::to_owned).into_iter().collect();
    let mut known: HashSet<&str> = sample.into_iter().collect();
    let others = read_groups.iter().filter_map(|group| group.sample.as_deref());
    samples.extend(others.filter(|sample| known.insert(sample)).map(str::to_owned));
    (samples, read_groups)
}

impl Finished<'_> {
    /// Returns the name that the load's source would get in a catalog.
    pub(crate) fn name_in(&self, catalog: &Catalog) -> Result<String, LoadError> {
        match self.to.find(catalog)? {
            Some(table) => self.source_name(table),
            None => Ok(self.name.unwrap_or(&self.default_name).to_owned()),
        }
    }

    /// Adds the source to its table and ends its journal; returns its name.
    pub(crate) fn add_to(
        &self,
        catalog: &mut Catalog,
        transaction: &mut Transaction,
    ) -> Result<String, LoadError> {
        self.reservation.end_journal(self.written.journal_parts, transaction);
        let table = self.reservation.table_in(catalog, self.to, (self.named, self.contigs))?;
        if !self.force {
            self.to.expect_new(table, self.checksum)?;
        }
        let name = self.source_name(table)?;
        table.merge_tags(self.seen());
        if self.to.kind == TableKind::Variants {
            table.merge_fields_of(
                self.reservation.source,
                &fields::fields(self.header, &self.written.fields_seen),
            );
        }
        table.sources.push(self.summary(&name));
        catalog.note_index(self.reservation.source, self.written.index.summary());
        Ok(name)
    }

    fn seen(&self) -> impl Iterator<Item = (TagKey, TagType)> + '_ {
        self.written.tags_seen.iter().copied()
    }

    /// Returns the user's name if it is free; the file's otherwise, with a number where needed.
    fn source_name(&self, table: &TableEntry) -> Result<String, LoadError> {
        match self.name {
            Some(name) if is_free(table, name) => Ok(name.to_owned()),
            Some(name) => Err(LoadError::NameTaken {
                dataset: self.to.dataset.to_owned(),
                table: self.to.table.to_owned(),
                name: name.to_owned(),
            }),
            None => Ok(free_name(table, &self.default_name)),
        }
    }

    fn summary(&self, name: &str) -> SourceSummary {
        let (samples, read_groups) = samples(self.header, self.to.kind, self.sample);
        self.written.described(SourceSummary {
            id: self.reservation.source,
            name: name.to_owned(),
            format: self.format.to_string(),
            records: 0,
            bytes: 0,
            loaded_at_ms: now_ms(),
            checksum: self.checksum,
            index_root_bytes: 0,
            entry_bytes: 0,
            samples,
            read_groups,
        })
    }
}
