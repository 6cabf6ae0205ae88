//! A database that attaches its own publication, while its tables change and are published again.

use std::fs;

use crate::model::{
    Outcome,
    erasure::expect_warning,
    state::Kind,
    step::{Action, Step},
    world::World,
};

impl World {
    pub(crate) fn attach(&mut self, step: Step) -> Outcome {
        self.publish(step)?;
        self.run(format!("ATTACH '{}' AS p", self.publication()))?;
        self.is_attached = true;
        self.check_attached()?;
        use Action as A;
        for inner in step.inner(&[A::Publish, A::Erase, A::Erase, A::RenameSample, A::Replace, A::Update], 3)
        {
            self.apply(inner)?;
            self.check()?;
            self.check_attached()?;
        }
        self.import_erased()?;
        if step.object.is_multiple_of(2) {
            self.lose_attachment()?;
        }
        self.is_attached = false;
        self.run("DETACH p")
    }

    fn check_attached(&self) -> Outcome {
        self.published.iter().try_for_each(|(name, table)| {
            self.database.expect(&table.query(&format!("p.{name}")), table.rows().map(|row| table.line(row)))
        })
    }

    /// Copies each attached table that has an erased person. It may be another person of that name, so a warning says so.
    fn import_erased(&mut self) -> Outcome {
        for (name, table) in self.published.clone() {
            if table.kind == Kind::Calls || !table.rows().any(|row| self.state.erased.contains(&row.person)) {
                continue;
            }
            let reply = self.reply(format!("CREATE TABLE imported AS FROM p.{name}"))?;
            expect_warning(&reply.warnings, "was erased from this database")?;
            self.database.expect(&table.query("imported"), table.rows().map(|row| table.line(row)))?;
            self.run("DROP TABLE imported")?;
            self.vacuum()?;
        }
        Ok(())
    }

    /// Moves the publication away for a while, which must not harm the stored tables.
    fn lose_attachment(&mut self) -> Outcome {
        let (home, away) = (self.publication(), self.new_path("away"));
        self.log.push("mv publication away".to_owned());
        fs::rename(&home, &away)?;
        self.database.check(&self.state)?;
        self.run("SHOW TABLES")?;
        fs::rename(away, home)?;
        self.check_attached()
    }
}
