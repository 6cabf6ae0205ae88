//! One line of a text format with its position on a contig.

use crate::{Arena, ContigId, Head};

/// A borrowed line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Line<'a> {
    /// The contig, as its number in the file's (or the table's) dictionary; `None` for a line without one.
    pub contig: Option<ContigId>,
    /// The 0-based start; -1 without a position.
    pub start: i64,
    /// The exclusive end.
    pub end: i64,
    /// The line without its end, after the comment lines that precede it, each of which `\n` ends.
    pub text: &'a [u8],
}

/// Many lines.
pub type Lines = Arena<LineHead>;

/// The position of a line.
#[derive(Clone, Copy, Debug)]
pub struct LineHead {
    contig: Option<ContigId>,
    start: i64,
    end: i64,
}

impl Head for LineHead {
    type Record<'a> = Line<'a>;

    #[inline]
    fn push(line: &Line<'_>, bytes: &mut Vec<u8>) -> Self {
        genomdb_kernels::append(line.text, bytes);
        let Line { contig, start, end, .. } = *line;
        Self { contig, start, end }
    }

    #[inline]
    fn record<'a>(&self, text: &'a [u8]) -> Line<'a> {
        let Self { contig, start, end } = *self;
        Line { contig, start, end, text }
    }

    #[inline]
    fn place(&self) -> (Option<ContigId>, i64) {
        (self.contig, self.start)
    }

    fn renumber_contigs(&mut self, number: &impl Fn(ContigId) -> ContigId) {
        self.contig = self.contig.map(number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_come_back() {
        let line = |contig, start, text| Line { contig, start, end: start + 5, text };
        let lines = [
            line(Some(ContigId(3)), 7, &b"# note\nchr1\t7\t12"[..]),
            line(None, -1, b""),
            line(Some(ContigId(0)), 9, b"x"),
        ];
        let mut arena = Lines::default();
        lines.iter().for_each(|line| arena.push(line));
        assert!(arena.iter().eq(lines));
        arena.renumber_contigs(|ContigId(number)| ContigId(number + 1));
        assert_eq!(arena.get(0), Line { contig: Some(ContigId(4)), ..lines[0] });
        assert_eq!(arena.get(1), lines[1]);
        arena.clear();
        assert!(arena.is_empty());
    }
}
