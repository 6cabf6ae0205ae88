//! The requests that operators of a cluster may make, and the nodes that may report.

use super::*;

#[test]
fn joining_takes_no_number_or_address_that_is_in_use() {
    let mut bench = three(vec![range(2, &[1, 2, 3])]);
    bench.run(6, &[]);
    let join = |node: Option<u64>, address: &str, incarnation| Join {
        node: node.map(NodeId),
        address: address.into(),
        labels: BTreeMap::new(),
        incarnation,
    };
    let now = Timestamp(bench.now);
    let driver = &mut bench.driver;
    let error = driver.join(join(Some(2), "elsewhere", 1), now).unwrap_err();
    assert_eq!(error, PlacementError::NodeInUse { node: NodeId(2), address: "node-2".into() });
    let error = driver.join(join(Some(9), "node-2", 1), now).unwrap_err();
    assert_eq!(error, PlacementError::AddressInUse { node: NodeId(2), address: "node-2".into() });
    assert!(driver.join(join(Some(9), "", 1), now).is_err());
    // A request that is repeated counts once, also by a process that was killed meanwhile.
    for (address, incarnation, number) in
        [("node-4", 1, 4), ("node-4", 1, 4), ("node-5", 1, 5), ("node-5", 2, 5)]
    {
        let (joined, _) = driver.join(join(None, address, incarnation), now).unwrap();
        assert_eq!(joined, NodeId(number), "{address}, {incarnation}");
    }
    let later = Timestamp(bench.now + 60_000);
    let error = driver.join(join(Some(2), "elsewhere", 0), later).unwrap_err();
    assert_eq!(error, PlacementError::OldIncarnation { node: NodeId(2) });
    assert!(driver.join(join(Some(2), "elsewhere", 7), later).is_ok(), "it is dead there");
}

#[test]
fn a_driver_that_has_just_begun_takes_nobody_for_dead() {
    let mut bench = three(vec![range(2, &[1, 2, 3])]);
    let join = |node: Option<u64>, address: &str| Join {
        node: node.map(NodeId),
        address: address.into(),
        labels: BTreeMap::new(),
        incarnation: 1,
    };
    let joined =
        |bench: &mut Bench, join| bench.driver.join(join, Timestamp(bench.now)).map(|(node, _)| node);
    bench.run(1, &[2, 3]);
    let now = Timestamp(bench.now);
    assert_eq!(bench.driver.remove(NodeId(3), true, now), Err(PlacementError::JustBegun));
    assert_eq!(joined(&mut bench, join(Some(2), "elsewhere")), Err(PlacementError::JustBegun));
    assert_eq!(joined(&mut bench, join(Some(9), "node-2")), Err(PlacementError::JustBegun));
    assert_eq!(joined(&mut bench, join(Some(2), "node-2")), Ok(NodeId(2)), "it is the same one");
    assert_eq!(joined(&mut bench, join(None, "node-4")), Ok(NodeId(4)));
    bench.run(5, &[2, 3]);
    assert_eq!(joined(&mut bench, join(Some(2), "elsewhere")), Ok(NodeId(2)));
    bench.driver.remove(NodeId(3), true, Timestamp(bench.now)).unwrap();
}

#[test]
fn what_joins_with_another_data_directory_has_lost_its_replicas() {
    let mut bench = three(vec![range(2, &[1, 2, 3])]);
    bench.run(2, &[]);
    let now = Timestamp(bench.now);
    let healthy = |driver: &Driver| driver.status(now).ranges[0].healthy;
    for (incarnation, expected) in [(1, 3), (2, 2)] {
        let (address, labels) = ("node-3".into(), BTreeMap::new());
        let join = Join { node: Some(NodeId(3)), address, labels, incarnation };
        bench.driver.join(join, now).unwrap();
        assert_eq!(healthy(&bench.driver), expected, "before it reports");
    }
}

#[test]
fn a_node_that_holds_replicas_is_not_removed() {
    let mut bench = Bench::new(Settings::default(), 4, vec![range(2, &[1, 2, 3])]);
    bench.run(1, &[]);
    let now = Timestamp(bench.now);
    let holds = PlacementError::HoldsReplicas { node: NodeId(3), replicas: 1 };
    assert_eq!(bench.driver.remove(NodeId(3), false, now), Err(holds.clone()));
    assert_eq!(bench.driver.remove(NodeId(3), true, now), Err(holds), "it lives: drain it");
    bench.run(10, &[3]);
    let now = Timestamp(bench.now);
    bench.driver.remove(NodeId(3), true, now).unwrap();
    bench.driver.tick(now);
    assert_eq!(bench.goal(), Some(nodes([1, 2])));
    let report = bench.nodes[&NodeId(3)].clone();
    assert_eq!(bench.driver.report(report, now), Err(PlacementError::NodeRemoved { node: NodeId(3) }));
    for node in [2, 4] {
        bench.driver.drain(NodeId(node)).unwrap();
    }
    assert_eq!(bench.driver.drain(NodeId(1)), Err(PlacementError::LastNode { node: NodeId(1) }));
    bench.driver.activate(NodeId(2)).unwrap();
    let driver = &mut bench.driver;
    assert!(
        driver
            .join(
                Join { node: Some(NodeId(3)), address: "n".into(), labels: BTreeMap::new(), incarnation: 9 },
                now
            )
            .is_err(),
        "its number is gone"
    );
}

/// HEAL-2: a node whose replica its range needs must keep it.
#[test]
fn a_node_gives_up_only_what_the_others_can_do_without() {
    let needed = |node| Err(PlacementError::Needed { node: NodeId(node), range: R });
    let send = |bench: &mut Bench, node| bench.driver.give_up(NodeId(node), Timestamp(bench.now));
    // Two more nodes are there, without a replica.
    let mut bench = three(vec![range(2, &[1])]);
    bench.run(10, &[]);
    assert_eq!(send(&mut bench, 2), Err(PlacementError::JustBegun), "who knows what the driver before did");
    bench.run(1, &[]);
    assert_eq!(send(&mut bench, 1), needed(1));
    assert_eq!(send(&mut bench, 2), Ok(()), "it has nothing");
    bench.now += 10_000;
    assert_eq!(send(&mut bench, 2), Err(PlacementError::NoLeader { range: R }), "who knows");

    let mut bench = three(vec![range(2, &[1, 2, 3])]);
    bench.run(11, &[3]);
    assert_eq!(send(&mut bench, 2), needed(2), "node 3 is silent");
    assert_eq!(send(&mut bench, 3), Ok(()), "though it never reported");
    bench.run(1, &[]);
    assert_eq!(send(&mut bench, 2), needed(2), "what node 3 reports now may be from before");
    let healthy = |bench: &Bench| bench.driver.status(Timestamp(bench.now)).ranges[0].healthy;
    assert_eq!(healthy(&bench), 2);
    bench.run(10, &[]);
    assert_eq!(healthy(&bench), 3, "it has it after all");

    // The older half of a joint membership counts too, and so may a membership that is not committed.
    let mut bench = three(vec![range(2, &[1, 2, 3])]);
    bench.range(R).outgoing = nodes([1]);
    bench.run(11, &[]);
    assert_eq!(send(&mut bench, 1), needed(1));
    bench.range(R).outgoing = nodes([]);
    bench.range(R).changing = true;
    bench.run(1, &[]);
    assert_eq!(send(&mut bench, 3), needed(3));
}

/// HEAL-4: the driver does not wait for `missing_after`.
#[test]
fn a_replica_that_was_given_up_is_replaced_at_once() {
    let mut bench = three(vec![range(2, &[1, 2, 3])]);
    bench.run(11, &[]);
    bench.driver.give_up_ranges(NodeId(2), &[R], Timestamp(bench.now)).unwrap();
    let orders = [bench.run(1, &[]), bench.run(1, &[])].concat();
    let change = Order::ChangeVoters { range: R, configuration: 5, voters: nodes([1, 3]) };
    assert_eq!(orders.first(), Some(&(1, change)));
}

/// HEAL-2: the leader may have obeyed the order, and not have reported that yet.
#[test]
fn a_node_gives_up_nothing_that_an_ordered_change_of_voters_needs() {
    let mut bench = three(vec![range(2, &[1, 2, 3])]);
    bench.run(11, &[]);
    bench.driver.drain(NodeId(2)).unwrap();
    bench.run(1, &[]);
    let change = Order::ChangeVoters { range: R, configuration: 5, voters: nodes([1, 3]) };
    assert_eq!(bench.run(1, &[]), [(1, change)]);
    let now = Timestamp(bench.now);
    let needed = PlacementError::Needed { node: NodeId(3), range: R };
    assert_eq!(bench.driver.give_up(NodeId(3), now), Err(needed));
    assert_eq!(bench.driver.give_up(NodeId(2), now), Ok(()));
}

#[test]
fn late_and_foreign_reports_are_refused() {
    let mut bench = three(vec![range(2, &[1, 2, 3])]);
    bench.run(2, &[]);
    let now = Timestamp(bench.now);
    let late = NodeReport { sequence: 1, ..bench.nodes[&NodeId(2)].clone() };
    let driver = &mut bench.driver;
    assert_eq!(driver.report(late.clone(), now), Err(PlacementError::LateReport { node: NodeId(2) }));
    let old = NodeReport { sequence: 9, incarnation: 0, ..late.clone() };
    assert_eq!(driver.report(old, now), Err(PlacementError::OldIncarnation { node: NodeId(2) }));
    let foreign = NodeReport { node: NodeId(8), ..late };
    assert_eq!(driver.report(foreign, now), Err(PlacementError::UnknownNode { node: NodeId(8) }));
}

#[test]
fn an_operator_may_split_and_choose_leaders() {
    let mut bench = three(vec![range(2, &[1, 2, 3])]);
    bench.run(2, &[]);
    let now = Timestamp(bench.now);
    let driver = &mut bench.driver;
    assert!(driver.split(RangeId(1), None, now).is_err());
    assert!(driver.split(RangeId(5), None, now).is_err());
    assert!(driver.split(R, Some(Key::new()), now).is_err(), "nothing would be left");
    assert!(driver.transfer_leader(R, NodeId(7), now).is_err());
    driver.split(R, Some("k".into()), now).unwrap();
    let busy = driver.transfer_leader(R, NodeId(2), now);
    assert_eq!(busy, Err(PlacementError::RangeBusy { range: R }));
    let status = driver.status(now);
    assert_eq!((status.under_replicated, status.unavailable, status.operators.len()), (0, 0, 1));
    let orders = bench.run(3, &[]);
    assert!(matches!(&orders[..], [(1, Order::Split { at: Some(at), .. })] if at == "k"), "{orders:?}");
    let now = Timestamp(bench.now + 60_000);
    let status = bench.driver.status(now);
    assert_eq!((status.unavailable, status.down.len()), (1, 3));
}
