//! Tests of the checks of histories: right histories pass, and each kind of error is found.

mod anomalies;
mod brute_force;
mod others;
mod random;

use super::{Action, Call, Completion, Consistency, KeyHistory, Request, Response};
use crate::kv::{End, Key, Value};

fn value(text: &str) -> Value {
    Value::from(text.to_owned())
}

fn read_value(text: &str) -> Response {
    Response::Value((!text.is_empty()).then(|| value(text)))
}

const GET: Action = Action::Get(Consistency::Linearizable);

fn put(text: &str) -> Action {
    Action::Put(value(text))
}

fn swap(expected: &str, new: &str) -> Action {
    Action::CompareAndSet { expected: (!expected.is_empty()).then(|| value(expected)), new: value(new) }
}

fn push(text: &str) -> Action {
    Action::Push(End::Back, value(text))
}

/// Returns a completed call of a process of its own.
fn ok(invoked: u64, at: u64, action: Action, result: Response) -> Call<Request, Response> {
    with(invoked, action, Completion::Ok { at, result })
}

fn failed(invoked: u64, at: u64, action: Action) -> Call<Request, Response> {
    with(invoked, action, Completion::Failed { at })
}

fn unknown(invoked: u64, action: Action) -> Call<Request, Response> {
    with(invoked, action, Completion::Unknown)
}

fn with(invoked: u64, action: Action, completion: Completion<Response>) -> Call<Request, Response> {
    Call { process: invoked, invoked, action: Request { key: Key::from_static(b"k"), action }, completion }
}

fn by(process: u64, call: Call<Request, Response>) -> Call<Request, Response> {
    Call { process, ..call }
}

fn history(calls: Vec<Call<Request, Response>>) -> KeyHistory {
    calls.into_iter().collect()
}
