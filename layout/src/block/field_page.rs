//! The page of a fixed column or a field of variants, in the encoding that fits its values.

use std::sync::LazyLock;

use genomdb_genome::variant::{NO_VALUE, Section, Shape, ValueKind};

use super::{Bounds, NamedColumn, build::ZSTD_LEVEL};
use crate::page::{
    self, Encoding,
    decimals::{Decimal, DecimalRows},
    ranked::{self, Base},
    strings::{self, Scratch, Strings},
};

/// The fewest calls of a page for which its patterns pay.
const RANKED_FROM: usize = 64;

/// Returns the field whose page is needed to read that of another, both by their stored names.
pub(super) fn base_of(name: u64) -> Option<(u64, Base)> {
    static BASES: LazyLock<[(u64, (u64, Base)); 4]> = LazyLock::new(|| {
        let name = |id| NamedColumn::of(Section::Format, id).name;
        let (depth, quality) = ((name("DP"), Base::Sum), (name("GQ"), Base::LeastPositive));
        [(name("AD"), depth), (name("LAD"), depth), (name("PL"), quality), (name("LPL"), quality)]
    });
    BASES.iter().find(|(own, _)| *own == name).map(|(_, base)| *base)
}

/// Returns the bases in a page of so many rows: its single integers, and otherwise 0.
pub(super) fn bases(numbers: Option<&DecimalRows>, rows: usize) -> Vec<i64> {
    let base = |list: &[Decimal]| if let [only] = list { only.whole().unwrap_or(0) } else { 0 };
    numbers.map_or_else(|| vec![0; rows], |numbers| numbers.iter().map(base).collect())
}

/// An encoded column.
pub(super) struct FieldPage {
    pub(super) bytes: Vec<u8>,
    /// The form of its values, if it has any.
    pub(super) shape: Option<Shape>,
    pub(super) bounds: Option<Bounds>,
}

impl FieldPage {
    /// Encodes a column, whose `base` has the same calls of another field; it has bounds if it `has_zone`.
    pub(super) fn encode(
        column: &Strings,
        base: Option<(Base, &Strings)>,
        has_zone: bool,
        scratch: &mut Scratch,
    ) -> Self {
        let (rows, mut bytes) = (column.len(), Vec::new());
        let Some(lists) = DecimalRows::parse(column) else {
            page::write(&mut bytes, Encoding::Strings, rows, |out| {
                strings::encode_sparse(column, ZSTD_LEVEL, scratch, out)
            });
            return Self {
                bytes,
                shape: Some(shape(column)),
                bounds: has_zone.then(|| Bounds::from_strings(column)).flatten(),
            };
        };
        let mut ranked = None;
        if let Some((base, strings)) = base.filter(|_| rows >= RANKED_FROM) {
            let bases = bases(DecimalRows::parse(strings).as_ref(), rows);
            page::write(&mut bytes, Encoding::Ranked, rows, |out| {
                ranked = ranked::encode(&lists, (base, &bases), scratch, out)
            });
        }
        if ranked.is_none() {
            bytes.clear();
            page::write(&mut bytes, Encoding::Decimals, rows, |out| lists.encode(out));
        }
        let numbers = || lists.numbers.iter().filter(|number| !number.is_missing());
        let kind = if numbers().any(|number| number.whole().is_none()) {
            ValueKind::Float
        } else {
            ValueKind::Integer
        };
        let is_list = column.bytes.contains(&b',');
        let shape = (is_list || numbers().next().is_some()).then_some(Shape { kind, is_list });
        let bounds =
            has_zone.then(|| Bounds::from_floats(numbers().map(|number| number.float().unwrap_or(f64::NAN))));
        Self { bytes, shape, bounds: bounds.flatten() }
    }
}

/// Detects the form of values that are not all plain numbers.
fn shape(column: &Strings) -> Shape {
    let values = || column.iter().filter(|text| !text.is_empty() && *text != b".");
    if values().all(|text| text == NO_VALUE) {
        return Shape { kind: ValueKind::Flag, is_list: false };
    }
    let is_number =
        |text: &[u8]| text == b"." || std::str::from_utf8(text).is_ok_and(|text| text.parse::<f64>().is_ok());
    let mut values = values().filter(|text| *text != NO_VALUE);
    let is_numbers = values.all(|text| text.split(|&byte| byte == b',').all(is_number));
    let kind = if is_numbers { ValueKind::Float } else { ValueKind::Text };
    Shape { kind, is_list: column.bytes.contains(&b',') }
}
