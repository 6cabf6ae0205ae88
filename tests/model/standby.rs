//! A standby that was restored from a backup, and takes over the target when the database is lost.

use std::{fs, mem};

use genomdb_engine::backup::RestoreRequest;

use crate::model::{
    Outcome,
    database::{Database, unwatched},
    step::{Action, Step},
    world::World,
};

impl World {
    /// Both copies change before the takeover, which must bring the standby the erasures and revocations of the other.
    pub(crate) fn fail_over(&mut self, step: Step) -> Outcome {
        use Action as A;
        self.backup(false)?;
        let (directory, state) = (self.new_path("standby"), self.state.clone());
        self.log.push("restore into a standby".to_owned());
        let mut standby = Database::open(&directory, self.keyring())?;
        standby.node().restore(&self.target()?, &RestoreRequest::default(), unwatched())?;
        standby.close()?;
        self.apply_all(step.inner(&[A::Erase, A::Erase, A::Swap, A::Replace, A::Revoke], 3))?;
        self.backup(false)?;

        self.log.push("rm -r data; the standby goes on".to_owned());
        self.database.close()?;
        fs::remove_dir_all(mem::replace(&mut self.directory, directory))?;
        (self.state, self.dropped, self.has_orphans, self.may_keep_erased) = (state, Vec::new(), true, false);
        self.open()?;
        let later = Step { value: step.form, ..step };
        self.apply_all(later.inner(&[A::CreateAs, A::CopyCalls, A::RenameSample, A::Swap], step.object % 3))?;
        self.take_over()?;
        self.check_access(step, true)
    }

    fn apply_all(&mut self, steps: Vec<Step>) -> Outcome {
        steps.into_iter().try_for_each(|step| self.apply(step).and_then(|()| self.check()))
    }
}
