//! A transaction of several steps, between which another session changes, erases and backs up data (TXN-1, TXN-2).
//!
//! `tests/service/test_transactions.py` has the sessions that run at the same time, in processes that are killed.

use std::{collections::BTreeSet, mem, sync::Arc};

use genomdb_engine::Principal;

use crate::model::{
    Outcome,
    state::{State, Table, Tables},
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
        let (base, node) = (self.state.tables.clone(), Arc::clone(self.database.node()));
        let [mut ours, mut theirs] =
            [(); 2].map(|()| Side { state: self.state.clone(), words: BTreeSet::new() });
        let session = node.session(Principal::local());
        self.database.session = Some((node, session));
        self.run("BEGIN")?;
        for inner in sequence(step.value as u64, 4 + step.object % 8).into_iter().skip(2) {
            use Action as A;
            let is_ours = match inner.action {
                A::Load | A::Insert | A::Update | A::Delete | A::Drop | A::Create => inner.value % 4 > 0,
                A::CreateAs
                | A::Alter
                | A::Rename
                | A::DropSource
                | A::DropSample
                | A::RenameSample
                | A::Macro => true,
                A::Vacuum | A::Backup => false,
                _ => continue,
            };
            self.as_session(is_ours, if is_ours { &mut ours } else { &mut theirs }, |world| {
                world.apply(inner)
            })?;
            self.as_session(true, &mut ours, |world| world.database.check(&world.state))?;
            self.as_session(false, &mut theirs, Self::check)?;
        }
        (self.state, self.dropped) = (theirs.state, Vec::new());
        match step.form % 6 {
            0 => self.run("ROLLBACK")?,
            1 if self.setting != Setting::ThreeNodes => self.reopen()?,
            1 | 2 => self.log.push("the session is abandoned".to_owned()),
            _ => match self.run("COMMIT") {
                Ok(()) => {
                    self.state.tables = merge(&base, &ours.state.tables, &self.state.tables)?;
                    self.state.shift = ours.state.shift;
                }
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
        self.database.session = None;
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
