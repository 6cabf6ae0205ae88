//! The steps of a sequence. A step chooses among what exists when it runs, so that any other step can be removed.

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Create,
    CreateAs,
    Load,
    Insert,
    InsertUntilMerged,
    Update,
    Delete,
    Alter,
    Rename,
    Drop,
    Undrop,
    DropSource,
    DropSample,
    RenameSample,
    Index,
    Macro,
    PutKey,
    Snapshot,
    DropSnapshot,
    Archive,
    Unarchive,
    MoveArchive,
    Vacuum,
    Backup,
    Prune,
    Restore,
    RestoreTable,
    TakeOver,
    RotateKey,
    CopyDirectory,
    MoveDirectory,
    Reopen,
    Transaction,
    AddUser,
    Grant,
    Revoke,
    ShareView,
    Erase,
    Publish,
    Adopt,
    Link,
    Swap,
    Replace,
    CopyCalls,
    Attach,
    Standby,
    Race,
}

const WEIGHTS: [(Action, u32); 47] = [
    (Action::Create, 6),
    (Action::CreateAs, 4),
    (Action::Load, 6),
    (Action::Insert, 5),
    (Action::InsertUntilMerged, 1),
    (Action::Update, 10),
    (Action::Delete, 6),
    (Action::Alter, 4),
    (Action::Rename, 3),
    (Action::Drop, 3),
    (Action::Undrop, 3),
    (Action::DropSource, 4),
    (Action::DropSample, 3),
    (Action::RenameSample, 4),
    (Action::Index, 2),
    (Action::Macro, 2),
    (Action::PutKey, 1),
    (Action::Snapshot, 4),
    (Action::DropSnapshot, 2),
    (Action::Archive, 7),
    (Action::Unarchive, 2),
    (Action::MoveArchive, 1),
    (Action::Vacuum, 4),
    (Action::Backup, 12),
    (Action::Prune, 5),
    (Action::Restore, 3),
    (Action::RestoreTable, 3),
    (Action::TakeOver, 1),
    (Action::RotateKey, 2),
    (Action::CopyDirectory, 2),
    (Action::MoveDirectory, 1),
    (Action::Reopen, 2),
    (Action::Transaction, 12),
    (Action::AddUser, 3),
    (Action::Grant, 12),
    (Action::Revoke, 6),
    (Action::ShareView, 5),
    (Action::Erase, 8),
    (Action::Publish, 6),
    (Action::Adopt, 4),
    (Action::Link, 3),
    (Action::Swap, 5),
    (Action::Replace, 4),
    (Action::CopyCalls, 2),
    (Action::Attach, 3),
    (Action::Standby, 3),
    (Action::Race, 8),
];

#[derive(Clone, Copy, Debug)]
pub(crate) struct Step {
    pub(crate) action: Action,
    /// Chooses the table, snapshot or backup.
    pub(crate) object: usize,
    /// Chooses the form of the statement.
    pub(crate) form: usize,
    /// Chooses rows, values and names.
    pub(crate) value: usize,
}

/// Returns the steps of a seed. The first two create a plain table and another, so that few steps find nothing to do.
pub(crate) fn sequence(seed: u64, length: usize) -> Vec<Step> {
    let mut random = StdRng::seed_from_u64(seed);
    let step = |position| {
        let action = WEIGHTS.choose_weighted(&mut random, |(_, weight)| *weight).unwrap().0;
        let [object, form, value] = [(); 3].map(|()| random.random_range(0..720_720));
        match position {
            0 => Step { action: Action::Create, object, form: 0, value },
            1 => Step { action: Action::Create, object, form, value },
            _ => Step { action, object, form, value },
        }
    };
    (0..length).map(step).collect()
}

impl Step {
    /// Returns the steps that happen within this one, each with one of some actions.
    pub(crate) fn inner(self, actions: &[Action], count: usize) -> Vec<Self> {
        let steps = sequence(self.value as u64, 2 + count).into_iter().skip(2);
        steps.map(|step| Self { action: *pick(actions, step.object / 1001).unwrap(), ..step }).collect()
    }
}

/// Chooses one of some items by a number.
pub(crate) fn pick<T>(items: impl IntoIterator<Item = T>, number: usize) -> Option<T> {
    let items = Vec::from_iter(items);
    let position = number.checked_rem(items.len())?;
    items.into_iter().nth(position)
}
