//! Numbers for the rosters that the batches of an analysis bring, each of which is read once.

use std::{collections::HashMap, sync::Arc};

use arrow::array::{Array as _, BinaryArray};
use genomdb_genome::variant::{Calls, Roster};
use genomdb_planner::genotypes::PackedArray;
use xxhash_rust::xxh3::Xxh3DefaultBuilder;

/// The distinct rosters so far.
#[derive(Default)]
pub(super) struct Rosters {
    all: Vec<Arc<[u8]>>,
    numbers: HashMap<Arc<[u8]>, usize, Xxh3DefaultBuilder>,
    /// The rosters of the last batch and their numbers: the batches of one source share them.
    last: Option<(BinaryArray, Vec<usize>)>,
}

impl Rosters {
    /// Returns the rows of a batch that have genotypes, each with the number of its roster.
    pub(super) fn rows<'a>(
        &mut self,
        packed: &'a PackedArray,
    ) -> impl Iterator<Item = (usize, usize, Calls<'a>)> + use<'a> {
        let numbers = self.numbers(packed);
        (0..packed.calls.len()).filter_map(move |row| {
            packed.get(row).and_then(|(key, calls)| Some((row, *numbers.get(key)?, calls)))
        })
    }

    /// Returns the number of each roster of a batch.
    pub(super) fn numbers(&mut self, packed: &PackedArray) -> Vec<usize> {
        if let Some((_, numbers)) =
            self.last.as_ref().filter(|(last, _)| last.to_data().ptr_eq(&packed.rosters.to_data()))
        {
            return numbers.clone();
        }
        let number = |bytes: Option<&[u8]>| {
            let bytes = bytes.unwrap_or_default();
            self.numbers.get(bytes).copied().unwrap_or_else(|| {
                let bytes = Arc::<[u8]>::from(bytes);
                self.numbers.insert(Arc::clone(&bytes), self.all.len());
                self.all.push(bytes);
                self.all.len() - 1
            })
        };
        let numbers = packed.rosters.iter().map(number).collect();
        self.last.insert((packed.rosters.clone(), numbers)).1.clone()
    }

    /// Returns the name at each position of a roster.
    pub(super) fn names(&self, number: usize) -> impl Iterator<Item = Option<&str>> {
        Roster::names_of(self.all.get(number).map_or(&[], |bytes| bytes))
    }

    /// Extends a list with a value for each roster by those of the new rosters.
    pub(super) fn extend<T>(
        &self,
        values: &mut Vec<T>,
        of: impl Fn(&mut dyn Iterator<Item = Option<&str>>) -> T,
    ) {
        values.extend((values.len()..self.all.len()).map(|number| of(&mut self.names(number))));
    }
}
