//! Resources that the users of a server share, and of which no one user may take all.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use parking_lot::Mutex;

use crate::{Identity, Role};

/// A counted resource with a limit for each user, and a larger one for all; clones share it.
#[derive(Clone, Debug)]
pub struct Pool(Arc<Limits>);

#[derive(Debug)]
struct Limits {
    each_max: u64,
    all_max: u64,
    /// The sum, and the amount of each user by its id.
    taken: Mutex<(u64, HashMap<u64, u64>)>,
}

/// An amount that goes back to its pool when this is dropped.
#[derive(Debug)]
pub struct Share {
    pool: Pool,
    user: u64,
    amount: u64,
}

impl Pool {
    /// Returns a pool of which a user may have `each_max`, and which has enough for so many such users.
    pub fn new(each_max: u64, users: u64) -> Self {
        Self(Arc::new(Limits { each_max, all_max: each_max.saturating_mul(users), taken: Mutex::default() }))
    }

    /// Returns the most that one user may have.
    pub fn each_max(&self) -> u64 {
        self.0.each_max
    }

    /// Returns the amount that all users have.
    pub fn taken(&self) -> u64 {
        self.0.taken.lock().0
    }

    /// Returns a share of nothing, which may grow.
    pub fn share_of(&self, user: &Identity) -> Share {
        Share { pool: self.clone(), user: user.id(), amount: 0 }
    }

    /// Takes one; `None` if the user, or all together, have reached the limit.
    pub fn take_one(&self, user: &Identity) -> Option<Share> {
        let mut share = self.share_of(user);
        share.grow(1).then_some(share)
    }
}

impl Share {
    /// Takes more; returns false, and takes nothing, if that is beyond a limit.
    pub fn grow(&mut self, more: u64) -> bool {
        self.grow_in_place_of(more, 0)
    }

    /// As [`Share::grow`], for a user who is about to give `freed` back.
    pub(crate) fn grow_in_place_of(&mut self, more: u64, freed: u64) -> bool {
        let Limits { each_max, all_max, taken } = &*self.pool.0;
        let (all, users) = &mut *taken.lock();
        let fits = |taken: u64, max: u64| more <= freed || taken.saturating_add(more - freed) <= max;
        if !fits(*all, *all_max) || !fits(users.get(&self.user).copied().unwrap_or(0), *each_max) {
            return false;
        }
        *users.entry(self.user).or_default() += more;
        (*all, self.amount) = (*all + more, self.amount + more);
        true
    }

    pub(crate) const fn amount(&self) -> u64 {
        self.amount
    }

    /// Returns another share of the same user, of nothing.
    pub(crate) fn another(&self) -> Self {
        Self { pool: self.pool.clone(), user: self.user, amount: 0 }
    }

    pub(crate) const fn pool(&self) -> &Pool {
        &self.pool
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let (all, users) = &mut *self.pool.0.taken.lock();
        *all -= self.amount;
        let left = users.remove(&self.user).unwrap_or(0) - self.amount;
        users.extend((left > 0).then_some((self.user, left)));
    }
}

/// A queue of each user, which it passes before the common one; it exists while it is in use.
#[derive(Debug)]
pub(crate) struct OwnQueues<T>(Mutex<HashMap<u64, Weak<T>>>);

impl<T> Default for OwnQueues<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> OwnQueues<T> {
    /// Returns the queue of a user; an admin has none.
    pub(crate) fn of(&self, user: &Identity, new: impl FnOnce() -> T) -> Option<Arc<T>> {
        if user.role == Role::Admin {
            return None;
        }
        let mut all = self.0.lock();
        all.get(&user.id()).and_then(Weak::upgrade).or_else(|| {
            let queue = Arc::new(new());
            all.retain(|_, queue| queue.strong_count() > 0);
            all.insert(user.id(), Arc::downgrade(&queue));
            Some(queue)
        })
    }

    pub(crate) fn all(&self) -> Vec<Arc<T>> {
        self.0.lock().values().filter_map(Weak::upgrade).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Principal;

    #[test]
    fn a_user_at_its_limit_leaves_room_for_others_up_to_that_of_all() {
        let [a, b, c] =
            ["a", "b", "c"].map(|name| Identity::from(Principal { name: name.into(), role: Role::Reader }));
        let pool = Pool::new(2, 2);
        let first = [&a, &a, &a, &b, &b, &c].map(|user| pool.take_one(user));
        assert_eq!(first.each_ref().map(Option::is_some), [true, true, false, true, true, false]);
        drop(first);
        assert_eq!((pool.taken(), pool.take_one(&c).is_some()), (0, true));
    }
}
