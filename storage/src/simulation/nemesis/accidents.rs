//! The accidents of operators with disks and addresses, as far as the manual promises that they are detected.

use std::{path::Path, sync::Arc, time::Duration};

use openraft::AsyncRuntime as _;
use rand::{
    RngExt as _,
    seq::{IndexedRandom as _, SliceRandom as _},
};

use super::Nemesis;
use crate::{
    cluster::PeersFile,
    disk::Disk,
    range::{NodeId, RangeId},
    rpc::{Admin, Hello, LastHeard},
    runtime::Runtime,
    simulation::{
        heal::wait_well,
        machine::{Death, Machine, Running},
        options::{Accident, Fault},
        trace::now,
    },
};

/// The machine that is no member.
const SPARE: NodeId = NodeId(9);
const TIMEOUT: Duration = Duration::from_secs(90);

impl Nemesis {
    /// Causes an accident in a cluster that is well, and returns when it is well again.
    pub(super) async fn cause(&mut self, accident: Accident) -> Result<(), String> {
        let mut machines = self.world.machines.clone();
        self.world.draw(|random| machines.shuffle(random));
        if accident == Accident::RestoreAll {
            // The nodes refuse a read replica that is newer than the voters.
            machines.sort_by_key(|machine| !self.world.options.joins_as_read_replica(machine.node));
        }
        self.pause_up_to(1500).await;
        self.world.trace.event(format_args!("nemesis: {accident:?} of machine {}", machines[0].node));
        match accident {
            Accident::OldSnapshot => self.bring_back(&machines, false).await?,
            Accident::OldDisk => self.bring_back(&machines, true).await?,
            Accident::RestoreAll => self.restore_all(&machines).await?,
            Accident::Reinstall => self.reinstall().await?,
            Accident::Clone => self.clone_machine(&machines[0]).await?,
            Accident::SwapAddresses => self.swap_addresses(&machines[0], &machines[1]).await,
            Accident::AddAgain => self.add_again(&machines[0]).await?,
        }
        self.settle().await.map_err(|what| format!("after {accident:?}: {what}"))?;
        machines.iter().for_each(|machine| machine.set_outdated(false));
        Ok(())
    }

    async fn pause_up_to(&self, ms: u64) {
        Runtime::sleep(self.time(0, ms)).await;
    }

    async fn until(&self, what: &str, is_so: impl Fn() -> bool) -> Result<(), String> {
        let end = now() + TIMEOUT;
        while !is_so() {
            self.world.check_broken()?;
            if now() > end {
                return Err(format!("waited in vain until {what}"));
            }
            self.pause_up_to(400).await;
        }
        Ok(())
    }

    async fn settle(&mut self) -> Result<(), String> {
        self.undo().await;
        wait_well(&self.world, TIMEOUT).await?;
        self.until("every range is whole", || self.world.every_range_is_whole()).await
    }

    /// Causes a fault that costs no replica.
    async fn disturb(&mut self) {
        use Fault::*;
        let faults = [Slow, Lossy, Pause, OneWay, Partition, Split, Transfer, Sleep];
        let fault = self.world.draw(|random| faults.choose(random).copied());
        self.strike(fault.unwrap_or(Slow)).await;
    }

    /// Starts a machine after a pause; every second time, its power is cut meanwhile.
    fn start_after(&mut self, machine: &Arc<Machine>, pause: Duration) {
        let (world, machine) = (Arc::clone(&self.world), Arc::clone(machine));
        let (is_cut, operations, seed) =
            world.draw(|random| (random.random(), random.random_range(0..40), random.random()));
        self.spawn(async move {
            Runtime::sleep(pause).await;
            world.start_in_background(machine.node);
            if is_cut {
                machine.cut_power_after(operations);
                Runtime::sleep(world.draw_time(Duration::from_millis(1500))).await;
                machine.die(Death::PowerCut(seed));
                world.start_in_background(machine.node);
            }
        });
    }

    /// Starts the first two machines, which are a majority of some ranges, well before the others.
    async fn start_two_first(&mut self, machines: &[Arc<Machine>]) {
        for (number, machine) in machines.iter().enumerate() {
            self.start_after(machine, if number < 2 { self.time(0, 2500) } else { self.time(6000, 9000) });
        }
        self.disturb().await;
    }

    /// HEAL-5: the first machine returns with an old disk, along with the second, which has missed some writes.
    async fn bring_back(&mut self, machines: &[Arc<Machine>], is_replaced: bool) -> Result<(), String> {
        let first = &machines[0];
        let Running { node, .. } = first.running().ok_or("the node is down")?;
        let (incarnation, log_end) = (node.identity.incarnation, node.shared.log.end());
        let (old, hello) =
            (first.disk().after_kill(), Hello { node: node.id(), incarnation, ..Hello::default() });
        drop(node);
        if is_replaced {
            first.die(Death::LostDisk);
            self.start_after(first, self.time(0, 1000));
        }
        let knows_better = |machine: &Arc<Machine>| {
            let disk: Arc<dyn Disk> = Arc::new(machine.disk().after_kill());
            PeersFile::open(Path::new("/data"), machine.node, &disk).is_ok_and(|file| {
                match file.heard(&hello) {
                    // The copy may have records that were not durable yet.
                    LastHeard::LogEnd(end) => end.segment > log_end.segment + 1,
                    LastHeard::Successor(_) => true,
                }
            })
        };
        for _ in 0..self.world.draw(|random| random.random_range(1..=2)) {
            // The log of a node without replicas does not grow, so its copy does not get old.
            let is_idle = || {
                first.running().is_some_and(|running| {
                    running.node.ranges().keys().all(|range| *range == RangeId::PLACEMENT)
                })
            };
            let is_known = || machines[1..].iter().all(knows_better);
            self.until("the others know a newer disk", || is_known() || !is_replaced && is_idle()).await?;
            if !is_known() {
                break;
            }
            self.settle().await?;
            machines[1].die(Death::Kill);
            self.pause_up_to(3000).await;
            machines.iter().for_each(|machine| machine.die(Death::Kill));
            first.set_disk(old.after_kill());
            first.set_outdated(true);
            self.world.count("old disk");
            self.start_two_first(machines).await;
        }
        Ok(())
    }

    /// HEAL-6: all machines are restored, the first two from earlier snapshots.
    async fn restore_all(&mut self, machines: &[Arc<Machine>]) -> Result<(), String> {
        self.settle().await?;
        // A change of ranges must be in every snapshot.
        let ranges = self.world.led();
        Runtime::sleep(Duration::from_secs(1)).await;
        let mut early = Vec::new();
        for machine in &machines[..2] {
            early.push(machine.disk().after_kill());
            self.pause_up_to(1500).await;
        }
        let applied = |machines: &[Arc<Machine>], range| {
            let running = machines.iter().filter_map(|machine| machine.running());
            running.filter_map(|running| running.node.store().group(range).ok()?).map(|row| row.applied).max()
        };
        let has_all =
            || ranges.keys().all(|range| applied(&machines[2..], *range) >= applied(machines, *range));
        self.until("the late snapshots have every acknowledged write", has_all).await?;
        if self.world.led() != ranges {
            return Ok(());
        }
        for (number, machine) in machines.iter().enumerate() {
            machine.die(Death::Kill);
            let disk = early.get(number).cloned().unwrap_or_else(|| machine.disk());
            let removed =
                disk.remove(Path::new("/data/PEERS")).and_then(|()| disk.sync_dir(Path::new("/data")));
            removed.map_err(|error| error.to_string())?;
            machine.set_disk(disk);
        }
        self.world.count("restore of all");
        self.start_two_first(machines).await;
        Ok(())
    }

    /// The first address belongs to a new, empty cluster for a while.
    async fn reinstall(&mut self) -> Result<(), String> {
        let (first, spare) = (Arc::clone(&self.world.machines[0]), self.spare(NodeId(1)));
        first.die(Death::Kill);
        self.world.network.swap_addresses(first.node, SPARE);
        spare.start(&[]).await.map_err(|error| error.to_string())?;
        self.world.count("second cluster");
        self.disturb().await;
        Runtime::sleep(self.time(3000, 7000)).await;
        spare.die(Death::Kill);
        self.world.network.swap_addresses(first.node, SPARE);
        self.start_after(&first, Duration::ZERO);
        Ok(())
    }

    fn spare(&self, id: NodeId) -> Machine {
        let spare = Machine::new(SPARE, &self.world.options, &self.world.network, &self.world.trace);
        spare.set_id(Some(id));
        spare
    }

    async fn clone_machine(&mut self, original: &Machine) -> Result<(), String> {
        let clone = self.spare(original.node);
        clone.set_disk(original.disk().after_kill());
        self.pause_up_to(2000).await;
        self.world.count("clone");
        match clone.start_once(clone.disk(), 1, &self.world.seeds).await {
            Err(error) if error.to_string().contains("already runs") => Ok(()),
            started => Err(format!("the clone is not refused: {:?}", started.map(drop))),
        }
    }

    async fn swap_addresses(&mut self, first: &Arc<Machine>, second: &Arc<Machine>) {
        for machine in [first, second] {
            machine.die(Death::Kill);
            self.start_after(machine, self.time(1, 2000));
        }
        self.world.network.swap_addresses(first.node, second.node);
        self.world.count("swap of addresses");
        self.disturb().await;
    }

    /// Removes a node, and lets its machine join with an empty disk and without an id.
    async fn add_again(&mut self, machine: &Arc<Machine>) -> Result<(), String> {
        self.settle().await?;
        machine.die(Death::LostDisk);
        let remove = Admin::Remove { node: machine.node, force: true };
        while self
            .world
            .request(remove.clone(), TIMEOUT)
            .await
            .is_err_and(|error| !error.contains("was removed"))
        {
            self.pause_up_to(1000).await;
        }
        machine.set_id(None);
        self.world.count("added again");
        self.start_after(machine, Duration::ZERO);
        self.disturb().await;
        Ok(())
    }
}
