//! Archives, backups and copies of the directory, each with its effect on the model.

use std::{collections::BTreeMap, fs, path::Path, process::Command, sync::Arc};

use genomdb_engine::backup::{self, RestoreRequest, check_backups, list_backups, prune_backups};

use crate::model::{
    Outcome,
    database::{Database, unwatched},
    erasure::expect_warning,
    state::State,
    step::{Step, pick},
    world::{Backups, World, drops_of},
};

impl World {
    pub(crate) fn in_use(&mut self) -> &mut Backups {
        self.backups.last_mut().unwrap()
    }

    pub(crate) fn target(&self) -> Outcome<Arc<backup::Target>> {
        Ok(backup::target(&self.backups.last().unwrap().target.address)?.with_keys(self.keyring()))
    }

    /// Returns the content of the newest backup.
    fn newest(&mut self) -> State {
        self.in_use().retained.last().unwrap().1.clone()
    }

    pub(crate) fn archive(&mut self, step: Step) -> Outcome {
        let Some(name) = self.table_where(step, |_| true) else { return Ok(()) };
        let target = &pick(&self.archives, step.value).unwrap().address;
        let files =
            self.state.tables.get(&name).unwrap().sources.iter().filter_map(|source| source.name.as_ref());
        self.run(match (step.form % 4, pick(files.filter(|file| file.starts_with("file")), step.value / 2)) {
            (0, Some(file)) => format!("ARCHIVE SOURCE '{file}' FROM {name} TO '{target}'"),
            (1, _) => format!("ARCHIVE TABLE {name} TO '{target}' AFTER 0"),
            _ => format!("ARCHIVE TABLE {name} TO '{target}'"),
        })
    }

    pub(crate) fn unarchive(&mut self, step: Step) -> Outcome {
        self.table_where(step, |_| true).map_or(Ok(()), |name| self.run(format!("UNARCHIVE TABLE {name}")))
    }

    /// Renames the directory of an archive, and then back, since backups name it.
    pub(crate) fn move_archive(&mut self, step: Step) -> Outcome {
        let home = pick(&self.archives, step.value).unwrap().address.clone();
        let (away, tables) = (format!("{home}-moved"), Vec::from_iter(self.state.tables.keys().cloned()));
        for (old, new) in [(&home, &away), (&away, &home)].into_iter().filter(|_| !tables.is_empty()) {
            self.log.push(format!("mv {old} {new}"));
            fs::rename(old, new)?;
            tables.iter().try_for_each(|name| self.run(format!("ARCHIVE TABLE {name} TO '{new}'")))?;
            // VACUUM also empties the cache.
            self.vacuum()?;
            self.database.check(&self.state)?;
        }
        Ok(())
    }

    pub(crate) fn backup(&mut self, verifies: bool) -> Outcome {
        self.log.push("backup".to_owned());
        let written = self.database.node().backup_with_warnings(&self.target()?, verifies, unwatched())?;
        let state = self.state.clone();
        self.in_use().retained.push((written.value.0.name, state));
        match written.warnings.is_empty() == self.in_use().is_shared {
            true => Err(format!("the backup has the warnings {:?}", written.warnings).into()),
            false => Ok(()),
        }
    }

    pub(crate) fn prune(&mut self, keep: usize) -> Outcome {
        if self.in_use().retained.is_empty() {
            return Ok(());
        }
        self.log.push(format!("backup prune --keep {keep}"));
        prune_backups(&self.target()?, keep)?;
        let backups = self.in_use();
        if !backups.is_shared {
            backups.retained.drain(..backups.retained.len().saturating_sub(keep));
        }
        Ok(())
    }

    pub(crate) fn take_over(&mut self) -> Outcome {
        if self.in_use().retained.is_empty() {
            return Ok(());
        }
        self.log.push("take-over".to_owned());
        let (address, newest) = (self.in_use().target.address.clone(), self.newest());
        let taken = self.database.node().take_over(&address, unwatched())?;
        self.state.access.revoke_tokens_as(&newest.access);
        self.erase_again(&newest, &taken.warnings)?;
        let state = self.state.clone();
        self.in_use().retained.push((taken.value.backup.unwrap().0.name, state));
        self.in_use().is_shared = false;
        for archive in &self.archives {
            if archive.own_files()?.iter().any(|(name, _)| name.ends_with("GENOMDB")) {
                self.database.node().take_over(&archive.address, unwatched())?;
            }
        }
        Ok(())
    }

    /// Loses the directory, and goes on with a backup.
    pub(crate) fn restore(&mut self, step: Step) -> Outcome {
        let Some((name, state)) = pick(&self.in_use().retained, step.object).cloned() else {
            return Ok(());
        };
        let mut request = RestoreRequest::default();
        (request.backup, request.keeps_archives) = (Some(name), step.form.is_multiple_of(2));
        self.log.push(format!("rm -r data; {request:?}"));
        self.database.close()?;
        fs::remove_dir_all(&self.directory)?;
        self.open()?;
        let restored = self.database.node().restore_with_warnings(&self.target()?, &request, unwatched())?;
        (self.state, self.dropped, self.has_orphans, self.may_keep_erased) = (state, Vec::new(), true, false);
        let newest = self.newest();
        self.erase_again(&newest, &restored.warnings)?;
        let statements = self.state.revoke_as(&newest);
        statements.into_iter().try_for_each(|statement| self.run(statement))?;
        self.check_access(step, true)
    }

    /// Restores a table under a free name, or else under its own, which succeeds only if that changes nothing.
    pub(crate) fn restore_table(&mut self, step: Step) -> Outcome {
        let Some((backup, state)) = pick(&self.in_use().retained, step.object).cloned() else {
            return Ok(());
        };
        let Some((old, mut table)) = pick(state.tables, step.value) else { return Ok(()) };
        let (erased, saved) = (&self.newest().erased | &self.state.erased, table.clone());
        table.retain(|row| !erased.contains(&row.person));
        let new =
            self.free_name(step.value).filter(|_| step.form.is_multiple_of(2)).unwrap_or_else(|| old.clone());
        let mut request = RestoreRequest::default();
        (request.table, request.rename) =
            (Some(("main".to_owned(), old)), Some(("main".to_owned(), new.clone())));
        request.backup = Some(backup);
        self.log.push(format!("{request:?}"));
        let exists = self.state.tables.contains_key(&new);
        table.grants = self.state.tables.get(&new).map(|own| own.grants.clone()).unwrap_or_default();
        match self.database.node().restore_with_warnings(&self.target()?, &request, unwatched()) {
            Ok(restored) if restored.value.1 == exists => {
                return Err("the restore misreports whether it changed the table".into());
            }
            Ok(restored) => {
                if !exists && saved.sources != table.sources {
                    expect_warning(&restored.warnings, "the history has them until VACUUM")?;
                    self.may_keep_erased = true;
                }
                for (person, name) in
                    state.names.into_iter().filter(|(person, _)| !exists && table.holds(*person))
                {
                    self.state.names.entry(person).or_insert(name);
                }
                self.state.tables.insert(new, table);
            }
            Err(error) if exists && error.to_string().contains("exists") => {}
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    /// Restores each retained backup, unless that was done while the target had all the bytes that it has now.
    pub(crate) fn check_backups(&mut self) -> Outcome {
        let (target, files) = (self.target()?, self.in_use().target.own_files()?);
        let backups = self.in_use();
        if files == backups.checked_files {
            return Ok(());
        }
        // A later erasure changes what an earlier backup restores.
        let erased = |number: usize| {
            backups.retained.get(number.saturating_sub(1)).map(|(_, state)| state.erased.len())
        };
        let is_extended = backups.checked_files.iter().all(|file| files.contains(file))
            && erased(backups.checked) == erased(backups.retained.len());
        let (retained, checked) = (backups.retained.clone(), if is_extended { backups.checked } else { 0 });
        let listed = list_backups(&target)?
            .into_iter()
            .map(|info| info.map(|info| info.name))
            .collect::<Result<Vec<_>, _>>()?;
        let faults = check_backups(&target, None, unwatched())?;
        if !listed.iter().eq(retained.iter().map(|(name, _)| name)) || !faults.is_empty() {
            return Err(format!("the target has the backups {listed:?}, and the faults {faults:?}").into());
        }
        for (name, state) in retained.iter().skip(checked) {
            let (directory, mut request) = (self.new_path("trial"), RestoreRequest::default());
            let mut trial = Database::open(&directory, self.keyring())?;
            request.backup = Some(name.clone());
            trial.node().restore(&target, &request, unwatched())?;
            let mut state = state.clone();
            state.erase(&retained.last().unwrap().1.erased);
            trial.check(&state).map_err(|error| format!("backup {name}: {error}"))?;
            trial.close()?;
            fs::remove_dir_all(directory)?;
        }
        if self.in_use().target.own_files()? != files {
            return Err("a list, a check or a restore has written to the target".into());
        }
        (self.in_use().checked_files, self.in_use().checked) = (files, retained.len());
        Ok(())
    }

    pub(crate) fn rotate_key(&mut self) -> Outcome {
        self.log.push("a new key and a new target".to_owned());
        self.add_target()?;
        self.reopen()?;
        self.vacuum()
    }

    pub(crate) fn reopen(&mut self) -> Outcome {
        self.log.push("reopen".to_owned());
        self.database.close()?;
        self.open()
    }

    /// Moves the directory within its file system, or as to another one.
    pub(crate) fn move_directory(&mut self, step: Step) -> Outcome {
        let new = self.new_path("data");
        self.log.push(format!("mv {} {}", self.directory.display(), new.display()));
        self.database.close()?;
        if step.form.is_multiple_of(2) {
            fs::rename(&self.directory, &new)?;
        } else {
            copy(&self.directory, &new)?;
            fs::remove_dir_all(&self.directory)?;
        }
        self.directory = new;
        self.open()
    }

    /// Copies the directory, and erases everything in the copy. Sometimes both then write a backup.
    pub(crate) fn copy_directory(&mut self, step: Step) -> Outcome {
        let (directory, writes_backup) = (self.new_path("copy"), step.form.is_multiple_of(2));
        self.log.push(format!("cp -a data copy; the copy drops all; both write a backup: {writes_backup}"));
        self.database.close()?;
        copy(&self.directory, &directory)?;
        self.open()?;
        let mut other = Database::open(&directory, self.keyring())?;
        other.check(&self.state)?;
        if let Some(name) = self.table_where(step, |_| step.value.is_multiple_of(2)) {
            other.run(&format!("UNARCHIVE TABLE {name}"))?;
        }
        drops_of(&self.state.tables, &self.state.snapshots)
            .iter()
            .try_for_each(|statement| other.run(statement).map(drop))?;
        if writes_backup {
            self.backup(false)?;
            let (info, _) = other.node().backup(&self.target()?, false, unwatched())?;
            let state = State { tables: BTreeMap::new(), snapshots: BTreeMap::new(), ..self.state.clone() };
            self.in_use().retained.push((info.name, state));
            self.in_use().is_shared = true;
        }
        other.close()?;
        fs::remove_dir_all(directory)?;
        // The cache would hide a deleted pack.
        let _absent = fs::remove_dir_all(self.directory.join("cache"));
        Ok(())
    }
}

fn copy(from: &Path, to: &Path) -> Outcome {
    Command::new("cp")
        .arg("-a")
        .args([from, to])
        .status()?
        .success()
        .then_some(())
        .ok_or_else(|| "cp failed".into())
}
