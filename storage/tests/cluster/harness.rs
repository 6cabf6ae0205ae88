//! Tests of the tests. Parts of the store are switched off, one at a time: callers then see wrong responses,
//! and the judges must notice. With all parts on, the same scenes are in order.

use std::sync::{Arc, Barrier};

use genomdb_storage::{
    Config, Key, Sabotage, Storage,
    testing::history::{Action, Consistency, Request, Response, once},
};

use super::{
    load::{self, CallOutcome, Recorder},
    node::client_config,
    testbed::{Testbed, pause, wait},
};

fn request(key: &str, action: Action) -> Request {
    Request { key: Key::from(key.to_owned()), action }
}

/// Checks that the loss of a part of the store is noticed, and that the scene is in order with all parts.
#[track_caller]
fn check(scene: impl Fn(&str) -> Result<(), String>, part: &str) {
    /// Number of attempts, as a scene may end well by chance.
    const ROUNDS: usize = 5;
    assert_eq!(scene(""), Ok(()));
    let noticed = (0..ROUNDS).find_map(|_| scene(part).err());
    println!("noticed: {}", noticed.expect("a store without a part of it passed for a right one"));
}

/// A leader is cut off from the others, which go on without it; its callers still reach it. Without
/// namespaces the leader is paused instead, and goes on with a request that waited for it.
fn cut_off(sabotage: &str) -> Result<(), String> {
    let change = |options: &mut super::node::NodeOptions| options.sabotage = sabotage.to_owned();
    let mut testbed = Testbed::start_apart(3, change).unwrap_or_else(|| Testbed::start(3, change));
    let recorder = Recorder::new();
    let run = |storage: &Storage, action: Action| {
        wait(recorder.call(storage, recorder.process(), request("k", action)));
    };
    let leader = testbed.leader_of("k");
    let old = testbed.storage();
    run(&old, Action::Put("1".into()));
    run(&old, Action::Get(Consistency::Linearizable));
    let others: Vec<String> =
        (1..=3).filter(|node| *node != leader).map(|node| testbed.address(node)).collect();
    let new = Storage::connect(&others, client_config()).unwrap();

    match &testbed.net {
        Some(net) => net.part_from_all(leader),
        None => testbed.pause(leader),
    }
    run(&new, Action::Put("2".into()));
    // Long enough to make a stale read too old, too short for the old leader to notice the cut.
    pause(400);
    testbed.resume(leader);
    if sabotage.is_empty() {
        run(&old, Action::Get(Consistency::BoundedStale(load::STALE.as_nanos() as u64)));
    }
    run(&old, Action::Get(Consistency::Linearizable));
    let history = recorder.history.lock().unwrap();
    let completed = history.calls().iter().filter(|call| call.response().is_some()).count();
    assert_eq!(completed, history.calls().len(), "a request was not answered");
    load::judge(&history).map(drop)
}

#[test]
fn harness_a_leader_that_is_cut_off_returns_nothing_stale() {
    check(cut_off, "r");
}

/// A range is split, and the halves are led by different nodes; one caller has not heard of it.
fn stale_route(sabotage: &str) -> Result<(), String> {
    let mut testbed = Testbed::start(3, |options| options.sabotage = sabotage.to_owned());
    let recorder = Recorder::new();
    let (old, new) = (testbed.storage(), testbed.storage());
    let opening = request("z", Action::Add(1));
    wait(recorder.call(&old, recorder.process(), opening));
    testbed.split_at("m");
    let (parent, range) = (testbed.leader_of("a"), testbed.range_of("z"));
    let to = range.voters.iter().find(|node| node.0 != parent).copied().unwrap();
    let id = range.descriptor.id;
    testbed.order("the child is led by another", |admin| admin.transfer_leader(id, to));
    testbed.wait_for_status("the child is led by another", |status| {
        status.ranges.iter().any(|range| range.descriptor.id == id && range.leader == Some(to))
    });
    let barrier = Arc::new(Barrier::new(2));
    let callers = [old, new].map(|storage| {
        let (recorder, barrier) = (Arc::clone(&recorder), Arc::clone(&barrier));
        std::thread::spawn(move || {
            barrier.wait();
            for _ in 0..40 {
                wait(recorder.call(&storage, recorder.process(), request("z", Action::Add(1))));
            }
        })
    });
    callers.into_iter().for_each(|caller| caller.join().unwrap());
    load::judge(&recorder.history.lock().unwrap()).map(drop)
}

#[test]
fn harness_a_range_that_takes_requests_for_what_it_was_is_noticed() {
    check(stale_route, "v");
}

/// Callers add to a counter while leaders are killed, again and again.
fn lost_responses(sabotage: &str) -> Result<(), String> {
    let mut testbed = Testbed::start(3, |_| {});
    let recorder = Recorder::new();
    let sabotage = Sabotage { no_sessions: sabotage.contains('s'), ..Sabotage::default() };
    let config = Config { sabotage, ..client_config() };
    let adders: Vec<_> = (0..16)
        .map(|_| {
            let storage = Storage::connect(&testbed.addresses(), config.clone()).unwrap();
            let recorder = Arc::clone(&recorder);
            std::thread::spawn(move || {
                wait(async {
                    while recorder.goes_on() {
                        recorder.call(&storage, recorder.process(), request("c", Action::Add(1))).await;
                    }
                });
            })
        })
        .collect();
    for _ in 0..3 {
        let before = recorder.history.lock().unwrap().calls().len();
        super::testbed::until("callers go on", || match recorder.history.lock().unwrap().calls().len() {
            now if now > before + 40 => Ok(()),
            now => Err(format!("{now} calls")),
        });
        let leader = testbed.leader_of("c");
        testbed.kill(leader);
        testbed.restart(leader);
    }
    recorder.stop();
    adders.into_iter().for_each(|adder| adder.join().unwrap());
    let last = request("c", Action::Get(Consistency::Linearizable));
    let CallOutcome::Completed(Response::Value(Some(found))) =
        wait(recorder.call(&testbed.storage(), recorder.process(), last))
    else {
        panic!("the counter was not read")
    };
    let found = std::str::from_utf8(&found).unwrap().parse().unwrap();
    let history = recorder.history.lock().unwrap();
    once::check_counter(&history, &"c".into(), found, 1_000_000).map_err(|error| error.to_string())?;
    load::judge(&history).map(drop)
}

#[test]
fn harness_a_retry_that_is_done_again_is_noticed() {
    check(lost_responses, "s");
}
