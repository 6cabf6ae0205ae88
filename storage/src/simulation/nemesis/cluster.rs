//! The actions of operators during faults: splits, merges, sleep, moves, changes of leaders.

use std::{sync::Arc, time::Duration};

use openraft::AsyncRuntime as _;
use rand::{RngExt as _, seq::IndexedRandom as _};

use super::Nemesis;
use crate::{
    kv::Key,
    range::{RangeDescriptor, RangeId, Space},
    rpc::Admin,
    runtime::Runtime,
    simulation::{ballast, trace::now, world::World},
};

/// Time that an operator waits for a response.
const ADMIN_TIMEOUT: Duration = Duration::from_secs(2);
/// Largest number of ranges: each costs time.
const RANGES_MAX: usize = 7;

/// Returns whether the driver has accepted the request.
async fn request(world: &World, admin: Admin) -> bool {
    let text = format!("{admin:?}");
    let result = world.request(admin, ADMIN_TIMEOUT).await;
    world.trace.event(format_args!("operator: {text}: {result:?}"));
    result.is_ok()
}

impl Nemesis {
    fn any_range(&self) -> Option<RangeId> {
        let ranges = self.world.ranges();
        self.world.draw(|random| ranges.choose(random).copied())
    }

    pub(super) fn split(&mut self) -> bool {
        const SPLIT_KEYS: [&str; 12] =
            ["b-r1", "c", "c-account\0", "g", "i", "k-", "k-r1", "k-z", "o", "s-c", "t", "w"];
        let ranges = self.world.descriptors();
        let split_key = self.world.draw(|random| SPLIT_KEYS.choose(random).copied()).unwrap_or("k-");
        let at = Key::from(split_key);
        let fits = |range: &&RangeDescriptor| {
            range.space == Space::User && range.keys.contains(&at) && range.keys.start != at
        };
        let Some(range) = ranges.iter().find(fits).map(|range| range.id) else { return false };
        if ranges.len() >= RANGES_MAX {
            return false;
        }
        let world = Arc::clone(&self.world);
        self.spawn(async move { _ = request(&world, Admin::Split { range, at: Some(at) }).await });
        true
    }

    pub(super) fn merge(&mut self) -> bool {
        let mut ranges = self.world.descriptors();
        ranges.retain(|range| !range.keys.start.is_empty());
        let Some(range) = self.world.draw(|random| ranges.choose(random).map(|range| range.id)) else {
            return false;
        };
        let world = Arc::clone(&self.world);
        self.spawn(async move {
            // The driver refuses while a replica is unwell.
            for _ in 0..8 {
                if request(&world, Admin::Merge { range }).await {
                    return world.count("merge begun");
                }
                Runtime::sleep(Duration::from_millis(400)).await;
            }
        });
        true
    }

    /// Lets replicas fall asleep again and again for a while, however busy they are.
    pub(super) fn sleep(&mut self) -> bool {
        let world = Arc::clone(&self.world);
        self.spawn(async move {
            for _ in 0..20 {
                for running in world.running() {
                    for group in
                        running.node.groups().into_iter().filter(|_| world.draw(|random| random.random()))
                    {
                        drop(Runtime::spawn(Arc::clone(&running.node).put_to_sleep(group)));
                    }
                }
                Runtime::sleep(world.draw_time(Duration::from_millis(200))).await;
            }
        });
        true
    }

    pub(super) fn overwrite(&mut self) -> bool {
        let world = Arc::clone(&self.world);
        self.spawn(async move {
            for _ in 0..12 {
                let key = world.draw(|random| ballast::KEYS.choose(random).copied());
                if ballast::put(&world, key.unwrap_or_default()).await.is_err() {
                    break;
                }
            }
        });
        true
    }

    pub(super) fn vacuum(&mut self) -> bool {
        let world = Arc::clone(&self.world);
        self.spawn(async move { _ = Runtime::timeout(ADMIN_TIMEOUT, world.operator.vacuum()).await });
        true
    }

    pub(super) fn lull(&mut self) -> bool {
        *self.world.lull_until.lock() = now() + self.time(7000, 12_000);
        true
    }

    pub(super) fn transfer(&mut self) -> bool {
        let (Some(range), to) = (self.any_range(), self.any_node()) else { return false };
        let world = Arc::clone(&self.world);
        self.spawn(async move { _ = request(&world, Admin::TransferLeader { range, to }).await });
        true
    }

    pub(super) fn promote(&mut self) -> bool {
        let world = Arc::clone(&self.world);
        let last = world.machines.last().filter(|_| world.options.has_read_replica);
        let Some(node) = last.and_then(|machine| machine.id()) else { return false };
        self.spawn(async move { _ = request(&world, Admin::Promote { node }).await });
        true
    }

    pub(super) fn drain(&mut self) -> bool {
        if self.world.options.nodes - usize::from(self.world.options.has_read_replica) <= 3 {
            if !self.all_are_well() {
                return false;
            }
            // The two voters that remain must both keep their data, and the order may arrive at any later time.
            self.may_lose_data = false;
        }
        let (node, until) = (self.any_node(), self.time(1000, 6000));
        let world = Arc::clone(&self.world);
        let others = world.draw(|random| random.random_range(0..3_u32));
        self.spawn(async move {
            request(&world, Admin::Drain { node, on: true }).await;
            Runtime::sleep(until * (others + 1) / 2).await;
            request(&world, Admin::Drain { node, on: false }).await;
        });
        true
    }
}
