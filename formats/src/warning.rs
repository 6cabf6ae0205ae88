//! Warnings: breaches of a specification on which no query depends, so that the file is read all the same.

use std::fmt;

/// A location in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordLocation {
    /// The header: a line of it, from 1, or the header as a whole.
    Header(Option<u64>),
    /// A record, by its number from 1.
    Record(u64),
    /// A line of a tabular file, from 1.
    Line(u64),
}

impl fmt::Display for RecordLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Header(None) => f.write_str("header"),
            Self::Header(Some(line)) => write!(f, "header line {line}"),
            Self::Record(number) => write!(f, "record {number}"),
            Self::Line(number) => write!(f, "line {number}"),
        }
    }
}

/// All warnings of one kind in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormatWarning {
    /// The kind: a field as the specification names it, or a few words that stay the same.
    pub kind: &'static str,
    /// The first location.
    pub first: RecordLocation,
    /// The mistake in words, and the value that was read instead, if it differs.
    pub reason: String,
    /// The number of locations with this warning.
    pub count: u64,
}

impl fmt::Display for FormatWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.first, self.reason)?;
        match self.count {
            0 | 1 => Ok(()),
            2 => f.write_str(" (and once more)"),
            count => write!(f, " (and {} times more)", count - 1),
        }
    }
}

/// The warnings of a file that is being read, one for each kind.
#[derive(Debug)]
pub(crate) struct Warnings {
    is_strict: bool,
    location: RecordLocation,
    all: Vec<FormatWarning>,
}

impl Warnings {
    /// Creates an empty list; a strict reader turns every warning into an error.
    pub(crate) fn new(is_strict: bool) -> Self {
        Self { is_strict, location: RecordLocation::Header(None), all: Vec::new() }
    }

    pub(crate) fn is_strict(&self) -> bool {
        self.is_strict
    }

    /// Sets the location of the next warnings.
    pub(crate) fn at(&mut self, location: RecordLocation) {
        self.location = location;
    }

    /// Notes that records name so many contigs which the header lacks, if they name any.
    pub(crate) fn note_unlisted(&mut self, contigs: usize) {
        if contigs > 0 {
            let reason = format!("it lacks `##contig` for {contigs} contigs that variants name");
            let (kind, first) = ("##contig of variants", RecordLocation::Header(None));
            let index = self.all.partition_point(|known| matches!(known.first, RecordLocation::Header(_)));
            self.all.insert(index, FormatWarning { kind, first, reason, count: 1 });
        }
    }

    /// Counts a warning; a strict reader gets it back as an error.
    ///
    /// `fault` is called for the first of its kind only: a file may have the same warning in every record.
    #[cold]
    pub(crate) fn forgive<E: fmt::Display>(
        &mut self,
        kind: &'static str,
        fault: impl FnOnce() -> E,
    ) -> Result<(), E> {
        if self.is_strict {
            return Err(fault());
        }
        self.note(kind, || fault().to_string());
        Ok(())
    }

    /// Counts a value that the specification allows, but that is read as another one.
    #[cold]
    pub(crate) fn note(&mut self, kind: &'static str, reason: impl FnOnce() -> String) {
        match self.all.iter_mut().find(|warning| warning.kind == kind) {
            Some(warning) => warning.count += 1,
            None => self.all.push(FormatWarning { kind, first: self.location, reason: reason(), count: 1 }),
        }
    }

    /// Adds the warnings of a part of the file after `before` records, whose records count from 1.
    pub(crate) fn add(&mut self, part: Self, before: u64) {
        for warning in part.all {
            match self.all.iter_mut().find(|known| known.kind == warning.kind) {
                Some(known) => known.count += warning.count,
                None => {
                    let first = match warning.first {
                        RecordLocation::Record(number) => RecordLocation::Record(number + before),
                        other => other,
                    };
                    self.all.push(FormatWarning { first, ..warning });
                }
            }
        }
    }

    pub(crate) fn all(&self) -> &[FormatWarning] {
        &self.all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_is_reported_once() {
        let mut warnings = Warnings::new(false);
        for number in 7..10 {
            warnings.at(RecordLocation::Record(number));
            warnings.forgive("POS", || format!("POS: {number}")).unwrap();
        }
        warnings.at(RecordLocation::Header(Some(2)));
        warnings.forgive("SO", || "SO: `x` is not a sort order").unwrap();
        let messages: Vec<_> = warnings.all().iter().map(FormatWarning::to_string).collect();
        assert_eq!(
            messages,
            ["record 7: POS: 7 (and 2 times more)", "header line 2: SO: `x` is not a sort order"]
        );
        assert_eq!(Warnings::new(true).forgive("SO", || "no"), Err("no"));
    }
}
