//! The samples to which packed genotypes belong.

use super::{Calls, put, set_bit};

/// The name at each position of packed genotypes. A position whose sample is left out has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster {
    /// For each position: a length, then nothing, or a tab and the name.
    bytes: Vec<u8>,
    present: Vec<u64>,
    count: usize,
    positions: usize,
}

impl Roster {
    /// Reads the bytes of [`Roster::bytes`].
    pub fn of(bytes: &[u8]) -> Self {
        Self::names_of(bytes).collect()
    }

    /// Returns the names in the bytes of a roster.
    pub fn names_of(bytes: &[u8]) -> impl Iterator<Item = Option<&str>> {
        Calls::palette_genotypes(bytes).map(|text| std::str::from_utf8(text.get(1..)?).ok())
    }

    /// Returns the roster as bytes.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the positions that have a sample, as bits.
    pub fn present(&self) -> &[u64] {
        &self.present
    }

    /// Returns the number of samples.
    pub const fn count(&self) -> usize {
        self.count
    }

    /// Whether every position has a sample.
    pub const fn is_whole(&self) -> bool {
        self.count == self.positions
    }
}

impl<'a> FromIterator<Option<&'a str>> for Roster {
    fn from_iter<I: IntoIterator<Item = Option<&'a str>>>(names: I) -> Self {
        let mut roster = Self::default();
        for name in names {
            roster.present.resize(roster.positions / 64 + 1, 0);
            put(&mut roster.bytes, name.map_or(0, |name| name.len() + 1));
            if let Some(name) = name {
                roster.bytes.push(b'\t');
                roster.bytes.extend_from_slice(name.as_bytes());
                set_bit(&mut roster.present, roster.positions);
                roster.count += 1;
            }
            roster.positions += 1;
        }
        roster
    }
}
