//! Notes: lines that a load adds to the stored header of a source, for facts that its records do not hold.
//!
//! Tables keep them, and exported files never have them (NOTE-1). `docs/internals/on-disk-format.md` lists their values.

use std::borrow::Cow;

const PREFIX: &str = "##genomdb_";

/// The kinds of notes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Note {
    /// A circular contig whose origin a feature crosses: its name and length.
    Circular,
    /// The names of a bigBed's columns from the seventh on; empty for those that BED defines.
    Columns,
    /// A sample's name, and its line of a `.fam`.
    Family,
    /// The number of variants that a `.bim` excludes.
    Excluded,
    /// AC and AN count calls that the source does not have. The note has no value.
    #[doc(hidden)]
    Subset,
}

fn lines(header: &[u8]) -> impl Iterator<Item = &[u8]> {
    header.split_inclusive(|byte| *byte == b'\n')
}

impl Note {
    const fn key(self) -> &'static str {
        match self {
            Self::Circular => "circular=",
            Self::Columns => "columns=",
            Self::Family => "fam=",
            Self::Excluded => "excluded=",
            Self::Subset => "subset=",
        }
    }

    /// Returns the line of some values, which have no tabs.
    pub fn line(self, values: &[&str]) -> String {
        format!("{PREFIX}{}{}\n", self.key(), values.join("\t"))
    }

    /// Returns the values of a line, if it is such a note.
    pub fn of(self, line: &[u8]) -> Option<Vec<&str>> {
        let values = line.strip_prefix(PREFIX.as_bytes())?.strip_prefix(self.key().as_bytes())?;
        Some(str::from_utf8(values).ok()?.trim_end_matches(['\r', '\n']).split('\t').collect())
    }

    /// Iterates over such notes in a header.
    pub fn all(self, header: &[u8]) -> impl Iterator<Item = Vec<&str>> {
        lines(header).take_while(|line| line.first() != Some(&0)).filter_map(move |line| self.of(line))
    }
}

/// Returns a header without its notes.
pub fn without_notes(header: &[u8]) -> Cow<'_, [u8]> {
    let is_own = |line: &&[u8]| !line.starts_with(PREFIX.as_bytes());
    match lines(header).all(|line| is_own(&line)) {
        true => header.into(),
        false => lines(header).filter(is_own).flatten().copied().collect(),
    }
}
