//! Variants: the fields in the INFO and FORMAT columns of VCF, and what their values are.

mod allele;
mod annotation;
mod calls;
mod change;
mod consensus;
mod field_merger;
mod field_rule;
mod genotype;
mod joined_genotype;
mod number;
mod quantity;
mod record_kind;
mod renumbering;

use std::sync::Arc;

use arrow_schema::{DataType, Field};

#[expect(deprecated)]
pub use crate::compat::VARIANT_TEXTS as TEXTS;
pub use allele::{Allele, DESCRIBING_FIELDS, PROVISIONAL, Site, is_breakend, spans_bases};
pub use annotation::{ANNOTATION_FIELDS, Annotation, annotation_parts};
pub use calls::{
    Calls, CallsBuilder, CallsForm, GenotypeDictionary, LEFT_OUT, Roster, SampleSubset, each_bit, has_bit,
    set_bit,
};
pub use change::{AlleleKind, Change, left_align};
pub use consensus::{Consensus, NotApplied};
pub use field_merger::{FieldMerger, MergedValue};
pub use field_rule::FieldRule;
pub use genotype::{Genotype, GenotypeClass};
pub use joined_genotype::put_joined;
pub use number::{Number, declared_numbers, numbers};
pub use quantity::Quantity;
pub use record_kind::{Inheritance, RecordKind, is_placeholder};
pub use renumbering::{Renumbering, put_masked, put_renumbered};

/// The column of a VCF in which a field appears.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Section {
    /// INFO: a value for each variant.
    Info,
    /// FORMAT: a value for each call, which is a variant in a sample.
    Format,
}

/// The type of single values, each type after those whose values it can hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ValueKind {
    /// The field is there or not, and has no value.
    Flag,
    /// Whole numbers.
    Integer,
    /// Numbers.
    Float,
    /// Strings.
    Text,
}

/// The form of the values of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Shape {
    /// The type of single values.
    pub kind: ValueKind,
    /// Whether a field may have several, as one for each allele.
    pub is_list: bool,
}

/// A field of INFO or FORMAT.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VariantField {
    /// The column in which it appears.
    pub section: Section,
    /// Its name, as `DP`.
    pub id: String,
    /// The form of its values.
    pub shape: Shape,
}

/// The number of string columns that a variant has other than its position and its fields.
pub const STRING_COLUMNS: usize = 8;

/// Stands in the place of a value for a key that has none, as `DB` among `AC=1;DB`.
pub const NO_VALUE: &[u8] = b"\x01";

/// Returns the numbers of the alleles of a genotype, as 0 and 1 for `0|1`. A missing one has no number.
///
/// # Examples
///
/// ```
/// use genomdb_genome::variant::alleles;
///
/// assert!(alleles(b"0/1").eq([0, 1]));
/// assert!(alleles(b"./2").eq([2]));
/// // From VCF 4.4 on, a phase may come first.
/// assert!(alleles(b"|1").eq([1]));
/// assert!(alleles(b"12/./3|10").eq([12, 3, 10]));
/// ```
#[inline]
pub fn alleles(genotype: &[u8]) -> impl Iterator<Item = i64> {
    let mut rest = genotype;
    std::iter::from_fn(move || match *rest {
        [] => None,
        [digit @ b'0'..=b'9', ref tail @ ..] if matches!(tail, [] | [b'/' | b'|', ..]) => {
            rest = tail.get(1..).unwrap_or_default();
            Some(i64::from(digit - b'0'))
        }
        _ => next_allele(&mut rest),
    })
}

/// Takes the alleles up to the next one that is called, and returns its number.
#[inline(never)]
fn next_allele(genotype: &mut &[u8]) -> Option<i64> {
    while !genotype.is_empty() {
        let mut parts = genotype.splitn(2, |byte| matches!(byte, b'/' | b'|'));
        let first = parts.next().filter(|first| *first != b".");
        *genotype = parts.next().unwrap_or_default();
        if let Some(number) = first.and_then(|first| std::str::from_utf8(first).ok()?.parse().ok()) {
            return Some(number);
        }
    }
    None
}

impl Shape {
    /// Returns the form that can hold the values of both.
    pub fn or(self, other: Self) -> Self {
        Self { kind: self.kind.max(other.kind), is_list: self.is_list || other.is_list }
    }

    /// Returns the form of a field that a header declares to be `self` and whose values are found to be `found`.
    ///
    /// # Examples
    ///
    /// ```
    /// use genomdb_genome::variant::{Shape, ValueKind::{Float, Integer, Text}};
    ///
    /// let one = |kind| Shape { kind, is_list: false };
    /// assert_eq!(one(Integer).corrected(one(Float)), one(Float));
    /// // A text may hold commas.
    /// assert_eq!(one(Text).corrected(Shape { kind: Integer, is_list: true }), one(Text));
    /// ```
    pub fn corrected(self, found: Self) -> Self {
        if self.kind == ValueKind::Text { self } else { self.or(found) }
    }

    /// Returns the type of a column of such values.
    pub fn data_type(self) -> DataType {
        let item = match self.kind {
            ValueKind::Flag => DataType::Boolean,
            ValueKind::Integer => DataType::Int64,
            ValueKind::Float => DataType::Float64,
            ValueKind::Text => DataType::Utf8,
        };
        if self.is_list { DataType::List(Arc::new(Field::new_list_field(item, true))) } else { item }
    }

    /// Returns the form whose type is `data_type`; strings for a type that no form has.
    pub fn of(data_type: &DataType) -> Self {
        let (item, is_list) = match data_type {
            DataType::List(item) => (item.data_type(), true),
            other => (other, false),
        };
        let kind = match item {
            DataType::Boolean => ValueKind::Flag,
            DataType::Int64 => ValueKind::Integer,
            DataType::Float64 => ValueKind::Float,
            _ => ValueKind::Text,
        };
        Self { kind, is_list }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_type_tells_its_form() {
        for kind in [ValueKind::Flag, ValueKind::Integer, ValueKind::Float, ValueKind::Text] {
            for is_list in [false, true] {
                let shape = Shape { kind, is_list };
                assert_eq!(Shape::of(&shape.data_type()), shape);
            }
        }
    }
}
