//! ALT with the values of INFO that tell its symbolic alleles apart or make REF provisional, as [`Site::alleles`] reads it.
//!
//! [`Site::alleles`]: genomdb_genome::variant::Site::alleles

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, ListArray, ListBuilder, StringBuilder},
    datatypes::{DataType, Fields},
};
use datafusion::{
    common::{DFSchema, Result},
    functions::core::expr_fn::get_field,
    logical_expr::{Expr, ExprSchemable as _},
};
use genomdb_genome::variant::{
    DESCRIBING_FIELDS, FieldMerger, FieldRule, MergedValue, PROVISIONAL, Renumbering, Section, is_breakend,
};

use crate::functions::{
    internal::{Batch, Internal, value},
    list::strings,
};

/// Returns the described ALT; `alt` itself if there is no column `info`, or that has none of the fields.
pub(crate) fn described(alt: Expr, info: Option<Expr>, schema: &DFSchema) -> Expr {
    let Some((Ok(DataType::Struct(fields)), info)) = info.map(|info| (info.get_type(schema), info)) else {
        return alt;
    };
    let ids: Vec<_> =
        DESCRIBING_FIELDS.into_iter().chain(["RN", "END"]).filter(|id| fields.find(id).is_some()).collect();
    let ids = [ids, Vec::from_iter(has_provisional(&fields).then_some(PROVISIONAL))].concat();
    if !ids.iter().any(|id| DESCRIBING_FIELDS.contains(id) || *id == PROVISIONAL) {
        return alt;
    }
    let (values, key) = (Vec::from_iter(ids.iter().map(|id| get_field(info.clone(), *id))), ids.clone());
    let function = Internal::new("described", move |batch| describe(batch, &ids)).with_key(key);
    function.returning(DataType::new_list(DataType::Utf8, true)).call([alt].into_iter().chain(values))
}

/// Whether the fields of INFO have the flag of a provisional REF.
pub(crate) fn has_provisional(fields: &Fields) -> bool {
    fields.find(PROVISIONAL).is_some_and(|(_, field)| *field.data_type() == DataType::Boolean)
}

fn describe(batch: &Batch, ids: &[&str]) -> Result<ArrayRef> {
    let alternatives = batch.lists(0)?;
    let flags =
        ids.last().filter(|id| **id == PROVISIONAL).and_then(|_| batch.columns.last()?.as_boolean_opt());
    let has_flags = flags.is_some_and(|flags| flags.true_count() > 0);
    if !has_flags && !alternatives.values().as_string::<i32>().value_data().contains(&b'<') {
        return Ok(Arc::new(alternatives));
    }
    let fields =
        ids.iter().zip(1..).map(|(id, index)| Ok((*id, batch.lists(index)?))).collect::<Result<Vec<_>>>()?;
    let mut lists = ListBuilder::new(StringBuilder::new());
    for row in 0..batch.rows {
        let count = strings(&alternatives, row).len();
        let alleles =
            strings(&alternatives, row).zip(1..).map(|(allele, number)| match allele.starts_with('<') {
                true => Some(with_details(allele, &Renumbering::split(number, count), &fields, row)),
                false if allele == "." => None,
                false if flags.and_then(|flags| value(flags, row)) == Some(true) => {
                    Some([allele, PROVISIONAL].join("\t"))
                }
                false => Some(allele.to_owned()),
            });
        lists.append_option(alternatives.is_valid(row).then_some(alleles));
    }
    Ok(Arc::new(lists.finish()))
}

fn with_details(allele: &str, split: &Renumbering, fields: &[(&str, ListArray)], row: usize) -> String {
    let repeats = fields.iter().filter(|(id, _)| *id == "RN").flat_map(|(_, lists)| strings(lists, row));
    let (repeats, mut text) =
        (Vec::from_iter(repeats.map(|count| count.parse().unwrap_or(0))), allele.to_owned());
    for (id, lists) in fields {
        let rule = match *id {
            "SVLEN" => FieldRule::PerAllele(1),
            "CHR2" | "POS2" | "END" if is_breakend(allele.as_bytes()) => FieldRule::Independent,
            "CN" if allele.starts_with("<CNV") => FieldRule::PerAllele(1),
            "RUS" | "RUC" | "RB" => FieldRule::Independent.or_reserved(Section::Info, id),
            _ => continue,
        };
        let (values, mut merger, mut own) =
            (Vec::from_iter(strings(lists, row)), FieldMerger::default(), Vec::new());
        merger.add((rule, split), (0, 0..values.len()), &repeats, |index| values.get(index) != Some(&"."));
        merger.finish(|value| {
            if let MergedValue::Old(_, index) = value {
                // Deletions had negative lengths before VCF 4.4, and files differ in the types of numbers.
                own.extend(
                    values.get(index).map(|value| value.trim_start_matches('-').trim_end_matches(".0")),
                );
            }
        });
        if !own.is_empty() {
            text += &format!("\t{id}={}", own.join(","));
        }
    }
    text
}
