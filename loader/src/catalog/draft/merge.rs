//! Applies the changes of a draft to a catalog that others have changed since the draft began (TXN-2).
//!
//! The first to commit a change of an object wins, except that added sources go with each other, and with changes of plain rows.

use std::{
    collections::{HashMap, HashSet},
    hash::Hash,
    sync::Arc,
};

use genomdb_layout::{
    catalog::{
        Catalog, SourceSummary, TableEntry, TableKind,
        people::{Listed, People, Roster},
        unique_keys,
    },
    key::TableId,
};

use super::{CommitError, sources::ids};

/// Returns `theirs` with the changes from `base` to `ours`, which has `replaced` the rows of some tables.
pub(super) fn merge(sides: [&Catalog; 3], replaced: &HashSet<TableId>) -> Result<Catalog, CommitError> {
    let [base, ours, theirs] = sides;
    let mut merged = theirs.clone();
    let conflict = |kind: &str, name: &str| CommitError::Conflict(format!("{kind} `{name}`"));
    merged.tables =
        list(sides.map(|side| &side.tables[..]), |table| table.id, |sides| table(sides, replaced))
            .map_err(|table| conflict("table", &table.name))?;
    merged.views = list(sides.map(|side| &side.views[..]), |view| (&view.dataset, &view.name), |_| None)
        .map_err(|view| conflict("view", &view.name))?;
    merged.datasets = list(sides.map(|side| &side.datasets[..]), |name| name, |_| None)
        .map_err(|name| conflict("dataset", name))?;
    let mut taken = HashSet::new();
    for (dataset, name, _) in objects(&merged) {
        if !merged.datasets.contains(dataset) {
            return Err(conflict("dataset", dataset));
        }
        if !taken.insert((dataset, name)) {
            return Err(conflict("table", name));
        }
    }
    let added = &ids(ours) - &ids(base);
    Arc::make_mut(&mut merged.indexes).extend(
        ours.indexes.iter().filter(|(id, _)| added.contains(id)).map(|(id, summary)| (*id, *summary)),
    );
    grants(sides, &mut merged).ok_or_else(|| CommitError::Conflict("a grant".to_owned()))?;
    people(sides.map(Catalog::people), &mut merged)
        .ok_or_else(|| CommitError::Conflict("a sample".to_owned()))?;
    Ok(merged)
}

/// Adds the ids and names that `ours` has recorded. Two renames of one person conflict, in whichever tables.
fn people([base, ours, theirs]: [&People; 3], merged: &mut Catalog) -> Option<()> {
    if std::ptr::eq(base, ours) {
        return Some(());
    }
    let merged = merged.people_mut();
    let sources = ours.sources.iter().filter(|(id, _)| !base.sources.contains_key(id));
    merged.sources.extend(sources.map(|(id, listed)| (*id, listed.clone())));
    for table in base.rosters.keys().chain(ours.rosters.keys()) {
        let [base, ours, theirs] = [base, ours, theirs]
            .map(|side| side.rosters.get(table).map(|own| Arc::clone(&own.ids)).unwrap_or_default());
        if ours != base {
            // Rows that the other side has added may rely on the earlier pairs.
            let roster = if theirs == base { Roster::clone(&ours) } else { &(&*ours - &*base) | &*theirs };
            merged.rosters.insert(*table, Listed::new(roster));
        }
    }
    for (id, person) in ours.renamed.iter().filter(|(id, person)| base.renamed.get(id) != Some(person)) {
        if theirs.renamed.get(id) != base.renamed.get(id) && theirs.renamed.get(id) != Some(person) {
            return None;
        }
        merged.put(Arc::clone(person));
    }
    Some(())
}

/// Returns the dataset and the name of each table and view, and the number of a table.
fn objects(catalog: &Catalog) -> impl Iterator<Item = (&String, &String, Option<u32>)> {
    let tables = catalog.tables.iter().map(|table| (&table.dataset, &table.name, Some(table.id.0)));
    tables.chain(catalog.views.iter().map(|view| (&view.dataset, &view.name, None)))
}

/// Grants end with a drop, and follow a rename. A new one must not pass to another object of the same name.
fn grants(sides: [&Catalog; 3], merged: &mut Catalog) -> Option<()> {
    let [base, ours, theirs] = sides.map(|side| &side.lifecycle.policy.grants);
    if theirs != base {
        let kept: HashSet<_> = objects(sides[1]).collect();
        return (ours == base && objects(sides[0]).all(|object| kept.contains(&object))).then_some(());
    }
    let (since, grants) = (merged.version + 1, &mut Arc::make_mut(&mut merged.lifecycle.policy).grants);
    grants.clone_from(ours);
    grants.iter_mut().filter(|grant| !base.contains(grant)).for_each(|grant| grant.since = since);
    Some(())
}

/// Merges lists of objects; `both` merges one that both sides have changed. The error is the object of a conflict.
fn list<'a, T: Clone + PartialEq, K: Eq + Hash>(
    sides: [&'a [T]; 3],
    key: fn(&'a T) -> K,
    both: impl Fn([&T; 3]) -> Option<T>,
) -> Result<Vec<T>, &'a T> {
    let by_key = sides.map(|side| side.iter().map(|item| (key(item), item)).collect::<HashMap<_, _>>());
    let (mut merged, mut seen) = (Vec::new(), HashSet::new());
    for item in sides.into_iter().rev().flatten().filter(|item| seen.insert(key(item))) {
        merged.extend(match by_key.each_ref().map(|side| side.get(&key(item)).copied()) {
            [base, ours, theirs] if ours == base => theirs.cloned(),
            [base, ours, theirs] if theirs == base => ours.cloned(),
            [Some(base), Some(ours), Some(theirs)] => Some(both([base, ours, theirs]).ok_or(item)?),
            _ => return Err(item),
        });
    }
    Ok(merged)
}

/// Merges two changes of a table, one of which only adds sources.
fn table(sides: [&Arc<TableEntry>; 3], replaced: &HashSet<TableId>) -> Option<Arc<TableEntry>> {
    let [base, ours, theirs] = sides;
    // The other side may have replaced the rows too.
    if base.sources.is_empty() && replaced.contains(&base.id) {
        return None;
    }
    let added = [ours, theirs].map(|side| side.sources.strip_prefix(&base.sources[..]));
    let (kept, more) = match added {
        [Some(more), _] => (&theirs.sources, more),
        [None, more] => (&ours.sources, more?),
    };
    // Keys, names and contents were compared only with those of the same side.
    if !unique_keys(&base.schema).is_empty()
        || more.iter().any(|new| kept.iter().any(|old| is_repeated(old, new)))
    {
        return None;
    }
    let mut heads = sides.map(|side| side.without_sources());
    if base.kind != TableKind::Rows {
        // New records may have a sample that the other side has dropped or renamed.
        if added.contains(&None) {
            return None;
        }
        // Loads also add contigs, fields and tags.
        let mut grown = theirs.without_sources();
        grown.merge_tags(ours.tags.iter().flat_map(|(key, types)| types.iter().map(|own| (*key, *own))));
        let (contigs, schema) =
            (value(sides.map(|side| &side.contigs))?, value(sides.map(|side| &side.schema))?);
        for head in &mut heads {
            (head.contigs, head.schema, head.tags) =
                (contigs.clone(), Arc::clone(schema), grown.tags.clone());
        }
    }
    let [base, ours, theirs] = heads;
    (base == ours && base == theirs).then(|| Arc::new(TableEntry { sources: [kept, more].concat(), ..base }))
}

/// Whether two sources have one name, or come from the same file.
fn is_repeated(old: &SourceSummary, new: &SourceSummary) -> bool {
    old.name == new.name
        || old.checksum == new.checksum && new.checksum != 0 && !crate::catalog::names::is_unnamed(new)
}

/// Returns the new value, unless each side has another.
fn value<T: PartialEq>([base, ours, theirs]: [T; 3]) -> Option<T> {
    if ours == base { Some(theirs) } else { (theirs == base || theirs == ours).then_some(ours) }
}
