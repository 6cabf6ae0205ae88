//! A map whose values have a bounded size together; the oldest leaves first.

use std::{
    collections::{HashMap, VecDeque},
    hash::Hash,
};

/// A map that forgets its oldest values when it is full.
#[derive(Debug)]
pub struct FifoMap<K, V> {
    values: HashMap<K, V>,
    /// The keys with the bytes of their values, the oldest first.
    order: VecDeque<(K, usize)>,
    /// The size of the values.
    pub bytes: usize,
    /// The limit of their size.
    pub bytes_max: usize,
}

impl<K: Copy + Eq + Hash, V: Clone> FifoMap<K, V> {
    /// Creates an empty map.
    pub fn new(bytes_max: usize) -> Self {
        Self { values: HashMap::new(), order: VecDeque::new(), bytes: 0, bytes_max }
    }

    /// Returns the value of a key.
    pub fn get(&self, key: &K) -> Option<V> {
        self.values.get(key).cloned()
    }

    /// Adds a value of a size; one that replaces another keeps its turn and its size.
    pub fn insert(&mut self, key: K, value: V, bytes: usize) {
        if self.values.insert(key, value).is_some() {
            return;
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_that_is_inserted_twice_takes_its_room_once() {
        let mut map = FifoMap::new(2);
        [1, 2, 2].into_iter().for_each(|key| map.insert(key, (), 1));
        assert_eq!([1, 2].map(|key| map.get(&key)), [Some(()); 2]);
        map.insert(3, (), 1);
        assert_eq!((map.get(&1), map.bytes), (None, 2));
    }
}
