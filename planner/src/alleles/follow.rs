//! `follow_alleles(values, records[, source])`: INFO, FORMAT or genotypes in any form, for new records.

use std::sync::Arc;

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, BooleanArray, Float64Array, Int64Array, LargeBinaryArray,
        ListArray, MapArray, StringArray, StructArray,
    },
    buffer::OffsetBuffer,
    compute::{cast, kernels::zip::zip},
    datatypes::{DataType, Float64Type},
};
use datafusion::{
    common::Result,
    logical_expr::{Expr, expr::ScalarFunction, lit},
    prelude::{get_field, named_struct},
};
use genomdb_genome::{
    schema::ROW_LINE,
    variant::{Calls, Genotype, Section},
};

use super::{FieldRules, Fields, Origin, lines, records::NewRecord};
use crate::{
    Warnings,
    column_metadata::field_numbers::FieldNumbers,
    functions::{
        calls_of,
        internal::{Batch, Internal, value},
        list::elements,
    },
    packed_genotypes::{PackedArray, packed_type},
};

/// The function's name; no user sees it.
pub(crate) const FOLLOW_ALLELES: &str = "follow_alleles";

pub(crate) fn function(rules: FieldRules) -> Internal {
    Internal::new(FOLLOW_ALLELES, move |batch| follow(batch, &rules))
}

/// Returns the call for packed genotypes.
pub(crate) fn of_packed(packed: Expr, records: Expr) -> Expr {
    function(FieldRules { declared: FieldNumbers::default(), section: Section::Format })
        .with_key(())
        .call([packed, records])
}

/// Returns a VCF `line` whose calls follow the alleles as the genotypes of a `call` of this function do.
pub(crate) fn of_line(line: Expr, call: &ScalarFunction) -> Expr {
    let arguments =
        [named_struct(vec![lit(ROW_LINE), line])].into_iter().chain(call.args.iter().skip(1).cloned());
    get_field(call.func.call(arguments.collect()), ROW_LINE)
}

/// The new record of a row or of a call, and its source.
pub(super) type Row<'a> = (Option<&'a NewRecord>, Option<&'a str>);

pub(super) fn follow(batch: &Batch, rules: &FieldRules) -> Result<ArrayRef> {
    let (values, records) = (batch.column(0)?, batch.column(1)?);
    if records.null_count() == batch.rows {
        return Ok(Arc::clone(values));
    }
    let (records, sources) =
        (NewRecord::all(records)?, (batch.columns.len() > 2).then(|| batch.strings(2)).transpose()?);
    let rows = records
        .iter()
        .enumerate()
        .map(|(row, record)| (record.as_ref(), sources.as_ref().and_then(|own| value(own, row))));
    let packed = |calls: &LargeBinaryArray| {
        PackedArray::rows(calls.len(), |row, out| {
            match records.get(row) {
                Some(Some(new)) => Calls::of(calls.value(row))
                    .put_rewritten(|text, out| new.renumbering.put_genotype(text, out), out),
                _ => out.extend_from_slice(calls.value(row)),
            }
            calls.is_valid(row)
        })
    };
    Ok(match values.data_type() {
        genotypes @ DataType::Map(entry, _) if calls_of(genotypes).is_some() => {
            let maps = values.as_map();
            let calls: Vec<_> = rows
                .zip(maps.offsets().lengths())
                .flat_map(|(row, calls)| std::iter::repeat_n(row, calls))
                .collect();
            let entries = maps.entries().slice(maps.offsets().first() as usize, calls.len());
            let columns = vec![
                Arc::clone(entries.column(0)),
                of_struct(entries.column(1), &calls, rules, &batch.warnings)?,
            ];
            let entries = StructArray::try_new(entries.fields().clone(), columns, None)?;
            let offsets = OffsetBuffer::from_lengths(maps.offsets().lengths());
            Arc::new(MapArray::try_new(Arc::clone(entry), offsets, entries, maps.nulls().cloned(), false)?)
        }
        DataType::LargeBinary => Arc::new(packed(values.as_binary())),
        own if *own == packed_type() => {
            let old = PackedArray::of(values)?;
            PackedArray { calls: packed(&old.calls), ..old }.into_array(true)?
        }
        DataType::Struct(_) => of_struct(values, &Vec::from_iter(rows), rules, &batch.warnings)?,
        _ => Arc::clone(values),
    })
}

fn of_struct(
    values: &ArrayRef,
    rows: &[Row<'_>],
    rules: &FieldRules,
    warnings: &Warnings,
) -> Result<ArrayRef> {
    let origins = rows.iter().enumerate();
    let origins = origins
        .map(|(row, (record, source))| Origin::new((0, row), record.map(|own| &own.renumbering), *source));
    let (origins, old): (Vec<_>, _) = (origins.collect(), values.as_struct());
    let fields = Fields::new(std::slice::from_ref(values), origins.chunks(1).collect(), rules, warnings);
    let columns = old.fields().iter().zip(old.columns()).enumerate().map(|(index, (field, column))| {
        match (field.name().as_str(), column.as_string_opt()) {
            ("GT", Some(texts)) => Ok(genotypes(texts, rows)),
            (ROW_LINE, Some(texts)) => lines::followed(texts, rows, rules, warnings),
            ("END", _) => ends(column, rows),
            (name, _) => match fields.mapped(index, field)? {
                Some(mapped) if mapped.data_type().is_list() => {
                    with_complements((name, column), mapped, old, rows)
                }
                mapped => Ok(mapped.unwrap_or_else(|| Arc::clone(column))),
            },
        }
    });
    let columns = columns.collect::<Result<_>>()?;
    Ok(Arc::new(StructArray::try_new_with_length(
        old.fields().clone(),
        columns,
        old.nulls().cloned(),
        old.len(),
    )?))
}

fn genotypes(texts: &StringArray, rows: &[Row<'_>]) -> ArrayRef {
    let texts = texts.iter().zip(rows).map(|(text, (record, _))| {
        let (Some(record), mut new) = (record, Vec::new()) else { return text.map(std::borrow::Cow::from) };
        record.renumbering.put_genotype(text?.as_bytes(), &mut new);
        String::from_utf8(new).ok().map(Into::into)
    });
    Arc::new(texts.collect::<StringArray>())
}

fn ends(old: &ArrayRef, rows: &[Row<'_>]) -> Result<ArrayRef> {
    let new = rows.iter().enumerate().map(|(row, (record, _))| {
        record.filter(|record| record.end != record.old_end && old.is_valid(row)).map(|record| record.end)
    });
    let new: Int64Array = new.collect();
    let is_new: BooleanArray = new.iter().map(|end| Some(end.is_some())).collect();
    Ok(zip(&is_new, &cast(&new, old.data_type())?, old)?)
}

/// Gives a REF that has become an ALT the part of a count, a frequency or a dosage that the old ALTs have left.
fn with_complements(
    (name, old): (&str, &ArrayRef),
    mapped: ArrayRef,
    fields: &StructArray,
    rows: &[Row<'_>],
) -> Result<ArrayRef> {
    let swapped = |(record, _): &Row<'_>| (*(*record)?.renumbering.numbers().first()?)?.checked_sub(1);
    if !matches!(name, "AF" | "AC" | "DS") || rows.iter().all(|row| swapped(row).is_none()) {
        return Ok(mapped);
    }
    let totals: Float64Array = match (
        name,
        fields.column_by_name("AN"),
        fields.column_by_name("GT").and_then(|own| own.as_string_opt::<i32>()),
    ) {
        ("AF", ..) => Float64Array::from_value(1.0, rows.len()),
        ("AC", Some(numbers), _) if !numbers.data_type().is_nested() => {
            cast(numbers, &DataType::Float64)?.as_primitive().clone()
        }
        ("DS", _, Some(texts)) => {
            texts.iter().map(|text| Some(f64::from(Genotype::of(text?.as_bytes()).ploidy))).collect()
        }
        _ => return Ok(mapped),
    };
    let floats = DataType::new_list(DataType::Float64, true);
    let (old, new) = (cast(old, &floats)?, cast(&mapped, &floats)?);
    let ((element, offsets, values, nulls), old) =
        (new.as_list::<i32>().clone().into_parts(), old.as_list::<i32>());
    let mut values: Vec<_> = values.as_primitive::<Float64Type>().iter().collect();
    for (row, index) in rows
        .iter()
        .enumerate()
        .filter_map(|(row, own)| Some((row, elements(new.as_list(), row).nth(swapped(own)?)?)))
    {
        let others: Option<f64> = old.value(row).as_primitive::<Float64Type>().iter().sum();
        if let Some((own, (total, others))) = values.get_mut(index).zip(value(&totals, row).zip(others)) {
            // Rounding keeps 1 − 0.7 from getting seventeen digits.
            *own = Some(((total - others).max(0.0) * 1e12).round() / 1e12);
        }
    }
    let lists = ListArray::try_new(element, offsets, Arc::new(Float64Array::from(values)), nulls)?;
    Ok(cast(&lists, mapped.data_type())?)
}
