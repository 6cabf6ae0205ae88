//! The files from which the records of a query come: their headers, contigs and samples.

use std::collections::BTreeSet;

use genomdb_formats::UsedNames;
use genomdb_genome::{
    ContigId, Contigs,
    schema::variant::{field_id, fields},
    variant::Section,
};
use genomdb_grammar::ast::Query;
use genomdb_layout::catalog::{Catalog, SourceEntry, SourceSummary, TableEntry, TableKind};
use genomdb_loader::{LoadError, used_names};
use genomdb_planner::{FILES, TableName};

use crate::{Context, Node, QueryError, blocking::ended, catalog::Pin};

/// The files of the table whose records a query selects.
pub(super) struct Origins {
    /// The contigs of the table.
    pub(super) contigs: Contigs,
    pub(super) files: Vec<Origin>,
    /// Whether the table gives its records in the order of their places.
    pub(super) is_sorted: bool,
    /// The dataset and the name of the table, if it is stored.
    pub(super) table: Option<(String, String)>,
    /// The names that a BCF must define.
    pub(super) used: UsedNames,
}

/// One of these files.
pub(super) struct Origin {
    pub(super) summary: SourceSummary,
    pub(super) header: Vec<u8>,
    /// The contigs of the header, in its order, by their numbers in the table.
    pub(super) listed: Vec<ContigId>,
    /// The contigs of the table with their names in this file.
    pub(super) contigs: Contigs,
}

impl Origins {
    /// Finds the files of each table of a kind that a query reads.
    pub(super) async fn all_of(
        context: &Context<'_>,
        catalog: &Catalog,
        (query, text): (&Query, &str),
        kind: TableKind,
    ) -> Result<Vec<Self>, QueryError> {
        let mut found = Vec::new();
        for name in TableName::read_by(catalog, query, text) {
            if name.dataset == FILES {
                found.extend(Self::in_place(context, name.name, kind).await?);
            } else if let Some(table) =
                catalog.table(&name.dataset, &name.name).filter(|table| table.kind == kind)
            {
                found.push(Self::stored(context.node, table).await?);
            }
        }
        Ok(found)
    }

    async fn stored(node: &Node, table: &TableEntry) -> Result<Self, QueryError> {
        let mut files = Vec::with_capacity(table.sources.len());
        for summary in &table.sources {
            let keys = summary.entry_keys(table.id).into_iter().map(|key| key.to_bytes().into()).collect();
            let pieces: Vec<_> = node.storage().batch_get(keys).await?.into_iter().flatten().collect();
            let entry = SourceEntry::from_bytes(&pieces.concat())?;
            let (contigs, summary) = (entry.contigs_as_named(&table.contigs), summary.clone());
            files.push(Origin { summary, header: entry.header, listed: entry.contigs, contigs });
        }
        let name = (table.dataset.clone(), table.name.clone());
        Ok(Self {
            contigs: table.contigs.clone(),
            files,
            is_sorted: true,
            table: Some(name),
            used: UsedNames::default(),
        })
    }

    /// Opens files that are read where they lie; `None` if they are of another kind.
    async fn in_place(
        context: &Context<'_>,
        address: String,
        kind: TableKind,
    ) -> Result<Option<Self>, QueryError> {
        let executor = context.session.executor_for(&context.registration);
        let work = tokio::task::spawn_blocking(move || {
            let table = executor.open_files(&address)?;
            let (entry, _) = table.entry();
            if entry.kind != kind {
                return Ok(None);
            }
            let listed: Vec<_> = entry.contigs.ids().collect();
            let files = table.headers().into_iter().zip(&entry.sources);
            let files = files.map(|(header, summary)| Origin {
                summary: summary.clone(),
                header,
                listed: listed.clone(),
                contigs: entry.contigs.clone(),
            });
            let files: Vec<_> = files.collect();
            let is_sorted = |file: &Origin| kind != TableKind::Alignments || is_by_place(&file.header);
            // Several files come one after the other.
            let is_sorted = files.len() == 1 && files.iter().all(is_sorted);
            let names = |section| {
                fields(&entry.schema, section).iter().map(|field| field_id(field.name()).to_owned()).collect()
            };
            let used = match kind {
                TableKind::Variants => UsedNames {
                    info: names(Section::Info),
                    format: names(Section::Format),
                    ..UsedNames::default()
                },
                _ => UsedNames::default(),
            };
            Ok(Some(Self { contigs: entry.contigs.clone(), files, is_sorted, table: None, used }))
        });
        ended(work).await.unwrap_or(Ok(None))
    }

    /// Looks for the names that a BCF must define: the headers of loaded files may lack some.
    pub(super) async fn find_names(&mut self, node: &Node, pin: &Pin) -> Result<(), QueryError> {
        let Some(table) = self.table.clone() else { return Ok(()) };
        let sources: Vec<_> = self.files.iter().map(|file| file.summary.name.clone()).collect();
        let (storage, pin) = (node.storage().clone(), pin.clone());
        let work = tokio::task::spawn_blocking(move || {
            let mut all = UsedNames::default();
            for source in sources {
                let place = (table.0.as_str(), table.1.as_str(), source.as_str());
                let UsedNames { filters, info, format } = used_names(&storage, pin.catalog(), place)?;
                all.filters.extend(filters);
                all.info.extend(info);
                all.format.extend(format);
            }
            Ok::<_, LoadError>(all)
        });
        self.used = ended(work).await.unwrap_or_else(|| Ok(UsedNames::default()))?;
        Ok(())
    }

    /// Leaves out the files that are not `wanted`.
    pub(super) fn retain(&mut self, wanted: &BTreeSet<String>) {
        self.files.retain(|file| wanted.contains(&file.summary.name));
    }
}

/// Tells whether the header of alignments says that they are in the order of their places.
fn is_by_place(header: &[u8]) -> bool {
    let first = header.split(|byte| *byte == b'\n').next().unwrap_or_default();
    first.split(|byte| *byte == b'\t').any(|field| field == b"SO:coordinate")
}
