//! Linked files as a table of the executor. They are read with the rights of the process, as archives are.

use std::{collections::BTreeSet, sync::Arc};

use datafusion::common::Result;
use genomdb_executor::{FileParts, FileTable, OpenLinked};
use genomdb_genome::RegionSet;
use genomdb_layout::{block::Field, catalog::TableEntry, rows::KeepBlocks};
use genomdb_loader::{FileLocation, LinkedTable, LoadError};
use genomdb_planner::Warnings;

use super::{DataFiles, RemoteUrl, escaped, is_url, redacted, remote_url::Service, with_warnings};

impl DataFiles {
    /// Returns the files that an address to be linked names, each with its own address. Blocks.
    pub(crate) fn to_link(&self, address: &str) -> Result<Vec<(String, FileLocation)>, LoadError> {
        let refused = |error: &dyn ToString| LoadError::refused(error.to_string());
        let absolute = || std::path::absolute(address).map(|path| path.to_string_lossy().into_owned());
        let address =
            if is_url(address) { address.to_owned() } else { absolute().map_err(|error| refused(&error))? };
        match self.find(&address).map_err(|error| refused(&crate::QueryError::from(error)))?.as_slice() {
            [] => Err(LoadError::NoFile { name: redacted(&address) }),
            [place] if is_exact(&address) => Ok(vec![(address, place.clone())]),
            places => Ok(places.iter().map(|place| (address_of(place), place.clone())).collect()),
        }
    }

    /// Returns the function that gives an executor the files of linked tables.
    pub(crate) fn linked_tables(&self) -> OpenLinked {
        let (files, store) = (self.clone(), (self.database.clone(), self.config.clone()));
        let find: genomdb_loader::FindFile = Arc::new(move |address| {
            let found = files.to_link(address)?.into_iter().find(|(own, _)| own == address);
            found.map(|(_, place)| place).ok_or_else(|| LoadError::NoFile { name: redacted(address) })
        });
        OpenLinked::new(move |entry| {
            Arc::new(Linked(LinkedTable::in_database(entry, store.clone(), Arc::clone(&find))))
        })
    }
}

/// Whether an address names one file, and has parts that the name of the file lacks: a password, a signature, a version,
/// or escapes that a web server may tell from their characters.
fn is_exact(address: &str) -> bool {
    is_url(address)
        && RemoteUrl::parse(address).is_ok_and(|url| {
            (url.service == Service::Web || url.version().is_some() || redacted(address) != address)
                && !url.path.as_ref().contains('*')
        })
}

/// Returns the address under which a file is found again.
fn address_of(place: &FileLocation) -> String {
    let shown = place.address();
    let is_decoded = is_url(&shown) && !RemoteUrl::parse(&shown).is_ok_and(|url| url.to_string() == shown);
    if is_decoded { escaped(&shown) } else { shown }
}

#[derive(Debug)]
struct Linked(LinkedTable);

impl FileTable for Linked {
    fn entry(&self) -> (Arc<TableEntry>, bool) {
        (Arc::clone(self.0.entry()), true)
    }

    /// The store has them.
    fn headers(&self) -> Vec<Vec<u8>> {
        Vec::new()
    }

    fn surveyed(&self, _: Option<&RegionSet>) -> Result<Arc<TableEntry>> {
        Ok(self.entry().0)
    }

    fn reporting(&self, on_bytes: genomdb_loader::OnBytes) -> Option<Arc<dyn FileTable>> {
        Some(Arc::new(Self(self.0.reporting(on_bytes))))
    }

    fn access(&self, regions: Option<&RegionSet>) -> String {
        if regions.is_some() { "indexes of linked files" } else { "whole linked files" }.to_owned()
    }

    fn read(&self, fields: &BTreeSet<Field>, regions: Option<&RegionSet>) -> FileParts {
        self.read_sources(
            (0..self.0.entry().sources.len()).collect(),
            (fields, false),
            (regions, None),
            Warnings::default(),
        )
    }

    fn read_sources(
        &self,
        sources: Vec<usize>,
        fields: (&BTreeSet<Field>, bool),
        (regions, _): (Option<&RegionSet>, Option<KeepBlocks>),
        warnings: Warnings,
    ) -> FileParts {
        with_warnings(warnings, |warn| self.0.read_sources(sources, fields, regions, warn))
    }
}
