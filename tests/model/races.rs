//! Two single statements at the same time. Both must succeed, with the result of one of their two orders (TXN-4).

use crate::model::{
    Outcome,
    erasure::names,
    state::{Kind, Row, Source, State, Table},
    step::{Step, pick},
    world::World,
};

/// A statement, and its effect on the model.
type Change = (String, Box<dyn Fn(&mut State)>);

fn change_of(name: &str, text: String, effect: impl Fn(&mut Table) + 'static) -> Change {
    let name = name.to_owned();
    (text, Box::new(move |state| effect(state.tables.get_mut(&name).unwrap())))
}

impl World {
    pub(crate) fn race(&mut self, step: Step) -> Outcome {
        let Some(name) = self.table_where(step, |table| table.kind == Kind::Rows || table.has_samples())
        else {
            return Ok(());
        };
        let mut changes = match self.table(&name).kind {
            Kind::Rows => self.changes_of_rows(&name, step),
            _ => self.changes_of_samples(&name, step)?,
        };
        let first = changes.remove(step.form % changes.len());
        let Some(second) = pick(changes, step.value) else { return Ok(()) };
        self.log.push(format!("{}; -- and at the same time:\n{}", first.0, second.0));
        let replies = self.database.run_both([&first.0, &second.0])?;
        // OR REPLACE adds to what UNDROP finds, and an erasure ends it.
        self.dropped.clear();
        self.may_keep_erased |= replies.iter().any(|reply| names(&reply.rows, "dropped data"));
        let mut differences = Vec::new();
        for order in [[&first, &second], [&second, &first]] {
            let mut state = self.state.clone();
            order.iter().for_each(|(_, effect)| effect(&mut state));
            match self.database.check(&state) {
                Ok(()) => {
                    self.state = state;
                    return Ok(());
                }
                Err(difference) => differences.push(difference.to_string()),
            }
        }
        Err(format!("the result is that of neither order: {differences:?}").into())
    }

    fn changes_of_rows(&mut self, name: &str, step: Step) -> Vec<Change> {
        let (rows, has_extra) = (self.new_rows(Kind::Rows, 2, step.value), self.table(name).has_extra);
        let values = rows.iter().map(|row| {
            let extra = if has_extra { format!(", {}", row.extra) } else { String::new() };
            format!("({}, {}, DATE '{}', '{}'{extra})", row.id, row.flag, row.day(), row.name())
        });
        let insert = format!("INSERT INTO {name} VALUES {}", Vec::from_iter(values).join(", "));
        vec![
            change_of(name, insert, move |table| {
                table.sources.push(Source { name: None, rows: rows.clone() })
            }),
            change_of(name, format!("CREATE OR REPLACE TABLE {name} AS FROM {name}"), |table| {
                *table = Table { grants: table.grants.clone(), ..table.copy() }
            }),
            change_of(name, format!("UPDATE {name} SET flag = NOT flag WHERE month(day) > 2"), |table| {
                table.rows_mut().filter(|row| row.month > 2).for_each(|row| row.flag = !row.flag)
            }),
            change_of(name, format!("DELETE FROM {name} WHERE flag AND month(day) = 4"), |table| {
                table.retain(|row| !row.flag || row.month != 4)
            }),
        ]
    }

    /// Each of these statements means another person, or none.
    fn changes_of_samples(&mut self, name: &str, step: Step) -> Outcome<Vec<Change>> {
        let (path, source) = self.new_file(name, step.value)?;
        let load = format!("COPY {name} FROM '{}'", path.display());
        let mut changes = vec![change_of(name, load, move |table| table.sources.push(source.clone()))];
        let mut people = Vec::from_iter(self.table(name).rows().cloned());
        people.sort_by_key(|row| row.person);
        people.dedup_by_key(|row| row.person);
        // The copy of a table that has lost all its sources is a plain one.
        if let Some(new) = self.free_name(step.value).filter(|_| people.len() > 1) {
            let (text, old) = (format!("CREATE TABLE {new} AS FROM {name}"), name.to_owned());
            let copy = move |state: &mut State| {
                state.tables.insert(new.clone(), state.tables.get(&old).unwrap().copy());
            };
            changes.push((text, Box::new(copy)));
        }
        for (number, Row { person, sample, .. }) in people.into_iter().enumerate().take(3) {
            if number == 1 {
                let (new, table) = (self.new_pseudonym(person), name.to_owned());
                let text = format!("ALTER TABLE {name} RENAME SAMPLE '{sample}' TO '{new}'");
                changes.push((text, Box::new(move |state| state.rename(&table, &[(person, new.clone())]))));
            } else if let Some(text) = self.erasure_of(person, step) {
                changes.push((text, Box::new(move |state| _ = state.erase(&[person].into()))));
            }
        }
        Ok(changes)
    }
}
