//! The files from which the records of a query come: their headers, contigs and samples.

use std::{
    collections::{BTreeSet, HashMap},
    path::PathBuf,
};

use genomdb_formats::{
    Format, OpenOptions, ReadOptions, Source, Survey, UsedNames, missing_definitions, with_contig_names,
};
use genomdb_genome::{
    Contig, ContigId, Contigs,
    feature::FeatureFormat,
    notes::Note,
    schema::variant::{field_id, fields},
    variant::Section,
};
use genomdb_layout::catalog::{Catalog, SourceSummary, TableEntry, TableKind};
use genomdb_loader::{LoadError, named_header_within, read::export::used_names};
use genomdb_planner::{FILES, TableName};

use super::{refused, seen::Seen};
use crate::{Context, Node, QueryError, catalog::Pin, runtime::blocking::ended};

/// The files of the tables whose records a query selects.
#[derive(Default)]
pub(super) struct Origins {
    /// The table, if there is only one.
    pub(super) table: Option<TableEntry>,
    /// The contigs of the tables.
    pub(super) contigs: Contigs,
    pub(super) files: Vec<Origin>,
    /// Whether a plain scan gives the records in an order that may be kept.
    pub(super) has_one_order: bool,
    /// Whether that order is by coordinates.
    pub(super) is_sorted: bool,
    /// Whether a file is queried directly, and no index proves its order.
    pub(super) lacks_index: bool,
    /// The names that a BCF must define.
    pub(super) used: UsedNames,
    /// A header line for each field of variants that no header defines.
    pub(super) undefined: Vec<String>,
}

/// One of these files.
pub(super) struct Origin {
    /// The table, if the file was loaded.
    pub(super) table: Option<TableName>,
    pub(super) summary: SourceSummary,
    pub(super) header: Vec<u8>,
    /// The contigs of the header, in its order, by their numbers in the table.
    pub(super) listed: Vec<ContigId>,
    /// The contigs of the table with their names in this file.
    pub(super) contigs: Contigs,
}

impl Origin {
    pub(super) fn feature_format(&self) -> Option<FeatureFormat> {
        FeatureFormat::of_name(&self.summary.format)
    }

    pub(super) fn is_bed(&self) -> bool {
        self.feature_format().is_some_and(FeatureFormat::is_bed)
    }

    fn keep_lines(&mut self, is_kept: impl Fn(&[u8]) -> bool) {
        let lines = self.header.split_inclusive(|byte| *byte == b'\n');
        self.header = lines.filter(|line| is_kept(line)).flatten().copied().collect();
    }
}

fn starts_with_any(line: &[u8], keys: &[&str]) -> bool {
    keys.iter().any(|key| line.starts_with(key.as_bytes()))
}

/// Returns the fields of files whose records were not read.
fn declared_names(table: &TableEntry) -> UsedNames {
    let names = |section| {
        fields(&table.schema, section).iter().map(|field| field_id(field.name()).to_owned()).collect()
    };
    UsedNames { info: names(Section::Info), format: names(Section::Format), ..UsedNames::default() }
}

impl Origins {
    /// Finds the files of those tables that are of a kind.
    pub(super) async fn of(
        context: &Context<'_>,
        catalog: &Catalog,
        tables: BTreeSet<TableName>,
        kind: TableKind,
    ) -> Result<Self, QueryError> {
        let mut found = Vec::new();
        for name in tables {
            if name.dataset == FILES && catalog.unrestricted.is_none() {
                found.extend(Self::queried_directly(context, name.name, kind).await?);
            } else if let Some(table) = catalog
                .table(&name.dataset, &name.name)
                .or_else(|| catalog.table_of_calls(&name.dataset, &name.name))
                .filter(|table| table.kind == kind)
            {
                found.push(Self::stored(context.node, catalog, table).await?);
            }
        }
        for Self { table, files, undefined, .. } in found.iter_mut().filter(|_| kind == TableKind::Variants) {
            let headers = Vec::from_iter(files.iter().map(|file| file.header.as_slice()));
            undefined.extend(table.iter().flat_map(|table| missing_definitions(&headers, &table.schema)));
        }
        let mut found = found.into_iter();
        let first = found.next().unwrap_or_default();
        found.try_fold(first, Self::and)
    }

    async fn stored(node: &Node, catalog: &Catalog, table: &TableEntry) -> Result<Self, QueryError> {
        let pseudonyms = catalog.people().pseudonyms(table);
        let mut files = Vec::with_capacity(table.sources.len());
        for summary in &table.sources {
            let entry = node.source_entry(table, summary).await?;
            files.push(Origin {
                table: (!summary.is_linked()).then(|| TableName::new(Some(&table.dataset), &table.name)),
                summary: summary.clone(),
                header: named_header_within(&pseudonyms, table.kind, summary, &entry.header).into_owned(),
                contigs: entry.contigs_as_named(&table.contigs),
                listed: entry.contigs,
            });
        }
        Ok(Self {
            table: Some(table.clone()),
            contigs: table.contigs.clone(),
            // Linked files come one after the other.
            has_one_order: !table.is_linked() || files.len() == 1,
            files,
            is_sorted: true,
            lacks_index: false,
            used: if table.is_linked() { declared_names(table) } else { UsedNames::default() },
            undefined: Vec::new(),
        })
    }

    /// Opens files that a query names; `None` if they are of another kind.
    async fn queried_directly(
        context: &Context<'_>,
        address: String,
        kind: TableKind,
    ) -> Result<Option<Self>, QueryError> {
        let executor = context.session.executor_for(&context.registration);
        let work = tokio::task::spawn_blocking(move || {
            let table = executor.open_files(&address).or_else(|error| {
                address.strip_suffix("_calls").map_or(Err(error), |variants| executor.open_files(variants))
            })?;
            let ((entry, _), lacks_index) = (table.entry(), !table.is_indexed());
            if entry.kind != kind {
                return Ok(None);
            }
            let listed: Vec<_> = entry.contigs.ids().collect();
            let files = table.headers().into_iter().zip(&entry.sources);
            let files = files.map(|(header, summary)| Origin {
                table: None,
                summary: summary.clone(),
                header,
                listed: listed.clone(),
                contigs: entry.contigs.clone(),
            });
            let files: Vec<_> = files.collect();
            // Several files come one after the other.
            let has_one_order = files.len() == 1;
            let is_sorted =
                files.iter().all(|file| kind != TableKind::Alignments || is_by_coordinate(&file.header));
            let used = declared_names(&entry);
            let (table, contigs) = (Some(TableEntry::clone(&entry)), entry.contigs.clone());
            Ok(Some(Self {
                table,
                contigs,
                files,
                has_one_order,
                is_sorted,
                lacks_index,
                used,
                undefined: Vec::new(),
            }))
        });
        ended(work).await.unwrap_or(Ok(None))
    }

    /// Adds the files of another table.
    fn and(mut self, other: Self) -> Result<Self, QueryError> {
        for contig in other.contigs.iter() {
            self.add_contig(contig)?;
        }
        self.files.extend(other.files);
        for file in &mut self.files {
            (file.contigs, file.listed) = (self.contigs.clone(), self.contigs.ids().collect());
        }
        self.undefined.extend(other.undefined);
        self.used.info.extend(other.used.info);
        self.used.format.extend(other.used.format);
        Ok(Self { table: None, has_one_order: false, ..self })
    }

    /// Forgets the contigs, and all that headers say about their assembly.
    pub(super) fn forget_assembly(&mut self) {
        const KEYS: [&str; 8] = [
            "##contig=",
            "##reference=",
            "##assembly=",
            "##sequence-region",
            "##genome-build",
            "#!genome-",
            "@SQ",
            "browser position",
        ];
        self.contigs = Contigs::default();
        for file in &mut self.files {
            file.keep_lines(|line| !starts_with_any(line, &KEYS) && Note::Circular.of(line).is_none());
            (file.contigs, file.listed) = Default::default();
        }
    }

    /// Gives the contigs of variants the names that the rows have for them, if the query has renamed any. Those without
    /// rows go, since their new names are unknown. Otherwise, the headers get the names of the table if it `is_for_table`.
    pub(super) fn rename_contigs(&mut self, seen: &Seen, is_for_table: bool) -> Result<(), QueryError> {
        let known = |name: &str| {
            self.contigs.id(name).and_then(|id| self.contigs.get(id)).or_else(|| self.contigs.alias(name))
        };
        let pairs = Vec::from_iter(seen.contigs.in_order.iter().map(|new| {
            let mut old = seen
                .old_contigs
                .get(new)
                .unwrap_or(&BTreeSet::from([new.clone()]))
                .clone()
                .into_iter()
                .map(|name| known(&name));
            let first = old.next().flatten();
            // Contigs of different lengths under one name are another sequence.
            (
                new,
                first
                    .filter(|first| old.all(|other| other.is_some_and(|other| other.length == first.length))),
            )
        }));
        let is_renamed = pairs.iter().any(|(new, old)| old.is_some_and(|old| *old.name != ***new));
        if !is_renamed && !is_for_table {
            return Ok(());
        }
        let mut new_names = HashMap::<&str, Vec<String>>::new();
        for (new, old) in pairs.iter().filter_map(|(new, old)| Some((*new, (*old)?))) {
            new_names.entry(&old.name).or_default().push(new.clone());
        }
        for Origin { header, contigs, .. } in &mut self.files {
            *header = with_contig_names(header, |name| {
                let name = contigs.id(name).and_then(|id| self.contigs.get(id)).map_or(name, |own| &own.name);
                if is_renamed {
                    new_names.get(name).cloned().unwrap_or_default()
                } else {
                    vec![name.to_owned()]
                }
            });
        }
        if is_renamed {
            let new = pairs.iter().map(|(new, old)| Contig {
                name: new.as_str().into(),
                length: old.and_then(|old| old.length),
                md5: old.and_then(|old| old.md5.clone()),
            });
            self.contigs = Contigs::new(new).map_err(refused)?;
            for file in &mut self.files {
                (file.contigs, file.listed) = (self.contigs.clone(), self.contigs.ids().collect());
            }
        }
        Ok(())
    }

    /// Leaves one file that has neither the name nor the samples of any, but the definitions of the first.
    pub(super) fn keep_only_definitions(&mut self) {
        const KEYS: [&str; 9] = [
            "@HD",
            "@SQ",
            "##fileformat=",
            "##contig=",
            "##INFO=",
            "##FORMAT=",
            "##FILTER=",
            "##ALT=",
            "##gff-version",
        ];
        self.files.truncate(1);
        for file in &mut self.files {
            file.keep_lines(|line| starts_with_any(line, &KEYS));
            let SourceSummary { name, samples, read_groups, .. } = &mut file.summary;
            (*name, *samples, *read_groups) = ("empty".to_owned(), Vec::new(), Vec::new());
        }
    }

    /// Adds a contig, unless it is known.
    pub(super) fn add_contig(&mut self, contig: &Contig) -> Result<(), QueryError> {
        let Some(known) = self.contigs.id(&contig.name).and_then(|id| self.contigs.get(id)) else {
            return self.contigs.push(contig.clone()).map(|_| ()).map_err(refused);
        };
        match known.length.zip(contig.length).filter(|(known, new)| known != new) {
            Some((known, new)) => Err(refused(format!(
                "the tables give contig `{}` the lengths {known} and {new}",
                contig.name
            ))),
            None => Ok(()),
        }
    }

    /// Takes the lengths that are not known from a chrom.sizes or `.fai` file, and adds its other contigs.
    pub(super) async fn add_lengths(&mut self, file: PathBuf) -> Result<(), QueryError> {
        let work = tokio::task::spawn_blocking(move || {
            let mut read = ReadOptions::default();
            read.format = Some(Format::Features(FeatureFormat::ChromSizes));
            Survey::with_options(Source::Path(file), &OpenOptions::default(), &read).map_err(LoadError::from)
        });
        let given = ended(work).await.unwrap_or(Err(LoadError::Cancelled))?.header.contigs;
        given.iter().try_for_each(|contig| self.add_contig(contig))?;
        let length = |name: &str| given.get(given.id(name)?)?.length;
        let contigs = self.contigs.iter();
        let contigs =
            contigs.map(|own| Contig { length: own.length.or_else(|| length(&own.name)), ..own.clone() });
        self.contigs = Contigs::new(contigs).map_err(refused)?;
        self.files.iter_mut().for_each(|file| file.contigs = self.contigs.clone());
        Ok(())
    }

    /// Looks for the names that a BCF must define: the headers of loaded files may lack some.
    pub(super) async fn find_names(&mut self, node: &Node, pin: &Pin) -> Result<(), QueryError> {
        let loaded =
            self.files.iter().filter_map(|file| Some((file.table.clone()?, file.summary.name.clone())));
        let (sources, mut all) = (loaded.collect::<Vec<_>>(), self.used.clone());
        let (database, pin) = (node.database().clone(), pin.clone());
        let work = tokio::task::spawn_blocking(move || {
            for (table, source) in sources {
                let source = (table.dataset.as_str(), table.name.as_str(), source.as_str());
                let UsedNames { filters, info, format } = used_names(&database, pin.catalog(), source)?;
                all.filters.extend(filters);
                all.info.extend(info);
                all.format.extend(format);
            }
            Ok::<_, LoadError>(all)
        });
        self.used = ended(work).await.unwrap_or_else(|| Ok(UsedNames::default()))?;
        Ok(())
    }

    /// Whether a file is queried directly: then only its rows tell the filters that a BCF must define.
    pub(super) fn has_unloaded_file(&self) -> bool {
        self.files.iter().any(|file| file.table.is_none())
    }

    /// Keeps the files that are `wanted`, if there is one; returns whether there is.
    pub(super) fn narrow(&mut self, wanted: impl Fn(&SourceSummary) -> bool) -> bool {
        let is_any = self.files.iter().any(|file| wanted(&file.summary));
        self.files.retain(|file| !is_any || wanted(&file.summary));
        is_any
    }
}

/// Whether the header of alignments says that they are coordinate-sorted.
fn is_by_coordinate(header: &[u8]) -> bool {
    let first = header.split(|byte| *byte == b'\n').next().unwrap_or_default();
    first.split(|byte| *byte == b'\t').any(|field| field == b"SO:coordinate")
}
