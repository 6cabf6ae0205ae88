//! `AS OF`: the earlier versions that a statement names join its catalog, each in datasets of its own.

use std::sync::Arc;

use arrow::compute::kernels::cast_utils::string_to_timestamp_nanos;
use genomdb_grammar::ast::{self, CopySource, CreateKind, DescribeTarget, Moment, TableDefinition};
use genomdb_layout::catalog::{Catalog, TableEntry, ViewEntry};
use genomdb_loader::{VersionPin, catalog_at_time, catalog_at_version, read_snapshot};
use genomdb_planner::TableName;
use genomdb_storage::Storage;

use super::Pin;
use crate::{Existence, QueryError, Statement, blocking::off_reactor};

impl Pin {
    /// Adds the versions that a statement reads, also through views.
    pub(super) async fn with_earlier_versions(
        mut self,
        (storage, current): (&Storage, Arc<Catalog>),
        statement: &Statement,
    ) -> Result<Self, QueryError> {
        if !may_name_moment(&statement.text)
            && !self.catalog.views.iter().any(|view| may_name_moment(&view.text))
        {
            return Ok(self);
        }
        let named = names_read(&self.catalog, &statement.ast, &statement.text);
        loop {
            let read = TableName::through_views(&self.catalog, named.clone());
            let Some((_, moment)) = read
                .iter()
                .filter_map(TableName::moment)
                .find(|(_, moment)| !self.moments.contains_key(moment))
            else {
                return Ok(self);
            };
            let (store, current, wanted, at) =
                (storage.clone(), Arc::clone(&current), moment.clone(), statement.ast.at());
            let earlier = off_reactor(move || catalog_at(&store, &current, &wanted, at.0)).await?;
            self.versions.push(Arc::new(VersionPin::of(storage, &earlier)));
            add(Arc::make_mut(&mut self.catalog), &earlier, &moment);
            self.moments.insert(moment, earlier.version);
        }
    }
}

/// A quick test, which spares most statements a second lowering.
fn may_name_moment(text: &str) -> bool {
    let mut words = text.split(|letter: char| !letter.is_ascii_alphabetic());
    words.any(|word| word.eq_ignore_ascii_case("of"))
}

/// Returns the tables and views whose rows or columns a statement reads.
pub(crate) fn names_read(catalog: &Catalog, statement: &ast::Statement, text: &str) -> Vec<TableName> {
    let query = match statement {
        ast::Statement::Explain(explain) => return names_read(catalog, &explain.statement, text),
        ast::Statement::Change(change) => return TableName::named_by(catalog, &change.query(), text),
        ast::Statement::Copy(ast::Copy { source: CopySource::Table(name), .. })
        | ast::Statement::Describe(ast::Describe { target: DescribeTarget::Table(name), .. })
        | ast::Statement::Show(ast::Show { what: ast::ShowWhat::Objects { from: Some(name), .. }, .. }) => {
            return TableName::resolve(name).into_iter().collect();
        }
        ast::Statement::Query(query)
        | ast::Statement::Insert(ast::Insert { query, .. })
        | ast::Statement::Copy(ast::Copy { source: CopySource::Query(query), .. })
        | ast::Statement::Describe(ast::Describe { target: DescribeTarget::Query(query), .. })
        | ast::Statement::Create(ast::Create {
            kind: CreateKind::View(_, query) | CreateKind::Table(TableDefinition::Query(query)),
            ..
        }) => query,
        _ => return Vec::new(),
    };
    TableName::named_by(catalog, query, text)
}

fn catalog_at(
    storage: &Storage,
    current: &Catalog,
    moment: &Moment,
    span: genomdb_grammar::Span,
) -> Result<Catalog, QueryError> {
    let found = match moment {
        Moment::Version(version) if *version > current.version => {
            return Err(QueryError::at(
                span,
                format!("there is no version {version} yet; the newest is {}", current.version),
            ));
        }
        Moment::Version(version) => catalog_at_version(storage, current, *version)?,
        Moment::Timestamp(text) => {
            let wrong = |what| {
                QueryError::at(span, format!("'{text}' {what}"))
                    .with_hint("a time without a zone is in UTC: '2026-01-31 12:00:00'")
            };
            let nanoseconds = string_to_timestamp_nanos(text).map_err(|_| wrong("is not a time"))?;
            let time_ms = u64::try_from(nanoseconds / 1_000_000).unwrap_or_default();
            // Later changes would alter the result.
            if time_ms > storage.now().0.max(current.lifecycle.changed_ms) {
                return Err(wrong("is in the future"));
            }
            catalog_at_time(storage, current, time_ms)?
        }
        Moment::Snapshot(name) => {
            let unknown = || {
                QueryError::of_name(span, Existence::Missing, format!("unknown snapshot `{name}`"))
                    .with_hint("SHOW SNAPSHOTS lists them")
            };
            let snapshot = current.lifecycle.snapshots.iter().find(|snapshot| snapshot.name == *name);
            Some(read_snapshot(storage, snapshot.ok_or_else(unknown)?)?)
        }
    };
    found.ok_or_else(|| {
        let message =
            format!("{moment} is no longer kept; the history begins at version {}", current.lifecycle.oldest);
        QueryError::at(span, message)
            .with_hint("SHOW HISTORY lists the versions; CREATE SNAPSHOT keeps one for good")
    })
}

fn add(catalog: &mut Catalog, earlier: &Catalog, moment: &Moment) {
    let renamed = |dataset: &str| TableName::new(Some(dataset), "").as_of(moment).dataset;
    let tables = earlier
        .tables
        .iter()
        .map(|table| TableEntry { dataset: renamed(&table.dataset), ..TableEntry::clone(table) });
    catalog.tables.extend(tables.map(Arc::new));
    catalog.views.extend(
        earlier.views.iter().map(|view| ViewEntry { dataset: renamed(&view.dataset), ..view.clone() }),
    );
}
