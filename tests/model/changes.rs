//! The statements that change tables, each with its effect on the model.

use std::{fs, path::PathBuf};

use genomdb_layout::{catalog::unique_keys, history::Action as Change};
use genomdb_loader::{catalog::read_catalog, history_since};

use crate::model::{
    Outcome,
    state::{Kind, Row, Source, Table, sample_name},
    step::{Step, pick},
    world::World,
};

const NAMES: [&str; 5] = ["t1", "t2", "t3", "t4", "t5"];
const KINDS: [Kind; 6] =
    [Kind::Rows, Kind::Alignments, Kind::Variants, Kind::Features, Kind::Sequences, Kind::Variants];
const SNAPSHOTS_MAX: usize = 2;

type Predicate = Box<dyn Fn(&Row) -> bool>;

impl World {
    pub(crate) fn table_where(&self, step: Step, fits: impl Fn(&Table) -> bool) -> Option<String> {
        pick(self.state.tables.iter().filter(|(_, table)| fits(table)), step.object)
            .map(|(name, _)| name.clone())
    }

    fn plain_table(&self, step: Step) -> Option<String> {
        self.table_where(step, |table| table.kind == Kind::Rows)
    }

    pub(crate) fn free_name(&self, number: usize) -> Option<String> {
        pick(NAMES.into_iter().filter(|name| !self.state.tables.contains_key(*name)), number)
            .map(str::to_owned)
    }

    pub(crate) fn table(&mut self, name: &str) -> &mut Table {
        self.state.tables.get_mut(name).unwrap()
    }

    pub(crate) fn new_rows(&mut self, kind: Kind, count: usize, value: usize) -> Vec<Row> {
        let samples = if kind == Kind::Variants { 1 + value % 3 } else { 1 };
        let people = Vec::from_iter((0..samples).map(|_| self.number()));
        self.rows_of(&people, kind, count, value)
    }

    /// Returns new rows of up to three people, under their first names. Each person has a private allele among variants.
    pub(crate) fn rows_of(&mut self, people: &[usize], kind: Kind, count: usize, value: usize) -> Vec<Row> {
        let mut rows = Vec::new();
        for _ in 0..if kind == Kind::Variants { count.max(3) } else { count } {
            let id = self.number();
            rows.extend(people.iter().enumerate().map(|(number, &person)| Row {
                id,
                flag: (value >> ((id + number) % 16)) & 1 == 1,
                month: 1 + (id + value / 7) % 4,
                extra: id % 5,
                sample: sample_name(person),
                person,
                is_private: kind == Kind::Variants && id % 3 == number,
            }));
        }
        rows
    }

    /// Creates a table with two sources; a reference has one.
    pub(crate) fn create(&mut self, step: Step) -> Outcome {
        let (Some(name), kind) = (self.free_name(step.object), pick(KINDS, step.form).unwrap()) else {
            return Ok(());
        };
        if kind == Kind::Rows {
            let key = if step.value.is_multiple_of(3) { " UNIQUE" } else { "" };
            self.run(format!(
                "CREATE TABLE {name} (id BIGINT{key}, flag BOOLEAN DEFAULT true, day DATE, label TEXT)"
            ))?;
        }
        self.state.tables.insert(name.clone(), Table::new(kind));
        self.load_into(&name, step.value)?;
        if kind == Kind::Sequences { Ok(()) } else { self.load_into(&name, step.value / 11) }
    }

    pub(crate) fn create_as(&mut self, step: Step) -> Outcome {
        let can_copy = |table: &Table| table.kind != Kind::Sequences && table.rows().count() > 0;
        let Some((old, new)) = self.table_where(step, can_copy).zip(self.free_name(step.value)) else {
            return Ok(());
        };
        let mut copy = self.table(&old).copy();
        let omitted = pick(copy.rows(), step.form).unwrap().clone();
        let condition = match copy.kind {
            Kind::Variants | Kind::Calls => format!("pos <> {}", omitted.id),
            _ => format!("{} <> '{}'", copy.name_column, omitted.name()),
        };
        copy.retain(|row| row.id != omitted.id);
        self.state.tables.insert(new.clone(), copy);
        self.run(format!("CREATE TABLE {new} AS FROM {old} WHERE {condition}"))
    }

    pub(crate) fn load(&mut self, step: Step) -> Outcome {
        let name = self.table_where(step, |table| ![Kind::Sequences, Kind::Calls].contains(&table.kind));
        name.map_or(Ok(()), |name| self.load_into(&name, step.value))
    }

    /// Writes a file with new rows for a table.
    pub(crate) fn new_file(&mut self, name: &str, value: usize) -> Outcome<(PathBuf, Source)> {
        let kind = self.table(name).kind;
        let rows = self.new_rows(kind, 1 + value % 13, value);
        let (extension, text) = self.table(name).file(&rows);
        let path = self.new_path("file").with_extension(extension);
        fs::write(&path, text)?;
        let name = path.file_name().unwrap().to_str().map(str::to_owned);
        Ok((path, Source { name, rows }))
    }

    fn load_into(&mut self, name: &str, value: usize) -> Outcome {
        let (kind, (path, source)) = (self.table(name).kind, self.new_file(name, value)?);
        self.run(match kind {
            Kind::Sequences => format!("CREATE REFERENCE {name} FROM '{}'", path.display()),
            _ => format!("COPY {name} FROM '{}'", path.display()),
        })?;
        self.table(name).sources.push(source);
        Ok(())
    }

    pub(crate) fn insert(&mut self, step: Step, statements: usize) -> Outcome {
        let Some(name) = self.plain_table(step) else { return Ok(()) };
        let (version, mut inserted) = (read_catalog(self.database.node().database())?.version, Vec::new());
        for _ in 0..statements {
            let rows =
                self.new_rows(Kind::Rows, if statements == 1 { 1 + step.form % 6 } else { 1 }, step.value);
            let has_extra = self.table(&name).has_extra;
            let has_default = !self.table(&name).is_copy;
            // A row whose key is taken turns the flag of the stored one.
            let is_upsert = statements == 1 && self.has_key(&name)?;
            let taken = self.table(&name).rows_mut().last().filter(|_| is_upsert).map(|row| {
                row.flag = !row.flag;
                row.clone()
            });
            if statements == 1 && !is_upsert && step.value.is_multiple_of(3) {
                self.append(&name, &rows)?;
                inserted.push(rows);
                continue;
            }
            let values = rows.iter().chain(&taken).map(|row| {
                let extra = if has_extra { format!(", {}", row.extra) } else { String::new() };
                let flag = if row.flag && has_default { "DEFAULT".to_owned() } else { row.flag.to_string() };
                format!("({}, {flag}, DATE '{}', '{}'{extra})", row.id, row.day(), row.name())
            });
            let conflict =
                if is_upsert { " ON CONFLICT (id) DO UPDATE SET flag = excluded.flag" } else { "" };
            self.run(format!("INSERT INTO {name} VALUES {}{conflict}", Vec::from_iter(values).join(", ")))?;
            inserted.push(rows);
        }
        let database = self.database.node().database();
        let changes = history_since(database, &*read_catalog(database)?, version)?
            .into_iter()
            .flat_map(|entry| entry.changes);
        // The history has no uncommitted sources.
        let known = Vec::from_iter(self.table(&name).sources.iter().map(|source| source.name.clone()));
        let mut names = changes
            .filter(|change| change.action == Change::AddSource)
            .map(|change| change.source)
            .filter(|source| !known.contains(source));
        self.table(&name)
            .sources
            .extend(inserted.into_iter().map(|rows| Source { name: names.next().flatten(), rows }));
        Ok(())
    }

    /// Sends rows as Flight SQL does, with the columns in reverse order and with the types of a data frame.
    fn append(&mut self, name: &str, rows: &[Row]) -> Outcome {
        let columns = self.database.run(&format!("DESCRIBE {name}"))?;
        let label = columns.get(3).and_then(|row| row.split(',').next()).ok_or("no fourth column")?;
        let extra = if self.table(name).has_extra { "extra, " } else { "" };
        let values = rows.iter().map(|row| {
            format!(
                "({}, '{}', '{}', {}, {}::DOUBLE)",
                row.extra,
                row.name(),
                row.day(),
                u8::from(row.flag),
                row.id
            )
        });
        let values = Vec::from_iter(values).join(", ");
        let query = format!(
            "SELECT {extra}label AS {label}, day, flag, id FROM (VALUES {values}) v (extra, label, day, flag, id)"
        );
        self.log.push(format!("-- append to {name}: {query}"));
        self.database.append(name, &query)
    }

    /// Returns a condition on the rows of a plain table, in GQL and for the model.
    fn predicate(&self, name: &str, Step { form, value, .. }: Step) -> (String, Predicate) {
        let table = self.state.tables.get(name).unwrap();
        let (one, month) = (pick(table.rows(), value).map_or(0, |row| row.id), 1 + value % 4);
        let last = table.rows().filter(|row| row.flag).map(|row| row.id).max();
        match (form % 7, self.state.shift) {
            (0 | 1, _) => (format!("month(day) = {month}"), Box::new(move |row| row.month == month)),
            (2, Some(shift)) => {
                ("shift(id) % 3 = 0".to_owned(), Box::new(move |row| (row.id + shift).is_multiple_of(3)))
            }
            (3, _) => (
                format!("id = (SELECT max(id) FROM {name} WHERE flag)"),
                Box::new(move |row| Some(row.id) == last),
            ),
            (4, _) => (format!("{} = 'n{one}'", table.name_column), Box::new(move |row| row.id == one)),
            _ => (format!("id = {one}"), Box::new(move |row| row.id == one)),
        }
    }

    /// Changes cells without changing their sizes.
    pub(crate) fn update(&mut self, step: Step) -> Outcome {
        let Some(name) = self.plain_table(step) else { return Ok(()) };
        let ((condition, holds), changes_day) =
            (self.predicate(&name, step), (step.form / 7).is_multiple_of(3));
        let assignment = if changes_day { "day = DATE '2026-02-15'" } else { "flag = NOT flag" };
        self.run(match (step.form / 21) % 3 {
            0 => format!(
                "UPDATE {name} SET {assignment} FROM (SELECT id AS chosen FROM {name}, range(2) WHERE {condition}) WHERE id = chosen"
            ),
            _ => format!("UPDATE {name} SET {assignment} WHERE {condition}"),
        })?;
        for row in self.table(&name).rows_mut().filter(|row| holds(row)) {
            (row.month, row.flag) = if changes_day { (2, row.flag) } else { (row.month, !row.flag) };
        }
        Ok(())
    }

    pub(crate) fn delete(&mut self, step: Step) -> Outcome {
        let Some(name) = self.plain_table(step) else { return Ok(()) };
        let (condition, holds) = self.predicate(&name, step);
        self.table(&name).retain(|row| !holds(row));
        self.run(format!("DELETE FROM {name} WHERE {condition}"))
    }

    pub(crate) fn alter(&mut self, step: Step) -> Outcome {
        let Some(name) = self.plain_table(step) else { return Ok(()) };
        let table = self.table(&name);
        let change = match (step.form % 4, table.has_extra) {
            (0, _) => {
                let new = if table.name_column == "label" { "note" } else { "label" };
                format!("RENAME COLUMN {} TO {new}", std::mem::replace(&mut table.name_column, new))
            }
            (_, false) => {
                table.has_extra = true;
                table.rows_mut().for_each(|row| row.extra = 7);
                "ADD COLUMN extra BIGINT DEFAULT 7".to_owned()
            }
            (1, true) => {
                table.has_extra = false;
                "DROP COLUMN extra".to_owned()
            }
            (_, true) => {
                table.rows_mut().for_each(|row| row.extra += row.month);
                "ALTER COLUMN extra TYPE INT USING extra + month(day)".to_owned()
            }
        };
        self.run(format!("ALTER TABLE {name} {change}"))
    }

    pub(crate) fn rename(&mut self, step: Step) -> Outcome {
        let Some((old, new)) = self.table_where(step, |_| true).zip(self.free_name(step.value)) else {
            return Ok(());
        };
        let table = self.state.tables.remove(&old).unwrap();
        self.state.tables.insert(new.clone(), table);
        self.run(format!("ALTER TABLE {old} RENAME TO {new}"))
    }

    pub(crate) fn drop_table(&mut self, step: Step) -> Outcome {
        let Some(name) = self.table_where(step, |_| true) else { return Ok(()) };
        self.table(&name).grants.clear();
        self.dropped.extend(self.state.tables.remove_entry(&name));
        self.run(format!("DROP TABLE {name}"))
    }

    pub(crate) fn undrop(&mut self, step: Step) -> Outcome {
        let free =
            self.dropped.iter().map(|(name, _)| name).filter(|name| !self.state.tables.contains_key(*name));
        let Some(name) = pick(free, step.object).cloned() else { return Ok(()) };
        let last = self.dropped.iter().rposition(|(dropped, _)| *dropped == name).unwrap();
        self.state.tables.extend([self.dropped.remove(last)]);
        self.run(format!("UNDROP TABLE {name}"))
    }

    fn has_key(&self, name: &str) -> Outcome<bool> {
        let catalog = read_catalog(self.database.node().database())?;
        Ok(catalog.table("main", name).is_some_and(|table| !unique_keys(&table.schema).is_empty()))
    }

    /// Drops a loaded file or an INSERT, and sometimes takes that back.
    pub(crate) fn drop_source(&mut self, step: Step) -> Outcome {
        let has_names = |table: &Table| table.sources.iter().any(|source| source.name.is_some());
        let Some(name) = self.table_where(step, |table| table.kind != Kind::Sequences && has_names(table))
        else {
            return Ok(());
        };
        let source =
            pick(self.table(&name).sources.iter().filter_map(|source| source.name.clone()), step.value)
                .unwrap();
        self.run(format!("DROP SOURCE '{source}' FROM {name}"))?;
        let may_return =
            source.starts_with("file") && self.database.session.is_none() && !self.has_key(&name)?;
        if step.form.is_multiple_of(3) && may_return {
            return self.run(format!("UNDROP SOURCE '{source}' FROM {name}"));
        }
        self.table(&name).sources.retain(|known| known.name.as_ref() != Some(&source));
        Ok(())
    }

    pub(crate) fn index(&mut self, step: Step) -> Outcome {
        let Some(name) =
            self.table_where(step, |table| ![Kind::Sequences, Kind::Rows, Kind::Calls].contains(&table.kind))
        else {
            return Ok(());
        };
        let catalog = read_catalog(self.database.node().database())?;
        let statement = match catalog.value_indexes().find(|(table, _)| table.name == name) {
            Some((_, index)) => format!("DROP INDEX {}", index.name),
            None => format!("CREATE INDEX i{} ON {name} ({})", self.number(), self.table(&name).name_column),
        };
        self.run(statement)
    }

    pub(crate) fn define_macro(&mut self, step: Step) -> Outcome {
        self.state.shift = Some(step.value % 100);
        self.run(format!("CREATE OR REPLACE MACRO shift(x) AS x + {}", step.value % 100))?;
        self.run("CREATE OR REPLACE VIEW shifted AS SELECT shift(0) AS n")
    }

    pub(crate) fn put_key(&mut self) -> Outcome {
        let value = self.number().to_string();
        self.log.push(format!("kv put key {value}"));
        self.database.put(self.state.value.insert(value))
    }

    pub(crate) fn snapshot(&mut self) -> Outcome {
        if self.state.snapshots.len() == SNAPSHOTS_MAX {
            return Ok(());
        }
        let name = format!("s{}", self.number());
        self.state.snapshots.insert(name.clone(), self.state.tables.clone());
        self.run(format!("CREATE SNAPSHOT {name}"))
    }

    pub(crate) fn drop_snapshot(&mut self, step: Step) -> Outcome {
        let Some(name) = pick(self.state.snapshots.keys(), step.object).cloned() else { return Ok(()) };
        self.state.snapshots.remove(&name);
        self.run(format!("DROP SNAPSHOT {name}"))
    }

    pub(crate) fn vacuum(&mut self) -> Outcome {
        self.dropped.clear();
        self.may_keep_erased &= self.has_transaction;
        self.run("VACUUM")
    }
}
