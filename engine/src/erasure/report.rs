//! The report of an erasure: what it has changed, and the locations that may still hold the person.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    sync::{Arc, LazyLock},
};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use genomdb_grammar::statement::StatementKind;
use genomdb_layout::{
    access::{AuditEntry, AuditRecord, SampleSet},
    catalog::{Catalog, TableEntry, TableKind},
    erasure::Lineage,
    key::client_prefix,
};
use genomdb_loader::{
    CancelToken, LoadError,
    backup::targets::{archive_uses, backup_targets, publication_targets},
    has_rejected_records,
    history::read_snapshot,
    ingest::rows_of,
    lineages,
    people::{TableSamples, listed},
    values_with_prefix,
};
use genomdb_storage::{Key, Value};

use super::{Eraser, ErasureRequest, Traces, incomplete, mentions, name_of, rejected};
use crate::{QueryError, Statement, output::result::strings};

pub(crate) static SCHEMA: LazyLock<SchemaRef> = LazyLock::new(|| Report::default().rows().schema());

pub(crate) const REMAINS: &str = "may remain";
const FAILED: &str = "failed";

/// Rows of state, kind of place, name and detail.
#[derive(Default)]
pub(crate) struct Report(Vec<[String; 4]>);

impl Statement {
    /// Returns the columns of the report of a statement that has one, and must not be run to learn them.
    pub fn report_schema(&self) -> Option<SchemaRef> {
        matches!(self.kind(), StatementKind::Erase { .. }).then(|| SCHEMA.clone())
    }
}

impl Report {
    pub(crate) fn add(&mut self, state: &str, place: &str, name: &str, detail: impl Into<String>) {
        self.0.push([state.to_owned(), place.to_owned(), name.to_owned(), detail.into()]);
    }

    pub(crate) fn append(&mut self, mut other: Self) {
        self.0.append(&mut other.0);
    }

    pub(crate) fn fail(&mut self, place: &str, name: &str, error: &dyn Display) {
        self.add(FAILED, place, name, error.to_string());
    }

    /// Returns the result of a step, or notes its failure.
    pub(crate) fn attempt<T>(
        &mut self,
        place: &str,
        name: &str,
        result: Result<T, impl Display>,
    ) -> Option<T> {
        result.inspect_err(|error| self.fail(place, name, error)).ok()
    }

    /// Returns the error if a step has failed. It also names the other locations, since a client may show no rows before it.
    pub(crate) fn failure(&self) -> Option<QueryError> {
        let rows = |request: &'static str| self.0.iter().filter(move |[state, ..]| state == request);
        let place = |[_, place, name, _]: &[String; 4]| {
            if name.is_empty() { place.clone() } else { format!("{place} `{name}`") }
        };
        let failures =
            Vec::from_iter(rows(FAILED).map(|row @ [.., detail]| format!("{}: {detail}", place(row))));
        let remaining = Vec::from_iter(rows(REMAINS).map(place)).join(", ");
        let reasons = format!("{}. These may remain too: {remaining}", failures.join("; "));
        (!failures.is_empty()).then(|| incomplete(&reasons).into())
    }

    pub(crate) fn add_namesakes(&mut self, table: &TableEntry, samples: &BTreeSet<String>) {
        let detail = format!("other samples that have or had one of its names: {}", listed(samples));
        self.add(REMAINS, "namesakes", &name_of(table), detail);
    }

    pub(crate) fn add_shared_rows(&mut self, state: &str, table: &TableEntry, samples: &BTreeSet<String>) {
        let detail =
            format!("these rows also derive from another person; make the copy again: {}", listed(samples));
        self.add(state, "shared rows", &name_of(table), detail);
    }

    pub(crate) fn add_traces(
        &mut self,
        state: &str,
        Traces { table, samples, sources, headers, .. }: &Traces,
    ) {
        if !samples.is_empty() {
            let has = |name| table.schema.index_of(name).is_ok();
            let (place, detail) = match table.kind {
                TableKind::Rows if has("sample") => {
                    ("rows", "only those with its name in `sample`".to_owned())
                }
                TableKind::Rows => ("table", "its calls, in a copy of records".to_owned()),
                _ => ("table", format!("sources: {}", listed(sources))),
            };
            self.add(state, place, &name_of(table), detail);
            if table.is_linked() {
                let detail = "they are not changed; one that has other samples too needs DROP SOURCE before the erasure";
                self.add(REMAINS, "linked files", &name_of(table), detail);
            }
            if place == "rows" && has("alt") {
                let detail = "the rows of other samples have its private alleles, and counts that include it";
                self.add(REMAINS, "alleles", &name_of(table), detail);
            }
            let mut own = table.sources.iter().filter(|source| sources.contains(&source.name));
            if own.any(|source| source.samples.iter().any(|name| !samples.contains(name))) {
                let detail = match table.kind {
                    TableKind::Variants => "ID, QUAL and INFO of the records that stay were not searched",
                    _ => "the names and tags of the reads that stay were not searched",
                };
                self.add(REMAINS, "shared records", &name_of(table), detail);
            }
        }
        if !headers.is_empty() {
            self.add(state, "header", &name_of(table), format!("sources: {}", listed(headers)));
        }
    }

    pub(crate) fn rows(&self) -> RecordBatch {
        let columns = ["state", "place", "name", "detail"].into_iter().enumerate();
        let columns = columns
            .map(|(index, name)| (name, strings(self.0.iter().filter_map(|row| row.get(index))), false));
        RecordBatch::try_from_iter_with_nullable(columns).expect("each column has a value for each row")
    }
}

/// The search for what is left of some samples.
pub(crate) struct Search<'a> {
    pub(crate) eraser: &'a Eraser,
    pub(crate) request: &'a ErasureRequest,
    pub(crate) cancel: &'a CancelToken,
}

impl Search<'_> {
    /// Adds the rejected records that an erasure of what was found deletes.
    pub(crate) fn rejected(&self, catalog: &Catalog, found: &[Traces], state: &str, report: &mut Report) {
        for table in catalog.tables.iter().filter(|table| has_rejected_records(table)) {
            let own = found.iter().filter(|found| found.table.dataset == table.dataset);
            let tests =
                Vec::from_iter(own.map(|found| rejected::of_sources(catalog, &found.table, &found.sources)));
            let is_named = rejected::with_names(&self.request.names);
            let is_chosen = |name: &str, source: &str, texts: &[&str]| {
                is_named(name, source, texts) || tests.iter().any(|test| test(name, source, texts))
            };
            // The erasure itself reports a table that cannot be read.
            if let Ok(count @ 1..) = rejected::count(self.eraser, table, &is_chosen) {
                report.add(state, "rejected records", &name_of(table), format!("rows: {count}"));
            }
        }
    }

    /// Adds all locations that may still hold the samples. Those that are `planned` are about to lose them.
    pub(crate) fn remains(
        &self,
        catalog: &Catalog,
        planned: &[Traces],
        report: &mut Report,
    ) -> Result<(), LoadError> {
        let lineages =
            report.attempt("derived table", "", lineages(&self.eraser.database)).unwrap_or_default();
        let mut unknown = Vec::new();
        for table in &catalog.tables {
            let searched =
                self.in_table(catalog, table, planned.iter().find(|own| own.table.id == table.id), report);
            self.cancel.check()?;
            report.attempt("search", &name_of(table), searched);
            match lineages.get(&table.id) {
                Some(lineage) if self.request.all_names.iter().any(|name| lineage.may_have(name)) => {
                    report.add(REMAINS, "derived table", &name_of(table), made_from(lineage))
                }
                None if table.kind == TableKind::Rows
                    && table
                        .sources
                        .iter()
                        .any(|source| source.name.starts_with("ingest-") || source.format == "Arrow") =>
                {
                    unknown.extend((!has_rejected_records(table)).then(|| name_of(table)));
                }
                _ => {}
            }
        }
        for name in unknown {
            report.add(
                REMAINS,
                "table of unknown origin",
                &name,
                "its rows came from a client, or from a query of an earlier release",
            );
        }
        for view in catalog.views.iter().filter(|view| self.is_in(view.text.as_bytes())) {
            report.add(REMAINS, "view", &view.name, "its definition has the name");
        }
        let searched = [
            ("snapshots", self.in_snapshots(catalog, report)),
            ("targets", self.in_targets(catalog, report)),
            ("system.keys", self.in_keys(report)),
            ("system.audit_log", self.in_audit_log(report)),
        ];
        searched.into_iter().for_each(|(name, searched)| _ = report.attempt("search", name, searched));
        self.cancel.check()
    }

    fn is_in(&self, text: &[u8]) -> bool {
        mentions::in_text(text, &self.request.names)
    }

    fn in_table(
        &self,
        catalog: &Catalog,
        table: &Arc<TableEntry>,
        planned: Option<&Traces>,
        report: &mut Report,
    ) -> Result<(), LoadError> {
        let (name, mut columns) = (name_of(table), BTreeSet::new());
        if planned.is_none() {
            let found = self.eraser.find(catalog, table, self.request, self.cancel)?;
            found.inspect(|found| report.add_traces(REMAINS, found));
        }
        let goes = |samples: &[String]| {
            !samples.is_empty()
                && planned.is_some_and(|found| samples.iter().all(|name| found.samples.contains(name)))
        };
        let named = table
            .sources
            .iter()
            .filter(|source| self.is_in(source.name.as_bytes()) && !goes(&source.samples));
        if named.clone().next().is_some() || self.is_in(table.name.as_bytes()) {
            report.add(
                REMAINS,
                "name",
                &name,
                format!("of the table, or of sources: {}", listed(named.map(|source| &source.name))),
            );
        }
        if has_rejected_records(table) {
            let has_source =
                |own: &TableEntry, source: &str| own.sources.iter().any(|own| own.name == source);
            let count = rejected::count(self.eraser, table, &|_, source, _| {
                !catalog.tables.iter().any(|own| has_source(own, source))
            })?;
            if count > 0 {
                report.add(
                    REMAINS,
                    "rejected records",
                    &name,
                    format!("rows of sources that were dropped: {count}"),
                );
            }
        } else if table.kind == TableKind::Rows && planned.is_none() {
            for rows in rows_of(&self.eraser.database, table)? {
                self.cancel.check()?;
                columns.extend(mentions::in_columns(&rows?, &self.request.all_names).cloned());
            }
        }
        if !columns.is_empty() {
            report.add(REMAINS, "sample sheet", &name, format!("columns with the name: {}", listed(columns)));
        }
        Ok(())
    }

    fn in_snapshots(&self, catalog: &Catalog, report: &mut Report) -> Result<(), LoadError> {
        for snapshot in &catalog.lifecycle.snapshots {
            let then = read_snapshot(&self.eraser.database, snapshot)?;
            let mut tables = Vec::new();
            for table in &then.tables {
                let all = TableSamples::read(&self.eraser.database, catalog, table, [], &[])?;
                let has = !self.request.erasures.erased_in(&all, &self.request.given).is_empty()
                    || all.iter().any(|sample| self.request.names.iter().any(|name| name == sample.name));
                tables.extend(has.then(|| name_of(table)));
            }
            let detail = match tables.is_empty() {
                true => "its plain tables were not searched".to_owned(),
                false => format!("tables with the sample: {}", listed(tables)),
            };
            report.add(REMAINS, "snapshot", &snapshot.name, detail + "; DROP SNAPSHOT and VACUUM erase it");
        }
        Ok(())
    }

    fn in_targets(&self, catalog: &Catalog, report: &mut Report) -> Result<(), LoadError> {
        let detail = "publish it again, with a retention of 0 to delete the replaced packs, or delete it; its readers may have cached them";
        for target in publication_targets(&self.eraser.database)? {
            report.add(REMAINS, "publication", &target.address, detail);
        }
        for attachment in &catalog.lifecycle.attachments {
            report.add(
                REMAINS,
                "attached dataset",
                &attachment.name,
                "it was not searched, and only its owner can change it",
            );
        }
        let detail = "make a backup, which records the erasure for restores; a prune deletes the earlier ones. Delete a target that is no longer written";
        for target in backup_targets(&self.eraser.database)? {
            report.add(REMAINS, "backups", &target.address, detail);
        }
        for (address, _) in
            archive_uses(&self.eraser.database, false)?.iter().filter(|(_, own)| own.keeps_versions)
        {
            report.add(
                REMAINS,
                "bucket versions",
                address,
                "the bucket keeps deleted packs as older versions",
            );
        }
        Ok(())
    }

    /// Returns the stored keys that have a prefix, with their values.
    fn stored(&self, prefix: Vec<u8>) -> impl Iterator<Item = Result<(Key, Value), LoadError>> {
        values_with_prefix(&self.eraser.database, prefix).map(|found| self.cancel.check().and(Ok(found?)))
    }

    fn in_keys(&self, report: &mut Report) -> Result<(), LoadError> {
        let mut keys = Vec::new();
        for found in self.stored(client_prefix()) {
            let (key, value) = found?;
            let name = genomdb_layout::key::client_name(&key).unwrap_or_default();
            keys.extend((self.is_in(name) || self.is_in(&value)).then(|| name.escape_ascii().to_string()));
        }
        if !keys.is_empty() {
            report.add(REMAINS, "keys", "system.keys", listed(keys));
        }
        Ok(())
    }

    fn in_audit_log(&self, report: &mut Report) -> Result<(), LoadError> {
        let (mut sets, mut has_name, mut readers) = (BTreeSet::new(), false, BTreeMap::<_, [u64; 2]>::new());
        for found in self.stored(SampleSet::prefix()) {
            let set = SampleSet::from_bytes(&found?.1)?;
            sets.extend(set.names.iter().any(|name| self.request.names.contains(name)).then_some(set.id));
        }
        for found in self.stored(AuditEntry::prefix()) {
            for AuditRecord { entry, parameters, sample_set, .. } in AuditRecord::from_bytes(&found?.1)? {
                has_name |= [&entry.request, &entry.error]
                    .into_iter()
                    .chain(&parameters)
                    .chain(&entry.read)
                    .chain(&entry.changed)
                    .any(|text| self.is_in(text.as_bytes()));
                let is_export = entry.outcome == "downloaded"
                    || entry.request.get(..4).is_some_and(|verb| verb.eq_ignore_ascii_case("COPY"));
                // An export that has ended early has no number of records, but its reader has some.
                if sets.contains(&sample_set) && (entry.rows > 0 || is_export) {
                    let [exports, others] = readers.entry(entry.user).or_default();
                    *(if is_export { exports } else { others }) += 1;
                }
            }
        }
        for (user, [exports, others]) in readers {
            report.add(
                REMAINS,
                "exports",
                &user,
                format!("exports and downloads with the sample: {exports}; other results: {others}"),
            );
        }
        if has_name || !sets.is_empty() {
            report.add(REMAINS, "audit log", "system.audit_log", "it has the name until its retention ends");
        }
        Ok(())
    }
}

fn made_from(lineage: &Lineage) -> String {
    format!("made from {}", listed(&lineage.parents))
}
