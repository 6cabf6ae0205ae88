//! The fields of INFO of a cohort's sites: counted anew, summed up, or as the first record has them.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, Float64Array, ListArray, StringArray},
    buffer::OffsetBuffer,
    compute::{cast, kernels::zip::zip},
    datatypes::{DataType, FieldRef},
};
use datafusion::common::Result;
use genomdb_genome::{schema::variant::field_id, variant::is_breakend};
use genomdb_planner::alleles::Fields;

use super::rows::Site;

/// The values of a field at one site; none if the field is missing.
type Values = Vec<Option<f64>>;

/// Returns the field with this `index` for each site.
pub(super) fn info(merging: &Fields<'_>, index: usize, field: &FieldRef, sites: &[Site]) -> Result<ArrayRef> {
    let counted = |values: fn(&[i64], i64) -> Values| -> Vec<Values> {
        let of_site = |site: &Site| {
            let counts = site.allele_counts();
            let (alternatives, all) = (counts.get(1..).unwrap_or_default(), counts.iter().sum());
            if site.records().is_empty() { Vec::new() } else { values(alternatives, all) }
        };
        sites.iter().map(of_site).collect()
    };
    let one = |value: Option<f64>| -> Values { value.into_iter().map(Some).collect() };
    let values = match (field_id(field.name()), field.data_type()) {
        (_, DataType::Boolean) => return merging.first(index, field),
        ("AC", _) => counted(|counts, _| counts.iter().map(|count| Some(*count as f64)).collect()),
        ("AF", _) => counted(|counts, all| {
            counts.iter().map(|count| (all > 0).then(|| *count as f64 / all as f64)).collect()
        }),
        ("AN", _) => counted(|_, all| vec![Some(all as f64)]),
        ("DP", _) => merging.sums(index)?,
        ("END", _) => {
            let given = merging.first(index, field)?;
            let has_end = |row: usize, site: &Site| {
                let is_longer = site.end - site.start > site.alleles.reference.len() as i64;
                is_longer || site.records().is_empty() || given.is_valid(row)
            };
            let ends =
                sites.iter().enumerate().map(|(row, site)| has_end(row, site).then_some(site.end as f64));
            let ends = in_type(&Vec::from_iter(ends.map(one)), field.data_type())?;
            let is_other_position =
                |site: &Site| site.alleles.alternatives.first().map(|own| is_breakend(own.as_bytes()));
            return Ok(zip(&sites.iter().map(is_other_position).collect(), &given, &ends)?);
        }
        _ => return merging.first(index, field),
    };
    let is_lost = |values: &Values| values.len() > 1 && values.iter().any(Option::is_some);
    if field.data_type().is_numeric() && field_id(field.name()) == field.name() && values.iter().any(is_lost)
    {
        merging.warn_of_several(field.name())?;
    }
    in_type(&values, field.data_type())
}

/// Returns values in the type that the headers give their field, whichever that is.
fn in_type(values: &[Values], data_type: &DataType) -> Result<ArrayRef> {
    let text = |value: &Option<f64>| value.map_or_else(|| ".".to_owned(), |value| value.to_string());
    Ok(match data_type {
        DataType::List(item) => {
            let items: Vec<Values> = values.iter().flatten().map(|value| vec![*value]).collect();
            let offsets = OffsetBuffer::from_lengths(values.iter().map(Vec::len));
            let nulls = values.iter().map(|values| !values.is_empty()).collect();
            Arc::new(ListArray::try_new(
                Arc::clone(item),
                offsets,
                in_type(&items, item.data_type())?,
                Some(nulls),
            )?)
        }
        DataType::Utf8 => {
            let joined = |values: &Values| {
                values
                    .iter()
                    .any(Option::is_some)
                    .then(|| values.iter().map(text).collect::<Vec<_>>().join(","))
            };
            Arc::new(values.iter().map(joined).collect::<StringArray>())
        }
        // A single number cannot hold the values of several alleles.
        _ => {
            let only = |values: &Values| if let [only] = values[..] { only } else { None };
            cast(&values.iter().map(only).collect::<Float64Array>(), data_type)?
        }
    })
}
