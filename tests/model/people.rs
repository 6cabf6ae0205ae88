//! The names of people, which renames, swaps and new versions of files change. Their genotypes and reads tell who is who.

use std::{collections::BTreeSet, fs};

use crate::model::{
    Outcome,
    database::Database,
    state::{Kind, Row, Source, State, Table, private_allele, sample_name},
    step::{Action, Step, pick},
    world::World,
};

impl State {
    /// Gives some people new names in one table.
    pub(crate) fn rename(&mut self, table: &str, names: &[(usize, String)]) {
        for (person, name) in names {
            let rows = self.tables.get_mut(table).unwrap().rows_mut();
            rows.filter(|row| row.person == *person).for_each(|row| row.sample.clone_from(name));
            self.names.insert(*person, name.clone());
        }
    }
}

impl World {
    /// Returns everybody who ever had a name, also in a state that a restore has ended.
    fn bearers_of(&self, name: &str) -> BTreeSet<usize> {
        let first =
            name.trim_matches(char::is_alphabetic).parse().ok().filter(|_| name.starts_with("Person"));
        self.bearers.get(name).into_iter().flatten().copied().chain(first).collect()
    }

    /// Returns a name that nobody has had, for one person.
    pub(crate) fn new_pseudonym(&mut self, person: usize) -> String {
        let name = format!("Alias{}x", self.number());
        self.bearers.insert(name.clone(), [person].into());
        name
    }

    /// Returns the names that nobody but one person has had.
    fn own_names(&self, person: usize) -> Vec<String> {
        let all = BTreeSet::from_iter(self.bearers.keys().cloned().chain([sample_name(person)]));
        all.into_iter().filter(|name| self.bearers_of(name) == [person].into()).collect()
    }

    /// Returns the texts that only the person's data has.
    pub(crate) fn traces(&self, person: usize) -> Vec<String> {
        [self.own_names(person), vec![private_allele(person)]].concat()
    }

    /// Returns an erasure by the person's first or latest name, unless that could mean another person.
    pub(crate) fn erasure_of(&self, person: usize, step: Step) -> Option<String> {
        let latest = |person| self.state.names.get(&person).cloned().unwrap_or_else(|| sample_name(person));
        let (first, name) = (sample_name(person), latest(person));
        let has_rival =
            self.bearers_of(&name).into_iter().any(|other| other != person && latest(other) == name);
        let has_swapped =
            self.bearers.iter().any(|(name, own)| own.contains(&person) && self.bearers_of(name).len() > 1);
        let first = (step.form / 3).is_multiple_of(2).then_some(first).filter(|_| !has_swapped);
        let name =
            first.filter(|first| self.own_names(person).contains(first)).or((!has_rival).then_some(name));
        name.map(|name| format!("ERASE SAMPLE '{name}'"))
    }

    /// Returns the names that the people of some rows have had alone, and have in none of these rows.
    pub(crate) fn former_names<'a>(&self, rows: impl Iterator<Item = &'a Row>) -> Vec<String> {
        let (people, shown): (BTreeSet<_>, BTreeSet<_>) = rows.map(|row| (row.person, &row.sample)).unzip();
        people
            .into_iter()
            .flat_map(|person| self.own_names(person))
            .filter(|name| !shown.contains(name))
            .collect()
    }

    /// Checks that neither the header of a table nor its export has a name that a pseudonym has replaced.
    pub(crate) fn check_names(&self, database: &Database, name: &str, table: &Table) -> Outcome {
        let former = self.former_names(table.rows());
        if former.is_empty() || !table.has_samples() {
            return Ok(());
        }
        let format = if table.kind == Kind::Variants { "vcf" } else { "sam" };
        for query in [format!("SHOW HEADER FROM {name}"), format!("COPY {name} TO STDOUT (FORMAT {format})")]
        {
            let text = database.run(&query)?.concat();
            if let Some(found) = former.iter().find(|name| text.contains(*name)) {
                return Err(format!("{query} shows the former name {found}: {text}").into());
            }
        }
        Ok(())
    }

    /// Drops a sample, gives it a pseudonym, or swaps its name with that of another.
    pub(crate) fn change_sample(&mut self, step: Step) -> Outcome {
        let Some(name) = self.table_where(step, Table::has_samples) else { return Ok(()) };
        let table = self.table(&name).clone();
        let row = pick(table.rows(), step.value).unwrap();
        let other = pick(table.rows().filter(|other| other.person != row.person), step.form);
        let renames = match (step.action, other) {
            (Action::DropSample, _) => {
                self.table(&name).retain(|own| own.person != row.person);
                return self.run(format!("DROP SAMPLE '{}' FROM {name}", row.sample));
            }
            (Action::Swap, Some(other)) => vec![(row, other.sample.clone()), (other, row.sample.clone())],
            _ => vec![(row, self.new_pseudonym(row.person))],
        };
        let pairs = Vec::from_iter(renames.iter().map(|(row, new)| format!("'{}' TO '{new}'", row.sample)));
        self.run(format!("ALTER TABLE {name} RENAME SAMPLE {}", pairs.join(", ")))?;
        for (row, new) in renames {
            self.bearers.entry(new.clone()).or_default().insert(row.person);
            self.state.rename(&name, &[(row.person, new)]);
        }
        self.check_names(&self.database, &name, self.state.tables.get(&name).unwrap())
    }

    /// Replaces a file by a new version with the same people, and sometimes one more. It has their first names or their
    /// pseudonyms; the table keeps the names that it has.
    pub(crate) fn replace(&mut self, step: Step) -> Outcome {
        let has_files = |table: &Table| table.sources.iter().any(|source| source.name.is_some());
        let Some(name) = self.table_where(step, |table| table.has_samples() && has_files(table)) else {
            return Ok(());
        };
        let table = self.table(&name).clone();
        let old = pick(table.sources.iter().filter(|source| source.name.is_some()), step.value).unwrap();
        let mut people = Vec::from_iter(BTreeSet::from_iter(old.rows.iter().map(|row| row.person)));
        if table.kind == Kind::Variants && people.len() < 3 && step.form.is_multiple_of(3) {
            people.insert(0, self.number());
        }
        let in_file = self.rows_of(&people, table.kind, 1 + step.form % 5, step.value);
        let mut rows = in_file.clone();
        for row in &mut rows {
            old.rows
                .iter()
                .find(|own| own.person == row.person)
                .inspect(|own| row.sample.clone_from(&own.sample));
        }
        let is_plain = rows.iter().all(|row| self.own_names(row.person).contains(&row.sample));
        let (directory, has_pseudonyms) = (self.new_path("version"), is_plain && step.form % 4 == 1);
        let path = directory.join(old.name.as_ref().unwrap());
        fs::create_dir(directory)?;
        fs::write(&path, table.file(if has_pseudonyms { &rows } else { &in_file }).1)?;
        self.run(format!("COPY {name} FROM '{}' (REPLACE)", path.display()))?;
        self.table(&name).sources.retain(|source| source != old);
        self.table(&name).sources.push(Source { name: old.name.clone(), rows });
        self.check_names(&self.database, &name, self.state.tables.get(&name).unwrap())
    }

    /// Copies the calls of a table into a plain one, where the names are only values.
    pub(crate) fn copy_calls(&mut self, step: Step) -> Outcome {
        let old = self.table_where(step, |table| table.kind == Kind::Variants && table.has_samples());
        let Some((old, new)) = old.zip(self.free_name(step.value)) else { return Ok(()) };
        let copy = Table { kind: Kind::Calls, ..self.table(&old).copy() };
        self.state.tables.insert(new.clone(), copy);
        self.run(format!(
            "CREATE TABLE {new} AS SELECT chrom, pos, sample, format.GT AS genotype FROM {old}_calls"
        ))
    }
}
