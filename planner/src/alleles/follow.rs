//! `follow_alleles(values, records[, source])`: INFO, FORMAT or genotypes in any form, for new records.

use std::sync::Arc;

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, BooleanArray, Int64Array, LargeBinaryArray, MapArray,
        StringArray, StructArray,
    },
    buffer::{BooleanBuffer, OffsetBuffer},
    compute::{cast, kernels::zip::zip},
    datatypes::DataType,
};
use datafusion::{
    common::Result,
    logical_expr::{Expr, expr::ScalarFunction, lit},
    prelude::{get_field, named_struct},
};
use genomdb_genome::{
    schema::ROW_LINE,
    variant::{Calls, PROVISIONAL, Section},
};

use super::{FieldRules, Fields, Origin, lines, records::NewRecord};
use crate::{
    Warnings,
    column_metadata::field_numbers::FieldNumbers,
    functions::{
        calls_of,
        internal::{Batch, Internal, value},
    },
    packed_genotypes::{PackedArray, packed_type},
};

/// The function's name; no user sees it.
pub(crate) const FOLLOW_ALLELES: &str = "follow_alleles";

pub(crate) fn function(rules: FieldRules) -> Internal {
    Internal::new(FOLLOW_ALLELES, move |batch| follow(batch, &rules))
}

/// As [`function`], for an INFO whose REF has been compared with a reference, and so is no longer provisional.
pub(crate) fn confirming(rules: FieldRules) -> Internal {
    Internal::new(FOLLOW_ALLELES, move |batch| {
        let (fields, mut columns, nulls) = follow(batch, &rules)?.as_struct().clone().into_parts();
        if let Some(flags) = fields.find(PROVISIONAL).and_then(|(index, _)| columns.get_mut(index)) {
            *flags =
                Arc::new(BooleanArray::new(BooleanBuffer::new_unset(flags.len()), flags.nulls().cloned()));
        }
        Ok(Arc::new(StructArray::try_new(fields, columns, nulls)?))
    })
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
            _ => Ok(fields.mapped(index, field)?.unwrap_or_else(|| Arc::clone(column))),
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
