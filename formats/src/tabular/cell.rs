//! The possible types of a cell, and the type that all cells of a column share.

use std::collections::HashSet;

use arrow_array::types::Date32Type;
use arrow_cast::parse::Parser as _;
use arrow_schema::DataType;

/// The meaning of all cells of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Meaning {
    Boolean,
    Integer,
    Decimal,
    /// Numbers with a comma before their fraction; a point separates thousands.
    DecimalComma,
    Date,
    Text,
}

impl Meaning {
    /// Returns the type of a column of this meaning.
    pub(super) fn data_type(self) -> DataType {
        match self {
            Self::Boolean => DataType::Boolean,
            Self::Integer => DataType::Int64,
            Self::Decimal | Self::DecimalComma => DataType::Float64,
            Self::Date => DataType::Date32,
            Self::Text => DataType::Utf8,
        }
    }
}

/// The meanings that a text may have besides that of a text: those that come first are preferred.
const MEANINGS: [Meaning; 5] =
    [Meaning::Boolean, Meaning::Integer, Meaning::Decimal, Meaning::DecimalComma, Meaning::Date];

/// Strings that stand for no value in a column that has none but numbers, dates or truth values otherwise.
const MISSING: [&str; 11] = ["NA", "N/A", "n/a", "#N/A", "NaN", "nan", "NULL", "null", "None", ".", "-"];

/// An integer with so many digits may exceed 64 bits.
const LONG_DIGITS: usize = 19;

/// Tells whether a text may stand for no value.
pub(super) fn is_missing(cell: &str) -> bool {
    !cell.as_bytes().last().is_some_and(u8::is_ascii_digit) && MISSING.contains(&cell)
}

/// Returns whether a text can be read as something else than text.
fn can_mean(cell: &str, meaning: Meaning) -> bool {
    match meaning {
        Meaning::Boolean => cell.eq_ignore_ascii_case("true") || cell.eq_ignore_ascii_case("false"),
        Meaning::Integer => is_number(cell, None) && cell.parse::<i64>().is_ok(),
        Meaning::Decimal => is_number(cell, Some('.')),
        Meaning::DecimalComma => is_number(cell, Some(',')),
        Meaning::Date => is_date(cell),
        Meaning::Text => true,
    }
}

/// Tells whether a text is a number that says no more than its value, with `mark` before the fraction.
///
/// `007` is the name of something, and so is `1E5`: programs that write a number with an exponent give that a sign, or
/// the number a fraction.
fn is_number(cell: &str, mark: Option<char>) -> bool {
    let digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    // `+5` may be a dialling code.
    let has_fraction = mark.is_some_and(|mark| cell.contains(mark));
    let cell =
        cell.strip_prefix('-').or_else(|| cell.strip_prefix('+').filter(|_| has_fraction)).unwrap_or(cell);
    if mark.is_some() && matches!(cell, "Inf" | "inf") {
        return true;
    }
    let (number, exponent) = match cell.split_once(['e', 'E']) {
        Some((number, exponent)) if mark.is_some() => (number, Some(exponent)),
        _ => (cell, None),
    };
    let (whole, fraction) = match mark.and_then(|mark| number.split_once(mark)) {
        Some((whole, fraction)) => (whole, Some(fraction)),
        None => (number, None),
    };
    let is_plain = digits(whole) && (whole == "0" || !whole.starts_with('0'))
        || whole.is_empty() && has_fraction && mark == Some('.');
    let has_sign = |exponent: &str| exponent.starts_with(['+', '-']);
    is_plain
        && fraction.is_none_or(digits)
        // A number that no 64 bits hold is the number of an account, or of a sample.
        && (fraction.is_some() || exponent.is_some() || whole.len() < LONG_DIGITS)
        && exponent.is_none_or(|exponent| {
            digits(exponent.trim_start_matches(['+', '-'])) && (has_sign(exponent) || fraction.is_some())
        })
}

/// Whether a text is a number with separators of thousands, as `1,234,567.5` or `1.234,5`.
fn has_thousands(cell: &str) -> bool {
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    [(',', '.'), ('.', ','), ('\'', '.'), (' ', ','), ('\u{a0}', ','), ('\u{202f}', ',')].into_iter().any(
        |(separator, mark)| {
            let cell = cell.strip_prefix('-').unwrap_or(cell);
            let (whole, fraction) = cell.split_once(mark).unwrap_or((cell, ""));
            let Some((first, groups)) = whole.split_once(separator) else { return false };
            (1..=3).contains(&first.len())
                && digits(first)
                && digits(fraction)
                && groups.split(separator).all(|group| group.len() == 3 && digits(group))
        },
    )
}

/// Whether a number is beyond the range of DOUBLE, and is read as 0 or as infinite.
fn is_out_of_range(cell: &str) -> bool {
    let Some((digits, _)) = cell.split_once(['e', 'E']) else { return false };
    let number = cell.replacen(',', ".", 1).parse::<f64>();
    number.is_ok_and(|number| {
        number.is_infinite() || number == 0.0 && digits.contains(|digit| matches!(digit, '1'..='9'))
    })
}

/// Tells whether a text is a day as `2024-03-31`.
fn is_date(cell: &str) -> bool {
    let is_shaped = cell.len() == 10
        && cell.bytes().enumerate().all(|(index, byte)| match index {
            4 | 7 => byte == b'-',
            _ => byte.is_ascii_digit(),
        });
    is_shaped && Date32Type::parse(cell).is_some()
}

/// The most shapes that are kept of a column.
const SHAPES_MAX: usize = 256;

/// The strings of a column, as far as they have been read.
#[derive(Clone, Debug)]
pub(super) struct Column {
    /// Whether each of [`MEANINGS`] fits all strings so far.
    fits: [bool; MEANINGS.len()],
    /// Whether a text had a value.
    pub(super) has_value: bool,
    /// The first number with leading zeros.
    pub(super) padded: Option<String>,
    /// The first integer that is too long to be read as a number.
    long: Option<String>,
    /// Whether a comma appeared where it can only begin a fraction.
    has_fraction: bool,
    /// Whether a point appeared where it can only begin a fraction.
    has_decimal_point: bool,
    /// The first text that may stand for no value.
    pub(super) missing: Option<String>,
    /// The first number that DOUBLE cannot hold.
    pub(super) out_of_range: Option<String>,
    /// Whether all values are numbers, if separators of thousands are allowed, and the first that has some.
    thousands: (bool, Option<String>),
    /// The shapes of some strings.
    shapes: HashSet<String>,
    /// The only shapes that are still looked for, if not all are.
    sought: Option<Vec<String>>,
    /// The cells that cannot change any of this.
    expected: Expected,
}

/// The cells of a column that need no closer look, as most do not after the first rows.
#[derive(Clone, Copy, Debug)]
enum Expected {
    Nothing,
    Integers,
    /// Strings that begin with no zero. The bits are the [`ends`] of those that may have a shape that is sought.
    Strings(u16),
}

/// Numbers the kinds of the first and the last byte of a text: digit, capital letter, or other.
#[inline]
fn ends(first: u8, last: u8) -> u8 {
    let kind = |byte: u8| u8::from(byte.is_ascii_digit()) + 2 * u8::from(byte.is_ascii_uppercase());
    3 * kind(first) + kind(last)
}

impl Default for Column {
    fn default() -> Self {
        Self {
            fits: [true; MEANINGS.len()],
            has_value: false,
            padded: None,
            long: None,
            has_fraction: false,
            has_decimal_point: false,
            missing: None,
            out_of_range: None,
            thousands: (true, None),
            shapes: HashSet::new(),
            sought: None,
            expected: Expected::Nothing,
        }
    }
}

impl Column {
    /// Tells whether no cell so far had a text.
    pub(super) fn is_empty(&self) -> bool {
        !self.has_value && self.missing.is_none()
    }

    /// Returns the column with which a later part begins. Its shapes matter only for the cells that may be its name.
    pub(super) fn for_later_part(&self, names: &[String]) -> Self {
        let sought = names
            .iter()
            .map(|name| shape(name))
            .filter(|shape| self.shapes.len() < SHAPES_MAX && !self.shapes.contains(shape));
        Self {
            shapes: HashSet::new(),
            sought: Some(sought.collect()),
            expected: Expected::Nothing,
            ..self.clone()
        }
    }

    /// Adds the strings of a later part.
    pub(super) fn merge(&mut self, later: Self) {
        self.fits.iter_mut().zip(later.fits).for_each(|(own, later)| *own &= later);
        self.has_value |= later.has_value;
        self.has_fraction |= later.has_fraction;
        if self.thousands.0 {
            self.has_decimal_point |= later.has_decimal_point;
            self.thousands = (later.thousands.0, self.thousands.1.take().or(later.thousands.1));
        }
        self.padded = self.padded.take().or(later.padded);
        self.long = self.long.take().or(later.long);
        self.missing = self.missing.take().or(later.missing);
        self.out_of_range = self.out_of_range.take().or(later.out_of_range);
        self.shapes.extend(later.shapes);
    }

    /// Returns the cells that would change nothing now.
    fn expected(&self) -> Expected {
        let sought = match &self.sought {
            Some(sought) if self.has_value => sought.as_slice(),
            None if self.has_value && self.shapes.len() >= SHAPES_MAX => &[],
            _ => return Expected::Nothing,
        };
        match self.fits {
            [false, false, false, false, false] if !self.thousands.0 => {
                let bounds =
                    sought.iter().filter_map(|shape| shape.bytes().next().zip(shape.bytes().next_back()));
                // A capital letter outside of ASCII has the same shape as one within.
                let bytes = |kind: u8| [kind, if kind == b'A' { 0x80 } else { kind }];
                let all = bounds.flat_map(|(first, last)| {
                    bytes(first).map(|first| bytes(last).map(|last| ends(first, last)))
                });
                Expected::Strings(all.flatten().fold(0, |bits, ends| bits | 1 << ends))
            }
            [false, .., false] if !sought.iter().any(|shape| shape.ends_with('9')) => Expected::Integers,
            _ => Expected::Nothing,
        }
    }

    /// Whether a cell cannot change the meaning of the column.
    fn is_usual(&self, cell: &[u8]) -> bool {
        if self.has_value && self.fits == [false; 5] && !self.thousands.0 && cell.first() != Some(&b'0') {
            return true;
        }
        let digits = |text: &[u8]| text.iter().all(u8::is_ascii_digit);
        let number = cell.strip_prefix(b"-").unwrap_or(cell);
        let (whole, rest) = number.split_at(number.iter().take_while(|byte| byte.is_ascii_digit()).count());
        self.has_value
            && match (self.fits, rest) {
                ([false, false, false, false, false], [_, ..]) if !self.thousands.0 => true,
                ([false, .., false], []) => is_plain(whole),
                ([false, false, true, false, false], [b'.', fraction @ ..]) => {
                    is_plain(whole)
                        && self.has_decimal_point
                        && !fraction.is_empty()
                        && digits(fraction)
                        && (fraction.len() != 3 || self.thousands.1.is_some())
                }
                _ => false,
            }
    }

    /// Adds the text of a cell, unless it is empty.
    #[inline]
    pub(super) fn add(&mut self, cell: &str) {
        let Some((first, last)) = cell.bytes().next().zip(cell.bytes().next_back()) else { return };
        let is_expected = match self.expected {
            Expected::Nothing => false,
            Expected::Integers => {
                let number = cell.as_bytes().split_at(usize::from(first == b'-')).1;
                is_plain(number) && number.iter().all(u8::is_ascii_digit)
            }
            Expected::Strings(sought) => first != b'0' && sought >> ends(first, last) & 1 == 0,
        };
        if !is_expected {
            self.add_unexpected(cell);
        }
    }

    fn add_unexpected(&mut self, cell: &str) {
        match &mut self.sought {
            None if self.shapes.len() < SHAPES_MAX => _ = self.shapes.insert(shape(cell)),
            Some(sought) => {
                if let Some(index) = sought.iter().position(|shape| has_shape(cell, shape)) {
                    self.shapes.insert(sought.swap_remove(index));
                }
            }
            None => {}
        }
        if !self.is_usual(cell.as_bytes()) {
            self.add_meanings(cell);
        }
        self.expected = self.expected();
    }

    fn add_meanings(&mut self, cell: &str) {
        if is_missing(cell) {
            self.missing.get_or_insert_with(|| cell.to_owned());
            return;
        }
        self.has_value = true;
        if self.padded.is_none()
            && cell.len() > 1
            && cell.starts_with('0')
            && cell.bytes().all(|byte| byte.is_ascii_digit())
        {
            self.padded = Some(cell.to_owned());
        }
        for (fits, meaning) in self.fits.iter_mut().zip(MEANINGS) {
            *fits = *fits && can_mean(cell, meaning);
        }
        if self.out_of_range.is_none() && self.fits.contains(&true) && is_out_of_range(cell) {
            self.out_of_range = Some(cell.to_owned());
        }
        let number = cell.strip_prefix('-').unwrap_or(cell).as_bytes();
        if number.len() >= LONG_DIGITS && number.iter().all(u8::is_ascii_digit) {
            self.long.get_or_insert_with(|| cell.to_owned());
        } else if let (is_numeric @ true, first) = &mut self.thousands
            && !cell.bytes().all(|byte| byte.is_ascii_digit())
        {
            if has_thousands(cell) {
                first.get_or_insert_with(|| cell.to_owned());
                self.has_decimal_point |= cell.trim_start_matches('-').starts_with("0.");
            } else {
                self.has_decimal_point |= cell.contains('.');
                *is_numeric = is_number(cell, Some('.')) || is_number(cell, Some(','));
            }
        }
        if let Some((whole, fraction)) = cell.split_once(',') {
            // `1,234` may be more than a thousand, or little more than one.
            self.has_fraction |=
                fraction.len() != 3 || whole.trim_start_matches('-').len() > 3 || whole == "0";
        }
    }

    /// Makes it a column of strings, whatever they look like.
    pub(super) fn make_text(&mut self) {
        self.fits = [false; MEANINGS.len()];
    }

    /// Returns a value with separators of thousands, if all values are numbers.
    pub(super) fn with_thousands(&self) -> Option<&str> {
        self.thousands.1.as_deref().filter(|_| self.thousands.0)
    }

    /// Returns an integer that is too long, if all other values are numbers without leading zeros.
    pub(super) fn long_integer(&self) -> Option<&str> {
        self.long.as_deref().filter(|_| self.thousands.0 && self.padded.is_none())
    }

    /// Whether the values are numbers, some with a point that cannot separate thousands.
    pub(super) fn has_decimal_point(&self) -> bool {
        self.has_decimal_point && self.meaning() == Ok(Meaning::Decimal)
    }

    /// Returns the meaning of all strings; `Err` if they may be numbers of thousands, or have a fraction.
    pub(super) fn meaning(&self) -> Result<Meaning, Meaning> {
        let fitting = self.fits.iter().zip(MEANINGS).find(|(fits, _)| **fits && self.has_value);
        match fitting.map_or(Meaning::Text, |(_, meaning)| meaning) {
            Meaning::DecimalComma if !self.has_fraction => Err(Meaning::Text),
            meaning => Ok(meaning),
        }
    }

    /// Tells whether a text is one more of the column; `None` if it may be the name of the column as well.
    pub(super) fn is_like(&self, cell: &str) -> Option<bool> {
        match self.meaning() {
            _ if self.is_empty() => None,
            Ok(meaning) if meaning != Meaning::Text => Some(can_mean(cell, meaning) || is_missing(cell)),
            _ => {
                let shape = shape(cell);
                // Names seldom have the digits that the strings of their columns have.
                if self.shapes.contains(&shape) { shape.contains('9').then_some(true) } else { Some(false) }
            }
        }
    }
}

/// Whether digits are an integer without leading zeros that 64 bits hold.
#[inline]
fn is_plain(digits: &[u8]) -> bool {
    matches!(digits, [b'0'] | [b'1'..=b'9', ..]) && digits.len() < LONG_DIGITS
}

/// Returns the shape of a text: `Aa9` for `Sample12`.
fn shape(cell: &str) -> String {
    kinds(cell).collect()
}

#[inline]
fn has_shape(cell: &str, shape: &str) -> bool {
    let differ = |byte: Option<&u8>, kind: Option<&u8>| {
        byte.zip(kind).is_some_and(|(byte, kind)| {
            (byte.is_ascii_digit() != (*kind == b'9')) | byte.is_ascii_uppercase() & (*kind != b'A')
        })
    };
    !(differ(cell.as_bytes().first(), shape.as_bytes().first())
        | differ(cell.as_bytes().last(), shape.as_bytes().last()))
        && kinds(cell).eq(shape.chars())
}

fn kinds(cell: &str) -> impl Iterator<Item = char> {
    let kinds = cell.chars().map(|character| match character {
        _ if character.is_ascii_digit() => '9',
        _ if character.is_uppercase() => 'A',
        _ if character.is_alphabetic() => 'a',
        other => other,
    });
    let mut last = None;
    kinds.filter(move |kind| last.replace(*kind) != Some(*kind))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_means_what_all_of_its_strings_can_mean() {
        use Meaning::{Boolean, Date, Decimal, DecimalComma, Integer, Text};
        for (cells, expected) in [
            ("1 -5 0 NA", Ok(Integer)),
            ("1 2.5 1e-05 -3.2E+10 1.5e3 Inf", Ok(Decimal)),
            ("1 007", Ok(Text)),
            ("2E5 1E5", Ok(Text)),
            ("1.5 1E5", Ok(Text)),
            ("12345678901234567890", Ok(Text)),
            ("1,5 2", Ok(DecimalComma)),
            ("1,234 2,500", Err(Text)),
            ("0,234 2,500", Ok(DecimalComma)),
            ("1,234,567", Ok(Text)),
            ("TRUE false", Ok(Boolean)),
            ("TRUE 1", Ok(Text)),
            ("2024-02-29 NA", Ok(Date)),
            ("2024-13-01", Ok(Text)),
            ("2024-02-30", Ok(Text)),
            ("NA NA", Ok(Text)),
            ("", Ok(Text)),
            ("+5", Ok(Text)),
            (".5 -.012 +0.2 3", Ok(Decimal)),
            ("5. 1", Ok(Text)),
        ] {
            let mut column = Column::default();
            cells.split_whitespace().for_each(|cell| column.add(cell));
            assert_eq!(column.meaning(), expected, "{cells}");
        }
    }

    proptest::proptest! {
        #[test]
        fn expected_cells_change_nothing(
            cells in proptest::collection::vec("-?[019]{1,3}|[aÄB01.,-]{1,3}|NA|9{19}", 2..20),
            name in "[aÄB1-]{1,2}",
        ) {
            let mut quick = Column::default().for_later_part(&[name]);
            let mut thorough = quick.clone();
            for cell in &cells {
                quick.add(cell);
                thorough.add_unexpected(cell);
                let shown = |own: &Column| format!("{:?}", Column { shapes: HashSet::new(), ..own.clone() });
                proptest::prop_assert_eq!((shown(&quick), &quick.shapes), (shown(&thorough), &thorough.shapes));
            }
        }
    }
}
