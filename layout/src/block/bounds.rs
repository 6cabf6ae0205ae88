//! The zone of a column in one block: bounds of its numbers, by which a scan skips the block.

use crate::page::{decimals::Decimal, strings::Strings};

/// Smaller blocks have no zones, which would take a noticeable part of their bytes.
pub(super) const ROWS_MIN: usize = 256;

/// No number of a column is outside these bounds, which are the bits of two `f32`. Without a number, the lower bound is
/// above the upper one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bounds(pub(crate) [u32; 2]);

impl Bounds {
    /// Returns the bounds of numbers; `None` if one is NaN.
    pub(super) fn from_floats(numbers: impl Iterator<Item = f64>) -> Option<Self> {
        let (mut min, mut max) = (f64::INFINITY, f64::NEG_INFINITY);
        for number in numbers {
            if number.is_nan() {
                return None;
            }
            (min, max) = (min.min(number), max.max(number));
        }
        // Beyond 2^53, a number may have been rounded already.
        let is_exact =
            |number: f64| f64::from(number as f32) == number && number.abs() < (1_u64 << 53) as f64;
        let low = if is_exact(min) { min as f32 } else { (min as f32).next_down() };
        let high = if is_exact(max) { max as f32 } else { (max as f32).next_up() };
        Some(Self([low.to_bits(), high.to_bits()]))
    }

    pub(super) fn from_integers(numbers: impl Iterator<Item = i64>) -> Option<Self> {
        let (min, max) =
            numbers.fold((i64::MAX, i64::MIN), |(min, max), number| (min.min(number), max.max(number)));
        Self::from_floats([min as f64, max as f64].into_iter())
    }

    /// Returns the bounds of strings that are numbers, lists of them, or missing; `None` if one is not.
    pub(super) fn from_strings(strings: &Strings) -> Option<Self> {
        let parts = strings.iter().flat_map(|text| text.split(|byte| *byte == b','));
        let number = |text: &[u8]| match Decimal::parse(text) {
            Some(decimal) => decimal.float(),
            None => std::str::from_utf8(text).ok()?.parse().ok(),
        };
        Self::from_floats(
            parts.filter(|text| !matches!(text, [] | [b'.'])).map(|text| number(text).unwrap_or(f64::NAN)),
        )
    }

    /// Returns the lower and the upper bound.
    pub(super) fn values(self) -> [f64; 2] {
        self.0.map(|bits| f32::from_bits(bits).into())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn from_strings(strings: &[&str]) -> Option<[f64; 2]> {
        let mut column = Strings::default();
        strings.iter().for_each(|text| column.push(text.as_bytes()));
        Bounds::from_strings(&column).map(Bounds::values)
    }

    #[test]
    fn only_numbers_have_bounds() {
        assert_eq!(from_strings(&["3", "", ".", "+7,.,-1.5", "1E1"]), Some([-1.5, 10.0]));
        assert_eq!((from_strings(&["3", "nan"]), from_strings(&["3", "x"])), (None, None));
        assert!(from_strings(&["."]).is_some_and(|[low, high]| low > high));
    }

    proptest! {
        #[test]
        fn bounds_hold(float in any::<f64>(), integer in any::<i64>(), shift in 0..64) {
            let [low, high] = Bounds::from_floats([float].into_iter()).unwrap().values();
            prop_assert!(low <= float && float <= high);
            let integer = integer >> shift;
            let [low, high] = Bounds::from_integers([integer].into_iter()).unwrap().values();
            prop_assert!(low as i128 <= integer.into() && i128::from(integer) <= high as i128);
        }
    }
}
