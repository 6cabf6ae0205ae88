//! Whom the names of `ERASE SAMPLE` mean.
//!
//! A name means everybody who has it or had it. But an erasure cannot be undone, so of people who are distinct, as after
//! a swap, only the one with the best claim is erased, and the report names the others. If no claim is best, it is refused.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use genomdb_layout::catalog::{
    Catalog, TableEntry,
    people::{NameHash, Person, SampleId, SampleName},
};

use super::{Sample, TableSamples, listed};
use crate::{Erasures, LoadError};

/// The people that some names mean.
#[derive(Debug)]
pub struct Choice {
    /// The records that find them, in this database and in its backups.
    pub erasures: Erasures,
    /// The given names, and the present and former ones that no other sample has in a table or its file.
    pub own_names: Vec<String>,
    /// These, and those that they share.
    pub all_names: Vec<String>,
    /// The given names that mean no sample of a table.
    pub unknown: Vec<String>,
    /// The samples that stay although they have or had one of the names, by table.
    pub namesakes: Vec<(Arc<TableEntry>, BTreeSet<String>)>,
    /// The samples of plain copies whose rows are erased although they also derive from another person, by table.
    pub shared: Vec<(Arc<TableEntry>, BTreeSet<String>)>,
}

/// Somebody who has or had a name.
#[derive(Default)]
struct Candidate<'a> {
    ids: BTreeSet<SampleId>,
    names: Vec<SampleName>,
    /// The index of each table that has the samples, and their name there.
    shown: BTreeSet<(usize, &'a str)>,
    /// The time of the first load.
    loaded_ms: Option<u64>,
}

/// The samples of a database with the names that they have had.
struct Census<'a> {
    catalog: &'a Catalog,
    tables: &'a [TableSamples],
    /// Also has the samples that a load or an earlier release has renamed.
    renamed: HashMap<SampleId, Arc<Person>>,
    /// The names in each table.
    shown: Vec<HashSet<NameHash>>,
}

impl Candidate<'_> {
    fn latest(&self) -> Option<NameHash> {
        self.names.last().map(|name| name.hash)
    }

    fn is_shown_as(&self, name: NameHash) -> bool {
        self.shown.iter().any(|(_, shown)| NameHash::new(shown) == name)
    }

    fn has_now(&self, name: NameHash) -> bool {
        self.latest() == Some(name) && self.is_shown_as(name)
    }

    fn has_had(&self, name: NameHash) -> bool {
        self.is_shown_as(name) || self.names.iter().any(|own| own.hash == name)
    }

    /// Returns the names up to the last time that it got one, and the later ones.
    fn split_after(&self, name: NameHash) -> (&[SampleName], &[SampleName]) {
        self.names.split_at(self.names.iter().rposition(|own| own.hash == name).map_or(0, |index| index + 1))
    }

    fn given_ms(&self, name: NameHash) -> u64 {
        self.split_after(name).0.last().map_or(0, |own| own.given_ms)
    }

    /// The present holder of a name has the best claim, and then the one who was given it last.
    fn claim(&self, name: NameHash) -> (bool, u64, bool) {
        (self.latest() == Some(name), self.given_ms(name), self.is_shown_as(name))
    }

    /// Whether there is a reason to take it for another person than a rival for a name.
    fn differs_from(&self, rival: &Self, name: NameHash, shown: &[HashSet<NameHash>]) -> bool {
        let is_beside = |(table, own): &(usize, &str)| {
            !rival.shown.contains(&(*table, own)) && rival.shown.iter().any(|(other, _)| other == table)
        };
        let Some(latest) = self.latest().filter(|latest| Some(*latest) != rival.latest()) else {
            return self.shown.iter().any(is_beside);
        };
        let has_swapped = latest != name && rival.split_after(name).0.iter().any(|own| own.hash == latest);
        let has_moved_to_neighbour = rival.shown.iter().any(|(table, own)| {
            NameHash::new(own) != latest && shown.get(*table).is_some_and(|names| names.contains(&latest))
        });
        let arrived_ms = rival.given_ms(name).max(rival.loaded_ms.unwrap_or(0));
        // Two files that both had the name, and both got pseudonyms, are most likely of one person.
        let had_left = rival.claim(name) > self.claim(name)
            && self.split_after(name).1.first().is_some_and(|next| next.given_ms <= arrived_ms);
        self.shown.iter().any(is_beside)
            || has_swapped
            || !self.is_shown_as(name) && (has_moved_to_neighbour || had_left)
    }
}

impl<'a> Census<'a> {
    fn new(catalog: &'a Catalog, tables: &'a [TableSamples]) -> Self {
        let known = catalog.people().by_id().into_iter();
        let mut renamed = HashMap::<_, _>::from_iter(known.map(|(id, person)| (id, Arc::clone(person))));
        for sample in tables.iter().flat_map(TableSamples::iter).filter(|own| own.name != own.name_in_file) {
            if let Some(id) = sample.id {
                renamed
                    .entry(id)
                    .or_insert_with(|| Arc::new(Person { ids: vec![id], names: sample.unrecorded_names() }));
            }
        }
        let shown =
            tables.iter().map(|table| table.iter().map(|sample| NameHash::new(sample.name)).collect());
        Self { catalog, tables, renamed, shown: shown.collect() }
    }

    fn samples(&self) -> impl Iterator<Item = (usize, Sample<'a>)> + use<'a> {
        self.tables
            .iter()
            .enumerate()
            .flat_map(|(index, table)| table.iter().map(move |sample| (index, sample)))
    }

    fn has_had(&self, sample: &Sample<'_>, is_wanted: impl Fn(NameHash) -> bool) -> bool {
        let person = sample.id.and_then(|id| self.renamed.get(&id));
        is_wanted(NameHash::new(sample.name))
            || person.is_some_and(|own| own.names.iter().any(|name| is_wanted(name.hash)))
    }

    /// Returns everybody who has or had one of some names. Samples that nothing tells apart are one candidate.
    fn candidates(&self, names: &HashSet<NameHash>) -> Vec<Candidate<'a>> {
        let of_person = |person: &Person| Candidate {
            ids: person.ids.iter().copied().collect(),
            names: person.names.clone(),
            ..Candidate::default()
        };
        let renamed = self.catalog.people().renamed.iter();
        let renamed =
            renamed.filter(|(_, person)| person.names.iter().any(|name| names.contains(&name.hash)));
        let mut by_id = BTreeMap::from_iter(renamed.map(|(id, person)| (*id, of_person(person))));
        for (table, sample) in
            self.samples().filter(|(_, own)| self.has_had(own, |name| names.contains(&name)))
        {
            let Some(id) = sample.id else { continue };
            let person = self.renamed.get(&id);
            let own = by_id
                .entry(person.and_then(|own| own.ids.first().copied()).unwrap_or(id))
                .or_insert_with(|| {
                    person.map_or_else(
                        || of_person(&Person { ids: vec![id], names: sample.unrecorded_names() }),
                        |own| of_person(own),
                    )
                });
            own.shown.insert((table, sample.name));
            own.loaded_ms =
                own.loaded_ms.into_iter().chain(sample.source.map(|source| source.loaded_at_ms)).min();
        }
        let mut alike = BTreeMap::<_, Candidate<'a>>::new();
        for own in by_id.into_values() {
            let key =
                (Vec::from_iter(own.names.iter().map(|name| (name.hash, name.given_ms))), own.shown.clone());
            let all = alike.entry(key).or_default();
            let loaded_ms = all.loaded_ms.into_iter().chain(own.loaded_ms).min();
            *all = Candidate { ids: &all.ids | &own.ids, loaded_ms, ..own };
        }
        alike.into_values().collect()
    }

    /// Whether a candidate has taken the name of another person since it gave up a name. That may correct a swap of tubes,
    /// after which its former name is the other's, or one of pseudonyms, after which it is not.
    fn has_swapped_since(&self, own: &Candidate<'a>, name: NameHash) -> bool {
        let has_left = |other: &Person, later: &SampleName| {
            other.names.last().map(|last| last.hash) != own.latest()
                && other
                    .names
                    .iter()
                    .rev()
                    .skip(1)
                    .any(|its| its.hash == later.hash && its.given_ms < later.given_ms)
        };
        let mut later = own.split_after(name).1.iter();
        !own.is_shown_as(name) && later.any(|later| self.renamed.values().any(|other| has_left(other, later)))
    }

    /// Returns those of the candidates whom a name means, and those who only share it.
    fn divide<'c>(
        &self,
        candidates: &'c [Candidate<'a>],
        text: &str,
        earlier: &Erasures,
    ) -> Result<[Vec<&'c Candidate<'a>>; 2], LoadError> {
        let (name, mut meant, mut spared) = (NameHash::new(text), Vec::<&Candidate<'a>>::new(), Vec::new());
        let mut all = Vec::from_iter(candidates.iter().filter(|own| own.has_had(name)));
        all.sort_by_key(|own| Reverse((own.claim(name), !own.shown.is_empty())));
        for &own in &all {
            let rival = meant.iter().find(|rival| {
                own.differs_from(rival, name, &self.shown) || rival.differs_from(own, name, &self.shown)
            });
            // A repeated statement no longer finds the rival.
            let was_spared =
                own.ids.iter().any(|id| earlier.spared_ms(*id, text) >= Some(own.given_ms(name)));
            let is_spared = own.names.len() > 1 && (was_spared || rival.is_some());
            let is_unclear = match rival {
                Some(rival) => rival.claim(name) == own.claim(name),
                None => meant.is_empty() && self.has_swapped_since(own, name),
            };
            let is_contested = own.has_now(name) && rival.is_some_and(|rival| rival.has_now(name));
            if (is_contested || is_unclear && own.names.len() > 1 && !own.shown.is_empty()) && !was_spared {
                return Err(self.ambiguity(text, &all));
            }
            if is_spared { &mut spared } else { &mut meant }.push(own);
        }
        Ok([meant, spared])
    }

    /// Returns the other bearers of the names that may mean erased people. Once these are forgotten, a later erasure of
    /// such a name would find only the others.
    fn rivals<'n>(
        &self,
        names: &BTreeSet<&'n str>,
        erased: &HashSet<SampleId>,
        earlier: &Erasures,
    ) -> Vec<(SampleId, &'n str)> {
        let candidates = self.candidates(&names.iter().map(|name| NameHash::new(name)).collect());
        let is_erased = |own: &&Candidate<'a>| own.ids.iter().any(|id| erased.contains(id));
        let mut rivals = Vec::new();
        for &text in names {
            let name = NameHash::new(text);
            let others = match self.divide(&candidates, text, earlier) {
                Ok([meant, spared]) if meant.iter().any(is_erased) => spared,
                Ok(_) => continue,
                Err(_) => candidates.iter().filter(|own| own.has_had(name) && !own.has_now(name)).collect(),
            };
            let ids = others.into_iter().filter(|own| !is_erased(own)).flat_map(|own| &own.ids);
            rivals.extend(ids.map(|id| (*id, text)));
        }
        rivals
    }

    fn ambiguity(&self, name: &str, candidates: &[&Candidate<'a>]) -> LoadError {
        let shown = candidates.iter().flat_map(|own| &own.shown);
        let shown = shown
            .filter_map(|(table, own)| Some(format!("'{own}' in `{}`", self.tables.get(*table)?.table.name)));
        LoadError::refused(format!(
            "nothing was erased: renames have left it unclear whom '{name}' means. It is or was a name of {}; give a present \
             name that only this person has, if necessary after RENAME SAMPLE",
            listed(shown)
        ))
    }
}

impl Choice {
    /// Decides whom some names mean in a catalog whose tables have these samples.
    ///
    /// # Errors
    ///
    /// If a name could mean either of two people.
    pub fn of(
        catalog: &Catalog,
        tables: &[TableSamples],
        given: &[String],
        earlier: &Erasures,
    ) -> Result<Self, LoadError> {
        let (census, mut erasures) = (Census::new(catalog, tables), Erasures::new(catalog));
        let candidates = census.candidates(&given.iter().map(|name| NameHash::new(name)).collect());
        let (mut ids, mut names, mut unknown) = (HashSet::new(), BTreeSet::new(), Vec::new());
        for name in given {
            let [meant, spared] = census.divide(&candidates, name, earlier)?;
            ids.extend(meant.iter().flat_map(|own| &own.ids).copied());
            names.extend(meant.iter().flat_map(|own| &own.names).filter_map(|name| name.text.as_deref()));
            spared.iter().flat_map(|own| &own.ids).for_each(|id| erasures.spare(*id, name));
            erasures.add_given(name);
            let is_in_rows = || census.samples().any(|(_, own)| own.id.is_none() && own.name == name);
            if meant.iter().all(|own| own.shown.is_empty()) && !is_in_rows() {
                unknown.push(name.clone());
                // Only a backup can have the person, and only the name can find them there.
                erasures.add_unless_known(name, earlier);
            }
        }
        let is_erased = |own: &Sample<'_>| {
            own.id.map_or_else(|| given.iter().any(|name| name == own.name), |id| ids.contains(&id))
        };
        for (samples, sample) in
            tables.iter().flat_map(|table| table.iter().filter(is_erased).map(move |own| (table, own)))
        {
            names.extend([sample.name, sample.name_in_file]);
            sample.source.inspect(|source| erasures.add_file(&samples.table, source, sample.name));
        }
        ids.iter().for_each(|id| erasures.add_id(*id));
        names.iter().for_each(|name| erasures.add_former(name));
        census.rivals(&names, &ids, earlier).into_iter().for_each(|(id, name)| erasures.spare(id, name));
        let with_given = |names: &BTreeSet<&str>| {
            let all = names.iter().map(|name| (*name).to_owned()).chain(given.iter().cloned());
            Vec::from_iter(BTreeSet::from_iter(all))
        };
        let (all_names, mut namesakes, mut shared) = (with_given(&names), Vec::new(), Vec::new());
        let hashes = HashSet::<_>::from_iter(all_names.iter().map(|name| NameHash::new(name)));
        for table in tables {
            let in_rows = table.iter().filter(|own| own.source.is_none() && is_erased(own));
            let in_rows = HashSet::<_>::from_iter(in_rows.map(|own| own.name));
            let (mut staying, mut lost) = (BTreeSet::new(), BTreeSet::new());
            for own in table
                .iter()
                .filter(|own| !is_erased(own) && census.has_had(own, |name| hashes.contains(&name)))
            {
                names.retain(|name| ![own.name, own.name_in_file].contains(name));
                own.id.inspect(|id| erasures.add_reported(*id));
                if in_rows.contains(own.name) { &mut lost } else { &mut staying }.insert(own.name.to_owned());
            }
            namesakes.extend((!staying.is_empty()).then(|| (Arc::clone(&table.table), staying)));
            shared.extend((!lost.is_empty()).then(|| (Arc::clone(&table.table), lost)));
        }
        Ok(Self { erasures, own_names: with_given(&names), all_names, unknown, namesakes, shared })
    }
}
