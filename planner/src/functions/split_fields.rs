//! The fields of a variant that stay with one of its alleles: what `split_multiallelic(t)` makes of INFO and FORMAT.

use std::sync::Arc;

use arrow::{
    array::{
        Array, ArrayRef, AsArray, Int64Array, LargeBinaryArray, ListArray, MapArray, StringArray,
        StructArray, UInt32Array,
    },
    buffer::OffsetBuffer,
    compute::{cast, take},
    datatypes::{DataType, FieldRef, Int64Type},
};
use datafusion::{
    common::{Result, exec_err, plan_err},
    logical_expr::{
        ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
        Volatility, lit,
    },
};
use genomdb_genome::{
    schema::variant::field_id,
    variant::{Calls, put_renumbered},
};

use crate::{
    Warning, WarningCode, Warnings,
    column_metadata::field_numbers::FieldNumbers,
    functions::calls_of,
    genotypes::{PackedArray, packed_type},
};

/// The function's name; no user sees it.
pub(crate) const SPLIT_FIELDS: &str = "split_fields";

/// The function `split_fields(fields, allele, alleles, numbers[, source])`: `fields` are a struct, or genotypes by sample.
#[derive(Debug, PartialEq, Eq, Hash)]
struct SplitFields {
    signature: Signature,
}

/// Returns the function, if `name` is its name.
pub(crate) fn function(name: &str) -> Option<Arc<ScalarUDF>> {
    let signature = || Signature::variadic_any(Volatility::Immutable);
    (name == SPLIT_FIELDS).then(|| Arc::new(ScalarUDF::new_from_impl(SplitFields { signature: signature() })))
}

/// The allele that stays of each row, and the number of those that are not the one of the reference.
struct Alleles {
    kept: Int64Array,
    count: Int64Array,
    /// The source of each row, where sources define a field differently.
    sources: Option<StringArray>,
}

impl Alleles {
    fn row(&self, row: usize) -> Option<(usize, usize)> {
        let is_known = self.kept.is_valid(row) && self.count.is_valid(row);
        let pair = is_known.then(|| (self.kept.value(row), self.count.value(row)))?;
        Some((usize::try_from(pair.0).ok()?, usize::try_from(pair.1).ok()?))
    }

    fn taken(&self, rows: &UInt32Array) -> Result<Self> {
        let taken = |numbers: &Int64Array| {
            Ok::<_, arrow::error::ArrowError>(take(numbers, rows, None)?.as_primitive::<Int64Type>().clone())
        };
        let sources = self.sources.as_ref().map(|sources| take(sources, rows, None)).transpose()?;
        let sources = sources.map(|sources| sources.as_string().clone());
        Ok(Self { kept: taken(&self.kept)?, count: taken(&self.count)?, sources })
    }

    /// Whether no row has an allele to leave out.
    fn are_single(&self) -> bool {
        self.count.iter().all(|count| count.is_none_or(|count| count <= 1))
    }
}

impl ScalarUDFImpl for SplitFields {
    fn name(&self) -> &str {
        SPLIT_FIELDS
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        match types {
            [fields, ..] => Ok(fields.clone()),
            [] => plan_err!("`{SPLIT_FIELDS}` takes fields"),
        }
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        match args.arg_fields {
            [fields, ..] => Ok(Arc::new(fields.as_ref().clone().with_nullable(true))),
            [] => plan_err!("`{SPLIT_FIELDS}` takes fields"),
        }
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [fields, kept, count, numbers, source @ ..] = args.args.as_slice() else {
            return exec_err!("`{SPLIT_FIELDS}` takes four arguments");
        };
        let integers = |values: &ColumnarValue| {
            let values = cast(&values.to_array(args.number_rows)?, &DataType::Int64)?;
            Ok::<_, datafusion::common::DataFusionError>(values.as_primitive::<Int64Type>().clone())
        };
        let sources = match source {
            [source] => Some(cast(&source.to_array(args.number_rows)?, &DataType::Utf8)?.as_string().clone()),
            _ => None,
        };
        let alleles = Alleles { kept: integers(kept)?, count: integers(count)?, sources };
        let fields = fields.to_array(args.number_rows)?;
        if alleles.are_single() {
            return Ok(ColumnarValue::Array(fields));
        }
        let ColumnarValue::Scalar(numbers) = numbers else {
            return exec_err!("field Numbers must be a string");
        };
        let numbers = Numbers {
            fields: FieldNumbers::parse(numbers.try_as_str().flatten().unwrap_or_default()),
            warnings: Warnings::from_options(&args.config_options),
        };
        let split: ArrayRef = match fields.data_type() {
            genotypes if calls_of(genotypes).is_some() => {
                Arc::new(split_genotypes(fields.as_map(), &alleles, &numbers)?)
            }
            DataType::LargeBinary => Arc::new(split_packed(fields.as_binary(), &alleles)),
            packed if *packed == packed_type() => {
                let packed = PackedArray::of(&fields)?;
                PackedArray { calls: split_packed(&packed.calls, &alleles), ..packed }.into_array(true)?
            }
            DataType::Struct(_) => Arc::new(split_struct(fields.as_struct(), &alleles, &numbers)?),
            _ => fields,
        };
        Ok(ColumnarValue::Array(split))
    }
}

/// The definitions of the fields, and the warnings for values that do not fit them.
struct Numbers {
    fields: FieldNumbers,
    warnings: Warnings,
}

fn split_genotypes(genotypes: &MapArray, alleles: &Alleles, numbers: &Numbers) -> Result<MapArray> {
    let DataType::Map(entry, _) = genotypes.data_type() else { return exec_err!("genotypes must be a map") };
    let lengths: Vec<usize> = (0..genotypes.len()).map(|row| genotypes.value_length(row) as usize).collect();
    let first = genotypes.offsets().first() as usize;
    let entries = genotypes.entries().slice(first, lengths.iter().sum());
    let rows = (0_u32..).zip(&lengths).flat_map(|(row, &length)| std::iter::repeat_n(row, length));
    let alleles = alleles.taken(&rows.collect::<UInt32Array>())?;
    let calls = Arc::new(split_struct(entries.column(1).as_struct(), &alleles, numbers)?);
    let entries =
        StructArray::try_new(entries.fields().clone(), vec![Arc::clone(entries.column(0)), calls], None)?;
    let offsets = OffsetBuffer::from_lengths(lengths);
    Ok(MapArray::try_new(Arc::clone(entry), offsets, entries, genotypes.nulls().cloned(), false)?)
}

fn split_struct(fields: &StructArray, alleles: &Alleles, numbers: &Numbers) -> Result<StructArray> {
    let arrays = fields.fields().iter().zip(fields.columns()).map(|(field, values)| {
        let split: ArrayRef = match (values.as_list_opt::<i32>(), values.as_string_opt::<i32>()) {
            (Some(lists), _) => Arc::new(split_lists(lists, alleles, field_id(field.name()), numbers)?),
            (_, Some(texts)) if field.name() == "GT" => Arc::new(split_calls(texts, alleles)),
            _ => Arc::clone(values),
        };
        Ok(split)
    });
    let arrays = arrays.collect::<Result<Vec<_>>>()?;
    Ok(StructArray::try_new_with_length(
        fields.fields().clone(),
        arrays,
        fields.nulls().cloned(),
        fields.len(),
    )?)
}

/// Keeps the values of one allele. A list whose length does not fit its record becomes NULL, as with
/// `bcftools norm --force`.
fn split_lists(lists: &ListArray, alleles: &Alleles, name: &str, numbers: &Numbers) -> Result<ListArray> {
    let DataType::List(item) = lists.data_type() else { return exec_err!("the field is not a list") };
    let is_split = |row: usize| lists.is_valid(row) && alleles.row(row).is_some_and(|(_, count)| count > 1);
    let Some(number) = numbers.fields.get(name) else {
        if (0..lists.len()).any(|row| is_split(row) && lists.value_length(row) > 1) {
            let warning = Warning::new(
                WarningCode::FieldLength,
                format!("field `{name}` has no definition, so each allele keeps all of its values"),
            );
            numbers.warnings.report(warning.with_hint("define its Number in the VCF header"))?;
        }
        return Ok(lists.clone());
    };
    let (mut kept, mut lengths, mut is_valid, mut has_misfit) = (Vec::new(), Vec::new(), Vec::new(), false);
    for (row, start) in lists.value_offsets().iter().take(lists.len()).enumerate() {
        let (start, before) = (*start as usize, kept.len());
        let length = if lists.is_valid(row) { lists.value_length(row) as usize } else { 0 };
        let number = number.in_source(alleles.sources.as_ref().map(|sources| sources.value(row)));
        // A lone `.` stands for any number of missing values.
        let is_missing = length == 1 && lists.values().is_null(start);
        let indexes = match number.zip(alleles.row(row)).filter(|_| is_split(row) && !is_missing) {
            Some((number, (allele, count))) => number.places(allele, count, length),
            None => Some((0..length).collect()),
        };
        has_misfit |= indexes.is_none();
        is_valid.push(lists.is_valid(row) && indexes.is_some());
        kept.extend(indexes.into_iter().flatten().map(|index| (start + index) as u32));
        lengths.push(kept.len() - before);
    }
    if has_misfit {
        let message = format!(
            "field `{name}` has the wrong number of values in some records, and is NULL after their split"
        );
        let hint = "the Number in the VCF header must fit the alleles of each record";
        numbers.warnings.report(Warning::new(WarningCode::FieldLength, message).with_hint(hint))?;
    }
    let values = take(lists.values(), &UInt32Array::from(kept), None)?;
    Ok(ListArray::try_new(
        Arc::clone(item),
        OffsetBuffer::from_lengths(lengths),
        values,
        Some(is_valid.into()),
    )?)
}

/// Appends a genotype for one allele, which is then the first; any other but the reference's counts as the reference's, as
/// in `bcftools norm`.
fn put_split(text: &[u8], alleles: Option<(usize, usize)>, out: &mut Vec<u8>) {
    match alleles {
        Some((kept, 2..)) => put_renumbered(text, |allele| Some(usize::from(allele == kept)), out),
        _ => out.extend_from_slice(text),
    }
}

fn split_calls(texts: &StringArray, alleles: &Alleles) -> StringArray {
    let split = texts.iter().enumerate().map(|(row, text)| {
        let mut written = Vec::new();
        put_split(text?.as_bytes(), alleles.row(row), &mut written);
        String::from_utf8(written).ok()
    });
    split.collect()
}

fn split_packed(calls: &LargeBinaryArray, alleles: &Alleles) -> LargeBinaryArray {
    PackedArray::rows(calls.len(), |row, out| {
        Calls::of(calls.value(row)).put_rewritten(|text, out| put_split(text, alleles.row(row), out), out);
        calls.is_valid(row)
    })
}

/// Returns the expression that splits packed genotypes.
pub(crate) fn of_packed(packed: Expr, allele: Expr, alleles: Expr) -> Expr {
    let signature = Signature::variadic_any(Volatility::Immutable);
    ScalarUDF::from(SplitFields { signature }).call(vec![packed, allele, alleles, lit("")])
}
