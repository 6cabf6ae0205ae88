//! The fields of a variant that stay with one of its alleles: what `split_multiallelic(t)` makes of INFO and FORMAT.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{
        Array, ArrayRef, AsArray, Int64Array, ListArray, MapArray, StringArray, StructArray, UInt32Array,
    },
    buffer::OffsetBuffer,
    compute::{cast, take},
    datatypes::{DataType, Int64Type},
};
use datafusion::{
    common::{Result, exec_err, plan_err},
    logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility},
};
use genomdb_genome::variant::{Number, Section};

use crate::lower::NumberedField;

/// The function's name; no user sees it.
pub(crate) const SPLIT_FIELDS: &str = "split_fields";

/// The function `split_fields(fields, allele, alleles, numbers)`: `fields` are a struct, or genotypes by sample.
#[derive(Debug, PartialEq, Eq, Hash)]
struct SplitFields {
    signature: Signature,
}

/// Returns the function, if `name` is its name.
pub(crate) fn function(name: &str) -> Option<Arc<ScalarUDF>> {
    let signature = || Signature::any(4, Volatility::Immutable);
    (name == SPLIT_FIELDS).then(|| Arc::new(ScalarUDF::new_from_impl(SplitFields { signature: signature() })))
}

/// Writes the numbers of a section's fields as the function reads them: `AC=A,AD=R`.
pub(crate) fn written_numbers(fields: &[NumberedField], wanted: Section) -> String {
    let fields = fields.iter().filter(|(section, ..)| *section == wanted);
    let fields = fields.map(|(_, name, number)| format!("{name}={}", number.letter()));
    fields.collect::<Vec<_>>().join(",")
}

/// The allele that stays of each row, and the number of those that are not the one of the reference.
struct Alleles {
    kept: Int64Array,
    count: Int64Array,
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
        Ok(Self { kept: taken(&self.kept)?, count: taken(&self.count)? })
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

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [fields, kept, count, numbers] = args.args.as_slice() else {
            return exec_err!("`{SPLIT_FIELDS}` takes four arguments");
        };
        let integers = |values: &ColumnarValue| {
            let values = cast(&values.to_array(args.number_rows)?, &DataType::Int64)?;
            Ok::<_, datafusion::common::DataFusionError>(values.as_primitive::<Int64Type>().clone())
        };
        let alleles = Alleles { kept: integers(kept)?, count: integers(count)? };
        let fields = fields.to_array(args.number_rows)?;
        if alleles.are_single() {
            return Ok(ColumnarValue::Array(fields));
        }
        let ColumnarValue::Scalar(numbers) = numbers else {
            return exec_err!("field Numbers must be a string");
        };
        let numbers: HashMap<&str, Number> = numbers
            .try_as_str()
            .flatten()
            .into_iter()
            .flat_map(|numbers| numbers.split(','))
            .filter_map(|field| {
                let (name, letter) = field.rsplit_once('=')?;
                Some((name, Number::of(letter.chars().next()?)?))
            })
            .collect();
        let split: ArrayRef = match fields.as_map_opt() {
            Some(genotypes) => Arc::new(split_genotypes(genotypes, &alleles, &numbers)?),
            None => Arc::new(split_struct(fields.as_struct(), &alleles, &numbers)?),
        };
        Ok(ColumnarValue::Array(split))
    }
}

fn split_genotypes(
    genotypes: &MapArray,
    alleles: &Alleles,
    numbers: &HashMap<&str, Number>,
) -> Result<MapArray> {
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

fn split_struct(
    fields: &StructArray,
    alleles: &Alleles,
    numbers: &HashMap<&str, Number>,
) -> Result<StructArray> {
    let arrays = fields.fields().iter().zip(fields.columns()).map(|(field, values)| {
        let number = numbers.get(field.name().as_str());
        let split: ArrayRef = match (values.as_list_opt::<i32>(), values.as_string_opt::<i32>(), number) {
            (Some(lists), _, Some(number)) => Arc::new(split_lists(lists, alleles, *number)?),
            (_, Some(texts), _) if field.name() == "GT" => Arc::new(split_calls(texts, alleles)),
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

/// Keeps the values of one allele; a list whose length does not fit its record stays as it is.
fn split_lists(lists: &ListArray, alleles: &Alleles, number: Number) -> Result<ListArray> {
    let DataType::List(item) = lists.data_type() else { return exec_err!("the field is not a list") };
    let (mut kept, mut lengths) = (Vec::new(), Vec::with_capacity(lists.len()));
    for row in 0..lists.len() {
        let (start, length) =
            (lists.value_offsets().get(row).copied().unwrap_or_default(), lists.value_length(row));
        let length = if lists.is_valid(row) { length as usize } else { 0 };
        let places = alleles.row(row).and_then(|(allele, alleles)| number.places(allele, alleles, length));
        let before = kept.len();
        match places {
            Some(places) => kept.extend(places.into_iter().map(|place| start as u32 + place as u32)),
            None => kept.extend((start as u32..).take(length)),
        }
        lengths.push(kept.len() - before);
    }
    let values = take(lists.values(), &UInt32Array::from(kept), None)?;
    Ok(ListArray::try_new(
        Arc::clone(item),
        OffsetBuffer::from_lengths(lengths),
        values,
        lists.nulls().cloned(),
    )?)
}

/// Writes genotypes for one allele, which is then the first; any other but the reference's counts as the reference's, as
/// in `bcftools norm`.
fn split_calls(texts: &StringArray, alleles: &Alleles) -> StringArray {
    let split = texts.iter().enumerate().map(|(row, text)| {
        let (text, Some((kept, _))) = (text?, alleles.row(row)) else { return text.map(str::to_owned) };
        let mut written = String::with_capacity(text.len());
        let mut rest = text;
        while !rest.is_empty() {
            let end = rest.find(['/', '|']).unwrap_or(rest.len());
            let (allele, behind) = rest.split_at(end);
            written.push_str(match allele.parse::<usize>() {
                Ok(number) if number == kept => "1",
                Ok(_) => "0",
                Err(_) => allele,
            });
            let separator = usize::from(!behind.is_empty());
            let (separator, behind) = behind.split_at(separator);
            written.push_str(separator);
            rest = behind;
        }
        Some(written)
    });
    split.collect()
}
