//! Attributes of features: strings by name, where a name may repeat and a string may hold a number.

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, AsArray, ListBuilder, MapArray, PrimitiveArray, StringArray, StringBuilder},
    datatypes::{ArrowPrimitiveType, DataType, Field, FieldRef, Float64Type, Int64Type, Metadata},
};
use datafusion::{
    common::{DFSchema, Result, exec_datafusion_err, exec_err, utils::take_function_args},
    functions::core::get_field,
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable, ExpressionPlacement, GetFieldAccess, ReturnFieldArgs,
        ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility, lit,
        planner::{PlannerResult, RawFieldAccessExpr},
    },
};

use super::internal::Internal;
use crate::{
    Warning, WarningCode, Warnings,
    column_metadata::field_keys::{ATTRIBUTE_KEY, is_annotated},
    expressions::{name_of_conversion, string_literal},
};

/// The attributes that BED, narrowPeak, BEDPE and GTF define as integers.
const INTEGERS: [&str; 8] =
    ["thickStart", "thickEnd", "blockCount", "peak", "start2", "end2", "exon_number", "level"];

/// The spellings of a missing number.
const MISSING: [&str; 3] = ["", ".", "NA"];

/// Whether a type is that of `attributes`.
pub(crate) fn is_string_map(data_type: &DataType) -> bool {
    let DataType::Map(entries, _) = data_type else { return false };
    let DataType::Struct(fields) = entries.data_type() else { return false };
    fields.iter().all(|field| *field.data_type() == DataType::Utf8)
}

/// Plans `attributes['name']`.
pub(crate) fn plan_access(
    access: RawFieldAccessExpr,
    schema: &DFSchema,
) -> PlannerResult<RawFieldAccessExpr> {
    match &access.field_access {
        GetFieldAccess::NamedStructField { name }
            if access.expr.get_type(schema).is_ok_and(|known| is_string_map(&known)) =>
        {
            let function = ScalarUDF::from(FirstValue(Signature::any(2, Volatility::Immutable)));
            PlannerResult::Planned(function.call(vec![access.expr, lit(name.clone())]))
        }
        // DataFusion takes no field of a value that it has looked up by a column.
        GetFieldAccess::ListIndex { key }
            if key.as_literal().is_none()
                && access
                    .expr
                    .get_type(schema)
                    .is_ok_and(|known| crate::functions::calls_of(&known).is_some()) =>
        {
            use datafusion::functions_nested::expr_fn::{array_element, map_extract};
            let key = datafusion::logical_expr::cast(Expr::clone(key), DataType::Utf8);
            PlannerResult::Planned(array_element(map_extract(access.expr, key), lit(1)))
        }
        _ => PlannerResult::Original(access),
    }
}

/// Returns the name of the attribute whose value an expression is, also through a subquery or a view.
pub(crate) fn name(expr: &Expr, schema: &DFSchema) -> Option<String> {
    match expr {
        Expr::Alias(alias) => name(&alias.expr, schema),
        Expr::ScalarFunction(call) if call.func.inner().is::<FirstValue>() => {
            string_literal(call.args.get(1)?).map(str::to_owned)
        }
        Expr::Column(_) | Expr::OuterReferenceColumn(..) => {
            let (_, field) = expr.to_field(schema).ok()?;
            field.metadata().get(ATTRIBUTE_KEY).filter(|_| field.data_type().is_string()).cloned()
        }
        _ => None,
    }
}

/// Reads an attribute as BIGINT if its format defines it as an integer, else as DOUBLE. Other expressions stay.
pub(crate) fn make_number(expr: &mut Expr, schema: &DFSchema) {
    convert(expr, schema, &INTEGERS);
}

/// Reads an attribute as DOUBLE. Other expressions stay.
pub(crate) fn make_float(expr: &mut Expr, schema: &DFSchema) {
    convert(expr, schema, &[]);
}

fn convert(expr: &mut Expr, schema: &DFSchema, integers: &[&str]) {
    let Some(attribute) = name(expr, schema) else { return };
    let is_integer = integers.contains(&attribute.as_str());
    let signature = Signature::exact(vec![DataType::Utf8], Volatility::Immutable);
    *expr = ScalarUDF::from(AsNumber { attribute, is_integer, signature }).call(vec![std::mem::take(expr)]);
}

/// Returns `map_extract` for maps of strings, whose list has every value of a repeated name.
pub(crate) fn map_extract() -> Arc<ScalarUDF> {
    let function = Internal::new("map_extract", |batch| all_values(batch.column(0)?, &batch.strings(1)?));
    Arc::new(function.returning(DataType::new_list(DataType::Utf8, true)).with_key(()).into())
}

/// The maps of a batch.
pub(crate) struct Maps<'a> {
    maps: &'a MapArray,
    names: &'a StringArray,
    values: &'a StringArray,
}

impl<'a> Maps<'a> {
    pub(crate) fn new(array: &'a ArrayRef) -> Result<Self> {
        let parts = |maps: &'a MapArray| {
            Some(Self { maps, names: maps.keys().as_string_opt()?, values: maps.values().as_string_opt()? })
        };
        array
            .as_map_opt()
            .and_then(parts)
            .ok_or_else(|| exec_datafusion_err!("attributes must be a map of strings"))
    }

    pub(crate) fn values(
        &self,
        row: usize,
        name: &'a str,
    ) -> impl Iterator<Item = Option<&'a str>> + use<'a> {
        let Self { names, values, .. } = *self;
        let entries = self.indexes(row).filter(move |&entry| names.value(entry) == name);
        entries.map(move |entry| values.is_valid(entry).then(|| values.value(entry)))
    }

    /// Returns the names and the values of a row, unless a value is NULL.
    pub(crate) fn entries(&self, row: usize) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let Self { names, values, .. } = *self;
        self.indexes(row)
            .filter(|entry| values.is_valid(*entry))
            .map(|entry| (names.value(entry), values.value(entry)))
    }

    fn indexes(&self, row: usize) -> std::ops::Range<usize> {
        match self.maps.value_offsets().get(row..row + 2) {
            Some(&[start, end]) if self.maps.is_valid(row) => start as usize..end as usize,
            _ => 0..0,
        }
    }
}

/// Returns the list of all values of each row's attribute.
pub(crate) fn all_values(maps: &ArrayRef, names: &StringArray) -> Result<ArrayRef> {
    let (attributes, mut lists) = (Maps::new(maps)?, ListBuilder::new(StringBuilder::new()));
    for (row, name) in names.iter().enumerate() {
        lists.values().extend(name.into_iter().flat_map(|name| attributes.values(row, name)));
        lists.append(maps.is_valid(row));
    }
    Ok(Arc::new(lists.finish()))
}

/// `attributes['name']`, which reports the warnings that depend on the values.
#[derive(Debug, PartialEq, Eq, Hash)]
struct FirstValue(Signature);

impl ScalarUDFImpl for FirstValue {
    // Released names of result columns contain this name.
    fn name(&self) -> &str {
        "get_field"
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        get_field().schema_name(args)
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Utf8)
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        let name = args.scalar_arguments.get(1).and_then(|name| name.as_ref()?.try_as_str()?);
        let name = name.filter(|_| args.arg_fields.first().is_some_and(|map| is_annotated(map)));
        let metadata: Metadata = name.map(|name| (ATTRIBUTE_KEY, name)).into_iter().collect();
        Ok(Arc::new(Field::new(self.name(), DataType::Utf8, true).with_metadata(metadata)))
    }

    fn placement(&self, args: &[ExpressionPlacement]) -> ExpressionPlacement {
        get_field().placement(args)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [maps, ColumnarValue::Scalar(name)] = args.args.as_slice() else {
            return exec_err!("the name of an attribute must be a constant");
        };
        let (maps, name) =
            (maps.to_array(args.number_rows)?, name.try_as_str().flatten().unwrap_or_default());
        let (attributes, mut is_repeated) = (Maps::new(&maps)?, false);
        let firsts = (0..maps.len()).map(|row| {
            let mut values = attributes.values(row, name);
            let first = values.next().flatten();
            is_repeated = is_repeated || values.any(|value| value != first);
            first
        });
        let firsts: StringArray = firsts.collect();
        let warnings = Warnings::from_options(&args.config_options);
        if is_repeated && let Some(span) = warnings.watched(WarningCode::RepeatedAttribute, name) {
            let message =
                format!("attribute `{name}` has several values in some rows, and only the first is used");
            let hint = format!(
                "attribute_values(attributes, '{name}') lists all; search it with array_has(list, value)"
            );
            warnings
                .report(Warning::new(WarningCode::RepeatedAttribute, message).with_hint(hint).at(span))?;
        }
        if let Some(span) = warnings.watched(WarningCode::StringOrder, name)
            && parse::<Float64Type>(&firsts).is_ok_and(|numbers| numbers.iter().flatten().any(f64::is_finite))
        {
            let message =
                format!("attribute `{name}` holds numbers but is ordered as a string: '9' is after '10'");
            let hint = format!("write TRY_CAST(attributes['{name}'] AS DOUBLE)");
            warnings.report(Warning::new(WarningCode::StringOrder, message).with_hint(hint).at(span))?;
        }
        Ok(ColumnarValue::Array(Arc::new(firsts)))
    }
}

/// The value of an attribute as a number.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct AsNumber {
    attribute: String,
    is_integer: bool,
    signature: Signature,
}

impl ScalarUDFImpl for AsNumber {
    fn name(&self) -> &str {
        "attribute_number"
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        Ok(name_of_conversion(args))
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(if self.is_integer { DataType::Int64 } else { DataType::Float64 })
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [values] = take_function_args(self.name(), args.args)?;
        let values = values.into_array(args.number_rows)?;
        let (numbers, expected) = match self.is_integer {
            true => (parse::<Int64Type>(values.as_string()).map(|all| Arc::new(all) as _), "an integer"),
            false => (parse::<Float64Type>(values.as_string()).map(|all| Arc::new(all) as _), "a number"),
        };
        numbers.map(ColumnarValue::Array).map_err(|value| {
            let name = &self.attribute;
            exec_datafusion_err!(
                "attribute `{name}` has the value `{value}`, which is not {expected}; \
                 TRY_CAST(attributes['{name}'] AS DOUBLE) reads every number, and gives NULL for other values"
            )
        })
    }
}

/// Parses numbers; the error is the first value that is neither a number nor missing.
fn parse<T>(values: &StringArray) -> Result<PrimitiveArray<T>, &str>
where
    T: ArrowPrimitiveType<Native: std::str::FromStr>,
{
    let present = values.iter().map(|value| value.map(str::trim).filter(|value| !MISSING.contains(value)));
    present
        .map(|value| value.map(|value| value.parse::<T::Native>().map_err(|_| value)).transpose())
        .collect()
}
