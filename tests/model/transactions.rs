//! A transaction of several steps, between which another session changes, erases and backs up data (TXN-1, TXN-2).
//!
//! `tests/service/test_transactions.py` has the sessions that run at the same time, in processes that are killed.

use std::{collections::BTreeSet, mem, sync::Arc};

use genomdb_engine::Principal;

use crate::model::{
    Outcome,
    erasure::expect_warning,
    state::{Kind, State, Table, Tables},
    step::{Action, Step, sequence},
    world::{Setting, World},
};

/// A session's view of the database, and the words of its statements.
struct Side {
    state: State,
    words: BTreeSet<String>,
}

impl World {
    pub(crate) fn transaction(&mut self, step: Step) -> Outcome {
        let (base, node) = (self.state.clone(), Arc::clone(self.database.node()));
        let [mut ours, mut theirs] = [(); 2].map(|()| Side { state: base.clone(), words: BTreeSet::new() });
        let session = node.session(Principal::local());
        (self.database.session, self.has_transaction) = (Some((node, session)), true);
        self.run("BEGIN")?;
        use Action as A;
        let inner_steps = match step.object % 4 {
            0 => step.inner(&[A::CreateAs, A::CopyCalls, A::Swap, A::Erase, A::Erase], 3),
            _ => sequence(step.value as u64, 4 + step.object % 8).split_off(2),
        };
        for inner in inner_steps {
            let is_ours = match inner.action {
                A::Load | A::Insert | A::Update | A::Delete | A::Drop | A::Create => inner.value % 4 > 0,
                A::CreateAs | A::CopyCalls | A::Alter | A::Rename | A::DropSource | A::Macro => true,
                A::DropSample | A::RenameSample | A::Swap | A::Replace => true,
                A::Vacuum | A::Backup | A::Erase => false,
                _ => continue,
            };
            self.as_session(is_ours, if is_ours { &mut ours } else { &mut theirs }, |world| {
                world.apply(inner)
            })?;
            self.as_session(true, &mut ours, |world| world.database.check(&world.state))?;
            self.as_session(false, &mut theirs, Self::check)?;
        }
        (self.state, self.dropped) = (theirs.state, Vec::new());
        if self.state.erased != base.erased {
            let with_samples = base.tables.iter().filter(|(_, table)| table.kind != Kind::Rows);
            theirs.words.extend(with_samples.map(|(name, _)| name.clone()));
        }
        match step.form % 6 {
            0 => self.run("ROLLBACK")?,
            1 if self.setting != Setting::ThreeNodes => self.reopen()?,
            1 | 2 => self.log.push("the session is abandoned".to_owned()),
            _ => match self.reply("COMMIT") {
                Ok(reply) => self.commit(base, ours.state, &reply.warnings)?,
                Err(error) => {
                    let mut common = ours.words.intersection(&theirs.words);
                    if !error.to_string().contains("another transaction")
                        || !common.any(|word| word.len() == 2 && word.starts_with('t'))
                    {
                        return Err(error);
                    }
                }
            },
        }
        (self.database.session, self.has_transaction) = (None, false);
        Ok(())
    }

    /// Adds the changes of a transaction to the model, without the people who were erased since it began.
    fn commit(&mut self, mut base: State, mut ours: State, warnings: &[String]) -> Outcome {
        for (name, table) in ours.tables.iter().filter(|(name, _)| !base.tables.contains_key(*name)) {
            if table.rows().any(|row| self.state.erased.contains(&row.person)) {
                expect_warning(warnings, &format!("erased samples were removed from `{name}`"))?;
            }
        }
        base.erase(&self.state.erased);
        ours.erase(&self.state.erased);
        self.state.tables = merge(&base.tables, &ours.tables, &self.state.tables)?;
        (self.state.shift, self.state.names) = (ours.shift, ours.names);
        Ok(())
    }

    /// Runs work in the transaction, or outside of it.
    fn as_session(
        &mut self,
        is_ours: bool,
        side: &mut Side,
        work: impl FnOnce(&mut Self) -> Outcome,
    ) -> Outcome {
        let (hidden, logged) = (self.database.session.take_if(|_| !is_ours), self.log.len());
        mem::swap(&mut self.state, &mut side.state);
        let done = work(self);
        mem::swap(&mut self.state, &mut side.state);
        for line in self.log.iter_mut().skip(logged) {
            side.words.extend(line.split(' ').map(str::to_owned));
            line.push_str(if is_ours { "" } else { " -- in another session" });
        }
        self.database.session = self.database.session.take().or(hidden);
        done
    }
}

/// Returns the tables after a commit. Where both sides have changed one, the change of one side must be new rows.
fn merge(base: &Tables, ours: &Tables, theirs: &Tables) -> Outcome<Tables> {
    let mut merged = Tables::new();
    for name in BTreeSet::from_iter(ours.keys().chain(theirs.keys())) {
        let appended = |base: &Table, longer: &Table, other: &Table| {
            let sources = [&other.sources, longer.sources.strip_prefix(&base.sources[..])?].concat();
            Some(Table { sources, ..other.clone() })
        };
        let table = match [base, ours, theirs].map(|side| side.get(name)) {
            [base, ours, theirs] if ours == base => theirs.cloned(),
            [base, ours, theirs] if theirs == base => ours.cloned(),
            [Some(base), Some(ours), Some(theirs)]
                if let Some(both) = appended(base, ours, theirs).or_else(|| appended(base, theirs, ours)) =>
            {
                Some(both)
            }
            _ => return Err(format!("the commit has lost a change of {name}").into()),
        };
        merged.extend(table.map(|table| (name.clone(), table)));
    }
    Ok(merged)
}
