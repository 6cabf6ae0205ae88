//! The work of a function for a row, estimated from the sizes of its arguments.

use super::size::Sizes;

/// Bytes and steps that computing a value takes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Work {
    /// Bytes of the value, at most.
    pub(super) bytes: u64,
    /// Steps; a hundred million are about a second.
    pub(super) steps: u64,
}

impl Work {
    pub(super) const fn and(self, other: Self) -> Self {
        Self { bytes: self.bytes.saturating_add(other.bytes), steps: self.steps.saturating_add(other.steps) }
    }

    pub(super) const fn is_within(&self, bound: &Self) -> bool {
        self.bytes <= bound.bytes && self.steps <= bound.steps
    }

    const fn from_bytes(bytes: u64) -> Self {
        Self { bytes, steps: bytes }
    }
}

/// A function that estimates the work of a row.
pub(super) type Estimate = fn(&[Sizes], usize) -> Work;

/// The estimate of a function, `None` for one whose value is about as large as its arguments.
pub(super) fn estimate(function: &str) -> Option<Estimate> {
    Some(match function {
        "repeat" | "kmers" => {
            |sizes, row| Work::from_bytes(bytes(sizes, 0, row).saturating_mul(number(sizes, 1, row)))
        }
        // Up to four bytes a character.
        "lpad" | "rpad" => |sizes, row| Work::from_bytes(number(sizes, 1, row).saturating_mul(4)),
        "replace" | "regexp_replace" => |sizes, row| {
            // A pattern may match after every character, and a replacement may repeat the match.
            let (text, new) = (bytes(sizes, 0, row), bytes(sizes, 2, row));
            let found = if sizes.len() > 3 { 1 } else { bytes(sizes, 1, row).max(1) };
            Work::from_bytes((text / found + 1).saturating_mul(new).saturating_add(text))
        },
        // A character of a format stands for at most this many characters.
        "to_char" => |sizes, row| Work::from_bytes(bytes(sizes, 1, row).saturating_mul(16)),
        "range" | "generate_series" => |sizes, row| {
            let at = |argument: usize| sizes.get(argument).map_or(0, |sizes| i128::from(sizes.number(row)));
            let (from, to) = if sizes.len() == 1 { (0, at(0)) } else { (at(0), at(1)) };
            let step = if sizes.len() > 2 { at(2).abs().max(1) } else { 1 };
            let elements = u64::try_from((to - from).abs() / step + 1).unwrap_or(u64::MAX);
            Work::from_bytes(elements.saturating_mul(8))
        },
        "array_repeat" => repeated::<0>,
        "array_resize" => repeated::<2>,
        "array_to_string" => |sizes, row| {
            let more = bytes(sizes, 1, row).saturating_add(bytes(sizes, 2, row)).saturating_add(1);
            // An element takes a byte or more.
            Work::from_bytes(bytes(sizes, 0, row).saturating_mul(more))
        },
        "levenshtein" => {
            |sizes, row| Work { bytes: 8, steps: bytes(sizes, 0, row).saturating_mul(bytes(sizes, 1, row)) }
        }
        // A text names a region; its bases have a limit of their own.
        "sequence" => {
            |sizes, row| Work::from_bytes(number(sizes, 3, row).saturating_sub(number(sizes, 2, row)))
        }
        // A call for each base of SEQ, at most, where a caller skipped the unmodified ones.
        "base_mods" => |sizes, row| Work::from_bytes(bytes(sizes, 3, row).saturating_mul(26)),
        "concat" | "make_array" | "array_concat" | "array_positions" => sum,
        "concat_ws" => |sizes, row| {
            let separators = bytes(sizes, 0, row).saturating_mul(sizes.len() as u64);
            Work::from_bytes(separators).and(sum(sizes, row))
        },
        _ => return None,
    })
}

/// The work of a function that puts its arguments one after the other.
pub(super) fn sum(sizes: &[Sizes], row: usize) -> Work {
    let all = (0..sizes.len()).map(|argument| bytes(sizes, argument, row));
    Work::from_bytes(all.fold(0, u64::saturating_add))
}

/// The work of a function that repeats its argument number `ELEMENT` as often as its second argument says.
fn repeated<const ELEMENT: usize>(sizes: &[Sizes], row: usize) -> Work {
    Work::from_bytes(bytes(sizes, ELEMENT, row).saturating_add(8).saturating_mul(number(sizes, 1, row)))
}

/// The bytes of an argument.
fn bytes(sizes: &[Sizes], argument: usize, row: usize) -> u64 {
    sizes.get(argument).map_or(0, |sizes| sizes.bytes(row))
}

/// The value of an argument that is a number; 0 for negative ones.
fn number(sizes: &[Sizes], argument: usize, row: usize) -> u64 {
    sizes.get(argument).map_or(0, |sizes| u64::try_from(sizes.number(row)).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use datafusion::{
        arrow::array::{ArrayRef, Int64Array, ListArray, StringArray},
        common::ScalarValue,
        logical_expr::ColumnarValue,
    };

    use super::*;

    fn bytes_of(function: &str, arguments: &[ColumnarValue]) -> u64 {
        let sizes: Vec<_> = arguments.iter().map(|argument| Sizes::measure(argument).unwrap()).collect();
        estimate(function).unwrap()(&sizes, 1).bytes
    }

    #[test]
    fn estimates_are_no_smaller_than_what_comes_out() {
        let texts = ColumnarValue::Array(Arc::new(StringArray::from(vec!["", "héllo"])) as ArrayRef);
        let numbers = ColumnarValue::Array(Arc::new(Int64Array::from(vec![-1, 1000])) as ArrayRef);
        let text = |text: &str| ColumnarValue::Scalar(ScalarValue::from(text));
        let number = |number: i64| ColumnarValue::Scalar(ScalarValue::from(number));
        let list = ListArray::from_iter_primitive::<datafusion::arrow::datatypes::Int64Type, _, _>([
            None,
            Some(vec![Some(1), None, Some(3)]),
        ]);
        let list = ColumnarValue::Array(Arc::new(list));
        assert_eq!(bytes_of("repeat", &[texts.clone(), numbers.clone()]), 6000);
        assert_eq!(bytes_of("repeat", &[texts.clone(), number(-5)]), 0);
        assert_eq!(bytes_of("lpad", &[texts.clone(), numbers.clone()]), 4000);
        assert_eq!(bytes_of("replace", &[texts.clone(), text("l"), text("123")]), 27);
        assert_eq!(bytes_of("range", &[number(7), numbers.clone(), number(10)]), 800);
        assert_eq!(bytes_of("range", std::slice::from_ref(&numbers)), 8008);
        assert_eq!(bytes_of("array_repeat", &[numbers.clone(), number(3)]), 48);
        assert_eq!(bytes_of("array_to_string", &[list.clone(), text("----")]), 160);
        // Numbers count by their width, not by their value.
        assert_eq!(bytes_of("make_array", &[numbers.clone(), numbers]), 16);
        assert_eq!(bytes_of("concat", &[texts, list]), 38);
        assert_eq!(bytes_of("repeat", &[text("xx"), number(i64::MAX)]), u64::MAX - 1);
        assert!(estimate("upper").is_none());
    }
}
