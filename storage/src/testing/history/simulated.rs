//! Histories of a store without errors, to test the checks of histories.

use std::collections::{BTreeMap, VecDeque};

use rand::{RngExt as _, SeedableRng as _, rngs::SmallRng};

use super::{
    Action, CallId, Consistency, KeyHistory, Request, Response,
    workload::{Mix, Workload},
};
use crate::kv::{End, Key, Value};

/// The options of the simulated callers.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Simulation {
    /// The mix of their requests.
    pub mix: Mix,
    /// Keys of each kind.
    pub keys: usize,
    /// Number of processes that call at the same time.
    pub processes: u64,
    /// Number of calls in all.
    pub calls: usize,
    /// Most ticks that a call takes.
    pub latency_max: u64,
    /// Probability that the outcome of a call stays unknown; the call may then take effect late or never.
    pub unknown: f64,
    /// Probability that a call fails.
    pub failed: f64,
}

#[derive(Clone, Copy)]
enum Event {
    Invoke { process: u64 },
    Apply { call: CallId },
    Complete { call: CallId },
}

#[derive(Clone, Debug, Default)]
struct Cell {
    value: Option<Value>,
    elements: VecDeque<Value>,
    /// All values of the key so far, each with the time at which it was set.
    past: Vec<(u64, Option<Value>)>,
}

struct Run {
    options: Simulation,
    random: SmallRng,
    workload: Workload,
    history: KeyHistory,
    queue: BTreeMap<(u64, u64), Event>,
    events: u64,
    cells: BTreeMap<Key, Cell>,
    responses: BTreeMap<CallId, Response>,
}

/// Makes a linearizable history, and returns it with the content of the keys at the end: values of registers
/// and counters, elements of deques. The same seed makes the same history.
pub fn simulate(options: &Simulation, seed: u64) -> (KeyHistory, BTreeMap<Key, Vec<Value>>) {
    let mut run = Run {
        options: *options,
        random: SmallRng::seed_from_u64(seed),
        workload: Workload::new(options.mix, "", options.keys),
        history: KeyHistory::new(),
        queue: BTreeMap::new(),
        events: 0,
        cells: BTreeMap::new(),
        responses: BTreeMap::new(),
    };
    for process in 0..options.processes {
        run.push(process % 3, Event::Invoke { process });
    }
    while let Some(((now, _), event)) = run.queue.pop_first() {
        run.handle(now, event);
    }
    let end =
        run.cells.into_iter().map(|(key, cell)| (key, cell.value.into_iter().chain(cell.elements).collect()));
    (run.history, end.collect())
}

impl Run {
    fn push(&mut self, at: u64, event: Event) {
        self.events += 1;
        self.queue.insert((at, self.events), event);
    }

    fn handle(&mut self, now: u64, event: Event) {
        match event {
            Event::Invoke { process } => self.invoke(now, process),
            Event::Apply { call } => {
                if let Some(request) = self.history.call(call).map(|call| call.action.clone()) {
                    let response = self.apply(now, call, &request);
                    self.responses.insert(call, response);
                }
            }
            Event::Complete { call } => {
                let Some((request, process)) = self.history.call(call).map(|c| (c.action.clone(), c.process))
                else {
                    return;
                };
                match self.responses.get(&call).cloned() {
                    Some(response) => {
                        self.workload.observe(&request, &response);
                        self.history.ok(call, now, response);
                    }
                    None => self.history.failed(call, now),
                }
                let pause = self.random.random_range(0..=self.options.latency_max / 4 + 1);
                self.push(now + pause, Event::Invoke { process });
            }
        }
    }

    fn invoke(&mut self, now: u64, process: u64) {
        if self.history.calls().len() == self.options.calls {
            return;
        }
        let request = self.workload.next(process, &mut self.random);
        let call = self.history.invoke(process, now, request);
        let latency = self.random.random_range(0..=self.options.latency_max);
        let until = now + self.random.random_range(0..=latency);
        if self.random.random_bool(self.options.unknown) {
            // The process goes on, and so may the call, long after.
            if self.random.random_bool(0.7) {
                let late = self.random.random_range(0..=self.options.latency_max * 20);
                let late = if self.random.random_bool(0.5) { 0 } else { late };
                self.push(until + late, Event::Apply { call });
            }
            self.push(now + latency, Event::Invoke { process });
        } else {
            if !self.random.random_bool(self.options.failed) {
                self.push(until, Event::Apply { call });
            }
            self.push(now + latency, Event::Complete { call });
        }
    }

    fn apply(&mut self, now: u64, call: CallId, request: &Request) -> Response {
        let cell = self.cells.entry(request.key.clone()).or_default();
        match &request.action {
            Action::Get(Consistency::Linearizable) => Response::Value(cell.value.clone()),
            Action::Get(Consistency::BoundedStale(bound)) => {
                let invoked = self.history.call(call).map_or(now, |call| call.invoked);
                let when = self.random.random_range(invoked.saturating_sub(*bound)..=now);
                let was = cell.past.iter().rev().find(|(since, _)| *since <= when);
                Response::Value(was.and_then(|(_, value)| value.clone()))
            }
            Action::Put(value) => {
                cell.set(now, Some(value.clone()));
                Response::Done
            }
            Action::Delete => {
                cell.set(now, None);
                Response::Done
            }
            Action::CompareAndSet { expected, new } => {
                let swaps = cell.value == *expected;
                if swaps {
                    cell.set(now, Some(new.clone()));
                }
                Response::Swapped(swaps)
            }
            Action::Add(change) => {
                let text = cell.value.as_ref().map(|value| String::from_utf8_lossy(value).into_owned());
                let number = text.and_then(|text| text.parse::<i64>().ok()).unwrap_or_default() + change;
                cell.set(now, Some(Value::from(number.to_string())));
                Response::Counter(number)
            }
            Action::Push(end, element) => {
                match end {
                    End::Front => cell.elements.push_front(element.clone()),
                    End::Back => cell.elements.push_back(element.clone()),
                }
                Response::Length(cell.elements.len() as u64)
            }
            Action::Pop(End::Front) => Response::Value(cell.elements.pop_front()),
            Action::Pop(End::Back) => Response::Value(cell.elements.pop_back()),
        }
    }
}

impl Cell {
    fn set(&mut self, now: u64, value: Option<Value>) {
        self.value = value.clone();
        self.past.push((now, value));
    }
}
