//! A REF that becomes an ALT gets the part of a frequency, a count or a dosage that the old ALTs have left.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, Float64Array, ListArray},
    compute::cast,
    datatypes::{DataType, Float64Type},
};
use datafusion::common::Result;
use genomdb_genome::variant::{FieldRule, Genotype, Number, Quantity};

use super::{Fields, Origin, lists};
use crate::{
    Warning, WarningCode,
    functions::{internal::value, list::elements},
};

/// Returns what is left of a total. Rounding keeps 1 − 0.7 from getting seventeen digits.
fn rest(total: f64, part: f64) -> f64 {
    ((total - part).max(0.0) * 1e12).round() / 1e12
}

impl Fields<'_> {
    /// Completes the `mapped` lists of the field with an `index`, a `name` and a `rule`.
    pub(super) fn with_complements(
        &self,
        (index, name, rule): (usize, &str, FieldRule),
        mapped: ListArray,
    ) -> Result<ListArray> {
        let quantity = match rule {
            FieldRule::PerHaplotype => Some(Quantity::Frequency),
            FieldRule::ByNumber(Number::Alternatives) => Quantity::of(self.rules.section, name),
            _ => None,
        };
        let Some(quantity) = quantity.filter(|_| mapped.value_type().is_numeric() && self.moves_reference())
        else {
            return Ok(mapped);
        };
        let (old, totals) = (lists(self.columns(index), &DataType::Float64)?, self.totals(&quantity)?);
        let (new, mut assumed) = (cast(mapped.values(), &DataType::Float64)?, 0);
        let mut new: Vec<_> = new.as_primitive::<Float64Type>().iter().collect();
        let origins =
            self.rows.iter().enumerate().flat_map(|(row, own)| own.iter().map(move |origin| (row, origin)));
        for (row, origin) in origins.filter(|(_, origin)| origin.renumbering.moves_reference()) {
            let values = new.get_mut(elements(&mapped, row)).unwrap_or_default();
            if rule == FieldRule::PerHaplotype {
                values.iter_mut().flatten().for_each(|value| *value = rest(1.0, *value));
                continue;
            }
            let Some((others, own)) = sum(&old, origin).zip(slot_of_reference(values, origin)) else {
                continue;
            };
            let total = totals.get(origin.array).and_then(|totals| value(totals.as_ref()?, origin.row));
            assumed += u64::from(total.is_none() && quantity == Quantity::Dosage);
            let total = match quantity {
                Quantity::Frequency => Some(1.0),
                Quantity::Dosage => total.or(Some(2.0)),
                Quantity::Count(_) | Quantity::Extreme => total,
            };
            *own = own.or(total.map(|total| rest(total, others)));
        }
        let warning = Warning::new(
            WarningCode::AssumedInput,
            "dosages without GT were taken as diploid where REF changed",
        );
        self.warnings.report(warning.with_count(assumed))?;
        let (element, offsets, _, nulls) = mapped.into_parts();
        let new = cast(&Float64Array::from(new), element.data_type())?;
        Ok(ListArray::try_new(element, offsets, new, nulls)?)
    }

    /// Returns for each struct the totals of a quantity, if a field has them.
    fn totals(&self, quantity: &Quantity) -> Result<Vec<Option<Float64Array>>> {
        let of_struct = |fields: &ArrayRef| {
            let column =
                |name| fields.as_struct().column_by_name(name).filter(|own| !own.data_type().is_nested());
            let totals: ArrayRef = match quantity {
                Quantity::Count(id) if let Some(totals) = column(id) => Arc::clone(totals),
                Quantity::Dosage
                    if let Some(texts) = column("GT").and_then(|own| own.as_string_opt::<i32>()) =>
                {
                    let ploidies =
                        texts.iter().map(|text| Some(f64::from(Genotype::of(text?.as_bytes()).ploidy)));
                    Arc::new(ploidies.collect::<Float64Array>())
                }
                _ => return Ok(None),
            };
            Ok(Some(cast(&totals, &DataType::Float64)?.as_primitive().clone()))
        };
        self.structs.iter().map(of_struct).collect()
    }
}

/// Returns the sum over the old ALTs, if each has a value.
fn sum(old: &[ListArray], origin: &Origin<'_>) -> Option<f64> {
    let lists = old.get(origin.array)?;
    let indexes = Some(elements(lists, origin.row))
        .filter(|own| own.len() + 1 == origin.renumbering.numbers().len())?;
    indexes.map(|index| value(lists.values().as_primitive::<Float64Type>(), index)).sum()
}

/// Returns the new value of the old REF.
fn slot_of_reference<'v>(values: &'v mut [Option<f64>], origin: &Origin<'_>) -> Option<&'v mut Option<f64>> {
    values.get_mut((*origin.renumbering.numbers().first()?)?.checked_sub(1)?)
}
