//! The nemesis, which causes faults as the seed decides.

mod accidents;
mod cluster;
mod network;

use std::{sync::Arc, time::Duration};

use openraft::AsyncRuntime;
use rand::{RngExt as _, seq::IndexedRandom as _};

use super::{ballast, machine::Death, options::Fault, trace::now, world::World};
use crate::{cluster::Repair, range::NodeId, runtime::Runtime};

/// The source of all faults in a world.
pub(super) struct Nemesis {
    world: Arc<World>,
    /// Tasks that end the faults which are still going on.
    tasks: Vec<<Runtime as AsyncRuntime>::JoinHandle<()>>,
    /// Whether a disk may still be lost or damaged.
    may_lose_data: bool,
}

impl Nemesis {
    pub(super) const fn new(world: Arc<World>) -> Self {
        Self { world, tasks: Vec::new(), may_lose_data: true }
    }

    /// Causes faults for a while, and returns when the last one is over.
    pub(super) async fn run(&mut self) -> Result<(), String> {
        let world = Arc::clone(&self.world);
        if let Some(accident) = world.options.accident {
            self.cause(accident).await?;
        }
        let end = now() + world.options.faults_for;
        while now() < end {
            Runtime::sleep(world.draw_time(world.options.pause_max)).await;
            world.check_broken()?;
            let fault = world.draw(|random| world.options.faults.choose(random).copied());
            if let Some(fault) = fault
                && self.strike(fault).await
            {
                world.trace.event(format_args!("nemesis: {fault:?}"));
                world.count(name(fault));
            }
        }
        self.undo().await;
        *world.lull_until.lock() = Duration::ZERO;
        world.check_broken()
    }

    /// Waits until all faults are over.
    async fn undo(&mut self) {
        for task in self.tasks.drain(..) {
            // A panic is noted.
            let _panicked = task.await;
        }
    }

    /// Starts a task that runs a fault concurrently with everything else.
    fn spawn(&mut self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.push(Runtime::spawn(task));
    }

    fn time(&self, from_ms: u64, to_ms: u64) -> Duration {
        Duration::from_millis(self.world.draw(|random| random.random_range(from_ms..=to_ms)))
    }

    fn any_node(&self) -> NodeId {
        let nodes = self.world.options.nodes as u64;
        NodeId(self.world.draw(|random| random.random_range(1..=nodes)))
    }

    /// Causes a fault; returns false if that is not possible now.
    async fn strike(&mut self, fault: Fault) -> bool {
        match fault {
            Fault::Isolate => self.isolate(),
            Fault::Partition => self.partition(),
            Fault::OneWay => self.one_way(),
            Fault::Slow => self.slow(),
            Fault::Lossy => self.lossy(),
            Fault::Pause => self.pause(),
            Fault::Kill => self.crash(false),
            Fault::PowerCut => self.crash(true),
            Fault::PowerCutAll => self.crash_all(),
            Fault::Restart => self.restart(),
            Fault::LostDisk => self.lose_disk(),
            Fault::DiskFull => self.fill_disk(),
            Fault::Skew => self.skew(),
            Fault::Step => self.step().await,
            Fault::Split => self.split(),
            Fault::Merge => self.merge(),
            Fault::Sleep => self.sleep(),
            Fault::Lull => self.lull(),
            Fault::Damage => self.damage(),
            Fault::Overwrite => self.overwrite(),
            Fault::Vacuum => self.vacuum(),
            Fault::Drain => self.drain(),
            Fault::Promote => self.promote(),
            Fault::Transfer => self.transfer(),
        }
    }

    /// Returns whether this node may die too: a majority must go on.
    fn may_die(&self, node: NodeId) -> bool {
        let down = self.world.machines.iter().filter(|machine| !machine.is_well()).count();
        let is_well = self.world.machine(node).is_some_and(|machine| machine.is_well());
        is_well && down < (self.world.options.nodes - 1) / 2
    }

    fn crash(&mut self, power_cut: bool) -> bool {
        let node = self.any_node();
        if !self.may_die(node) {
            return false;
        }
        let (down, seed) = (self.time(50, 4000), self.world.draw(|random| random.random()));
        let (operations, dying) = (self.world.draw(|random| random.random_range(0..30)), self.time(0, 300));
        let world = Arc::clone(&self.world);
        self.spawn(async move {
            let Some(machine) = world.machine(node) else { return };
            if power_cut {
                machine.cut_power_after(operations);
                Runtime::sleep(dying).await;
            }
            machine.die(if power_cut { Death::PowerCut(seed) } else { Death::Kill });
            Runtime::sleep(down).await;
            world.start(node).await;
        });
        true
    }

    fn crash_all(&mut self) -> bool {
        let machines = self.world.machines.clone();
        if !machines.iter().all(|machine| machine.is_well()) {
            return false;
        }
        for machine in machines {
            let (down, seed) = (self.time(50, 2000), self.world.draw(|random| random.random()));
            let world = Arc::clone(&self.world);
            machine.die(Death::PowerCut(seed));
            self.spawn(async move {
                Runtime::sleep(down).await;
                world.start(machine.node).await;
            });
        }
        true
    }

    fn restart(&mut self) -> bool {
        let node = self.any_node();
        if !self.may_die(node) {
            return false;
        }
        let (world, down) = (Arc::clone(&self.world), self.time(0, 1500));
        self.spawn(async move {
            let Some(machine) = world.machine(node) else { return };
            machine.stop().await;
            Runtime::sleep(down).await;
            world.start(node).await;
        });
        true
    }

    /// Takes a node's disk away, once in a run and only if every range has all its voters: with two of three
    /// disks lost, data is lost.
    fn lose_disk(&mut self) -> bool {
        let node = self.any_node();
        if !self.may_lose_data || !self.may_die(node) || !self.world.every_range_is_whole() {
            return false;
        }
        self.may_lose_data = false;
        let (world, down) = (Arc::clone(&self.world), self.time(50, 4000));
        let Some(machine) = world.machine(node).cloned() else { return false };
        machine.die(Death::LostDisk);
        // The cluster may let the node join only later, perhaps after all faults have ended.
        drop(Runtime::spawn(async move {
            Runtime::sleep(down).await;
            world.start(node).await;
        }));
        true
    }

    /// Damages a value on one node, under the same conditions as [`Self::lose_disk`].
    fn damage(&mut self) -> bool {
        let (node, key) = (self.any_node(), self.world.draw(|random| ballast::KEYS.choose(random).copied()));
        if !self.may_lose_data || !self.may_die(node) || !self.world.every_range_is_whole() {
            return false;
        }
        self.may_lose_data = false;
        let (world, Some(key)) = (Arc::clone(&self.world), key) else { return false };
        let Some(machine) = world.machine(node).cloned() else { return false };
        machine.set_damaged(true);
        // The cluster may permit the repair only later, perhaps after all faults have ended.
        drop(Runtime::spawn(async move {
            machine.stop_and(|disk, _| ballast::damage(disk, key)).await;
            loop {
                world.start(node).await;
                let Some((repair, damage)) = machine.diagnose().await else { break };
                world.count(if matches!(repair, Repair::Node) {
                    "repair of a node"
                } else {
                    "repair of ranges"
                });
                // On a full disk the damage stays, and is found again.
                machine.stop_and(|_, config| drop(repair.begin(config, &damage))).await;
            }
            machine.set_damaged(false);
        }));
        true
    }

    fn fill_disk(&mut self) -> bool {
        let (node, left) = (self.any_node(), self.world.draw(|random| random.random_range(0..96 << 10)));
        let (world, until) = (Arc::clone(&self.world), self.time(500, 5000));
        let Some(machine) = world.machine(node).cloned() else { return false };
        machine.set_space(Some(left));
        self.spawn(async move {
            Runtime::sleep(until).await;
            machine.set_space(None);
        });
        true
    }

    fn skew(&mut self) -> bool {
        let node = self.any_node();
        let max = i64::try_from(super::options::SKEW_MAX.as_millis()).unwrap_or(0);
        let skew = self.world.draw(|random| random.random_range(-max..=max));
        if let Some(machine) = self.world.machine(node) {
            machine.clock.skew(skew);
        }
        true
    }

    /// Sets one clock wrong by an hour, without any other fault meanwhile: of two clocks that hear no third,
    /// no node knows which one is right.
    async fn step(&mut self) -> bool {
        /// Time in which nodes hear the clocks of all others.
        const HEARD: Duration = Duration::from_millis(2500);
        self.undo().await;
        Runtime::sleep(HEARD).await;
        let (node, ahead, lasts) =
            (self.any_node(), self.world.draw(|random| random.random()), self.time(1000, 5000));
        let step = i64::try_from(super::options::STEP.as_millis()).unwrap_or(0);
        let Some(machine) = self.world.machine(node).filter(|_| self.all_are_well()) else { return false };
        machine.clock.skew(if ahead { step } else { -step });
        Runtime::sleep(lasts).await;
        machine.clock.skew(0);
        Runtime::sleep(HEARD).await;
        true
    }

    fn all_are_well(&self) -> bool {
        self.world.machines.iter().all(|machine| machine.is_well())
    }
}

const fn name(fault: Fault) -> &'static str {
    match fault {
        Fault::Isolate => "isolate",
        Fault::Partition => "partition",
        Fault::OneWay => "one way",
        Fault::Slow => "slow",
        Fault::Lossy => "lossy",
        Fault::Pause => "pause",
        Fault::Kill => "kill",
        Fault::PowerCut => "power cut",
        Fault::PowerCutAll => "power cut of all",
        Fault::Restart => "restart",
        Fault::LostDisk => "lost disk",
        Fault::DiskFull => "disk full",
        Fault::Skew => "skew",
        Fault::Step => "step",
        Fault::Split => "split",
        Fault::Merge => "merge",
        Fault::Sleep => "sleep",
        Fault::Lull => "lull",
        Fault::Damage => "damage",
        Fault::Overwrite => "overwrite",
        Fault::Vacuum => "vacuum",
        Fault::Drain => "drain",
        Fault::Promote => "promote",
        Fault::Transfer => "transfer",
    }
}
