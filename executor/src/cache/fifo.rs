//! A map whose values have a bounded size together; the oldest leaves first.

use std::{
    collections::{HashMap, VecDeque},
    hash::Hash,
};

#[derive(Debug)]
pub(super) struct FifoMap<K, V> {
    values: HashMap<K, V>,
    /// The keys with the bytes of their values, the oldest first.
    order: VecDeque<(K, usize)>,
    pub(super) bytes: usize,
    pub(super) bytes_max: usize,
}

impl<K: Copy + Eq + Hash, V: Clone> FifoMap<K, V> {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { values: HashMap::new(), order: VecDeque::new(), bytes: 0, bytes_max }
    }

    pub(super) fn get(&self, key: &K) -> Option<V> {
        self.values.get(key).cloned()
    }

    pub(super) fn insert(&mut self, key: K, value: V, bytes: usize) {
        self.values.insert(key, value);
        self.order.push_back((key, bytes));
        self.bytes += bytes;
        while self.bytes > self.bytes_max
            && let Some((oldest, bytes)) = self.order.pop_front()
        {
            self.values.remove(&oldest);
            self.bytes -= bytes;
        }
    }
}
