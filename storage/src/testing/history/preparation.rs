//! The calls of one key, prepared for the search: with symbols instead of values, and only calls that matter.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Action, Call, CallId, Completion, Consistency, Request, Response,
    model::{Effect, State, Symbol, is_front, number},
    shown,
};
use crate::kv::Value;

/// The calls of one key that may have taken effect.
#[derive(Clone, Debug)]
pub(super) struct Prepared {
    pub(super) operations: Vec<Operation>,
    /// Number of classes of operations; see [`Operation::class`].
    pub(super) classes: usize,
    /// Whether the key is a counter that is only read and added to, and never becomes less.
    pub(super) only_rises: bool,
    slots: BTreeMap<Slot, u32>,
    /// The numbered values, in the order of their numbers.
    strings: Vec<Value>,
}

/// A call that may have taken effect.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operation {
    pub(super) call: CallId,
    pub(super) invoked: u64,
    /// Time of the response; `None` if it is unknown whether the call took effect.
    pub(super) completed: Option<u64>,
    pub(super) effect: Effect,
    /// Operations of equal effect have one class: which of them is first makes no difference.
    pub(super) class: u32,
    pub(super) needs: Option<u32>,
    pub(super) brings: Option<u32>,
}

/// A condition that the response of one operation needs, and others bring about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Slot {
    /// The key has this value, or is absent.
    State(Option<Symbol>),
    /// The deque has this element.
    Element(Symbol),
}

impl Prepared {
    /// Returns the number of slots; they are numbered from 0.
    pub(super) fn slots(&self) -> usize {
        self.slots.len()
    }

    /// Returns the slot of a key's state, if any operation names it.
    pub(super) fn slot_of_state(&self, state: &State) -> Option<usize> {
        let slot = Slot::State(state.value()?);
        self.slots.get(&slot).map(|slot| *slot as usize)
    }

    /// Returns whether a response names a value that was written once, and was certainly written over before
    /// the call.
    pub(super) fn reads_what_is_gone(&self) -> bool {
        // Times of the writes that certainly write over the value before, in the order of their beginning.
        // The end of each is replaced by the first end of all writes from there on.
        let mut writes: Vec<(u64, u64)> = self
            .operations
            .iter()
            .filter(|operation| {
                let swap = matches!(operation.effect, Effect::Swap { swapped: Some(true), .. });
                operation.effect.is_blind() || swap
            })
            .filter_map(|operation| Some((operation.invoked, operation.completed?)))
            .collect();
        writes.sort_unstable();
        let mut first_end = u64::MAX;
        for (_, end) in writes.iter_mut().rev() {
            first_end = first_end.min(*end);
            *end = first_end;
        }
        // The time at which each value was written; `None` if it is unknown, or if several calls wrote it.
        let mut written: BTreeMap<u32, Option<u64>> = BTreeMap::new();
        for operation in &self.operations {
            let Some(slot) = operation.brings else { continue };
            written.entry(slot).and_modify(|end| *end = None).or_insert(operation.completed);
        }
        self.operations.iter().any(|operation| {
            let value = match operation.effect {
                Effect::Get(value) => value,
                Effect::Swap { expected, swapped: Some(true), .. } => expected,
                _ => return false,
            };
            let end = operation.needs.and_then(|slot| written.get(&slot).copied().flatten());
            let over = end.map(|end| writes.partition_point(|(begun, _)| *begun <= end));
            // Every key begins absent, so absence need not be written.
            value.is_some()
                && over.and_then(|at| writes.get(at)).is_some_and(|(_, end)| *end < operation.invoked)
        })
    }

    /// Describes the content of a key for a reader.
    pub(super) fn show(&self, state: &State) -> String {
        let show = |symbol: &Symbol| match symbol {
            Symbol::Number(number) => format!("`{number}`"),
            Symbol::Text(number) => shown(self.strings.get(*number as usize)),
            Symbol::Unseen => "a value that nobody saw".to_owned(),
        };
        match state {
            State::Absent => "nothing".to_owned(),
            State::Value(symbol) => show(symbol),
            State::Deque(elements) => {
                format!("[{}]", elements.iter().map(show).collect::<Vec<_>>().join(", "))
            }
        }
    }

    /// Returns the slot of an element of a deque, if any operation names it.
    pub(super) fn slot_of_element(&self, element: Symbol) -> Option<usize> {
        self.slots.get(&Slot::Element(element)).map(|slot| *slot as usize)
    }
}

/// Prepares the calls of one key.
///
/// # Panics
///
/// If a response is not of the kind of its action: the recorder is wrong.
pub(super) fn prepare<'a>(calls: impl Iterator<Item = (CallId, &'a Call<Request, Response>)>) -> Prepared {
    let calls: Vec<_> = calls.filter(|(_, call)| matters(call)).collect();
    let symbols = Symbols::new(&calls);
    let mut operations: Vec<Operation> = calls
        .iter()
        .map(|(id, call)| Operation {
            call: *id,
            invoked: begins(call),
            completed: call.ends(),
            effect: symbols.effect(call),
            class: 0,
            needs: None,
            brings: None,
        })
        .collect();
    drop_useless(&mut operations);

    let effects: BTreeSet<Effect> = operations.iter().map(|operation| operation.effect).collect();
    let classes: BTreeMap<Effect, u32> = effects.into_iter().zip(0..).collect();
    let mut strings: Vec<(u32, Value)> =
        symbols.seen.iter().map(|(value, number)| (*number, (*value).clone())).collect();
    strings.sort_unstable();
    let mut prepared = Prepared {
        operations,
        classes: classes.len(),
        only_rises: classes.keys().all(|effect| match effect {
            Effect::Get(_) => symbols.numbers,
            Effect::Add { change, .. } => *change >= 0,
            _ => false,
        }),
        slots: BTreeMap::new(),
        strings: strings.into_iter().map(|(_, value)| value).collect(),
    };
    // The result of an unknown addition cannot be known beforehand, so no slots are used then.
    let tracked = !classes.keys().any(|effect| matches!(effect, Effect::Add { sum: None, .. }));
    for operation in &mut prepared.operations {
        operation.class = classes.get(&operation.effect).copied().unwrap_or_default();
        let mut slot_of = |slot: Slot| {
            let new = prepared.slots.len() as u32;
            *prepared.slots.entry(slot).or_insert(new)
        };
        operation.needs = need(&operation.effect).filter(|_| tracked).map(&mut slot_of);
        operation.brings = bring(&operation.effect).filter(|_| tracked).map(&mut slot_of);
    }
    prepared
}

/// Returns whether a call can matter: it may have taken effect, and is not a read without a response.
fn matters(call: &Call<Request, Response>) -> bool {
    let unread = matches!(call.action.action, Action::Get(_)) && call.response().is_none();
    call.possible() && !unread
}

/// Returns the first moment at which a call can have taken effect: a read that may be stale looks back.
fn begins(call: &Call<Request, Response>) -> u64 {
    match call.action.action {
        Action::Get(Consistency::BoundedStale(bound)) => call.invoked.saturating_sub(bound),
        _ => call.invoked,
    }
}

/// Drops unknown writes of values that no response needs. All writes stay if there are failed swaps or
/// additions: their responses also depend on values that they do not name.
fn drop_useless(operations: &mut Vec<Operation>) {
    let telling = operations.iter().any(|operation| {
        matches!(operation.effect, Effect::Swap { swapped: Some(false), .. } | Effect::Add { .. })
    });
    if telling {
        return;
    }
    let named: BTreeSet<Option<Symbol>> = operations
        .iter()
        .filter_map(|operation| match operation.effect {
            Effect::Get(found) => Some(found),
            Effect::Swap { expected, .. } => Some(expected),
            // A deque begins with an absent key.
            Effect::Push { .. } | Effect::Pop { .. } => Some(None),
            Effect::Put(_) | Effect::Delete | Effect::Add { .. } => None,
        })
        .collect();
    operations.retain(|operation| {
        let written = match operation.effect {
            Effect::Put(value) | Effect::Swap { new: value, .. } => Some(value),
            Effect::Delete => None,
            Effect::Get(_) | Effect::Add { .. } | Effect::Push { .. } | Effect::Pop { .. } => return true,
        };
        operation.completed.is_some() || named.contains(&written)
    });
}

/// Returns the slot that the response of an operation needs before it.
fn need(effect: &Effect) -> Option<Slot> {
    match *effect {
        Effect::Get(found) => Some(Slot::State(found)),
        Effect::Swap { expected, swapped: Some(true), .. } => Some(Slot::State(expected)),
        // A sum equal to the change comes from 0 or from an absent key, which counts as 0.
        Effect::Add { change, sum: Some(sum) } if sum != change => {
            Some(Slot::State(Some(Symbol::Number(sum.checked_sub(change)?))))
        }
        Effect::Pop { element: Some(Some(element)), .. } => Some(Slot::Element(element)),
        _ => None,
    }
}

/// Returns the slot that an operation brings about.
fn bring(effect: &Effect) -> Option<Slot> {
    match *effect {
        Effect::Put(value) => Some(Slot::State(Some(value))),
        Effect::Delete | Effect::Pop { .. } => Some(Slot::State(None)),
        Effect::Swap { new, swapped: Some(true) | None, .. } => Some(Slot::State(Some(new))),
        Effect::Add { sum: Some(sum), .. } => Some(Slot::State(Some(Symbol::Number(sum)))),
        Effect::Push { element, .. } => Some(Slot::Element(element)),
        Effect::Get(_) | Effect::Swap { .. } | Effect::Add { .. } => None,
    }
}

/// The values that responses or expectations name, numbered.
struct Symbols<'a> {
    seen: BTreeMap<&'a Value, u32>,
    /// Whether there are additions, which tell all numbers apart.
    numbers: bool,
}

impl<'a> Symbols<'a> {
    fn new(calls: &[(CallId, &'a Call<Request, Response>)]) -> Self {
        let mut seen = BTreeMap::new();
        let mut numbers = false;
        for (_, call) in calls {
            let mut see = |value: &'a Option<Value>| {
                if let Some(value) = value {
                    let new = seen.len() as u32;
                    seen.entry(value).or_insert(new);
                }
            };
            match (&call.action.action, &call.completion) {
                (_, Completion::Ok { result: Response::Value(value), .. }) => see(value),
                (Action::CompareAndSet { expected, .. }, _) => see(expected),
                (Action::Add(_), _) => numbers = true,
                _ => {}
            }
        }
        Self { seen, numbers }
    }

    fn symbol(&self, value: &Value) -> Symbol {
        match (self.numbers.then(|| number(value)).flatten(), self.seen.get(value)) {
            (Some(number), _) => Symbol::Number(number),
            (None, Some(seen)) => Symbol::Text(*seen),
            (None, None) => Symbol::Unseen,
        }
    }

    fn effect(&self, call: &Call<Request, Response>) -> Effect {
        let optional = |value: &Option<Value>| value.as_ref().map(|value| self.symbol(value));
        let response = call.response().map(|(_, response)| response);
        match (&call.action.action, response) {
            (Action::Get(_), Some(Response::Value(found))) => Effect::Get(optional(found)),
            (Action::Put(value), None | Some(Response::Done)) => Effect::Put(self.symbol(value)),
            (Action::Delete, None | Some(Response::Done)) => Effect::Delete,
            (Action::CompareAndSet { expected, new }, None | Some(Response::Swapped(_))) => Effect::Swap {
                expected: optional(expected),
                new: self.symbol(new),
                swapped: response.map(|response| *response == Response::Swapped(true)),
            },
            (Action::Add(change), None) => Effect::Add { change: *change, sum: None },
            (Action::Add(change), Some(Response::Counter(sum))) => {
                Effect::Add { change: *change, sum: Some(*sum) }
            }
            (Action::Push(end, element), None) => {
                Effect::Push { front: is_front(*end), element: self.symbol(element), length: None }
            }
            (Action::Push(end, element), Some(Response::Length(length))) => {
                Effect::Push { front: is_front(*end), element: self.symbol(element), length: Some(*length) }
            }
            (Action::Pop(end), None) => Effect::Pop { front: is_front(*end), element: None },
            (Action::Pop(end), Some(Response::Value(element))) => {
                Effect::Pop { front: is_front(*end), element: Some(optional(element)) }
            }
            (action, response) => panic!("`{action}` is not answered by {response:?}"),
        }
    }
}

/// Returns whether a response is of the kind that belongs to an action.
pub(super) const fn fits(action: &Action, response: &Response) -> bool {
    matches!(
        (action, response),
        (Action::Get(_) | Action::Pop(_), Response::Value(_))
            | (Action::Put(_) | Action::Delete, Response::Done)
            | (Action::CompareAndSet { .. }, Response::Swapped(_))
            | (Action::Add(_), Response::Counter(_))
            | (Action::Push(..), Response::Length(_))
    )
}
