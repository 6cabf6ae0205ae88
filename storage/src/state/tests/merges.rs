//! The entries of a merge, also with replicas of the right range that are outdated, absent or newer.

use super::*;
use crate::{action::FrozenRange, state::FROZEN_BYTES_MAX};

const RIGHT: RangeId = RangeId(3);

fn write(bench: &Bench, range: RangeId, session: Option<Session>, operation: Operation) -> Response {
    bench.send(range, session, Action::Transact(transaction([], [operation])))
}

/// Returns a store with a key on each side of a split at `m`, whose left range expects the right one.
fn expecting() -> Bench {
    let bench = Bench::new();
    bench.write([put("a", "left"), put("x", "right")]);
    bench.act(Action::Split { at: k("m"), child: RIGHT });
    assert_eq!(bench.act(Action::Expect { at: k("m"), right: RIGHT }), DONE);
    bench
}

fn freeze(bench: &Bench) -> FrozenRange {
    assert_eq!(bench.send(RIGHT, None, Action::Freeze), DONE);
    bench.store.frozen(RIGHT).unwrap().unwrap()
}

#[test]
fn a_merge_carries_rows_and_sessions_whatever_the_node_has_of_the_right_range() {
    let (current, outdated, absent) = (expecting(), expecting(), expecting());
    let (session, push) =
        (Some(Session { client: 7, sequence: 2 }), Operation::Push(k("q"), crate::End::Back, k("1")));
    let pushed = write(&current, RIGHT, session, push.clone());
    write(&current, RIGHT, None, Operation::Delete(k("x")));
    let frozen = freeze(&current);
    assert!(matches!(write(&current, RIGHT, None, put("y", "late")), Response::Refused(Refusal::Version(_))));
    assert!(current.store.view().unwrap().check(RIGHT, frozen.descriptor.version).unwrap().is_err());
    absent.store.remove_group(RIGHT).unwrap();
    for bench in [&current, &outdated, &absent] {
        write(bench, USER, Some(Session { client: 7, sequence: 1 }), put("b", "earlier"));
        assert_eq!(bench.act(Action::Merge(frozen.clone())), Response::Merged);
        // The replica of the right range owns nothing any more.
        bench.store.remove_group(RIGHT).unwrap();
        assert_eq!(
            bench.group(USER).descriptor,
            RangeDescriptor { version: 3, ..group(USER, Space::User).descriptor }
        );
        assert_eq!(write(bench, USER, session, push.clone()), pushed);
        assert_eq!(
            (bench.get("a"), bench.get("x"), bench.elements("q")),
            (Some(k("left")), None, vec![k("1")])
        );
        assert_eq!(checksum(&bench.store, USER), checksum(&current.store, USER));
    }
}

/// RANGE-3.
#[test]
fn a_range_is_absorbed_once_also_if_its_boundary_comes_back() {
    let bench = expecting();
    let frozen = freeze(&bench);
    // The expectation goes with the end of the range.
    let middle = RangeId(4);
    bench.act(Action::Split { at: k("g"), child: middle });
    assert!(matches!(bench.act(Action::Merge(frozen.clone())), Response::ConditionFailed { .. }));
    assert_eq!(bench.send(middle, None, Action::Merge(frozen.clone())), Response::Merged);
    write(&bench, middle, None, put("x", "newer"));
    bench.send(middle, None, Action::Split { at: k("m"), child: RangeId(5) });
    assert!(matches!(bench.send(middle, None, Action::Merge(frozen)), Response::ConditionFailed { .. }));
    assert_eq!(bench.get("x"), Some(k("newer")));
}

#[test]
fn a_replica_that_lags_gives_way_to_a_later_range() {
    let (frozen, bench) = (freeze(&expecting()), expecting());
    bench.store.remove_group(RIGHT).unwrap();
    let mut later = group(RangeId(9), Space::User);
    (later.descriptor.keys.start, later.descriptor.version) = (k("t"), 4);
    bench.store.create_group(&later).unwrap();
    write(&bench, RangeId(9), None, put("x", "newer"));
    bench.act(Action::Merge(frozen));
    assert_eq!((bench.group(USER).phase, bench.group(RangeId(9)).phase), (Phase::Removing, Phase::Live));
    bench.store.remove_group(USER).unwrap();
    assert_eq!(bench.get("x"), Some(k("newer")));
}

#[test]
fn only_a_range_that_is_really_small_is_frozen() {
    let bench = Bench::new();
    let bytes = |range| bench.store.view().unwrap().approximate_bytes(range).unwrap().unwrap();
    bench.write([
        Operation::Put(k("x"), vec![0; FROZEN_BYTES_MAX as usize].into()),
        put("a", &"a".repeat(5000)),
    ]);
    bench.act(Action::Split { at: k("m"), child: RIGHT });
    assert!(matches!(bench.send(RIGHT, None, Action::Freeze), Response::ConditionFailed { .. }));
    assert!(bytes(RIGHT) > FROZEN_BYTES_MAX && bytes(USER) > 1 << 20);
    bench.write([Operation::Delete(k("a"))]);
    assert_eq!(bytes(USER), 0);
}
