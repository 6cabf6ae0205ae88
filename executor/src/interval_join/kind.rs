//! The rows that a type of join shows, in terms of the side that is collected and the side that streams.

use datafusion::common::{JoinSide, JoinType};

/// The rows of one side that are shown on their own, without a match's columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Alone {
    None,
    /// Rows that have a match, once each.
    Partnered,
    /// Rows without a match.
    Unmatched,
    Every,
}

/// The type of a join, the side that it collects, and the rows that it shows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Kind {
    pub(super) join_type: JoinType,
    pub(crate) build: JoinSide,
    pub(crate) shown: Shown,
    /// Whether the numbers of matches are added up above the join, so that a row may be shown for each part of them.
    pub(crate) is_partial: bool,
    /// The gap between collected rows from which the other side is not read, however many regions that makes.
    pub(crate) gap_max: i64,
}

/// The rows that a join shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shown {
    /// Whether each pair is a row.
    pub(super) pairs: bool,
    pub(crate) build: Alone,
    pub(crate) probe: Alone,
}

impl Kind {
    pub(super) fn new(join_type: JoinType, build: JoinSide) -> Self {
        let (left, right) = match join_type {
            JoinType::Inner => (Alone::None, Alone::None),
            JoinType::Left => (Alone::Unmatched, Alone::None),
            JoinType::Right => (Alone::None, Alone::Unmatched),
            JoinType::Full => (Alone::Unmatched, Alone::Unmatched),
            JoinType::LeftSemi => (Alone::Partnered, Alone::None),
            JoinType::RightSemi => (Alone::None, Alone::Partnered),
            JoinType::LeftAnti => (Alone::Unmatched, Alone::None),
            JoinType::RightAnti => (Alone::None, Alone::Unmatched),
            JoinType::LeftMark => (Alone::Every, Alone::None),
            JoinType::RightMark => (Alone::None, Alone::Every),
        };
        let pairs = matches!(join_type, JoinType::Inner | JoinType::Left | JoinType::Right | JoinType::Full);
        let collected = build;
        let (build, probe) = if build == JoinSide::Left { (left, right) } else { (right, left) };
        Self {
            join_type,
            build: collected,
            shown: Shown { pairs, build, probe },
            is_partial: false,
            gap_max: i64::MAX,
        }
    }

    /// The same join, which collects the other side.
    pub(super) fn exchanged(self) -> Self {
        let Shown { pairs, build, probe } = self.shown;
        Self { build: self.build.negate(), shown: Shown { pairs, build: probe, probe: build }, ..self }
    }

    /// The same join where each row of one side is shown once, with the number of its matches: every row, or only those
    /// that have one.
    pub(super) fn counted(self, side: JoinSide) -> Self {
        let alone = if self.join_type == JoinType::Inner { Alone::Partnered } else { Alone::Every };
        let (build, probe) = if side == self.build { (alone, Alone::None) } else { (Alone::None, alone) };
        Self { shown: Shown { pairs: false, build, probe }, ..self }
    }
}

impl Shown {
    /// Whether a row of the probe side without a match is never shown.
    pub(super) fn may_skip_probe_rows(self) -> bool {
        matches!(self.probe, Alone::None | Alone::Partnered)
    }
}

impl Alone {
    /// Whether a row is shown that has a match, or none.
    pub(super) const fn shows(self, has_match: bool) -> bool {
        match self {
            Self::None => false,
            Self::Partnered => has_match,
            Self::Unmatched => !has_match,
            Self::Every => true,
        }
    }
}
