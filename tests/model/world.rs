//! A database with its targets, beside the model of what they should hold.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use genomdb_engine::{Keyring, Token};
use tempfile::TempDir;

use crate::model::{
    Outcome,
    database::{Database, Reply},
    state::{State, Table, Tables},
    step::{Action, Step},
    target::Target,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Setting {
    Plain,
    Encrypted,
    ThreeNodes,
    S3,
}

impl Setting {
    /// Of 50 seeds, one runs on three nodes, one against S3, and a quarter in an encrypted directory.
    pub(crate) const fn of(seed: u64) -> Self {
        match (seed % 50, seed % 4) {
            (2, _) => Self::ThreeNodes,
            (3, _) => Self::S3,
            (_, 1) => Self::Encrypted,
            _ => Self::Plain,
        }
    }
}

/// A target of backups, and what it should have.
pub(crate) struct Backups {
    pub(crate) target: Target,
    /// The names and contents, oldest first.
    pub(crate) retained: Vec<(String, State)>,
    /// Whether a copy of the directory has written there since the last takeover.
    pub(crate) is_shared: bool,
    /// The files when the backups were last restored: with the same bytes, they need not be restored again.
    pub(crate) checked_files: Vec<(String, String)>,
    /// The number of the oldest backups that were restored then.
    pub(crate) checked: usize,
}

pub(crate) struct World {
    pub(crate) setting: Setting,
    pub(crate) database: Database,
    pub(crate) directory: PathBuf,
    /// The newest first.
    pub(crate) keys: Vec<String>,
    pub(crate) state: State,
    /// The tables that UNDROP can bring back, in the order of their drops.
    pub(crate) dropped: Vec<(String, Table)>,
    /// A target for each key; the last is in use.
    pub(crate) backups: Vec<Backups>,
    pub(crate) archives: Vec<Target>,
    /// Whether the archives may have packs that only another directory knows.
    pub(crate) has_orphans: bool,
    /// The people who were ever given a name by a rename.
    pub(crate) bearers: BTreeMap<String, BTreeSet<usize>>,
    /// Whether a message has said that the history or dropped data may have an erased person.
    pub(crate) may_keep_erased: bool,
    pub(crate) has_transaction: bool,
    /// The tables of the publication.
    pub(crate) published: Tables,
    /// Whether the database has attached its own publication.
    pub(crate) is_attached: bool,
    /// All tokens so far, also the revoked ones.
    pub(crate) tokens: Vec<Arc<Token>>,
    /// The statements and commands so far.
    pub(crate) log: Vec<String>,
    numbers: usize,
    /// Dropped last, when the database is closed.
    root: TempDir,
}

impl World {
    pub(crate) fn new(setting: Setting) -> Outcome<Self> {
        let root = tempfile::tempdir()?;
        let archives =
            ["cold", "colder"].map(|name| Target::create(&root.path().join(name), setting == Setting::S3));
        let mut world = Self {
            setting,
            database: Database::default(),
            directory: root.path().join("data"),
            keys: Vec::new(),
            state: State::default(),
            dropped: Vec::new(),
            backups: Vec::new(),
            archives: archives.into_iter().collect::<Outcome<_>>()?,
            has_orphans: false,
            bearers: BTreeMap::new(),
            may_keep_erased: false,
            has_transaction: false,
            published: Tables::new(),
            is_attached: false,
            tokens: Vec::new(),
            log: Vec::new(),
            numbers: 0,
            root,
        };
        world.add_target()?;
        world.open()?;
        Ok(world)
    }

    /// Returns a number that was never returned before.
    pub(crate) const fn number(&mut self) -> usize {
        self.numbers += 1;
        self.numbers
    }

    pub(crate) fn new_path(&mut self, prefix: &str) -> PathBuf {
        let name = format!("{prefix}{}", self.number());
        self.root.path().join(name)
    }

    /// Begins a target of backups, with a new key if the database is encrypted.
    pub(crate) fn add_target(&mut self) -> Outcome {
        if self.setting == Setting::Encrypted {
            let key = format!("{:016x}", self.number()).repeat(4);
            self.keys.insert(0, key);
        }
        let target = Target::create(&self.new_path("backups"), self.setting == Setting::S3)?;
        self.backups.push(Backups {
            target,
            retained: Vec::new(),
            is_shared: false,
            checked_files: Vec::new(),
            checked: 0,
        });
        Ok(())
    }

    pub(crate) fn keyring(&self) -> Option<Keyring> {
        (!self.keys.is_empty()).then(|| Keyring::parse(&self.keys.join("\n")).unwrap())
    }

    pub(crate) fn open(&mut self) -> Outcome {
        self.database = match self.setting {
            Setting::ThreeNodes => Database::three_nodes(&self.directory)?,
            _ => Database::open(&self.directory, self.keyring())?,
        };
        Ok(())
    }

    pub(crate) fn run(&mut self, statement: impl Into<String>) -> Outcome {
        self.reply(statement).map(drop)
    }

    pub(crate) fn reply(&mut self, statement: impl Into<String>) -> Outcome<Reply> {
        self.log.push(statement.into());
        self.database.reply(None, self.log.last().unwrap())
    }

    pub(crate) fn apply(&mut self, step: Step) -> Outcome {
        let is_directory = self.setting != Setting::ThreeNodes;
        match step.action {
            Action::Transaction => self.transaction(step),
            Action::AddUser => self.add_user(step),
            Action::Grant => self.grant(step),
            Action::Revoke => self.revoke(step),
            Action::ShareView => self.share_view(step),
            Action::Erase => self.erase(step),
            Action::Publish => self.publish(step),
            Action::Adopt => self.adopt(step),
            Action::Link => self.link(step),
            Action::Create => self.create(step),
            Action::CreateAs => self.create_as(step),
            Action::Load => self.load(step),
            Action::Insert => self.insert(step, 1),
            Action::InsertUntilMerged => self.insert(step, 66),
            Action::Update => self.update(step),
            Action::Delete => self.delete(step),
            Action::Alter => self.alter(step),
            Action::Rename => self.rename(step),
            Action::Drop => self.drop_table(step),
            Action::Undrop => self.undrop(step),
            Action::DropSource => self.drop_source(step),
            Action::DropSample | Action::RenameSample | Action::Swap => self.change_sample(step),
            Action::Replace => self.replace(step),
            Action::CopyCalls => self.copy_calls(step),
            Action::Attach => self.attach(step),
            Action::Race => self.race(step),
            Action::Standby if is_directory => self.fail_over(step),
            Action::Index => self.index(step),
            Action::Macro => self.define_macro(step),
            Action::PutKey => self.put_key(),
            Action::Snapshot => self.snapshot(),
            Action::DropSnapshot => self.drop_snapshot(step),
            Action::Archive => self.archive(step),
            Action::Unarchive => self.unarchive(step),
            Action::MoveArchive if self.setting != Setting::S3 => self.move_archive(step),
            Action::Vacuum => self.vacuum(),
            Action::Backup => self.backup(step.form.is_multiple_of(5)),
            Action::Prune => self.prune(1 + step.value % 2),
            Action::Restore => self.restore(step),
            Action::RestoreTable => self.restore_table(step),
            Action::TakeOver => self.take_over(),
            Action::RotateKey if self.setting == Setting::Encrypted => self.rotate_key(),
            Action::CopyDirectory if is_directory => self.copy_directory(step),
            Action::MoveDirectory if is_directory => self.move_directory(step),
            Action::Reopen if is_directory => self.reopen(),
            Action::MoveArchive
            | Action::Standby
            | Action::RotateKey
            | Action::CopyDirectory
            | Action::MoveDirectory
            | Action::Reopen => Ok(()),
        }
    }

    pub(crate) fn check(&mut self) -> Outcome {
        self.database.check(&self.state)?;
        self.check_erased()?;
        self.archives
            .iter()
            .chain(self.backups.iter().map(|backups| &backups.target))
            .try_for_each(Target::check_foreign_files)?;
        self.check_backups()
    }

    /// Drops all data, and checks that no target keeps a pack that nobody needs.
    pub(crate) fn erase_everything(&mut self) -> Outcome {
        for statement in
            drops_of(&std::mem::take(&mut self.state.tables), &std::mem::take(&mut self.state.snapshots))
        {
            self.run(statement)?;
        }
        self.backup(false)?;
        self.prune(1)?;
        self.check()?;
        let backups = self.backups.last().filter(|backups| !backups.is_shared).map(|backups| &backups.target);
        for target in self.archives.iter().filter(|_| !self.has_orphans).chain(backups) {
            if let Some((name, _)) = target.own_files()?.iter().find(|(name, _)| name.contains(".pack")) {
                return Err(format!("{name} was not erased").into());
            }
        }
        self.database.close()
    }
}

/// Returns the statements that erase tables and snapshots.
pub(crate) fn drops_of(tables: &Tables, snapshots: &BTreeMap<String, Tables>) -> Vec<String> {
    let snapshots = snapshots.keys().map(|name| format!("DROP SNAPSHOT {name}"));
    tables
        .keys()
        .map(|name| format!("DROP TABLE {name}"))
        .chain(snapshots)
        .chain(["VACUUM".to_owned()])
        .collect()
}
