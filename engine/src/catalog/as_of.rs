//! `AS OF`: the earlier versions that a statement names join its catalog, each in datasets of its own.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use arrow::compute::kernels::cast_utils::string_to_timestamp_nanos;
use genomdb_grammar::ast::Moment;
use genomdb_layout::catalog::{Catalog, TableEntry, ViewEntry};
use genomdb_loader::{
    Database, VersionPin,
    history::{catalog_at_time, catalog_at_version, read_snapshot},
};
use genomdb_planner::{Relation, TableName};

use super::Pin;
use crate::{Existence, QueryError, runtime::blocking::off_reactor, statement::bind::BoundStatement};

impl Pin {
    /// Adds the versions that a statement reads, also through views.
    pub(super) async fn with_earlier_versions(
        mut self,
        (database, current): (&Database, Arc<Catalog>),
        bound: &BoundStatement<'_>,
        temporary: Option<&Catalog>,
    ) -> Result<Self, QueryError> {
        if !may_name_moment(&bound.statement.text)
            && !temporary
                .into_iter()
                .chain([&*self.catalog])
                .flat_map(|catalog| &catalog.views)
                .any(|view| may_name_moment(&view.text))
        {
            return Ok(self);
        }
        let (named, span, database) =
            (bound.stored_reads(&self.catalog, temporary), bound.statement.span(), database.clone());
        off_reactor(move || {
            let mut catalog = Catalog::clone(&self.catalog);
            let earlier = add_earlier_versions(&database, &current, &mut catalog, named, span)?;
            if !earlier.is_empty() {
                self.catalog = Arc::new(catalog);
            }
            for (moment, (version, pin)) in earlier {
                self.moments.insert(moment, version);
                self.versions.push(Arc::new(pin));
            }
            Ok::<_, QueryError>(self)
        })
        .await
    }
}

/// Adds the versions that some relations read to a catalog; returns their numbers and pins. Blocks.
pub(super) fn add_earlier_versions(
    database: &Database,
    current: &Catalog,
    catalog: &mut Catalog,
    named: BTreeSet<Relation>,
    span: genomdb_grammar::Span,
) -> Result<BTreeMap<Moment, (u64, VersionPin)>, QueryError> {
    let mut added = BTreeMap::new();
    loop {
        // An earlier version is known as a view only when its catalog has been added.
        let read = Relation::closure(
            catalog,
            named.iter().map(|relation| Relation::resolve(catalog, relation.name().clone())),
        );
        let mut moments = read.iter().filter_map(|relation| relation.name().moment());
        let Some((_, moment)) = moments.find(|(_, moment)| !added.contains_key(moment)) else {
            return Ok(added);
        };
        let earlier = catalog_at(database, current, &moment, span)?;
        add(catalog, &earlier, &moment);
        added.insert(moment, (earlier.version, database.pin(&earlier)));
    }
}

/// A quick test, which spares most statements a second lowering.
fn may_name_moment(text: &str) -> bool {
    let mut words = text.split(|character: char| !character.is_ascii_alphabetic());
    words.any(|word| word.eq_ignore_ascii_case("of"))
}

fn catalog_at(
    database: &Database,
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
        Moment::Version(version) => catalog_at_version(database, current, *version)?,
        Moment::Timestamp(text) => {
            let wrong = |what| {
                QueryError::at(span, format!("'{text}' {what}"))
                    .with_hint("a time without a zone is in UTC: '2026-01-31 12:00:00'")
            };
            let nanoseconds = string_to_timestamp_nanos(text).map_err(|_| wrong("is not a time"))?;
            let time_ms = u64::try_from(nanoseconds / 1_000_000).unwrap_or_default();
            // Later changes would alter the result.
            if time_ms > database.now().0.max(current.lifecycle.changed_ms) {
                return Err(wrong("is in the future"));
            }
            catalog_at_time(database, current, time_ms)?
        }
        Moment::Snapshot(name) => {
            let unknown = || {
                QueryError::of_name(span, Existence::Missing, format!("unknown snapshot `{name}`"))
                    .with_hint("SHOW SNAPSHOTS lists them")
            };
            let snapshot = current.lifecycle.snapshots.iter().find(|snapshot| snapshot.name == *name);
            Some(read_snapshot(database, snapshot.ok_or_else(unknown)?)?)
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
