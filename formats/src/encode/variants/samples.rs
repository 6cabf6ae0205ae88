//! The samples of the file that is written, and where rows have them.

use std::sync::{Arc, Mutex, PoisonError};

use arrow_buffer::Buffer;
use foldhash::HashMap;
use genomdb_genome::variant::{Roster, SampleSubset};

use crate::{Fault, packed_line};

/// The most rosters whose positions are kept.
const ROSTERS_MAX: usize = 4;

#[derive(Debug)]
pub(super) struct Samples {
    names: Vec<String>,
    columns: HashMap<String, usize>,
    /// The latest rosters. A batch of a large cohort has only a few rows, which take less time than its roster.
    rosters: Mutex<Vec<(Buffer, Arc<Positions>)>>,
}

/// The positions that the samples of the file have in a roster.
#[derive(Debug)]
pub(super) struct Positions {
    pub(super) of_samples: Vec<Option<usize>>,
    /// The same, if the roster has all samples in their order, and they are worth packing.
    pub(super) subset: Option<SampleSubset>,
}

impl Samples {
    pub(super) fn new(names: &[String]) -> Self {
        Self {
            names: names.to_vec(),
            columns: names.iter().cloned().zip(0..).collect(),
            rosters: Mutex::default(),
        }
    }

    pub(super) const fn len(&self) -> usize {
        self.names.len()
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    pub(super) fn names(&self) -> &[String] {
        &self.names
    }

    pub(super) fn index(&self, name: &str) -> Option<usize> {
        self.columns.get(name).copied()
    }

    /// Returns for each sample of the file the index that comes with its name.
    pub(super) fn indexes<'a>(
        &self,
        named: impl Iterator<Item = (&'a str, usize)>,
    ) -> Result<Vec<Option<usize>>, Fault> {
        let (mut indexes, mut next) = (vec![None; self.len()], 0);
        for (name, index) in named {
            // The names usually come in the order of the file.
            let is_next = self.names.get(next).is_some_and(|own| own == name);
            let column = if is_next { Some(next) } else { self.index(name) };
            match column.and_then(|column| Some((column, indexes.get_mut(column)?.replace(index)))) {
                Some((column, None)) => next = column + 1,
                Some(_) => return Err(Fault::new("genotypes", format!("sample `{name}` occurs twice"))),
                None => {
                    return Err(Fault::new("genotypes", format!("the first rows have no sample `{name}`")));
                }
            }
        }
        Ok(indexes)
    }

    /// Returns the positions in the roster with these bytes.
    pub(super) fn positions(&self, roster: Buffer) -> Result<Arc<Positions>, Fault> {
        let rosters = || self.rosters.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, known)) =
            rosters().iter().find(|(known, _)| known.ptr_eq(&roster) || *known == roster)
        {
            return Ok(Arc::clone(known));
        }
        let names =
            Roster::names_of(&roster).enumerate().filter_map(|(position, name)| Some((name?, position)));
        let of_samples = self.indexes(names)?;
        let all = of_samples.iter().copied().collect::<Option<Vec<_>>>();
        let subset =
            all.filter(|all| all.len() >= packed_line::SAMPLES_MIN).and_then(|all| SampleSubset::new(&all));
        let (positions, mut rosters) = (Arc::new(Positions { of_samples, subset }), rosters());
        rosters.truncate(ROSTERS_MAX - 1);
        rosters.insert(0, (roster, Arc::clone(&positions)));
        Ok(positions)
    }
}
