//! The age of a replica's state, by the last confirmations of its leader.

use std::{collections::VecDeque, time::Duration};

use parking_lot::Mutex;

use crate::{clock::Clock, raft::message::Confirmed};

/// Messages of the leader that are remembered until they are applied.
const CONTACTS_MAX: usize = 16;

/// A confirmation of the leader, and the time of its arrival.
#[derive(Clone, Copy, Debug)]
struct Contact {
    /// Time of arrival, by this node's clock.
    received: Duration,
    confirmed: Confirmed,
}

/// The last confirmations of the leader.
#[derive(Debug, Default)]
pub(crate) struct Freshness(Mutex<Contacts>);

#[derive(Debug, Default)]
struct Contacts {
    /// The newest contact whose committed entries are all applied.
    newest_applied: Option<Contact>,
    /// Newer contacts, oldest first.
    ahead: VecDeque<Contact>,
}

impl Freshness {
    /// Notes the moment at which the leader last led for certain.
    pub(crate) fn contact(&self, confirmed: Confirmed, clock: &dyn Clock) {
        let mut contacts = self.0.lock();
        // The leader repeats a confirmation in every message until the next heartbeat.
        if contacts
            .ahead
            .back()
            .or(contacts.newest_applied.as_ref())
            .is_some_and(|last| last.confirmed == confirmed)
        {
            return;
        }
        if contacts.ahead.len() == CONTACTS_MAX {
            // The newer half is kept: those contacts count once their entries are applied.
            contacts.ahead.drain(1..CONTACTS_MAX / 2);
        }
        contacts.ahead.push_back(Contact { received: clock.now(), confirmed });
    }

    /// Returns the longest time for which the applied state can have been outdated.
    ///
    /// This is the larger of two ages: by this node's clock since the message came, and by both nodes' wall
    /// clocks since its sender led for certain. Either alone can be wrong: a message may have waited in a
    /// socket, and clocks may differ.
    pub(crate) fn age(&self, applied: u64, clock: &dyn Clock) -> Option<Duration> {
        let mut contacts = self.0.lock();
        while let Some(contact) = contacts.ahead.front().copied()
            && contact.confirmed.committed <= applied
        {
            contacts.newest_applied = Some(contact);
            contacts.ahead.pop_front();
        }
        let contact = contacts.newest_applied?;
        let by_wall = Duration::from_millis(clock.wall().0.saturating_sub(contact.confirmed.at.0));
        Some(by_wall.max(clock.now().saturating_sub(contact.received)))
    }
}
